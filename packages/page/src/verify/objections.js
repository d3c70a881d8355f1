// Findings by seated or admitted federations. They are shown whomever the page pins, but don't change its outcome.

import { inquire } from "../../../js/src/inquiry.js";
import { dateRevocations } from "../revocation.js";
import { settings } from "../settings.js";

/** @import { Claim, Genuine } from "../../../js/src/claim.js" */
/** @import { Evidence, Options, Ruling } from "../../../js/src/inquiry.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Result } from "../headline.js" */

/** @param {Claim} claim @returns {claim is Genuine} */
const isGenuine = (claim) => claim.signed !== undefined;

/** @param {Evidence} evidence @param {Lookup | null} lookup @param {Options} options */
export const inquireWithObjections = async (evidence, lookup, options) =>
  withObjections(await inquire(evidence, lookup, options), evidence, lookup, options);

/**
 * Returns the page's ruling with the objections. They come from a second ruling that also trusts these federations, so
 * the package's rules decide about terms, thefts and withdrawals, and no flood of strangers can push a finding out.
 * @param {Ruling} ruling
 * @param {Evidence} evidence
 * @param {Lookup | null} lookup
 * @param {Options} options
 * @returns {Promise<Pick<Result, "objections" | "mayLackObjections"> & { ruling: Ruling }>}
 */
export async function withObjections(ruling, evidence, lookup, options) {
  if (lookup) await dateRevocations(ruling, lookup.records);
  // A second ruling costs requests, except at a pack.
  if (!lookup || options.admitted || !(lookup.isPack || mayHaveObjections(ruling, evidence))) return { ruling };

  const wider = await inquire(evidence, lookup, { ...options, admitted: true, limit: 0 });
  const own = idsOf(ruling.claims.filter(({ verdict }) => verdict.pinned));
  const objections = wider.claims
    .filter(isGenuine)
    .filter((claim) => wider.alone.get(claim) === "disputed" && !own.has(claim.signed.id))
    .sort((one, other) => one.signed.index - other.signed.index)
    .filter(({ signed }, at, all) => all.findIndex((first) => first.signed.id === signed.id) === at);
  return { ruling, objections, mayLackObjections: wider.doubt === "incomplete" || wider.doubt === "key-unproven" };
}

/** @param {Claim[]} claims */
const idsOf = (claims) => new Set(claims.filter(isGenuine).map(({ signed }) => signed.id));

/** Whether a stranger's statement is a finding, or was not read. @param {Ruling} ruling @param {Evidence} evidence */
function mayHaveObjections({ claims, strangers }, { sha256 }) {
  // Without pins, the package doesn't ask about the files in a folder.
  if (!sha256 && settings.attestors.length + settings.federations.length === 0) return true;
  const harmless = idsOf(claims.filter(({ verdict }) => !verdict.pinned && !verdict.finding));
  return strangers > harmless.size;
}
