// Finding the signed photo behind a copy, and attesting a photo in a node's page.

import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, existsSync } from "node:fs";
import { createServer } from "node:http";
import { after, afterEach, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { crc32, deflateSync } from "node:zlib";
import { digest } from "jurat";
import { hex } from "../../js/src/bytes.js";
import { photoIn } from "../../js/src/photo.js";
import { readReceipt } from "../../js/src/receipt.js";
import { subjectOf, topics } from "../../js/src/records.js";
import { parseAttestation } from "../../js/src/statement.js";
import { parseVkey } from "../../js/src/vkey.js";
import { countWords, expectVerdict, goTo, launch, open, picture, save, tellLies } from "./browser.js";
import { Council } from "./council.js";
import { crop, draw, paint, paste, png, turn } from "./drawing.js";

const PINNED = "--attestor 'The Paper=desk.pub' --attestor 'The Agency=agency.pub'";
const PHONE = { width: 360, height: 640 };
const CROP = { left: 0.1, top: 0.05, right: 0.95, bottom: 0.95 };
const EDIT = { left: 0.1, top: 0.1, right: 0.25, bottom: 0.25 };
const LISTS = /api\/v1\/photos\?/;
/** The seeds of the drawn photos. */
const [HARBOUR, PARADE, ABROAD, UNSIGNED, NEW, REDONE] = [1, 2, 3, 4, 5, 6];

const council = new Council();
const servers = [];
const served = [];
let browser, page, surprises, site, images, elsewhere, onDisk;
/** What the image server does in place of sending that photo. */
let answerForHarbour;

/** Serves the council's folder, and returns the origin. */
async function serve() {
  const server = createServer(({ url, headers }, response) => {
    const { pathname } = new URL(url, "http://site");
    served.push(`http://${headers.host}${pathname}`);
    response.setHeader("access-control-allow-origin", "*");
    if (pathname === "/verify.html") response.setHeader("content-security-policy", council.header);
    if (answerForHarbour && pathname.startsWith("/harbour")) answerForHarbour(response);
    else if (existsSync(council.path(pathname))) response.end(council.read(pathname));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  servers.push(server);
  return `http://127.0.0.1:${server.address().port}`;
}

const photoOf = (seed, width = 480) => draw(seed, width, (width * 2) / 3);
const buildPage = (sources = `--lookup ${council.url}`) => council.page(`${PINNED} ${sources} --files-from ${images}`);
const photoInReceipt = (path) => photoIn(parseAttestation(readReceipt(council.read(path)).extra));
const matches = () => page.locator(".match");

async function matchesByAge() {
  const entries = await matches().evaluateAll((all) => all.map((one) => one.dataset.entry));
  const oldestFirst = entries.sort((one, other) => one - other);
  return Promise.all(oldestFirst.map((entry) => page.locator(`[data-entry="${entry}"]`).innerText()));
}

async function openOther() {
  await page.locator(".others summary").click();
  await page.locator(".others .match").waitFor();
}

/** Waits until the search has ended, and returns what it says. */
async function results() {
  await page.locator(".resemblance .summary").waitFor();
  return page.locator(".resemblance").innerText();
}

async function search() {
  await page.locator(".offer button").click();
  return results();
}

async function searchFor(file) {
  await page.goto(`${site}/verify.html`);
  await page.locator("#document").setInputFiles(council.path(file));
  return search();
}

before(async () => {
  const [{ http }] = council.run("init council --name paper --origin log.example/press --writers open");
  appendFileSync(council.path("council/node.toml"), '\n[publish]\nto = "../public"\ninterval = 1\n');
  await council.runNodes([{ http, dir: "council" }]);
  [site, images, elsewhere] = await Promise.all([serve(), serve(), serve()]);
  for (const key of ["desk", "agency", "stranger"]) council.makeKey(key, `${key}.example`);
  council.submit("federation add-attestors desk.pub --as fed:paper --key council --key desk.key");

  for (const [name, seed] of Object.entries({ harbour: HARBOUR, parade: PARADE, abroad: ABROAD })) {
    council.write(`${name}.png`, png(photoOf(seed)));
    council.write(`${name}-small.png`, png(photoOf(seed, 360)));
    const url = name === "abroad" ? elsewhere : images;
    council.submit(
      `attest --photo ${name}.png --rendition ${name}-small.png --url ${url}/ --caption 'The ${name}' --key desk.key`,
    );
  }
  council.submit("attest harbour.png --caption 'The old harbour' --key desk.key -o corrected.jurat");
  for (const [key, width] of Object.entries({ agency: 420, stranger: 390 })) {
    council.write(`${key}.png`, png(photoOf(PARADE, width)));
    council.submit(`attest --photo ${key}.png --url ${images}/ --caption 'By the ${key}' --key ${key}.key`);
  }
  council.submit("withdraw parade.png --reason 'The date was wrong.' --key desk.key");
  council.submit(`attest agency.png --finding 'Staged' --key desk.key -o staged.jurat`);

  council.write("edited.png", png(paint(crop(photoOf(HARBOUR), CROP), EDIT, [255, 0, 0])));
  council.write("parade-copy.png", png(photoOf(PARADE, 300)));
  council.write("abroad-copy.png", png(photoOf(ABROAD, 300)));
  council.write("unsigned.png", png(photoOf(UNSIGNED)));
  onDisk = buildPage();
  browser = await launch();
  ({ page, surprises } = await open(browser, `${site}/verify.html`, { viewport: PHONE, hasTouch: true }));
});

afterEach(() => {
  answerForHarbour = undefined;
  return page.unrouteAll();
});
after(async () => {
  await browser?.close();
  for (const server of servers) server.close().closeAllConnections();
  await council.remove();
});

test("an edited crop is shown beside its photo, from a disk, and the picture never leaves", async () => {
  const requests = [];
  const note = (request) => request.url().startsWith("http") && requests.push(request);
  page.on("request", note);
  await page.goto(onDisk);
  await page.locator("#document").setInputFiles(council.path("edited.png"));
  assert.match(await page.locator(".offer").innerText(), /stays on your device/);
  assert.equal(requests.length, 0);

  const text = await search();
  page.off("request", note);
  assert.match(text, /differs from a photo signed by The Paper.*Corrected.*The old harbour/s);
  const words = await countWords(page.locator("#verdict"));
  assert.ok(words <= 150, `${words} words`);
  await picture(page, "photo-folded");
  for (const title of ["More about this match", "About this exact file"])
    await page.getByText(title, { exact: true }).click();
  assert.match(await results(), /The harbour.*first on record by.*Small edits can escape/s);
  assert.match(text, /differ \(top left\)\..*lacks about 2\d% of the signed photo/s);
  assert.doesNotMatch(text, /unchanged|retouched/i);
  assert.equal(await matches().getAttribute("class"), "verdict similar match");
  await expectVerdict(page, "unchecked", /No receipt/);
  assert.deepEqual(await page.locator("[data-outcome]").evaluateAll((all) => all.map((one) => one.dataset.outcome)), [
    "unchecked",
  ]);

  const [plate, mark] = await Promise.all(
    [".plate", ".differs"].map((name) => page.locator(name).first().boundingBox()),
  );
  assert.ok(Math.abs((mark.x + mark.width / 2 - plate.x) / plate.width - 0.175) < 0.03);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
  await picture(page, "photo-edited");

  const sha256 = await digest(council.read("edited.png"));
  assert.ok(requests.every((request) => request.method() === "GET" && !request.url().includes(sha256)));
  assert.deepEqual(
    surprises.filter((one) => !/^(http|file):/.test(one)),
    [],
  );
});

test("all trusted signers are listed, with withdrawals and findings", async () => {
  await page.goto(`${site}/verify.html?file=parade-copy.png`);
  assert.doesNotMatch(await search(), /stranger/);
  await openOther();
  const [first, second, ...others] = await matchesByAge();
  assert.match(
    first,
    /^Resembles a photo signed by The Paper.*was withdrawn.*The earliest.*The date was wrong.*No place is marked/s,
  );
  assert.match(second, /The Agency.*Disputed by The Paper\s+Staged/s);
  assert.deepEqual(others, []);
  await picture(page, "photo-two");
});

test("a signed file gets no offer, and a stranger's signature doesn't take it away", async () => {
  await page.goto(`${site}/verify.html?file=harbour-small.png`);
  await expectVerdict(page, "good");
  assert.equal(await page.locator(".offer").count(), 0);

  await page.goto(`${site}/verify.html?file=stranger.png&lang=ar`);
  await expectVerdict(page, "unsure");
  await search();
  const ownWords = await page.locator(".resemblance").evaluate((section) => {
    const copy = section.cloneNode(true);
    for (const other of copy.querySelectorAll(".technical, bdi, .lines, code, time")) other.remove();
    return copy.textContent;
  });
  assert.equal(ownWords.match(/[a-z]+/gi), null);
  await picture(page, "photo-arabic");
});

test("a photo on another site is not fetched, but the reader can supply it", async () => {
  assert.doesNotMatch(await searchFor("abroad-copy.png"), /Compare the two yourself/);
  const headline = matches().locator("header");
  assert.match(await headline.innerText(), /Not compared.*doesn't load from.*Open it at/s);
  assert.ok((await headline.getByRole("link").getAttribute("href")).startsWith(`${elsewhere}/abroad`));
  assert.equal(await matches().locator(".zone a").last().getAttribute("href"), `${elsewhere}/abroad-small.png`);
  assert.equal(served.filter((url) => url.startsWith(elsewhere)).length, 0);
  await picture(page, "photo-uncompared");

  const field = matches().getByLabel("Choose the signed file");
  await field.setInputFiles(council.path("harbour.png"));
  await page.getByText("not one of this photo's signed files").waitFor();
  await field.setInputFiles(council.path("abroad.png"));
  await page.locator("[data-compared=true]").waitFor();
});

test("a file that isn't the signed one, is too large or lies behind a redirect is not compared", async () => {
  council.write("harbour-copy.png", png(photoOf(HARBOUR, 300)));
  for (const [answer, words] of [
    [(response) => response.end(council.read("harbour-copy.png")), /another file than the one that was signed/],
    [(response) => response.writeHead(200, { "content-length": 33 << 20 }).write("a"), /more than 32 MiB/],
    [(response) => response.writeHead(302, { location: `${elsewhere}/harbour.png` }).end(), /doesn't let this page/],
  ]) {
    answerForHarbour = answer;
    assert.match(await searchFor("harbour-copy.png"), words);
    assert.equal(await matches().getAttribute("data-compared"), "false");
  }
  assert.equal(served.filter((url) => url.startsWith(elsewhere)).length, 0);
});

test("a withdrawn statement doesn't borrow the standing of one with other files", async () => {
  const edit = (width) => png(paint(photoOf(REDONE, width), EDIT, [255, 0, 0]));
  council.write("redone.png", png(photoOf(REDONE)));
  council.write("redone-edited.png", edit(600));
  council.write("redone-copy.png", edit(300));
  const attest = `attest --photo redone.png --url ${images}/ --key desk.key`;
  council.submit(`${attest} --rendition redone-edited.png -o first.jurat`);
  council.submit("withdraw first.jurat --reason Manipulated --key desk.key");
  // This close-up has the photo's shape and is tried first, but shows too little to confirm the copy.
  const closeUp = crop(photoOf(REDONE, 1800), { left: 0.64, top: 0.64, right: 1, bottom: 1 });
  council.write("redone-close.png", png(closeUp));
  council.submit(`${attest} --rendition redone-close.png --vouch-again -o second.jurat`);

  await searchFor("redone-copy.png");
  await openOther();
  const [first, second] = await matches().allInnerTexts();
  assert.match(first, /was withdrawn.*Manipulated/s);
  assert.match(second, /differ \(top left\)/);
  assert.doesNotMatch(second, /withdrawn|Not compared/);
});

test("a list can't pin a hash on another entry", async () => {
  await page.route(LISTS, async (route) => {
    const response = await route.fetch();
    const rows = await response.body();
    // The first row gets the second one's index.
    rows.copy(rows, 34, 74, 80);
    await route.fulfill({ response, body: rows.subarray(0, 40) });
  });
  assert.match(await searchFor("edited.png"), /No similar photo.*proves nothing.*didn't prove them: 1/s);
});

test("a source can't slip a stranger's photo in by proving nothing about the key", async () => {
  const key = parseVkey(String(council.read("stranger.pub"))).key;
  const url = `${council.url}/api/v1/photos?key=${hex(key)}`;
  await page.route(LISTS, async (route) => route.fulfill({ response: await route.fetch({ url }) }));
  await tellLies(page, [RegExp(subjectOf(topics.key(key))), () => 404]);
  await page.goto(`${council.url}/`);
  await page.locator("#file").setInputFiles(council.path("parade-copy.png"));
  assert.match(await search(), /No similar photo.*didn't prove them: 1/s);
});

test("a search can be stopped, and started again", async () => {
  await page.route(LISTS, () => {});
  await page.goto(`${site}/verify.html?file=unsigned.png`);
  await Promise.all([page.waitForRequest(LISTS), page.locator(".offer button").click()]);
  await page.getByRole("button", { name: "Stop" }).press("Enter");
  assert.match(await results(), /was stopped/);

  await page.unrouteAll();
  await page.getByRole("button", { name: "Search again" }).click();
  assert.match(await results(), /No similar photo was found\s+That proves nothing/);
});

test("a frame finds a photo in a pasted collage, by mouse, finger or keyboard", async () => {
  const place = { left: 0.6, top: 0.6, right: 0.78, bottom: 0.78 };
  const collage = paste(photoOf(UNSIGNED, 900), place, photoOf(HARBOUR, 162));
  await page.goto(`${site}/verify.html`);
  await page.evaluate(
    (base64) => {
      const clipboardData = new DataTransfer();
      clipboardData.items.add(new File([Uint8Array.from(atob(base64), (one) => one.charCodeAt(0))], "image.png"));
      document.body.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
    },
    Buffer.from(png(collage)).toString("base64"),
  );
  assert.match(await search(), /No similar photo/);

  await page.getByRole("button", { name: "Crop the picture" }).click();
  const plate = page.locator(".framing .plate");
  await plate.scrollIntoViewIfNeeded();
  const box = await plate.boundingBox();
  const at = (x, y) => ({ x: box.x + x * box.width, y: box.y + y * box.height });
  const edges = () => page.locator(".edges input").evaluateAll((all) => all.map((one) => one.valueAsNumber));

  await page.mouse.move(...Object.values(at(0.59, 0.6)));
  await page.mouse.down();
  await page.mouse.move(...Object.values(at(0.9, 0.95)));
  await page.mouse.up();
  assert.deepEqual(await edges(), [59, 90, 60, 95]);

  const session = await page.context().newCDPSession(page);
  const touch = (type, ...touchPoints) => session.send("Input.dispatchTouchEvent", { type, touchPoints });
  await touch("touchStart", at(0.9, 0.95));
  await touch("touchMove", at(0.78, 0.78));
  await touch("touchEnd");
  await page.getByLabel("Left edge").press("ArrowRight");
  assert.deepEqual(await edges(), [60, 78, 60, 78]);
  await picture(page, "photo-frame");

  await page.getByRole("button", { name: "Search inside the frame" }).click();
  assert.match(await results(), /The old harbour.*Not compared: about 9\d% of your picture/s);
});

test("huge, damaged, unsupported and blank pictures are refused", async () => {
  const whole = council.read("harbour.png");
  const huge = Buffer.from(whole);
  for (const at of [16, 20]) huge.writeUInt32BE(20_000, at);
  huge.writeUInt32BE(crc32(huge.subarray(12, 29)), 29);
  const blank = png(paint(photoOf(NEW), { left: 0, top: 0, right: 1, bottom: 1 }, [9, 9, 9]));

  for (const [content, words] of [
    [huge, /too large: it has 20,000 × 20,000 pixels/],
    [whole.subarray(0, whole.length / 2), /damaged/],
    ["II*\0".padEnd(64, "\0"), /can't read this TIFF picture/],
    [blank, /too little detail/],
  ]) {
    council.write("refused", content);
    assert.match(await searchFor("refused"), words);
    if (content === huge) assert.equal(await page.locator(".picture").count(), 0);
  }
});

test("a browser that falsifies pixels is told so", async () => {
  await page.goto(`${site}/verify.html?file=edited.png`);
  await page.evaluate(() => {
    CanvasRenderingContext2D.prototype.getImageData = (_x, _y, width, height) => new ImageData(width, height);
  });
  assert.match(await search(), /hides a picture's true pixels/);
});

test("a node's page attests a photo with its sizes, and then finds it", async () => {
  // EXIF data with a GPS directory, which has a latitude.
  const exif = "4d4d002a00000008 0001 8825000400000001 0000001a 00000000 0001 0002000500000003 0000002c 00000000";
  const position = Buffer.from(exif.replaceAll(" ", "") + "0000000500000001".repeat(3), "hex");
  council.write("new.png", png(photoOf(NEW, 780), { eXIf: position }));
  // This size is stored on its side. Browsers ignore the turn that undoes this, since it comes after the pixels.
  const orientation = Buffer.from("4d4d002a00000008000101120003000000010008000000000000", "hex");
  const profile = Buffer.concat([Buffer.from("Raw profile type exif\0\0"), deflateSync("\nexif\n0\n")]);
  const small = png(turn(photoOf(NEW, 360)), { eXIf: orientation, zTXt: profile });
  const [exifEnd, lastChunk] = [33 + 12 + orientation.length, small.length - 12];
  const parts = [[0, 33], [exifEnd, lastChunk], [33, exifEnd], [lastChunk]];
  council.write("new small.png", Buffer.concat(parts.map((range) => small.subarray(...range))));
  council.write("new-copy.png", png(photoOf(NEW, 300)));

  await page.goto(`${council.url}/#attest`);
  await page.locator("#key-file").setInputFiles(council.path("desk.key"));
  await page.locator("#attested").setInputFiles(council.path("new.png"));
  await page.getByLabel("These are photos").check();
  await page.getByLabel("Address of the folder").fill(images);
  await page.getByText("new.png has a GPS position").waitFor();
  await page.locator("#preview").getByText("reveals its outlines").waitFor();
  await picture(page, "photo-attest");

  await page.locator("#renditions").setInputFiles(council.path("unsigned.png"));
  await page.getByText("unsigned.png shows another picture than new.png").waitFor();
  assert.ok(await page.locator("#submit").isHidden());
  await page.locator("#renditions").setInputFiles(council.path("new small.png"));
  await page.locator("#preview").waitFor();
  assert.match(
    await page.locator("#photo-warnings").innerText(),
    /^new small.png gets a public address, and has metadata/,
  );
  await page.getByRole("button", { name: "Attest 1 photo" }).click();
  await save(page.getByRole("link", { name: "Save 2 files" }), council.path("attested.zip"));
  const [receipt] = council
    .read("attested.zip")
    .toString("utf8")
    .match(/c2sp.org\/tlog-proof.*?\n(?=PK)/s);
  council.write("new.jurat", receipt);

  const { pdq, files } = photoInReceipt("new.jurat");
  assert.deepEqual(
    files.map(({ name, url, width }) => [name, url, width]),
    [
      [null, null, 780],
      ["new small.png", `${images}/new%20small.png`, 360],
    ],
  );
  council.submit("attest --photo new.png --key stranger.key");
  assert.equal(pdq, photoInReceipt("new.png.jurat").pdq);

  await goTo(page, "Check");
  await page.locator("#file").setInputFiles(council.path("new-copy.png"));
  assert.match(await search(), /signed by your key desk.example.*Not compared/s);

  // A size that was attested on its own goes with its photo.
  council.submit("attest 'new small.png' --key desk.key");
  await page.locator("#file").setInputFiles(council.path("new.png"));
  await page.getByText("Withdraw your 1 statement").click();
  await page.getByLabel("Reason").fill("Mistaken");
  await page.getByRole("button", { name: "Withdraw for good" }).click();
  await page.locator("[data-outcome=withdrawn]").waitFor();
  await page.locator("#file").setInputFiles(council.path("new small.png"));
  assert.equal(await page.locator("#found [data-outcome]").getAttribute("data-outcome"), "withdrawn");
});

test("an original that can't be decoded borrows the hash of another size", async () => {
  council.write("new.raf", "FUJIFILMCCD-RAW");
  await goTo(page, "Attest");
  await page.locator("#attested").setInputFiles(council.path("new.raf"));
  await page.getByText("new.raf: The file is damaged").waitFor();
  await page.locator("#renditions").setInputFiles(council.path("new.png"));
  await page.locator("#preview").getByText(photoInReceipt("new.jurat").pdq).waitFor();
  await page.getByText("This page can't read new.raf").waitFor();
});

test("an archive's recycle bin and thumbnails are left out", async () => {
  for (const folder of ["2026", "#recycle", "2026/@eaDir"])
    council.write(`nas/${folder}/a.png`, png(photoOf(NEW, 300)));
  await page.locator("#attested-folder").setInputFiles(council.path("nas"));
  await page.getByText(/1 file chosen.*left out: 2/).waitFor();
});

test("a finding about one size disputes another", async () => {
  council.submit(`attest abroad.png --finding 'Generated' --key agency.key -o generated.jurat`);
  await page.goto(`${site}/verify.html`);
  const files = ["abroad-small.png", "abroad-small.png.jurat", "generated.jurat"];
  await page.locator("#document").setInputFiles(files.map(council.path));
  await expectVerdict(page, "disputed", /Disputed by The Agency/, /another size of the same photo/);
});

test("a published log is searched, and sources that are down or have no lists are named", async () => {
  const size = (checkpoint) => String(checkpoint).split("\n")[1];
  const latest = size(await (await fetch(`${council.url}/checkpoint`, { headers: { connection: "close" } })).text());
  while (size(council.read("public/checkpoint")) !== latest) await pause(100);

  buildPage(`--lookup ${site}/public --lookup http://127.0.0.1:2 --lookup ${images}/nothing`);
  const text = await searchFor("parade-copy.png");
  await openOther();
  assert.match((await matchesByAge()).join(), /The Paper.*was withdrawn.*The Agency.*Staged/s);
  assert.match(text, /127.0.0.1:2 didn't answer/);
  assert.ok(text.includes(`${new URL(images).host} gave no list`), text);
});
