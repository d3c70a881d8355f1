// Unpacked packs, offline, in their own page and in a publisher's that was built before any of the bad news.

import assert from "node:assert/strict";
import { appendFileSync, cpSync, readdirSync, rmSync } from "node:fs";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { assertPageAgrees, outcomesIn, unzip, zip } from "../../stories/packed-page.js";
import { expectVerdict, launch, open, picture } from "./browser.js";
import { Council } from "./council.js";
import { draw, png } from "./drawing.js";

const FILES = "sound.txt retracted.txt stolen.txt disputed.txt small.png album";

const council = new Council();
const pages = {};
let browser;
let withdrawal;

before(async () => {
  await council.startSolo();
  for (const key of ["day", "laptop", "admin", "chief", "checker"]) council.makeKey(key, key);
  for (const [id, name, admin, keys] of [
    ["paper", "'The Paper'", "admin", ["day", "laptop"]],
    ["facts", "Facts", "chief", ["checker"]],
  ]) {
    council.submit(`federation register fed:the-${id} --name ${name} --admin ${admin}.pub --key ${admin}.key`);
    const enrolled = `${keys.map((key) => `${key}.pub`).join(" ")} ${keys.map((key) => `--key ${key}.key`).join(" ")}`;
    council.submit(`federation add-attestors ${enrolled} --as fed:the-${id} --key ${admin}.key`);
    council.submit(`proposal create --admit fed:the-${id} --description welcome --key council`);
  }
  for (const name of ["sound", "retracted", "stolen", "disputed"]) {
    council.write(`${name}.txt`, name);
    council.submit(`attest ${name}.txt --caption 'Words of ${name}' --key ${name === "stolen" ? "laptop" : "day"}.key`);
  }
  council.write("large.png", png(draw(1, 480, 320)));
  council.write("small.png", png(draw(1, 360, 240)));
  council.submit("attest --photo large.png --rendition small.png --caption 'The harbour' --key day.key");
  council.write("album/notes.txt", "its notes");
  council.submit("attest album --manifest --key day.key");
  const publishers = council.page(`--federation fed:the-paper --registry ${council.url} --lookup ${council.url}`);
  await pack("early", "sound.txt stolen.txt");

  [{ index: withdrawal }] = council.submit(
    "withdraw retracted.txt --colleagues --reason 'Wrong place' --key admin.key",
  );
  council.submit(
    "federation revoke-key laptop.pub --stolen-since 2020-01-01 --keep-successors --as fed:the-paper --key admin.key",
  );
  council.submit("attest disputed.txt --finding 'Another city' --key checker.key");
  council.submit("attest large.png --finding 'Staged' --key checker.key");
  await pack("whole", FILES);

  browser = await launch();
  ({ page: pages.publisher } = await open(browser, publishers));
  ({ page: pages.own } = await open(browser, pathToFileURL(council.path("whole/whole/data/verify.html")).href));
  for (const page of Object.values(pages)) await page.context().setOffline(true);
});
after(async () => {
  await browser?.close();
  await council.remove();
});

async function pack(name, files) {
  council.submit(`pack ${files} -o ${name}.zip --council council.json`);
  await unzip(council.path(`${name}.zip`), council.path(name));
}

/** Copies the whole pack, changes the copy, and returns its folder. */
function spoiled(name, change) {
  cpSync(council.path("whole/whole"), council.path(name), { recursive: true });
  change((path) => council.path(`${name}/${path}`));
  return name;
}

async function choose(page, folder) {
  await page.reload();
  await page.getByLabel("Choose a folder").setInputFiles(council.path(folder));
  await page.locator(".verdict").first().waitFor();
}

async function outcomesOn(page) {
  const rows = await page.locator("[data-outcome]").evaluateAll((all) => all.map(({ dataset }) => ({ ...dataset })));
  return Object.fromEntries(rows.map(({ path, outcome }) => [path.replace(/.*data\/files\/|\/$/g, ""), outcome]));
}

/** Opens a file's row, and returns its text. */
async function rowOf(page, file) {
  const row = page.locator(`[data-path$="/${file}"]`);
  await row.locator("summary").first().click();
  await row.locator(".verdict").first().waitFor();
  return row.innerText();
}

for (const [name, pins, good] of [
  ["own", "", "unknown-signer"],
  ["publisher", "--federation fed:the-paper", "trusted"],
]) {
  test(`the ${name} page gives the command's outcomes, from any of a pack's folders`, async () => {
    const expected = outcomesIn(council.run(`verify --pack whole.zip --council council.json ${pins}`, 1));
    assert.deepEqual(expected, {
      album: good,
      "disputed.txt": good,
      "retracted.txt": "withdrawn",
      "small.png": good,
      "sound.txt": good,
      "stolen.txt": "stolen",
    });
    for (const folder of ["whole", "whole/whole", "whole/whole/data"]) {
      await choose(pages[name], folder);
      assert.deepEqual(await outcomesOn(pages[name]), expected, folder);
      await expectVerdict(
        pages[name],
        "revoked",
        /This pack is complete up to .*\d{4}/,
        /2 files are disputed by Facts/,
      );
    }
    await picture(pages[name], `pack-${name}`);
  });

  test(`the ${name} page shows an admin's retraction with its reason, and no caption as current`, async () => {
    await choose(pages[name], "whole");
    const row = pages[name].locator('[data-path$="/retracted.txt"]');
    assert.doesNotMatch(await row.innerText(), /Words of retracted/);
    assert.match(await rowOf(pages[name], "retracted.txt"), /withdrawn.*The Paper.*Wrong place/is);
  });

  test(`the ${name} page shows a theft that was reported after it was built`, async () => {
    await choose(pages[name], "whole");
    const row = await rowOf(pages[name], "stolen.txt");
    assert.match(row, /A thief may have signed this/);
    assert.doesNotMatch(row, /Signed by The Paper/);
  });

  test(`the ${name} page shows a fact-checker's finding about a file, or about another size`, async () => {
    await choose(pages[name], "whole");
    assert.match(await rowOf(pages[name], "disputed.txt"), /Disputed by Facts.*Another city/s);
    assert.match(await rowOf(pages[name], "small.png"), /Disputed by Facts.*Staged.*another size/s);
  });

  test(`the ${name} page says that a file with one more byte was changed`, async () => {
    const folder = spoiled(`longer-${name}`, (path) => appendFileSync(path("data/files/sound.txt"), "!"));
    for (const chosen of [folder, `${folder}/data`]) {
      await choose(pages[name], chosen);
      await expectVerdict(pages[name], "bad", /changed after it was packed/, /sound\.txt/);
      assert.deepEqual(await outcomesOn(pages[name]), { "sound.txt": "invalid" });
    }
  });

  test(`the ${name} page calls a pack without a withdrawal's receipt damaged`, async () => {
    const folder = spoiled(`shorter-${name}`, (path) => rmSync(path(`data/receipts/${withdrawal}.jurat`)));
    for (const chosen of [folder, `${folder}/data`]) {
      await choose(pages[name], chosen);
      await expectVerdict(pages[name], "bad", /This pack is damaged/);
      assert.deepEqual(Object.values(await outcomesOn(pages[name])), ["invalid"]);
    }
    await picture(pages[name], "pack-damaged");
  });
}

test("the summary says what to open, and calls no disputed file valid", () => {
  const summary = String(council.read("whole/whole/data/SUMMARY.txt"));
  assert.match(summary, /open verify\.html/);
  assert.match(summary, /^files\/sound\.txt: valid$/m);
  assert.doesNotMatch(summary, /(disputed\.txt|small\.png): valid/);
  assert.match(summary, /^files\/small\.png: signed, but DISPUTED$/m);
  assert.match(summary, /^files\/small\.png: DISPUTED\n +about +another size(.*\n)+? +FINDING +Staged$/m);
});

test("what an archive or a file manager adds spoils no pack", async () => {
  const folder = spoiled("archived", (path) => {
    for (const added of ["manifest-sha512.txt", "data/files/.DS_Store"]) appendFileSync(path(added), "");
  });
  council.write(`${folder}/bag-info.txt`, String(council.read(`${folder}/bag-info.txt`)).replace(/.{70}/g, "$&\r\n "));
  await choose(pages.publisher, folder);
  await expectVerdict(pages.publisher, "revoked", /1 of 6 files/, /complete up to/, /2 files are disputed/);
});

test("a pack without the lines about another size is not called complete, nor its photo trusted", async () => {
  const folder = spoiled("unlinked", () => {});
  const info = String(council.read(`${folder}/bag-info.txt`));
  council.write(`${folder}/bag-info.txt`, info.replace(/^Jurat-Linked:.*\n/gm, ""));
  await choose(pages.publisher, folder);
  assert.equal((await outcomesOn(pages.publisher))["small.png"], "unchecked");
  assert.doesNotMatch(await expectVerdict(pages.publisher, "revoked", /lacks some proofs/), /complete up to/);
});

test("the payload of a pack whose page has no copy of the records sends the reader to the folder above", async () => {
  const folder = spoiled("pageless", (path) => rmSync(path("data/verify.html")));
  await choose(pages.publisher, `${folder}/data`);
  assert.ok(!Object.values(await outcomesOn(pages.publisher)).includes("trusted"));
  await pages.publisher.getByText("Choose the folder above it").waitFor();
});

test("the log brings a pack up to date, and a silent one takes no bad news away", async () => {
  const page = pages.publisher;
  const ask = async () => {
    await page.locator("#ask").click();
    await page.locator(".unasked").waitFor({ state: "detached" });
    await page.locator(".verdict").first().waitFor();
    return outcomesOn(page);
  };
  await choose(page, "whole");
  const { "sound.txt": sound, "stolen.txt": stolen, "retracted.txt": retracted } = await ask();
  assert.deepEqual([sound, stolen, retracted], ["unchecked", "stolen", "withdrawn"]);

  await page.context().setOffline(false);
  await choose(page, "early");
  assert.deepEqual(await outcomesOn(page), { "sound.txt": "trusted", "stolen.txt": "trusted" });
  assert.deepEqual(await ask(), { "sound.txt": "trusted", "stolen.txt": "stolen" });
});

test("a pack's receipts don't stay behind for the next file", async () => {
  await choose(pages.publisher, "whole");
  await pages.publisher.getByLabel("Choose files").setInputFiles(council.path("stolen.txt"));
  await pages.publisher.getByText("No receipt for this file").waitFor();
});

test("a page of another log refuses the pack, and doesn't call it damaged", async (t) => {
  const other = new Council();
  await other.startSolo("log.example/other");
  t.after(() => other.remove());
  const { page } = await open(browser, other.page(""));
  await choose(page, "whole");
  await expectVerdict(page, "bad", /doesn't know this record/);
});

test("a page that is newer than a pack adds the thefts that it knows", async () => {
  const { page } = await open(browser, council.page(`--federation fed:the-paper --registry ${council.url}`));
  await choose(page, "early");
  assert.deepEqual(await outcomesOn(page), { "sound.txt": "trusted", "stolen.txt": "stolen" });
});

test("copies, swapped names and outdated manifests are sorted as the command sorts them", async () => {
  for (const [name, content] of Object.entries({ "one.txt": "one", "two.txt": "two", "copy.txt": "sound" })) {
    council.write(name, content);
  }
  council.submit("attest one.txt two.txt --key day.key");
  council.write("album/more.txt", "more notes");
  council.submit("attest album --manifest --accept-changes --key day.key");
  await pack("sorted", "one.txt two.txt copy.txt sound.txt album");

  const bag = "sorted/sorted";
  const rewrite = (path, change) => council.write(`${bag}/${path}`, change(String(council.read(`${bag}/${path}`))));
  const attestors = [String(council.read("day.pub"))];
  async function compare(name, code) {
    await zip(council.path(bag), council.path(name));
    const lines = council.run(`verify --pack ${name} --council council.json --attestor day.pub`, code);
    await assertPageAgrees(council.path(name), String(council.read("council.json")), { attestors }, lines);
    return outcomesIn(lines);
  }
  assert.ok(readdirSync(council.path(`${bag}/data/files`)).filter((name) => name.endsWith(".json")).length > 1);
  assert.equal((await compare("same.zip", 0))["copy.txt"], "trusted");

  const swap = (text) => text.replace(/one|two/g, (word) => (word === "one" ? "two" : "one"));
  for (const path of ["data/files/one.txt", "data/files/two.txt", "manifest-sha256.txt"]) rewrite(path, swap);
  assert.equal((await compare("swapped.zip", 1))["one.txt"], "invalid");
});
