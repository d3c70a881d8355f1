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
