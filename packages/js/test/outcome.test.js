// Properties of the rules, over all small sets of statements.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decide } from "../src/outcome.js";

const KINDS = [false, true].flatMap((isFinding) =>
  [false, true].flatMap((isStolen) =>
    ["no", "yes", "by-suspect"].map((withdrawn) => ({ isFinding, isPlain: !isFinding, isStolen, withdrawn })),
  ),
);
const theirs = (kind, index) => ({ ...kind, index, isTheirs: true, isJudged: true });
const SETS = KINDS.flatMap((one) => [[theirs(one, 2)], ...KINDS.map((other) => [theirs(one, 2), theirs(other, 6)])]);
const CASES = SETS.flatMap((statements) => [[], [1], [4], [8]].map((erased) => ({ statements, erased })));

test("a stranger's statement changes neither the outcome nor the statement that decides", () => {
  for (const stranger of KINDS.map((kind) => ({ ...kind, isTheirs: false, isJudged: false }))) {
    assert.equal(decide({ statements: [{ ...stranger, index: 0 }] }).outcome, "unknown-signer");
    for (const facts of CASES) {
      const statements = [{ ...stranger, index: 0 }, ...facts.statements, { ...stranger, index: 9 }];
      assert.deepEqual(decide({ ...facts, statements }), decide(facts));
    }
  }
});

test("a gap in the log's answer hides no bad news, and leaves nothing trusted", () => {
  for (const facts of CASES) {
    const { outcome } = decide(facts);
    assert.equal(decide({ ...facts, doubts: ["incomplete"] }).outcome, outcome === "trusted" ? "unchecked" : outcome);
  }
});

test("a thief can't clear a finding", () => {
  for (const facts of CASES.filter((facts) => decide(facts).outcome === "disputed")) {
    for (const deed of [{ isStolen: true }, { withdrawn: "by-suspect" }]) {
      const statements = facts.statements.map((one) => (one.isFinding ? { ...one, ...deed } : one));
      assert.notEqual(decide({ ...facts, statements }).outcome, "trusted");
    }
  }
});

test("a statement of another kind changes nothing beside a plain one", () => {
  for (const facts of CASES.filter(({ statements }) => statements.some(({ isPlain }) => isPlain))) {
    for (const kind of KINDS.filter(({ isPlain }) => isPlain).map((kind) => ({ ...kind, isPlain: false }))) {
      const statements = [theirs(kind, 0), ...facts.statements, theirs(kind, 9)];
      assert.deepEqual(decide({ ...facts, statements }), decide(facts));
    }
  }
});

test("each open question leaves its own doubt", () => {
  const plain = theirs({ isFinding: false, isPlain: true, isStolen: false, withdrawn: "no" }, 2);
  const loose = { ...plain, index: 3, isTheirs: false, isJudged: false, isFinding: true, isLoose: true };
  const doubtOf = (facts) => decide({ statements: [plain], ...facts }).doubt;
  for (const linkedBy of ["withdrawn", "undecided"]) {
    const doubts = ["yes", "by-suspect", "no"].map((withdrawn) =>
      doubtOf({ statements: [plain, { ...loose, linkedBy, withdrawn }] }),
    );
    assert.deepEqual(doubts, [null, "voided-finding", "voided-finding"]);
  }
  assert.deepEqual(
    [[1], [1, 3]].map((erased) => doubtOf({ erased })),
    [null, "erased"],
  );
  assert.deepEqual([doubtOf({ pivotal: plain }), doubtOf({ statements: [] })], ["incomplete", "no-evidence"]);
});
