// The layout of a pack inside its bag (docs/formats.md). Nothing is verified here.

import { fromBase64, parseDecimal } from "../../../js/src/bytes.js";
import { MAX_HISTORY_BYTES } from "../../../js/src/history.js";
import { textOf } from "../../../js/src/json.js";
import { MAX_MANIFEST_BYTES } from "../../../js/src/manifest.js";
import { MAX_RECEIPT_BYTES } from "../../../js/src/receipt.js";
import { objectIn } from "../../../js/src/source.js";
import { bytesOf, checkedPayload, damaged, FILES, HISTORY, INFO, textIn } from "./bag.js";

/** @import { Bag, Member } from "./bag.js" */
/**
 * @typedef {object} Contents
 * @property {Map<string, string>} files Their digests, by their paths below `data/files/`, in the order of these.
 * @property {Map<string, Uint8Array>} manifests The bytes of those that are named like manifests.
 * @property {Map<string, Uint8Array>} receipts By the index of their entry.
 * @property {Map<string, Uint8Array>} redacted The stand-ins with their proofs, by the index of their entry.
 * @property {Map<string, Uint8Array>} proofs By subject.
 * @property {Map<string, Record<string, unknown>>} records A node's answers about records of standing, by subject.
 * @property {Map<bigint, Uint8Array[]>} inclusions The proofs of entries whose receipts are of another epoch.
 * @property {Uint8Array} history
 * @property {boolean} lacksInfo Whether the lines of `bag-info.txt` lie outside the chosen folder.
 */

export const MANIFEST_SUFFIX = ".jurat.json";
const PAGE = "verify.html";
const SUMMARY = "SUMMARY.txt";
const EVIDENCE =
  /^(?:(receipts)\/(0|[1-9]\d*)\.jurat|(redacted)\/(0|[1-9]\d*)\.proof|(proofs)\/([0-9a-f]{64})\.proof)$/;
const HAS_RECORDS = /^Jurat-Keys: recorded$/m;
const SUMMARY_HEAD_BYTES = 128;
const MAX_PAGE_BYTES = 64 << 20;
const HASH_BYTES = 32;

/** @param {Bag} bag @returns {Promise<Contents>} */
export async function readContents(bag) {
  const payload = await checkedPayload(bag);
  const info = bag.tags ? await textIn(bag.tags.get(INFO)) : await infoInPage(payload.get(PAGE));
  const valuesOf = valuesIn(info ?? "");
  /** @type {Contents} */
  const contents = {
    files: new Map(),
    manifests: new Map(),
    receipts: new Map(),
    redacted: new Map(),
    proofs: new Map(),
    records: new Map(valuesOf("Jurat-Record:").map(readRecord)),
    inclusions: new Map(valuesOf("Jurat-Inclusion:").map(readInclusion)),
    history: new Uint8Array(),
    lacksInfo: info === null,
  };
  if (info !== null && contents.records.size === 0) {
    const head = (await payload.get(SUMMARY)?.file.slice(0, SUMMARY_HEAD_BYTES).text()) ?? "";
    if (HAS_RECORDS.test(`${info}\n${head}`)) throw damaged(`its records of keys were taken out of ${INFO}`);
  }

  for (const [path, member] of [...payload].sort(([one], [other]) => (one < other ? -1 : 1))) {
    const name = path.slice(FILES.length);
    if (path.startsWith(FILES)) {
      contents.files.set(name, String(member.sha256));
      if (name.endsWith(MANIFEST_SUFFIX)) contents.manifests.set(name, await bytesOf(member, MAX_MANIFEST_BYTES));
    } else if (path === HISTORY) contents.history = await bytesOf(member, MAX_HISTORY_BYTES);
    else if (path !== PAGE && path !== SUMMARY) addEvidence(contents, path, await bytesOf(member, MAX_RECEIPT_BYTES));
  }
  for (const value of [...valuesOf("Jurat-Linked:"), ...valuesOf("Jurat-Related:")]) {
    addEvidence(contents, ...labelled(value));
  }
  return contents;
}

/** A browser can't look above the chosen folder, so the pack's page ends with a copy of the lines. @param {Member} [page] */
async function infoInPage(page) {
  const text = await textIn(page, MAX_PAGE_BYTES);
  const start = text.indexOf(`${INFO}\n`, text.lastIndexOf("</html>"));
  return start < 0 ? null : text.slice(start);
}

/** An archive may have added lines, and folded long ones (RFC 8493, section 2.2.2). @param {string} info */
function valuesIn(info) {
  const unfolded = info.split(/[\r\n]+/).map((line) => (/^[ \t]/.test(line) ? line.trim() : `\n${line.trim()}`));
  const lines = unfolded.join("").split("\n");
  return (/** @type {string} */ label) =>
    lines.filter((line) => line.startsWith(label)).map((line) => line.slice(label.length).trim());
}

const damagedLine = () => damaged(`a line of ${INFO} is damaged`);

/** Decodes `NAME:BASE64`. @param {string} value @returns {[string, Uint8Array]} */
function labelled(value) {
  const [, name, base64] = /^([^:]*):(.*)$/.exec(value) ?? [];
  const bytes = name && fromBase64(base64);
  if (!bytes) throw damagedLine();
  return [name, bytes];
}

/** @param {string} value @returns {[string, Record<string, unknown>]} */
function readRecord(value) {
  const answer = objectIn(fromBase64(value) ?? new Uint8Array());
  if (!textOf(answer.sha256)) throw damagedLine();
  return [textOf(answer.sha256), answer];
}

/** @param {string} value @returns {[bigint, Uint8Array[]]} */
function readInclusion(value) {
  const [name, bytes] = labelled(value);
  const index = parseDecimal(name);
  if (index === null || bytes.length % HASH_BYTES !== 0) throw damagedLine();
  const length = bytes.length / HASH_BYTES;
  return [index, Array.from({ length }, (_, at) => bytes.subarray(at * HASH_BYTES, (at + 1) * HASH_BYTES))];
}

/** @param {Contents} contents @param {string} path @param {Uint8Array} bytes */
function addEvidence(contents, path, bytes) {
  const [kind, name] = EVIDENCE.exec(path)?.slice(1).filter(Boolean) ?? [];
  if (kind !== "receipts" && kind !== "redacted" && kind !== "proofs") throw damaged(`${path} is not part of a pack`);
  if (contents[kind].has(name)) throw damaged(`it has ${path} twice`);
  contents[kind].set(name, bytes);
}
