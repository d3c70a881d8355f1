// A client never goes to a log that doesn't extend the one that it has seen, or that its receipts prove.

import assert from "node:assert/strict";
import { cpSync, readFileSync, renameSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { attest, find, generateKey, Memory, updateAnchor, verify, withdraw, withMemory } from "../src/index.js";
import { compareWithMemory } from "../src/memory.js";
import { attestFile, saveReceipt } from "../src/node.js";
import { isPrefix, node } from "../src/tree.js";
import { Log, skip } from "./log.js";

const STALE = /the log is stale.*acceptLoss/;
const key = generateKey("desk.example");
const sizeIn = (memory) => Number(JSON.parse(String(memory)).checkpoint?.split("\n")[1]);

const asEmpty = (log, t) =>
  log.proxy(t, /checkpoint|\/subjects\/[^0]/, (bytes, { url }) =>
    url.includes("checkpoint") ? String(bytes).replace(/\n\d+\n/, "\n0\n") : 404,
  );

async function started(t) {
  const log = new Log();
  await log.start();
  t.after(() => log.remove());
  return log;
}

async function fill(log, count) {
  log.write("desk.key", await key.export());
  const digests = Array.from({ length: count }, (_, number) => `sha256:${String(number).padStart(64, "a")}`);
  log.run(`attest ${digests.join(" ")} --key desk.key --node ${log.url}`);
}

const outcomeOf = async (log, file, receipt, memory, node = log.url) =>
  (await verify(file, receipt, withMemory(log.anchor, memory), { node, attestors: [key.vkey] })).outcome;

test("a log that has lost a withdrawal stays stale however it grows", { skip }, async (t) => {
  const log = await started(t);
  const sign = async (file) => (await attest(file, key, log.url, log.anchor)).receipt;
  const [receipt, early] = [await sign("app"), await sign("early")];
  await withdraw(early, "draft", key, log.url, log.anchor);
  await log.stop();
  cpSync(log.path("log"), log.path("snapshot"), { recursive: true, filter: (path) => !path.endsWith("socket") });
  await log.start();
  const [author, reader] = [new Memory(), new Memory()];
  await withdraw(receipt, "back door", key, log.url, withMemory(log.anchor, author));
  assert.equal(await outcomeOf(log, "app", receipt, reader), "withdrawn");
  const lost = await sign("lost");
  const evidence = String(reader);
  await log.stop();
  await log.start("snapshot");

  // The fork has the same size at first. More of its receipts than fit don't push the withdrawal's out.
  const anchor = withMemory(log.anchor, reader);
  for (let number = 0; number < 17; number += 1) {
    await verify(`late ${number}`, await sign(`late ${number}`), withMemory(log.anchor, author));
    if (number > 1) continue;
    const verdict = await verify("app", receipt, anchor, { node: log.url, attestors: [key.vkey] });
    assert.equal(verdict.outcome, "unchecked");
    assert.match(verdict.reason, /the log is stale: it has forked.*acceptLoss/);
  }
  assert.equal(await outcomeOf(log, "app", receipt, new Memory(String(author))), "unchecked");
  assert.equal(await outcomeOf(log, "early", early, reader), "withdrawn");
  assert.equal(await outcomeOf(log, "lost", lost, new Memory()), "invalid");
  assert.match((await find("unknown", log.url, anchor)).reason, STALE);
  await assert.rejects(attest("new", key, log.url, anchor), STALE);
  assert.equal(String(reader), evidence);

  reader.acceptLoss();
  assert.equal(await outcomeOf(log, "app", receipt, reader), "trusted");
});

test("a log that has pruned the remembered size proves its growth otherwise", { skip }, async (t) => {
  const log = await started(t);
  const memory = new Memory();
  for (const file of ["a", "b", "c"]) await attest(file, key, log.url, withMemory(log.anchor, memory));
  await fill(log, 256);
  const { receipt } = await attest("late", key, log.url, log.anchor);
  await log.stop();
  await log.start("log", "--http-minimum-index", "256");

  for (const lie of [() => 404, () => '{"proof":[]}']) {
    assert.equal(await outcomeOf(log, "late", receipt, memory, await log.proxy(t, /consistency/, lie)), "unchecked");
  }
  assert.equal(await outcomeOf(log, "late", receipt, memory), "trusted");
  assert.equal(JSON.parse(String(memory)).earlier, undefined);
});

test("a consistency proof holds only for its two roots", () => {
  const split = (leaves) => 2 ** Math.floor(Math.log2(leaves.length - 1));
  const rootOf = (leaves) =>
    leaves.length === 1 ? leaves[0] : node(rootOf(leaves.slice(0, split(leaves))), rootOf(leaves.slice(split(leaves))));
  // RFC 9162, section 2.1.4.1.
  const prove = (old, leaves, isWhole) => {
    if (old === leaves.length) return isWhole ? [] : [rootOf(leaves)];
    const [left, right] = [leaves.slice(0, split(leaves)), leaves.slice(split(leaves))];
    if (old <= left.length) return [...prove(old, left, isWhole), rootOf(right)];
    return [...prove(old - left.length, right, false), rootOf(left)];
  };
  const leaves = Array.from({ length: 20 }, (_, number) => new Uint8Array(32).fill(number));
  const tree = (size) => ({ size: BigInt(size), root: rootOf(leaves.slice(0, size)) });
  const forked = (size) => ({ size: BigInt(size), root: leaves[19] });
  for (let size = 2; size <= leaves.length; size += 1) {
    for (let old = 1; old < size; old += 1) {
      const proof = prove(old, leaves.slice(0, size), true);
      assert.ok(isPrefix(tree(old), tree(size), proof));
      assert.ok(!isPrefix(forked(old), tree(size), proof) && !isPrefix(tree(old), forked(size), proof));
    }
  }
});

test("only a running node brings back a checkpoint from before an accepted loss", { skip }, async (t) => {
  const log = await started(t);
  const { receipt } = await attest("app", key, log.url, log.anchor);
  const memory = new Memory();
  memory.acceptLoss();
  await outcomeOf(log, "app", receipt, memory, await log.proxy(t, /api\/v1\/(?!council)/, () => 404));
  assert.equal(sizeIn(memory), NaN);
  await outcomeOf(log, "app", receipt, memory);
  assert.ok(sizeIn(memory) > 0);
});

test("a rollback revives nothing until the loss is accepted", { skip }, async (t) => {
  const log = await started(t);
  const { receipt } = await attest("app", key, log.url, log.anchor);
  await log.stop();
  cpSync(log.path("log"), log.path("snapshot"), { recursive: true, filter: (path) => !path.endsWith("socket") });
  await log.start();
  await withdraw(receipt, "back door", key, log.url, log.anchor);
  log.write("lost", "lost");
  await saveReceipt(log.path("lost"), await attestFile(log.path("lost"), key, log.url, log.anchor));

  const read = (memory) =>
    verify("app", receipt, withMemory(log.anchor, memory), { node: log.url, attestors: [key.vkey] });
  const first = new Memory();
  assert.equal((await read(first)).outcome, "withdrawn");
  await log.stop();
  await log.start("snapshot");
  // A node that was killed before it saved its first checkpoint is ready a moment before it serves one.
  while (!(await fetch(`${log.url}/checkpoint`, { headers: { connection: "close" } })).ok) await pause(50);

  const memory = new Memory(String(first));
  const write = (anchor) => attestFile(log.path("lost"), key, log.url, anchor, { caption: "again" });
  const [verdict] = await Promise.all([read(memory), assert.rejects(write(log.anchor), STALE)]);
  assert.equal(verdict.outcome, "unchecked");
  assert.match(JSON.stringify(verdict), STALE);
  assert.equal(String(memory), String(first));

  memory.acceptLoss();
  assert.equal((await read(memory)).outcome, "trusted");
  const again = await write(withMemory(log.anchor, new Memory(String(memory))));
  assert.equal(again.status, "stands");
});

test("a node that poses as an empty log gets no withdrawn file signed", { skip }, async (t) => {
  const log = await started(t);
  log.write("a", "staged");
  const attested = await attestFile(log.path("a"), key, log.url, log.anchor);
  await saveReceipt(log.path("a"), attested);
  const anchor = withMemory(log.anchor, new Memory());
  await withdraw(attested.receipt, "staged", key, log.url, anchor);
  for (const suffix of ["", ".jurat"]) renameSync(log.path(`a${suffix}`), log.path(`b${suffix}`));

  const empty = await asEmpty(log, t);
  await assert.rejects(attestFile(log.path("b"), key, empty, log.anchor, { routine: true }), STALE);
  await assert.rejects(attest("staged", key, empty, anchor, { routine: true, caption: "new" }), STALE);
});

test("a log that has changed its council is never empty", { skip }, async (t) => {
  const log = await started(t);
  const { receipt } = await attest("staged", key, log.url, log.anchor);
  await withdraw(receipt, "staged", key, log.url, log.anchor);
  const changed = await log.changeKey();
  await assert.rejects(attest("staged", key, await asEmpty(log, t), changed, { caption: "new" }), /before a change/);
});

test("a node without look-ups gets no file revived through a manifest", { skip }, async (t) => {
  const log = await started(t);
  const closed = await log.proxy(t, /proof|subject=|tile/, () => 403);
  for (const [name, first, second] of [
    ["a", {}, { private: true }],
    ["b", { private: true }, { private: true }],
    ["c", { private: true }, { public: true }],
  ]) {
    log.write(name, name);
    const attested = await attestFile(log.path(name), key, log.url, log.anchor, first);
    await saveReceipt(log.path(name), attested);
    await withdraw(attested.receipt, "staged", key, log.url, log.anchor);
    await assert.rejects(attestFile(log.path(name), key, closed, log.anchor, second), /what became of.*vouchAgain/);
  }
});

test("a pruned log gets no file revived through a manifest, and takes one whose manifest stands", {
  skip,
}, async (t) => {
  const log = await started(t);
  const sign = (name, options) => attestFile(log.path(name), key, log.url, log.anchor, options);
  for (const name of ["withdrawn", "kept"]) {
    log.write(name, name);
    const attested = await sign(name, { private: true });
    await saveReceipt(log.path(name), attested);
    if (name === "withdrawn") await withdraw(attested.receipt, "staged", key, log.url, log.anchor);
  }
  await fill(log, 256);
  await log.stop();
  await log.start("log", "--http-minimum-index", "256");

  for (const options of [{ private: true }, { public: true }]) {
    await assert.rejects(sign("withdrawn", options), /may be withdrawn.*vouchAgain/);
    await sign("kept", options);
  }
});

test("a node that lags gets time to catch up", { skip }, async (t) => {
  const log = await started(t);
  const anchor = withMemory(log.anchor, new Memory());
  let lags = true;
  await attest("first", key, log.url, anchor);
  const old = await (await fetch(`${log.url}/checkpoint?certified`)).text();
  await attest("late", key, log.url, anchor);
  const lagging = await log.proxy(t, /checkpoint/, (bytes) => {
    const shown = lags ? old : bytes;
    lags = false;
    return shown;
  });
  assert.equal((await attest("first", key, lagging, anchor, { caption: "words" })).status, "stands");
  assert.equal(lags, false);
});

test("only the present council's checkpoints are kept", async () => {
  const { history, receipts } = JSON.parse(
    readFileSync(new URL("../../receipts/changed-council.json", import.meta.url)),
  );
  const memory = new Memory();
  const early = withMemory(JSON.stringify({ ...history, epochs: [] }), memory);
  const whole = updateAnchor(early, JSON.stringify(history));
  const verdicts = [];
  for (const [file, receipt] of Object.entries(receipts)) {
    const alone = new Memory();
    const verdict = await verify(file, receipt, withMemory(whole, alone));
    const isPresent = verdict.log_size >= whole.sizeAtLastChange;
    assert.equal(sizeIn(alone), isPresent ? verdict.log_size : NaN);
    verdicts.push(await verify(file, receipt, whole));
  }
  // A shorter history can't judge the checkpoint, and so leaves it alone.
  for (const [file, receipt] of Object.entries(receipts)) await verify(file, receipt, early);
  assert.equal(sizeIn(memory), Math.max(...verdicts.map(({ log_size }) => log_size)));
});

test("a fork is noticed even if its node hides a change of the council", async () => {
  const { history, receipts } = JSON.parse(
    readFileSync(new URL("../../receipts/changed-council.json", import.meta.url)),
  );
  const notes = Object.values(receipts).map((receipt) => receipt.slice(receipt.indexOf("\n\n") + 2));
  notes.sort((one, other) => one.split("\n")[1] - other.split("\n")[1]);
  const memory = new Memory(JSON.stringify({ checkpoint: notes[0] }));
  const early = withMemory(JSON.stringify({ ...history, epochs: [] }), memory);
  const head = { note: notes.at(-1), proof: null, proven: { as_of: null } };

  assert.match(await compareWithMemory(early, head, { beginsWith: () => false }), /it has forked/);
  assert.equal(await compareWithMemory(early, head, { beginsWith: () => true }), null);
  assert.equal(JSON.parse(String(memory)).checkpoint, notes[0]);
});
