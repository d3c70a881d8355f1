// A node's page, served by a real node.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { generateKey } from "jurat";
import { concat, hash, utf8 } from "../../js/src/bytes.js";
import { tellLies, answer, closePages, drop, dropPaths, expectVerdict, goTo, launch, open, picture, save } from "./browser.js";

const JURAT = process.env.JURAT_BIN ?? new URL("../../../target/debug/jurat", import.meta.url).pathname;

let browser;
let folder;
let node;
let url;

/** Runs the program and returns what it prints. */
const jurat = (...words) => execFileSync(JURAT, words, { cwd: folder, encoding: "utf8" });

async function untilReady() {
  for (let tries = 0; tries < 900; tries += 1) {
    const isReady = await fetch(`${url}/readyz`).then((response) => response.ok, () => false);
    if (isReady) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error("the node does not answer");
}

before(async () => {
  folder = mkdtempSync(join(tmpdir(), "jurat-node-"));
  const made = JSON.parse(jurat(..."init log --name lab --origin log.example/lab --writers open --json".split(" ")));
  url = made.http;
  node = spawn(JURAT, ["run", "log", "--mirror-interval", "1"], { cwd: folder, stdio: "ignore" });
  await untilReady();
  writeFileSync(join(folder, "known.txt"), "known to the log");
  jurat("keygen", "--name", "press.example", "-o", "press.key");
  jurat("attest", "known.txt", "--names", "--key", "press.key", "--node", url);
  browser = await launch();
});

afterEach(() => closePages(browser));

after(async () => {
  await browser?.close();
  const ended = new Promise((resolve) => node.once("exit", resolve));
  node.kill();
  await ended;
  rmSync(folder, { recursive: true });
});

const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

test("programs get text, browsers the page", async () => {
  const plain = await fetch(`${url}/`);
  assert.match(plain.headers.get("content-type"), /^text\/plain/);
  assert.match(await plain.text(), /^Jurat node lab/);
  const page = await fetch(`${url}/`, { headers: { accept: "text/html" } });
  assert.match(page.headers.get("content-type"), /^text\/html/);
  assert.equal(page.headers.get("content-security-policy"), "frame-ancestors 'none'");
});

test("the page says who runs the log, and who attested a file", async () => {
  const { page, surprises } = await open(browser, url);
  await page.getByRole("heading", { name: "log.example/lab" }).waitFor();
  await page.getByText("This is a public record of who signed which file, run by lab.").waitFor();
  assert.equal(await page.locator(".view:visible").count(), 1);
  await goTo(page, "Explore");
  await page.locator(".log").getByText("press.example", { exact: true }).waitFor();
  await page.goBack();
  await page.getByLabel("Look up files").setInputFiles(file("mine.txt", "known to the log"));
  await expectVerdict(page, "unsure", /calls itself “press.example”/, /another name: known.txt/, /Not withdrawn as of/);
  await picture(page, "node-found");
  await page.getByLabel("Look up files").setInputFiles(file("other.txt", "unknown"));
  await expectVerdict(page, "unchecked", /This log has nothing about/, /proven as of/, /not those in a signed folder/);
  await drop(page, [["known.txt", "changed"], ["known.txt.jurat", readFileSync(join(folder, "known.txt.jurat"), "utf8")]]);
  await expectVerdict(page, "bad", /not the file that was signed/);
  assert.deepEqual(surprises, []);
});

test("a file is attested in the browser, and the receipt holds for the program", async () => {
  const { page, surprises } = await open(browser, `${url}/#attest`);
  await page.getByLabel("Your name").fill("ana.example");
  await page.getByRole("button", { name: "Make a key" }).click();
  await page.locator("#attested").setInputFiles(file("secret source.txt", "<b>from the browser</b>"));
  const preview = page.locator("#preview");
  await preview.getByText("stays private").waitFor();
  assert.ok(!(await preview.innerText()).includes("secret source"));
  await picture(page, "node-attest");
  await preview.getByRole("button", { name: "Attest" }).click();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("link", { name: "Save secret source.txt.jurat" }).click(),
  ]);
  writeFileSync(join(folder, "saved.txt"), "<b>from the browser</b>");
  await download.saveAs(join(folder, "saved.txt.jurat"));
  const verdict = JSON.parse(jurat("verify", "saved.txt", "--any-signer", "--policy", "log/policy", "--json"));
  assert.equal(verdict.valid, true);
  assert.match(verdict.attestor, /^ana\.example\+/);
  assert.ok(!Buffer.from(readFileSync(join(folder, "saved.txt.jurat"))).includes("secret"));
  assert.deepEqual(surprises, []);
});

test("a node that lies about a receipt, or has none, neither hides nor changes the statement", async () => {
  const { page } = await open(browser, url);
  writeFileSync(join(folder, "other.txt"), "another file");
  jurat("attest", "other.txt", "--key", "press.key", "--node", url);
  const receipt = readFileSync(join(folder, "other.txt.jurat"), "utf8");
  await tellLies(page, [/\/receipts\//, () => ({ receipt })]);
  const choose = () => page.getByLabel("Look up files").setInputFiles(file("mine.txt", "known to the log"));
  await choose();
  await expectVerdict(page, "unsure", /another name: known.txt/);
  await tellLies(page, [/\/receipts\//, () => 500]);
  await choose();
  await expectVerdict(page, "unsure", /another name: known.txt/);
});

test("an empty list, or the proof about another file, is not taken for absence", async () => {
  const { page } = await open(browser, url);
  await tellLies(page, [/subject=/, () => ({ attestations: [] })]);
  await drop(page, [["mine.txt", "known to the log"]]);
  await expectVerdict(page, "unchecked", /Can't tell/, /has 1 statement about this file, but only 0/);
  const json = await (await fetch(`${url}/api/v1/subjects/${"0".repeat(64)}/proof`)).json();
  await tellLies(page, [/\/proof/, () => json]);
  await drop(page, [["mine.txt", "known to the log"]]);
  await expectVerdict(page, "unchecked", /Can't tell/, /answer can't be checked/);
});

test("files that are dropped for attesting send nothing, and a refusal loses no other receipt", async () => {
  const { page } = await open(browser, `${url}/#attest`);
  const sent = [];
  page.on("request", (request) => /subject|wait=/.test(request.url()) && sent.push(request.url()));
  await page.locator("#key-file").setInputFiles(join(folder, "press.key"));
  await drop(page, ["one", "two", "three"].map((text) => ["image.jpg", text]), "#attested");
  await page.getByLabel("Caption").fill("fabricated");
  await page.getByLabel("This is a finding").check();
  await page.locator("#preview").waitFor();
  assert.deepEqual(sent, []);

  await page.route(/wait=/, (route) => route.fulfill({ status: 403, json: { detail: "not today" } }), { times: 1 });
  await page.getByRole("button", { name: "Dispute 3 files" }).click();
  await expectVerdict(page, "disputed", /2 of 3 files with a finding/, /1 not confirmed/, /finding: fabricated/);
  await save(page.getByRole("link", { name: "Save 2 files" }), join(folder, "two.zip"));
  assert.ok(readFileSync(join(folder, "two.zip")).includes("2/image.jpg.jurat"));
});

test("a statement is withdrawn in the browser, and attesting it again doesn't hide that", async () => {
  const { page } = await open(browser, `${url}/#attest`);
  writeFileSync(join(folder, "error.txt"), "an error");
  await page.locator("#key-file").setInputFiles(join(folder, "press.key"));
  await page.locator("#own-key code").first().waitFor();
  await dropPaths(page, [join(folder, "error.txt")]);
  const attest = () => page.getByRole("button", { name: "Attest 1 file" }).click();
  await attest();
  await expectVerdict(page, "good");

  await goTo(page, "Check");
  await drop(page, [["error.txt", "an error"]]);
  await page.getByText("Withdraw your 1 statement").click();
  await page.getByLabel("Reason").fill("Wrong date");
  await page.getByRole("button", { name: "Withdraw for good" }).click();
  await page.locator("#found .withdrawn").getByText("Wrong date").waitFor();
  await goTo(page, "Attest");
  await dropPaths(page, [join(folder, "error.txt")]);
  const [question] = await Promise.all([answer(page, true), attest()]);
  assert.match(question, /withdrawn.*Wrong date.*Vouch for it again/);
  await page.locator("#attested-result .good").first().waitFor();
});

test("plain HTTP brings a warning, except from this machine", async () => {
  for (const path of ["/", "/verify.html"]) {
    for (const host of ["127.0.0.1", "node.test"]) {
      const { page } = await open(browser, url.replace("127.0.0.1", host) + path);
      assert.equal(await page.getByText("came over plain HTTP").isVisible(), host === "node.test");
    }
  }
});

test("only the file that was chosen last can be attested, once it is read", async () => {
  const { page, surprises } = await open(browser, `${url}/#attest`);
  await page.getByLabel("Your name").fill("ana.example");
  await page.getByRole("button", { name: "Make a key" }).click();
  const [field, preview] = [page.locator("#attested"), page.locator("#preview")];
  await field.setInputFiles(file("small.txt", "small"));
  await preview.waitFor();
  const film = join(folder, "film.mp4");
  writeFileSync(film, "");
  truncateSync(film, 3 * 1024 ** 3);
  await field.setInputFiles(film);
  await page.locator("#attested-busy").waitFor();
  assert.ok(await preview.isHidden());
  await field.setInputFiles(file("small.txt", "small"));
  await preview.waitFor();
  assert.ok(await page.locator("#attested-busy").isHidden());
  assert.deepEqual(surprises, []);
});

test("a node that is silent is told from one that is well", async () => {
  const { page } = await open(browser, `${url}/#node`);
  await page.locator("#status").getByText("Entries").waitFor();
  await page.clock.install();
  await page.reload();
  await page.locator("#status").getByText("Entries").waitFor();
  await page.route("**/status", () => {});
  // The next round, and the page's patience.
  for (let tries = 0; tries < 60 && (await page.locator("#lost").isHidden()); tries += 1) await page.clock.runFor(1000);
  await page.getByText("The node doesn't answer").waitFor();
});

test("the page works where the browser keeps nothing, or a damaged key", async () => {
  const blocked = () =>
    Object.defineProperty(window, "localStorage", {
      get() {
        throw new DOMException("denied", "SecurityError");
      },
    });
  for (const [prepare, told] of [
    [blocked, "Closing this page would lose it"],
    [() => localStorage.getItem("jurat-key") ?? localStorage.setItem("jurat-key", "damaged"), "not an attestor's key file"],
  ]) {
    const context = await browser.newContext();
    await context.addInitScript(prepare);
    const { page, surprises } = await open(context, `${url}/#entries`);
    await page.locator("#latest").getByText("press.example", { exact: true }).first().waitFor();
    await goTo(page, "Attest");
    if (prepare !== blocked) await page.getByText(told).waitFor();
    await page.getByLabel("Your name").fill("ana.example");
    await page.getByRole("button", { name: "Make a key" }).click();
    if (prepare === blocked) await page.getByText(told).waitFor();
    await page.locator("#own-key").getByText("ana.example+").waitFor();
    assert.deepEqual(surprises, []);
    await context.close();
  }
});

test("the keyboard alone is enough to attest a file", async () => {
  const { page, surprises } = await open(browser, `${url}/#attest`);
  const press = (key) => page.keyboard.press(key);
  const focused = () => page.evaluate(() => document.activeElement.id);
  await page.getByLabel("Your name").focus();
  await page.keyboard.type("kim.example");
  await press("Enter");
  await page.locator("#own-key").getByText("kim.example+").waitFor();
  assert.equal(await focused(), "new-passphrase");
  for (const id of ["repeated-passphrase", "protect-key", "forget-key", "enrol", "attested"]) {
    await press("Tab");
    assert.equal(await focused(), id);
  }
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), press("Space")]);
  await chooser.setFiles(file("typed.txt", "attested by keys"));
  await page.locator("#preview").waitFor();
  for (let stops = 0; stops < 6; stops += 1) await press("Tab");
  assert.equal(await focused(), "submit");
  await press("Enter");
  await page.locator("#attested-result").getByText("Signed by your key kim.example").waitFor();
  await page.waitForFunction(() => document.activeElement.download === "typed.txt.jurat");
  assert.deepEqual(surprises, []);
});

test("a key is kept only under its passphrase, and forgotten only after a question", async () => {
  const { page, surprises } = await open(browser, `${url}/#attest`);
  const stored = () => page.evaluate(() => localStorage.getItem("jurat-key"));
  const press = (name) => page.getByRole("button", { name }).click();
  await page.getByLabel("Your name").fill("Ana Ruiz");
  await press("Make a key");
  const vkey = await page.locator("#own-key").getByText("Ana_Ruiz+").innerText();
  await Promise.all([page.waitForEvent("dialog"), press("Forget the key")]);
  assert.match(surprises.pop(), /never saved/);
  assert.equal(await stored(), null);

  const passphrase = "ein längerer Satz";
  await page.getByLabel("New passphrase").fill(passphrase);
  await press("Protect and save");
  await page.getByText("The two passphrases differ").waitFor();
  for (const label of ["New passphrase", "Repeat it"]) await page.getByLabel(label).fill(passphrase);
  await save(page.getByRole("button", { name: "Protect and save" }), join(folder, "ana.key"));
  assert.match(await stored(), /^JURAT\+SEALED\+/);
  await page.getByText("Safari forgets a stored key after a week").waitFor();
  chmodSync(join(folder, "ana.key"), 0o600);
  writeFileSync(join(folder, "passphrase"), passphrase, { mode: 0o600 });
  writeFileSync(join(folder, "sealed.txt"), "signed with the browser's key");
  jurat("attest", "sealed.txt", "--key", "ana.key", "--passphrase-file", "passphrase", "--node", url);
  jurat("verify", "sealed.txt", "--policy", "log/policy", "--attestor", vkey);

  await page.reload();
  for (const [typed, shown] of [["a guess", "the passphrase is wrong"], [passphrase, vkey]]) {
    await page.getByLabel("Passphrase", { exact: true }).fill(typed);
    await press("Unlock");
    await page.locator("#key").getByText(shown).waitFor();
  }
  page.removeAllListeners("dialog");
  page.once("dialog", (dialog) => dialog.accept());
  await press("Forget the key");
  await page.getByRole("button", { name: "Make a key" }).waitFor();
  assert.equal(await stored(), null);
  assert.deepEqual(surprises, []);
});

test("a key that the browser has without a passphrase still opens, with a warning", async () => {
  const { page } = await open(browser, `${url}/#attest`);
  await page.evaluate((text) => localStorage.setItem("jurat-key", text), readFileSync(join(folder, "press.key"), "utf8"));
  await page.reload();
  await page.locator("#own-key").getByText("press.example+").waitFor();
  await page.getByText("keeps the key without a passphrase").waitFor();
});

test("bulletins of a topic appear as they are posted", async () => {
  const post = (text) => jurat("topic", "post", "weather", "--text", text, "--node", url);
  post("snow above <b>2000</b> m");
  const { page, surprises } = await open(browser, `${url}/#topics`);
  await page.getByRole("button", { name: "(1)" }).click();
  await page.locator("#bulletins").getByText("snow above <b>2000</b> m", { exact: true }).waitFor();
  await page.getByLabel("Topic", { exact: true }).fill("weather");
  await page.getByRole("button", { name: "Read" }).click();
  post("rain below");
  await page.locator("#bulletins li").first().getByText("rain below").waitFor();
  await page.getByRole("button", { name: "weather (2)" }).waitFor();
  await picture(page, "node-topics");
  assert.deepEqual(surprises, []);
});

test("a busy topic begins with its newest bulletin", async () => {
  const post = (text) => JSON.parse(jurat("topic", "post", "news", "--text", text, "--node", url, "--json"));
  const { time } = Array.from({ length: 100 }, (_, at) => post(`post ${at}`)).pop();
  // Bulletins of the same second have no order.
  while (Date.now() < Date.parse(time) + 1000) await new Promise((resolve) => setTimeout(resolve, 100));
  post("the correction");

  const { page } = await open(browser, `${url}/#topics`);
  await page.getByRole("button", { name: "(101)" }).click();
  assert.match(await page.locator("#bulletins li").first().innerText(), /the correction/);
  await page.getByText("Only the newest bulletins are shown").waitFor();
});

/** A log of one entry, as a web server has it. */
function writeLog(name, key, entry) {
  const leaf = hash([0], utf8(entry));
  const text = `${key.name}\n1\n${Buffer.from(leaf).toString("base64")}\n`;
  const id = Buffer.from(key.vkey.split("+")[1], "hex");
  const signature = Buffer.concat([id, key.sign(utf8(text))]).toString("base64");
  const files = {
    "tile/0/000.p/1": leaf,
    "tile/entries/000.p/1": concat([0, entry.length], utf8(entry)),
    checkpoint: `${text}\n\u2014 ${key.name} ${signature}\n`,
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name, path)), { recursive: true });
    writeFileSync(join(folder, name, path), content);
  }
}

test("a log that has forked is an alarm that nobody overlooks", async () => {
  const key = generateKey("log.example/forked");
  writeLog("one", key, "one history");
  writeLog("other", key, "another history");
  writeFileSync(join(folder, "forked.policy"), `log ${key.vkey}\nquorum none\n`);
  const { page, surprises } = await open(browser, url);
  jurat("mirror", "add", "log", "one", "other", "--policy", "forked.policy");
  await page.getByRole("alert").getByText("log.example/forked has forked").waitFor();
  await picture(page, "node-alarm");
  assert.deepEqual(surprises, []);
});
