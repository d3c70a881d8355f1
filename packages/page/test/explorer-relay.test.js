// Each view of the explorer, behind a relay that alters, drops, empties, replays or refuses responses, singly and in pairs.
// By default, a seed picks a few single lies and a few pairs for each view.
// JURAT_LIES=all tells every single lie, and many more pairs.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { digest } from "jurat";
import { launch, open } from "./browser.js";
import { Council } from "./council.js";
import { draw, png } from "./drawing.js";
import { get, moveTo } from "./explored.js";
import {
  EMPTYING,
  FALSE_TIME,
  FORGED,
  inventedProposal,
  liesAbout,
  pairsOf,
  postdating,
  routeOf,
  shuffled,
} from "./lies.js";

const SEED = process.env.JURAT_LIES ?? "1";
const SINGLES = SEED === "all" ? Infinity : 8;
const PAIRS = 3;
/** These lies contradict a proof, so saying less is not enough. */
const MUST_WARN = [
  /^\/checkpoint.* (alter the text)$/,
  /^\/checkpoint\?certified replay$/,
  // An earlier response about entries alone may merely lack them.
  /^\/records\/proofs.*subjects=.* replay$/,
  /^\/records\/proofs.* (alter entries\.\*\.(record|first_checkpoint)|alter subjects\.\*\.proven\.proof)$/,
  // These lists only lead to other requests, or give the plot its period, so the page shows none of their entries.
  /^\/records\?(?!.*(statement=|since=|interval=|count=(40|200)\b)).* alter records\.\*$/,
];
/** The manual promises that a date without a label is proven to within this time. */
const DATE_SLACK_MS = 10 * 60_000;
/** These marks claim nothing. */
const CAUTIOUS = ["Not confirmed", "Contradicted"];

const council = new Council();
const views = {};
/** The node's responses by path, so that only the lie differs between two runs. */
const responses = new Map();
/** The responses from before the bad news. */
const earlier = new Map();
let browser, page, surprises, earlierSize, trueClaims, asked, postdate, invention;
let lies = [];

async function respond(path) {
  if (!responses.has(path)) {
    const response = await get(council.url + path);
    const contentType = response.headers.get("content-type");
    responses.set(path, { status: response.status, contentType, body: await response.text() });
  }
  return responses.get(path);
}

/** Returns the response that the node gave, or would have given, before the bad news. */
async function replay(path) {
  const past = path.replace(/(?<=[?&]size=)\d+/, earlierSize).replace(/(?<=start=)\d{16}/, earlierSize - 1);
  return earlier.get(path) ?? respond(past);
}

/** Requests for proofs are batched as they come, so a lie goes to all that ask for the same kinds. */
const kindOf = (path) => (path.startsWith("/records/proofs") ? path.replace(/=[^&]*/g, "") : path);

async function relay(route) {
  const path = route.request().url().slice(council.url.length);
  asked.set(kindOf(path), asked.get(kindOf(path)) ?? path);
  const response = await (invention ? invention.respond(path, respond) : respond(path));
  const lie = lies.find(({ kind }) => kind === kindOf(path));
  if (!lie) return route.fulfill(response);

  if (lie.name === "drop") return route.abort();
  if (lie.name === "refuse") return route.fulfill({ status: 404, json: { detail: "refused" } });
  const told = lie.name === "replay" ? await replay(path) : { ...response, body: lie.tell(response.body) };
  lie.isTold ||= told.body !== response.body;
  return route.fulfill(told);
}

/** Runs in the page. Returns whatever looks proven: its whole text, and the single claims in it. */
function readProven(cautious) {
  const all = (place, selector) => [...place.querySelectorAll(selector)];
  // A federation without a proof keeps its id, so its name is a claim of its own.
  const namesIn = (part) => all(part, ".id").map((id) => [id.parentNode.textContent, id.textContent.slice(1, -1)]);
  const withoutDatesAndNames = (part) =>
    [...all(part, "time").map(({ textContent }) => [textContent, ""]), ...namesIn(part)].reduce(
      (text, [shown, rest]) => text.replace(shown, rest),
      part.textContent,
    );
  const view = document.getElementById("explorer");
  const isMarked = (place) => all(place, ".mark").some(({ textContent }) => !cautious.includes(textContent));
  const places = [
    ...all(view, ".log > li").filter(isMarked),
    ...all(view, ".verdict:not(.unchecked)"),
    ...all(view, ".panel").filter((panel) => panel.querySelector("header .proven") || panel.querySelector(".command")),
  ];
  const claims = places.flatMap((place) => {
    // The node says which command is due. The proposal and the federation in it must be the true ones.
    if (place.querySelector("header .source:not(.proven)") && place.querySelector(".command")) {
      return all(place, ".command code").flatMap(({ textContent }) => textContent.match(/[0-9a-f]{64}|fed:\S+/g));
    }
    const name = place.id || place.querySelector("h2").textContent;
    const parts = all(
      place,
      ".mark, time, .quote, .statement dd, .retraction > .lines, .panel > dl dd, .panel > details > dl dd, .command code, .proven",
    );
    // A date that is labelled as an upper bound may be any later one.
    const isLoose = /much (earlier|older)/.test((place.closest("li") ?? view).textContent);
    const said = parts
      .filter((part) => !(isLoose && part.dateTime))
      .map((part) => part.dateTime ?? withoutDatesAndNames(part))
      .filter((text) => !cautious.includes(text));
    return [name, ...said.map((text) => `${name}: ${text}`)];
  });
  const named = [...places, view.querySelector("h1")].flatMap(namesIn);
  claims.push(...named.map(([name]) => `name: ${name}`));
  const hasWarning = view.querySelector("#contradictions") !== null;
  return { claims, hasWarning, html: [...places, view.querySelector("h1")].map((place) => place.innerHTML).join() };
}

/** Loading the page costs most, so it is kept unless the lie is about the status, or could rely on a page's first request. */
async function show(view, wanted = []) {
  const needsLoad =
    wanted.length === 0 ||
    [...lies, ...wanted].some(({ kind }) => kind === "/status") ||
    wanted.some(({ kind, name }) => `${kind} ${name}` === "/checkpoint?certified replay");
  await (needsLoad ? page.goto("about:blank") : moveTo(page, "who"));
  [lies, asked] = [wanted.map((lie) => ({ ...lie })), new Map()];
  await (needsLoad ? page.goto(`${council.url}/#${view}`) : moveTo(page, view));
  // A page without a status can only say so.
  await page.locator("#explorer[aria-busy=false], #lost:visible").first().waitFor();
  return page.evaluate(readProven, CAUTIOUS);
}

/** Returns the lies that hide a response or its date, and those that alter a field. */
function liesFor(kind, path) {
  const { body } = responses.get(path);
  const fields = shuffled(liesAbout(body), `${SEED} ${routeOf(path)}`, ({ name }) => name);
  const isNeeded = ({ name }, at) => SEED === "all" || at === 0 || /batch_time$|^alter description$/.test(name);
  const altering = fields.filter((one, at) => isNeeded(one, at) || mustWarn(path, one));
  const emptying = shuffled(EMPTYING, `${SEED} ${routeOf(path)}`, ({ name }) => name).slice(SEED === "all" ? 0 : 1);
  const late = body.includes("first_checkpoint") ? [postdate] : [];
  const hiding = [...["drop", "refuse", "replay"].map((name) => ({ name })), ...emptying, ...late];
  const aimed = (lie) => ({ ...lie, kind, path });
  return { hiding: hiding.map(aimed), altering: altering.map(aimed) };
}

const mustWarn = (path, { name }) => MUST_WARN.some((pattern) => pattern.test(`${path} ${name}`));

/** A filtered list asks for the redacted entries only to name the withheld ones, and shows none of them. */
const isUnshown = (view, path) => view !== "redacted" && path.includes("kind=redacted");

/** Whether a claim is a true date, postponed by no more than the page allows without a label. */
function isSlightlyLate(claim, truths) {
  const [, name, date] = /^(.*: )(\d{4}-\S+Z)$/.exec(claim) ?? [];
  const delayOf = (truth) => (truth.startsWith(name) ? Date.parse(date) - Date.parse(truth.slice(name.length)) : NaN);
  return [...truths].map(delayOf).some((delay) => delay >= 0 && delay <= DATE_SLACK_MS);
}

before(async () => {
  await council.startSolo();
  const asPaper = (line) => council.submit(`${line} --as fed:paper --key council`)[0];
  function attest(file, key, words) {
    council.write(file, file);
    return council.submit(`attest ${file} --key ${key}.key ${words}`)[0].index;
  }
  for (const key of ["desk", "laptop", "phone", "stranger", "board", "wire", "wire-board"]) council.makeKey(key, key);
  asPaper("federation add-attestors desk.pub laptop.pub phone.pub --key desk.key --key laptop.key --key phone.key");
  asPaper("federation configure --min-teams 1 --name 'The honest paper'");
  asPaper("federation add-team board --member board.pub --key board.key");
  const keys = "--admin wire.pub --team board=wire-board.pub --min-teams 1 --key wire.key --key wire-board.key";
  council.submit(`federation register fed:wire --name Wire ${keys}`);
  const deal = "--action data.share --affects fed:wire --description 'An honest deal' --team board --key board.key";
  views.proposal = `proposal/${asPaper(`proposal create ${deal}`).proposal}`;
  attest("harbour.txt", "desk", "--caption 'The honest harbour'");
  council.write("pier.png", png(draw(1, 240, 160)));
  council.submit("attest --photo pier.png --url https://paper.example --caption 'An honest pier' --key desk.key");
  views.address = `search/${encodeURIComponent("https://paper.example/pier.png")}`;
  asPaper(`proposal create --erase ${attest("private.txt", "stranger", "")} --description Private`);
  Object.assign(views, { against: "entries?type=against&federation=fed:paper", redacted: "entries?type=redacted" });
  council.write("survey/districts.csv", "districts");
  views.manifest = `entry/${council.submit("attest --manifest survey --key desk.key")[0].index}`;
  attest("notice.txt", "laptop", "--caption 'An honest notice'");
  attest("flood.txt", "desk", "--caption 'An honest flood'");
  views.early = `entry/${attest("early.txt", "phone", "--caption 'An honest early word'")}`;
  // Proven times are whole seconds, and are rounded up.
  await pause(2100);
  const theft = new Date().toISOString().replace(/\.\d+/, "");
  views.entry = `entry/${attest("poll.txt", "desk", "--caption 'An honest poll'")}`;
  views.file = `file/${await digest("flood.txt")}`;
  views.key = `key/${encodeURIComponent(council.read("laptop.pub"))}`;
  Object.assign(views, { overview: "overview", list: "entries?type=statements", federation: "federation/fed:wire" });
  Object.assign(views, { search: "search/poll", registry: "registry", proposals: "proposals" });

  browser = await launch();
  ({ page, surprises } = await open(browser, `${council.url}/healthz`));
  await page.route((url) => url.pathname !== "/", relay);
  trueClaims = (await show("overview")).claims.filter((claim) => claim.startsWith("Signatures"));
  for (const view of [views.key, views.federation, views.proposal]) await show(view);
  for (const [path, response] of responses) if (!path.includes("size=")) earlier.set(path, response);
  earlierSize = JSON.parse(earlier.get("/status").body).certified_size;

  attest("harbour.txt", "stranger", "--caption 'No honest harbour'");
  attest("flood.txt", "desk", "--finding 'An honest mistake'");
  asPaper("federation revoke-key laptop.pub --stolen-since 2020-01-01");
  asPaper(`federation revoke-key phone.pub --stolen-since ${theft}`);
  asPaper("proposal create --suspend fed:wire --description Why");
  const [{ index }] = council.submit("withdraw poll.txt --reason 'An honest error' --key desk.key");
  views.withdrawal = `entry/${index}`;
  views.stolen = `file/${await digest("notice.txt")}`;
  await page.goto("about:blank");
  responses.clear();
  postdate = postdating((await respond("/checkpoint?certified")).body);
  // A false list may have other rows than the honest one, and their marks may still be true.
  for (let start = index; start >= 0; start -= 20) trueClaims.push(...(await show(`entries?start=${start}`)).claims);
});
after(async () => {
  await browser?.close();
  await council.remove();
});

for (const [name, truth] of Object.entries({
  list: /Signed.*Signed.*Unknown signer.*Withdrawn.*Disputed.*Revoked key.*Signed/s,
  entry: /Withdrawn: a statement by The honest paper.*An honest error/s,
  early: /Signed by The honest paper.*An honest early word/s,
  withdrawal: /Withdrawn: a statement by The honest paper/,
  file: /Disputed by The honest paper.*An honest mistake/s,
  stolen: /History of the file: Revoked key/,
  manifest: /A list of files, signed by The honest paper.*This entry: Signed/s,
  key: /Standing: Reported stolen/,
  federation: /Standing/,
  proposal: /[0-9a-f]{64}\nfed:wire/,
  overview: /Unknown signer.*Signatures on the log/s,
  against: /An honest mistake.*Signed.*name: The honest paper \(fed:paper\)/s,
  redacted: /Erased/,
  address: /An honest pier.*Signed/s,
  search: /Withdrawn/,
  registry: /^$/,
  proposals: /^$/,
})) {
  test(`nothing false looks proven in the view "${name}"`, async (t) => {
    const honest = await show(views[name]);
    assert.match(honest.claims.join("\n"), truth);
    assert.ok(!honest.hasWarning);
    const allowed = new Set([...honest.claims, ...trueClaims]);

    const each = [...asked].map(([kind, path]) => liesFor(kind, path));
    const possible = each.flatMap(({ hiding, altering }) => [...hiding, ...altering]);
    const singles = shuffled(possible, `${SEED} ${name}`, (lie) => `${routeOf(lie.path)} ${lie.name}`)
      .slice(0, SINGLES)
      .map((lie) => [lie]);
    const pairs = pairsOf(
      each.flatMap(({ hiding }) => hiding),
      SEED,
      PAIRS,
    );

    const faults = [];
    for (const trial of [...singles, ...pairs]) {
      const { claims, hasWarning, html } = await show(views[name], trial);
      const isPostdated = trial.some(({ name }) => name === postdate.name);
      // One lie of a pair may keep the page from asking for what would expose the other.
      const [lie] = lies;
      const isExposed = lies.length === 1 && lie.isTold && mustWarn(lie.path, lie) && !isUnshown(name, lie.path);
      const found = [
        ...claims.filter((claim) => !allowed.has(claim) && !(isPostdated && isSlightlyLate(claim, allowed))),
        ...[FORGED, FALSE_TIME].filter((poison) => html.includes(poison)),
        ...surprises.splice(0).filter((text) => !text.startsWith("Failed to load resource")),
        isExposed && !hasWarning && "no warning",
        !lies.some(({ isTold }) => isTold) && hasWarning && "a warning without a lie",
      ].filter(Boolean);
      const described = trial.map(({ path, name }) => `${path.slice(0, 80)} ${name}`).join(", and ");
      if (found.length > 0) faults.push(`${described}: ${found.slice(0, 3).join("; ")}`);
    }
    t.diagnostic(`${singles.length} lies and ${pairs.length} pairs`);
    assert.deepEqual(faults, []);
  });
}

test("an invented proposal gets no mark and no command, wherever the node lists it", async (t) => {
  t.after(() => {
    invention = undefined;
  });
  const { records, newest } = JSON.parse(
    (await respond("/records?order=newest&kind=governance&start=999&count=99")).body,
  );
  const entries = records.map((record) => Buffer.from(record, "base64"));
  const at = entries.findIndex((entry) => entry.includes("An honest deal"));
  const { network } = JSON.parse((await respond("/status")).body);

  for (const [index, mustWarn] of [
    [newest.positions[at].index, true],
    [999_999, false],
  ]) {
    invention = inventedProposal(entries[at], network, index);
    const { claims, hasWarning } = await show(`proposal/${invention.id}`);
    assert.deepEqual({ claims, hasWarning }, { claims: [], hasWarning: mustWarn });
    assert.equal(await page.locator("#explorer h1").innerText(), "Unchecked proposal");
  }
});
