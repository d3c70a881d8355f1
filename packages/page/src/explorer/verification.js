// Everything that the browser verifies for the explorer. The package's ordinary verifier makes each decision.

import { concat, equal, hash, hex } from "../../../js/src/bytes.js";
import { checkFile } from "../../../js/src/claim.js";
import { inquire } from "../../../js/src/inquiry.js";
import { provenStanding } from "../../../js/src/lookup.js";
import { parseNote } from "../../../js/src/note.js";
import { readFederation, subjectOf, topics } from "../../../js/src/records.js";
import { Source } from "../../../js/src/source.js";
import { leafHash } from "../../../js/src/statement.js";
import { Tiles } from "../../../js/src/tiles.js";
import { pins } from "../signer.js";
import { lookupAt, refreshHistory, underAnchor } from "../trust.js";
import { Cache } from "./cache.js";
import { epochs } from "./links.js";

/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Entry } from "./data.js" */

/** A busy log would otherwise keep the browser verifying without a pause. */
const RECHECK_MS = 4000;
/** Reloading a list of files costs several requests for each row. */
const RECHECK_FILE_MS = 10_000;

export const nodeUrl = new URL(".", location.href).href;

/** Checks run one at a time, since they share a lookup with its tiles, and a proxy limits the rate of searches. */
export const checks = new Cache(1);

/** @type {{ lookup: Lookup, signal: AbortSignal, openedAt: number } | undefined} */
let shared;

/** A lookup remembers failures and the council's members, so it is shared only briefly. @param {AbortSignal} signal */
async function currentLookup(signal) {
  if (shared?.signal !== signal || Date.now() - shared.openedAt >= RECHECK_MS) {
    await refreshHistory(new Source(nodeUrl, signal));
    shared = { lookup: lookupAt(nodeUrl, signal), signal, openedAt: Date.now() };
  }
  return shared.lookup;
}

/** @template T @param {string} key @param {(lookup: Lookup) => Promise<T>} verify */
const check = (key, verify, minAge = RECHECK_MS) =>
  checks.read(key, async (signal) => verify(await currentLookup(signal)), minAge);

/** @param {Entry} entry */
export const leafOf = ({ bytes }) => hash([0], bytes);

/** @param {Lookup} lookup @param {string} path */
async function verifyCheckpoint(lookup, path) {
  const { checkpoint, note } = await lookup.latest(path);
  const signed = parseNote(note);
  const { fields, asOf } = lookup.anchor.ruleFor(checkpoint)(signed);
  return { checkpoint, note, signed, asOf, cosigners: fields.cosigners };
}

export const latestCheckpoint = () => check("checkpoint", (lookup) => verifyCheckpoint(lookup, "checkpoint"), 0);

/** Returns the council's verified epochs, up to the one that the node reports. @param {number} latest */
export const epochsUpTo = (latest) =>
  check(`epoch ${latest}`, async ({ source }) => {
    if (!epochs()[latest]) await refreshHistory(source);
    if (!epochs()[latest]) throw new Error(`the page has no proof of epoch ${latest}`);
    return epochs();
  });

/** Proves that the council's latest checkpoint has these bytes at this index. @param {bigint} index @param {Uint8Array} bytes */
export const inclusionOf = (index, bytes) =>
  check(`inclusion ${index} ${hex(hash(bytes))}`, async (lookup) => {
    const head = await verifyCheckpoint(lookup, "checkpoint?certified");
    if (index >= head.checkpoint.size) throw new Error("no cosigned checkpoint covers this entry yet");
    const hashes = await new Tiles(lookup.source, head.checkpoint).prove(index, bytes);
    return { ...head, hashes, leaf: hash([0], bytes) };
  });

/** Proves the decision that an erased entry's stand-in names. @param {bigint} decision @param {Uint8Array} proposal @param {Uint8Array} tombstone */
export const erasureOf = (decision, proposal, tombstone) => inclusionOf(decision, concat([1, 6], proposal, tombstone));

/** Returns the ruling on an attestation's first file, and the attestation's own part in it. @param {Entry} entry */
export function rulingOnEntry(entry, limit = 0) {
  const leaf = leafOf(entry);
  const sha256 = entry.attestation?.statement.subjects.find((subject) => subject.sha256)?.sha256 ?? "";
  /** @param {Lookup} lookup */
  async function verify(lookup) {
    const receipt = String((await lookup.source.json(`api/v1/receipts/${hex(leaf)}`)).receipt);
    const options = { ...pins(true), limit };
    const claim = await underAnchor(receipt, (anchor) => checkFile({ sha256 }, { receipt }, anchor, options));
    const { signed, verdict } = claim;
    if (!verdict.valid) throw new Error(verdict.reason);
    // Otherwise a node could decorate invented words with the verdict on a genuine statement.
    if (signed?.index !== entry.index || !equal(leafHash(signed.attestation), leaf)) {
      throw new Error("the node sent another entry's receipt");
    }

    const ruling = await inquire({ sha256, claims: [claim] }, lookup, options);
    const statement = ruling.statements.find((one) => one.claim.signed.id === signed.id);
    if (!statement) throw new Error(ruling.reason);
    return { ruling, statement, receipt };
  }
  return check(`entry ${entry.index} ${hex(leaf)} ${limit}`, verify, RECHECK_FILE_MS);
}

/** @param {string} sha256 */
export const rulingOnFile = (sha256) =>
  check(`file ${sha256}`, (lookup) => inquire({ sha256, claims: [] }, lookup, pins(true)), RECHECK_FILE_MS);

/** Returns a key's standing, if the log proves it. @param {Uint8Array} key */
export const standingOfKey = (key) =>
  check(`key ${hex(key)}`, async (lookup) => {
    const standing = await provenStanding(await lookup.open(subjectOf(topics.start)), key);
    return standing?.proven ? standing : undefined;
  });

/** Returns a federation's standing, if the log proves it. @param {string} id */
export const standingOfFederation = (id) =>
  check(`federation ${id}`, async (lookup) => {
    const { records, proven } = await lookup.open(subjectOf(topics.start));
    const last = await records?.last(topics.federation(id));
    return last?.body && { ...readFederation(id, last.body), as_of: proven.as_of };
  });
