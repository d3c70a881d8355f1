// The verdict on a file or folder: everything between its content and the signatures of a log's members.

import { readAnchor } from "./anchor.js";
import { toBytes } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { digest } from "./digest.js";
import { holds } from "./ed25519.js";
import { Failure, reportOf, Unreadable } from "./failure.js";
import { fingerprint, identify, withStanding } from "./identity.js";
import { fieldsOf, textOf, valueOrText } from "./json.js";
import { Lookup } from "./lookup.js";
import { compareFolder, MANIFEST_TYPE, MAX_MANIFEST_BYTES, parseManifest, unedited } from "./manifest.js";
import { readReceipt } from "./receipt.js";
import { Source } from "./source.js";
import { leafHash, parseAttestation, signedMessage } from "./statement.js";
import { isIncluded } from "./tree.js";
import { consult } from "./withdrawal.js";

/** @import { Anchor } from "./anchor.js" */
/** @import * as api from "./index.js" */
/** @typedef {Awaited<ReturnType<typeof checkReceipt>>} Checked */

/** @type {typeof api.verify} */
export async function verify(file, receipt, anchor, options = {}) {
  const name = nameOf(file, options);
  try {
    const trusted = readAnchor(anchor, options);
    if (options.manifest === undefined) {
      const checked = await checkReceipt(file, receipt, trusted, { ...options, name });
      checkType(checked.verdict.predicate_type, options);
      return await conclude(checked, trusted, options);
    }

    const { checked, manifest, shown } = await checkManifest(options.manifest, receipt, trusted, options);
    const subject = subjectFor(manifest.subjects, await digest(file, options), name);
    const verdict = await conclude(checked, trusted, options);
    return { ...verdict, renamed: subject.renamed, manifest: { ...shown, name: subject.name } };
  } catch (error) {
    return refused(error);
  }
}

/** @type {typeof api.verifyFolder} */
export async function verifyFolder(entries, given, receipt, anchor, options = {}) {
  try {
    const trusted = readAnchor(anchor, options);
    const { checked, manifest, shown } = await checkManifest(given, receipt, trusted, options);
    const differences = await compareFolder(manifest, entries, options);

    const { missing, added, changed } = differences;
    const counts = `${missing.length} missing, ${added.length} added, ${changed.length} changed`;
    const verdict =
      missing.length + added.length + changed.length === 0
        ? await conclude(checked, trusted, options)
        : refused(new Failure("folder", `the folder differs from its manifest: ${counts}`));
    return { ...verdict, manifest: { ...shown, ...differences } };
  } catch (error) {
    return refused(error);
  }
}

/** @param {api.Content} file @param {{ name?: string | null }} options */
export const nameOf = (file, { name = textOf(fieldsOf(file).name) || null }) => name;

/** @param {unknown} error @returns {api.Invalid} */
const refused = (error) => ({
  ...reportOf(error),
  attestor: null,
  fingerprint: null,
  pinned: false,
  predicate_type: null,
  predicate: null,
  subject_name: null,
  renamed: false,
  index: null,
  log_size: null,
  batch_time: null,
  no_later_than: null,
  cosigners: [],
});

/** @param {Checked} checked @param {Anchor} anchor @param {api.VerifyOptions} options */
const conclude = (checked, anchor, { node, signal }) =>
  node === undefined ? checked.verdict : consult(new Lookup(new Source(node, signal), anchor), checked);

/**
 * Makes the checks in the order of `jurat verify`.
 * @param {api.Content} file
 * @param {api.Text} receipt
 * @param {Anchor} anchor
 * @param {api.VerifyOptions} options
 */
async function checkReceipt(file, receipt, anchor, options) {
  const { extra, index, hashes, note } = readReceipt(toBytes(receipt));
  const checkpoint = parseCheckpoint(note.text, anchor.epoch !== null);
  const endorse = anchor.ruleFor(checkpoint);
  const attestation = parseAttestation(extra);
  const { attestor, statement, signature } = attestation;
  if (!holds(signature, signedMessage(attestation), attestor.key)) {
    throw new Failure(
      "attestor-signature",
      `the attestor's signature does not verify under the key of ${attestor.text}`,
    );
  }

  const subject = subjectFor(statement.subjects, await digest(file, options), options.name ?? null);
  if (!isIncluded({ ...checkpoint, leaf: leafHash(attestation), index, hashes })) {
    throw new Failure("inclusion", "the entry is not in the checkpoint's tree");
  }
  const { fields, council, noLaterThan } = endorse(note);
  const { pinned, standing } = identify(attestor, options);

  /** @type {api.Valid} */
  const verdict = {
    valid: true,
    checked: true,
    failed: null,
    attestor: attestor.text,
    fingerprint: fingerprint(attestor.text),
    pinned,
    name_signed: statement.isNamed,
    predicate_type: statement.predicateType,
    predicate: statement.predicate ? valueOrText(statement.predicate) : null,
    predicate_text: statement.predicate ?? null,
    subject_name: subject.name,
    renamed: subject.renamed,
    index: Number(index),
    no_later_than: noLaterThan,
    ...fields,
    ...council,
  };
  return { verdict: withStanding(verdict, standing), attestation, checkpoint };
}

/**
 * Parses a manifest only after its receipt was verified.
 * @param {api.Text | Blob} given
 * @param {api.Text} receipt
 * @param {Anchor} anchor
 * @param {api.VerifyOptions} options
 */
async function checkManifest(given, receipt, anchor, options) {
  const saved = toBytes(given instanceof Blob ? await given.slice(0, MAX_MANIFEST_BYTES + 1).arrayBuffer() : given);
  if (saved.length > MAX_MANIFEST_BYTES) throw new Unreadable("manifest", "a manifest has at most 256 MiB");

  const check = async (/** @type {Uint8Array} */ bytes) => {
    const sha256 = await digest(bytes);
    return { sha256, checked: await checkReceipt({ sha256 }, receipt, anchor, { ...options, name: null }) };
  };
  const { sha256, checked } = await check(saved).catch((error) =>
    reportOf(error).failed === "subject" ? check(unedited(saved)) : Promise.reject(error),
  );
  if (checked.verdict.predicate_type !== MANIFEST_TYPE) {
    throw new Failure("manifest", "the manifest was attested only as a file, which does not endorse its contents");
  }

  const manifest = parseManifest(unedited(saved));
  checkType(manifest.summary.predicate_type, options);
  const shown = { sha256, ...manifest.summary, name: null, missing: [], added: [], changed: [], excluded: [] };
  return { checked, manifest, shown };
}

/** @param {string} signed @param {api.Demands} demands */
function checkType(signed, { type = signed }) {
  if (type !== signed) throw new Failure("type", `the attestation is of another type, ${signed}`);
}

/** @param {string} path */
const baseName = (path) => path.slice(path.lastIndexOf("/") + 1).normalize();

/**
 * Finds a file among subjects, under its present name if possible.
 * @param {{ sha256: string | null, name: string | null }[]} subjects
 * @param {string} sha256
 * @param {string | null} name
 */
function subjectFor(subjects, sha256, name) {
  const names = subjects.filter((subject) => subject.sha256 === sha256).map((subject) => subject.name);
  if (names.length === 0) {
    throw new Failure("subject", `the attestation is not about this file, whose SHA-256 digest is ${sha256}`);
  }
  const same = names.find((signed) => signed !== null && name !== null && baseName(signed) === baseName(name));
  return { name: same ?? names[0], renamed: same === undefined && name !== null && names[0] !== null };
}
