// A page with several sources, of which the first lies, lags or fails. The answers are the recorded ones of real nodes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { hex } from "../../js/src/bytes.js";
import { parseVkey } from "../../js/src/vkey.js";
import { answerTo, recorded, serve, situations } from "../../situations/table.js";
import { launch } from "./browser.js";
import { inProject } from "./council.js";

const HOUR = 3600;
const YEAR = 365 * 24 * HOUR;
const PAGE = readFileSync(inProject("crates/pages/assets/verify.html"), "utf8");

let site = {};
const asked = new Set();
const server = await serve((source, route) => {
  if (source === "site") return site[route] ?? 404;
  if (route !== "/checkpoint" && route !== "/api/v1/council") asked.add(source);
  return answerTo(source, route);
});
const browser = await launch();
const page = await browser.newPage();
// No source here is silent, however busy the machine is.
await page.addInitScript(() => {
  const wait = setTimeout;
  window.setTimeout = (action, milliseconds = 0) => wait(action, 20 * milliseconds);
});
after(async () => {
  await browser.close();
  server.close();
});

/** Follows a link to a situation's photo, by a clock that is `age` seconds after the last source's checkpoint. */
async function outcomeOf(name, sources, age = 60) {
  const { anchor, attestors, files } = situations.find((situation) => situation.name === name);
  const [log, ...spares] = sources.map((source) => `/${source}`);
  const pins = attestors.map((vkey) => ({ vkey, key: hex(parseVkey(vkey).key) }));
  const settings = Buffer.from(JSON.stringify({ history: anchor, log, spare_logs: spares, attestors: pins }));
  site = Object.fromEntries(Object.entries(files).map(([path, content]) => [`/${path}`, content]));
  site["/page"] = PAGE.replace("<title>", `<meta name="jurat-page" content="${settings.toString("base64")}">$&`);

  asked.clear();
  await page.clock.setFixedTime(1000 * (recorded.sources[sources.at(-1)].time + age));
  await page.goto(`${server.url}/site/page?file=photo.jpg`);
  return page.locator("[data-outcome]").getAttribute("data-outcome");
}

const FINDING = "the signer later calls the photo fabricated";
const WITHDRAWN = "withdrawn, and a stranger attests it again";
const GOOD = "a node proves a key's standing";

test("a source that proves a fresh answer is the only one to learn of the file", async () => {
  assert.equal(await outcomeOf(GOOD, ["node", "follower"]), "trusted");
  assert.deepEqual([...asked], ["node"]);
});

test("a source that lags hides no withdrawal in any position, and learns of the file only in the first", async () => {
  for (const sources of [
    ["earlier", "broken", "node"],
    ["broken", "earlier", "node"],
    ["node", "broken", "earlier"],
  ]) {
    assert.equal(await outcomeOf(WITHDRAWN, sources), "withdrawn", String(sources));
    assert.equal(asked.has("earlier"), sources[0] === "earlier");
  }
});

test("the next source answers if one fails, withholds or can't prove its answer", async () => {
  for (const [name, sources, outcome] of [
    [GOOD, ["broken", "published", "node"], "trusted"],
    [FINDING, ["withholds", "shortens-lists", "node"], "disputed"],
    ["signed after a theft", ["denies-theft", "node"], "stolen"],
    ["two replacements: a new receipt", ["hides-history", "replaced"], "trusted"],
  ]) {
    assert.equal(await outcomeOf(name, sources), outcome, name);
  }
});

test("the next source answers if one is stale, also when the reader's clock can't tell which", async () => {
  // The earlier source is 44 seconds behind, and has not seen the withdrawal.
  for (const age of [HOUR - 10, YEAR, -YEAR]) {
    assert.equal(await outcomeOf(WITHDRAWN, ["earlier", "node"], age), "withdrawn", `${age} s`);
  }
});

test("proven bad news stays if the later sources know less", async () => {
  assert.equal(await outcomeOf(WITHDRAWN, ["node", "earlier", "broken"], YEAR), "withdrawn");
  assert.equal(await outcomeOf(FINDING, ["published", "earlier"]), "disputed");
});
