// Which of a folder's manifests describe its present state. A folder that matches only an older one has changed.

/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Evidence } from "./matching.js" */
/** @typedef {{ claim: Claim, evidence: Evidence }} Checked */

/**
 * Returns the claims that count, and the outdated manifest that the folder matches, if it matches no current one.
 * @param {Checked[]} checked
 * @returns {{ counted: Checked[], outdated?: Checked }}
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

  /** @param {Checked} match */
  const successors = (match) =>
    revisions
      .slice(revisions.indexOf(match) + 1)
      .filter(({ claim, evidence }) => !claim.signed && !areOfTwoFolders(match.evidence, evidence));
  const matches = revisions.filter(({ claim }) => claim.signed);
  if (matches.some((match) => successors(match).length === 0)) return { counted: [...matches, ...damaged] };

  const outdated = matches.pop();
  return { counted: [...(outdated ? successors(outdated) : revisions).slice(-1), ...damaged], outdated };
}

/** Manifests that are stored away from their folders may share a name. @param {Evidence} one @param {Evidence} other */
function areOfTwoFolders(one, other) {
  if (!one.origin || !other.origin) return false;
  const known = new Set(one.subjects.flatMap(({ name, sha256 }) => [name, sha256]).filter(Boolean));
  return (
    one.origin !== other.origin || !other.subjects.some(({ name, sha256 }) => known.has(name) || known.has(sha256))
  );
}
