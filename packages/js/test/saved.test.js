// Files in the encodings that editors save them in.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Failure, generateKey, readAnchor, readKey, verify } from "../src/index.js";

const read = (name) => JSON.parse(readFileSync(new URL(`../../receipts/${name}.json`, import.meta.url)));
const sources = read("sources");
const [file, receipt, policy] = ["files", "receipts", "policies"].map((kind) => sources[kind].example);
const utf16 = (text) => Buffer.from(text, "utf16le");

test("a file with a byte-order mark opens", async () => {
  const key = generateKey("desk.example");
  for (const encode of [Buffer.from, utf16, (text) => utf16(text).swap16()]) {
    const saved = (text) => encode(`\ufeff${text.replaceAll("\n", "\r\n")}`);
    assert.equal((await verify(file, saved(receipt), saved(policy))).failed, null);
    assert.equal((await readKey(saved(await key.export()))).vkey, key.vkey);
  }
});

test("malformed text, and UTF-16 without a mark, are refused with the cause", async () => {
  const line = await generateKey("desk.example").export();
  for (const [save, cause] of [
    [utf16, /UTF-16 without a byte-order mark/],
    [(text) => utf16(text).swap16(), /UTF-16 without a byte-order mark/],
    [(text) => utf16(`\ufeff${text}\ud800`), /not valid UTF-16/],
    [(text) => Buffer.concat([Buffer.from(text), Buffer.of(0xe9)]), /not valid UTF-8/],
  ]) {
    const { checked, failed, reason } = await verify(file, save(receipt), policy);
    assert.deepEqual([checked, failed], [false, "receipt"]);
    assert.match(reason, cause);
    assert.throws(() => readAnchor(save(policy)), cause);
    await assert.rejects(readKey(save(line)), cause);
  }
});

test("an error has a class and a name", () => {
  assert.throws(() => readAnchor("no policy"), Failure);
  assert.throws(() => readAnchor("no policy"), { name: "Failure", check: "policy" });
});

test("a passphrase is normalised, and a key that was sealed with another spelling opens with that", async () => {
  const passphrase = "cafe\u0301";
  const key = await readKey(read("sealed-keys").decomposed, { passphrase });
  assert.equal((await readKey(read("sealed-keys").composed, { passphrase })).name, "composed");
  assert.equal((await readKey(await key.export({ passphrase }), { passphrase: "caf\u00e9" })).vkey, key.vkey);
});
