// The lists of a node's page, on a phone.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { closePages, launch, open, picture } from "./browser.js";
import { Council } from "./council.js";

const council = new Council();
let browser;

before(async () => {
  await council.startSolo();
  council.makeKey("desk", "paper.example/desk");
  browser = await launch();
});
afterEach(() => closePages(browser));
after(async () => {
  await browser?.close();
  await council.remove();
});

const browse = (view) => open(browser, `${council.url}/#${view}`, { viewport: { width: 320, height: 667 } });

function attest(name, predicate = {}) {
  council.write(name, name);
  council.submit(`attest ${name} --key desk.key --predicate '${JSON.stringify(predicate)}'`);
}

function register(name) {
  for (const key of [name, `${name}-board`]) council.makeKey(key, key);
  const team = `--team board=${name}-board.pub --min-teams 1 --key ${name}-board.key`;
  council.submit(`federation register fed:${name} --name fed:${name} --admin ${name}.pub ${team} --key ${name}.key`);
}

test("entries show captions, findings and withdrawals, or say that they were not checked", async () => {
  attest("fake.jpg", { finding: "fabricated" });
  attest("harbour.jpg", { caption: "After the storm" });
  const { page, surprises } = await browse("entries");
  const [fake, harbour] = ["fake.jpg", "harbour.jpg"].map((hasText) => page.locator("#latest > li", { hasText }));
  await fake.locator("summary .disputed").waitFor();
  assert.match(await fake.innerText(), /Finding against.*fabricated/s);
  assert.match(await harbour.innerText(), /After the storm/);
  assert.equal(await harbour.locator(".mark").count(), 0);

  await harbour.locator("summary").click();
  council.submit("withdraw harbour.jpg --reason 'Wrong date' --key desk.key");
  await harbour.locator("summary .withdrawn").waitFor();
  assert.match(await harbour.innerText(), /Withdrawn by its signer.*Wrong date.*After the storm/s);
  await picture(page, "browse-entries");
  assert.deepEqual(surprises, []);

  for (const path of [/v1\/subjects/, /v1\/receipts/]) {
    await page.route(path, (route) => route.abort());
    await page.reload();
    assert.equal(await harbour.locator(".mark").innerText(), "Not checked");
  }
});

test("the list says that it is partial only if attestations are left out", async () => {
  for (let at = 0; at < 21; at += 1) register(`wire-${at}`);
  const { page } = await browse("entries");
  assert.doesNotMatch(await page.getByText("This list is the node's word").innerText(), /Only the latest/);
  for (let at = 0; at < 21; at += 1) attest(`${at}.txt`);
  await page.getByText("Only the latest attestations are shown").waitFor();
  assert.equal(await page.locator("#latest > li").count(), 20);
  assert.equal(await page.locator("#latest .unchecked").count(), 0);
});

test("the registry keeps an id on one line", async () => {
  register("evening-news-1");
  const { page } = await browse("registry");
  const id = page.locator("table").getByText("fed:evening-news-1");
  assert.equal(await id.evaluate((one) => one.getClientRects().length), 1);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320);
});
