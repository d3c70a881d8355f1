// What the receipts and manifests beside a file say about it. This module needs Node.js.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { readdir, readFile, stat } from "node:fs/promises";
// @ts-expect-error: the package is checked without the types of Node.js
import { basename, dirname } from "node:path";
import { equal } from "./bytes.js";
import { Failure } from "./failure.js";
import { publicKey } from "./identity.js";
import { MAX_MANIFEST_BYTES, parseManifest, unedited } from "./manifest.js";
import { MAX_RECEIPT_BYTES, readReceipt } from "./receipt.js";
import { parseAttestation } from "./statement.js";

/** @import { Notice } from "./index.js" */

/** What follows a file's name in that of its manifest. */
const MANIFEST_SUFFIX = /^(\.[0-9a-f]{8})?\.jurat\.json$/;
/** What follows a file's name in that of its receipt, or of its manifest's receipt. */
const RECEIPT_SUFFIX = /^((\.[0-9a-f]{8})?\.jurat\.json)?(\.[0-9a-f]{8})?\.jurat$/;

/** Returns what follows a file's name in those of its neighbours. @param {string} path @returns {Promise<string[]>} */
async function suffixesBeside(path) {
  const base = basename(path);
  /** @type {string[]} */
  const names = await readdir(dirname(path));
  return names.flatMap((name) => (name.startsWith(base) ? name.slice(base.length) : [])).sort();
}

/**
 * Returns `null` for anything that can't be read as such.
 * @template T
 * @param {string} place
 * @param {number} limit
 * @param {(bytes: Uint8Array) => T} parse
 * @returns {Promise<T | null>}
 */
async function parsed(place, limit, parse) {
  const there = await stat(place).catch(() => null);
  const bytes = there?.isFile() && there.size <= limit && (await readFile(place).catch(() => null));
  try {
    return bytes ? parse(bytes) : null;
  } catch (error) {
    if (error instanceof Failure) return null;
    throw error;
  }
}

/** @param {string} place */
const manifestAt = (place) => parsed(place, MAX_MANIFEST_BYTES, (bytes) => parseManifest(unedited(bytes)));

/** Returns the readable receipts, each with the path of its manifest if it has one. @param {string} path */
export async function receiptsBeside(path) {
  const receipts = [];
  for (const suffix of await suffixesBeside(path)) {
    const parts = RECEIPT_SUFFIX.exec(suffix);
    if (!parts) continue;
    const place = path + suffix;
    const attestation = await parsed(place, MAX_RECEIPT_BYTES, (bytes) => parseAttestation(readReceipt(bytes).extra));
    if (attestation) receipts.push({ place, attestation, manifest: parts[1] ? path + parts[1] : null });
  }
  return receipts;
}

/** Refuses to send the digest of a file that has a private manifest. @param {string} path */
export async function refusePrivate(path) {
  for (const suffix of (await suffixesBeside(path)).filter((one) => MANIFEST_SUFFIX.test(one))) {
    // Only its author may read a private manifest.
    if ((await manifestAt(path + suffix))?.summary.private === false) continue;
    const advice = "give the option private, or public to publish it";
    throw new Failure("manifest", `the file may be private, as ${path}${suffix} shows, so nothing was sent; ${advice}`);
  }
}

/**
 * Compares a file with its receipts: those of the writer's key if there are any, since only they can accept a change.
 * @param {string} path
 * @param {string} sha256
 * @param {string} vkey
 * @param {boolean} refusesChange
 * @returns {Promise<{ notices: Notice[], published: string[], payloads: Uint8Array[] }>} `published` has the digests under
 * which the log knows this content: its own, or else those of the key's manifests. `payloads` has the key's statements about it.
 */
export async function whatReceiptsShow(path, sha256, vkey, refusesChange) {
  const all = [];
  for (const { place, attestation, manifest } of await receiptsBeside(path)) {
    const listing = manifest ? await manifestAt(manifest) : attestation.statement;
    const isOwn = equal(attestation.attestor.key, publicKey(vkey));
    const isSame = listing?.subjects.some((one) => one.sha256 === sha256);
    const { payload, statement } = attestation;
    if (listing) all.push({ place, manifest, isOwn, isSame, payload, subject: statement.subjects[0].sha256 });
  }
  const same = all.filter(({ isSame }) => isSame);
  const ofManifests = same.flatMap(({ isOwn, subject }) => (isOwn && subject) || []);
  const published = same.some(({ manifest }) => !manifest) ? [sha256] : ofManifests;
  const payloads = same.filter(({ isOwn, manifest }) => isOwn && !manifest).map(({ payload }) => payload);
  const counted = all.some(({ isOwn }) => isOwn) ? all.filter(({ isOwn }) => isOwn) : all;
  if (counted.length === 0 || counted.some(({ isSame }) => isSame)) return { notices: [], published, payloads };

  const message = `the file has changed since ${counted[0].place} was made`;
  if (!refusesChange) return { notices: [{ kind: "changed", message }], published, payloads };
  throw new Failure("subject", `${message}, so nothing was sent; restore it, or give the option acceptChanges`);
}
