// Nodes that hold something back, files in disguise, and digests that must stay private.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { digest } from "jurat";
import { subjectOf, topics } from "../../js/src/records.js";
import { parseVkey } from "../../js/src/vkey.js";
import {
  closePages,
  dropPaths,
  expectDetails,
  expectVerdict,
  goTo,
  launch,
  open,
  picture,
  tellLies,
} from "./browser.js";
import { Council } from "./council.js";

const PHONE = { viewport: { width: 375, height: 667 } };
const council = new Council();
let browser;
let url;

before(async () => {
  await council.startSolo();
  for (const name of ["admin", "desk"]) council.makeKey(name, `wire.example/${name}`);
  council.submit("federation register fed:wire --name Wire --admin admin.pub --key admin.key");
  council.submit("federation add-attestors desk.pub --as fed:wire --key admin.key --key desk.key");
  for (const name of ["real", "debunked", "overruled", "desk/memo"]) council.write(name, name);
  council.submit("attest real debunked overruled --key desk.key");
  council.submit("attest --private desk/memo --key desk.key");
  council.submit("withdraw overruled.jurat --reason Staged --key admin.key");
  url = council.page(`--federation fed:wire --registry ${council.url} --lookup ${council.url}`);
  browser = await launch();
});
afterEach(() => closePages(browser));
after(async () => {
  await browser?.close();
  await council.remove();
});

async function ask(page, ...names) {
  // A page that has had bad news about a file would ask without the button.
  await page.reload();
  await page.getByLabel("Choose files").setInputFiles(names.map(council.path));
  await page.getByRole("button", { name: "Ask the log" }).click();
}

/** Replaces the node's lies: it changes its answers to some paths into other JSON, or into a status. */
async function lie(page, paths, change, ...further) {
  await page.unrouteAll();
  await tellLies(page, [paths, change], ...further);
}

/** Without its proofs about keys, a node gives only its word, as one under older rules does. */
const NO_KEY_PROOFS = [RegExp(Buffer.from("standing").toString("hex")), () => 404];

test("a node that holds back a finding gets no green", async () => {
  const [{ leaf_hash }] = council.submit(`attest debunked --key desk.key --finding 'fake' -o finding`);
  const { page } = await open(browser, url, PHONE);
  await ask(page, "debunked");
  await expectVerdict(page, "disputed", /fake/);

  for (const change of [() => 500, ({ receipt }) => ({ receipt: receipt.replace(/index \d+/, "index 0") })]) {
    await lie(page, RegExp(leaf_hash), change);
    await ask(page, "debunked", "debunked.jurat");
    await expectVerdict(page, "disputed", /fake/);
  }
  await lie(page, /subject=/, ({ attestations }) => ({ attestations: attestations.slice(0, 1) }));
  await ask(page, "debunked", "debunked.jurat");
  await expectVerdict(page, "unchecked", /what else was said/);
  await picture(page, "phone-held-back", false);
});

test("a withdrawal by an admin gets no green where the registry is missing or denies the federation", async () => {
  const { page } = await open(browser, url, PHONE);
  for (const [paths, change] of [
    [/api/, () => 404],
    [/registry/, (key) => ({ ...key, federation: null })],
  ]) {
    await lie(page, paths, change, NO_KEY_PROOFS);
    await ask(page, "overruled");
    await expectVerdict(page, "unchecked", /Can't check whether this was withdrawn/);
    await expectDetails(page, /whose key signed a withdrawal/);
  }
});

test("the headline says what is only the node's word, unproven or old", async () => {
  const { page } = await open(browser, url, PHONE);
  const headline = () => page.locator(".verdict > header").innerText();
  const demoted = (key) => ({ ...key, role: "attestor" });
  await lie(page, /registry/, demoted);
  await ask(page, "overruled");
  await expectVerdict(page, "withdrawn", /Staged/);
  await lie(page, /registry/, demoted, NO_KEY_PROOFS);
  await ask(page, "overruled");
  assert.match(await headline(), /Another key signed a withdrawal/);
  await picture(page, "phone-disputed", false);

  await lie(page, /api/, () => 404);
  await ask(page, "real");
  assert.match(await headline(), /can't prove/);

  await page.unrouteAll();
  await page.clock.setFixedTime(Date.now() + 24 * 60 * 60 * 1000);
  await ask(page, "real");
  assert.match(await headline(), /over an hour old/);
});

test("an unsigned file that looks like a policy is counted", async () => {
  council.write("invoice.html", "<!--\nlog a+00000000+\n-->Pay here");
  const { page } = await open(browser, url);
  await page.getByLabel("Choose files").setInputFiles(["real", "real.jurat", "invoice.html"].map(council.path));
  await expectVerdict(page, "unchecked", /1 of 2 files not confirmed/);
});

test("a private file's digest is not sent when its receipt is missing or damaged", async () => {
  council.write("damaged.jurat", String(council.read("desk/memo.jurat.json.jurat")).replace(/index \d+/, "index 0"));
  const { page, surprises: requests } = await open(browser, url);
  for (const receipts of [[], ["damaged.jurat"]]) {
    await ask(page, "desk/memo", "desk/memo.jurat.json", ...receipts);
    await page.locator(".verdict").waitFor();
  }
  assert.ok(!requests.join().includes(await digest("desk/memo")));
});

test("a planted private manifest doesn't stop the search for findings, and a file's own says that it did", async () => {
  council.write("debunked.jurat.json", council.read("desk/memo.jurat.json"));
  const { page } = await open(browser, url);
  await ask(page, "debunked", "debunked.jurat", "debunked.jurat.json");
  await expectVerdict(page, "disputed", /fake/);
  await ask(page, "desk/memo", "desk/memo.jurat.json", "desk/memo.jurat.json.jurat");
  await expectVerdict(page, "good", /did not look for findings/);
});

test("a later colleague's manifest outdates a folder, and a node that hides whose it is gets no green", async () => {
  const vkey = council.makeKey("colleague", "wire.example/colleague");
  council.submit("federation add-attestors colleague.pub --as fed:wire --key admin.key --key colleague.key");
  for (const key of ["desk", "colleague"]) {
    council.write("release/app", key);
    council.submit(`attest --manifest release --accept-changes --key ${key}.key`);
  }
  council.write("release/app", "desk");
  const paths = readdirSync(council.folder).filter((name) => name.includes("release"));
  const { page } = await open(browser, `${council.url}/verify.html`);
  await page.route("**/verify.html", (route) => route.fulfill({ path: council.path("verify.html") }));
  async function check() {
    await page.reload();
    await dropPaths(page, paths.map(council.path));
    await page.getByRole("button", { name: "Ask the log" }).click();
  }
  await check();
  await expectVerdict(page, "bad", /not the folder that was signed/);

  await tellLies(page, [RegExp(subjectOf(topics.key(parseVkey(vkey).key))), () => 404]);
  await check();
  await expectVerdict(page, "unchecked", /not confirmed/);
});

test("a node's page neither looks up nor attests a file that comes with its private manifest", async () => {
  const { page } = await open(browser, council.url);
  const requests = [];
  page.on("request", (request) => requests.push(request.url()));
  await page.getByLabel("Look up files").setInputFiles(["desk/memo", "desk/memo.jurat.json"].map(council.path));
  await expectVerdict(page, "unsure", /Not looked up/);
  assert.ok(!requests.join().includes(await digest("desk/memo")));

  await goTo(page, "Attest");
  await page.getByLabel("Choose a folder").setInputFiles(council.path("desk"));
  await page.getByText("desk/memo was attested privately").waitFor();
});
