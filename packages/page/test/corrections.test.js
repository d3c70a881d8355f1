// A desk's week without a terminal: editors work on a node's page, and a reader has the served size.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { WHOLE } from "../src/photo/area.js";
import { answer, expectVerdict, goTo, launch, open, picture } from "./browser.js";
import { Council } from "./council.js";
import { draw, paint, paste, png } from "./drawing.js";
import { visit } from "./explored.js";

const PHONE = { viewport: { width: 375, height: 667 } };

const council = new Council();
let browser;
let reader;
let editor;
let monday;

before(async () => {
  await council.startSolo();
  for (const key of ["day", "night", "admin", "guest"]) council.makeKey(key, key);
  council.submit("federation register fed:post --name Post --admin admin.pub --key admin.key");
  council.submit(
    "federation add-attestors day.pub night.pub --as fed:post --key admin.key --key day.key --key night.key",
  );
  council.submit("proposal create --admit fed:post --description welcome --key council");
  for (const [seed, name] of ["harbour", "ship"].entries()) {
    for (const width of [480, 360, 300]) council.write(`${name}-${width}.png`, png(draw(seed + 1, width, width / 1.5)));
    council.submit(`attest --photo ${name}-480.png --rendition ${name}-360.png --caption 'On Sunday' --key day.key`);
  }
  [{ no_later_than: monday }] = council.run("verify harbour-360.png --any-signer --council council.json");
  council.write("index.txt", "A second file makes the page show a list.");
  council.submit("attest index.txt --key day.key");

  browser = await launch();
  const pins = `--federation fed:post --attestor Agency=guest.pub --registry ${council.url}`;
  ({ page: reader } = await open(browser, council.page(`${pins} --lookup ${council.url}`), PHONE));
  ({ page: editor } = await open(browser, council.url));
});
after(async () => {
  await browser?.close();
  await council.remove();
});

const press = (page, name) => page.getByRole("button", { name }).click();
const leading = (page) => page.locator(".verdict").first();

async function expectReaders(sizes, pattern) {
  await editor.getByText("Readers now see").waitFor();
  const rows = await editor.locator(".readers li").allInnerTexts();
  assert.equal(rows.length, sizes, String(rows));
  for (const row of rows) assert.match(row, pattern);
}

async function read(file = "harbour-360.png") {
  await reader.reload();
  await reader.locator("#document").setInputFiles([file, `${file}.jurat`].map(council.path));
  await press(reader, "Ask the log");
}

async function search() {
  await reader.locator("#document").setInputFiles(council.path("harbour-300.png"));
  await press(reader, "Search for similar photos");
  await reader.locator(".resemblance .summary").waitFor();
  assert.match(await reader.locator(".match").innerText(), /One keeper alone, .+, gives the log's dates/);
  await reader.getByText("More about this match").click();
  return reader.locator(".match").innerText();
}

async function rowInPack(file) {
  const pack = `pack-${file}`;
  council.submit(`pack ${file} index.txt -o ${pack}.zip --council council.json`);
  execFileSync("python3", ["-m", "zipfile", "-e", `${pack}.zip`, pack], { cwd: council.folder });
  await reader.reload();
  await reader.getByLabel("Choose a folder").setInputFiles(council.path(pack));
  return reader.locator(`[data-path$="/${file}"]`).innerText();
}

async function useKey(key) {
  await editor.reload();
  await goTo(editor, "Attest");
  await editor.locator("#key-file").setInputFiles(council.path(`${key}.key`));
  await editor.locator("#own-key code").first().waitFor();
}

async function checkAs(key, files = ["harbour-480.png"]) {
  await useKey(key);
  await goTo(editor, "Check");
  await editor.locator("#file").setInputFiles(files.map(council.path));
}

async function correct(caption) {
  await editor.getByLabel("New caption").fill(caption);
  await press(editor, "Publish the correction");
}

async function withdraw(reason) {
  await editor.getByText("Withdraw your").click();
  await editor.getByLabel("Reason").fill(reason);
  await press(editor, "Withdraw for good");
  await leading(editor).getByText(reason).waitFor();
}

test("an editor whose key isn't enrolled is told so before she signs", async () => {
  await checkAs("guest");
  await editor.getByText("Correct the caption").click();
  await expectVerdict(editor, "good", /Your key is not enrolled/);
  assert.equal(await editor.getByLabel("New caption").count(), 0);

  await goTo(editor, "Attest");
  await editor.locator("#attested").setInputFiles(council.path("harbour-480.png"));
  await editor.locator("#preview").getByText("Your key is not enrolled").waitFor();
  await picture(editor, "week-not-enrolled");
});

test("the night desk corrects the original, and readers of any size get the words with their own date", async () => {
  while (Date.now() <= Date.parse(monday)) await pause(50);
  await checkAs("night");
  await editor.getByText("Correct the caption").click();
  await press(editor, "Publish the correction");
  await editor.getByText("Write the new caption first").waitFor();
  await picture(editor, "week-form");
  await correct("On Saturday");
  await editor.getByText("takes these sizes from a colleague: harbour-360.png").waitFor();
  await expectReaders(2, /On Saturday.*in place of.*On Sunday/s);

  await read();
  const account = /Corrected.*On Saturday.*Replaced caption\s+On Sunday.*first on record.*Sizes of this photo: 2/s;
  await expectVerdict(reader, "good", account, /night/);
  const [corrected, first] = await leading(reader)
    .locator("time")
    .evaluateAll((all) => all.map((one) => one.dateTime));
  assert.deepEqual([corrected > monday, first], [true, monday]);
  await picture(reader, "week-corrected");
  assert.match(await search(), account);
});

test("a pack gives the colleague's correction without the log", async () => {
  const row = await rowInPack("harbour-360.png");
  assert.match(row, /On Saturday/);
  assert.doesNotMatch(row, /On Sunday/);
  await expectVerdict(reader, "good", /All 2 files signed and unchanged/);
});

test("a pack's own page gives colleagues one account, if its records prove them", async () => {
  const bag = "pack-harbour-360.png/pack-harbour-360.png";
  const { page } = await open(browser, pathToFileURL(council.path(`${bag}/data/verify.html`)).href);
  async function row() {
    await page.reload();
    await page.getByLabel("Choose a folder").setInputFiles(council.path(bag));
    return page.locator('[data-path$="/harbour-360.png"]').innerText();
  }
  assert.deepEqual((await row()).match(/On S\w+/g), ["On Saturday"]);

  const forge = (record) => btoa(atob(record).replace(/"entry":"[^"]*/, (entry) => `${entry.slice(0, -4)}BBBB`));
  const info = String(council.read(`${bag}/bag-info.txt`));
  council.write(`${bag}/bag-info.txt`, info.replace(/(?<=Jurat-Record: ).*/g, forge));
  assert.deepEqual((await row()).match(/On S\w+/g), ["On Sunday", "On Saturday"]);

  council.write(`${bag}/data/files/SUMMARY.txt`, "planted");
  await page.reload();
  await page.getByLabel("Choose a folder").setInputFiles(council.path(bag));
  await expectVerdict(page, "bad", /This pack is damaged/);
});

test("the day desk can't repeat its words, and learns what its withdrawal leaves standing", async () => {
  await checkAs("day");
  await editor.getByText("Correct the caption").click();
  await Promise.all([answer(editor, true), correct("On Sunday")]);
  await editor.getByText("the later caption stays").waitFor();
  assert.equal(await editor.getByText("Go back to the earlier caption").count(), 0);
  await withdraw("Wrong day");
  assert.match(await editor.locator("#found").innerText(), /still vouches: entry \d+ by night/);
  await picture(editor, "week-left");

  await read();
  await expectVerdict(reader, "good", /On Saturday.*taken back by Post \(day\)\s+Wrong day.*On Sunday/s);
  await picture(reader, "week-beside");
});

test("an admin withdraws the rest, and a run over several files undoes nothing", async () => {
  await checkAs("admin");
  await withdraw("Staged");
  assert.doesNotMatch(await editor.locator("#found").innerText(), /still vouches/);

  await useKey("night");
  council.write("notes.txt", "notes");
  await editor.locator("#attested").setInputFiles(["harbour-360.png", "notes.txt"].map(council.path));
  await press(editor, "Attest 2 files");
  await editor.getByText(/harbour-360.png: .*"Staged", so it was skipped/).waitFor();
  await expectVerdict(editor, "withdrawn", /1 of 2 files withdrawn/, /1 signed and unchanged/, /withdrawal: Staged/);
  await picture(editor, "week-skipped");

  await read();
  const account = /Withdrawn by Post\s+Staged.*On Saturday.*Wrong day.*On Sunday/s;
  await expectVerdict(reader, "withdrawn", account);
  await picture(reader, "week-withdrawn");
  assert.match(await search(), account);
  await picture(reader, "week-search");
});

test("one author doesn't correct another", async () => {
  council.submit("attest ship-360.png --caption 'A ferry' --key guest.key");
  await read("ship-360.png");
  const text = await expectVerdict(reader, "good", /On Sunday.*Words of Agency, on record by.*A ferry/s);
  assert.doesNotMatch(text, /Corrected|Replaced/);
  await picture(reader, "week-authors");
  assert.match(await rowInPack("ship-360.png"), /On Sunday.*Signed by Post.*\n.*A ferry.*Signed by Agency/);
  await picture(reader, "week-authors-row");
});

test("an editor goes back to her earlier caption", async () => {
  council.write("report.txt", "report");
  for (const caption of ["Right", "Wrong"]) council.submit(`attest report.txt --caption ${caption} --key day.key`);
  await checkAs("day", ["report.txt"]);
  await editor.getByText("Go back to the earlier caption").click();
  await editor.getByLabel("Why you go back").fill("Too hasty");
  await picture(editor, "week-back");
  await press(editor, "Take back the current caption");
  await leading(editor).getByText("Too hasty").waitFor();
  await expectVerdict(editor, "good", /words\s+Right.*Too hasty\s+Words taken back\s+Wrong/s);
});

test("a file that was corrected many times has one card, and each old caption once", async () => {
  council.write("toll.txt", "toll");
  council.submit("attest toll.txt --key day.key");
  for (const number of [1, 2, 3, 4, 5, 6]) council.submit(`attest toll.txt --caption Toll${number} --key day.key`);
  await checkAs("night", ["toll.txt"]);
  assert.deepEqual((await expectVerdict(editor, "good", /Older captions: 2/)).match(/Toll\d/g), [
    "Toll6",
    "Toll5",
    "Toll4",
    "Toll3",
  ]);
  assert.equal(await editor.locator("#found .verdict").count(), 1);
  assert.deepEqual(await editor.locator("#found .replaced dd").allTextContents(), [
    "Toll5",
    "Toll4",
    "Toll3",
    "Toll2",
    "Toll1",
  ]);
});

test("an admin who retracts a file leaves a colleague's statement about its folder", async () => {
  for (const name of ["one", "two"]) council.write(`box/${name}.txt`, name);
  council.submit("attest box --manifest --key day.key");
  council.submit("attest box/one.txt -o one.jurat --key day.key");
  await checkAs("admin", ["box/one.txt", "box.jurat.json", "box.jurat.json.jurat"]);
  assert.match(await editor.getByText("Withdraw your").innerText(), /organisation's 1 statement/);
  assert.match(await editor.locator("#found").innerText(), /1 more receipt/);
});

test("an admin can withdraw what a colleague signed before her enrolment, which the desk was told about", async () => {
  council.write("memo.txt", "memo");
  council.makeKey("late", "late");
  council.submit("attest memo.txt --caption Early --key late.key");
  council.submit("federation add-attestors late.pub --as fed:post --key admin.key --key late.key");
  council.submit("attest memo.txt --caption Ours --key day.key");
  await checkAs("day", ["memo.txt"]);
  await withdraw("Forged");
  assert.match(await editor.locator("#found").innerText(), /still vouches: entry \d+ by late/);

  await checkAs("admin", ["memo.txt"]);
  assert.match(await editor.getByText("Withdraw your").innerText(), /organisation's 1 statement/);
});

test("new sizes don't shed a finding, in the log's answer or in a pack", async () => {
  council.submit("attest ship-360.png --finding 'A ship was added' --key guest.key");
  council.submit("attest --photo ship-480.png --rendition ship-300.png --key day.key");
  await read("ship-300.png");
  await expectVerdict(reader, "disputed", /A ship was added/);

  council.submit("withdraw ship-480.png.jurat --reason 'New sizes' --key day.key");
  await read("ship-300.png");
  await expectVerdict(reader, "unchecked", /a withdrawn statement called another size/, /A ship was added/);
  await picture(reader, "week-doubtful");

  assert.match(await rowInPack("ship-300.png"), /A finding about this file may still hold/);
  await picture(reader, "week-pack");
});

async function attestPhoto(key, file, words) {
  await useKey(key);
  await editor.locator("#caption").fill(words);
  await editor.getByLabel("These are photos").check();
  await editor.locator("#attested").setInputFiles(council.path(file));
}

test("the Attest form corrects every size, and asks before a replaced caption returns", async () => {
  for (const width of [480, 360]) council.write(`man-${width}.png`, png(draw(3, width, width / 1.5)));
  council.submit("attest --photo man-480.png --rendition man-360.png --caption 'The suspect' --key day.key");
  await attestPhoto("night", "man-480.png", "A witness");
  await press(editor, "Attest 1 photo");
  await expectReaders(2, /A witness.*in place of.*The suspect/s);

  await editor.locator("#caption").fill("The suspect");
  await editor.locator("#attested").setInputFiles(council.path("man-480.png"));
  const [question] = await Promise.all([answer(editor, false), press(editor, "Attest 1 photo")]);
  assert.match(question, /The suspect.*replaced by.*A witness/);
  await editor.getByText("Nothing was published").waitFor();
  assert.equal(council.submit("find man-480.png").length, 2);
});

test("a desk is warned that an older caption returns, and an admin retracts what was logged meanwhile too", async () => {
  await checkAs("night", ["man-360.png"]);
  const warning = await editor.getByText("will stay signed").textContent();
  assert.match(warning, /The suspect. will return.*An admin can retract/);
  await withdraw("No consent");
  await expectReaders(2, /signed and unchanged.*The suspect/s);
  await picture(editor, "week-returned");

  await checkAs("admin", ["man-360.png", "index.txt"]);
  await editor.getByText("Withdraw your").waitFor();
  for (const file of ["man-480.png", "index.txt"]) council.submit(`attest ${file} --key late.key`);
  await editor.getByText("Withdraw your").click();
  await editor.getByLabel("Reason").fill("Retracted");
  await press(editor, "Withdraw for good");
  await expectReaders(3, /: withdrawn.*Retracted/s);
});

test("an admin finishes a retraction from a size that is already withdrawn", async () => {
  for (const width of [480, 360, 300]) council.write(`crowd-${width}.png`, png(draw(6, width, width / 1.5)));
  council.submit("attest --photo crowd-480.png --rendition crowd-360.png --rendition crowd-300.png --key day.key");
  council.submit("attest crowd-300.png --key night.key");
  council.submit("withdraw crowd-360.png --reason Unlicensed --key day.key", 1);
  await checkAs("admin", ["crowd-360.png"]);
  await expectVerdict(editor, "withdrawn", /Unlicensed/);
  assert.equal(await editor.getByText("Withdraw your organisation's 1 statement").count(), 1);
  await withdraw("Unlicensed");
  await expectReaders(3, /: withdrawn.*Unlicensed/s);
  assert.equal(await editor.getByText("Withdraw your").count(), 0);
});

test("an unknown key's own last caption leads, however many statements come between", async () => {
  council.write("story.txt", "story");
  council.makeKey("heckler", "heckler");
  council.submit("attest story.txt --caption Monday --key guest.key");
  for (let n = 0; n < 10; n++) council.submit(`attest story.txt --caption Noise${n} --key heckler.key`);
  council.submit("attest story.txt --caption Tuesday --key guest.key");
  council.submit("attest story.txt --caption Friday --key heckler.key");
  await checkAs("day", ["story.txt"]);
  const text = await expectVerdict(editor, "unsure", /unknown key.*Tuesday.*Replaced caption\s+Monday/s);
  assert.doesNotMatch(text, /Friday|Noise/);
});

test("a checker crops a screenshot, and her finding covers it and the bare fake", async () => {
  const fake = draw(4, 360, 240);
  const screen = paint(draw(5, 400, 800), WHOLE, [255, 255, 255]);
  council.write("fake.png", png(fake));
  council.write("phone.png", png(paste(screen, { left: 0.05, top: 0.25, right: 0.95, bottom: 0.55 }, fake)));
  await attestPhoto("day", "fake.png", "Generated");
  await editor.getByLabel("This is a finding").check();
  await editor.getByRole("button", { name: "Dispute 1 photo" }).waitFor();
  assert.equal(await editor.getByText("may be a screenshot").count(), 0);

  await editor.locator("#attested").setInputFiles(council.path("phone.png"));
  await editor.getByText("Crop the screenshot").click();
  await picture(editor, "week-screenshot");
  await press(editor, "Use this part");
  await press(editor, "Dispute 2 photos");
  await editor.getByRole("link", { name: "Save 2 files with their receipts" }).waitFor();
  assert.equal(council.submit("find phone.png")[0].predicate.finding, "Generated");
  await reader.locator("#document").setInputFiles(council.path("fake.png"));
  await press(reader, "Search for similar photos");
  await reader.locator(".match").getByText("Generated").first().waitFor();
});

test("a correction of a renamed download reaches the published file, from either form", async () => {
  for (const name of ["paper.pdf", "paper (1).pdf"]) council.write(name, "paper");
  council.submit("attest paper.pdf --caption Final --key day.key");
  await checkAs("night", ["paper (1).pdf"]);
  await editor.getByText("Correct the caption").click();
  await correct("Revised");
  await expectReaders(1, /Revised.*in place of.*Final/s);

  await useKey("night");
  await editor.locator("#caption").fill("Table 2 is wrong");
  await editor.locator("#attested").setInputFiles(council.path("paper (1).pdf"));
  await press(editor, "Attest 1 file");
  await expectReaders(1, /Table 2 is wrong.*in place of.*Revised/s);
  await read("paper.pdf");
  await expectVerdict(reader, "good", /Corrected.*Table 2 is wrong.*Revised.*Final/s);
});

test("a photo's second name is no other size, in the explorer or for new addresses", async () => {
  for (const name of ["quay.png", "quay-copy.png"]) council.write(name, png(draw(7, 480, 320)));
  council.submit("attest --photo quay.png --key day.key");
  council.submit("attest quay-copy.png --caption Dawn --key day.key");
  await attestPhoto("day", "quay.png", "Dusk");
  await editor.locator("#prefix").fill("https://post.example/");
  await press(editor, "Attest 1 photo");
  await expectReaders(1, /Dusk.*in place of.*Dawn/s);
  assert.equal(await editor.getByText("keeps its signed addresses").count(), 0);

  const sentences = (await visit(editor, "entries?type=statements")).match(/the photo quay.*/g);
  assert.ok(sentences.length >= 2 && sentences.every((text) => !text.includes("sizes")), String(sentences));
});
