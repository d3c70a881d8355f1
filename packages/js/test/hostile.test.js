// Inputs that are made to stall or crash a verifier, and secrets in the wrong place.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { test } from "node:test";
import { inspect } from "node:util";
import { excludedPart } from "../src/exclusion.js";
import { find, generateKey, readKey, verify, verifyProof } from "../src/index.js";
import { Nodes } from "../src/nodes.js";

const sources = JSON.parse(readFileSync(new URL("../../receipts/sources.json", import.meta.url)));
const [file, receipt, policy] = ["files", "receipts", "policies"].map((kind) => sources[kind].example);

// With quadratic time, these would run for many minutes.
test("repetitive inputs near the size limits are refused", async () => {
  for (const unit of [" ", "\n", "\r", "\ufeff", "[", '{"a":', '\\"', "a "]) {
    const text = `${unit.repeat(500_000 / Buffer.byteLength(unit))}x\n`;
    assert.equal((await verify(file, text + text, policy)).failed, "receipt");
    assert.equal((await verifyProof(file, text + text, policy)).failed, "receipt");
    assert.equal((await verify(file, receipt, text)).failed, "policy");
  }
  assert.equal(excludedPart("a".repeat(255), [`${"*a".repeat(100)}b`]), null);
});

test("a writer never fails over to a member that it would reach around its proxy", (context) => {
  const { all_proxy: before = "" } = process.env;
  context.after(() => Object.assign(process.env, { all_proxy: before }));
  process.env.all_proxy = "socks5://127.0.0.1:1";
  const spares = ["http://127.0.0.1:2/", "https://member.example/"];
  assert.deepEqual(new Nodes("https://log.example", null, { spares }).spares, spares.slice(1));
});

test("a manifest above 256 MiB is refused before its receipt is read", async () => {
  const failed = async (size) => (await verify(file, "no receipt", policy, { manifest: new Uint8Array(size) })).failed;
  assert.deepEqual([await failed(2 ** 28), await failed(2 ** 28 + 1)], ["receipt", "manifest"]);
});

test("a refused certificate is named as the cause", async (context) => {
  const [cert, key] = ["valid.pem", "server.key"].map((name) =>
    readFileSync(new URL(`../../../tests/vectors/tls/${name}`, import.meta.url)),
  );
  const server = createServer({ cert, key }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const found = await find(file, `https://127.0.0.1:${server.address().port}`, policy);
  assert.match(found.reason, /certificate is refused: \w/);
});

test("a missing receipt is an unreadable one", async () => {
  for (const odd of [undefined, null, 7, {}]) assert.equal((await verify(file, odd, policy)).checked, false);
});

test("no verdict or error quotes a secret", async () => {
  const key = generateKey("desk");
  const line = await key.export();
  const secret = line.slice(-30, -1);
  const results = await Promise.allSettled([
    key,
    verify(file, line, policy),
    ...[line, `${secret}\n`, `quorum ${line}`, `{${secret}`].map((anchor) => verify(file, receipt, anchor)),
    verify(file, receipt, policy, { attestors: [line] }),
    readKey(line.replace("desk", "other")),
    find(file, line, policy),
  ]);
  assert.ok(!inspect(results, { depth: null, showHidden: true }).includes(secret.slice(0, 8)));
});
