// What the statements in a long list will need, in two rounds of requests. A wrong guess costs time, and changes no verdict.

import { hex } from "./bytes.js";
import { fingerprintOf } from "./identity.js";
import { FOLLOWED_ENTRIES, provenStanding } from "./lookup.js";
import { mayBeBadNews } from "./nature.js";
import { subjectOf, topics } from "./records.js";
import { leafHash, withdrawalSubject } from "./statement.js";

/** @import { Want } from "./evidence.js" */
/** @import { Pins } from "./identity.js" */
/** @import { Entry, Lookup, Search } from "./lookup.js" */
/**
 * @typedef {object} Interest
 * @property {Pins} pins A copy, since it learns about keys that the inquiry may pass over.
 * @property {Set<string | null>} signers Those of the receipts at hand, who count if there are no pins.
 * @property {number} limit The number of statements that are fetched whoever has signed them.
 */

/** Whether a list is too long for the node to have sent all that it needs. @param {Lookup} lookup @param {Entry[]} entries */
export const needsLookAhead = ({ source }, entries) => entries.length > FOLLOWED_ENTRIES && source.prefill?.isUseful;

/** @param {Lookup} lookup @param {Search} search @param {Entry[]} entries @param {Interest} interest */
export async function lookAhead(lookup, search, entries, { pins, signers, limit }) {
  const statements = entries.map(({ attestation, index }, place) => {
    const { key } = attestation.attestor;
    const record = { subject: subjectOf(topics.key(key)) };
    return { attestation, index: Number(index), isWanted: place < limit, key, signer: fingerprintOf(key), record };
  });
  /** The federation of each signer whose record is at hand. @type {Map<string, string | undefined>} */
  const federations = new Map();

  async function wants() {
    for (const { key, signer, record } of statements) {
      if (federations.has(signer) || !lookup.source.prefill?.has(record)) continue;
      const standing = await provenStanding(search, key);
      federations.set(signer, standing?.federation?.id);
      if (standing && pins.asksAbout(signer)) pins.learn(standing);
    }
    /** @param {{ signer: string, index: number }} statement */
    const matters = ({ signer, index }) => (pins.isEmpty ? signers.has(signer) : pins.trusts(signer, index));
    const trusted = new Set(statements.filter(matters).flatMap(({ signer }) => federations.get(signer) ?? []));

    /** @type {Map<string, Want>} */
    const records = new Map();
    /** @type {Want[]} */
    const fates = [];
    for (const statement of statements) {
      const { attestation, signer, record } = statement;
      const mayObject = !pins.isEmpty && mayBeBadNews(attestation.statement);
      const isNeeded =
        statement.isWanted || matters(statement) || (mayObject && trusted.has(federations.get(signer) ?? ""));
      if (isNeeded || mayObject || pins.asksAbout(signer)) records.set(signer, record);
      if (isNeeded) fates.push({ subject: withdrawalSubject(attestation) }, { receipt: hex(leafHash(attestation)) });
    }
    return [...records.values(), ...fates];
  }

  await lookup.prefetch(await wants());
  // The new records may show that further statements count.
  if (statements.some(({ signer }) => !federations.has(signer))) await lookup.prefetch(await wants());
}
