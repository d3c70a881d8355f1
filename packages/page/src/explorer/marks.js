// The labels for a ruling on one statement.

import { stands } from "../../../js/src/outcome.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { element, hint } from "../dom.js";
import { signed } from "../headline.js";
import { signerOf } from "../signer.js";
import { optional, Pending } from "./cache.js";
import { summary } from "./data.js";
import { federationLink } from "./links.js";
import { mark, tag, words } from "./parts.js";
import { rulingOnEntry } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Entry } from "./data.js" */

/** The first version of the registry's rules under which a log proves the standing of keys. */
const RULES_WITH_PROOFS = 5;

/**
 * Returns the bad news that rests on the node's word. Without proofs, the verifier believes a node that calls a key stolen,
 * or the signer of a withdrawal an admin.
 * @param {Known} statement
 */
export function hearsayIn({ isStolen, claim: { verdict, areKeysProven } }) {
  return {
    theft: isStolen && !verdict.attestor_key?.proven,
    withdrawal: Boolean(verdict.withdrawal?.federation) && !areKeysProven,
  };
}

/** @param {Known} statement @param {Ruling} ruling */
export function marksOf(statement, { outcome, doubt, account }) {
  const { index, isTheirs, isFinding, isStolen, withdrawn, claim } = statement;
  const isCorrected = account?.authors.some(({ replaced }) => replaced.some((one) => one.index === index));
  const isUnproven = outcome === "unchecked" || outcome === "invalid" || claim.verdict.withdrawal?.status === "unknown";
  const hearsay = hearsayIn(statement);
  const lacksStanding = doubt === "key-unproven" && !claim.verdict.attestor_key?.proven;
  const warnings = [
    isStolen && (hearsay.theft ? tag("Stolen, says this node", "grave") : mark("revoked", "Stolen key")),
    withdrawn !== "no" &&
      (hearsay.withdrawal ? tag("Withdrawn, says this node", "grave") : mark("withdrawn", "Withdrawn")),
    isCorrected && mark("stated", "Corrected later"),
    !isFinding && outcome === "disputed" && mark("disputed", "Disputed"),
    stands(statement) && isUnproven && mark("unchecked", lacksStanding ? "Signer unproven" : "Not confirmed"),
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

/** Explains why a log under older rules has no green marks. @param {Ruling | undefined} ruling */
export function olderRulesHint(ruling) {
  const rules = ruling?.doubt === "key-unproven" && optional(summary)?.rules;
  if (!rules || rules >= RULES_WITH_PROOFS) return null;
  return hint(
    `This node reports version ${rules} of the registry's rules. A log proves who holds a key only from version ${RULES_WITH_PROOFS} on.`,
  );
}

/** Names the signer's seated or admitted federation. @param {Known} statement */
export function ownerOf({ claim }) {
  const verdict = signed(claim.verdict);
  const { federation, proven } = verdict?.attestor_key ?? {};
  if (!verdict || !federation?.admitted) return null;
  const owner = federationLink(federation.id);
  if (!proven) return words`This node lists the key under ${owner}`;
  return signerOf(verdict).outside ? words`The key did not belong to ${owner} then` : words`A key of ${owner}`;
}
