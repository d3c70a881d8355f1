// The manifests and patterns that the program is tested with.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { excludedPart } from "../src/exclusion.js";
import { Failure } from "../src/failure.js";
import { parseManifest } from "../src/manifest.js";

const cases = JSON.parse(readFileSync(new URL("../../../tests/vectors/manifests/cases.json", import.meta.url)));

test("manifests are accepted and refused as in the program", () => {
  for (const { name, text, valid } of cases.manifests) {
    assert[valid ? "doesNotThrow" : "throws"](() => parseManifest(Buffer.from(text)), Failure, name);
  }
});

test("patterns exclude the same paths as in the program", () => {
  for (const { pattern, path, excluded } of cases.patterns) {
    assert.equal(excludedPart(path, [pattern]) !== null, excluded, `${pattern} and ${path}`);
  }
});

const subject = { name: "a", digest: { sha256: "ab".repeat(32) } };
const statement = { _type: "https://in-toto.io/Statement/v1", subject: [subject], predicateType: "urn:example" };
const parsed = (changes) => parseManifest(Buffer.from(JSON.stringify({ ...statement, ...changes })));
const folder = (name, exclude) => ({ subject: [{ ...subject, name, annotations: { exclude } }] });

test("a manifest is accepted at each limit, and refused above it", () => {
  for (const [limit, changes, reason] of [
    [4096, (length) => folder("a".repeat(length), []), /a name is not a path/],
    [256, (count) => folder("a", Array(count).fill("b")), /at most 256 patterns/],
    [256, (depth) => ({ predicate: JSON.parse(`${'{"a":'.repeat(depth - 1)}"[{"${"}".repeat(depth - 1)}`) }), /deeper/],
    [255, (length) => folder("a", ["b".repeat(length)]), /a pattern is not allowed/],
  ]) {
    parsed(changes(limit));
    assert.throws(() => parsed(changes(limit + 1)), reason);
  }
});

// So many real subjects would take seconds to parse.
test("more than 500 000 subjects are refused before any is read", () => {
  assert.throws(() => parsed({ subject: Array(500_000).fill(0) }), /an object is missing/);
  assert.throws(() => parsed({ subject: Array(500_001).fill(0) }), /1 to 500000 subjects/);
});
