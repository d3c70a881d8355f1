// Bad news stays in sight, and the explorer's lists are true.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { digest } from "jurat";
import { expectVerdict, open } from "./browser.js";
import { Desk, PHONE } from "./desk.js";
import { draw, png } from "./drawing.js";
import { moveTo, runNode, settled, visit } from "./explored.js";
import { startSite } from "./site.js";

const CAPTION =
  "Rescue workers search the rubble of a house in Tirana on Tuesday, a day after the strongest earthquake to hit the country in forty years.";

const desk = new Desk();
const { council } = desk;
let site, reader, page;

function attest(file, options = "", key = "desk") {
  council.write(file, file);
  return council.submit(`attest ${file} --key ${key}.key ${options}`)[0].index;
}
const follow = (file) => reader.goto(`${site.url}/verify.html?file=${file}`);
const choose = (name, text) =>
  reader.locator("#document").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
const listed = async (address) => {
  await visit(page, address);
  return (await page.locator("#latest .index").allTextContents()).map(Number);
};

before(async () => {
  await desk.start();
  ({ page } = desk);
  attest("sound.txt");
  attest("staged.txt", "--caption 'The rescue'");
  council.submit("withdraw staged.txt --reason Staged --key desk.key");
  council.page(`--attestor desk.pub --lookup ${council.url}`);
  site = await startSite(council);
  ({ page: reader } = await open(desk.browser, `${site.url}/verify.html`, PHONE));
});
after(async () => {
  site?.close();
  await desk.remove();
});

test("a saved copy of a withdrawn file stays withdrawn", async () => {
  await follow("staged.txt");
  await expectVerdict(reader, "withdrawn");
  await choose("copy.txt", "staged.txt");
  await reader.locator('[data-path="copy.txt"]').waitFor();
  await expectVerdict(reader, "withdrawn", /Staged/);
});

test("a withdrawal stays when the log falls silent", async (t) => {
  await follow("staged.txt");
  await expectVerdict(reader, "withdrawn");
  await reader.route("**/api/**", (route) => route.abort());
  t.after(() => reader.unrouteAll());
  await choose("offline.txt", "staged.txt");
  await reader.locator('[data-path="offline.txt"]').waitFor();
  await expectVerdict(reader, "withdrawn", /can't be reached.*Ask again.*Staged/s);
});

test("a doctored copy stays red in another language, and a reload doesn't bring the link back", async () => {
  await follow("sound.txt");
  await expectVerdict(reader, "good");
  await choose("sound.txt", "doctored");
  await reader.locator(".verdict.bad").getByText("Ask the sender for the original").waitFor();
  await reader.getByRole("link", { name: "Deutsch" }).click();
  await reader.locator(".verdict.bad").getByText("Bitten Sie den Absender").waitFor();
  assert.equal(new URL(reader.url()).search, "?lang=de");
});

test("a site that sends a page in place of a withdrawn file doesn't hide the withdrawal", async () => {
  council.write("staged.txt", "<!doctype html>This picture was removed");
  await follow("staged.txt");
  await expectVerdict(reader, "bad");
  assert.match(await reader.locator(".verdict.withdrawn").innerText(), /The site gave another one.*Staged/s);
});

test("a reader who knows one key gets a colleague's correction and finding", async () => {
  attest("toll.txt", "--caption 'Forty dead'");
  attest("toll.txt", "--caption 'Four injured' -o correction.jurat", "night");
  await follow("toll.txt");
  await expectVerdict(reader, "good", /Corrected by night, a colleague.*Four injured.*Replaced caption\s+Forty dead/s);
  attest("toll.txt", "--finding 'Another city' -o finding.jurat", "night");
  await follow("toll.txt");
  await expectVerdict(reader, "disputed", /Another city/);
});

test("the explorer names a withheld finding or withdrawal, in a history and in filtered lists", async () => {
  for (const width of [240, 180]) council.write(`pier-${width}.png`, png(draw(1, width, width / 1.5)));
  council.submit("attest --photo pier-240.png --rendition pier-180.png --key desk.key");
  const [{ index: finding }] = council.submit("attest pier-180.png --finding Retouched --key night.key");
  attest("poll.txt");
  const [{ index: withdrawal }] = council.submit("withdraw poll.txt --reason Swapped --key desk.key");
  for (const index of [finding, withdrawal]) council.run(`log withhold council ${index} --reason Order`);

  await page.reload();
  for (const [file, index] of Object.entries({ "pier-240.png": finding, "poll.txt": withdrawal })) {
    const text = await visit(page, `file/${await digest(council.read(file))}`);
    assert.match(text, RegExp(`Entry ${index} is withheld`));
    assert.doesNotMatch(text, /Proven to have all/);
  }
  for (const query of ["type=finding", "q=retouched"]) {
    assert.match(await visit(page, `entries?${query}`), RegExp(`entry ${withdrawal}, entry ${finding} are withheld`));
  }
});

test("a saved copy is not green while the log withholds its withdrawal", async () => {
  await follow("poll.txt");
  await expectVerdict(reader, "unchecked");
  await choose("saved.txt", "poll.txt");
  await reader.locator('[data-path="saved.txt"]').waitFor();
  await expectVerdict(reader, "unchecked", /Can't check whether this was withdrawn/);
});

test("a search takes a whole caption, the starts of words, and an address in any spelling", async () => {
  const quake = attest("quake.txt", `--caption '${CAPTION}'`);
  council.write("Café Müller.png", png(draw(2, 240, 160)));
  const [{ index: cafe }] = council.submit(
    "attest --photo 'Café Müller.png' --url https://zürich.example --key desk.key",
  );
  await page.reload();
  for (const [term, indexes] of [
    [CAPTION, [quake]],
    ["Tiran", [quake]],
    ["earth\u00adquake", [quake]],
    ["Iran", []],
    ["https://zürich.example/Café Müller.png", [cafe]],
    ["xn--zrich-kva.example/Caf%c3%a9%20M%c3%bcller.png", [cafe]],
  ]) {
    assert.deepEqual(await listed(`search/${encodeURIComponent(term)}`), indexes, term);
  }
  assert.match(await visit(page, "search/pos"), /Organisations.*fed:post/s);
  assert.doesNotMatch(await visit(page, "search/ost"), /fed:post/);
});

test("a filtered list updates, and drops an erased caption", async () => {
  const erased = attest("home.txt", "--caption 'Harbour Street 5'");
  await page.reload();
  assert.deepEqual(await listed("entries?q=harbour"), [erased]);
  const later = attest("boat.txt", "--caption 'The harbour'");
  council.submit(`proposal create --erase ${erased} --description Private --key council`);
  await page.locator(`#latest > #entry-${later}:only-child`).waitFor();
});

test("the form matches the list in a shared link, and after Back", async () => {
  await moveTo(page, "entries?federation=fed:post&type=withdrawal");
  await page.reload();
  await settled(page);
  const form = () =>
    page.locator("#filters").evaluate(({ q, federation, type }) => [q.value, federation.value, type.value]);
  assert.deepEqual(await form(), ["", "fed:post", "withdrawal"]);

  await page.getByLabel("Words").fill("harbour");
  await page.getByLabel("Kind").selectOption("Attestations");
  await desk.press("Filter");
  await page.locator("#latest").getByText("The harbour").waitFor();
  await page.goBack();
  await page.locator("#latest").getByText("Staged").waitFor();
  assert.deepEqual(await form(), ["", "fed:post", "withdrawal"]);
});

test("a stolen key's page has its operations, the keys that it brought in, and its federation's date", async () => {
  const [spare] = ["spare", "mole", "heir", "board"].map((key) => council.makeKey(key, key));
  council.submit("federation add-keys spare.pub --threshold 1 --as fed:post --key admin.key --key spare.key");
  council.submit("federation add-attestors mole.pub --as fed:post --key spare.key --key mole.key");
  council.submit("federation add-team board --member board.pub --as fed:post --key spare.key --key board.key");
  council.submit("federation rotate-key spare.pub heir.pub --as fed:post --key spare.key --key heir.key");
  // Proven times are whole seconds.
  await pause(1100);
  const revoking = new Date();
  council.submit("federation revoke-key spare.pub --stolen-since 2020-01-01 --as fed:post --key admin.key");

  await page.reload();
  const text = await visit(page, `key/${encodeURIComponent(spare)}`);
  assert.match(text, /0 statements by this key since the theft, and \d operations.*brought in/s);
  // The mole, the team's member and the heir.
  assert.equal(await page.locator(".notice", { hasText: "brought in" }).locator("a[href^='#key/']").count(), 3);
  assert.match(text, /Operations that a thief may have signed.*replaced the key.*enrolled/s);
  assert.match(text, /was replaced on .*Post revoked the key on .*Replaced by/s);
  const dates = await page.locator(".panel .notice time").evaluateAll((all) => all.map((one) => one.dateTime));
  assert.ok(new Date(dates[0]) < revoking && new Date(dates[1]) >= revoking, String(dates));
});

test("a card dates a revocation by itself, whatever happened to the key before or after", async () => {
  const asAdmin = (line) => council.submit(`federation ${line} --as fed:post --key admin.key`);
  const keys = ["rotated", "retired", "burnt", "answered"];
  for (const key of [...keys, "next"]) council.makeKey(key, key);
  for (const key of keys) {
    desk.enrol(key);
    attest(`${key}.txt`, "", key);
  }
  council.submit("federation rotate-key rotated.pub next.pub --as fed:post --key rotated.key --key next.key");
  asAdmin("retire-key retired.pub");
  council.submit("revoke --key burnt.key");
  const start = new Date();
  for (const key of keys) asAdmin(`revoke-key ${key}.pub --stolen-since 2020-01-01`);
  const end = new Date();
  council.submit("revoke --key answered.key");

  await page.goto(`${council.url}/#who`);
  await page.reload();
  const card = page.locator("#found figure", { hasText: "revoked the key" });
  for (const [at, before] of ["was replaced on", "out of use since", "out of use since", "^"].entries()) {
    await desk.check(`${keys[at]}.txt`);
    assert.match(await card.innerText(), RegExp(`${before}.*Post revoked the key on`), keys[at]);
    const dates = await card.locator("time").evaluateAll((all) => all.map((one) => one.dateTime));
    const revoked = new Date(dates.at(-2));
    assert.ok(start <= revoked && revoked <= end, `${keys[at]}: ${dates}`);
  }

  // A page that has only the key's standing gives the revocation no date.
  council.page(`--federation fed:post --lookup ${council.url}`);
  await reader.goto(`${site.url}/verify.html`);
  await reader.locator("#document").setInputFiles(["rotated.txt", "rotated.txt.jurat"].map(council.path));
  await expectVerdict(reader, "revoked", /out of use since .*Post revoked the key\. /);
});

test("a follower says that it can't filter by date", async (t) => {
  const [{ http }] = council.run(`init copy --name copy --follow ${council.url} --council council.json`);
  await runNode(t, council.path("copy"), `${http}/status`);
  await page.goto(`${http}/#entries?type=withdrawal&from=2020-01-01`);
  assert.match(await settled(page), /can't filter by date.*Ask a member/s);
});
