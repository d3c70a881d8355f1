// A stranger pays for the second half of the allowance.

import assert from "node:assert/strict";
import { test } from "node:test";
import { attest, generateKey } from "../src/index.js";
import { Log, skip } from "./log.js";

test("a stranger pays a fair price, and no other", { skip }, async (context) => {
  const log = new Log("--writers limited --allowance strangers=1KiB");
  await log.start();
  context.after(() => log.remove());
  const key = generateKey("ana");
  const submit = (file, url = log.url) => attest(file, key, url, log.anchor);
  const asking = (price) => log.proxy(context, /attestations/, () => JSON.stringify({ price }));

  await submit("free");
  for (const price of [64, 1.5, "1"]) await assert.rejects(submit("paid", await asking(price)), /402/);
  assert.ok((await submit("paid")).verdict.receipt_valid);
  await assert.rejects(submit("one too many"), /429/);
});
