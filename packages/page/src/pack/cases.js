// Which of a pack's statements belong to which of its files and folders, as `jurat verify --pack` sorts them.

import { checkFile, checkFolder, failed } from "../../../js/src/claim.js";
import { Failure, reportOf, Unrelated } from "../../../js/src/failure.js";
import { baseName, hashOfName } from "../../../js/src/file-name.js";
import { MANIFEST_TYPE, parseManifest, unedited } from "../../../js/src/manifest.js";
import { identifySigners, sortRevisions } from "../verify/revisions.js";
import { MANIFEST_SUFFIX } from "./contents.js";

/** @import { Demands } from "jurat" */
/** @import { Claim, Genuine } from "../../../js/src/claim.js" */
/** @import { Evidence, Ruling } from "../../../js/src/inquiry.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Recording } from "./completeness.js" */
/**
 * @typedef {object} Listing A manifest of the pack.
 * @property {string} name
 * @property {string} sha256
 * @property {Uint8Array} manifest
 * @property {ReturnType<typeof parseManifest>} parsed
 * @property {Genuine[]} endorsements
 */
/** @typedef {{ entry: Genuine, listing?: Listing }} Packed A statement, with the manifest through which it applies. */
/**
 * @typedef {object} Case A file of the pack, or an attested folder.
 * @property {string} name Its path below `data/files/`. That of a folder ends with a slash.
 * @property {string} [sha256] A folder has none.
 * @property {Packed[]} statements
 * @property {boolean} isCovered Whether a manifest's verdict speaks for it, so that it needs no statement of its own.
 * @property {string[]} unread The manifests that list it, and have stand-ins in place of receipts.
 * @property {Genuine[]} [rivals] The statements that give its name to content that no file of that name has.
 */

const ID = /\.[0-9a-f]{8}$/i;

/** @param {Genuine} entry */
const isEndorsement = ({ verdict }) => verdict.predicate_type === MANIFEST_TYPE && !verdict.finding;

/** @param {Listing} listing @returns {Packed[]} */
const statementsOf = (listing) => listing.endorsements.map((entry) => ({ entry, listing }));

/** Returns the paths that a manifest may be named after: as it is, without an id, and before it was hidden. @param {Listing} listing */
function ownersOf({ name }) {
  const stem = name.slice(0, -MANIFEST_SUFFIX.length);
  const plain = stem.replace(ID, "");
  return stem === plain ? [stem] : [stem, plain, plain.replace(/(^|\/)\.([^/]+)$/, "$1$2")];
}

/** Whether a statement has a subject with a file's name, and with this content if one is given. @param {Genuine} entry @param {string} name @param {string} [content] */
const hasName = ({ signed }, name, content) =>
  signed.attestation.statement.subjects.some(({ sha256, name: plain, nameHash }) => {
    if (!sha256 || sha256 !== (content ?? sha256)) return false;
    return plain === null ? nameHash && nameHash === hashOfName(sha256, name) : baseName(plain) === baseName(name);
  });

/** Returns the cases of a pack: its folders, and then its files. @param {Recording} recording */
export const casesOf = (recording) => new Sorter(recording).sort();

class Sorter {
  /** The names of the files with each content. @type {Map<string, string[]>} */
  copies = new Map();
  /** @type {Map<string, Packed[]>} */
  byFile = new Map();
  /** The statements about each content, each with whether it names a file in the pack. @type {Map<string, (Packed & { isPlaced: boolean })[]>} */
  byContent = new Map();
  /** The manifests that were used, and the files of folders. @type {Set<string>} */
  covered = new Set();
  /** The manifests without receipts, by each content that they list. @type {Map<string, string[]>} */
  unread = new Map();

  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    this.files = recording.contents.files;
    for (const [name, sha256] of this.files) append(this.copies, sha256, name);
  }

  sort() {
    const cases = this.applyManifests();
    for (const [sha256, names] of this.copies) this.applyReceipts(sha256, names);
    const vacated = [...this.byContent].flatMap(([sha256, statements]) =>
      statements.filter(({ isPlaced, listing }) => !isPlaced && !listing).map(({ entry }) => ({ sha256, entry })),
    );
    for (const [sha256, names] of this.copies) this.matchByContent(sha256, names);

    for (const [name, sha256] of this.files) {
      const statements = this.byFile.get(name) ?? [];
      const isCovered = this.covered.has(name);
      const unread = this.unread.get(sha256) ?? [];
      const isUnnamed = !isCovered && !statements.some(({ entry }) => hasName(entry, name, sha256));
      const rivals = vacated.filter(
        (one) => isUnnamed && one.sha256 !== sha256 && hasName(one.entry, name, one.sha256),
      );
      if (isCovered && statements.length === 0 && ![sha256, ...unread].some(this.recording.hasWithheld)) continue;
      cases.push({ name, sha256, statements, isCovered, unread, rivals: rivals.map(({ entry }) => entry) });
    }
    return cases;
  }

  /** Returns the cases of folders, and notes the statements about single files. */
  applyManifests() {
    /** @type {Map<string, Listing[]>} */
    const folders = new Map();
    const present = new Set([...this.files.keys()].flatMap(foldersAbove));
    for (const listing of this.listings()) {
      const folder = ownersOf(listing).find((owner) => present.has(owner));
      if (listing.endorsements.length === 0) this.noteUnread(listing);
      else if (folder !== undefined && listing.parsed.summary.folder) append(folders, `${folder}/`, listing);
      else this.applyToFiles(listing);
    }

    /** @type {Case[]} */
    const cases = [];
    for (const [name, listings] of [...folders].sort(([one], [other]) => (one < other ? -1 : 1))) {
      const files = filesBelow(this.recording, name);
      // A folder's manifest speaks for everything inside it, even for a subfolder with an outdated one.
      const isCovered = listings.every((listing) => this.covered.has(listing.name));
      const unread = new Set(files.flatMap(([, sha256]) => this.unread.get(sha256) ?? []));
      cases.push({ name, statements: listings.flatMap(statementsOf), isCovered, unread: [...unread] });
      for (const [file] of files) this.covered.add(file);
      for (const listing of listings) this.covered.add(listing.name);
    }
    return cases;
  }

  /** A file that only looks like a manifest is judged as any other. @returns {Generator<Listing>} */
  *listings() {
    for (const [name, manifest] of this.recording.contents.manifests) {
      const sha256 = String(this.files.get(name));
      const endorsements = this.recording.about(sha256).filter(isEndorsement);
      try {
        yield { name, sha256, manifest, parsed: parseManifest(unedited(manifest)), endorsements };
      } catch (error) {
        reportOf(error);
      }
    }
  }

  /** A manifest whose entries are erased or withheld may have been the last word about its files. @param {Listing} listing */
  noteUnread({ sha256, parsed }) {
    if (!this.recording.hasStandIn(sha256)) return;
    for (const content of contentsOf(parsed)) append(this.unread, content, sha256);
  }

  /** Applies the manifest of one file, or that of a folder of which only some files were packed. @param {Listing} listing */
  applyToFiles(listing) {
    const owner = ownersOf(listing).find((name) => this.files.has(name));
    const files = new Set(owner === undefined ? [] : [owner]);
    for (const sha256 of contentsOf(listing.parsed).filter((content) => this.copies.has(content))) {
      this.covered.add(listing.name);
      const isPlaced = this.files.get(owner ?? "") === sha256;
      if (listing.parsed.summary.folder) for (const name of this.copies.get(sha256) ?? []) files.add(name);
      else for (const one of statementsOf(listing)) append(this.byContent, sha256, { ...one, isPlaced });
    }
    for (const name of files) for (const one of statementsOf(listing)) append(this.byFile, name, one);
  }

  /** @param {string} sha256 @param {string[]} names */
  applyReceipts(sha256, names) {
    // A manifest's endorsements are reported with the files that it lists.
    const isApplied = names.every((name) => this.covered.has(name) && this.recording.contents.manifests.has(name));
    for (const entry of this.recording.about(sha256).filter((one) => !(isApplied && isEndorsement(one)))) {
      const named = names.filter((name) => hasName(entry, name, sha256));
      for (const name of named) append(this.byFile, name, { entry });
      append(this.byContent, sha256, { entry, isPlaced: named.length > 0 });
    }
  }

  /** Shows each statement that names no file once, and gives a file without any those of its copies. @param {string} sha256 @param {string[]} names */
  matchByContent(sha256, names) {
    const statements = this.byContent.get(sha256) ?? [];
    /** @param {string} name */
    const rank = (name) => 2 * Number(this.covered.has(name)) + Number(this.byFile.has(name));
    for (const [at, name] of [...names].sort((one, other) => rank(one) - rank(other)).entries()) {
      const isBare = rank(name) === 0;
      for (const one of statements) if (isBare || (at === 0 && !one.isPlaced)) append(this.byFile, name, one);
    }
  }
}

/** @template T @param {Map<string, T[]>} lists @param {string} key @param {T} item */
function append(lists, key, item) {
  if (!lists.has(key)) lists.set(key, []);
  lists.get(key)?.push(item);
}

/** @param {Listing["parsed"]} manifest */
const contentsOf = ({ subjects }) => [...new Set(subjects.flatMap(({ sha256 }) => sha256 ?? []))];

/** @param {string} path */
const foldersAbove = (path) => Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));

/** @param {Recording} recording @param {string} folder */
const filesBelow = ({ contents }, folder) => [...contents.files].filter(([name]) => name.startsWith(folder));

/**
 * Returns what a reader has about a case, for an inquiry at the pack or at a node.
 * @param {Case} packed
 * @param {Recording} recording
 * @param {Lookup} lookup
 * @param {Demands} demands
 * @returns {Promise<Evidence>}
 */
export async function evidenceOf(packed, recording, lookup, demands) {
  const { name, sha256, unread } = packed;
  const options = { ...demands, name };
  const claims = sha256
    ? await claimsOfFile({ ...packed, sha256 }, recording, options)
    : await claimsOfFolder(packed, recording, lookup, options);
  return { sha256, claims, unread };
}

/** Inside an attested folder, only a statement that the reader wants gets a verdict of its own. @param {Case} packed @param {Ruling} ruling */
export const needsVerdict = ({ isCovered, statements }, { atHand }) =>
  !isCovered || statements.length === 0 || atHand.some(({ signed, unwanted }) => signed && !unwanted);

/** @param {Case & { sha256: string }} packed @param {Recording} recording @param {Demands} options */
async function claimsOfFile({ sha256, statements, isCovered, unread, rivals = [] }, recording, options) {
  /** @type {Claim[]} */
  const claims = [];
  for (const { entry, listing } of statements) {
    const evidence = { receipt: entry.receipt, manifest: listing?.manifest };
    claims.push(await checkFile({ sha256 }, evidence, recording.anchor, options));
  }
  const genuine = claims.filter(({ signed }) => signed);
  if (isCovered || genuine.some(({ verdict }) => !verdict.renamed)) return genuine;

  // Another file's statement doesn't vouch for one that has taken the place of attested content.
  const signers = new Set(genuine.map(({ verdict }) => verdict.fingerprint));
  const replaced = rivals
    .filter(({ verdict }) => signers.has(verdict.fingerprint))
    .map((rival) => failed(rival, new Unrelated("subject", "other content was attested under its name")));
  const changed = [...claims.filter(({ signed }) => !signed), ...replaced];
  if (changed.length > 0) return changed;
  if (genuine.length > 0 || [sha256, ...unread].some(recording.hasStandIn)) return genuine;
  return [failed({ receipt: "" }, new Failure("subject", "no attestation named its SHA-256 digest by then"))];
}

/** @param {Case} packed @param {Recording} recording @param {Lookup} lookup @param {Demands} options */
async function claimsOfFolder({ name, statements }, recording, lookup, options) {
  const entries = filesBelow(recording, name).map(([path, sha256]) => ({
    path: path.slice(name.length),
    file: { sha256 },
  }));
  const checked = [];
  for (const { entry, listing } of statements) {
    if (!listing) continue;
    const { subjects, source: origin } = listing.parsed;
    // A pack has no symbolic links.
    const files = subjects.flatMap((subject) => (subject.sha256 && subject.name) || []);
    const only = new Set([...files, ...entries.map(({ path }) => path)]);
    const evidence = { receipt: /** @type {Uint8Array} */ (entry.receipt), manifest: listing.manifest };
    const claim = await checkFolder(entries, evidence, recording.anchor, options, only);
    const isSetAside = leadingDots(listing.name) > leadingDots(name.slice(0, -1));
    checked.push({ claim, evidence: { ...evidence, subjects, origin, isSetAside } });
  }
  if (checked.length > 1) await identifySigners(checked, lookup, options);
  return sortRevisions(checked).counted.map(({ claim }) => claim);
}

/** @param {string} path */
const leadingDots = (path) => baseName(path).search(/[^.]|$/);
