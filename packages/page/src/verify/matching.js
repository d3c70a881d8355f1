// Which receipts belong to which file or folder. A file's own evidence decides, and content only if it has none.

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
 * @property {boolean} isSetAside Whether the program hid it when the file was attested again.
 * @property {{ name?: string | null, sha256: string | null }[]} subjects
 * @property {Uint8Array} receipt
 * @property {Uint8Array} [manifest]
 * @property {boolean} [isFolder]
 * @property {string} [origin] Where its folder was, if the manifest is stored elsewhere.
 */

/**
 * @typedef {object} Match
 * @property {string} path
 * @property {Evidence[]} evidence
 * @property {string | null} [sha256] A file's digest.
 * @property {Chosen[]} [contents] A folder's files.
 * @property {Part} [part] Set if the folder is only a part of the attested one.
 * @property {Evidence} [foreign] Another name's evidence for the content of a file that has changed.
 */

/**
 * @typedef {object} Part
 * @property {string} prefix Its path in the manifests, with a final slash.
 * @property {Set<string>} names The paths to compare. New files, and those with receipts, have verdicts of their own.
 */

/** `.NAME.ID.jurat`, `.NAME.ID.jurat.json` and `.NAME.jurat.ID`. */
const SET_ASIDE = /(^|\/)\.([^/]+)(\.[0-9a-f]{8}\.jurat(\.json)?|\.jurat\.[0-9a-f]{8})$/i;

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
  const { evidence, unsent } = await gatherEvidence(chosen);
  const byDigest = indexBy(evidence, ({ subjects }) => subjects.map(({ sha256 }) => sha256));
  const byTarget = indexBy(evidence, ({ target }) => [target.normalize()]);
  const folders = matchFolders(chosen, evidence);
  const ownOf = ownership(chosen, evidence, folders);
  const byListedName = indexBy(evidence, listedNames);
  const covered = new Set(folders.flatMap(({ contents }) => contents));
  const sources = new Set(evidence.map(({ source }) => source));
  const present = new Set(chosen.map(({ path }) => path));
  /** A receipt that is named after no chosen file may be a finding about an unchanged one. @param {Evidence} one */
  const isStray = ({ target, isFolder }) => !isFolder && !present.has(target);

  /** @type {Match[]} */
  const matches = [...folders, ...matchParts(chosen, evidence, folders)];
  const skipped = [];
  for (const file of chosen.filter(({ isLeftOver }) => !isLeftOver)) {
    const { path, sha256 } = file;
    const isNamed = byTarget.has(path.normalize());
    const own = ownOf(path);
    const alike = byDigest.get(sha256) ?? [];
    const isUnchanged = own.some((one) => alike.includes(one));
    const needsReceipt = isDocument(file) || file.isDisguised || file.kind === "manifest" || isNamed;

    if (covered.has(file) && !isNamed) continue;
    if (own.length === 0 && alike.length > 0) matches.push({ path, sha256, evidence: alike });
    else if (!isUnchanged && (sources.has(file) || !needsReceipt)) continue;
    else if (isUnchanged) matches.push({ path, sha256, evidence: [...new Set([...own, ...alike.filter(isStray)])] });
    else if (own.length > 0) matches.push({ path, sha256, evidence: own, foreign: alike[0] });
    else if (isHidden(file) || byTarget.has(unsent.get(file)?.normalize())) skipped.push(path);
    else matches.push({ path, sha256, evidence: byListedName.get(baseName(path).normalize()) ?? [] });
  }

  const used = new Set(matches.flatMap((found) => found.evidence));
  const paths = new Set(matches.map(({ path }) => path));
  const spare = evidence.filter((one) => !used.has(one) && !one.source.isLeftOver && !covered.has(one.source));
  /** An outdated receipt doesn't count against a file that has a matching one. @param {Evidence} one */
  const isIgnored = ({ source, target, isSetAside }) => isSetAside || isHidden(source) || paths.has(target);
  return {
    matches,
    manifests: chosen.filter((one) => one.kind === "manifest" || (sources.has(one) && !one.receipt)),
    orphans: spare.filter((one) => !isIgnored(one)),
    skipped: [...skipped, ...spare.filter(isIgnored).map(({ source }) => source.path)],
  };
}

/** @param {Evidence} evidence */
const listedNames = ({ subjects }) => subjects.map(({ name }) => (name ? baseName(name) : null));

/**
 * Returns the look-up of a file's own evidence: what is named after it, and the folders' manifests that list it.
 * @param {Chosen[]} chosen
 * @param {Evidence[]} evidence
 * @param {Match[]} folders
 * @returns {(path: string) => Evidence[]}
 */
function ownership(chosen, evidence, folders) {
  const present = new Set(chosen.map(({ path }) => path));
  const places = new Map(folders.flatMap(({ path, evidence }) => evidence.map((one) => [one, path])));
  const byPath = indexBy(evidence, (one) => {
    const paths = places.has(one) ? one.subjects.map(({ name }) => `${places.get(one)}${name}`) : [one.target];
    return paths.map((path) => path.normalize());
  });
  // Evidence that was chosen apart from its file or folder has no path to go by.
  const loose = evidence.filter((one) => !places.has(one) && !present.has(one.target));
  const byName = indexBy(loose, (one) => (one.isFolder ? listedNames(one) : [one.target.normalize()]));

  return (path) => [
    ...new Set([...(byPath.get(path.normalize()) ?? []), ...(byName.get(baseName(path).normalize()) ?? [])]),
  ];
}

/**
 * Returns the path that a receipt or manifest is named after. A date in a file's name looks like a receipt's id.
 * @param {Chosen} source
 * @param {Set<string>} present The paths of all chosen files and folders.
 * @param {string[]} digests Those of a manifest, as it is and as it was attested. Its id begins one of them.
 */
function targetOf({ path, receipt }, present, digests = []) {
  const whole = path.replace(/\.jurat(\.json)?$/i, "");
  const digits = whole.match(/\.([0-9a-f]{8})$/i)?.[1] ?? "";
  /** @param {string} file */
  const isSigned = (file) => receipt?.names?.some((name) => name && baseName(name) === baseName(file));
  const isName = receipt
    ? isSigned(whole) || (/^(19|20)\d{6}$/.test(digits) && !SET_ASIDE.test(path) && !isSigned(whole.slice(0, -9)))
    : !digests.some((sha256) => sha256.startsWith(digits));
  if (whole !== path && (present.has(whole) || isName)) return { target: whole, isSetAside: false };

  const target = path.replace(receipt ? RECEIPT_SUFFIX : MANIFEST_SUFFIX, "");
  const isSetAside = SET_ASIDE.test(path) && (target === path || !present.has(target));
  return { target: isSetAside ? path.replace(SET_ASIDE, "$1$2") : target, isSetAside };
}

/** Also returns the targets of manifests without a receipt, which are no evidence. @param {Chosen[]} chosen */
async function gatherEvidence(chosen) {
  const present = new Set(
    chosen.flatMap(({ path }) => Array.from(path.matchAll(/\/|$/g), ({ index }) => path.slice(0, index))),
  );
  const receipts = chosen.flatMap((source) => (source.receipt ? [{ source, ...source.receipt }] : []));
  const byDigest = indexBy(receipts, ({ digests }) => digests);
  const byName = indexBy(receipts, ({ source }) => [source.path.replace(RECEIPT_SUFFIX, "")]);
  const plain = new Set(receipts);
  /** @type {Evidence[]} */
  const evidence = [];
  /** @type {Map<Chosen, string>} */
  const unsent = new Map();

  for (const source of chosen) {
    const isManifest =
      source.kind === "manifest" || byDigest.get(source.sha256)?.some(({ type }) => type === MANIFEST_TYPE);
    if (!isManifest) continue;

    const manifest = await beginning(source.file, MAX_MANIFEST_BYTES + 1);
    const trimmed = await digest(unedited(manifest));
    const own = byDigest.get(source.sha256) ?? byDigest.get(trimmed) ?? byName.get(source.path);
    const digests = [trimmed, ...(own ?? []).flatMap((receipt) => receipt.digests)];
    const described = { source, manifest, ...targetOf(source, present, digests), ...describe(manifest) };
    if (!own && described.subjects.length > 0) unsent.set(source, described.target);
    for (const receipt of own ?? []) {
      evidence.push({ ...described, receipt: receipt.bytes });
      plain.delete(receipt);
    }
  }

  for (const { source, bytes, digests, type } of plain) {
    if (type === WITHDRAWAL_TYPE) continue;
    const subjects = digests.map((sha256) => ({ sha256 }));
    evidence.push({ source, ...targetOf(source, present), subjects, receipt: bytes });
  }
  return { evidence, unsent };
}

/** @param {Uint8Array} manifest */
function describe(manifest) {
  try {
    const { subjects, summary, source } = parseManifest(unedited(manifest));
    return { subjects, isFolder: summary.folder, origin: source };
  } catch {
    // The verdict says what is wrong with it.
    return { subjects: [], isFolder: true };
  }
}

/** @param {Chosen[]} chosen @param {Evidence[]} evidence */
function matchFolders(chosen, evidence) {
  const current = chosen.filter(({ isLeftOver }) => !isLeftOver);
  const byFolder = indexBy(evidence, (one) => [one.isFolder ? folderOf(one, current) : null]);
  return Array.from(byFolder, ([folder, found]) => {
    const path = String(folder);
    const own = found.filter(({ target }) => `/${path}`.normalize().endsWith(`/${baseName(target).normalize()}/`));
    const contents = current.filter((file) => file.path.startsWith(path));
    return { path, evidence: own.length > 0 ? own : found, contents };
  });
}

/**
 * Finds the chosen folders that are subfolders of an attested one, which was not chosen.
 * @param {Chosen[]} chosen
 * @param {Evidence[]} evidence
 * @param {Match[]} folders
 * @returns {Generator<Match>}
 */
function* matchParts(chosen, evidence, folders) {
  const placed = new Set(folders.flatMap((folder) => folder.evidence));
  const loose = indexBy(evidence, (one) => [one.isFolder && !placed.has(one) ? one.target : null]);
  const tops = indexBy(chosen, ({ path, isLeftOver }) => [(!isLeftOver && path.match(/^[^/]+\//)?.[0]) || null]);
  const targets = new Set(evidence.map(({ target }) => target));
  for (const { path } of folders) tops.delete(path);

  for (const states of loose.values()) {
    const subjects = states.flatMap((state) => state.subjects);
    for (const [top, contents] of tops) {
      const path = String(top);
      const above = placeAmong(subjects, contents);
      if (above === null) continue;

      const prefix = above + path.normalize();
      const names = new Set(subjects.flatMap(({ name }) => (name?.startsWith(prefix) ? name : [])));
      for (const file of contents) if (targets.has(file.path)) names.delete(above + file.path.normalize());
      yield { path, evidence: states, contents, part: { prefix, names } };
    }
  }
}

/**
 * Returns the path in a manifest below which it lists the most of these files unchanged.
 * @param {Evidence["subjects"]} subjects
 * @param {Chosen[]} files
 */
function placeAmong(subjects, files) {
  const digests = new Map(files.map(({ path, sha256 }) => [path.normalize(), sha256]));
  return commonest(
    indexBy(subjects, ({ name, sha256 }) =>
      Array.from(`/${name}`.matchAll(/\//g), ({ index }) =>
        name && digests.get(name.slice(index)) === sha256 ? name.slice(0, index) : null,
      ),
    ),
  );
}

/** @param {Map<string | null | undefined, unknown[]>} index */
const commonest = (index) => [...index].sort(([, one], [, other]) => other.length - one.length)[0]?.[0] ?? null;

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
  return commonest(candidates);
}
