// The tables of texts: complete in every language, and in a reader's words.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

const SOURCE = new URL("../src/", import.meta.url);
const read = (name) => readFileSync(new URL(name, SOURCE), "utf8");
const tables = readdirSync(new URL("texts/", SOURCE)).map((name) => JSON.parse(read(`texts/${name}`)));
const english = tables.find(({ language }) => language === "en").texts;

const formsOf = (text) => (typeof text === "string" ? { other: text } : text);
const placeholders = (form) => [...new Set(form.match(/{[^}]*}/g))].sort();

for (const { language, texts } of tables) {
  test(`${language}.json has every text, with the placeholders of the English one`, () => {
    assert.deepEqual(Object.keys(texts), Object.keys(english));
    const { pluralCategories } = new Intl.PluralRules(language).resolvedOptions();
    for (const [key, text] of Object.entries(texts)) {
      const needed = placeholders(formsOf(english[key]).other);
      assert.deepEqual(placeholders(formsOf(text).other), needed, key);
      for (const [category, form] of Object.entries(formsOf(text))) {
        assert.ok(form && pluralCategories.includes(category), `${key}: ${category}`);
        // A form for one or two may spell its number out.
        assert.deepEqual(placeholders(`${form}{count}`), placeholders(`${needed}{count}`), `${key}: ${category}`);
      }
    }
  });
}

test("the pages use every text, and name none that is missing", () => {
  const names = readdirSync(SOURCE, { recursive: true }).filter((name) => /\.(js|html)$/.test(name));
  const source = names.map(read).join("\n");
  const unused = Object.keys(english).filter((key) => !source.includes(`"${key}"`) && !source.includes(`{{${key}}}`));
  assert.deepEqual(unused, []);
  // The check of types finds the missing ones in JavaScript.
  for (const [, key] of source.matchAll(/data-text="(.*?)"/g)) assert.ok(key in english, key);
});

test("no text has the program's jargon", () => {
  assert.doesNotMatch(
    JSON.stringify(Object.values(english)),
    /fed:|\b(seat|digest|manifest|federation|attestor|epoch|node)|council(?!\.json)/i,
  );
});
