// Attesting files: whatever becomes public is shown before anything is sent.

import { Source } from "../../../js/src/source.js";
import {
  byId,
  code,
  definitions,
  element,
  field,
  fill,
  isolated,
  lines,
  longList,
  paragraph,
  problem,
  reveal,
  span,
} from "../dom.js";
import { notice } from "../explain.js";
import { baseName, onChoice, Task, withoutClutter } from "../files.js";
import { isNamedAsManifest, privacyOf } from "../privacy.js";
import { report } from "../report.js";
import { settings } from "../settings.js";
import { nameIn, publicKeyIn } from "../signer.js";
import { count } from "../text.js";
import { refreshHistory } from "../trust.js";
import { download } from "./download.js";
import { enrolmentNotice, offerEnrolment, standingOf } from "./enrolment.js";
import { whyFailed } from "./failure.js";
import { onPublish } from "./form.js";
import { ownKey, showKey } from "./key.js";
import { neighboursAmong } from "./neighbours.js";
import { confirmRevival } from "./past.js";
import { clashAmong, describePhotos, flawOf, readPhotos, rootOf, warningsAbout } from "./photos.js";
import { readersNowSee } from "./readers.js";
import { attestEach } from "./run.js";
import { offerCrop } from "./screenshot.js";

/** @import { Key } from "jurat" */
/** @import { Picked } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Hashed } from "./photos.js" */
/** @import { Ready } from "./run.js" */

const task = new Task(byId("attested-busy"));
const builtInPins = settings.attestors;

/** @type {Promise<Picked[]>} */
const NONE = Promise.resolve([]);

/** The reader's choices, which are read again when they become photos. */
const picks = { files: NONE, renditions: NONE };

/** @type {Ready[]} */
let chosen = [];

const isPhoto = () => field("is-photo").checked;

/** @param {() => void} onSend Called before statements are sent. */
export function showAttesting(onSend) {
  onChoice(field("attested"), choose);
  onChoice(field("attested-folder"), choose);
  onChoice(field("renditions"), chooseRenditions);
  byId("drop-renditions").addEventListener("click", () => chooseRenditions(NONE));
  for (const id of ["caption", "with-name", "prefix", "serves-original"]) {
    byId(id).addEventListener("input", preview);
  }
  byId("is-photo").addEventListener("input", readAgain);
  byId("is-finding").addEventListener("input", () => (isPhoto() ? readAgain() : preview()));
  onPublish(byId("attest-form"), () => submit(onSend));
  showKey(useKey);
}

/** The page knows its reader's own key. */
function useKey() {
  const vkey = ownKey()?.vkey;
  const own = vkey ? [{ key: publicKeyIn(vkey), vkey, label: `your key ${nameIn(vkey)}` }] : [];
  settings.attestors = [...builtInPins, ...own];
  offerEnrolment(ownKey());
  preview();
  checkEnrolment();
}

/** An admin may enrol the key while the page is open, so the node is asked for each choice of files. */
async function checkEnrolment() {
  const key = ownKey();
  const standing = key && chosen.length > 0 ? await standingOf(key).catch(() => undefined) : undefined;
  if (key === ownKey()) byId("key-warning").replaceChildren(enrolmentNotice(standing) ?? "");
}

/** @param {unknown} error */
const showProblem = (error) => reveal(byId("attested-result"), problem(error));

/** Once some files have their statement, the words are fixed for the others, and go when these do. @param {boolean} isLocked */
function lockWords(isLocked) {
  for (const id of ["caption", "is-finding"]) field(id).disabled = isLocked;
}

function clearWords() {
  lockWords(false);
  field("caption").value = "";
  field("is-finding").checked = false;
}

/** Empties the form, so that nothing which was said about one file is taken over for the next. */
function clearForm() {
  clearWords();
  chosen = [];
  Object.assign(picks, { files: NONE, renditions: NONE });
  for (const id of ["attested", "attested-folder", "renditions"]) field(id).value = "";
  byId("attested-count").textContent = "";
  byId("rendition-choice").hidden = byId("original-choice").hidden = true;
  preview();
}

/** Removes the verdicts on the attested files, but not their receipts. */
export function dropVerdicts() {
  for (const shown of byId("attested-result").querySelectorAll(".verdict, .readers")) shown.remove();
}

/** @param {Promise<Picked[]>} picked */
export function choose(picked) {
  if (field("statement").disabled) return;
  if (field("caption").disabled) clearWords();
  picks.files = picked;
  byId("rendition-choice").hidden = true;
  chooseRenditions(NONE);
}

/** @param {Promise<Picked[]>} picked */
function chooseRenditions(picked) {
  picks.renditions = picked;
  readPicks();
}

/** Without files, the last receipts stay in sight. */
const readAgain = () => (picks.files === NONE ? preview() : readPicks());

/** Nothing can be attested while files are read, least of all those chosen before. */
function readPicks() {
  chosen = [];
  byId("attested-result").replaceChildren();
  byId("attested-count").textContent = "";
  preview();

  task.run(
    async (signal) => {
      const { files, skipped } = await read(await picks.files, signal);
      const { files: renditions } = await read(await picks.renditions, signal);
      showCounts(files.length, skipped, renditions.length);
      return isPhoto() ? readPhotos(files, renditions, task, signal, field("is-finding").checked) : files;
    },
    (files) => {
      chosen = files;
      offerCrops();
      preview();
      checkEnrolment();
    },
    showProblem,
  );
}

function offerCrops() {
  /** @param {Promise<Picked>} cropped */
  function add(cropped) {
    lockWords(false);
    choose(Promise.all([...chosen.map(({ path, file }) => ({ path, file })), cropped]));
  }
  const offers = chosen.flatMap((one) => (one.screenshot ? offerCrop(one, one.screenshot, add) : []));
  byId("screenshots").replaceChildren(...offers);
}

/** @param {number} files @param {number} skipped @param {number} renditions */
function showCounts(files, skipped, renditions) {
  const rest = skipped > 0 ? ` Hidden or deleted files, thumbnails and receipts that are left out: ${skipped}.` : "";
  byId("attested-count").textContent = `${count(files, "file")} chosen.${rest}`;
  byId("rendition-choice").hidden = files !== 1;
  byId("rendition-count").textContent =
    renditions > 0
      ? `${count(renditions, "other size")} chosen.`
      : "These are the files that your site serves. One statement covers them all, and so does its withdrawal.";
  byId("drop-renditions").hidden = byId("original-choice").hidden = renditions === 0;
}

/** @param {Picked[]} picked @param {AbortSignal} signal */
async function read(picked, signal) {
  const { wanted, skipped } = withoutClutter(picked);
  const neighbours = await neighboursAmong(picked);
  const lists = new Set(picked.length > 1 ? wanted.filter(isNamedAsManifest) : []);
  const documents = wanted.filter((one) => !lists.has(one));
  const files = (await task.hash(documents, signal)).map(({ sha256, ...one }) => {
    if (sha256 === null) throw new Error(`${one.path} can't be read. Choose the files again.`);
    return { ...one, sha256, neighbours: neighbours.get(one.path) };
  });

  const secret = files.find(await privacyOf(picked.filter(isNamedAsManifest)));
  if (secret)
    throw new Error(`${secret.path} was attested privately. To make it public, choose it without its manifest.`);
  return { files, skipped: skipped.length + lists.size };
}

/** @param {string} path */
const publicName = (path) => (field("with-name").checked ? baseName(path) : null);

/** Returns how files get their public names and addresses. */
const publicity = () => ({
  withNames: field("with-name").checked,
  prefix: isPhoto() ? field("prefix").value.trim() : "",
  root: rootOf(chosen),
  servesOriginal: field("serves-original").checked,
});

function predicate() {
  const text = field("caption").value.trim();
  return text ? { [field("is-finding").checked ? "finding" : "caption"]: text } : {};
}

function preview() {
  const key = ownKey();
  field("caption").required = field("is-finding").checked;
  byId("photo-finding").hidden = !field("is-finding").checked;
  byId("photo-options").hidden = !isPhoto();
  const photos = chosen.flatMap(({ photo }) => photo ?? []);
  const shown = publicity();
  field("prefix").setCustomValidity(flawOf(shown.prefix) || clashAmong(photos, shown));
  byId("needs-key").hidden = key !== undefined || chosen.length === 0;
  byId("preview").hidden = !key || chosen.length === 0;
  if (!key) return;

  const { caption, finding } = predicate();
  const files = chosen.flatMap(filesOf);
  const digests = longList(files, ({ path, sha256 }) => span(isolated(publicName(path) ?? ""), " ", code(sha256)), 20);
  const facts = definitions([
    ["Your name and key", code(key.vkey)],
    ["Your caption", caption && lines(caption)],
    ["Your finding", finding && lines(finding)],
    ["Each file's name", field("with-name").checked ? "becomes public" : fateOfNames()],
    ["The time", "when the council orders it"],
    ["Each file's checksum", element("div", { className: "digests" }, digests)],
    ...describePhotos(photos, shown),
  ]);
  byId("public").replaceChildren(facts);
  const warnings = photos.flatMap((photo) => warningsAbout(photo, shown));
  fill(byId("photo-warnings"), warnings, (texts) => texts.map((text) => notice(text)));
  const verb = field("is-finding").checked ? "Dispute" : "Attest";
  byId("submit").textContent = `${verb} ${count(chosen.length, isPhoto() ? "photo" : "file")}`;
}

const fateOfNames = () =>
  publicity().prefix
    ? "becomes public in its address, if it gets one"
    : "stays private; the log gets a checksum of it, which can only confirm a guess";

/** One statement is about all of these. @param {Ready} one @returns {Hashed[]} */
const filesOf = (one) => [one, ...(one.photo?.renditions ?? [])];

/** @param {() => void} onSend */
async function submit(onSend) {
  const key = ownKey();
  if (!key || chosen.length === 0) return;
  if (field("is-finding").checked && !predicate().finding) return showProblem("Write your finding first.");

  const place = byId("attested-result");
  const steps = ["key", "statement", "preview"].map(field);
  place.replaceChildren();
  onSend();
  for (const step of steps) step.disabled = true;
  await task.runInSight(
    (signal) => attestAll(key, signal),
    (shown) => reveal(place, shown),
    (error) => showProblem(whyFailed(error)),
  );

  for (const step of steps) step.disabled = false;
  (place.querySelector("a") ?? byId("submit")).focus({ preventScroll: true });
}

/** Each file gets its own statement, so that it can be published and withdrawn alone. @param {Key} key @param {AbortSignal} signal */
async function attestAll(key, signal) {
  await task.step(signal, "progress.attesting", 0, chosen.length);
  const [standing] = await Promise.all([standingOf(key, signal), refreshHistory(new Source(".", signal))]);
  const { caption, finding } = predicate();
  const digests = filesOf(chosen[0]).map(({ sha256 }) => sha256);
  const vouchAgain = chosen.length === 1 && !finding && (await confirmRevival(digests, caption, key, signal));
  const isRoutine = chosen.length > 1;
  const run = { key, standing, caption, finding, publicity: publicity(), isRoutine, vouchAgain, signal };
  const outcomes = await attestEach(chosen, run, (done) =>
    task.step(signal, "progress.attesting", done, chosen.length),
  );

  /** @type {Result[]} */
  const results = [];
  const attested = [];
  const corrected = [];
  /** @type {string[]} */
  const remarks = [];
  /** The number of files without a receipt, by the cause. @type {Map<string, number>} */
  const missing = new Map();
  for (const [one, { receipt, ruling, instead, notes = [], cause }] of outcomes) {
    const { path } = one;
    remarks.push(...notes.map((text) => `${path}: ${text}`));
    results.push({ path, ruling, instead });
    if (cause) missing.set(cause, (missing.get(cause) ?? 0) + 1);
    if (!receipt) continue;
    const authors = ruling?.account?.authors ?? [];
    if (authors.some(({ replaced, withdrawals }) => replaced.length + withdrawals.length > 0)) corrected.push(one);
    attested.push(...filesOf(one).map(({ path, file }) => ({ path, file, receipt })));
  }
  if (attested.length > 0 && missing.size === 0) clearForm();
  else if (attested.length > 0) lockWords(true);

  return element(
    "div",
    {},
    ...Array.from(missing, ([why, files]) => notice(`${count(files, "file")} got no receipt. ${why}`)),
    remarks.length > 0 && element("div", { className: "notice" }, longList(remarks, isolated, 20)),
    // Stopping this last look must not lose the receipts.
    await readersNowSee(corrected, run, signal).catch((error) => (signal.aborted ? null : Promise.reject(error))),
    attested.length > 0 && (await download(attested)),
    attested.length > 0 && paragraph("Keep each receipt beside its file. Anyone who has both can check them offline."),
    report(results),
  );
}
