// A node's page publishes only what was meant, and says why if it can't.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { digest } from "jurat";
import { answer, expectVerdict, goTo } from "./browser.js";
import { Desk, PHONE } from "./desk.js";
import { draw, png } from "./drawing.js";

const desk = new Desk();
const { council, press } = desk;
let page;

before(async () => {
  await desk.start();
  ({ page } = desk);
});
after(() => desk.remove());

function write(...names) {
  for (const name of names) council.write(name, name);
  return names;
}
const newest = async () => (await desk.statements())[0];
const result = async () => {
  await page.locator("#attested-result > *").waitFor();
  return page.locator("#attested-result").innerText();
};

async function withdraw(reason) {
  await page.getByLabel("Reason").fill(reason);
  await press("Withdraw for good");
}

test("Enter in a field sends nothing, the log gets only a name's hash, and the words stay with their file", async () => {
  await desk.useKey("desk");
  await desk.choose(...write("fake.txt"));
  await page.getByLabel("Caption").fill("This is a fake");
  await page.getByLabel("This is a finding").press("Enter");
  await page.getByLabel("This is a finding").check();
  await press("Dispute 1 file");
  await result();
  const [{ subject, predicate }, ...others] = await desk.statements();
  assert.deepEqual([predicate.finding, subject[0].name, others], ["This is a fake", undefined, []]);
  assert.match(subject[0].annotations.nameHash, /^[0-9a-f]{64}$/);

  await desk.choose(...write("real.txt"));
  assert.equal(await page.getByLabel("Caption").inputValue(), "");
  assert.equal(await page.getByLabel("This is a finding").isChecked(), false);
  await press("Attest 1 file");
  await result();
  council.write("renamed.txt", "real.txt");
  await desk.check("renamed.txt");
  await expectVerdict(page, "good", /signed under another name\./);
});

test("a finding's box doesn't outlast it, even if the next caption is typed first", async () => {
  await desk.useKey("desk");
  await desk.choose(...write("first.txt", "second.txt"));
  await page.getByLabel("Caption").fill("Forged");
  await page.getByLabel("This is a finding").check();
  await page.route(/wait=/, (route) => route.fulfill({ status: 403, json: { detail: "not now" } }), { times: 1 });
  await press("Dispute 2 files");
  assert.match(await result(), /1 file got no receipt/);
  assert.ok(await page.getByLabel("Caption").isDisabled());
  await press("Dispute 2 files");
  await page.locator("#preview").waitFor({ state: "hidden" });

  await page.getByLabel("Caption").fill("The harbour");
  await desk.choose(...write("harbour.txt"));
  await press("Attest 1 file");
  await result();
  const predicates = (await desk.statements()).slice(0, 3).map(({ predicate }) => predicate);
  assert.deepEqual(
    predicates.map(({ caption, finding }) => [caption, finding]),
    [["The harbour", undefined], ...Array(2).fill([undefined, "Forged"])],
  );
});

test("what an editor publishes in one view leaves no green verdict in the other", async () => {
  await desk.check("harbour.txt");
  await page.getByText("Withdraw your").click();
  await withdraw("Mistaken");
  await page.getByText("Readers now see").waitFor();
  assert.equal(await page.locator(".verdict.good").count(), 0);

  await desk.check("real.txt");
  await goTo(page, "Attest");
  await desk.choose("real.txt");
  await page.locator("#caption").fill("Not real after all");
  await page.getByLabel("This is a finding").check();
  await press("Dispute 1 file");
  await result();
  assert.equal(await page.locator("#found .verdict").count(), 0);
});

test("a folder's files are not attested if they have changed, or if their manifest was withdrawn", async () => {
  write("archive/emptied.txt", "archive/sound.txt", "archive/album/forged.txt", "archive/roll/edited.txt");
  council.submit("attest archive/emptied.txt archive/sound.txt --key desk.key");
  for (const folder of ["album", "roll"]) council.submit(`attest --manifest archive/${folder} --key desk.key`);
  council.submit("withdraw archive/album.jurat.json.jurat --reason Forged --key desk.key");
  council.write("archive/emptied.txt", "");
  council.write("archive/roll/edited.txt", "edited");
  write("archive/new.txt");
  const { length } = await desk.statements();

  await desk.useKey("desk");
  await page.locator("#attested-folder").setInputFiles(council.path("archive"));
  await press("Attest 5 files");
  const text = await result();
  for (const file of ["emptied", "edited"]) assert.match(text, RegExp(`${file}.txt: The file has changed since`));
  assert.match(text, /forged.txt: .*withdrawn.*Forged/);
  const added = (await desk.statements()).slice(0, -length).map(({ subject }) => subject[0].digest.sha256);
  assert.deepEqual(added, [await digest(council.read("archive/new.txt"))]);
});

test("a mistaken endorsement is withdrawn without the finding beside it", async () => {
  council.submit("attest fake.txt --caption Genuine --key desk.key");
  await desk.useKey("desk");
  await desk.check("fake.txt");
  await page.getByText("Withdraw your 2 statements").click();
  await withdraw("Mistaken");
  await page.getByText("Choose what to withdraw first").waitFor();
  await page.getByLabel("Your 1 statement for the file").check();
  await press("Withdraw for good");
  await page.getByText("Readers now see").waitFor();
  await expectVerdict(page, "disputed", /This is a fake/);
});

test("a blank reason and a forgotten key are refused, and a reworded reason adds no withdrawal", async () => {
  council.submit(`attest ${write("poll.txt")} --key desk.key`);
  const { length } = await desk.statements();
  await desk.useKey("desk");
  await desk.check("poll.txt");
  await page.getByText("Withdraw your").click();
  await withdraw("  ");
  await page.getByText("Write the reason first").waitFor();

  await goTo(page, "Attest");
  await Promise.all([answer(page, true), press("Forget the key")]);
  await page.getByRole("button", { name: "Make a key" }).waitFor();
  await goTo(page, "Check");
  await withdraw("Forgotten");
  await page.getByText("The key was forgotten").waitFor();
  assert.equal((await desk.statements()).length, length);

  await desk.useKey("desk");
  await desk.check("poll.txt");
  await page.getByText("Withdraw your").click();
  await page.route(/wait=/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await withdraw("Wrong");
  await page.getByText("The node doesn't answer, or has a fault").waitFor();
  await withdraw("Wrong district");
  await page.getByText("Your first reason had reached the log").waitFor();
  assert.equal((await desk.statements()).length, length + 1);
});

test("files of one name get their own addresses, and a new size inherits the caption", async () => {
  for (const day of [1, 2]) council.write(`week/day${day}/image.png`, png(draw(day, 240, 160)));
  await desk.useKey("desk");
  await page.getByLabel("These are photos").check();
  await page.locator("#prefix").fill("https://post.example/2027");
  await desk.choose("week/day1/image.png", "week/day2/image.png");
  assert.match(await page.locator("#prefix").evaluate((field) => field.validationMessage), /Two files would get/);

  await page.locator("#attested-folder").setInputFiles(council.path("week"));
  await page.locator("#preview").getByText("day2/image.png").waitFor();
  await page.getByLabel("Caption").fill("The quay");
  await press("Attest 2 photos");
  await result();
  assert.deepEqual(
    (await desk.statements()).slice(0, 2).map(({ subject }) => subject[0].downloadLocation),
    [2, 1].map((day) => `https://post.example/2027/day${day}/image.png`),
  );

  council.write("small.png", png(draw(1, 180, 120)));
  await desk.choose("week/day1/image.png");
  await page.locator("#renditions").setInputFiles(council.path("small.png"));
  await page.locator("#preview").getByText("small.png").waitFor();
  await press("Attest 1 photo");
  await result();
  const { subject, predicate } = await newest();
  assert.deepEqual([subject.length, predicate.caption], [2, "The quay"]);
});

test("a statement from before the key's enrolment is not shown as its organisation's", async () => {
  council.makeKey("late", "late");
  council.submit(`attest ${write("early.txt")} --key late.key`);
  desk.enrol("late");
  await desk.useKey("late");
  await desk.choose("early.txt");
  await press("Attest 1 file");
  assert.match(await result(), /before your key was enrolled.*with another caption/s);
  assert.equal(await page.locator("#attested-result .good").count(), 0);
});

test("a refusal keeps its cause when the node's advice names a flag", async () => {
  council.makeKey("visitor", "visitor");
  await desk.useKey("visitor");
  for (const [freeText, cause] of Object.entries({
    no: /accepts no free text/,
    yes: /larger than .* daily allowance/,
  })) {
    const terms = `--writers limited --allowance strangers=1KiB --free-text ${freeText}`;
    council.submit(`proposal create ${terms} --description Terms --key council`);
    await desk.choose(...write("letter.txt"));
    await page.getByLabel("Caption").fill("word ".repeat(400));
    await press("Attest 1 file");
    assert.match(await result(), cause);
    assert.doesNotMatch(await result(), / --|no reason/);
  }
});

test("a retired key, an unenrolled one and a lost network each get their own advice on the first screen", async () => {
  council.makeKey("stranger", "stranger");
  council.submit("federation retire-key late.pub --as fed:post --key admin.key");
  council.submit("proposal create --writers known --description closed --key council");
  for (const [key, advice] of Object.entries({
    late: /3 files got no receipt. Your key was retired/,
    stranger: /3 files got no receipt.*not enrolled.*Ask to enrol/,
    desk: /doesn't answer.*Check your connection/,
  })) {
    await desk.useKey(key);
    await desk.choose(...write("one.txt", "two.txt", "three.txt"));
    if (key === "desk") await page.route("**/api/**", (route) => route.abort());
    await press("Attest 3 files");
    assert.doesNotMatch(await result(), / --|\/api\/|the option/);
    const notice = page.locator("#attested-result .notice").first();
    assert.match(await notice.innerText(), advice);
    const { y, height } = await notice.boundingBox();
    assert.ok(y > -1 && y + height <= PHONE.viewport.height + 1, `${key}: ${y}`);
  }
});

test("a writer and a reader see that a node hangs, and can stop", async () => {
  await desk.useKey("desk");
  await desk.choose("one.txt", "two.txt");
  let writes = 0;
  await page.route(/wait=/, (route) => ++writes === 1 && route.continue());
  await press("Attest 2 files");
  await page.locator("#attested-busy", { hasText: /Attesting 2 of 2.*Still waiting/s }).waitFor();
  const { y, height } = await page.getByRole("button", { name: "Stop" }).boundingBox();
  assert.ok(y >= 0 && y + height <= PHONE.viewport.height, String(y));
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  assert.match(await result(), /1 file got no receipt. You stopped this.*Save one.txt.jurat/s);

  await page.route(/subjects/, () => {});
  await goTo(page, "Check");
  await page.locator("#file").setInputFiles(council.path("one.txt"));
  await page.locator("#busy").getByText("Still waiting").waitFor();
  await press("Stop");
  await page.locator("#found").getByText("You stopped this").waitFor();
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await press("Ask again");
  await page.locator("#found .good").waitFor();
});

test("the command for an admin keeps a stranger's id in one word", async () => {
  const id = "-x;touch 'it' $(owned)";
  await desk.useKey("stranger");
  await page.route(/federations\/./, (route) => route.fulfill({ json: {} }));
  await page.locator("#enrol").click();
  await page.locator("#federation").fill(id);
  await press("Save the request");
  const line = await page.locator("#enrol-message .command code").innerText();
  const words = execFileSync("sh", ["-c", `printf '%s\\n' ${line}`], { cwd: council.folder, encoding: "utf8" });
  assert.deepEqual(words.trim().split("\n").slice(3), ["stranger.enrol", `--as=${id}`, "--key", "KEY"]);
});
