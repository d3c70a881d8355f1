// Each distinct signature is verified once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ed25519 } from "@noble/curves/ed25519.js";
import { holds } from "../src/ed25519.js";
import { cached, MAX_RESULTS } from "../src/signature-cache.js";

test("a signature is verified once", (context) => {
  const { secretKey, publicKey } = ed25519.keygen();
  const signature = ed25519.sign(Buffer.from("a"), secretKey);
  // The library is frozen, but every verification splits the signature.
  const { mock } = context.mock.method(signature, "subarray");
  const results = () => ["a", "b"].map((message) => holds(signature, Buffer.from(message), publicKey));
  assert.deepEqual(results(), [true, false]);
  const splits = mock.callCount();
  assert.ok(splits > 0);
  assert.deepEqual(results(), [true, false]);
  assert.equal(mock.callCount(), splits);
});

test("a result holds only for the same signature, message and key, and is not kept for ever", () => {
  let checks = 0;
  const check = cached(() => ++checks === 1);
  const passes = (parts) => check(...parts.split(" ").map((part) => Buffer.from(part)));
  assert.ok(passes("ab c d") && passes("ab c d"));
  assert.ok(!["xb c d", "ab x d", "ab c x", "a bc d"].some(passes));
  for (let number = 0; number < MAX_RESULTS; number++) passes(`${number} c d`);
  assert.ok(!passes("ab c d"));
});
