// The table of situations that all verifiers share, in both pages.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { hex } from "../../js/src/bytes.js";
import { parseVkey } from "../../js/src/vkey.js";
import { answerTo, serve, situations } from "../../situations/table.js";
import { launch, picture } from "./browser.js";
import { inProject } from "./council.js";

const TONES = {
  invalid: "bad",
  disputed: "disputed",
  stolen: "revoked",
  withdrawn: "withdrawn",
  unchecked: "unchecked",
  trusted: "good",
  "unknown-signer": "unsure",
};

/** The page that is open, and the source that answers beside it. */
const current = {};
const server = await serve(
  (source, route) => (route === "/page" ? current.html : answerTo(source, route)),
  () => current.source,
);
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 375, height: 667 } });
after(async () => {
  await browser.close();
  server.close();
});

/** Opens a page with a situation's history and pins. */
async function load(name, { anchor, attestors = [], federations = [], source, files }) {
  const pins = attestors.map((vkey) => ({ vkey, key: hex(parseVkey(vkey).key) }));
  // A page that was built before any key was enrolled has to learn them all from the log.
  const lists = federations.map((pin) =>
    typeof pin === "string" ? { id: pin, name: pin, log_size: 0, keys: [] } : pin,
  );
  const settings = Buffer.from(JSON.stringify({ history: anchor, log: ".", attestors: pins, federations: lists }));
  const html = readFileSync(inProject(`crates/pages/assets/${name}.html`), "utf8").replace(
    "<title>",
    `<meta name="jurat-page" content="${settings.toString("base64")}">$&`,
  );

  // Loading takes longer than checking. Files that come with receipts start afresh, but a newer history is kept.
  const hasReceipt = Object.keys(files).some((path) => path.endsWith(".jurat"));
  // A page also keeps the size of the log that it has seen, and each source has a log of its own.
  const hasSeenOther = source && current.asked && current.asked !== source;
  const isReusable = html === current.html && hasReceipt && current.source !== "replaced" && !hasSeenOther;
  if (current.source === "replaced") await page.evaluate(() => localStorage.clear());
  Object.assign(current, { html, source, asked: source ?? (isReusable ? current.asked : undefined) });
  if (isReusable) return;
  await page.goto(`${server.url}/log/page`);
}

/** Runs in the page: drops the files, asks the log if there is a source, and returns the headline about a path. */
async function headlineAfterDrop({ files, check, source, now }) {
  Date.now = () => Number(now);
  const dataTransfer = new DataTransfer();
  for (const [path, text] of Object.entries(files)) dataTransfer.items.add(new File([text], path));
  document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));

  async function results() {
    while (!document.querySelector("[data-outcome]")) await new Promise((done) => setTimeout(done, 20));
    return [...document.querySelectorAll("[data-outcome]")];
  }
  await results();
  if (source) document.getElementById("ask")?.click();

  // A folder's verdict covers its files.
  const shown = (await results()).find(({ dataset }) => `${check}/`.startsWith(dataset.path.replace(/\/?$/, "/")));
  return [shown.dataset.outcome, (shown.querySelector(".verdict") ?? shown).classList[1], shown.textContent];
}

const WORDS = {
  "key-unproven": /shows nothing against it|The server says|no proof of whose key/,
  "voided-finding": /A finding about this file may still hold/,
  erased: /last statement was erased/,
  stale: /over an hour old/,
  incomplete: /Can't check wh|A published copy/,
};

for (const situation of situations.filter(({ type, at_least }) => !type && !at_least)) {
  // Both pages share their checks, so a node's page repeats only the rows without receipts.
  const isSearch = situation.source && Object.keys(situation.files).length === 1;
  for (const name of isSearch ? ["verify", "node"] : ["verify"]) {
    test(`${name}.html: ${situation.name}`, { timeout: 120_000 }, async () => {
      await load(name, situation);
      const [outcome, tone, text] = await page.evaluate(headlineAfterDrop, situation);
      const expected = situation.name.includes("not plain") ? "stated" : TONES[situation.outcome];
      assert.deepEqual([outcome, tone], [situation.outcome, expected], text);
      if (situation.doubt in WORDS) assert.match(text, WORDS[situation.doubt]);
      await picture(page, `${name}-${situation.name.replace(/\W+/g, "-")}`, false);
    });
  }
}
