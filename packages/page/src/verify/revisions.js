// Which of a folder's manifests describe its present state. A folder that matches only an older one has changed.

import { reportOf } from "../../../js/src/failure.js";
import { fingerprintOf, Pins } from "../../../js/src/identity.js";
import { provenStanding } from "../../../js/src/lookup.js";
import { readReceipt } from "../../../js/src/receipt.js";
import { parseAttestation } from "../../../js/src/statement.js";

/** @import { Demands } from "jurat" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Evidence } from "./matching.js" */
/** @typedef {Pick<Evidence, "receipt" | "subjects" | "origin" | "isSetAside">} Revision */
/** @typedef {{ claim: Claim, evidence: Revision }} Checked */

/**
 * Asks the log which of the manifests are by trusted keys, since a page doesn't list a federation's later colleagues.
 * Returns false if that stays open for one of them.
 * @param {Checked[]} checked
 * @param {Lookup} lookup
 * @param {Demands} options
 */
export async function identifySigners(checked, lookup, options) {
  const pins = new Pins(options);
  let areProven = true;
  for (const { claim, evidence } of checked) {
    if (!claim.logged || !claim.verdict.manifest) continue;
    const { key } = parseAttestation(readReceipt(evidence.receipt).extra).attestor;
    const signer = fingerprintOf(key);
    if (pins.isOpen(signer, true)) {
      const search = await lookup.open(claim.verdict.manifest.sha256).catch((error) => reportOf(error) && null);
      const standing = search && (await provenStanding(search, key));
      if (standing) pins.learn(standing);
      else areProven = false;
    }
    claim.logged.pinned = pins.trusts(signer, claim.logged.index);
  }
  return areProven;
}

/**
 * Returns the claims that count, and the outdated manifest that the folder matches, if it matches no current one.
 * @template {Checked} T
 * @param {T[]} checked
 * @returns {{ counted: T[], outdated?: T }}
 */
export function sortRevisions(checked) {
  const damaged = checked.filter(({ claim }) => !claim.logged);
  const genuine = checked.filter(({ claim }) => claim.logged);
  const pinned = genuine.filter(({ claim }) => claim.logged?.pinned);
  const revisions = (pinned.length > 0 ? pinned : genuine).sort(
    (one, other) =>
      Number(other.evidence.isSetAside) - Number(one.evidence.isSetAside) ||
      (one.claim.logged?.index ?? 0) - (other.claim.logged?.index ?? 0),
  );

  /** @param {T} match */
  const successors = (match) =>
    revisions
      .slice(revisions.indexOf(match) + 1)
      .filter(({ claim, evidence }) => !claim.signed && !areOfTwoFolders(match.evidence, evidence));
  const matches = revisions.filter(({ claim }) => claim.signed);
  if (matches.some((match) => successors(match).length === 0)) return { counted: [...matches, ...damaged] };

  const outdated = matches.pop();
  return { counted: [...(outdated ? successors(outdated) : revisions).slice(-1), ...damaged], outdated };
}

/** Manifests that are stored away from their folders may share a name. @param {Revision} one @param {Revision} other */
function areOfTwoFolders(one, other) {
  if (!one.origin || !other.origin) return false;
  const known = new Set(one.subjects.flatMap(({ name, sha256 }) => [name, sha256]).filter(Boolean));
  return (
    one.origin !== other.origin || !other.subjects.some(({ name, sha256 }) => known.has(name) || known.has(sha256))
  );
}
