// The page that checks a document against its receipt.

import { describePolicy } from "jurat";
import { decodeUtf16 } from "../../js/src/saved.js";
import { byId, onChoice, onDrop, printable, setFile } from "./dom.js";
import { showVerdict } from "./explain.js";
import { builtIn, check } from "./policies.js";

const SLOTS = ["document", "receipt", "policy"];
/** All receipts and policies are shorter, so more of a file need not be read to know that it is something else. */
const LONGEST = 1024 * 1024 + 1;

const hasPolicy = builtIn.length > 0;
const chosen = { document: null, receipt: null, policy: null };
let running = new AbortController();

const beginning = (file) => file.slice(0, LONGEST).arrayBuffer();

/**
 * What a file is by what stands in it. A page with a policy of its own takes no other: whoever sends a forged
 * receipt could send a policy along that approves of it.
 */
async function kindOf(file) {
  const bytes = new Uint8Array(await beginning(file));
  const text = new TextDecoder().decode(decodeUtf16(bytes) ?? bytes).trimStart();
  if (text.startsWith("c2sp.org/tlog-proof@")) return "receipt";
  const isPolicy = /^log\s+\S+\+[0-9a-f]{8}\+/m.test(text) && /^quorum\s/m.test(text);
  return isPolicy && !hasPolicy ? "policy" : "document";
}

function put(slot, file) {
  chosen[slot] = file;
  setFile(byId(slot), file);
}

/** Puts dropped files where they belong, and checks. Of several documents the receipt's own counts. */
async function take(files) {
  const found = { document: [], receipt: [], policy: [] };
  for (const file of files) found[await kindOf(file)].push(file);
  const [receipt = chosen.receipt] = found.receipt;
  found.document.sort((file) => (`${file.name}.jurat` === receipt?.name ? -1 : 0));
  for (const slot of SLOTS) if (found[slot].length > 0) put(slot, found[slot][0]);
  await recheck();
}

/** Takes a file chosen for a slot; one that is clearly something else goes into its own slot if that is empty. */
async function choose(slot) {
  const [file] = byId(slot).files;
  const kind = file ? await kindOf(file) : slot;
  const isElsewhere = kind !== slot && kind !== "document" && chosen[kind] === null;
  if (isElsewhere) {
    byId(slot).value = "";
    put(kind, file);
  } else {
    chosen[slot] = file ?? null;
  }
  await recheck();
}

/** Checks once everything is there. A check that is under way is given up. */
async function recheck() {
  running.abort();
  running = new AbortController();
  const { signal } = running;
  const verdict = byId("verdict");
  verdict.hidden = true;
  byId("busy").hidden = true;
  const { document: file, receipt, policy } = chosen;
  const missing = SLOTS.find((slot) => !chosen[slot] && !(slot === "policy" && hasPolicy));
  if (missing) return showMissing(verdict, missing);
  try {
    const policies = hasPolicy ? builtIn : [{ policy: await beginning(policy) }];
    const result = await check(file, await beginning(receipt), policies, {
      signal,
      progress: (bytes) => showProgress(bytes, file.size),
    });
    if (!signal.aborted) showVerdict(verdict, result, file.name);
  } catch (error) {
    if (!signal.aborted) showUnreadable(verdict, error);
  } finally {
    if (!signal.aborted) byId("busy").hidden = true;
  }
}

function showMissing(place, slot) {
  const isStarted = SLOTS.some((other) => chosen[other]);
  place.className = "hint";
  place.textContent = `Now choose the ${slot}.`;
  place.hidden = !isStarted;
}

function showProgress(bytes, size) {
  const mib = (number) => (number / 1024 / 1024).toFixed(0);
  byId("busy").hidden = false;
  byId("progress").value = size === 0 ? 1 : bytes / size;
  byId("done").textContent = `${mib(bytes)} of ${mib(size)} MiB`;
}

/** The browser can't read a file: it is a folder, or was moved, changed or taken away since it was chosen. */
function showUnreadable(place, error) {
  place.className = "verdict unsure";
  place.textContent = `This can't be read. If it is a file and no folder, choose it again. (${error.message})`;
  place.hidden = false;
}

/** Lets an action take files, and says so if one can't be read. */
const reading =
  (action) =>
  (...taken) =>
    action(...taken).catch((error) => showUnreadable(byId("verdict"), error));

function start() {
  byId("unsupported").hidden = true;
  byId("form").hidden = false;
  if (hasPolicy) {
    const { witnesses, fewest } = describePolicy(builtIn[builtIn.length - 1].policy);
    byId("policy-file").hidden = true;
    byId("trusted").hidden = false;
    byId("trusted").textContent = `This page trusts a record that at least ${fewest} of these have confirmed: ${printable(witnesses.join(", "))}.`;
  }
  for (const slot of SLOTS) onChoice(byId(slot), reading(() => choose(slot)));
  onDrop(reading(take));
}

start();
