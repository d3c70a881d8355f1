// Debunks and withdrawals reach a reader who has only a copy, or a link whose file is gone.

import assert from "node:assert/strict";
import { appendFileSync, existsSync, rmSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { countWords, expectVerdict, launch, open, picture } from "./browser.js";
import { Council } from "./council.js";
import { crop, draw, paint, paste, png } from "./drawing.js";
import { startSite } from "./site.js";

const PHONE = { width: 360, height: 640 };
const FLAG = { left: 0.2, top: 0.2, right: 0.26, bottom: 0.28 };
/** This crop is between 32 and 60 bits from its photo. */
const CROP = { left: 0.125, top: 0, right: 0.875, bottom: 1 };
const [HARBOUR, BURST, STAGED, OTHER] = [1, 2, 3, 4];

const council = new Council();
let browser, page, site, images;

const photoOf = (seed, width = 480) => draw(seed, width, width / 1.5);
const fakeOf = (width) => paint(photoOf(HARBOUR, width), FLAG, [255, 0, 0]);
const follow = (link) => page.goto(`${site.url}/verify.html?${new URLSearchParams(link)}`);
const buildPage = (log) =>
  council.page(`--attestor Paper=desk.pub --attestor Checker=checker.pub --lookup ${log} --files-from ${images.url}`);

function publish(name, pixels, options = "--key desk.key") {
  council.write(name, png(pixels));
  council.submit(`attest --photo ${name} --url ${images.url} ${options}`);
}

async function search(pixels, field = "#document", url = `${site.url}/verify.html`) {
  council.write("copy.png", png(pixels));
  await page.goto(url);
  await page.locator(field).setInputFiles(council.path("copy.png"));
  await page.locator("header .offer button").click();
  await page.locator(".resemblance .summary").waitFor();
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
  return page.locator(".resemblance").innerText();
}

before(async () => {
  const [{ http }] = council.run("init council --name paper --origin log.example/press --writers open");
  appendFileSync(council.path("council/node.toml"), '\n[publish]\nto = "../public"\ninterval = 1\n');
  await council.runNodes([{ http, dir: "council" }]);
  [site, images] = await Promise.all([startSite(council), startSite(council)]);
  for (const key of ["desk", "checker", "stranger"]) council.makeKey(key, key);
  publish("harbour.png", photoOf(HARBOUR), "--caption 'The harbour' --key desk.key");
  buildPage(council.url);
  browser = await launch();
  ({ page } = await open(browser, `${site.url}/verify.html`, { viewport: PHONE }));
});
afterEach(() => page.unrouteAll());
after(async () => {
  await browser?.close();
  for (const server of [site, images]) server?.close();
  await council.remove();
});

test("an article's cached pictures decide no verdict", async () => {
  publish("replaced.png", photoOf(10));
  council.write("article.html", `<img src="${images.url}/harbour.png"><img src="replaced.png">`);
  await page.goto(`${site.url}/article.html`);
  await follow({ file: `${images.url}/harbour.png` });
  await expectVerdict(page, "good");

  council.write("replaced.png", png(photoOf(11)));
  await follow({ file: "replaced.png" });
  await expectVerdict(page, "bad", /not the file that was signed/);
});

test("a screenshot gets the search first, and learns what each question reveals", async () => {
  council.write("screenshot.png", png(fakeOf(300)));
  for (const lang of ["de", "ar", "en"]) {
    await follow({ lang });
    await page.locator("#document").setInputFiles(council.path("screenshot.png"));
    const { y, height } = await page.locator(".verdict .primary").boundingBox();
    assert.ok(y + height < PHONE.height);
    await picture(page, `news-offer-${lang}`, false);
  }
  const text = await expectVerdict(page, "unchecked", /Search for.*stays on your device.*Ask the log.*checksum/s);
  assert.doesNotMatch(text, /\.jurat|misses many crops/);
});

test("a miss suggests cropping, and a node's page says that it misses crops", async () => {
  assert.match(await search(photoOf(OTHER), "#file", council.url), /No similar.*misses many crops.*crop the picture/s);
  await picture(page, "news-miss");
});

test("a copy with an added edge is told that the edge wasn't compared", async () => {
  const blank = paint(photoOf(OTHER, 600), { left: 0, top: 0, right: 1, bottom: 1 }, [255, 255, 255]);
  const text = await search(paste(blank, { left: 0, top: 0, right: 0.8, bottom: 0.8 }, photoOf(HARBOUR)));
  assert.match(text, /may have been added or replaced/);
  assert.doesNotMatch(text, /No place is marked/);
});

test("a debunk from a node's page is shown with the genuine photo, and the closer one leads", async () => {
  publish("fake.png", fakeOf(), "--finding Heckle --key stranger.key");
  await page.goto(`${council.url}/#attest`);
  await page.locator("#key-file").setInputFiles(council.path("checker.key"));
  await page.locator("#attested").setInputFiles(council.path("fake.png"));
  await page.locator("#caption").fill("A flag was added");
  for (const label of ["This is a finding", "These are photos"]) await page.getByLabel(label).check();
  await page.getByLabel("Address of the folder").fill(images.url);
  await page.getByRole("button", { name: "Dispute 1 photo" }).click();
  await page.locator("[data-outcome=disputed]").waitFor();
  await picture(page, "news-attest");

  const text = await search(fakeOf(360));
  assert.match(text, /closer to the disputed.*Checker disputes.*On record by.*A flag was added.*signed by Paper/s);
  assert.doesNotMatch(text, /Heckle|signed by Checker/);
  const words = await countWords(page.locator("#verdict"));
  assert.ok(words <= 175, `${words} words for two matches`);
  await picture(page, "news-fake");
  assert.match(await search(photoOf(HARBOUR, 360)), /closer to the signed photo.*The harbour.*A flag was added/s);
  await follow({ file: "harbour.png" });
  assert.doesNotMatch(await expectVerdict(page, "good"), /flag/);
});

test("without the fake's file, neither picture is called closer, and its link still has the finding", async () => {
  rmSync(council.path("fake.png"));
  const text = await search(fakeOf(360));
  assert.match(text, /Only a comparison with both files.*A flag was added/s);
  assert.doesNotMatch(text, /closer to|best match/);
  await picture(page, "news-uncompared");
  await follow({ file: "fake.png" });
  await expectVerdict(page, "disputed", /Disputed by Checker.*No file was checked.*A flag was added/s);
});

test("a source without lists of findings is named", async () => {
  await page.route(/photos\/signers/, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), finding_signers: undefined } });
  });
  assert.match(await search(fakeOf(360)), /those were not searched.*The harbour/s);
});

test("a finding about the signed file itself is not called closer or farther", async () => {
  council.submit("attest --photo harbour.png --finding 'From last year' --key checker.key");
  const text = await search(photoOf(HARBOUR, 360));
  assert.match(text, /signed by Paper.*Disputed by Checker\s+From last year/s);
  assert.doesNotMatch(text, /closer/);
});

test("the best frame of a burst leads, even once it is deleted, and the others get a line", async () => {
  const frame = (n, width) => paint(photoOf(BURST, width), { ...FLAG, left: n / 5, right: n / 5 + 0.05 }, [255, 0, 0]);
  for (const n of [1, 2, 3]) publish(`frame-${n}.png`, frame(n));
  council.submit("withdraw frame-3.png --reason Retouched --key desk.key");

  assert.match(await search(frame(2, 360)), /further down: 1.*frame-2.*Other similar/s);
  assert.match(await page.locator(".row.withdrawn").innerText(), /Retouched.*frame-3/s);
  assert.match(await page.locator(".row.similar").innerText(), /frame-1.*The earliest/s);
  await picture(page, "news-burst");
  await page.locator(".row.similar summary").click();
  assert.match(await page.locator(".row .match").innerText(), /where the pictures differ/);

  rmSync(council.path("frame-3.png"));
  await search(frame(3, 360));
  assert.match(await page.locator(".match").innerText(), /was withdrawn.*Not compared.*Retouched/s);
});

test("a deleted photo gives no good news, but its withdrawal reaches a crop and a link", async () => {
  publish("staged.png", photoOf(STAGED), "--caption 'The rescue' --key desk.key");
  rmSync(council.path("staged.png"));
  const cropped = crop(photoOf(STAGED), CROP);
  const lead = await search(cropped);
  assert.match(lead, /^One photo may match.*another picture.*error 403.*may still know this exact file/s);
  assert.doesNotMatch(lead, /The rescue|signed by/i);
  await follow({ file: "staged.png" });
  await expectVerdict(page, "unchecked", /^Nothing was checked\s+\S+ doesn't give the file \(error 403\).\s*$/);

  council.submit("withdraw staged.png.jurat --reason Staged --key desk.key");
  assert.match(
    await search(cropped),
    /^Possible matches.*another picture.*Staged.*The rescue.*One keeper alone.*No match was confirmed/s,
  );
  await picture(page, "news-possible");
  await follow({ file: "staged.png" });
  assert.doesNotMatch(await expectVerdict(page, "withdrawn", /No file was checked.*Staged/s), /unchanged/);
  await picture(page, "news-gone");
});

test("a link to a deleted file of a folder has the folder's withdrawal", async () => {
  for (const name of ["a", "b"]) council.write(`album/${name}.txt`, name);
  council.submit("attest --manifest album --key desk.key");
  const receipt = "album.jurat.json.jurat";
  council.submit(`withdraw ${receipt} --reason Forged --key desk.key`);
  rmSync(council.path("album/b.txt"));
  await follow({ file: "album/b.txt", receipt });
  await expectVerdict(page, "withdrawn", /Forged/);
  await follow({ file: "album/c.txt", receipt });
  await expectVerdict(page, "unchecked", /Nothing was checked/);
});

test("a published log behind a cache gives a debunk until it is withdrawn", async () => {
  const signers = "public/photos/signers";
  async function untilPublished() {
    const [{ log_size: size }] = council.submit("status");
    const isListed = () => existsSync(council.path(signers)) && JSON.parse(council.read(signers)).log_size >= size;
    while (!isListed() || String(council.read("public/checkpoint")).split("\n")[1] < size) await pause(100);
  }
  buildPage(`${images.url}/public`);
  publish("generated.png", photoOf(OTHER), "--finding Generated --key checker.key -o finding.jurat");
  await untilPublished();
  assert.match(await search(photoOf(OTHER, 360)), /Checker disputes.*Generated/s);

  council.submit("withdraw finding.jurat --reason Mistaken --key checker.key");
  await untilPublished();
  // Only a node can prove that no thief signed the withdrawal.
  assert.match(await search(photoOf(OTHER, 360)), /Checker may still dispute.*Withdrawn by its signer\s+Mistaken/s);
  buildPage(council.url);
  assert.match(await search(photoOf(OTHER, 360)), /^No similar photo/);
});
