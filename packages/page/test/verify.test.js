// The page that checks a document, as its readers use it.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { closePages, drop, expectVerdict, launch, open, picture } from "./browser.js";

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const { files, receipts, policies } = JSON.parse(read("../../receipts/sources.json"));
const PAGE = read("../../../crates/pages/assets/verify.html");

let browser;
let folder;
before(async () => {
  browser = await launch();
  folder = mkdtempSync(join(tmpdir(), "jurat-page-"));
});
afterEach(() => closePages(browser));
after(async () => {
  await browser.close();
  rmSync(folder, { recursive: true });
});

/** The page from a disk, with or without a policy of its own. */
function place(policy = "") {
  const path = join(folder, policy ? "council.html" : "verify.html");
  const meta = '<meta name="jurat-policy" content="';
  writeFileSync(path, PAGE.replace(meta, meta + Buffer.from(policy).toString("base64")));
  return pathToFileURL(path).href;
}

const text = (page, selector) => page.locator(selector).innerText();
const REPORT = ["report.txt", files.one];
const RECEIPT = ["report.txt.jurat", receipts.one];
const POLICY = ["council.policy", policies.council];

test("three files are dropped, and the verdict names who stands behind the first", async () => {
  const { page, surprises } = await open(browser, place());
  await picture(page, "verify-empty");
  await drop(page, [POLICY, RECEIPT, REPORT]);
  await page.getByText("is unchanged since").waitFor();
  await picture(page, "verify-unknown");
  await page.locator("#verdict").getByText("Details").click();
  const verdict = await text(page, "#verdict");
  for (const part of ["report.txt", "lab-board.example", "node-1, node-2, node-3 and node-4", "entry 412 of 413"]) {
    assert.ok(verdict.includes(part), `${part} in ${verdict}`);
  }
  assert.deepEqual(surprises, []);
});

test("files are chosen one after the other with the keyboard", async () => {
  const { page, surprises } = await open(browser, place());
  for (const [name, content] of [REPORT, RECEIPT, POLICY]) {
    await page.keyboard.press("Tab");
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), page.keyboard.press("Space")]);
    await chooser.setFiles({ name, mimeType: "", buffer: Buffer.from(content) });
  }
  await page.getByText("is unchanged since").waitFor();
  assert.deepEqual(surprises, []);
});

test("a changed document, a forged receipt and an unreadable one are told apart", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const cases = [
    [["report.txt", `${files.one} `], RECEIPT, "This is not the file that was signed", "verify-changed"],
    [REPORT, ["report.txt.jurat", receipts.one.replace("index 412", "index 411")], "The receipt is not genuine", "verify-forged"],
    [REPORT, ["report.txt.jurat", receipts.one.slice(0, 500)], "The receipt can't be read", "verify-unreadable"],
  ];
  for (const [document, receipt, title, name] of cases) {
    await drop(page, [document, receipt]);
    await page.getByText(title).waitFor();
    await picture(page, name);
  }
  assert.deepEqual(surprises, []);
});

test("a document that was changed and chosen again is checked again", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const path = join(folder, "report.txt");
  const choose = async () => {
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), page.getByLabel("Choose files").click()]);
    await chooser.setFiles(path);
  };
  await drop(page, [RECEIPT]);
  writeFileSync(path, files.one);
  await choose();
  await page.getByText("is unchanged since").waitFor();
  writeFileSync(path, `${files.one} `);
  await choose();
  await page.getByText("This is not the file that was signed").waitFor();
  assert.deepEqual(surprises, []);
});

test("a policy saved in UTF-16 is recognised when it is dropped", async () => {
  const { page, surprises } = await open(browser, place());
  const saved = new Uint8Array(Buffer.from(`\ufeff${policies.council}`.replaceAll("\n", "\r\n"), "utf16le"));
  await drop(page, [["council.policy", saved], RECEIPT, REPORT]);
  await page.getByText("is unchanged since").waitFor();
  assert.deepEqual(surprises, []);
});

test("each of many files gets a line, and a long list says how much of it is shown", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const others = Array.from({ length: 210 }, (_, at) => [`${at}.txt`, `${at}`]);
  await drop(page, [...others, ["copy.txt", files.one], ["report.txt", "changed"], RECEIPT]);
  await expectVerdict(page, "bad", /1 of 212 files changed/, /1 signed by an unknown key · 210 not confirmed/);
  await page.getByRole("button", { name: "200 of 212 are shown" }).click();
  assert.equal(await page.locator(".row").count(), 212);
  await page.locator(".row.unsure > summary").click();
  await page.getByText("copy.txt is unchanged since").waitFor();
  assert.match(await text(page, ".row.unsure > summary"), /Signed by an unknown key/);
  assert.deepEqual(surprises, []);
});

test("a receipt from an earlier check says nothing against the next file", async () => {
  const { page } = await open(browser, place(policies.council));
  await drop(page, [REPORT, RECEIPT]);
  await expectVerdict(page, "unsure");
  await drop(page, [["other.txt", "other"]]);
  await expectVerdict(page, "unchecked", /No receipt for this file/);
});

test("a film in the receipt's place is no receipt, and is not read whole", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const film = join(folder, "long.mp4");
  writeFileSync(film, "");
  truncateSync(film, 5 * 1024 ** 3);
  await drop(page, [REPORT]);
  await page.getByLabel("Add receipts").setInputFiles(film);
  await page.getByText("The receipt can't be read").waitFor();
  assert.deepEqual(surprises, []);
});

test("files that the browser puts in again after 'back' are checked", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const names = ["report.txt", "report.txt.jurat"].map((name) => join(folder, name));
  [files.one, receipts.one].forEach((content, at) => writeFileSync(names[at], content));
  await page.getByLabel("Choose files").setInputFiles(names[0]);
  await page.getByLabel("Add receipts").setInputFiles(names[1]);
  await page.getByText("is unchanged since").waitFor();
  await page.goto("about:blank");
  await page.goBack();
  await page.getByText("is unchanged since").waitFor();
  assert.deepEqual(surprises, []);
});

test("a browser from 2021 is enough", async () => {
  const context = await browser.newContext();
  await context.addInitScript(() => {
    for (const { prototype } of [Array, String, Uint8Array]) delete prototype.at;
    delete Object.getPrototypeOf(Uint8Array.prototype).at;
    delete AbortSignal.prototype.throwIfAborted;
    delete AbortSignal.timeout;
    delete Object.hasOwn;
  });
  const { page, surprises } = await open(context, place(policies.council));
  await drop(page, [REPORT, RECEIPT]);
  await page.getByText("is unchanged since").waitFor();
  assert.deepEqual(surprises, []);
  await context.close();
});

test("markup in a file's name stays text, and what would turn it around is shown", async () => {
  const { page, surprises } = await open(browser, place(policies.council));
  const name = "<img src=x onerror=alert(1)><script>alert(2)</script>";
  await drop(page, [[`${name}\u202efdp.exe`, files.one], RECEIPT]);
  await page.getByText("is unchanged since").waitFor();
  assert.ok((await text(page, "#verdict")).includes(`${name}\\u{202e}fdp.exe`));
  assert.equal(await page.locator("#verdict img, #verdict script").count(), 0);
  assert.deepEqual(surprises, []);
});

test("a page with its own policy takes no other", async () => {
  const { page } = await open(browser, place(policies.example));
  assert.match(await page.locator("#trusted").textContent(), /kept by node-1, node-2.*At least 3 of them/);
  await drop(page, [POLICY, REPORT, RECEIPT]);
  await page.getByText("This page doesn't know this record").waitFor();
  await picture(page, "verify-other-policy");
});

test("on a narrow screen in the dark nothing is cut off", async () => {
  const options = { viewport: { width: 320, height: 640 }, colorScheme: "dark" };
  const { page } = await open(browser, place(policies.council), options);
  await drop(page, [REPORT, RECEIPT]);
  await page.getByText("is unchanged since").waitFor();
  const width = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(width <= 320, `${width} pixels`);
  await picture(page, "verify-narrow-dark");
});

test("a large file is read in pieces, with progress", async () => {
  const { page } = await open(browser, place(policies.council));
  const large = join(folder, "film.mp4");
  writeFileSync(large, Buffer.alloc(100 * 1024 * 1024));
  await page.getByLabel("Add receipts").setInputFiles({ name: "film.mp4.jurat", mimeType: "", buffer: Buffer.from(receipts.one) });
  await page.getByLabel("Choose files").setInputFiles(large);
  await page.getByText("of 100 MiB").waitFor();
  await page.getByText("This is not the file that was signed").waitFor();
});

test("a history and a policy with a witness count together, brought along or built in", async () => {
  const council = JSON.parse(read("../../receipts/changed-council.json"));
  const { parts, lines, date, policies: samples } = JSON.parse(read("../../receipts/witnessed.json"));
  const history = JSON.stringify(council.history);
  const witnesses = samples[0].text.replace(/\{\w+\}/g, (part) => parts[part]);
  const settings = Buffer.from(JSON.stringify({ history, witnesses })).toString("base64");
  const built = join(folder, "witnessed.html");
  const meta = '<meta name="jurat-policy"';
  writeFileSync(built, PAGE.replace(meta, `<meta name="jurat-page" content="${settings}">${meta}`));

  const brought = [
    ["both.policy", witnesses],
    ["council.json", history],
  ];
  const file = "epoch 3\n";
  for (const [address, anchors] of [
    [place(), brought],
    [pathToFileURL(built).href, []],
  ]) {
    const { page } = await open(browser, address);
    await drop(page, [...anchors, ["late.txt", file], ["late.txt.jurat", council.receipts[file]]]);
    await page.getByText("your witnesses have given").waitFor({ state: "attached" });
    await drop(page, [
      ["late.txt", file],
      ["late.txt.jurat", council.receipts[file] + lines[file]],
    ]);
    await page.getByText("is unchanged since").waitFor();
    const witnessed = page.getByText(`The outside witness ${date.name}`).locator("time");
    assert.equal(await witnessed.getAttribute("datetime"), date.time);
    assert.equal(await page.getByText("One keeper alone").count(), 0);
  }
});
