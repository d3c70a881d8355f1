// Manifests: in-toto Statements of any size that are kept beside their receipts, and describe files or a folder.

import { fromUtf8, toOctets, utf8 } from "./bytes.js";
import { digest } from "./digest.js";
import { excludedPart, isPattern } from "./exclusion.js";
import { Failure } from "./failure.js";
import { children, fieldsOf, isDeeper, itemsOf, parseJson, textOf, valueOrText } from "./json.js";
import { STATEMENT_TYPE } from "./statement.js";

/** @import * as api from "./index.js" */
/** @typedef {ReturnType<typeof parseManifest>} Manifest */

export const MANIFEST_TYPE = "urn:jurat:manifest:v1";
export const MAX_MANIFEST_BYTES = 256 * 1024 * 1024;
const MAX_SUBJECTS = 500_000;
const MAX_NESTING = 256;
const MAX_NAME_BYTES = 4096;
const MAX_PATTERNS = 256;
const MAX_SHOWN_PREDICATE_BYTES = 65536;

/** @param {unknown} condition @param {string} problem @returns {asserts condition} */
function demand(condition, problem) {
  if (!condition) throw new Failure("manifest", `the manifest is not valid: ${problem}`);
}

/** Removes what editors add: a byte-order mark, and white space at the end. @param {Uint8Array} bytes */
export function unedited(bytes) {
  let end = bytes.length;
  while (end > 0 && " \t\n\f\r".includes(String.fromCharCode(bytes[end - 1]))) end -= 1;
  return bytes.subarray(toOctets(bytes.subarray(0, 3)) === "\xef\xbb\xbf" ? 3 : 0, end);
}

/** @param {Uint8Array} bytes */
export function parseManifest(bytes) {
  const text = fromUtf8(bytes);
  demand(!isDeeper(text ?? "", MAX_NESTING), `it is nested deeper than ${MAX_NESTING} levels`);
  demand(text && parseJson(text), "it is not JSON in UTF-8");
  const [type, subject, written, predicate] = fields(text.trim(), ["_type", "subject", "predicateType", "predicate"]);
  const predicateType = string(written);
  demand(string(type) === STATEMENT_TYPE, `_type is not ${STATEMENT_TYPE}`);
  demand(predicateType && !/\p{Cc}/u.test(predicateType), "predicateType is not a URI");
  demand(!predicate || predicate.startsWith("{"), "predicate is not an object");

  const items = subject?.startsWith("[") ? children(subject) : [];
  demand(items.length > 0 && items.length <= MAX_SUBJECTS, `it needs 1 to ${MAX_SUBJECTS} subjects`);
  const subjects = items.map(parseSubject);

  const [annotations] = fields(items[0], ["annotations"]);
  const [exclude, salt] = fields(annotations ?? "{}", ["exclude", "salt"]);
  if (exclude) checkNames(subjects.map(({ name }) => name ?? ""));

  const isShown = predicate && utf8(predicate).length <= MAX_SHOWN_PREDICATE_BYTES;
  const summary = {
    private: string(salt) !== null,
    folder: exclude !== null,
    subjects: subjects.length,
    predicate_type: predicateType,
    predicate: isShown ? valueOrText(predicate) : null,
    exclude: parsePatterns(exclude ?? "[]"),
  };
  const source = textOf(fieldsOf(parseJson(annotations)).source);
  return { subjects: exclude ? sorted(subjects, ({ name }) => name ?? "") : subjects, summary, predicate, source };
}

/** Returns the texts of an object's known fields. @param {string | null} text @param {string[]} known */
function fields(text, known) {
  demand(text?.[0] === "{", "an object is missing, or is something else");
  const parts = children(text);
  const names = parts.filter((_, at) => at % 2 === 0).map(string);
  return known.map((name) => {
    const at = names.indexOf(name);
    demand(at === names.lastIndexOf(name), `${name} occurs twice`);
    return at < 0 || parts[2 * at + 1] === "null" ? null : parts[2 * at + 1];
  });
}

/** @param {string | null} text */
function string(text) {
  if (text === null) return null;
  const value = parseJson(text);
  demand(typeof value === "string" && !/\p{Cs}/u.test(value), "a string is something else, or has half a character");
  return value;
}

/** @param {string} text */
function parseSubject(text) {
  const [name, digests] = fields(text, ["name", "digest", "annotations"]);
  const [sha256, symlink] = fields(digests, ["sha256", "symlink"]).map(string);
  const hasOne = (sha256 === null) !== (symlink === null) && /^[0-9a-f]{64}$/.test(sha256 ?? symlink ?? "");
  demand(hasOne, "a subject needs either sha256 or symlink, as 64 lower-case hex digits");
  return { name: string(name), sha256, symlink };
}

/** @param {string} text */
function parsePatterns(text) {
  const patterns = itemsOf(parseJson(text));
  demand(text.startsWith("[") && patterns.length <= MAX_PATTERNS, `exclude lists at most ${MAX_PATTERNS} patterns`);
  demand(patterns.every(isPattern), "a pattern is not allowed");
  return patterns;
}

/** @param {string[]} names */
function checkNames(names) {
  for (const name of names) {
    const isPlain = utf8(name).length <= MAX_NAME_BYTES && !/[\\\p{Cc}]|^[A-Za-z]:|(^|\/)\.{0,2}(\/|$)/u.test(name);
    demand(isPlain && name === name.normalize(), "a name is not a path inside the folder, in normal form C");
  }
  demand(new Set(names.map((name) => name.toLowerCase())).size === names.length, "two names differ at most in case");
}

/**
 * Returns the subjects that share the most trailing parts with a path. Only these can vouch for the file there.
 * @template {{ name?: string | null }} T
 * @param {T[]} subjects
 * @param {string} path
 */
export function ownSubjects(subjects, path) {
  /** @type {T[]} */
  let own = [];
  let tail = "";
  for (const part of path.normalize().split("/").reverse()) {
    tail = `/${part}${tail}`;
    const closer = (own.length > 0 ? own : subjects).filter(({ name }) => `/${name ?? ""}`.normalize().endsWith(tail));
    if (closer.length === 0) break;
    own = closer;
  }
  return sorted(own, ({ name }) => (name ?? "").normalize().split("/").reverse().join("\0"));
}

/**
 * Compares the contents of a folder with its manifest. Only files that the manifest lists are read.
 * @param {Manifest} manifest
 * @param {Iterable<api.FolderEntry>} entries
 * @param {api.Options} options
 * @param {Set<string>} [only] The paths to compare, if not all.
 */
export async function compareFolder({ subjects, summary }, entries, { progress, signal }, only) {
  demand(summary.folder, "it does not describe a whole folder");
  const compared = subjects.filter(({ name }) => !only || only.has(name ?? ""));
  const unseen = new Map(compared.map((subject) => [subject.name ?? "", subject]));
  const added = [];
  const changed = [];
  const excluded = new Set();
  let hashed = 0;

  for (const entry of entries) {
    const path = entry.path.normalize();
    if (only && !only.has(path)) continue;
    const part = excludedPart(path, summary.exclude);
    const subject = unseen.get(path);
    if (part !== null) excluded.add(part);
    else if (!subject) added.push(path);
    else {
      const before = hashed;
      const report = (/** @type {number} */ bytes) => {
        hashed = before + bytes;
        progress?.(hashed);
      };
      const found = await digest("link" in entry ? entry.link.normalize() : entry.file, { progress: report, signal });
      if (found !== ("link" in entry ? subject.symlink : subject.sha256)) changed.push(path);
      unseen.delete(path);
    }
  }
  return { missing: sorted(unseen.keys()), added: sorted(added), changed: sorted(changed), excluded: sorted(excluded) };
}

/**
 * Sorts by bytes of UTF-8, as the program does.
 * @template T
 * @param {Iterable<T>} items
 * @param {(item: T) => string} pathOf
 */
const sorted = (items, pathOf = String) =>
  Array.from(items, (item) => ({ item, key: toOctets(utf8(pathOf(item))) }))
    .sort((one, other) => Number(one.key > other.key) - Number(one.key < other.key))
    .map(({ item }) => item);
