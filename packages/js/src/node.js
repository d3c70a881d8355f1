// Files with their receipts beside them, under the names that `jurat verify` looks for. This module needs Node.js.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { link, open, readFile, rm, stat } from "node:fs/promises";
// @ts-expect-error: the package is checked without the types of Node.js
import { basename, dirname, join } from "node:path";
import { randomBytes } from "@noble/hashes/utils.js";
import { attestWith } from "./attest.js";
import { attestEach } from "./attest-many.js";
import { MAX_BATCH_ITEMS } from "./batches.js";
import { equal, hash, hex, toBytes, utf8 } from "./bytes.js";
import { candidateOf } from "./candidate.js";
import { parseCheckpoint } from "./checkpoint.js";
import { contentAt } from "./disk-file.js";
import { Failure } from "./failure.js";
import { refuseUnknown } from "./options.js";
import { MAX_RECEIPT_BYTES, readReceipt } from "./receipt.js";
import { Folders, receiptsBeside, refusePrivate, whatReceiptsShow } from "./sidecars.js";
import { leafHash, parseAttestation, withdrawalSubject } from "./statement.js";

/** Other users of the machine must not read a private manifest's salt. */
const PRIVATE_MODE = 0o600;
const PUBLIC_MODE = 0o666;

/** @type {typeof import("./node.js").attestFile} */
export async function attestFile(path, key, node, anchor, options = {}) {
  refuseUnknown("attestFile", options);
  const { file, lookBeside } = await opened(path, key, options, new Folders());
  const { name = basename(path) } = options;
  return attestWith(lookBeside, file, key, node, anchor, { ...options, name });
}

/** @type {typeof import("./node.js").attestFiles} */
export async function attestFiles(paths, key, node, anchor, keep, options = {}) {
  refuseUnknown("attestFiles", options);
  let folders = new Folders();
  let count = 0;
  /** @param {string} path @param {import("./intent.js").Intent} intent */
  async function read(path, intent) {
    // Only one batch's listings are held.
    if (count++ % MAX_BATCH_ITEMS === 0) folders = new Folders();
    const { file, lookBeside } = await opened(path, key, { ...options, routine: true }, folders);
    return candidateOf(file, intent, lookBeside, basename(path));
  }
  return attestEach(read, paths, key, node, anchor, keep, options);
}

/**
 * @param {string} path
 * @param {import("./index.js").Key} key
 * @param {import("./node.js").FileOptions} options
 * @param {Folders} folders
 */
async function opened(path, { vkey }, options, folders) {
  const file = await contentAt(path);
  if (!options.private && !options.public) await refusePrivate(path, folders);
  const refusesChange = Boolean(options.refuseChanged || options.routine) && !options.acceptChanges;
  /** @param {string} sha256 */
  const lookBeside = (sha256) => whatReceiptsShow(path, sha256, vkey, refusesChange, folders);
  return { file, lookBeside };
}

/** @type {typeof import("./node.js").saveReceipt} */
export async function saveReceipt(path, { receipt, manifest }) {
  const bytes = toBytes(receipt);
  const { attestor, entry } = identify(bytes);
  const base = manifest === undefined ? path : await saveManifest(path, toBytes(manifest));

  const places = [`${base}.jurat`, `${base}.${attestor.id}.jurat`, `${base}.${idOf(entry)}.jurat`];
  return saveAtFirst(places, bytes, PUBLIC_MODE, (known) => isReceiptOf(known, entry));
}

/** @type {typeof import("./node.js").withdrawnReceipts} */
export async function withdrawnReceipts(path, withdrawals) {
  /** @param {Uint8Array} receipt */
  const attestationIn = (receipt) => parseAttestation(readReceipt(receipt).extra);
  const ids = withdrawals.map(({ receipt }) => attestationIn(toBytes(receipt)).statement.subjects[0].sha256);
  const receipts = await receiptsBeside(path);
  return receipts.filter(({ attestation }) => ids.includes(withdrawalSubject(attestation))).map(({ place }) => place);
}

/** @param {string} path @param {Uint8Array} manifest */
function saveManifest(path, manifest) {
  const places = [`${path}.jurat.json`, `${path}.${idOf(hash(manifest))}.jurat.json`];
  return saveAtFirst(places, manifest, PRIVATE_MODE, (known) => equal(known, manifest));
}

/** @param {Uint8Array} digest */
const idOf = (digest) => hex(digest.subarray(0, 4));

/** Returns a receipt's signer, and a hash of its log and entry. @param {Uint8Array} receipt */
function identify(receipt) {
  const { extra, note } = readReceipt(receipt);
  const attestation = parseAttestation(extra);
  const { origin } = parseCheckpoint(note.text);
  return { attestor: attestation.attestor, entry: hash(leafHash(attestation), utf8(origin)) };
}

/** @param {Uint8Array} file @param {Uint8Array} entry */
function isReceiptOf(file, entry) {
  try {
    return equal(identify(file).entry, entry);
  } catch (error) {
    if (error instanceof Failure) return false;
    throw error;
  }
}

/**
 * Returns the place that already has the same thing, or else writes to the first free one.
 * @param {string[]} places
 * @param {Uint8Array} content
 * @param {number} mode
 * @param {(known: Uint8Array) => boolean} isSame
 */
async function saveAtFirst(places, content, mode, isSame) {
  /** @param {string} place */
  async function hasIt(place) {
    const there = await stat(place).catch(() => null);
    const mayBeSame = there?.isFile() && there.size <= Math.max(content.length, MAX_RECEIPT_BYTES);
    return mayBeSame && isSame(await readFile(place));
  }
  for (const place of places) if (await hasIt(place)) return place;

  // A reader never sees half a file, and of two writers only one gets a name. The draft's own name is short, since the
  // receipt's may just fit, and hidden, so that `jurat attest -r` never logs it.
  const draft = join(dirname(places[0]), `.jurat-${hex(randomBytes(8))}`);
  try {
    await writeNew(draft, content, mode);
    for (const place of places) if ((await putNew(draft, place, content, mode)) || (await hasIt(place))) return place;
  } finally {
    await rm(draft, { force: true });
  }
  throw new Error(`${places[0]} and the places beside it are taken by other files`);
}

/**
 * Returns false if the place is taken.
 * @param {string} draft
 * @param {string} place
 * @param {Uint8Array} content
 * @param {number} mode
 */
async function putNew(draft, place, content, mode) {
  try {
    // Some file systems have no hard links. Those often lack `chmod` too, which `copyFile` needs.
    await link(draft, place).catch(() => writeNew(place, content, mode));
    return true;
  } catch (error) {
    if (/** @type {{ code?: string }} */ (error).code === "EEXIST") return false;
    throw error;
  }
}

/**
 * Creates a file, and removes it again if the disk has no room for all of it.
 * @param {string} path
 * @param {Uint8Array} content
 * @param {number} mode
 */
async function writeNew(path, content, mode) {
  const file = await open(path, "wx", mode);
  try {
    await file.writeFile(content);
    await file.sync();
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}
