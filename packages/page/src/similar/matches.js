// What the candidates of a search amount to: matches, possible matches with bad news, and weak leads.

import { authorOf, lastWord, wordsIn } from "../../../js/src/account.js";
import { mayBeStolen } from "../../../js/src/identity.js";
import { stands } from "../../../js/src/outcome.js";
import { photoIn } from "../../../js/src/photo.js";
import { RELATED_DISTANCE } from "../photo/hits.js";
import { CLOSE_DISTANCE } from "../photo/search.js";
import { ranked } from "./ranking.js";

/** @import { Verdict } from "jurat" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Tone } from "../headline.js" */
/** @import { Key } from "../language.js" */
/** @import { Candidate, PhotoFile } from "./finder.js" */

/**
 * @typedef {object} Story
 * @property {Claim} leading The statement with the picture's current words and its fate.
 * @property {PhotoFile[]} files
 * @property {Claim[]} disputes The standing findings about a signed photo.
 */
/** @typedef {Candidate & Story} Match The earliest statement about a picture. */

/** @param {Candidate[]} candidates */
export function sortOut(candidates) {
  const all = matchesOf(candidates);
  const open = all.filter(({ confirmed, isRefuted }) => confirmed || !isRefuted);
  const distant = open.filter((match) => !isClose(match)).sort((one, other) => one.bits - other.bits);
  // A desk that retracts a photo deletes it too, so bad news can't wait for a comparison.
  const possible = distant.filter((match) => match.bits <= RELATED_DISTANCE && isBadNews(match));
  const guesses = distant.filter((match) => !possible.includes(match));
  // If nothing matches, the nearest related photo is worth the reader's trouble of fetching it.
  const hasLead = !open.some(isClose) && guesses[0]?.bits <= RELATED_DISTANCE;
  return {
    matches: ranked(open.filter(isClose)),
    possible,
    lead: hasLead ? guesses[0] : undefined,
    guesses: hasLead ? guesses.slice(1) : guesses,
    refuted: all.length - open.length,
  };
}

/** @param {Candidate} candidate */
export const isClose = ({ confirmed, bits }) => confirmed !== undefined || bits <= CLOSE_DISTANCE;

/** @param {Match} match */
export const isBadNews = ({ kind, leading, disputes }) =>
  kind === "findings" || disputes.length > 0 || fateOf(leading.verdict)?.tone === "withdrawn";

/** @param {Match} one @param {Match} other */
export const shareFile = (one, other) =>
  one.files.some(({ sha256 }) => other.files.some((file) => file.sha256 === sha256));

/** Says why a statement doesn't stand. @param {Verdict} verdict @returns {{ tone: Tone, warning: Key } | null} */
export function fateOf({ withdrawal, attestor_key: standing, no_later_than: time }) {
  if (withdrawal?.status === "withdrawn") return { tone: "withdrawn", warning: "match.withdrawn" };
  return mayBeStolen(standing, time) ? { tone: "revoked", warning: "match.stolen" } : null;
}

/**
 * Joins each author's statements about one photo, and repeats of a finding. A statement that doesn't stand
 * keeps a match of its own, unless one that stands has its hash and all its files.
 * @param {Candidate[]} candidates
 */
function matchesOf(candidates) {
  /** @type {Map<string, Match>} */
  const matches = new Map();
  for (const candidate of [...candidates].sort((one, other) => one.index - other.index)) {
    const { kind, claim, photo, confirmed, isRefuted, obstacle } = candidate;
    const leading = kind === "photos" && fateOf(claim.verdict) ? (replacementOf(candidate) ?? claim) : claim;
    const fate = fateOf(leading.verdict);
    const digests = photo.files.map(({ sha256 }) => sha256);
    const name = [
      authorOf(claim.verdict),
      claim.verdict.pinned,
      photo.pdq,
      fate?.tone,
      fate ? digests : digests[0],
      kind,
      wordsIn(claim.verdict).finding,
    ].join();

    const match = matches.get(name) ?? { ...candidate, leading, files: [], disputes: disputesOf(candidate) };
    const files = (leading.signed && photoIn(leading.signed.attestation))?.files ?? photo.files;
    match.files.push(...files);
    // The last words of a withdrawn photo say most about it.
    if (fate) match.leading = leading;
    match.confirmed ??= confirmed;
    match.isRefuted ||= isRefuted;
    match.obstacle ??= obstacle;
    matches.set(name, match);
  }
  return Array.from(matches.values(), (match) => ({ ...match, leading: currentWordsOf(match) }));
}

/** Returns a standing statement by the same author that has the hash and all the files. @param {Candidate} candidate */
function replacementOf({ claim, photo, ruling }) {
  return ruling.claims.find(({ signed, verdict }) => {
    const other = signed && photoIn(signed.attestation);
    const isAlike = authorOf(verdict) === authorOf(claim.verdict) && verdict.pinned === claim.verdict.pinned;
    if (!isAlike || fateOf(verdict) || other?.pdq !== photo.pdq) return false;
    return photo.files.every(({ sha256 }) => other.files.some((file) => file.sha256 === sha256));
  });
}

/** @param {Match} match */
function currentWordsOf({ leading, ruling: { statements } }) {
  const own = statements.find(({ claim }) => claim.signed.id === leading.signed?.id);
  const judged = statements.filter(({ isJudged }) => isJudged);
  return own ? lastWord(own, judged).claim : leading;
}

/** @param {Candidate} candidate */
function disputesOf({ kind, ruling, objections = [] }) {
  const findings = ruling.statements.filter((one) => one.isTheirs && one.isFinding && stands(one));
  return kind === "photos" ? [...findings.map(({ claim }) => claim), ...objections] : [];
}
