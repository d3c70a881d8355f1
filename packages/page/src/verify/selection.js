// What a reader has chosen so far, sorted by what the files contain.

import { digest } from "jurat";
import { natureOf } from "../../../js/src/nature.js";
import { photoIn } from "../../../js/src/photo.js";
import { readReceipt } from "../../../js/src/receipt.js";
import { readStandIn } from "../../../js/src/redaction.js";
import { encodingOf } from "../../../js/src/saved.js";
import { parseAttestation } from "../../../js/src/statement.js";
import { bagsAmong } from "../pack/bag.js";
import { pictureOf } from "../picture.js";
import { readStart } from "../reading.js";

/** @import { StandIn } from "../../../js/src/loose.js" */
/** @import { Picked } from "../files.js" */

/**
 * @typedef {object} Sorting
 * @property {"document" | "receipt" | "manifest" | "policy" | "history"} kind
 * @property {import("../picture.js").Picture} [picture]
 * @property {Receipt} [receipt]
 * @property {string | null} [sha256] Set once the file is hashed; `null` if it can't be read.
 * @property {boolean} [isDisguised] Whether it only looks like a policy or a history, and so needs a receipt.
 * @property {boolean} [isLeftOver] Whether it was chosen for earlier documents.
 */
/** @typedef {Picked & Sorting} Chosen */
/**
 * @typedef {object} Receipt What a receipt claims, unchecked.
 * @property {Uint8Array} bytes
 * @property {string | null} type
 * @property {string[]} digests
 * @property {(string | null)[]} [names]
 * @property {Uint8Array} [signer]
 * @property {boolean} [isFinding]
 * @property {boolean} [isPhoto]
 * @property {StandIn} [standIn] Set if a pack has this in place of an erased or withheld entry.
 */

export const MANIFEST_SUFFIX = /(\.[0-9a-f]{8})?\.jurat\.json$/i;
export const RECEIPT_SUFFIX = /(\.[0-9a-f]{8})?\.jurat$/i;

const SNIFFED_BYTES = 16 * 1024;
/** One more than a receipt can have. */
const RECEIPT_BYTES = 1024 * 1024 + 1;

/** @param {Blob} file @param {number} length */
export const beginning = async (file, length) => new Uint8Array(await file.slice(0, length).arrayBuffer());

/**
 * @param {Picked} picked
 * @param {Chosen["kind"]} expected The kind that the reader was asked for.
 * @returns {Promise<Chosen>}
 */
export async function classify(picked, expected) {
  const start = await readStart(picked.file).catch(() => null);
  if (!start) return { ...picked, kind: "document", sha256: null };

  const whole = start.isWhole ? start.bytes : undefined;
  const sniffed = start.bytes.subarray(0, SNIFFED_BYTES);
  const kind = kindOf(picked.path, new TextDecoder(encodingOf(sniffed)).decode(sniffed).trimStart(), expected);
  if (kind === "receipt") {
    const receipt = describeReceipt(whole ?? (await beginning(picked.file, RECEIPT_BYTES)));
    return { ...picked, kind, receipt, bytes: whole };
  }
  // A pack needs its proofs again. Other files could fill the memory.
  const bytes = picked.path.endsWith(".proof") ? whole : undefined;
  return { ...picked, kind, picture: pictureOf(picked, sniffed), bytes, ...(whole && { sha256: await digest(whole) }) };
}

/** @param {string} path @param {string} text @param {Chosen["kind"]} expected @returns {Chosen["kind"]} */
function kindOf(path, text, expected) {
  const isJson = text.startsWith("{");
  if (text.startsWith("c2sp.org/tlog-proof@") || RECEIPT_SUFFIX.test(path)) return "receipt";
  if (MANIFEST_SUFFIX.test(path)) return "manifest";
  if (isJson && /"genesis"\s*:\s*\{/.test(text) && /"(network|epochs)"\s*:/.test(text)) return "history";
  if (/^log[ \t]+[^\s+]+\+[0-9a-f]{8}\+/m.test(text)) return "policy";
  return isJson && expected === "receipt" ? "manifest" : expected;
}

/** @param {Uint8Array} bytes @returns {Receipt} */
export function describeReceipt(bytes) {
  try {
    const { extra } = readReceipt(bytes);
    const standIn = readStandIn(extra);
    if (standIn) return { bytes, type: null, digests: [], standIn };

    const attestation = parseAttestation(extra);
    const { subjects, predicateType, predicate } = attestation.statement;
    const names = subjects.map(({ name }) => name);
    const digests = subjects.flatMap(({ sha256 }) => sha256 ?? []);
    const isFinding = natureOf(predicateType, predicate).finding;
    const signer = attestation.attestor.key;
    return { bytes, names, signer, type: predicateType, digests, isFinding, isPhoto: photoIn(attestation) !== null };
  } catch {
    // The verdict says what is wrong with it.
    return { bytes, type: null, digests: [] };
  }
}

/** @param {Chosen} chosen */
export const isDocument = ({ kind }) => kind === "document";

/**
 * Adds a choice to the earlier ones. Receipts add up, so that they can be chosen one by one. New documents replace
 * earlier ones, and start afresh if they come with receipts.
 * @param {Chosen[]} earlier
 * @param {Chosen[]} added
 * @returns {Chosen[]}
 */
export function extend(earlier, added) {
  const paths = new Set(added.map(({ path }) => path));
  const kept = earlier.filter(({ path }) => !paths.has(path));
  if (!added.some(isDocument) || !earlier.some(isDocument)) return [...kept, ...added];
  if (added.some(({ receipt }) => receipt)) return added;

  // Without the rest of their pack, its receipts would show a file in a better light.
  const bags = bagsAmong(earlier);
  const loose = kept.filter((chosen) => !isDocument(chosen) && !bags.some(({ path }) => chosen.path.startsWith(path)));
  return [...loose.map((chosen) => ({ ...chosen, isLeftOver: true })), ...added];
}
