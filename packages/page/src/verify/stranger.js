// The corrections of a key that the page doesn't know. They change which words lead, and never the outcome.

import { inquire } from "../../../js/src/inquiry.js";

/** @import { Evidence, Options, Ruling } from "../../../js/src/inquiry.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */

/**
 * If an unknown key's plain statement leads, puts that key's current caption in its place. No other key can replace it.
 * @param {Ruling} ruling
 * @param {Evidence} evidence
 * @param {Lookup | null} lookup
 * @param {Options} options
 * @returns {Promise<Ruling>}
 */
export async function withOwnLastWord(ruling, evidence, lookup, { name }) {
  const leading = ruling.statements.find(({ claim }) => claim === ruling.decisive);
  if (!leading?.isPlain || leading.isJudged || ruling.strangers < 2) return ruling;

  // Without pins, the package reads every statement by the receipts' signer, however many strangers come between.
  const { fingerprint } = leading.claim.verdict;
  const claims = ruling.statements
    .map(({ claim }) => claim)
    .filter(({ verdict }) => verdict.fingerprint === fingerprint);
  const own = await inquire({ ...evidence, claims }, ruling.list?.checked ? lookup : null, { name });
  const index = own.account?.authors[0]?.current?.index;
  const current = own.statements.find((one) => one.index === index);
  if (!current || current.index === leading.index) return ruling;

  const added = own.statements.filter((one) => ruling.statements.every(({ index }) => index !== one.index));
  const updated = ruling.statements.map((one) => own.statements.find(({ index }) => index === one.index) ?? one);
  return {
    ...ruling,
    decisive: current.claim,
    claims: [current.claim, ...ruling.claims.filter(({ signed }) => signed?.id !== current.claim.signed.id)],
    statements: [...updated, ...added].sort((one, other) => one.index - other.index),
    account: own.account,
  };
}
