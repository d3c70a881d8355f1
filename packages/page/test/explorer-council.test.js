// The explorer of a council whose members change.

import assert from "node:assert/strict";
import { hkdfSync } from "node:crypto";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { after, before, test } from "node:test";
import { ed25519 } from "@noble/curves/ed25519.js";
import { concat, prefixed, u16, u64, utf8 } from "../../js/src/bytes.js";
import { readHistory } from "../../js/src/history.js";
import { councilDigest } from "../../js/src/step.js";
import { freeAddress } from "../../js/test/ports.js";
import { launch, open, picture } from "./browser.js";
import { Council } from "./council.js";
import { alterRecords, expectAccessible, runNode, settled, visit } from "./explored.js";

const council = new Council();
let browser, page;

before(async () => {
  const [{ members }] = council.run("council new council --names paper,archive,lab,press,wire");
  await council.runNodes(members);
  browser = await launch();
  ({ page } = await open(browser, `${council.url}/#overview`, { viewport: { width: 390, height: 800 } }));
});
after(async () => {
  await browser?.close();
  await council.remove();
});

const expectText = (text) => page.locator("#explorer").getByText(text).first().waitFor();

function decide(request) {
  for (const name of ["paper", "archive", "lab", "press"]) council.run(`council sign ${request} council/${name}`);
  council.submit(`council submit ${request}`);
}

/** Signs two Commits for one sequence with a founder's key. */
function equivocate(name) {
  const [{ network, members }] = readHistory(council.read("council.json")).epochs;
  const [, seed] = /^JURAT\+SEED\+\w+\+(.*)/m.exec(council.read(`council/${name}/node.key`));
  const key = new Uint8Array(hkdfSync("sha256", Buffer.from(seed, "base64"), "", "jurat/v1/key/vote", 32));
  const { id } = members.find((member) => member.name === name);
  const place = concat(u64(0n), councilDigest(members), u16(id), u64(0n), u64(1n));
  const votes = [1, 2].flatMap((byte) => {
    const batch = Buffer.alloc(32, byte);
    return [batch, ed25519.sign(concat(prefixed("jurat/v1/pbft/commit"), network, place, batch), key)];
  });
  return concat(utf8("jurat/v1/evidence\n"), network, [3], place, ...votes);
}

test("an accusation names the member", async () => {
  council.write("wire.evidence", equivocate("wire"));
  council.submit("evidence submit wire.evidence --as fed:paper --key council/paper");
  await expectText("fed:paper submitted evidence that wire equivocated");
});

test("each change has its request in the log, and its result in the council's history", async (t) => {
  const asMember = (name, line) => council.submit(`${line} --as fed:${name} --key council/${name}`)[0];
  const { proposal } = asMember("paper", "proposal create --bulletin-price 8 --description Spam");
  for (const name of ["archive", "lab", "press"]) asMember(name, `proposal approve ${proposal}`);
  council.run(`council leave --member wire --council ${council.url} -o wire.change`);
  decide("wire.change");
  await expectText("The council was asked to remove wire");
  await expectText("wire left");
  await expectText(/by \w+ \d+, \d{4}.* signed by paper, archive, lab, press$/);

  council.nodes[2].kill();
  await once(council.nodes[2], "exit");
  rmSync(council.path("council/lab/data"), { recursive: true });
  council.run(`council rejoin council/lab --council ${council.url}`);
  await runNode(t, council.path("council/lab"), `${council.urls[2]}/readyz`);
  await expectText("let lab rejoin after a loss of data");
  await expectText("lab rejoined with a new voting key");

  const [http, peer] = [await freeAddress(), await freeAddress()];
  council.run(`council replace next --member press --name press --council council/paper --http ${http} --peer ${peer}`);
  await runNode(t, council.path("next"), `http://${http}/healthz`);
  decide("next/press.change");
  await expectText("was asked to give press new keys");
  await expectText("press got new keys");
  await expectAccessible(page);

  await page.getByRole("link", { name: "After entry" }).last().click();
  await page.locator("#latest > li:first-child", { hasText: "remove wire" }).locator(".index").click();
  await expectText("Proof that it is in the log");
  assert.match(await settled(page), /remove wire.*History of the council.*wire left.*Epoch\s+0/s);
  await picture(page, "explorer-council");
  assert.match(await visit(page, "federation/fed:press"), /the former node press/);
  assert.match(
    await visit(page, `proposal/${proposal}`),
    /The council then: paper, archive, lab, press, wire.*not vote: wire\n/s,
  );
});

test("a rejoin with the flag of a disaster says so", async () => {
  // The flag comes before two signatures. The page would not show an entry that its proof contradicts.
  await page.route(/records\/proofs/, (route) => route.abort());
  await alterRecords(page, (entry) => (entry[1] === 4 ? entry.fill(1, entry.length - 129) : entry));
  assert.match(await visit(page, "entries"), /let lab rejoin after a disaster/);
});

test("a restored solo log asks no council", async (t) => {
  const solo = new Council();
  t.after(() => solo.remove());
  await solo.startSolo();
  solo.submit("federation configure --name Paper --as fed:paper --key council");
  solo.run("backup council backup");
  solo.nodes[0].kill();
  await solo.ended;
  solo.run("council rejoin backup --accept-risk");
  await solo.runNodes([{ http: solo.url, dir: "backup" }]);

  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.goto(`${solo.url}/#entries`);
  await expectText("paper recorded that it restored its solo log");
});
