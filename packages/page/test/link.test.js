// A newspaper's site, whose links open verdicts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { after, afterEach, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { subjectOf, topics } from "../../js/src/records.js";
import { parseVkey } from "../../js/src/vkey.js";
import { expectDetails, expectVerdict, launch, open, picture, tellLies } from "./browser.js";
import { Council, inProject } from "./council.js";

const LANGUAGES = ["en", "es", "fr", "de", "ar"];
const PINNED = "--attestor 'The Paper, photo desk=desk.pub'";
const PHONE = { width: 375, height: 667 };
const CAPTION = "Falcon 9 on the pad at Cape Canaveral, before the launch of DSCOVR.";

const council = new Council();
const servers = [];
/** The requests that the three servers got. */
const served = [];
let browser, page, photo, site, images, elsewhere;
/** The site's own content security policy, if it is not the one that the program printed. */
let sitePolicy;

/** Serves the council's folder, and returns the origin. */
async function serve() {
  const server = createServer(({ url, headers }, response) => {
    const { pathname, searchParams, origin } = new URL(url, `http://${headers.host}`);
    const path = decodeURIComponent(pathname);
    served.push({ origin, path, cookie: headers.cookie });
    response.setHeader("access-control-allow-origin", "*").setHeader("set-cookie", "subscriber=1");
    if (path === "/verify.html") response.setHeader("content-security-policy", sitePolicy ?? council.header);
    if (path === "/moved") response.writeHead(302, { location: searchParams.get("to") }).end();
    else if (path === "/film") response.writeHead(200, { "content-length": 2 ** 30 }).write("a beginning");
    else if (searchParams.has("width") && path.endsWith(".jpg")) response.end(photo);
    else if (path === "/council.json.jurat") response.writeHead(503).end();
    else if (existsSync(council.path(path))) response.end(council.read(path));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  servers.push(server);
  return `http://127.0.0.1:${server.address().port}`;
}

const writePhoto = (path, mark = path) => council.write(path, Buffer.concat([photo, Buffer.from(mark)]));

function publish(path, key = "desk") {
  writePhoto(path);
  council.submit(`attest '${path}' --key ${key}.key --predicate '{"caption":"${CAPTION}"}'`);
}

const dispute = (path, key, finding) =>
  council.submit(`attest ${path} --key ${key}.key --finding '${finding}' -o '${finding}.jurat'`);

const follow = (link) => page.goto(`${site}/verify.html?${new URLSearchParams(link)}`);

const buildPage = (options = "") => council.page(`${PINNED} --lookup ${council.url} --files-from ${images} ${options}`);

/** Returns the text that a reader can see without opening "Details", leaving out other people's words. */
const ownWords = () =>
  page.evaluate(() => {
    const main = document.querySelector("main").cloneNode(true);
    for (const other of main.querySelectorAll(".technical, bdi, .lines, code, time, #languages")) other.remove();
    return main.textContent;
  });

async function expectOnFirstScreen(...selectors) {
  await page.locator(".picture img").evaluate((image) => image.decode());
  assert.deepEqual(await page.evaluate(() => [scrollY, document.documentElement.scrollWidth]), [0, PHONE.width]);
  for (const selector of selectors) {
    const { y, height } = await page.locator(`.verdict ${selector}`).first().boundingBox();
    assert.ok(y >= 0 && y + height <= PHONE.height, `${selector} ends at ${y + height}`);
  }
}

before(async () => {
  await council.start();
  [site, images, elsewhere] = await Promise.all([serve(), serve(), serve()]);
  for (const key of ["desk", "namesake"]) council.makeKey(key, "paper.example/desk");
  buildPage();
  browser = await launch();
  ({ page } = await open(browser, `${site}/verify.html`, { viewport: PHONE, deviceScaleFactor: 2 }));

  // Screenshots for people can show a real photo. The default is tall, which leaves the least room.
  photo = process.env.JURAT_PHOTO ? readFileSync(process.env.JURAT_PHOTO) : await page.screenshot({ type: "jpeg" });
  for (const folder of ["real", "disputed", "withdrawn", "changed", "objected"]) publish(`${folder}/launch.jpg`);
  publish("namesake/launch.jpg", "namesake");
  writePhoto("changed/launch.jpg", "retouched");
  council.submit(`attest disputed/launch.jpg --key desk.key --finding 'Not from this week' -o finding`);
  council.submit("withdraw withdrawn/launch.jpg --reason 'We published it with the wrong date.' --key desk.key");

  for (const key of ["checker", "heckler", "forger"]) council.makeKey(key, `${key}.example`);
  council.submit("federation add-attestors checker.pub --as fed:archive --key council/archive --key checker.key");
  // Anyone can register a federation under a member's name.
  council.submit("federation register fed:archives --name archive --admin forger.pub --key forger.key");
  council.submit("federation add-attestors heckler.pub --as fed:archives --key forger.key --key heckler.key");
  dispute("objected/launch.jpg", "heckler", "Staged");
  dispute("objected/launch.jpg", "checker", "Taken in 2015, not this week.");
});

afterEach(() => {
  sitePolicy = undefined;
  return page.unrouteAll();
});
after(async () => {
  await browser?.close();
  for (const server of servers) server.close().closeAllConnections();
  await council.remove();
});

for (const [folder, tone, ...words] of [
  ["real", "good", /Signed by The Paper, photo desk/, RegExp(CAPTION), /Not withdrawn as of/],
  ["disputed", "disputed", /Disputed by The Paper/, /Not from this week/],
  ["withdrawn", "withdrawn", /with the wrong date/],
  ["namesake", "unsure", /not the key that this page knows/],
  ["changed", "bad", /not the file that was signed/],
]) {
  test(`a link shows its verdict on a phone's first screen: ${folder}`, async () => {
    await follow({ file: `${folder}/launch.jpg` });
    assert.doesNotMatch(await expectVerdict(page, tone, ...words), /fed:|seat|digest|manifest/i);
    await expectOnFirstScreen("h2", "img", ".meaning", ...(tone === "bad" ? [] : ["time", ".statement"]));
    assert.equal(await page.locator(".picture strong").count(), tone === "good" ? 0 : 1);
    assert.equal(served.filter(({ path }) => path === `/${folder}/launch.jpg`).length, 1);
    await picture(page, `link-${folder}`, false);
  });
}

test("one tap says who keeps the log, and what the verdict means", async () => {
  await follow({ file: "real/launch.jpg" });
  await page.getByText("What does this mean?").click();
  const words =
    /signed exactly this file.*No verdict here proves.*kept by paper, archive, university and lab. At least 3/s;
  assert.match(await page.locator(".meaning").innerText(), words);
  await expectOnFirstScreen(".meaning");
});

test("a member's finding is on the first screen in every language, and the outcome stays", async () => {
  for (const lang of LANGUAGES) {
    await follow({ file: "objected/launch.jpg", lang });
    await expectVerdict(page, "good");
    assert.equal(await page.locator("[data-outcome]").getAttribute("data-outcome"), "trusted");
    assert.match(await page.locator(".objection").innerText(), /^[^\n]*archive[^\n(]*\nTaken in 2015, not this week.$/);
    await expectOnFirstScreen("h2", ".objection", ".meaning", "img", ".picture .disputed");
    await picture(page, `link-objected-${lang}`, false);
  }
  // A text outside the tables would show among the Arabic ones.
  assert.deepEqual((await ownWords()).replaceAll(".jurat", "").match(/[a-z]+/gi), null);
});

test("a member's finding is named if it is the only statement or among many files, until it is withdrawn", async () => {
  const file = "unsigned.jpg";
  writePhoto(file);
  dispute(file, "checker", "Generated");
  await follow({ file });
  assert.doesNotMatch(await expectVerdict(page, "unsure", /Disputed by archive/, /Generated/), /unknown key/);

  await page.getByLabel("Choose files").setInputFiles([file, "real/launch.jpg"].map(council.path));
  await page.locator("#ask").click();
  await expectVerdict(page, "unsure", /1 file is disputed by archive/);

  council.submit("withdraw Generated.jurat --reason Mistaken --key checker.key");
  await follow({ file });
  assert.doesNotMatch(await expectVerdict(page, "unsure", /was withdrawn/), /Disputed by/);
});

test("strangers' findings don't push a member's out", async () => {
  const file = "buried.jpg";
  publish(file);
  // The page shows only ten statements by strangers.
  for (let at = 0; at < 10; at += 1) dispute(file, "heckler", `Heckle-${at}`);
  dispute(file, "checker", "Cropped");
  await follow({ file });
  assert.doesNotMatch(await expectVerdict(page, "good", /Disputed by archive\s+Cropped/), /Heckle/);
});

test("a source that hides whose finding it is doesn't pass unnoticed", async () => {
  const key = parseVkey(String(council.read("checker.pub"))).key;
  await tellLies(page, [RegExp(subjectOf(topics.key(key))), () => 404]);
  await follow({ file: "objected/launch.jpg" });
  await expectVerdict(page, "good", /did not prove that none of its organisations disputes/);
});

test("a caption keeps its direction marks, and an empty one gets no heading", async () => {
  for (const [file, caption] of Object.entries({ "marked.jpg": "صاروخ\u200f Falcon 9\u200e!", "blank.jpg": " " })) {
    writePhoto(file);
    council.submit(`attest ${file} --key desk.key --predicate '{"caption":"${caption}"}'`);
    await follow({ file });
    const text = await expectVerdict(page, "good", RegExp(caption));
    assert.equal(text.includes("The signer's words"), file === "marked.jpg");
  }
});

test("a link that is encoded as the manual says works for any name", async () => {
  const name = "a+b & c#1 100%?.jpg";
  publish(name);
  await page.goto(`${site}/verify.html?file=${encodeURIComponent(`/${encodeURIComponent(name)}`)}`);
  assert.ok((await expectVerdict(page, "good")).includes(`${name} is unchanged`));
});

test("a site's policy that blocks the page, or its requests, gets the blame", async () => {
  sitePolicy = "default-src 'self'";
  await follow({ file: "real/launch.jpg" });
  const text = await page.locator("body").innerText();
  assert.match(text, /This site's security settings.*Los ajustes de seguridad/s);
  assert.doesNotMatch(text, /browser/);

  sitePolicy = "default-src 'self' 'unsafe-inline' blob:";
  await follow({ file: "withdrawn/launch.jpg" });
  await page.getByText("security settings keep the page from asking the log").waitFor();
  await expectVerdict(page, "unchecked");
});

test("the signer's newest standing caption is on the first screen, and replaces the others", async () => {
  const file = "corrected.jpg";
  publish(file);
  for (const [day, key] of Object.entries({ Monday: "desk", Tuesday: "desk", Friday: "desk", Never: "namesake" })) {
    council.submit(`attest ${file} --key ${key}.key --caption ${day} -o ${day}.jurat`);
  }
  council.submit("withdraw Friday.jurat --reason Mistaken --key desk.key");
  await follow({ file });
  await expectVerdict(page, "good");
  const verdict = page.locator(".verdict").first();
  assert.match(await verdict.locator(".statement").first().innerText(), /Corrected.*Tuesday/s);
  assert.deepEqual(await verdict.locator(".replaced dd").allInnerTexts(), ["Monday", CAPTION]);
  await expectOnFirstScreen("h2", "img", ".statement time", ".statement");
  await picture(page, "link-corrected", false);
});

test("a withdrawn photo from the disk sends nothing, and its headline says so beside the button", async () => {
  await follow({});
  const requests = [];
  page.on("request", (request) => request.url().startsWith("http") && requests.push(request.url()));
  await page
    .getByLabel("Choose files")
    .setInputFiles(["withdrawn/launch.jpg", "withdrawn/launch.jpg.jurat"].map(council.path));
  assert.match(await page.locator(".verdict header").innerText(), /The log wasn't asked/);
  await expectOnFirstScreen("header #ask", "img", "time", ".statement");
  assert.deepEqual(requests, []);
  await picture(page, "link-unasked", false);

  await page.locator("#ask").click();
  await expectVerdict(page, "withdrawn");
});

test("a link gives no green while the log is out of reach", async () => {
  await page.route(`${council.url}/**`, (route) => route.abort());
  await follow({ file: "withdrawn/launch.jpg" });
  const text = await expectVerdict(
    page,
    "unchecked",
    /The log can't be reached/,
    /Signed by The Paper, photo desk; not confirmed/,
  );
  assert.equal(text.match(/can't be reached/g).length, 1);
  assert.doesNotMatch(text, /check its URL|doesn't say|gave no proof/);
  await expectDetails(page, /can't be reached/);
  await picture(page, "link-log-down");
  await page.unrouteAll();
  await page.getByRole("button", { name: "Ask again" }).click();
  await expectVerdict(page, "withdrawn");
});

test("files come only from the page's origin and the named ones, without cookies", async () => {
  await follow({ file: `${images}/real/launch.jpg` });
  await expectVerdict(page, "good");

  const foreign = `${elsewhere}/real/launch.jpg`;
  const files = [foreign, `moved?to=${foreign}`, `moved?to=${council.url}/checkpoint`, "data:,text"];
  for (const link of [...files.map((file) => ({ file })), { file: "real/launch.jpg", receipt: `${foreign}.jurat` }]) {
    await follow(link);
    await expectVerdict(page, "unchecked", /Nothing was checked/);
  }
  assert.deepEqual(
    served.filter(({ origin, path, cookie }) => origin === elsewhere || (cookie && path.includes(".jpg"))),
    [],
  );
});

test("a missing or huge file is not checked", async () => {
  for (const [file, words] of Object.entries({ "gone.jpg": /error 404/, film: /more than 256 MiB/ })) {
    await follow({ file });
    await expectVerdict(page, "unchecked", words);
  }
});

test("a drawing is checked but not shown, whatever its name", async () => {
  council.write("drawing.png", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>');
  council.submit("attest drawing.png --key desk.key");
  await follow({ file: "drawing.png" });
  await expectVerdict(page, "good");
  assert.equal(await page.locator("img, svg").count(), 0);
});

test("the log supplies a missing receipt, and another photo's receipt doesn't refute a genuine one", async () => {
  const file = "späte fotos/launch.jpg";
  publish(file);
  council.write(`${file}.jurat`, "<!doctype html>Not found");
  await follow({ file });
  await expectVerdict(page, "good");

  rmSync(council.path(`${file}.jurat`));
  await follow({ file, receipt: "real/launch.jpg.jurat" });
  await expectVerdict(page, "good");
  await page.getByText("The link's receipt was not used").waitFor();
});

test("a query that resizes a photo doesn't get it called changed", async () => {
  await follow({ file: "real/launch.jpg?width=800" });
  await expectVerdict(page, "unchecked", /resized copy is another file/);
});

test("a receipt that fails to load is told from a missing one", async () => {
  await follow({ file: "council.json" });
  await page.getByText(/receipt beside the file can't be loaded.*503/).waitFor();
});

test("a link's receipt counts beside one of another log", async () => {
  const { files, receipts } = JSON.parse(readFileSync(inProject("packages/receipts/sources.json")));
  council.write("report.txt", files.one);
  council.submit("attest report.txt --key desk.key -o report.txt.abcdef01.jurat");
  council.write("report.txt.jurat", receipts.one);
  await follow({ file: "report.txt", receipt: "report.txt.abcdef01.jurat" });
  await expectVerdict(page, "good");
});

test("the log decides if a link finds only another log's receipt", async (context) => {
  const other = new Council();
  context.after(() => other.remove());
  await other.startSolo("log.example/other");
  const [file, unlogged] = ["moved.jpg", "unlogged.jpg"];
  for (const name of [file, unlogged]) {
    writePhoto(name);
    council.run(`attest ${name} --key desk.key --node ${other.url}`);
  }
  council.submit(`attest ${file} --key desk.key -o ${file}.abcdef01.jurat`);
  await follow({ file });
  await expectVerdict(page, "good", /Signed by The Paper/, /from another log/);
  await follow({ file: unlogged });
  await expectVerdict(page, "bad", /doesn't know this record/);

  council.submit(`withdraw ${file}.abcdef01.jurat --reason Mistaken --key desk.key`);
  await page.route(`${council.url}/**`, (route) => route.abort());
  await follow({ file });
  await expectVerdict(page, "unchecked");
  await page.unrouteAll();
  await page.getByRole("button", { name: "Ask again" }).click();
  await expectVerdict(page, "withdrawn");

  // The log vouches for this content, but the receipt shows that it has replaced another photo.
  council.write(file, council.read("real/launch.jpg"));
  await follow({ file });
  await expectVerdict(page, "bad", /not the file that was signed/);
});

test("a page on a disk says that links need a web server", async () => {
  await page.goto(`${pathToFileURL(council.path("verify.html"))}?file=real/launch.jpg`);
  await expectVerdict(page, "unchecked", /Links need a web server/);
});

test("a link names the receipt of a folder, or one that is kept elsewhere", async () => {
  for (const name of ["a", "b"]) writePhoto(`gallery/${name}.jpg`);
  council.submit("attest --manifest gallery --key desk.key");
  await follow({ file: "gallery/b.jpg", receipt: "gallery.jurat.json.jurat" });
  await expectVerdict(page, "good", /list of 2 files/);

  publish("apart.jpg");
  renameSync(council.path("apart.jpg.jurat"), council.path("17"));
  council.page("--attestor desk.pub");
  await follow({ file: "apart.jpg", receipt: "17" });
  await expectVerdict(page, "good", /The log wasn't asked/);
});

test("links work while members are stopped or hang", async () => {
  buildPage(
    council.urls
      .slice(1)
      .map((url) => `--lookup ${url}`)
      .join(" "),
  );
  const [stopped, hanging] = council.nodes;
  stopped.kill("SIGKILL");
  await once(stopped, "exit");
  await follow({ file: "objected/launch.jpg" });
  await expectVerdict(page, "good", /Disputed by archive/);

  hanging.kill("SIGSTOP");
  await follow({ file: "withdrawn/launch.jpg" });
  await expectVerdict(page, "withdrawn", /with the wrong date/);
});
