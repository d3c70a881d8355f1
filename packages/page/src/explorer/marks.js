// The labels for a ruling on one statement.

import { stands } from "../../../js/src/outcome.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { element } from "../dom.js";
import { signed } from "../headline.js";
import { signerOf } from "../signer.js";
import { Pending } from "./cache.js";
import { federationLink } from "./links.js";
import { mark, words } from "./parts.js";
import { rulingOnEntry } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Entry } from "./data.js" */

/** @param {Known} statement @param {Ruling} ruling */
export function marksOf(statement, { outcome, account }) {
  const { index, isTheirs, isFinding, isStolen, withdrawn, claim } = statement;
  const isCorrected = account?.authors.some(({ replaced }) => replaced.some((one) => one.index === index));
  const isUnproven = outcome === "unchecked" || outcome === "invalid" || claim.verdict.withdrawal?.status === "unknown";
  const warnings = [
    isStolen && mark("revoked", "Stolen key"),
    withdrawn !== "no" && mark("withdrawn", "Withdrawn"),
    isCorrected && mark("stated", "Corrected later"),
    !isFinding && outcome === "disputed" && mark("disputed", "Disputed"),
    stands(statement) && isUnproven && mark("unchecked", "Not confirmed"),
    !isTheirs && !isUnproven && mark("unsure", "Unknown signer"),
  ].filter(Boolean);
  if (warnings.length > 0) return warnings;

  if (isFinding) return [mark("disputed", "Finding stands")];
  // A ruling covers one file, or all sizes of one photo. The statement's other files may be disputed.
  const { attestation } = claim.signed;
  const isCovered = attestation.statement.subjects.length === 1 || digestsOfPhoto(attestation).length > 0;
  return [statement.isPlain && isCovered ? mark("good", "Verified") : mark("stated", "Known signer")];
}

/** @param {Entry} entry @param {number} [limit] */
export function marksOfEntry(entry, limit) {
  try {
    const { statement, ruling } = rulingOnEntry(entry, limit);
    return marksOf(statement, ruling);
  } catch (error) {
    return [
      error instanceof Pending
        ? element("span", { className: "source" }, "Checking\u2026")
        : mark("unchecked", "Not checked"),
    ];
  }
}

/** Names the signer's seated or admitted federation, if the log proves it. @param {Known} statement */
export function ownerOf({ claim }) {
  const verdict = signed(claim.verdict);
  const { federation, proven } = verdict?.attestor_key ?? {};
  if (!verdict || !proven || !federation?.admitted) return null;
  const owner = federationLink(federation.id);
  return signerOf(verdict).outside ? words`The key did not belong to ${owner} then` : words`A key of ${owner}`;
}
