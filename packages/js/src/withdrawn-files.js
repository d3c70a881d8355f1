// The files of an author's withdrawn statements. Nodes list them without being told a file, so a private one stays private.

import { equal, fromBase64, hex } from "./bytes.js";
import { notChecked } from "./correction.js";
import { holds } from "./ed25519.js";
import { Failure } from "./failure.js";
import { NOT_SERVED } from "./gaps.js";
import { publicKey } from "./identity.js";
import { fieldsOf } from "./json.js";
import { NO_SUBJECT, provenStanding } from "./lookup.js";
import { bodyOf, objectIn, unusable } from "./source.js";
import { envelopeOf, parseAttestation, signedMessage } from "./statement.js";

/** @import { Desk } from "./desk.js" */
/** @import { Lookup } from "./lookup.js" */
/** @import { Nodes } from "./nodes.js" */
/** @import { Attestation } from "./statement.js" */
/** @typedef {Map<string, Attestation[]>} ByFile Their signatures are not checked. */

/** Maximum number of records that a node sends at once. */
const PAGE_RECORDS = 1024;
/** A node of an earlier release doesn't know the filter. */
const NO_LIST = [400, ...NOT_SERVED];

/** The lists that the files of one call share. @type {WeakMap<Nodes, Promise<(ByFile | null)[]>>} */
const listsOfCall = new WeakMap();

/**
 * Stops a private statement if a withdrawal names a public one about its file. Asking whether that withdrawal counts would
 * tell the node the file. Returns a notice if no node has a list.
 * @param {string} sha256
 * @param {Desk} desk
 */
export async function refuseListed(sha256, desk) {
  desk.expect([NO_SUBJECT]);
  // Nothing proves a list complete, so all of them count.
  const asked = listsOfCall.get(desk.nodes) ?? desk.nodes.gather((lookup) => listAt(lookup, desk));
  listsOfCall.set(desk.nodes, asked);
  const lists = (await asked).filter((list) => list !== null);
  // A refusal for a forged statement would get a node the answer to its guess.
  const statements = lists.flatMap((list) => list.get(sha256) ?? []);
  if (statements.some((one) => holds(one.signature, signedMessage(one), one.attestor.key))) {
    const reason = "a withdrawal names a public statement about the file, so it was skipped";
    throw new Failure("withdrawn", `${reason}; to vouch for it anyway, give the option vouchAgain`);
  }
  return lists.length > 0 ? [] : notChecked([{ statements: [], gap: "no node lists withdrawn statements" }]);
}

/** @param {Lookup} lookup @param {Desk} desk @returns {Promise<ByFile | null>} */
async function listAt(lookup, desk) {
  /** @type {ByFile} */
  const byFile = new Map();
  const search = await desk.search(lookup, NO_SUBJECT);
  if (!search) return byFile;
  const { size } = search.checkpoint;
  if (search.setback || size < lookup.target) throw unusable(search.setback ?? "the node is behind another");

  /** @param {Uint8Array} key */
  async function federationOf(key) {
    const standing = search && (await provenStanding(search, key));
    return standing?.federation?.id;
  }
  const key = publicKey(desk.vkey);
  const federation = await federationOf(key);
  const author = `key=${hex(key)}${federation ? `&federation=${encodeURIComponent(federation)}` : ""}`;
  const statements = await withdrawnBy(author, Number(size), lookup);
  for (const statement of statements ?? []) {
    const { attestor } = statement;
    if (!equal(attestor.key, key) && (!federation || (await federationOf(attestor.key)) !== federation)) continue;
    for (const { sha256 } of statement.statement.subjects) {
      if (sha256) byFile.set(sha256, [...(byFile.get(sha256) ?? []), statement]);
    }
  }
  if (search.records?.failures) throw unusable("the node has failed to prove whose a key is");
  return statements && byFile;
}

/** @param {string} author A filter. @param {number} size That of the log. @param {Lookup} lookup */
async function withdrawnBy(author, size, { source }) {
  /** @type {Attestation[]} */
  const statements = [];
  for (let start = size - 1; start >= 0;) {
    const answer = await source.request(
      `records?order=newest&start=${start}&count=${PAGE_RECORDS}&kind=withdrawn&${author}`,
    );
    if (NO_LIST.includes(answer.status)) return null;
    const { records, newest, log_size: shown } = objectIn(bodyOf(answer));
    const next = Number(fieldsOf(newest).next ?? -1);
    if (!Array.isArray(records) || !(Number(shown) >= size && next < start) || statements.length > size) {
      throw unusable("the node's list of withdrawn statements is behind, or doesn't end");
    }
    for (const record of records) {
      const envelope = envelopeOf(fromBase64(String(record)) ?? new Uint8Array());
      if (envelope) statements.push(parseAttestation(envelope));
    }
    start = next;
  }
  return statements;
}
