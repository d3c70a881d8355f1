// The explorer of a solo log, from its empty start until it grows into a council.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { after, before, test } from "node:test";
import { hex } from "../../js/src/bytes.js";
import { LOG, parseVkey, writeVkey } from "../../js/src/vkey.js";
import { freeAddress } from "../../js/test/ports.js";
import { launch, open } from "./browser.js";
import { Council } from "./council.js";
import { expectAccessible, get, runNode, settled, visit } from "./explored.js";

const council = new Council();
let browser, page, desk;

before(async () => {
  await council.startSolo();
  desk = council.makeKey("desk", "paper.example/desk");
  browser = await launch();
  ({ page } = await open(browser, `${council.url}/#overview`, { viewport: { width: 320, height: 667 } }));
});
after(async () => {
  await browser?.close();
  await council.remove();
});

function attest(...names) {
  for (const name of names) council.write(name, name);
  return council.submit(`attest ${names.join(" ")} --key desk.key`);
}
const asPaper = (line) => council.submit(`${line} --as fed:paper --key council`)[0];
const records = async (query, url = council.url) => (await get(`${url}/records?${query}`)).json();
const inHex = (vkey) => hex(parseVkey(vkey).key);
const indexesIn = ({ newest }) => newest.positions.map(({ index }) => index);

test("an empty log has an overview", async () => {
  const text = await settled(page);
  assert.match(text, /Entries\s+0.*One keeper alone.*Who may write/s);
  assert.doesNotMatch(text, /can't be shown|Not proven|Recent entries|Activity|Signatures|Open proposals/);
});

test("a reader keeps the focus and unfolded details while the log grows", async () => {
  attest("first.txt");
  await visit(page, "entries");
  await page.getByRole("link", { name: "first.txt" }).focus();
  attest("second.txt");
  await page.locator("#latest > li").first().getByText("second.txt").waitFor();
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "first.txt");

  await visit(page, "entry/0");
  await page.getByText("Signed statement").click();
  council.submit("withdraw first.txt --reason 'Wrong date' --key desk.key");
  await page.getByText("Wrong date").first().waitFor();
  assert.equal(await page.locator("#explorer details[open]").count(), 1);
});

test("a page of a long log needs one request for its rows", async () => {
  attest(...Array.from({ length: 300 }, (_, at) => `${at}.txt`));
  await page.goto("about:blank");
  const lists = [];
  await page.route(/\/(api|tile|records)\//, (route) => route.abort());
  await page.route(/\/records\?/, (route) => lists.push(route.request().url()) && route.continue());
  await page.goto(`${council.url}/#entries?from=265`);
  await page.locator("#entry-246").getByText("attested").waitFor();
  assert.equal(lists.length, 1);

  await visit(page, `key/${encodeURIComponent(desk)}`);
  await page.getByRole("link", { name: "Older" }).click();
  await page.locator("#entry-282:first-child").waitFor();
  await visit(page, "proposals");
  await page.unrouteAll();
});

test("records are read backwards with filters, but never before the minimum index", async (t) => {
  assert.deepEqual(indexesIn(await records(`order=newest&start=999&count=2&key=${inHex(desk)}`)), [302, 301]);
  assert.deepEqual(indexesIn(await records("order=newest&start=999&count=2&kind=governance")), []);
  assert.deepEqual(Object.keys(await records("start=0&count=1")), ["log_size", "start", "records"]);
  for (const wrong of [
    "order=up",
    "kind=statements",
    "order=newest&key=x",
    "order=newest&interval=0",
    "kind=redacted",
    "order=newest&against=",
    "order=newest&kind=withdrawals&against=fed:paper",
  ]) {
    assert.equal((await records(`start=0&count=1&${wrong}`)).status, 400, wrong);
  }

  const [{ http }] = council.run(`init copy --name copy --follow ${council.url} --council council.json`);
  await runNode(t, council.path("copy"), `${http}/readyz`, "--http-minimum-index", "256");
  for (const filter of ["", `&key=${inHex(desk)}`]) {
    const last = await records(`order=newest&start=257&count=9${filter}`, http);
    assert.deepEqual([indexesIn(last), last.newest.next], [[257, 256], null]);
  }
});

test("a withdrawal names its file, even if the statement is on another page", async () => {
  council.submit("withdraw 250.txt --reason Outdated --key desk.key");
  assert.match(await visit(page, "overview"), /withdrawal of entry \d+, about 250.txt/);
});

test("a key's page and the governance list reach behind more entries than a node reads for a page", async () => {
  const early = council.makeKey("early", "early.example");
  council.submit("attest 0.txt --key early.key");
  const nameAndId = (vkey) => vkey.split("+", 2).join("+");
  const renamed = writeVkey("renamed.example", LOG, parseVkey(early).key);
  council.write("renamed.key", String(council.read("early.key")).replace(nameAndId(early), nameAndId(renamed)));
  chmodSync(council.path("renamed.key"), 0o600);
  council.submit("attest 1.txt --key renamed.key");
  asPaper("federation configure --name Gazette");
  // Long statements exceed a page's limit in bytes much sooner than short ones exceed its limit in entries.
  const files = Array.from({ length: 40 }, (_, at) => `${at}.txt`).join(" ");
  council.write("long.json", JSON.stringify({ padding: "x".repeat(40_000) }));
  council.submit(`attest ${files} --predicate @long.json --type urn:test:long --key desk.key`);

  assert.match(await visit(page, "entries?kind=governance"), /Gazette/);
  assert.match(
    await visit(page, `search/${inHex(early)}`),
    /renamed.example.*Other names\s+“early.example”.*1.txt.*0.txt/s,
  );
});

test("a stranger's id stays whole in a link and in a command, and can't widen the page", async () => {
  const id = `fed:a;b$c/?#%<i>${"w".repeat(90)}`;
  for (const key of ["odd", "odd-board", "board"]) council.makeKey(key, key);
  const keys = "--admin odd.pub --team board=odd-board.pub --min-teams 1 --key odd.key --key odd-board.key";
  council.submit(`federation register ${id} --name Odd ${keys}`);
  asPaper("federation configure --min-teams 1");
  asPaper("federation add-team board --member board.pub --key board.key");
  const deal = `--action constructor --affects ${id} --description Deal --team board --key board.key`;
  await visit(page, `proposal/${asPaper(`proposal create ${deal}`).proposal}`);
  await expectAccessible(page);

  const line = await page.locator(".command code").first().innerText();
  assert.ok(execFileSync("sh", ["-c", `printf '%s\\n' ${line}`], { encoding: "utf8" }).includes(`\n--as\n${id}\n`));
  council.run(
    line.slice(6).replace("ADMIN_KEY", "odd.key").replace("TEAM_KEY", "odd-board.key").replace("TEAM", "board"),
  );
  await page.getByRole("link", { name: id }).first().click();
  await page.getByText("It calls itself “Odd”").waitFor();
});

test("operations and decisions read as the commands that made them", async () => {
  for (const key of ["news", "next", "heir"]) council.makeKey(key, key);
  council.submit("federation register fed:evening-news --name News --recoverable --admin news.pub --key news.key");
  const propose = (options) => `proposal create --description Why ${options}`;
  const sentences = [
    ["trust establish fed:evening-news --relationship allied", /now trusts fed:evening-news \(allied\)/],
    ["trust record fed:evening-news went-well", /interaction with fed:evening-news went well/],
    ["trust set fed:evening-news 3000", /trust in fed:evening-news to 30%/],
    ["federation retire-key board.pub", /Gazette \(fed:paper\) retired the key/],
    [propose("--set-policy collusion.refuse=0 --set-policy cap.days-1=9"), /cap.days-1 to 9, collusion.refuse to 0/],
    [propose("--bulletin-price 8"), /8 bits of proof of work/],
    [propose("--erase 5 --erase 7"), /erase entry 5, entry 7/],
    [propose("--recover fed:evening-news --new-admin heir.pub --key heir.key"), /admin keys of fed:evening-news with/],
    [propose("--writers limited --allowance strangers=2MiB --free-text no"), /daily quotas.*together 2 MiB a day/],
  ];
  council.submit("federation rotate-key board.pub next.pub --as fed:paper --key board.key --key next.key");
  council.submit("revoke --key desk.key");
  for (const [line] of sentences) asPaper(line);

  const text = await visit(page, "entries?kind=governance");
  for (const [, pattern] of sentences) assert.match(text, pattern);
  assert.match(text, /A key's holder revoked the key.*replaced the key.*added the team board/s);
  assert.match(await visit(page, "overview"), /Strangers share 2 MiB a day, and may log only the checksums of files/);

  await visit(page, "registry");
  const id = page.locator("table").getByText("fed:evening-news");
  assert.ok((await id.boundingBox()).height < 30, "an id stays on one line");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320);
});

test("an open page follows the log into a council", async (t) => {
  const names = ["press", "court", "archive"];
  const [, founder] = /\[peer\].*?^listen = "(.*?)"/ms.exec(council.read("council/node.toml"));
  for (const name of names) {
    const [http, peer] = [await freeAddress(), await freeAddress()];
    const addresses = `--peer-address paper=${founder} --http ${http} --peer ${peer}`;
    council.run(`council join ${name} --name ${name} --council ${council.url} ${addresses}`);
    await runNode(t, council.path(name), `http://${http}/healthz`);
  }
  const requests = names.map((name) => `${name}/${name}.change`).join(" ");
  council.run(`council sign ${requests} council`);
  council.submit(`council submit ${requests}`);

  await visit(page, "overview");
  await page.getByText("Bookkeeping").click();
  await page.getByText(/was asked to add( (press|court|archive),?){3}$/).waitFor();
  await page.getByText("3 of 4 needed").waitFor();
  await page.getByText(/^((press|court|archive),? ){3}joined$/).waitFor();
});
