// Each request of an attestation, a correction and a withdrawal fails in turn.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Desk } from "./desk.js";
import { draw, png } from "./drawing.js";

/** The page reads these on its own schedule. */
const isPartOfAction = ({ pathname }) => pathname !== "/status";

/** The later requests only fetch the new verdict, as a reader's do. */
const REQUESTS_AFTER_WRITE = 3;

const desk = new Desk();
const { council, press } = desk;
let page;
let photos = 0;

before(async () => {
  await desk.start();
  ({ page } = desk);
  await desk.useKey("desk");
});
after(() => desk.remove());

/** Logs a new photo in two sizes, and returns the smaller one's name. */
function publish() {
  photos += 1;
  for (const width of [240, 180]) council.write(`${photos}-${width}.png`, png(draw(photos, width, width / 1.5)));
  council.submit(`attest --photo ${photos}-240.png --rendition ${photos}-180.png --caption Monday --key desk.key`);
  return `${photos}-180.png`;
}

/** Drops one request of an action. Returns the methods of all its requests. */
async function withDropped(number, act) {
  const methods = [];
  await page.route(isPartOfAction, (route) =>
    methods.push(route.request().method()) === number ? route.abort() : route.continue(),
  );
  await act();
  await page.unrouteAll({ behavior: "wait" });
  return methods;
}

/** Submits an editor's form, and waits for its result or its failure. */
async function submit(button) {
  await press(button);
  await page.locator("#found .readers, #found form .notice").first().waitFor();
}
const hasFailed = async () => (await page.locator("#found form .notice").count()) > 0;

/** Tries an editor's action with each of its requests dropped, and then again. `expect` gets the new statements. */
async function failInTurn(prepare, button, expect) {
  for (let number = 1, isLast = false; !isLast; number += 1) {
    await desk.check(publish());
    const { length } = await desk.statements();
    const logged = async () => (await desk.statements()).slice(0, -length);
    await prepare();
    // A failure before the first write leaves everything as it was, so the same photo serves for the next request.
    let methods = await withDropped(number, () => submit(button));
    while ((await hasFailed()) && (await logged()).length === 0) {
      number += 1;
      methods = await withDropped(number, () => submit(button));
    }
    if (await hasFailed()) await submit(button);
    else isLast = number > methods.lastIndexOf("POST") + REQUESTS_AFTER_WRITE;
    assert.equal(await hasFailed(), false, `request ${number}`);
    expect(await logged(), `request ${number}`);
  }
}

test("no dropped request lets the page vouch for a withdrawn photo without asking", async () => {
  const file = publish();
  council.submit(`withdraw ${file} --reason Staged --key desk.key`);
  const { length } = await desk.statements();
  await desk.choose(file);
  async function attest() {
    await press("Attest 1 file");
    await page.locator("#attested-result > *").waitFor();
  }
  // The test's browser declines every question.
  for (let number = 1; (await withDropped(number, attest)).length >= number; number += 1) {
    assert.equal((await desk.statements()).length, length, `request ${number}`);
  }
  await page.getByText("Nothing was published").waitFor();
});

test("the Attest form captions all sizes or none, whichever request is dropped", async () => {
  async function attest() {
    await press("Attest 1 photo");
    await page.locator("#attested-result > *").waitFor();
  }
  const hasReceipt = async () => (await page.locator("#attested-result a[download]").count()) > 0;
  await page.getByLabel("These are photos").check();
  for (let number = 1, isLast = false; !isLast; number += 1) {
    await desk.choose(publish());
    const { length } = await desk.statements();
    const logged = async () => (await desk.statements()).slice(0, -length);
    await page.locator("#caption").fill("Tuesday");
    let methods = await withDropped(number, attest);
    while (!(await hasReceipt()) && (await logged()).length === 0) {
      number += 1;
      methods = await withDropped(number, attest);
    }
    if (await hasReceipt()) isLast = number > methods.lastIndexOf("POST") + REQUESTS_AFTER_WRITE;
    else await attest();
    assert.ok(await hasReceipt(), `request ${number}`);
    const said = (await logged()).map(({ subject, predicate }) => [subject.length, predicate.caption]);
    assert.deepEqual(said, [[2, "Tuesday"]], `request ${number}`);
  }
});

test("a correction is logged once and for all sizes, whichever request is dropped", () =>
  failInTurn(
    async () => {
      await page.getByText("Correct the caption").click();
      await page.getByLabel("New caption").fill("Tuesday");
    },
    "Publish the correction",
    (logged, message) =>
      assert.deepEqual(
        logged.map(({ subject, predicate }) => [subject.length, predicate.caption]),
        [[2, "Tuesday"]],
        message,
      ),
  ));

test("a withdrawal is logged once, whichever request is dropped", () =>
  failInTurn(
    async () => {
      await page.getByText("Withdraw your").click();
      await page.getByLabel("Reason").fill("Staged");
    },
    "Withdraw for good",
    (logged, message) =>
      assert.deepEqual(
        logged.map(({ predicate }) => predicate.reason),
        ["Staged"],
        message,
      ),
  ));

test("an admin whose role can't be looked up is offered no partial retraction", async () => {
  const file = publish();
  await desk.useKey("admin");
  await page.route(/registry\/keys/, (route) => route.abort());
  await desk.check(file);
  await page.getByText("didn't say whose key yours is").waitFor();
  assert.equal(await page.getByText("Withdraw your").count(), 0);
});
