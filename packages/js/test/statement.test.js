// Statements that are refused whoever has signed them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lies } from "../../receipts/lies/table.js";
import { parseAttestation } from "../src/statement.js";

const { receipt } = lies("receipts")[0].honest.given;
const envelope = JSON.parse(Buffer.from(String(receipt).match(/^extra (.*)$/m)[1], "base64"));

function parse(change) {
  const statement = { ...JSON.parse(Buffer.from(envelope.payload, "base64")), ...change };
  const payload = Buffer.from(JSON.stringify(statement)).toString("base64");
  return parseAttestation(Buffer.from(JSON.stringify({ ...envelope, payload })));
}

test("a malformed statement is refused", () => {
  parse({});
  for (const [change, reason] of [
    [{ predicate: { text: "x".repeat(65535) } }, /too long/],
    [{ subject: [] }, /subject is empty/],
    [{ subject: [{ digest: {} }] }, /one digest at least/],
    [{ predicateType: "" }, /not a URI/],
    [{ predicateType: "\ud800" }, /half a character/],
    [{ predicate: [] }, /not an object/],
  ]) {
    assert.throws(() => parse(change), reason);
  }
});
