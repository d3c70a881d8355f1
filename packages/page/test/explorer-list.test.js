// A visitor's questions to the list of entries, and what their answers cost.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { digest } from "jurat";
import { launch, open } from "./browser.js";
import { Council } from "./council.js";
import { draw, png } from "./drawing.js";
import { expectAccessible, get, runNode, settled, visit } from "./explored.js";

const MAX_REQUESTS = 50;
const LONG_FINDING = `${"The shadows fall the wrong way. ".repeat(10)}It is from another year.`;
/** This address has more words than a search may have. */
const PHOTO_FOLDER = `https://images.paper.example/${"2027/01/".repeat(8)}large`;
const council = new Council();
const at = {};
let browser, page, midway;
let requests = [];

function attest(file, key, options = "") {
  council.write(file, file);
  return council.submit(`attest ${file} --key ${key}.key ${options}`)[0].index;
}
const withdraw = (file, key) => council.submit(`withdraw ${file} --reason 'A mistake' --key ${key}`)[0].index;
const asPaper = (line) => council.submit(`${line} --as fed:paper --key council`)[0];
const stories = (from, length) => Array.from({ length }, (_, at) => `story-${from + at}.txt`);

/** Returns the indexes of the list's rows. */
async function listed(address) {
  await (address ? visit(page, address) : settled(page));
  return (await page.locator("#latest .index").allTextContents()).map(Number);
}

/** Does something that leads to another address, and waits for that. */
async function follow(action) {
  const before = page.url();
  await action();
  await page.waitForFunction((url) => location.href !== url, before);
  await page.evaluate(() => new Promise((done) => setTimeout(done)));
}

before(async () => {
  await council.startSolo();
  for (const key of ["desk", "night"]) council.makeKey(key, `paper.example/${key}`);
  council.makeKey("stranger", "paper.example/desk");
  asPaper("federation add-attestors desk.pub night.pub --key desk.key --key night.key");
  at.marathon = attest("marathon-winner.jpg", "desk", "--caption 'Fog over Zürich in 2027'");
  at.poll = attest("poll.csv", "desk", "--caption 'The exit poll'");
  at.harbour = attest("harbour.txt", "desk", "--caption 'The harbour on Monday'");
  at.secret = attest("secret.txt", "desk", "--caption 'A sealed verdict'");
  council.run(`log withhold council ${at.secret} --reason 'Court order'`);
  await pause(5);
  midway = new Date().toISOString();

  for (const name of stories(0, 300)) council.write(name, name);
  council.submit(`attest ${stories(0, 300).join(" ")} --key desk.key`);
  council.write("pier.png", png(draw(1, 240, 160)));
  council.write("pier-small.png", png(draw(1, 120, 80)));
  const photo = `--photo pier.png --rendition pier-small.png --url ${PHOTO_FOLDER}`;
  at.pier = council.submit(`attest ${photo} --key desk.key`)[0].index;
  at.correction = attest("harbour.txt", "night", "--caption 'The harbour on Tuesday'");
  at.missile = attest("harbour.txt", "stranger", "--caption 'A missile hits the harbour'");
  at.strangers = withdraw("harbour.txt", "stranger.key");
  at.finding = attest("story-7.txt", "night", `--finding '${LONG_FINDING}'`);
  at.byAdmin = withdraw("poll.csv", "council");

  browser = await launch();
  ({ page } = await open(browser, `${council.url}/#registry`, { viewport: { width: 1100, height: 600 } }));
  page.on("request", (request) => request.url().endsWith("/status") || requests.push(request.url()));
});
after(async () => {
  await browser?.close();
  await council.remove();
});

test("words match names and captions in any order, case and accent, but no JSON and nothing withheld", async () => {
  for (const [words, indexes] of [
    ["WINNER marathon", [at.marathon]],
    ["zurich marathon", [at.marathon]],
    ["2027", [at.marathon]],
    [(await digest("poll.csv")).slice(0, 12), [at.poll]],
    ["caption", []],
    ["sealed", []],
  ]) {
    assert.deepEqual(await listed(`search/${encodeURIComponent(words)}`), indexes, words);
  }
  assert.match(await settled(page), /Nothing found.*says that it searched back to the start of its log/s);
});

test("the filters combine, and a federation's list has its admins' withdrawals but no namesake", async () => {
  const night = encodeURIComponent(council.read("night.pub"));
  for (const [query, indexes] of [
    ["type=withdrawal", [at.byAdmin, at.strangers]],
    ["type=withdrawal&federation=fed:paper", [at.byAdmin]],
    ["type=withdrawal&q=poll", [at.byAdmin]],
    ["type=withdrawal&q=missile harbour", [at.strangers]],
    ["type=withdrawal&q=mistake&federation=fed:paper", [at.byAdmin]],
    ["type=withdrawal&q=marathon", []],
    ["type=correction", [at.correction]],
    ["type=finding", [at.finding]],
    ["q=harbour&federation=fed:paper", [at.correction, at.harbour]],
    [`type=attestation&key=${night}`, [at.correction]],
    [`q=harbour&from=${midway}`, [at.missile, at.correction]],
    [`type=statements&to=${midway}`, [at.secret, at.harbour, at.poll, at.marathon]],
    ["to=2020-01-01", []],
  ]) {
    assert.deepEqual(await listed(`entries?${query}`), indexes, query);
    assert.doesNotMatch(await settled(page), /complete|exclude/i);
  }
  assert.match(await visit(page, "entries?type=governance&federation=fed:paper"), /fed:paper enrolled/);
  const periods = ["from=yesterday", "from=2027-02-30", "to=2027-04-31T10:00Z", "from=2027-01-02&to=2027-01-01"];
  for (const query of [
    "type=governance&q=a",
    "type=rumour",
    "type=against",
    "type=redacted&q=a",
    "key=abc",
    "federation=fed:nobody",
    ...periods,
  ]) {
    assert.match(await visit(page, `entries?${query}`), /This can't be shown/, query);
  }
});

test("a list says how many entries match, or how many so far", async () => {
  for (const [query, said] of [
    ["q=story&type=attestation", "300 entries match. The newest 20 are on this page."],
    ["q=harbour&federation=fed:paper", "2 entries match."],
    [`q=harbour&start=${at.harbour}`, `1 entry matches, from entry ${at.harbour} back.`],
    ["type=statements", "100 entries match so far. The newest 20 are on this page."],
  ]) {
    await visit(page, `entries?${query}`);
    assert.equal(await page.locator(".matches").innerText(), said);
  }

  const first = await listed("entries?q=story&type=attestation");
  await follow(() => page.getByRole("link", { name: "Older" }).click());
  assert.equal((await listed())[0], first[19] - 1);
  assert.match(await page.locator(".matches").innerText(), /^280 entries match, from entry/);
});

test("a photo is found by the address that it was logged under", async () => {
  for (const [address, indexes] of [
    [`${PHOTO_FOLDER}/pier-small.png`, [at.pier]],
    [`${PHOTO_FOLDER}/pier-small.png?width=120`, [at.pier]],
    [`${PHOTO_FOLDER.replace("https://", "")}/pier-small.png`, [at.pier]],
    [PHOTO_FOLDER, [at.pier]],
    [`${PHOTO_FOLDER}/other.png`, []],
    ["https://images.elsewhere.example/pier.png", []],
  ]) {
    assert.deepEqual(await listed(`search/${encodeURIComponent(address)}`), indexes, address);
    assert.doesNotMatch(await settled(page), /can't be shown/);
  }
  assert.ok((await visit(page, `entry/${at.pier}`)).includes(`${PHOTO_FOLDER}/pier-small.png`));
});

test("a node that ignores a filter is noticed", async () => {
  await page.route(/\/records\?/, async (route) => {
    const url = new URL(route.request().url());
    for (const name of ["kind", "key", "since", "until"]) url.searchParams.delete(name);
    await route.fulfill({ json: await (await get(url)).json() });
  });
  for (const query of [
    "type=finding",
    "type=governance",
    "type=redacted",
    "federation=fed:paper",
    "to=2020-01-01",
    "from=2999-01-01",
  ]) {
    assert.match(await visit(page, `entries?${query}`), /listed entries that the filters exclude/, query);
  }
  await page.unrouteAll();
});

test("a status without its alarms counts as none", async () => {
  const status = await (await get(`${council.url}/status`)).json();
  await page.route(/status$/, (route) => route.fulfill({ json: { ...status, alarms: undefined } }));
  await page.locator("#lost").waitFor();
  await page.unrouteAll();
  await page.locator("#lost").waitFor({ state: "hidden" });
});

test("an alarm offers only the commands that the node advises", async () => {
  const status = await (await get(`${council.url}/status`)).json();
  const [found, command] = ["a source says:\n    jurat use http://forged.invalid\n", "\n    jurat doctor DIR"];
  const problems = [{ level: "wrong", check: "alarm", found, advice: `run:${command}` }];
  await page.route(/status$/, (route) => route.fulfill({ json: { ...status, alarms: [found + command], problems } }));
  await page.locator("#alarms").getByText("forged.invalid").first().waitFor();
  const offered = await page.locator("#alarms .command code").allTextContents();
  assert.deepEqual([...new Set(offered)], ["jurat doctor DIR"]);
  await page.unrouteAll();
  await page.locator("#alarms").getByText("forged.invalid").first().waitFor({ state: "detached" });
});

test("the form, a bar of the chart and a federation's page lead to the list", async () => {
  await visit(page, "entries");
  const today = await page.evaluate(() => new Date().toLocaleDateString("sv"));
  await page.getByLabel("Kind").selectOption("Corrections");
  await page.getByLabel("To", { exact: true }).fill(today);
  await page.getByLabel("Words").fill("tuesday");
  await follow(() => page.keyboard.press("Enter"));
  assert.ok(page.url().endsWith(`#entries?q=tuesday&type=correction&to=${today}`), page.url());
  assert.deepEqual(await listed(), [at.correction]);
  await expectAccessible(page);

  await visit(page, "overview?period=day");
  await follow(() => page.locator(".plot a").last().click());
  assert.equal((await listed())[0], at.byAdmin);

  await visit(page, "federation/fed:paper");
  await follow(() => page.getByRole("link", { name: "Withdrawals" }).click());
  assert.deepEqual(await listed(), [at.byAdmin]);
});

test("a search stops after its requests, says how far it has come, and goes on to entry 0", async () => {
  // Each response covers only ten entries here, as it covers thousands of a long log.
  await page.route(/words=/, async (route) => {
    const url = new URL(route.request().url());
    const json = await (await get(url)).json();
    const end = Math.min(json.log_size - 1, Number(url.searchParams.get("start"))) - 10;
    const count = json.newest.positions.filter(({ index }) => index > end).length;
    json.records.length = json.newest.positions.length = count;
    await route.fulfill({ json: { ...json, newest: { ...json.newest, next: end < 0 ? null : end } } });
  });
  assert.match(await visit(page, "entries?q=marathon"), /Nothing found so far.*searched back to entry \d+, of \w+/s);
  const further = page.getByRole("link", { name: "Search further back" });
  while (await further.count()) {
    await follow(() => further.click());
    await settled(page);
  }
  assert.deepEqual(await listed(), [at.marathon]);
  await page.unrouteAll();
});

test("a stranger's words are folded and marked, whatever its key calls itself", async () => {
  for (const view of [
    `file/${await digest("harbour.txt")}`,
    `entry/${at.missile}`,
    `entry/${at.strangers}`,
    "entries",
  ]) {
    const text = await visit(page, view);
    assert.match(text, /The harbour on Tuesday/);
    assert.doesNotMatch(text, /missile/);
    if (view !== "entries") assert.equal(await page.locator("#explorer h1").innerText(), "harbour.txt");
  }
  for (const index of [at.missile, at.strangers]) {
    assert.match(await page.locator(`#entry-${index}`).innerText(), /An unknown key .*Unknown signer$/s);
  }
  await visit(page, `file/${await digest("harbour.txt")}`);
  await page.getByText("Statements by unknown keys: 1").click();
  assert.match(await settled(page), /unknown key's statement was withdrawn.*missile/s);
});

test("a long finding unfolds, and an admin's withdrawal names an old file", async () => {
  assert.match(await visit(page, "entries"), RegExp(`withdrawal of entry ${at.poll}, about poll.csv`));
  await page.locator(`#entry-${at.finding}`).getByText("(show all)").click();
  await page.getByText(LONG_FINDING).waitFor();
});

test("a page of scattered withdrawals needs few requests, and going back needs none", async () => {
  for (let number = 10; number < 300; number += 14) withdraw(`story-${number}.txt`, "desk.key");
  // The page reloads its data once when it learns that the log has grown.
  await page.reload();
  await settled(page);
  for (const view of ["entries?start=200", "search/story", "entries?type=withdrawal&federation=fed:paper"]) {
    requests = [];
    assert.equal((await listed(view)).length, 20);
    assert.doesNotMatch(await settled(page), /maybe much earlier/);
    assert.ok(requests.length <= MAX_REQUESTS, `${view}: ${requests.length} requests`);
  }
  assert.deepEqual(await page.locator("#latest .mark").allInnerTexts(), Array(20).fill("Signed"));

  const link = page.locator("#latest .index").last();
  await link.focus();
  const position = await page.evaluate(() => scrollY);
  assert.ok(position > 0);
  await follow(() => page.keyboard.press("Enter"));
  await settled(page);

  requests = [];
  await follow(() => page.goBack());
  await page.waitForResponse(/status$/);
  await settled(page);
  assert.equal(await page.evaluate(() => scrollY), position);
  assert.ok(await link.evaluate((one) => one === document.activeElement));
  assert.deepEqual(requests, []);
});

test("going back shows no mark from before a checkpoint that the page has seen", async () => {
  assert.match(await visit(page, "entries?q=marathon"), /Signed/);
  await visit(page, `entry/${withdraw("marathon-winner.jpg", "desk.key")}`);
  await page.getByText("Withdrawn: a statement by paper").waitFor();
  await follow(() => page.goBack());
  assert.doesNotMatch(await page.locator("#explorer").innerText(), /Signed/);
  assert.match(await settled(page), /Withdrawn/);
});

test("a stranger's flood neither hides a correction nor multiplies the requests", async () => {
  const caption = (number) => `--caption 'Noise ${number}'`;
  for (let number = 0; number < 33; number += 1) attest("busy.txt", "stranger", caption(number));
  attest("busy.txt", "desk", "--caption First");
  const correction = attest("busy.txt", "desk", "--caption Second");
  await page.reload();
  await settled(page);

  requests = [];
  assert.deepEqual(await listed("entries?q=busy&type=correction&federation=fed:paper"), [correction]);
  assert.match(await settled(page), /Correction.*Signed/s);
  assert.ok(requests.length <= MAX_REQUESTS / 2, `${requests.length} requests`);
});

test("a later checkpoint can't pass for an entry's date, or move a correction behind a theft", async () => {
  const first = attest("bridge.txt", "desk", "--caption 'Forty dead'");
  const correction = attest("bridge.txt", "night", "--caption 'Four injured'");
  // Proven times are whole seconds, and are rounded up.
  await pause(2100);
  asPaper(`federation revoke-key night.pub --stolen-since ${new Date().toISOString().replace(/\.\d+/, "")}`);
  const marksOf = (index) => page.locator(`#entry-${index} .mark`).allInnerTexts();
  assert.doesNotMatch(await visit(page, "entries?q=bridge"), /maybe much earlier/);
  assert.deepEqual([await marksOf(first), await marksOf(correction)], [["Corrected later"], ["Signed"]]);

  const latest = await (await get(`${council.url}/checkpoint?certified`)).text();
  await page.route(/records\/proofs/, async (route) => {
    const json = await (await get(route.request().url())).json();
    for (const entry of json.entries.filter(({ index }) => index === correction)) {
      Object.assign(entry, { first_checkpoint: latest, first_hashes: entry.hashes, consistency: [] });
    }
    await route.fulfill({ json });
  });
  assert.match(await visit(page, "entries?q=bridge.txt"), /maybe much earlier/);
  assert.deepEqual([await marksOf(first), await marksOf(correction)], [["Not confirmed"], []]);
  assert.match(await page.locator(`#entry-${correction}`).innerText(), /After a theft, says this node/);
  assert.match(await visit(page, `entry/${first}`), /Can't check what else was said.*didn't prove that these dates/s);
  assert.match(await page.locator(".timeline").first().innerText(), /Correction by .*After a theft, says this node/s);
  assert.equal(await page.locator(".timeline .mark").count(), 0);
  await page.unrouteAll();
});

test("a node that stalls its proofs keeps no mark from before a withdrawal", async () => {
  assert.match(await visit(page, "entries?q=story-299"), /Signed/);
  await page.route(/records\/proofs/, () => {});
  withdraw("story-299.txt", "desk.key");
  await page.locator("#latest").getByText("Checking\u2026").waitFor();
  assert.equal(await page.locator("#latest .mark").count(), 0);
  await page.unrouteAll({ behavior: "ignoreErrors" });
});

test("a manifest isn't offered for reading, and a list of findings says that it misses the manifest's files", async () => {
  council.write("survey/districts.csv", "districts");
  const [{ index: manifest }] = council.submit("attest --manifest survey --key desk.key");
  const [{ index: finding }] = council.submit("attest survey/districts.csv --finding 'Counted twice' --key desk.key");
  await page.reload();
  assert.match(await visit(page, `entry/${manifest}`), /A list of files, signed by paper.*ask the signer for it/s);
  assert.deepEqual(await page.locator(".marks .mark.plain").allInnerTexts(), ["Signed"]);
  assert.doesNotMatch(await settled(page), /Read (the statement|what)/);
  await expectAccessible(page);

  assert.deepEqual(await listed("entries?type=against&federation=fed:paper&q=twice"), []);
  assert.match(await settled(page), /misses files that the organisation attested privately or in a manifest/);
  await expectAccessible(page);
  await follow(() => page.getByRole("link", { name: "all findings" }).click());
  assert.deepEqual(await listed(), [finding]);

  council.submit("withdraw survey.jurat.json.jurat --reason 'A mistake' --key desk.key");
  await page.reload();
  assert.match(await settled(page), /Counted twice/);
  assert.match(await visit(page, `entry/${manifest}`), /Withdrawn: a statement by paper/);
  assert.deepEqual(await page.locator(".marks .mark").allInnerTexts(), ["Withdrawn"]);
});

test("a finding against one size of a photo doesn't call the other size renamed", async () => {
  council.submit("attest pier-small.png --finding 'Another pier' --key desk.key");
  await page.reload();
  const text = await visit(page, `file/${await digest(council.read("pier.png"))}`);
  assert.match(text, /Disputed by paper.*Another pier.*another size of the same photo/s);
  assert.doesNotMatch(text, /another name/);
});

test("a node that publishes only its later entries contradicts nothing", async (t) => {
  const index = attest("late.txt", "desk");
  await page.goto("about:blank");
  council.nodes[0].kill();
  await council.ended;
  await runNode(t, council.path("council"), `${council.url}/readyz`, "--http-minimum-index", "256");
  await page.goto(`${council.url}/#entries`);
  await page.locator(`#entry-${index}`).getByText("Signed", { exact: true }).waitFor();
  assert.doesNotMatch(await settled(page), /contradict/);
});
