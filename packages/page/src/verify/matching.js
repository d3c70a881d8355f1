// Which receipts belong to which file or folder. Content decides; names only tell a changed file from an unknown one.

import { digest } from "jurat";
import { MANIFEST_TYPE, MAX_MANIFEST_BYTES, parseManifest, unedited } from "../../../js/src/manifest.js";
import { WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { baseName, isHidden } from "../files.js";
import { beginning, isDocument, MANIFEST_SUFFIX, RECEIPT_SUFFIX } from "./selection.js";

/** @import { Chosen } from "./selection.js" */

/**
 * @typedef {object} Evidence A receipt, with its manifest if it has one.
 * @property {Chosen} source
 * @property {string} target The path that its name points to.
 * @property {{ name?: string | null, sha256: string | null }[]} subjects
 * @property {Uint8Array} receipt
 * @property {Uint8Array} [manifest]
 * @property {boolean} [isFolder]
 */

/**
 * @typedef {object} Match
 * @property {string} path
 * @property {Evidence[]} evidence
 * @property {string | null} [sha256] A file's digest.
 * @property {Chosen[]} [contents] A folder's files.
 */

/** @template T @param {T[]} items @param {(item: T) => (string | null)[]} keysOf */
function indexBy(items, keysOf) {
  /** @type {Map<string | null | undefined, T[]>} */
  const index = new Map();
  for (const item of items) {
    for (const key of new Set(keysOf(item))) {
      if (key !== null && !index.has(key)) index.set(key, []);
      index.get(key)?.push(item);
    }
  }
  return index;
}

/**
 * Matches hashed files. Also returns the receipts that belong to no file, and hidden files that have no receipt.
 * @param {Chosen[]} chosen
 */
export async function match(chosen) {
  const evidence = await gatherEvidence(chosen);
  const byDigest = indexBy(evidence, ({ subjects }) => subjects.map(({ sha256 }) => sha256));
  const byName = indexBy(evidence, namesOf);
  const folders = matchFolders(chosen, evidence);
  const covered = new Set(folders.flatMap(({ contents }) => contents));
  const sources = new Set(evidence.map(({ source }) => source));

  /** @type {Match[]} */
  const matches = [...folders];
  const skipped = [];
  for (const file of chosen.filter(({ isLeftOver }) => !isLeftOver)) {
    const { path, sha256 } = file;
    const own = byDigest.get(sha256)?.filter(({ isFolder }) => !isFolder || !covered.has(file)) ?? [];
    const named = byName.get(path) ?? byName.get(baseName(path)) ?? [];
    const needsReceipt = isDocument(file) || file.isDisguised || file.kind === "manifest" || byName.has(path);

    if (own.length > 0) matches.push({ path, sha256, evidence: own });
    else if (covered.has(file) || sources.has(file) || !needsReceipt) continue;
    else if (isHidden(file) && named.length === 0) skipped.push(path);
    else matches.push({ path, sha256, evidence: named });
  }

  const used = new Set(matches.flatMap((found) => found.evidence));
  const paths = new Set(matches.map(({ path }) => path));
  const spare = evidence.filter((one) => !used.has(one) && !one.source.isLeftOver && !covered.has(one.source));
  /** An outdated receipt doesn't count against a file that has a matching one. @param {Evidence} one */
  const isIgnored = ({ source, target }) => isHidden(source) || paths.has(target);
  return {
    matches,
    manifests: chosen.filter((one) => one.kind === "manifest" || (sources.has(one) && !one.receipt)),
    orphans: spare.filter((one) => !isIgnored(one)),
    skipped: [...skipped, ...spare.filter(isIgnored).map(({ source }) => source.path)],
  };
}

/** @param {Evidence} evidence */
const namesOf = ({ target, subjects }) => [target, ...subjects.map(({ name }) => (name ? baseName(name) : null))];

/** @param {Chosen[]} chosen @returns {Promise<Evidence[]>} */
async function gatherEvidence(chosen) {
  const receipts = chosen.flatMap((source) => (source.receipt ? [{ source, ...source.receipt }] : []));
  const byDigest = indexBy(receipts, ({ digests }) => digests);
  const byName = indexBy(receipts, ({ source }) => [source.path.replace(RECEIPT_SUFFIX, "")]);
  const plain = new Set(receipts);
  const evidence = [];

  for (const source of chosen) {
    const isManifest =
      source.kind === "manifest" || byDigest.get(source.sha256)?.some(({ type }) => type === MANIFEST_TYPE);
    if (!isManifest) continue;

    const manifest = await beginning(source.file, MAX_MANIFEST_BYTES + 1);
    const own =
      byDigest.get(source.sha256) ?? byDigest.get(await digest(unedited(manifest))) ?? byName.get(source.path);
    const described = { source, manifest, target: source.path.replace(MANIFEST_SUFFIX, ""), ...describe(manifest) };
    for (const receipt of own ?? []) {
      evidence.push({ ...described, receipt: receipt.bytes });
      plain.delete(receipt);
    }
  }

  for (const { source, bytes, digests, type } of plain) {
    if (type === WITHDRAWAL_TYPE) continue;
    const subjects = digests.map((sha256) => ({ sha256 }));
    evidence.push({ source, target: source.path.replace(RECEIPT_SUFFIX, ""), subjects, receipt: bytes });
  }
  return evidence;
}

/** @param {Uint8Array} manifest */
function describe(manifest) {
  try {
    const { subjects, summary } = parseManifest(unedited(manifest));
    return { subjects, isFolder: summary.folder };
  } catch {
    // The verdict says what is wrong with it.
    return { subjects: [], isFolder: true };
  }
}

/** @param {Chosen[]} chosen @param {Evidence[]} evidence */
function matchFolders(chosen, evidence) {
  const current = chosen.filter(({ isLeftOver }) => !isLeftOver);
  const byFolder = indexBy(evidence, (one) => [one.isFolder ? folderOf(one, current) : null]);
  return Array.from(byFolder, ([folder, own]) => {
    const path = String(folder);
    return { path, evidence: own, contents: current.filter((file) => file.path.startsWith(path)) };
  });
}

/**
 * Finds a manifest's folder, with a final slash: the one it is named after, or the one with most of its files.
 * @param {Evidence} evidence
 * @param {Chosen[]} chosen
 */
function folderOf({ target, subjects }, chosen) {
  if (chosen.some(({ path }) => path.startsWith(`${target}/`))) return `${target}/`;

  const digests = new Map(subjects.map(({ name, sha256 }) => [name, sha256]));
  const candidates = indexBy(chosen, ({ path, sha256 }) =>
    Array.from(path.matchAll(/\//g), ({ index }) =>
      digests.get(path.slice(index + 1).normalize()) === sha256 ? path.slice(0, index + 1) : null,
    ),
  );
  const [best] = [...candidates].sort(([, one], [, other]) => other.length - one.length);
  return best?.[0] ?? null;
}
