// The outcomes that the checker page gives an unpacked pack, without a browser, and those of `jurat verify --pack`.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { readAnchor } from "../js/src/anchor.js";
import { reportOf } from "../js/src/failure.js";
import { digest } from "../js/src/index.js";
import { inquire } from "../js/src/inquiry.js";
import { bagsAmong } from "../page/src/pack/bag.js";
import { casesOf, evidenceOf, needsVerdict } from "../page/src/pack/cases.js";
import { Recording } from "../page/src/pack/completeness.js";
import { readContents } from "../page/src/pack/contents.js";
import { PackLookup } from "../page/src/pack/lookup.js";

/** @import { Demands } from "../js/src/index.js" */
/** @typedef {Record<string, string>} Outcomes By file. A pack that is refused has only one, under the name "". */

const { JURAT_PYTHON = "python3" } = process.env;

/** @param {string} zip @param {string} folder */
export const unzip = (zip, folder) => promisify(execFile)(JURAT_PYTHON, ["-Sm", "zipfile", "-e", zip, folder]);

/** @param {string} folder @param {string} zip */
export const zip = (folder, zip) => promisify(execFile)(JURAT_PYTHON, ["-Sm", "zipfile", "-c", zip, folder]);

/** Returns the files of a ZIP as a reader would choose them after unpacking it. @param {string} zip */
async function chosenFrom(zip) {
  const folder = mkdtempSync(join(tmpdir(), "jurat-pack-"));
  try {
    await unzip(zip, folder);
    const chosen = [];
    for (const path of readdirSync(folder, { recursive: true })) {
      if (statSync(join(folder, path)).isDirectory()) continue;
      const bytes = readFileSync(join(folder, path));
      chosen.push({ path, file: new Blob([bytes]), sha256: await digest(bytes) });
    }
    return chosen;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** @param {string} zip @param {string} history @param {Demands} demands @returns {Promise<Outcomes>} */
export async function outcomesInPage(zip, history, demands) {
  const [bag] = bagsAmong(await chosenFrom(zip));
  if (!bag) return {};
  let recording;
  try {
    recording = await Recording.of(await readContents(bag), readAnchor(history));
  } catch (error) {
    return { "": reportOf(error).checked ? "invalid" : "unchecked" };
  }

  const lookup = new PackLookup(recording, []);
  const outcomes = {};
  for (const packed of casesOf(recording)) {
    const ruling = await inquire(await evidenceOf(packed, recording, lookup, demands), lookup, demands);
    if (needsVerdict(packed, ruling)) outcomes[packed.name.replace(/\/$/, "")] = ruling.outcome;
  }
  return outcomes;
}

/** @param {object[]} lines What `jurat --json verify --pack` printed. @returns {Outcomes} */
export function outcomesIn([pack, ...lines]) {
  if (lines.length === 0 && !pack.pack) return { "": pack.checked ? "invalid" : "unchecked" };
  const verdicts = lines.filter(({ outcome }) => outcome);
  return Object.fromEntries(verdicts.map(({ file, outcome }) => [file.slice(pack.file.length + 1), outcome]));
}

/** @param {string} zip @param {string} history @param {Demands} demands @param {object[]} lines */
export async function assertPageAgrees(zip, history, demands, lines) {
  const said = lines.map(({ file, outcome_reason }) => `${file}: ${outcome_reason}`).join("\n");
  const page = await outcomesInPage(zip, history, demands);
  const message = `the page gives a pack ${JSON.stringify(page)}; the command says\n${said}`;
  // Without its history or its files, a ZIP is no pack for the command. The page may still call it a damaged one.
  if (lines[0].pack || lines[0].failed === "pack") assert.deepEqual(page, outcomesIn(lines), message);
  else assert.deepEqual(Object.keys(page).filter(Boolean), [], message);
}
