// Names stay readable in every script, and hide nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { directionOf, printable, readable } from "../src/text.js";

test("joiners stay where they are part of the spelling", () => {
  for (const text of ["روزنامه\u200cنگار", "ශ්\u200dරී", "👩\u200d👧", "❤\ufe0f", "Ana Ruiz", "جريدة الصباح"]) {
    assert.equal(printable(text), text);
  }
});

test("a joiner anywhere else is shown", () => {
  for (const text of ["pa\u200cper", "га\u200dзета", "\u200cنگار", "نگار\u200c", "ه\u200c\u200cن", "新\u200c聞"]) {
    assert.doesNotMatch(printable(text), /\u200c|\u200d/);
  }
});

test("a sentence keeps its direction marks and joiners, but an address in it and an override are shown", () => {
  for (const text of ["وصل\u200f 12\u200e-14\u061c", "في \u2066BBC News\u2069.", "Auf\u200clage"]) {
    assert.equal(readable(text), text);
  }
  assert.equal(readable("https://a.example\u200f و"), "https://a.example\u200f و");
  assert.equal(readable("see https://pa\u200dper.example"), "see https://pa\\u{200d}per.example");
  assert.equal(readable("not \u202eekaf\u0007"), "not \\u{202e}ekaf\\u{7}");
});

test("no invisible character hides in a Latin name, and no change of direction in an Arabic one", () => {
  for (let point = 0; point <= 0x10ffff; point += 1) {
    const character = String.fromCodePoint(point);
    const shown = `\\u{${point.toString(16)}}`;
    if (/[\p{DI}\p{Cc}]/u.test(character)) assert.equal(printable(`a${character}b`), `a${shown}b`);
    if (/\p{Bidi_Control}/u.test(character)) assert.equal(printable(`ه${character}ن`), `ه${shown}ن`);
  }
});

test("a language runs in the direction of its script", () => {
  for (const tag of ["fa", "he", "ur-PK", "az-Arab"]) assert.equal(directionOf(tag), "rtl", tag);
  for (const tag of ["pt-BR", "az", "zh-Hant", "qqq"]) assert.equal(directionOf(tag), "ltr", tag);
});
