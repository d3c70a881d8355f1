// What the receipts and manifests beside a file say about it. This module needs Node.js.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { openAsBlob } from "node:fs";
// @ts-expect-error: the package is checked without the types of Node.js
import { readdir, readFile, realpath, stat } from "node:fs/promises";
// @ts-expect-error: the package is checked without the types of Node.js
import { basename, dirname } from "node:path";
import { compareWithReceipts } from "./beside.js";
import { parseCheckpoint } from "./checkpoint.js";
import { Failure } from "./failure.js";
import { MAX_MANIFEST_BYTES, parseManifest, unedited } from "./manifest.js";
import { MAX_RECEIPT_BYTES, readReceipt } from "./receipt.js";
import { parseAttestation } from "./statement.js";

/** What follows a file's name in that of its manifest. */
const MANIFEST_SUFFIX = /^(\.[0-9a-f]{8})?\.jurat\.json$/;
/** What follows a file's name in that of its receipt, or of its manifest's receipt. */
const RECEIPT_SUFFIX = /^((\.[0-9a-f]{8})?\.jurat\.json)?(\.[0-9a-f]{8})?\.jurat$/;
const USUAL_SUFFIXES = [".jurat", ".jurat.json", ".jurat.json.jurat"];
/** A manifest's salt lies within so many bytes, after the longest name and all patterns. */
const HEAD_BYTES = 256 << 10;

/** The names in folders, each of which is listed again only if it has changed. The files of a batch share a few. */
export class Folders {
  /** The suffixes of receipts and manifests after each name. @type {Map<string, { version: string, listing: Map<string, string[]> | null }>} */
  listings = new Map();
  /** @type {Set<string>} */
  #private = new Set();

  /** A private folder's manifest refuses each of its files, and is parsed only for the first. @param {string} manifest */
  async mayBePrivate(manifest) {
    if (!this.#private.has(manifest) && (await mayBePrivate(manifest))) this.#private.add(manifest);
    return this.#private.has(manifest);
  }

  /** Returns what follows a file's name in those of its neighbours that may be its receipts and manifests. @param {string} path */
  async suffixesBeside(path) {
    const folder = dirname(path);
    const status = await stat(folder, { bigint: true }).catch(() => null);
    const version = `${status?.dev} ${status?.ino} ${status?.mtimeNs}`;
    const known = this.listings.get(folder);
    const listing = known?.version === version ? known.listing : await listingOf(folder);
    this.listings.set(folder, { version, listing });
    if (listing) return listing.get(basename(path)) ?? [];

    // A folder may let its files be opened without listing them.
    const found = await Promise.all(USUAL_SUFFIXES.map((suffix) => stat(path + suffix).catch(() => null)));
    return USUAL_SUFFIXES.filter((_, at) => found[at]);
  }
}

/** @param {string} folder */
async function listingOf(folder) {
  /** @type {string[] | null} */
  const names = await readdir(folder).catch((/** @type {{ code?: string }} */ error) =>
    error.code === "EACCES" || error.code === "EPERM" ? null : Promise.reject(error),
  );
  /** @type {Map<string, string[]>} */
  const listing = new Map();
  for (const name of names?.filter((one) => one.includes(".jurat")).sort() ?? []) {
    // The name of its file may end at any dot.
    for (const { index } of name.matchAll(/\./g)) {
      const suffix = name.slice(index);
      if (!RECEIPT_SUFFIX.test(suffix) && !MANIFEST_SUFFIX.test(suffix)) continue;
      listing.set(name.slice(0, index), [...(listing.get(name.slice(0, index)) ?? []), suffix]);
    }
  }
  return names && listing;
}

/** Returns a real path and the folders above it, without the root. @param {string} path @returns {string[]} */
const andAbove = (path) => (dirname(path) === path ? [] : [path, ...andAbove(dirname(path))]);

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
export async function receiptsBeside(path, folders = new Folders()) {
  const receipts = [];
  for (const suffix of await folders.suffixesBeside(path)) {
    const parts = RECEIPT_SUFFIX.exec(suffix);
    if (!parts) continue;
    const place = path + suffix;
    const content = await parsed(place, MAX_RECEIPT_BYTES, (bytes) => {
      const { extra, note } = readReceipt(bytes);
      return { attestation: parseAttestation(extra), signed: { note, checkpoint: parseCheckpoint(note.text) } };
    });
    if (content) receipts.push({ place, ...content, manifest: parts[1] ? path + parts[1] : null });
  }
  return receipts;
}

/** Only its author may read a private manifest, so one that can't be read counts too. @param {string} place */
async function mayBePrivate(place) {
  /** @type {string | null} */
  const head = await stat(place)
    .then(async (/** @type {{ isFile(): boolean }} */ there) =>
      there.isFile() ? (await openAsBlob(place)).slice(0, HEAD_BYTES).text() : null,
    )
    .catch(() => null);
  // The head saves parsing a large folder's manifest for each of its files.
  if (head !== null && !head.replaceAll("\0", "").includes('"salt"')) return false;
  return (await manifestAt(place))?.summary.private !== false;
}

/** Refuses to send the digest of a file that has a private manifest, or lies in a folder with one. @param {string} path @param {Folders} folders */
export async function refusePrivate(path, folders) {
  const above = [await realpath(dirname(path)), await realpath(path)].flatMap(andAbove);
  for (const owner of new Set([path, ...above])) {
    for (const suffix of await folders.suffixesBeside(owner)) {
      const place = owner + suffix;
      if (!MANIFEST_SUFFIX.test(suffix) || !(await folders.mayBePrivate(place))) continue;
      const advice = "give the option private, or public to publish it";
      throw new Failure("manifest", `the file may be private, as ${place} shows, so nothing was sent; ${advice}`);
    }
  }
}

/** Compares a file with the receipts beside it. @param {string} path @param {string} sha256 @param {string} vkey @param {boolean} refusesChange @param {Folders} folders */
export async function whatReceiptsShow(path, sha256, vkey, refusesChange, folders) {
  const receipts = await receiptsBeside(path, folders);
  const neighbours = [];
  for (const { place, attestation, manifest } of receipts) {
    const listing = manifest ? await manifestAt(manifest) : attestation.statement;
    if (listing) neighbours.push({ place, attestation, isOfManifest: manifest !== null, subjects: listing.subjects });
  }
  const checkpoints = receipts.map(({ signed }) => signed);
  return { ...compareWithReceipts(neighbours, sha256, vkey, refusesChange), checkpoints };
}
