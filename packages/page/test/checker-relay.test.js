// The verdicts of both pages, behind a relay that refuses, empties, replays or postdates responses, singly and in pairs,
// and on packs that lack a member.
// A verdict is the honest one, or it isn't a good one. A seed picks the lies, and JURAT_LIES=all tells every single one.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync } from "node:fs";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { EVIDENCE, isEvidence, LIES_ABOUT_PARTS, retold } from "../../stories/evidence.js";
import { expectVerdict, launch } from "./browser.js";
import { Council } from "./council.js";
import { draw, png } from "./drawing.js";
import { get } from "./explored.js";
import { EMPTYING, pairsOf, routeOf, shuffled } from "./lies.js";

const SEED = process.env.JURAT_LIES ?? "1";
const SINGLES = SEED === "all" ? Infinity : 6;
const PAIRS = 3;
/** Each file's honest verdict: its outcome, and the first words on its card. */
const STORIES = {
  "sound.txt": "trusted: The harbour",
  "corrected.txt": "trusted: Four injured",
  "bridge.txt": "trusted: Reopened",
  "quay-small.png": "disputed: Retouched",
  "withdrawn.txt": "withdrawn: The exit poll",
  "stolen.txt": "stolen: The harbour closes",
  "disputed.txt": "disputed: Another city",
  "late.txt": "disputed: A fake",
  "small.png": "disputed: Staged",
  "unknown.txt": "absent: ",
};

const council = new Council();
/** The node's responses by path, so that only the lies differ between two runs. */
let responses = new Map();
/** The responses from before the corrections and the bad news. */
let earlier;
const pages = {};
let browser, size;
let lies = [];
let asked = new Set();

async function respond(path) {
  if (!responses.has(path)) {
    const response = await get(council.url + path);
    const contentType = response.headers.get("content-type");
    responses.set(path, { status: response.status, contentType, body: Buffer.from(await response.arrayBuffer()) });
  }
  return responses.get(path);
}

/** A proof's path has the size of the log, which was another then. */
function earlierTo(path) {
  const [route] = path.split("?size=");
  return earlier.get(path) ?? [...earlier].find(([known]) => known.startsWith(`${route}?size=`))?.[1];
}

/** Returns a genuine receipt of the same entry, under the newest checkpoint. */
async function postdate(text) {
  const json = JSON.parse(text);
  const head = json.receipt.split("\n").slice(0, 3);
  const [{ hashes }] = JSON.parse((await respond(`/records/proofs?size=${size}&entries=${json.index}`)).body).entries;
  const path = hashes.map((one) => Buffer.from(one, "hex").toString("base64"));
  const checkpoint = (await respond("/checkpoint?certified")).body;
  return JSON.stringify({ ...json, receipt: [...head, ...path, "", checkpoint].join("\n") });
}

async function told(path, honest = () => respond(path), kind = path) {
  asked.add(kind);
  const response = await honest();
  const lie = lies.find((one) => one.kind === kind || one.kind === "*");
  if (!lie) return response;
  if (lie.name === "refuse") return { status: lie.status ?? 404, json: { detail: "refused" } };
  if (lie.name === "replay") return earlierTo(kind) ?? response;
  return { ...response, body: await lie.tell(kind === EVIDENCE ? response.body : String(response.body)) };
}

async function relay(route) {
  const { pathname, search } = new URL(route.request().url());
  const path = pathname + search;
  const evidence = () => retold(path, respond, (part) => told(part));
  const response = await (isEvidence(path) ? told(path, evidence, EVIDENCE) : told(path));
  await route.fulfill({ ...response, headers: { "access-control-allow-origin": "*" } });
}

/** Runs in the page. Drops a file, asks the log, and returns the outcome with the first words on the card. */
async function verdictAfterDrop([name, bytes]) {
  const shown = () => document.querySelector("[data-outcome]");
  async function replaced(action) {
    const old = shown();
    action();
    while (!shown() || shown() === old) await new Promise((done) => setTimeout(done, 5));
  }
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([Uint8Array.from(bytes)], name));
  await replaced(() => document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true })));
  if (document.querySelector(".unasked")) await replaced(() => document.getElementById("ask").click());

  const isAbsent = /has nothing about this file|is not on record/.test(shown().textContent);
  return `${isAbsent ? "absent" : shown().dataset.outcome}: ${shown().querySelector(".statement dd")?.textContent ?? ""}`;
}

function check(page, file, wanted = []) {
  [lies, asked] = [wanted, new Set()];
  return page.evaluate(verdictAfterDrop, [file, [...council.read(file)]]);
}

function liesAboutResponse(path) {
  // After 404, the page would do without the route in all later trials.
  const aboutParts = Object.entries(LIES_ABOUT_PARTS).map(([name, tell]) => ({ name, tell }));
  if (path === EVIDENCE) return [{ name: "refuse", status: 503 }, ...aboutParts].map((lie) => ({ ...lie, kind: path }));

  const later = path.startsWith("/api/v1/receipts/") ? [{ name: "postdate", tell: postdate }] : [];
  const replay = earlierTo(path) && !earlierTo(path).body.equals(responses.get(path).body);
  const emptying = path.startsWith("/tile/") ? EMPTYING.slice(0, 1) : EMPTYING;
  const all = [{ name: "refuse" }, ...emptying, ...(replay ? [{ name: "replay" }] : []), ...later];
  return all.map((lie) => ({ ...lie, kind: path }));
}

before(async () => {
  await council.startSolo();
  const asPaper = (line) => council.submit(`${line} --as fed:paper --key council`);
  const attest = (file, key, words) => council.submit(`attest ${file} --key ${key}.key ${words}`);
  for (const file of Object.keys(STORIES)) council.write(file, file);
  council.write("large.png", png(draw(1, 240, 160)));
  council.write("small.png", png(draw(1, 120, 80)));
  council.write("quay.png", png(draw(2, 240, 160)));
  council.write("quay-small.png", png(draw(2, 120, 80)));
  for (const key of ["desk", "night", "laptop", "phone"]) council.makeKey(key, key);
  asPaper("federation add-attestors phone.pub --key phone.key");
  asPaper("federation add-attestors desk.pub night.pub laptop.pub --key desk.key --key night.key --key laptop.key");

  attest("sound.txt", "desk", "--caption 'The harbour'");
  attest("corrected.txt", "desk", "--caption 'Forty dead'");
  attest("bridge.txt", "desk", "--caption Collapsed");
  attest("quay-small.png", "desk", "--caption 'The quay'");
  attest("withdrawn.txt", "desk", "--caption 'The exit poll'");
  attest("stolen.txt", "laptop", "--caption 'The harbour closes'");
  attest("disputed.txt", "desk", "--caption 'The flood'");
  attest("--photo large.png --rendition small.png", "desk", "--caption 'The pier'");

  // A page with two addresses chooses among nodes, and a node's own page asks only that node.
  const lookups = `--lookup ${council.url} --lookup ${council.url.replace("127.0.0.1", "node.test")}`;
  const urls = { reader: council.page(`--federation fed:paper ${lookups}`), node: `${council.url}/` };
  browser = await launch();
  for (const [name, url] of Object.entries(urls)) {
    pages[name] = await browser.newPage();
    await pages[name].route(
      ({ protocol, pathname }) => protocol === "http:" && !["/", "/status"].includes(pathname),
      relay,
    );
    await pages[name].goto(url);
    for (const file of Object.keys(STORIES)) await check(pages[name], file);
  }
  [earlier, responses] = [responses, new Map()];

  attest("corrected.txt", "night", "--caption 'Four injured'");
  council.submit("withdraw withdrawn.txt --reason Wrong --key desk.key");
  asPaper("federation revoke-key laptop.pub --stolen-since 2020-01-01");
  attest("disputed.txt", "desk", "--finding 'Another city'");
  attest("late.txt", "desk", "--finding 'A fake'");
  attest("large.png", "desk", "--finding Staged");

  // A key corrects a caption and links two sizes, and is stolen afterwards. Proven times are whole seconds, rounded up.
  attest("bridge.txt", "phone", "--caption Reopened");
  attest("--photo quay.png --rendition quay-small.png", "phone", "--caption 'The quay'");
  attest("quay.png", "desk", "--finding Retouched");
  await pause(2100);
  asPaper(`federation revoke-key phone.pub --stolen-since ${new Date().toISOString().replace(/\.\d+/, "")}`);
  size = JSON.parse((await respond("/status")).body).certified_size;
});
after(async () => {
  await browser?.close();
  await council.remove();
});

const isGood = (verdict) => /^(trusted|absent)/.test(verdict);

for (const name of ["reader", "node"]) {
  test(`the ${name}'s page takes no verdict from an earlier state than it has seen`, async () => {
    assert.equal(await check(pages[name], "sound.txt"), STORIES["sound.txt"]);
    for (const file of Object.keys(STORIES)) {
      assert.match(await check(pages[name], file, [{ kind: "*", name: "replay" }]), /^unchecked/, file);
    }
  });
}

// Both pages share their checks, so the page with several nodes stands for both.
for (const [file, truth] of Object.entries(STORIES)) {
  test(`no lie makes the verdict on ${file} better`, async (t) => {
    assert.equal(await check(pages.reader, file), truth);
    const singles = [...asked].flatMap(liesAboutResponse);
    // A genuine response from another time passes every check of signatures, so these lies are always told.
    const chosen = shuffled(singles, `${SEED} ${file}`, ({ kind, name }) => `${routeOf(kind)} ${name}`).filter(
      ({ kind, name }, at) => at < SINGLES || name === "postdate" || (name === "replay" && kind.includes("/subjects/")),
    );
    const trials = [...chosen.map((lie) => [lie]), ...pairsOf(singles, SEED, PAIRS)];

    const faults = [];
    for (const trial of trials) {
      const verdict = await check(pages.reader, file, trial);
      const described = trial.map(({ kind, name }) => `${name} ${routeOf(kind)}`).join(", and ");
      if (verdict !== truth && isGood(verdict)) faults.push(`${described}: ${verdict}`);
    }
    t.diagnostic(`${trials.length} trials`);
    assert.deepEqual(faults, []);
  });
}

for (const file of ["corrected.txt", "withdrawn.txt", "small.png"]) {
  test(`a pack of ${file} that lacks any member is damaged`, async () => {
    council.submit(`pack ${file} sound.txt -o ${file}.zip --council council.json`);
    execFileSync("python3", ["-m", "zipfile", "-e", `${file}.zip`, `${file}.whole`], { cwd: council.folder });
    const whole = council.path(`${file}.whole`);
    const members = readdirSync(whole, { recursive: true }).filter((name) => /receipts.\d|bag-info/.test(name));
    assert.ok(members.length > 2, String(members));

    const page = pages.reader;
    for (const [number, member] of shuffled(members, `${SEED} ${file}`, String).slice(0, SINGLES).entries()) {
      const spoiled = council.path(`${file}.${number}`);
      cpSync(whole, spoiled, { recursive: true, filter: (path) => !path.endsWith(member) });
      await page.reload();
      await page.getByLabel("Choose a folder").setInputFiles(spoiled);
      await expectVerdict(page, "bad", /This pack is damaged/);
    }
  });
}
