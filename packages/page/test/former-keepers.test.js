// A solo log gets a new key. What rests on the retired one alone says so, and a pack must prove its entries again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { skip } from "../../js/test/log.js";
import { ChangingStage } from "../../stories/changes.js";
import { unzip } from "../../stories/packed-page.js";
import { expectVerdict, launch, open } from "./browser.js";

const FORMER = /Only former keepers of the log vouch for this date/g;

test("the page marks a retired key's dates, and trusts its entries only with the pack's own proof", {
  skip,
}, async (t) => {
  const stage = new ChangingStage(null, true);
  t.after(() => stage.remove());
  await stage.start();
  await stage.vkey("desk");
  async function attestAndPack(name, files) {
    stage.write(`${name}.txt`, name);
    await stage.submit(`attest ${name}.txt --key desk.key`);
    await stage.submit(`pack ${files} -o ${name}.zip --council council.json`);
    await unzip(stage.path(`${name}.zip`), stage.folder);
  }
  await attestAndPack("early", "early.txt");
  await stage.change();
  await attestAndPack("late", "early.txt");
  await stage.command("page --council council.json --attestor desk.pub -o verify.html");

  const browser = await launch();
  t.after(() => browser.close());
  const { page } = await open(browser, pathToFileURL(stage.path("verify.html")).href);
  /** Returns the number of dates that are marked. */
  async function marksOn(label, paths, tone, ...patterns) {
    await page.reload();
    await page.getByLabel(label).setInputFiles(paths.map(stage.path));
    return (await expectVerdict(page, tone, ...patterns)).match(FORMER)?.length ?? 0;
  }
  assert.equal(await marksOn("Choose files", ["late.txt", "late.txt.jurat"], "good"), 0);
  assert.equal(await marksOn("Choose files", ["early.txt", "early.txt.jurat"], "good"), 1);
  assert.equal(
    await marksOn("Choose a folder", ["early"], "good", /complete up to/),
    2,
    "the pack's date and the file's",
  );
  assert.equal(await marksOn("Choose a folder", ["late/data"], "good", /complete up to/), 1);

  const info = String(stage.read("late/bag-info.txt"));
  stage.write("late/bag-info.txt", info.replace(/^Jurat-Inclusion: .*\n/gm, ""));
  await marksOn("Choose a folder", ["late"], "unchecked", /lacks some proofs/);
  stage.write("late/bag-info.txt", info.replace(/(?<=^Jurat-Inclusion: \d+:).{8}/m, "AAAAAAAA"));
  await marksOn("Choose a folder", ["late"], "bad", /This pack is damaged/);
});
