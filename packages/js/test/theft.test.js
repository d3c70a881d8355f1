// The edges of the rule that dates a stolen key's entries.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Batches } from "../src/theft.js";

const SINCE = Date.parse("2027-01-01T00:00:00Z");
const standing = { stolen_since: new Date(SINCE).toISOString() };
const [EARLY, LATE] = [-1000, 0].map((offset) => new Date(SINCE + offset).toISOString());

/** Returns the status of the entries 9 to 12, given batches as sequence, size and milliseconds since the theft. */
function statuses(stamps, time = LATE) {
  const batches = new Batches();
  const now = () => [9, 10, 11, 12].map((index) => batches.date(standing, time, index).status).join();
  for (const [sequence, size, offset] of stamps) {
    // A bound that was asked for earlier must follow later batches.
    now();
    batches.add({ sequence: BigInt(sequence), size, time: SINCE + offset });
  }
  return now();
}

test("a late batch voids its last entry, and all from its start if the batch before is known", () => {
  const [before, late] = [
    [4, 10, 0],
    [5, 12, 30_000],
  ];
  assert.equal(statuses([late]), "undecided,undecided,void,void");
  assert.equal(statuses([before, late]), "undecided,void,void,void");
  assert.equal(statuses([late, before]), "undecided,void,void,void");
  assert.equal(statuses([[3, 10, 0], late]), "undecided,undecided,void,void");
});

test("a batch within the allowed skew voids nothing", () => {
  assert.equal(statuses([[5, 10, 29_999]]), "undecided,undecided,undecided,undecided");
});

test("an entry with proofs of both is undecided", () => {
  assert.equal(statuses([[5, 12, 30_000]], EARLY), "clean,clean,undecided,undecided");
});
