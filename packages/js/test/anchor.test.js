// One anchor through the changes of a real council.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseCheckpoint } from "../src/checkpoint.js";
import { withStanding } from "../src/identity.js";
import { readAnchor, updateAnchor, verify, verifyProof } from "../src/index.js";
import { readReceipt } from "../src/receipt.js";

const { history, conflicting, receipts, proofs } = JSON.parse(
  readFileSync(new URL("../../receipts/changed-council.json", import.meta.url)),
);
const until = (epoch) => JSON.stringify({ ...history, epochs: history.epochs.slice(0, epoch) });
const check = (epoch, anchor, options) => verify(`epoch ${epoch}\n`, receipts[`epoch ${epoch}\n`], anchor, options);

test("an old anchor can't check a late receipt until it is updated", async () => {
  const old = readAnchor(until(0), { network: history.network });
  const { receipt_valid, checked, failed } = await check(3, old);
  assert.deepEqual([receipt_valid, checked, failed], [false, false, "epoch"]);

  const updated = updateAnchor(old, until(3));
  for (const epoch of [0, 1, 2, 3]) assert.equal((await check(epoch, updated)).epoch, epoch);
  assert.equal(updateAnchor(updated, until(1)), updated);
});

test("a conflicting history and another network are refused", async () => {
  assert.throws(() => updateAnchor(until(3), JSON.stringify(conflicting)), /conflict from epoch 1/);
  assert.equal((await check(0, until(3), { network: "0".repeat(64) })).failed, "policy");
});

test("an empty list of pins accepts nobody", async () => {
  assert.equal((await check(0, until(0), { attestors: [] })).failed, "attestor");
  const { receipt_valid, pinned } = await check(0, until(0), { attestors: [], strangers: "accept" });
  assert.deepEqual([receipt_valid, pinned], [true, false]);
});

const renewed = JSON.parse(readFileSync(new URL("../../receipts/new-keys.json", import.meta.url)));

for (const [kind, { history, file, receipt }] of Object.entries(renewed)) {
  const withEpochs = (epochs) => JSON.stringify({ ...history, epochs });

  test(`the first anchor follows ${kind}, and no altered step`, async () => {
    const { receipt_valid, epoch } = await verify(
      file,
      receipt,
      updateAnchor(withEpochs([]), withEpochs(history.epochs)),
    );
    assert.deepEqual([receipt_valid, epoch], [true, history.epochs.length]);

    const [first] = history.epochs;
    const step = Buffer.from(first.step, "base64");
    for (let at = 0; at < step.length; at += 29) {
      const altered = Buffer.from(step.with(at, step[at] ^ 1)).toString("base64");
      assert.throws(() => readAnchor(withEpochs([{ ...first, step: altered }])), { check: "policy" });
    }
    assert.throws(() => readAnchor(withEpochs([{ ...first, disaster: !first.disaster }])), /readable fields/);
  });
}

test("a receipt from before a solo log grew names its one operator", async () => {
  const { history, file, receipt, early } = renewed["a solo log's growth"];
  const anchor = readAnchor(JSON.stringify(history));
  const before = await verify(early.file, early.receipt, anchor);
  assert.deepEqual([before.receipt_valid, before.sole_operator, before.council_since], [true, "lab", undefined]);
  assert.equal((await verify(file, receipt, anchor)).sole_operator, undefined);

  const isDated = (text) => {
    const { note } = readReceipt(Buffer.from(text));
    return anchor.ruleFor(parseCheckpoint(note.text))(note).asOf !== null;
  };
  assert.deepEqual([early.receipt, receipt].map(isDated), [false, true]);
});

test("the batch time does not show that a statement is older than a theft", async () => {
  const verdict = await check(0, readAnchor(until(0)));
  const isMarked = (of) => withStanding(of, { stolen_since: "2999-01-01T00:00:00Z" }).attestor_key.signed_after_theft;
  assert.deepEqual([verdict, { ...verdict, no_later_than: null }].map(isMarked), [false, true]);
});

test("a statement from before its key's enrolment is marked", () => {
  const isMarked = (enrolled_index) => withStanding({ index: 5 }, { enrolled_index }).attestor_key.enrolled_later;
  assert.deepEqual([null, 0, 4, 6].map(isMarked), [undefined, undefined, undefined, true]);
});

test("a proof of absence from before a solo log grew has no date, and is stale", async () => {
  const { history, file, proof } = JSON.parse(readFileSync(new URL("../../receipts/solo-proof.json", import.meta.url)));
  const { valid, absent, as_of, stale } = await verifyProof(file, proof, JSON.stringify(history));
  assert.deepEqual([valid, absent, as_of, stale], [true, true, null, true]);
});

test("a proof of absence is stale after an hour, and one of an entry never is", async () => {
  const after = async (file, minutes) => {
    const { as_of } = await verifyProof(file, proofs[file], until(3));
    return (await verifyProof(file, proofs[file], until(3), { now: Date.parse(as_of) + minutes * 60_000 })).stale;
  };
  assert.deepEqual([await after("epoch 4\n", 60), await after("epoch 4\n", 61)], [false, true]);
  assert.equal(await after("epoch 3\n", 61), false);
});
