// The explorer of a council under version 4 of the registry's rules, which proves nothing about keys.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { launch, open, picture } from "./browser.js";
import { Council } from "./council.js";
import { expectAccessible, visit } from "./explored.js";

const council = new Council();
let browser, page;

const asPaper = (line) => council.submit(`${line} --as fed:paper --key council/paper`)[0];

function attest(file, key) {
  council.write(file, file);
  return council.submit(`attest ${file} --key ${key}.key`)[0].index;
}

before(async () => {
  const [{ members }] = council.run("council new council --names paper,archive,lab,press");
  const genesis = JSON.stringify({ ...JSON.parse(council.read("council/genesis.json")), registry_rules: 4 });
  for (const { name } of members) council.write(`council/${name}/genesis.json`, genesis);
  await council.runNodes(members);
  for (const key of ["desk", "lost", "spare", "board"]) council.makeKey(key, key);
  asPaper("federation add-keys spare.pub --threshold 1 --key spare.key");
  asPaper("federation add-attestors desk.pub --key desk.key");
  browser = await launch();
  ({ page } = await open(browser, `${council.url}/#entry/0`, { viewport: { width: 390, height: 800 } }));
});
after(async () => {
  await browser?.close();
  await council.remove();
});

test("the page says why a signer is unproven, and whose key the node takes it for", async () => {
  for (const view of [`entry/${attest("plain.txt", "desk")}`, "entries"]) {
    const text = await visit(page, view);
    assert.match(text, /which this node lists under fed:paper.*Not confirmed.*version 4 of the registry's rules/s);
  }
});

test("bad news is a verdict only if it needs no word about a key", async () => {
  const [stolen, byAdmin, bySigner] = [attest("a.txt", "lost"), attest("b.txt", "desk"), attest("c.txt", "desk")];
  council.submit("revoke --key lost.key");
  council.submit("withdraw b.txt --reason Wrong --key spare.key");
  council.submit("withdraw c.txt --reason Wrong --key desk.key");

  for (const [index, pattern, marks] of [
    // The last mark is the one in the file's history.
    [bySigner, /Withdrawn/, ["Withdrawn", "Not confirmed", "Withdrawn"]],
    [byAdmin, /Withdrawn, says this node/, ["Not confirmed"]],
    [stolen, /Stolen, says this node/, ["Not confirmed"]],
  ]) {
    assert.match(await visit(page, `entry/${index}`), pattern);
    assert.deepEqual(await page.locator("#explorer .mark").allInnerTexts(), marks);
  }
  await picture(page, "explorer-hearsay");
  await visit(page, "entries");
  await expectAccessible(page);
  await picture(page, "explorer-older-rules");
});

test("the shown commands approve a deal, and then witness it", async () => {
  asPaper("federation configure --min-teams 1");
  asPaper("federation add-team board --member board.pub --key board.key");
  for (const id of ["wire", "court"]) {
    for (const key of [id, `${id}-board`]) council.makeKey(key, key);
    const team = `--team board=${id}-board.pub --min-teams 1 --key ${id}-board.key`;
    council.submit(`federation register fed:${id} --name ${id} --admin ${id}.pub ${team} --key ${id}.key`);
    asPaper(`trust establish fed:${id} --relationship trusted`);
  }
  const deal = "--action data.share --affects fed:wire --description Deal --team board --key board.key";
  await visit(page, `proposal/${asPaper(`proposal create ${deal}`).proposal}`);

  for (const [title, id] of [
    ["How to vote", "wire"],
    ["How to witness", "court"],
  ]) {
    await page.getByText(title).waitFor();
    const values = { FEDERATION: `fed:${id}`, ADMIN_KEY: `${id}.key`, TEAM: "board", TEAM_KEY: `${id}-board.key` };
    const line = await page.locator(".command code").first().innerText();
    council.run(line.replace("jurat ", "").replace(/[A-Z_]+/g, (name) => values[name]));
  }
  await page.locator(".heading").getByText("Approved").waitFor();
});
