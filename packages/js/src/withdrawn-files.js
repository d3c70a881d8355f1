// The files of an author's withdrawn and erased statements. Nodes list them without being told a file, so it stays private.

import { equal, fromBase64, hex } from "./bytes.js";
import { notChecked } from "./correction.js";
import { holds } from "./ed25519.js";
import { Failure } from "./failure.js";
import { NOT_SERVED, stalenessOf } from "./gaps.js";
import { publicKey } from "./identity.js";
import { fieldsOf } from "./json.js";
import { NO_SUBJECT, provenStanding } from "./lookup.js";
import { decisionOn, mapKeyOf, readStandIn, signerIn } from "./redaction.js";
import { bodyOf, objectIn, unusable } from "./source.js";
import { envelopeOf, parseAttestation, signedMessage } from "./statement.js";

/** @import { Desk } from "./desk.js" */
/** @import { Lookup } from "./lookup.js" */
/** @import { Nodes } from "./nodes.js" */
/** @import { Attestation } from "./statement.js" */
/**
 * @typedef {object} List
 * @property {Map<string, Attestation[]>} withdrawn The statements by file. Their signatures are not checked.
 * @property {Set<string>} erased The keys in the subject map of the files whose entries were provably erased.
 */

/** Maximum number of records that a node sends at once. */
const PAGE_RECORDS = 1024;
/** A node of an earlier release doesn't know the filter. */
const NO_LIST = [400, ...NOT_SERVED];

/** The lists that the files of one call share. @type {WeakMap<Nodes, Promise<(List | null)[]>>} */
const listsOfCall = new WeakMap();

/**
 * Stops a private statement if a public one about its file is erased, or a withdrawal names it. Asking whether that counts
 * would tell the node the file. Returns a notice if no node has a list.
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
  const statements = lists.flatMap((list) => list.withdrawn.get(sha256) ?? []);
  if (statements.some((one) => holds(one.signature, signedMessage(one), one.attestor.key))) {
    throw refusal("a withdrawal names a public statement about the file");
  }
  if (lists.some((list) => list.erased.has(mapKeyOf(sha256)))) {
    throw refusal("the file may be withdrawn, since an entry of your key or federation about it is erased");
  }
  return lists.length > 0 ? [] : notChecked([{ statements: [], gap: "no node lists withdrawn statements" }]);
}

/** @param {string} reason */
const refusal = (reason) =>
  new Failure("withdrawn", `${reason}, so it was skipped; to vouch for it anyway, give the option vouchAgain`);

/** @param {Lookup} lookup @param {Desk} desk @returns {Promise<List | null>} */
async function listAt(lookup, desk) {
  /** @type {List} */
  const list = { withdrawn: new Map(), erased: new Set() };
  const search = await desk.search(lookup, NO_SUBJECT);
  if (!search) return list;
  const { size } = search.checkpoint;
  if (search.setback || size < lookup.target) throw unusable(search.setback ?? "the node is behind another");
  const staleness = stalenessOf(lookup, search, false);
  if (staleness) throw unusable(staleness);

  /** @param {Uint8Array} key */
  async function federationOf(key) {
    const standing = search && (await provenStanding(search, key));
    return standing?.federation?.id;
  }
  const key = publicKey(desk.vkey);
  const federation = await federationOf(key);
  /** @param {Uint8Array} other */
  const isAuthors = async (other) => equal(other, key) || (federation && (await federationOf(other)) === federation);

  const author = `key=${hex(key)}${federation ? `&federation=${encodeURIComponent(federation)}` : ""}`;
  const [withdrawn, redacted] = await Promise.all(
    ["withdrawn", "redacted"].map((kind) => recordsOf(`kind=${kind}&${author}`, Number(size), lookup)),
  );
  if (!withdrawn || !redacted) return null;
  for (const entry of withdrawn) {
    const envelope = envelopeOf(entry);
    const statement = envelope && parseAttestation(envelope);
    if (!statement || !(await isAuthors(statement.attestor.key))) continue;
    for (const { sha256 } of statement.statement.subjects) {
      if (sha256) list.withdrawn.set(sha256, [...(list.withdrawn.get(sha256) ?? []), statement]);
    }
  }
  // Each decision is proven, so that no request depends on the file.
  for (const item of redacted) {
    const standIn = readStandIn(item);
    if (!standIn || standIn.isWithheld || !(await isAuthors(signerIn(item)))) continue;
    const { isProven } = await decisionOn(standIn, search.tiles);
    if (isProven) for (const one of standIn.keys) list.erased.add(one);
  }
  if (search.records?.failures) throw unusable("the node has failed to prove whose a key is");
  return list;
}

/** @param {string} filter @param {number} size That of the log. @param {Lookup} lookup */
async function recordsOf(filter, size, { source }) {
  /** @type {Uint8Array[]} */
  const entries = [];
  for (let start = size - 1; start >= 0;) {
    const answer = await source.request(`records?order=newest&start=${start}&count=${PAGE_RECORDS}&${filter}`);
    if (NO_LIST.includes(answer.status)) return null;
    const { records, newest, log_size: shown } = objectIn(bodyOf(answer));
    const next = Number(fieldsOf(newest).next ?? -1);
    if (!Array.isArray(records) || !(Number(shown) >= size && next < start) || entries.length > size) {
      throw unusable("the node's list of withdrawn statements is behind, or doesn't end");
    }
    for (const record of records) entries.push(fromBase64(String(record)) ?? new Uint8Array());
    start = next;
  }
  return entries;
}
