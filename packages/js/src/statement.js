// Attestations: an in-toto Statement in a DSSE envelope, signed with Ed25519.

import { concat, fromBase64, fromUtf8, hash, hex, toBase64, utf8 } from "./bytes.js";
import { Failure } from "./failure.js";
import { nameHashIn } from "./file-name.js";
import { children, isDeeper, parseJson } from "./json.js";
import { Reader } from "./reader.js";
import { LOG, parseVkey, writeVkey } from "./vkey.js";

const MAX_ENVELOPE_BYTES = 128 * 1024;
const MAX_ENTRY_BYTES = 65535;
const MAX_NESTING = 64;
/** That of in-toto Statements, or of those with a certain predicate. */
const PAYLOAD_TYPES = /^application\/vnd\.in-toto(\..+)?\+json$/su;
export const STATEMENT_TYPE = "https://in-toto.io/Statement/v1";

const refused = (reason) => new Failure("attestation", reason);

/**
 * @typedef {object} Statement
 * @property {{ sha256: string | null, name: string | null, nameHash: string | null }[]} subjects
 * @property {string} predicateType
 * @property {string} [predicate] as it was signed
 * @property {boolean} isNamed
 *
 * @typedef {{ payloadType: string, payload: Uint8Array, signature: Uint8Array }} Signed
 * @typedef {Signed & { attestor: import("./vkey.js").Vkey, statement: Statement }} Attestation
 */

/** @param {string} keyid @param {Signed} signed */
export const writeEnvelope = (keyid, { payloadType, payload, signature }) =>
  JSON.stringify({ payload: toBase64(payload), payloadType, signatures: [{ keyid, sig: toBase64(signature) }] });

/** The envelope of an entry of the log, or `null` if it is of another kind. @param {Uint8Array} bytes */
export function envelopeOf(bytes) {
  const fields = new Reader(bytes, "attestation");
  if (fields.number(2) !== 0x0101) return null;
  const keyid = writeVkey(fields.text(), fields.number(1), fields.bytes(32));
  return utf8(writeEnvelope(keyid, { signature: fields.bytes(64), payloadType: fields.text(), payload: fields.rest }));
}

/**
 * Reads the envelope of a receipt, which has one spelling, and the statement in it.
 * @returns {Attestation}
 */
export function parseAttestation(bytes) {
  const text = bytes.length > MAX_ENVELOPE_BYTES ? null : fromUtf8(bytes);
  const envelope = text === null ? null : parseJson(text);
  const signature = envelope?.signatures?.[0];
  const { payload, payloadType } = envelope ?? {};
  const written = { payload, payloadType, signatures: [{ keyid: signature?.keyid, sig: signature?.sig }] };
  const strings = [payload, payloadType, signature?.keyid, signature?.sig];
  if (strings.some((value) => typeof value !== "string") || JSON.stringify(written) !== text) {
    throw refused("the receipt's attestation is not in its canonical form; the receipt was altered");
  }
  const attestor = parseVkey(signature.keyid);
  if (attestor?.type !== LOG) throw refused("the attestor's key is not a vkey");
  const attestation = { attestor, payloadType, payload: fromBase64(payload), signature: fromBase64(signature.sig) };
  if (!attestation.payload || attestation.signature?.length !== 64) {
    throw refused("the attestation's payload or signature is not base64");
  }
  if (!PAYLOAD_TYPES.test(payloadType) || utf8(payloadType).length > 255 || /[\p{Cc}\p{Cs}]/u.test(payloadType)) {
    throw refused("the payload type is not that of in-toto Statements");
  }
  if (entryOf(attestation).length > MAX_ENTRY_BYTES) throw refused("the attestation is too long for the log");
  return { ...attestation, statement: parseStatement(attestation.payload, attestor) };
}

/** What the attestor signs: DSSE's pre-authentication encoding. */
export const signedMessage = ({ payloadType, payload }) =>
  concat(utf8(`DSSEv1 ${utf8(payloadType).length} ${payloadType} ${payload.length} `), payload);

/** The key's name is left out, so that a copy under another name is withdrawn too. @param {Attestation} attestation */
export const withdrawalSubject = (attestation) =>
  hex(hash(utf8("jurat/v1/withdrawal\n"), attestation.attestor.key, hash(signedMessage(attestation))));

/** The hash of the attestation as a leaf of the log. */
export const leafHash = (attestation) => hash([0], entryOf(attestation));

/** The attestation as an entry of the log. */
export function entryOf({ attestor, payloadType, payload, signature }) {
  const [name, type] = [utf8(attestor.name), utf8(payloadType)];
  return concat([1, 1, name.length], name, [LOG], attestor.key, signature, [type.length], type, payload);
}

function parseStatement(payload, attestor) {
  const text = fromUtf8(payload);
  if (text === null || isDeeper(text, MAX_NESTING)) throw refused("the statement is not UTF-8, or is nested too deeply");
  const statement = members(text, "the statement");
  refuseLookAlikes(statement, ["_type", "subject", "predicateType", "predicate", "attestor"]);
  if (string(statement, "_type") !== STATEMENT_TYPE) throw refused(`_type is not ${STATEMENT_TYPE}`);
  const subjects = elements(statement.get("subject")).map(parseSubject);
  if (subjects.length === 0) throw refused("subject is empty; a statement is about one artifact at least");
  const predicateType = string(statement, "predicateType");
  if (predicateType === "" || /\p{Cc}/u.test(predicateType)) throw refused("predicateType is not a URI");
  const predicate = statement.get("predicate");
  if (predicate !== undefined && !predicate.startsWith("{")) throw refused("predicate is not an object");
  const isNamed = statement.has("attestor");
  if (isNamed && string(statement, "attestor") !== attestor.text) throw refused("the statement names another attestor");
  return { subjects, predicateType, predicate, isNamed: isNamed || names(predicate, attestor) };
}

/** Whether a predicate names this attestor. What else it says under that name is its own business. */
function names(predicate, attestor) {
  if (!predicate?.includes(attestor.id)) return false;
  const parts = children(predicate).map(parseJson);
  const keys = parts.filter((_, at) => at % 2 === 0);
  const isNamed = parts[2 * keys.indexOf("attestor") + 1] === attestor.text;
  return isNamed && keys.indexOf("attestor") === keys.lastIndexOf("attestor") && !keys.some((key) => /\p{Cs}/u.test(key));
}

function parseSubject(text) {
  const subject = members(text, "a subject");
  refuseLookAlikes(subject, ["name", "digest"]);
  const digests = members(subject.get("digest") ?? "", "a subject's digest");
  if (digests.size === 0) throw refused("a subject has one digest at least");
  for (const algorithm of digests.keys()) {
    if (string(digests, algorithm) === "") throw refused("a digest is empty");
  }
  const sha256 = digests.has("sha256") ? string(digests, "sha256") : null;
  if (sha256 !== null && !/^[0-9a-f]{64}$/.test(sha256)) throw refused("a sha256 is not 64 lower-case hex digits");
  const name = subject.has("name") ? string(subject, "name") : null;
  return { sha256, name, nameHash: nameHashIn(parseJson(subject.get("annotations"))) };
}

/** The members of an object, each as its own JSON text; no name may occur twice. */
function members(text, what) {
  const value = parseJson(text);
  if (value === null || typeof value !== "object" || Array.isArray(value)) throw refused(`${what} is not an object`);
  const found = new Map();
  const parts = children(text);
  for (let at = 0; at < parts.length; at += 2) {
    const name = wellFormed(JSON.parse(parts[at]));
    if (found.has(name)) throw refused(`${what} has a member twice`);
    found.set(name, parts[at + 1]);
  }
  return found;
}

function elements(text) {
  if (!Array.isArray(parseJson(text ?? ""))) throw refused("subject is not an array");
  return children(text);
}

function string(object, name) {
  const value = parseJson(object.get(name) ?? "");
  if (typeof value !== "string") throw refused(`${name} is missing or not a string`);
  return wellFormed(value);
}

function wellFormed(text) {
  if (/\p{Cs}/u.test(text)) throw refused("the statement has half a character");
  return text;
}

/** Refuses members that a laxer parser would take for one of these. */
function refuseLookAlikes(object, known) {
  const folded = (name) =>
    name.replaceAll("_", "").replace(/[A-Z]/g, (letter) => letter.toLowerCase()).replaceAll("\u017f", "s").replaceAll("\u212a", "k");
  for (const name of object.keys()) {
    const taken = known.includes(name) ? undefined : known.find((other) => folded(other) === folded(name));
    if (taken) throw refused(`the member ${JSON.stringify(name)} is taken for ${taken} by some parsers`);
  }
}
