// A council whose log has an entry of every kind, and helpers for reading the explorer.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import axe from "axe-core";
import { JURAT } from "./council.js";
import { draw, png } from "./drawing.js";

export const MARKUP = "<img src=x onerror=alert(1)>";

/** While a command blocks, the node may close an idle connection unnoticed, so none is kept. */
export const get = (url) => fetch(url, { headers: { connection: "close" } });

/** Runs one more node until a test ends, and waits until a URL of it answers. */
export async function runNode(test, directory, url, ...options) {
  const node = spawn(JURAT, ["run", directory, ...options], { stdio: "ignore" });
  const ended = once(node, "exit");
  test.after(() => node.kill("SIGKILL") && ended);
  while (!(await get(url).catch(() => null))?.ok) {
    assert.equal(node.exitCode, null);
    await pause(100);
  }
}

/** Lets the node lie about the entries in its lists. */
export const alterRecords = (page, alter) =>
  page.route(/\/records\?/, async (route) => {
    const json = await (await get(route.request().url())).json();
    json.records = json.records.map((record) => alter(Buffer.from(record, "base64")).toString("base64"));
    await route.fulfill({ json });
  });

/** Waits until the view has all its data and checks, and returns its text. */
export async function settled(page) {
  const view = page.locator("#explorer[aria-busy=false]");
  await view.waitFor();
  return view.innerText();
}

/** Moves to an address within the page. */
export const moveTo = (page, address) =>
  page.evaluate((hash) => {
    if (location.hash === hash) return;
    location.hash = hash;
    return new Promise((done) => addEventListener("hashchange", () => done(), { once: true }));
  }, `#${address}`);

/** Moves to an address within the page, and returns the view's text. */
export async function visit(page, address) {
  await moveTo(page, address);
  return settled(page);
}

/** Asserts that axe-core finds nothing, and that the page is no wider than the window. */
export async function expectAccessible(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const found = await page.evaluate(async () => {
    const { violations } = await window.axe.run({ resultTypes: ["violations"] });
    return violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`);
  });
  assert.deepEqual(found, [], page.url());
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), page.viewportSize().width, page.url());
}

/** Fills the log of a council of four. Returns the indexes of its entries and the ids of its proposals. */
export function fillLog(council) {
  const submit = (line) => council.submit(line)[0];
  const as = (member, line) => submit(`${line} --as fed:${member} --key council/${member}`);
  function vote(options, ...approvers) {
    const { proposal } = as("paper", `proposal create ${options}`);
    for (const member of approvers) as(member, `proposal approve ${proposal}`);
    return proposal;
  }
  function enrol(key, member) {
    council.makeKey(key, `${member}.example/${key}`);
    submit(`federation enrol fed:${member} --key ${key}.key`);
    as(member, `federation add-attestors ${key}.enrol`);
  }
  function attest(file, key, options = "") {
    council.write(file, file);
    return submit(`attest ${file} --key ${key}.key ${options}`).index;
  }
  const withTeam = (name) => `--as fed:${name} --team board --key ${name}.key --key ${name}-board.key`;
  const deal = (from, to) =>
    submit(
      `proposal create --action data.share --affects fed:${to} --description 'Share the archives' ${withTeam(from)}`,
    ).proposal;

  council.makeKey("spare", "spare");
  as("paper", "federation add-keys spare.pub --threshold 1 --key spare.key");
  enrol("desk", "paper");
  enrol("laptop", "paper");
  enrol("facts", "lab");
  council.makeKey("stranger", "blog.example");
  for (const [id, name] of Object.entries({ wire: "The Wire", acme: "Acme News" })) {
    for (const key of [id, `${id}-board`]) council.makeKey(key, key);
    const team = `--team board=${id}-board.pub --min-teams 1 --key ${id}-board.key`;
    submit(`federation register fed:${id} --name '${name}' --admin ${id}.pub ${team} --key ${id}.key`);
    submit(`federation configure --witness false --as fed:${id} --key ${id}.key`);
  }
  for (const target of ["lab", "wire"]) as("paper", `trust establish fed:${target} --relationship peer`);
  const proposals = { deal: deal("wire", "acme") };
  for (const from of ["wire", "acme", "wire", "acme"]) {
    const to = from === "wire" ? "acme" : "wire";
    submit(`proposal approve ${deal(from, to)} ${withTeam(to)}`);
  }
  proposals.admission = vote("--admit fed:wire --description 'Our partner agency'", "lab", "archive");

  const at = {};
  at.markup = attest("post.txt", "stranger", `--caption '${MARKUP}'`);
  at.erased = attest("address.txt", "stranger", "--caption 'A private address'");
  at.withheld = attest("leak.txt", "stranger", "--caption 'A sealed file'");
  council.run(`log withhold council/paper ${at.withheld} --reason 'Court order 17'`);
  vote(`--erase ${at.erased} --description 'Personal data'`, "lab", "archive");
  council.run("dm send council/paper --to lab --text Hello --ordered");
  at.stolen = attest("notice.txt", "laptop", "--caption 'The harbour closes'");
  const yesterday = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  as("paper", `federation revoke-key laptop.pub --stolen-since ${yesterday}`);
  at.withdrawn = attest("poll.csv", "desk", "--caption 'The exit poll'");
  at.withdrawal = submit("withdraw poll.csv --reason 'Two districts were swapped' --key desk.key").index;
  proposals.suspension = vote("--suspend fed:acme --description Housekeeping", "lab");
  at.disputed = attest("flood.jpg", "desk", "--caption 'The flooded station'");
  at.finding = attest("flood.jpg", "facts", "--finding 'Taken in another city'");

  council.write("harbour.png", png(draw(1, 480, 320)));
  council.write("harbour-small.png", png(draw(1, 360, 240)));
  at.corrected = submit(
    "attest --photo harbour.png --rendition harbour-small.png --caption 'The harbour on Monday' --key desk.key",
  ).index;
  at.current = submit("attest harbour.png --caption 'The harbour on Tuesday' --key desk.key").index;
  return { at, proposals };
}
