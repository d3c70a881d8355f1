// Which files are sizes of one photo. Links go through one original and one author, so they never chain.

import { stands } from "./outcome.js";
import { photoIn } from "./photo.js";

/** @import { Known } from "./account.js" */
/** @import { Size } from "./index.js" */
/** @import { Photo } from "./photo.js" */
/** @typedef {Known & { photo: Photo, original: string }} PhotoStatement */
/** @typedef {PhotoStatement & { isFirm: boolean }} Link It is firm if only standing statements are needed to reach it. */

/** Returns the photo statements among others, the newest first. @param {Known[]} statements @returns {PhotoStatement[]} */
export const photosAmong = (statements) =>
  statements
    .flatMap((one) => {
      const photo = photoIn(one.claim.signed.attestation);
      return photo ? { ...one, photo, original: photo.files[0].sha256 } : [];
    })
    .sort((one, other) => other.index - one.index);

/** @param {PhotoStatement} statement */
const familyOf = ({ author, original }) => `${original} ${author}`;

/**
 * Returns the statements that give a file its sizes: the firm ones first, and then the newest.
 * @param {Known[]} near Trusted statements about the file.
 * @param {Known[]} far Trusted statements about its originals, which don't name the file.
 * @param {boolean} withUndecided Whether to follow undecided statements too. They may lead to a finding.
 * @returns {Link[]}
 */
export function linksOf(near, far, withUndecided) {
  /** @param {Known[]} statements */
  const usable = (statements) =>
    photosAmong(statements.filter((one) => !one.isStolen || (withUndecided && one.isUndecided)));

  const direct = usable(near);
  const families = new Set(direct.map(familyOf));
  const standing = new Set(direct.filter(stands).map(familyOf));
  return [...direct, ...usable(far).filter((one) => families.has(familyOf(one)))]
    .map((one) => ({ ...one, isFirm: stands(one) && standing.has(familyOf(one)) }))
    .sort((one, other) => Number(other.isFirm) - Number(one.isFirm) || other.index - one.index);
}

/** Returns each file as its first link describes it. @param {{ photo: Photo, isFirm?: boolean }[]} links */
export function sizesOf(links) {
  /** @type {Map<string, Size>} */
  const sizes = new Map();
  for (const { photo, isFirm = false } of links) {
    for (const { sha256, name, url } of photo.files) {
      if (!sizes.has(sha256)) sizes.set(sha256, { sha256, name, url, stands: isFirm });
    }
  }
  return [...sizes.values()];
}

/**
 * Sets apart the trusted findings that only a withdrawn or undecided statement links to the file. That statement may
 * have named a wrong size, so they raise a doubt and dispute nothing.
 * @param {Known[]} statements
 * @param {Link[]} links
 * @param {Link[]} possible The links with the undecided ones.
 * @param {string | null} [file] Its digest.
 * @returns {Known[]}
 */
export function withLooseFindings(statements, links, possible, file) {
  const isFirm = new Map(sizesOf(possible).map(({ sha256, stands }) => [sha256, stands || sha256 === file]));
  const certain = new Set(sizesOf(links).map(({ sha256 }) => sha256));
  return statements.map((one) => {
    const digests = one.claim.signed.attestation.statement.subjects.map(({ sha256 }) => sha256 ?? "");
    const ties = digests.flatMap((sha256) => isFirm.get(sha256) ?? []);
    const isLoose = one.isTheirs && one.isFinding && ties.length > 0 && !ties.includes(true);
    if (!isLoose) return one;
    const loose = { ...one, isLoose, isTheirs: false, isJudged: false };
    if (digests.some((sha256) => certain.has(sha256))) return { ...loose, linkedBy: "withdrawn" };
    return { ...loose, linkedBy: "undecided", link: undecidedTo(digests, possible) };
  });
}

/**
 * Returns the index of an undecided link on the way to some sizes: the oldest that names one, or else the oldest.
 * @param {string[]} digests
 * @param {Link[]} links
 */
function undecidedTo(digests, links) {
  /** @param {Link} link */
  const namesOne = ({ photo }) => photo.files.some(({ sha256 }) => digests.includes(sha256));
  const families = new Set(links.filter(namesOne).map(familyOf));
  const undecided = links.filter((link) => link.isStolen && families.has(familyOf(link)));
  undecided.sort((one, other) => one.index - other.index);
  return (undecided.find(namesOne) ?? undecided[0])?.index;
}
