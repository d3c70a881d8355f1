// A newsroom and its readers, at a council of four.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { after, afterEach, before, test } from "node:test";
import { fingerprint, verify } from "jurat";
import {
  closePages,
  drop,
  dropPaths,
  expectDetails,
  expectVerdict,
  goTo,
  launch,
  open,
  picture,
  save,
  tellLies,
} from "./browser.js";
import { Council, inProject } from "./council.js";

const PHONE = { viewport: { width: 375, height: 667 } };
const PINNED = "--attestor 'The Paper, photo desk=desk.pub'";
const CAPTION = "The harbour after the storm, 14 March";
const PYTHON = [inProject("target/interop/bin/python")].find(existsSync) ?? "python3";
const CHECK_IN_PYTHON = `
import json, sys, jurat
verdicts = [jurat.verify(name, name + ".jurat", "council.json", attestors=[sys.argv[1]]) for name in sys.argv[2:]]
fields = ["failed", "pinned", "fingerprint", "predicate", "subject_name", "no_later_than"]
print(json.dumps([{"valid": bool(one), **{name: getattr(one, name) for name in fields}} for one in verdicts]))`;

const council = new Council();
let browser;
let desk;
let namesake;

before(async () => {
  await council.start();
  desk = council.makeKey("desk", "paper.example/desk");
  namesake = council.makeKey("namesake", "paper.example/desk");
  browser = await launch();
});
afterEach(() => closePages(browser));
after(async () => {
  await browser?.close();
  await council.remove();
});

function python(...words) {
  const env = { ...process.env, PYTHONPATH: inProject("packages/python/src") };
  return execFileSync(PYTHON, ["-B", ...words], { cwd: council.folder, env, encoding: "utf8" });
}

function attest(name, key, options = "") {
  council.write(name, `content of ${name}`);
  council.submit(`attest ${name} --key ${key}.key ${options}`);
}

const choose = (page, ...names) => page.getByLabel("Choose files").setInputFiles(names.map(council.path));
const check = (page, name) => choose(page, name, `${name}.jurat`);
const ask = (page) => page.getByRole("button", { name: "Ask the log" }).click();

/** Writes different JPEG files. */
async function takePhotos(page, names) {
  for (const name of names) {
    const base64 = await page.evaluate((text) => {
      const canvas = document.createElement("canvas");
      Object.assign(canvas.getContext("2d"), { fillStyle: "white" }).fillText(text, 20, 75);
      return canvas.toDataURL("image/jpeg").split(",")[1];
    }, name);
    council.write(name, Buffer.from(base64, "base64"));
  }
}

test("photos attested in the browser pass a pinned page, the program and both packages, and a forgery doesn't", async () => {
  const { page, surprises } = await open(browser, `${council.url}/#attest`);
  const photos = Array.from({ length: 20 }, (_, at) => `photos/storm-${at + 10}.jpg`);
  await takePhotos(page, photos);
  council.write("photos/.DS_Store", "not for the public");
  await page.getByLabel("Open a key file").setInputFiles(council.path("desk.key"));
  await page.getByLabel("Choose a folder").setInputFiles(council.path("photos"));
  await page.getByLabel("Caption").fill(CAPTION);
  await page.getByLabel("Make the file names public").check();
  await page.getByRole("button", { name: "Attest 20 files" }).click();
  await save(page.getByRole("link", { name: "Save 20 files with their receipts" }), council.path("attested.zip"));
  await picture(page, "newsroom-attested");
  python("-m", "zipfile", "-e", "attested.zip", "received");
  for (const name of photos) assert.deepEqual(council.read(`received/${name}`), council.read(name));

  const reader = await open(browser, council.page(PINNED), PHONE);
  await reader.page.getByLabel("Choose a folder").setInputFiles(council.path("received/photos"));
  await expectVerdict(reader.page, "good", /All 20 files signed and unchanged/, RegExp(CAPTION));

  const forgery = "received/photos/storm-30.jpg";
  await takePhotos(page, [forgery]);
  council.submit(`attest ${forgery} --key namesake.key --predicate '{"caption":"${CAPTION}"}'`);
  await reader.page.getByLabel("Choose a folder").setInputFiles(council.path("received"));
  await expectVerdict(reader.page, "unsure", /1 of 21 files signed by an unknown key/, RegExp(fingerprint(namesake)));
  assert.match(await reader.page.locator(".row").first().innerText(), /storm-30/);
  await picture(reader.page, "phone-folder", false);

  const names = [...photos.map((name) => `received/${name}`), forgery];
  const ofProgram = council.run(`verify ${names.join(" ")} --council council.json --attestor desk.pub`, 1);
  const ofPython = JSON.parse(python("-c", CHECK_IN_PYTHON, desk, ...names));
  for (const [at, name] of names.entries()) {
    const ofScript = await verify(...[name, `${name}.jurat`, "council.json"].map(council.read), { attestors: [desk] });
    assert.equal(ofScript.failed, name === forgery ? "attestor" : null);
    assert.equal(ofScript.predicate?.caption, name === forgery ? undefined : CAPTION);
    for (const [field, value] of Object.entries(ofPython[at])) {
      assert.deepEqual([ofProgram[at][field] ?? null, ofScript[field]], [value, value], `${field} of ${name}`);
    }
  }
  await check(reader.page, names[0]);
  assert.equal(await reader.page.locator(".verdict time").getAttribute("datetime"), ofProgram[0].no_later_than);
  assert.deepEqual([...surprises, ...reader.surprises], []);
});

test("real, namesake, debunked, withdrawn and revoked differ in colour, sign and words, in view on a phone", async () => {
  const caption = `--predicate '{"caption":"${CAPTION}"}'`;
  council.makeKey("laptop", "paper.example/laptop");
  attest("real.jpg", "desk", caption);
  attest("namesake.jpg", "namesake", caption);
  attest("debunked.jpg", "desk", `--type https://paper.example/fact-check --finding 'fabricated'`);
  attest("withdrawn.jpg", "desk", caption);
  const theft = new Date().toISOString();
  attest("revoked.jpg", "laptop", caption);
  council.submit("withdraw withdrawn.jpg.jurat --reason 'It shows an earlier storm.' --key desk.key");
  council.submit(`revoke --key laptop.key --stolen-since ${theft}`);

  const url = council.page(`${PINNED} --attestor 'The Paper, field laptop=laptop.pub' --lookup ${council.url}`);
  const { page, surprises } = await open(browser, url, PHONE);
  await picture(page, "phone-empty", false);
  const looks = [];
  for (const [name, tone, ...words] of [
    ["real", "good", /Signed by The Paper, photo desk/, /Not withdrawn as of/],
    ["namesake", "unsure", /a key that calls itself “paper.example\/desk”/, /not the key that this page knows/],
    ["debunked", "disputed", /fabricated/, /paper.example\/fact-check/],
    ["withdrawn", "withdrawn", /It shows an earlier storm/],
    ["revoked", "revoked", /reported stolen since/, /may have been signed after/],
  ]) {
    await choose(page, `${name}.jpg`);
    await expectVerdict(page, "unchecked", /No receipt/);
    assert.deepEqual(surprises, [], "nothing is sent until the reader asks");
    await ask(page);
    await expectVerdict(page, tone, ...words);
    for (const request of surprises.splice(0)) assert.ok(request.startsWith(council.url), request);

    const header = page.locator(".verdict > header");
    const { y, height } = await header.boundingBox();
    assert.ok(y >= 0 && y + height <= PHONE.viewport.height, `${name} at ${y}`);
    const look = (one) => [
      getComputedStyle(one).backgroundColor,
      getComputedStyle(one, "::before").content,
      one.textContent,
    ];
    looks.push(...(await header.evaluate(look)));
    await picture(page, `phone-${name}`, false);
  }
  assert.equal(new Set(looks).size, looks.length);

  await page.setViewportSize({ width: 760, height: 900 });
  await check(page, "real.jpg");
  await expectVerdict(page, "good", /Not checked/);
});

test("a withdrawal shows on the node's page and from its receipt, and a node that hides it gets no green", async () => {
  attest("mistake.jpg", "desk");
  council.submit("withdraw mistake.jpg.jurat --reason 'Wrong place' --key desk.key -o withdrawal.jurat");
  const { page } = await open(browser, council.url);
  await page.getByLabel("Look up files").setInputFiles(council.path("mistake.jpg"));
  await expectVerdict(page, "unsure", /statement was withdrawn/, /Wrong place/);

  await page.goto(council.page(`${PINNED} --lookup ${council.url}`));
  await choose(page, "mistake.jpg", "mistake.jpg.jurat", "withdrawal.jurat");
  await expectVerdict(page, "withdrawn", /Wrong place/);
  await tellLies(page, [/subject=/, () => ({ attestations: [] })]);
  await check(page, "mistake.jpg");
  await ask(page);
  await expectVerdict(page, "unchecked", /Can't check whether this was withdrawn/);
  await expectDetails(page, /incomplete/);
});

test("a page holds a federation's keys and revocations as of its making", async () => {
  for (const name of ["admin", "board", "staff", "former"]) council.makeKey(name, `wire.example/${name}`);
  const team = "--team board=board.pub --min-teams 1 --key board.key";
  council.submit(`federation register fed:wire --name 'The Wire' --admin admin.pub ${team} --key admin.key`);
  const admin = "--as fed:wire --key admin.key";
  council.submit(`federation add-attestors staff.pub former.pub ${admin} --key staff.key --key former.key`);
  for (const name of ["staff", "former", "desk"]) attest(`${name}.txt`, name);
  council.submit(`federation retire-key former.pub ${admin}`);

  const { page, surprises } = await open(browser, council.page(`--federation fed:wire --registry ${council.url}`));
  assert.match(await page.locator("#trusted").textContent(), /2 keys \(1 revoked\). This page has its keys as of/);
  await check(page, "staff.txt");
  await expectVerdict(page, "good", /Signed by The Wire\n/, /have not admitted it/, /its keys as of/);
  await expectDetails(page, /fed:wire/);
  await picture(page, "verify-federation");
  await check(page, "former.txt");
  await expectVerdict(page, "good", /The Wire retired the key/);
  await check(page, "desk.txt");
  await expectVerdict(page, "unsure");
  assert.deepEqual(surprises, []);

  // Registering a federation is not enough for a node's page.
  await page.goto(council.url);
  await page.getByLabel("Look up files").setInputFiles(council.path("staff.txt"));
  await expectVerdict(page, "unsure", /“The Wire \(wire\)”. The log's keepers have not admitted it/);
});

test("a new colleague enrols from the browser, and pages that are already open recognise the key", async () => {
  const { page: door } = await open(browser, council.url, PHONE);
  await door.getByText("run jointly by paper, archive, university and lab.").waitFor();
  const { y, height } = await door.getByLabel("Look up files").boundingBox();
  assert.ok(y + height <= PHONE.viewport.height);
  const built = council.page(`--federation fed:paper --registry ${council.url} --lookup ${council.url}`);
  const { page: reader } = await open(browser, built);

  const { page } = await open(browser, council.url);
  await goTo(page, "Attest");
  await page.getByLabel("Your name").fill("Außenbüro Nord");
  await page.getByRole("button", { name: "Make a key" }).click();
  async function attestInPage(name) {
    await drop(page, [[name, name]]);
    await page.getByRole("button", { name: "Attest 1 file" }).click();
    await page
      .getByRole("link", { name: `Save ${name}.jurat` })
      .first()
      .waitFor();
  }
  await attestInPage("early.txt");

  await page.getByText("Enrol this key").click();
  await page.getByText("readers see your federation's id").waitFor();
  await page.locator("option[value='fed:paper']").waitFor({ state: "attached" });
  const request = page.getByRole("button", { name: "Save the request to enrol" });
  await page.getByLabel("federation's id").fill("fed:papre");
  await request.click();
  await page.getByText("No request was saved").waitFor();
  await page.getByLabel("federation's id").fill("fed:paper");
  await save(request, council.path("north.enrol"));
  await picture(page, "node-enrol");
  council.submit("federation add-attestors north.enrol --as fed:paper --key council/paper");
  await attestInPage("late.txt");

  for (const [name, ...expected] of [
    ["early.txt", "unsure", /did not belong to paper/],
    ["late.txt", "good", /Signed by paper/, /Außenbüro_Nord/, /paper helps keep this log/],
  ]) {
    for (const one of [door, reader]) await drop(one, [[name, name]]);
    await ask(reader);
    for (const one of [door, reader]) await expectVerdict(one, ...expected);
  }
  await goTo(door, "Explore");
  await goTo(door, "Entries");
  await door.locator("#explorer[aria-busy=false] #latest").waitFor();
  assert.match(await door.locator("#latest > li").first().innerText(), /” of fed:paper/);
  const early = await door.locator("#latest > li", { hasText: "attested" }).nth(1).textContent();
  assert.match(early, /“Außenbüro_Nord”.*did not belong to fed:paper then, attested.*Unknown signer/);
});

test("a statement is shown as it was signed, with nothing hidden in any field", async () => {
  council.makeKey("writer", "روزنامه\u200cنگار");
  const predicate = '{"size\u202e":123456789012345678901235,"note":["a\u2066b"],"شرح":"بندر پس از طوفان"}';
  attest("app-1.0.tar", "writer", `--predicate '${predicate}'`);
  renameSync(council.path("app-1.0.tar"), council.path("app-2.0.tar"));
  const { page } = await open(browser, council.page("--attestor writer.pub"), { ...PHONE, colorScheme: "dark" });
  await choose(page, "app-2.0.tar", "app-1.0.tar.jurat");
  await expectVerdict(page, "stated", /روزنامه\u200cنگار/, /another name: app-1.0.tar/, /123456789012345678901235/);
  assert.doesNotMatch(await page.locator("main").textContent(), /\p{Bidi_Control}/u);
  await picture(page, "phone-persian", false);
});

test("a manifest covers a folder as a whole, and each of its files", async () => {
  for (const name of ["a.txt", "b.txt", "sub/c.txt"]) council.write(`dossier/${name}`, name);
  council.submit("attest --manifest dossier --key desk.key");
  const evidence = ["dossier.jurat.json", "dossier.jurat.json.jurat"];
  const { page, surprises } = await open(browser, council.page(PINNED), PHONE);
  await choose(page, "dossier/b.txt", ...evidence);
  await expectVerdict(page, "good", /b.txt is unchanged/, /list of 3 files/);
  await page.getByLabel("Choose a folder").setInputFiles(council.path("dossier"));
  await expectVerdict(page, "good", /dossier\/ is unchanged/);

  cpSync(council.path("dossier"), council.path("copy"), { recursive: true });
  rmSync(council.path("copy/sub"), { recursive: true });
  for (const name of ["a.txt", ".new"]) council.write(`copy/${name}`, "other");
  await page.goto(`${council.url}/verify.html`);
  await dropPaths(page, ["copy", ...evidence].map(council.path));
  await expectVerdict(page, "bad", /Changed: 1\s+a.txt/, /Missing: 1\s+sub\/c.txt/, /Added: 1\s+.new/);
  await picture(page, "phone-manifest", false);

  rmSync(council.path(evidence[1]));
  council.submit(`attest ${evidence[0]} --key desk.key`);
  await choose(page, "copy/b.txt", ...evidence);
  await expectVerdict(page, "bad", /not signed as a list of files/);
  assert.deepEqual(surprises, [`${council.url}/verify.html`]);
});

test("a subfolder that is chosen alone shows the files that it lacks", async () => {
  for (const name of ["a.txt", "2025/may/b.txt", "2025/may/c.txt"]) council.write(`archive/${name}`, name);
  council.submit("attest --manifest archive --key desk.key");
  const paths = ["archive/2025/may", "archive.jurat.json", "archive.jurat.json.jurat"].map(council.path);
  const { page } = await open(browser, `${council.url}/verify.html`);
  async function outcomes() {
    await dropPaths(page, paths);
    const results = page.locator("[data-outcome]");
    await results.first().waitFor({ state: "attached" });
    return Object.fromEntries(
      await results.evaluateAll((all) => all.map(({ dataset }) => [dataset.path, dataset.outcome])),
    );
  }
  assert.deepEqual(await outcomes(), { "may/b.txt": "unknown-signer", "may/c.txt": "unknown-signer" });

  rmSync(council.path("archive/2025/may/c.txt"));
  await page.reload();
  assert.deepEqual(await outcomes(), { "may/": "invalid", "may/b.txt": "unknown-signer" });
});

test("a folder with links is not called changed", async () => {
  council.write("release/1.0.txt", "1.0");
  symlinkSync("1.0.txt", council.path("release/latest"));
  council.submit("attest --manifest release --key desk.key");
  const { page } = await open(browser, `${council.url}/verify.html`);
  await dropPaths(page, ["release", "release.jurat.json", "release.jurat.json.jurat"].map(council.path));
  await expectVerdict(page, "unchecked", /symbolic links/);
});

test("asking the log about a private attestation doesn't reveal the file's digest", async () => {
  attest("memo.txt", "desk", "--private");
  const [{ digest }] = JSON.parse(council.read("memo.txt.jurat.json")).subject;
  const { page, surprises: requests } = await open(browser, council.page(`${PINNED} --lookup ${council.url}`));
  await choose(page, "memo.txt", "memo.txt.jurat.json", "memo.txt.jurat.json.jurat");
  await ask(page);
  await expectVerdict(page, "good", /private list/, /Not withdrawn/);
  assert.ok(requests.length > 0 && !requests.join().includes(digest.sha256));
});

test("a published log gives a reader the receipt, but proves no absence", async (context) => {
  attest("published.jpg", "desk");
  council.run(`log export public --log ${council.url} --policy council/policy`);
  const server = createServer(({ url }, response) => {
    if (existsSync(council.path(url))) response.end(council.read(url));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  const site = `http://127.0.0.1:${server.address().port}`;
  council.page(`${PINNED} --lookup ${site}/public`);

  const { page } = await open(browser, `${site}/verify.html`);
  await choose(page, "published.jpg");
  await ask(page);
  await expectVerdict(page, "unchecked", /Signed by The Paper/, /Can't check whether the statement was withdrawn/);
  await save(page.getByRole("link", { name: "Save published.jpg.jurat" }), council.path("published.jpg.jurat"));
  council.run("verify published.jpg --council council.json --attestor desk.pub");
  await drop(page, [["unknown.jpg", "unknown"]]);
  await ask(page);
  await expectVerdict(page, "unchecked", /Can't tell/);
});

test("a page from day one asks for a newer history, takes only its own council's, and keeps it", async () => {
  const { history, conflicting, receipts } = JSON.parse(
    readFileSync(inProject("packages/receipts/changed-council.json")),
  );
  const last = `epoch ${history.epochs.length}\n`;
  const files = Object.entries({ "last.txt": last, "last.txt.jurat": receipts[last] });
  council.write("day-one.json", JSON.stringify({ ...history, epochs: [] }));
  const { page, surprises } = await open(browser, council.page("", "day-one.json"));
  await drop(page, files);
  await expectVerdict(page, "unchecked", /don't rely on it yet/);

  await choose(page, "council.json");
  await page.getByText("council.json was not used").waitFor();
  await drop(page, [["council.json", JSON.stringify(history)]]);
  await expectVerdict(page, "unsure", /is unchanged/);
  await page.reload();
  await drop(page, files);
  await expectVerdict(page, "unsure", /is unchanged/);
  await drop(page, [["council.json", JSON.stringify(conflicting)]]);
  await expectVerdict(page, "bad", /two histories/);
  assert.deepEqual(surprises, []);
});
