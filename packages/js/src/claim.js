// One receipt, checked: everything between a file's content and the signatures of a log's members.

import { dateOf } from "./anchor.js";
import { toBytes } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { digest } from "./digest.js";
import { holds } from "./ed25519.js";
import { Failure, reportOf, Unreadable, Unrelated, Unwitnessed } from "./failure.js";
import { binds } from "./file-name.js";
import { soleOperator } from "./history.js";
import { fingerprint, Pins, withStanding } from "./identity.js";
import { fieldsOf, textOf, valueOrText } from "./json.js";
import { receiptFromTiles } from "./lookup.js";
import { compareFolder, MANIFEST_TYPE, MAX_MANIFEST_BYTES, ownSubjects, parseManifest, unedited } from "./manifest.js";
import { rememberReceipt } from "./memory.js";
import { natureOf } from "./nature.js";
import { QUESTIONS } from "./outcome.js";
import { readReceipt } from "./receipt.js";
import { leafHash, parseAttestation, signedMessage, withdrawalSubject } from "./statement.js";
import { isIncluded } from "./tree.js";

/** @import { Anchor } from "./anchor.js" */
/** @import * as api from "./index.js" */
/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Entry, Lookup, Search } from "./lookup.js" */
/** @import { Attestation } from "./statement.js" */
/** @import { Dating } from "./theft.js" */

/** @typedef {{ id: string, index: number, attestation: Attestation, checkpoint: Checkpoint }} Signed */
/** @typedef {{ index: number, by: string, reason: string | null }} Reason One withdrawal of a statement. */
/**
 * @typedef {object} Claim A receipt with its verdict, whoever signed it.
 * @property {api.Text} receipt A string if it came from the log.
 * @property {api.Verdict} verdict
 * @property {Signed} [signed] Set if the receipt is genuine, and about this file.
 * @property {string} [sha256] The file's digest, if the receipt is about it.
 * @property {{ index: number, pinned: boolean }} [logged] Set if a folder's manifest is genuine, even if it differs.
 * @property {Failure} [unwanted] Set if the caller asked for another signer or type.
 * @property {boolean} [isUnrelated] Whether it fails because it is about other content, is of another log, or lacks a witness.
 * @property {boolean} [isPrivate] Whether its manifest may be private, so that the file's digest must not be sent.
 * @property {Reason[]} [withdrawals] All that count, if it is no finding. The verdict has only the first.
 * @property {boolean} [isWithdrawnBySuspect]
 * @property {boolean} [isWithdrawalOpen] Whether another node may prove that a clean key withdrew it.
 * @property {Dating} [dating] Set if a node has told the standing of its key.
 * @property {boolean} [areKeysProven] Whether the log proved the standing of every key on which its fate depends.
 * @property {string[]} [parts] The digests of the files, if it is about a folder.
 */
/** @typedef {Claim & { signed: Signed }} Genuine */

/** One receipt doesn't decide a file's outcome. These values stand in until the rules do. @type {api.Judgement} */
const UNJUDGED = {
  valid: false,
  outcome: "unchecked",
  outcome_reason: "",
  doubt: null,
  log_asked: false,
  as_of: null,
  not_asked: QUESTIONS,
  strangers: 0,
  account: null,
};

/**
 * @param {api.Content} file
 * @param {api.Evidence} evidence
 * @param {Anchor} anchor
 * @param {api.Demands} options
 * @returns {Promise<Claim>}
 */
export async function checkFile(file, { receipt, manifest }, anchor, options) {
  if (manifest === undefined) {
    return checkReceipt(file, receipt, anchor, options).then(
      (claim) => withType(claim, options),
      (error) => failed({ receipt }, error),
    );
  }
  return checkListed(manifest, receipt, anchor, options, async (claim, { subjects }, shown) => {
    const sha256 = await digest(file, options);
    const own = options.name ? ownSubjects(subjects, options.name) : [];
    const { name, renamed } = subjectFor(own.length > 0 ? own : subjects, sha256, options.name ?? null);
    return { ...claim, sha256, verdict: { ...claim.verdict, renamed, manifest: { ...shown, name } } };
  });
}

/**
 * @param {Iterable<api.FolderEntry>} entries
 * @param {Required<api.Evidence>} evidence
 * @param {Anchor} anchor
 * @param {api.Demands} options
 * @param {Set<string>} [only] The paths to compare, if not all.
 */
export const checkFolder = (entries, { receipt, manifest }, anchor, options, only) =>
  checkListed(manifest, receipt, anchor, options, async (claim, parsed, shown) => {
    const differences = await compareFolder(parsed, entries, options, only);
    const { missing, added, changed } = differences;
    const counts = `${missing.length} missing, ${added.length} added, ${changed.length} changed`;
    const compared =
      missing.length + added.length + changed.length === 0
        ? claim
        : failed(claim, new Failure("folder", `the folder differs from its manifest: ${counts}`));
    const logged = { index: claim.signed.index, pinned: claim.verdict.pinned };
    const parts = parsed.subjects.flatMap(({ name, sha256 }) =>
      sha256 && (!only || only.has(name ?? "")) ? sha256 : [],
    );
    return { ...compared, logged, parts, verdict: { ...compared.verdict, manifest: { ...shown, ...differences } } };
  });

/**
 * Checks an entry of the log. A node's receipt has the earliest time, but a node that damages it hides nothing.
 * @param {Lookup} lookup
 * @param {Search} search
 * @param {Entry} entry
 * @param {api.Demands} options
 */
export async function checkLogged(lookup, search, entry, options) {
  // The reader's witnesses have cosigned the checkpoint that proves the entry, so a receipt needs none of its own.
  const council = lookup.anchor.requiring(null);
  /** @param {api.Text} receipt */
  async function check(receipt) {
    const claim = await checkReceipt({ sha256: search.sha256 }, receipt, council, options);
    if (lookup.anchor.required) claim.verdict.dated_by.witnesses = search.proven.dated_by.witnesses;
    return withType(claim, options);
  }
  try {
    const claim = search.proof && (await check(await lookup.receipt(entry)));
    // A receipt from after the search's checkpoint couldn't be proven to be of its history.
    const isCovered = claim && (search.isPacked || claim.signed.checkpoint.size <= search.checkpoint.size);
    if (isCovered && claim.signed.index === Number(entry.index)) return claim;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return check(entry.receipt ?? receiptFromTiles(search, entry));
}

/** Applies a checked manifest to another receipt of it. @param {Genuine} claim @param {Genuine} listing @returns {Genuine} */
export function withManifest(claim, { verdict: { manifest, renamed, plain, finding } }) {
  return { ...claim, verdict: { ...claim.verdict, manifest, renamed, plain, finding } };
}

/** Applies the pins again, after the log has proven keys. @param {Genuine} claim @param {Pins} pins @param {api.Demands} demands */
export function withPins(claim, pins, demands) {
  const { pinned, unwanted } = pins.identify(claim.signed.attestation.attestor, claim.signed.index);
  return withType({ ...claim, unwanted, verdict: { ...claim.verdict, pinned } }, demands);
}

/** Returns a claim's verdict for a caller who refuses other signers and types. @param {Claim} claim */
export const demanded = ({ unwanted, verdict }) => (unwanted ? refused(unwanted) : verdict);

/** @param {Omit<Claim, "verdict">} claim @param {unknown} error @returns {Claim} */
export const failed = ({ receipt, isPrivate }, error) => ({
  receipt,
  isPrivate,
  verdict: refused(error),
  isUnrelated: error instanceof Unrelated || error instanceof Unwitnessed,
});

/** @param {api.Content} file @param {{ name?: string | null }} options */
export const nameOf = (file, { name = textOf(fieldsOf(file).name) || null }) => name;

/** @param {unknown} error @returns {api.Invalid} */
export const refused = (error) => ({
  ...UNJUDGED,
  ...reportOf(error),
  receipt_valid: false,
  attestor: null,
  fingerprint: null,
  pinned: false,
  predicate_type: null,
  predicate: null,
  plain: false,
  finding: false,
  subject_name: null,
  renamed: false,
  index: null,
  log_size: null,
  batch_time: null,
  no_later_than: null,
  dated_by: { operator: null, witnesses: [] },
  cosigners: [],
});

/**
 * Makes the checks in the order of `jurat verify`.
 * @param {api.Content} file
 * @param {api.Text} receipt
 * @param {Anchor} anchor
 * @param {api.Demands} options
 * @returns {Promise<Genuine>}
 */
async function checkReceipt(file, receipt, anchor, options) {
  const parsed = readReceipt(toBytes(receipt));
  const { extra, index, note } = parsed;
  const checkpoint = parseCheckpoint(note.text, anchor.epoch !== null);
  // A checkpoint that contradicts the history fails first.
  anchor.ruleFor(checkpoint);
  const attestation = parseAttestation(extra);
  const { attestor, statement, signature } = attestation;
  if (!holds(signature, signedMessage(attestation), attestor.key)) {
    throw new Failure(
      "attestor-signature",
      `the attestor's signature does not verify under the key of ${attestor.text}`,
    );
  }

  const sha256 = await digest(file, options);
  const subject = subjectFor(statement.subjects, sha256, options.name ?? null);
  const endorsed = checkInclusion(parsed, checkpoint, leafHash(attestation), anchor);
  const { pinned, standing, unwanted } = new Pins(options).identify(attestor, Number(index));
  const operator = soleOperator(anchor.history, checkpoint.size);

  /** @type {api.Valid} */
  const verdict = {
    ...UNJUDGED,
    receipt_valid: true,
    checked: true,
    failed: null,
    attestor: attestor.text,
    fingerprint: fingerprint(attestor.text),
    pinned,
    name_signed: statement.isNamed,
    predicate_type: statement.predicateType,
    predicate: statement.predicate ? valueOrText(statement.predicate) : null,
    predicate_text: statement.predicate ?? null,
    ...natureOf(statement.predicateType, statement.predicate),
    subject_name: subject.name,
    renamed: subject.renamed,
    index: Number(index),
    ...endorsed.fields,
    ...dateOf(endorsed),
    ...endorsed.council,
    ...(operator && { sole_operator: operator }),
  };
  const signed = { id: withdrawalSubject(attestation), index: Number(index), attestation, checkpoint };
  return { receipt, verdict: withStanding(verdict, standing), signed, sha256, unwanted };
}

/**
 * Checks that a receipt leads from a leaf to its checkpoint, and that the log's members have signed that.
 * @param {ReturnType<typeof readReceipt>} receipt
 * @param {Checkpoint} checkpoint
 * @param {Uint8Array} leaf
 * @param {Anchor} anchor
 */
export function checkInclusion({ index, hashes, note }, checkpoint, leaf, anchor) {
  const endorse = anchor.ruleFor(checkpoint);
  if (!isIncluded({ ...checkpoint, leaf, index, hashes })) {
    throw new Failure("inclusion", "the entry is not in the checkpoint's tree");
  }
  const endorsed = endorse(note);
  rememberReceipt(anchor, { note, checkpoint });
  return endorsed;
}

/**
 * Parses a manifest only after its receipt was verified.
 * @param {api.Text | Blob} given
 * @param {api.Text} receipt
 * @param {Anchor} anchor
 * @param {api.Demands} options
 * @param {(claim: Genuine, manifest: import("./manifest.js").Manifest, shown: api.Manifest) => Promise<Claim>} compare
 */
async function checkListed(given, receipt, anchor, options, compare) {
  let isPrivate = true;
  try {
    const { bytes, sha256 = "", ...claim } = await checkManifest(given, receipt, anchor, options);
    // A finding endorses nothing, whatever its type.
    if (claim.verdict.predicate_type !== MANIFEST_TYPE || claim.verdict.finding) {
      throw new Unrelated("manifest", "the manifest was attested only as a file, which does not endorse its contents");
    }

    const manifest = parseManifest(bytes);
    const { summary, predicate } = manifest;
    const shown = { sha256, ...summary, name: null, missing: [], added: [], changed: [], excluded: [] };
    const nature = natureOf(summary.predicate_type, predicate);
    const verdict = { ...claim.verdict, ...nature, manifest: shown };
    // From here on, a failure means that the manifest doesn't list the file, and so keeps no secret about it.
    isPrivate = false;
    const listing = withType({ ...claim, verdict, isPrivate: summary.private }, options);
    return await compare(listing, manifest, shown);
  } catch (error) {
    return failed({ receipt, isPrivate }, error);
  }
}

/** @param {api.Text | Blob} given @param {api.Text} receipt @param {Anchor} anchor @param {api.Demands} options */
async function checkManifest(given, receipt, anchor, options) {
  const saved = toBytes(given instanceof Blob ? await given.slice(0, MAX_MANIFEST_BYTES + 1).arrayBuffer() : given);
  if (saved.length > MAX_MANIFEST_BYTES) throw new Unreadable("manifest", "a manifest has at most 256 MiB");

  const bytes = unedited(saved);
  /** @param {Uint8Array} content */
  const check = (content) => checkReceipt(content, receipt, anchor, { ...options, name: null, progress: undefined });
  const claim = await check(saved).catch((error) =>
    reportOf(error).failed === "subject" ? check(bytes) : Promise.reject(error),
  );
  return { ...claim, bytes };
}

/** @param {Genuine} claim @param {api.Demands} demands @returns {Genuine} */
function withType(claim, { type }) {
  const signed = claim.verdict.manifest?.predicate_type ?? claim.verdict.predicate_type;
  if (claim.unwanted || (type ?? signed) === signed) return claim;
  return { ...claim, unwanted: new Failure("type", `the attestation is of another type, ${signed}`) };
}

/**
 * Finds a file among subjects, under its present name if possible.
 * @param {{ sha256: string | null, name: string | null, nameHash?: string | null }[]} subjects
 * @param {string} sha256
 * @param {string | null} name
 */
function subjectFor(subjects, sha256, name) {
  const copies = subjects.filter((subject) => subject.sha256 === sha256);
  if (copies.length === 0) {
    throw new Unrelated("subject", `the attestation is not about this file, whose SHA-256 digest is ${sha256}`);
  }
  const [first] = copies;
  const same = name === null ? first : copies.find((copy) => binds(copy, sha256, name));
  return { name: (same ?? first).name, renamed: !same && typeof (first.name ?? first.nameHash) === "string" };
}
