// What became of a file: each author's words, dates, withdrawals and sizes, and the findings. It sends no request.

import { holderOf } from "./colleagues.js";
import { fingerprint } from "./identity.js";
import { fieldsOf, parseJson, textOf } from "./json.js";
import { isDoubtful, mayStand, stands } from "./outcome.js";
import { sizesOf } from "./sizes.js";

/** @import { Genuine } from "./claim.js" */
/** @import * as api from "./index.js" */
/** @import { Statement } from "./outcome.js" */
/** @import { Link } from "./sizes.js" */
/** @typedef {Statement & { claim: Genuine, author: string }} Known A statement whose receipt was checked. */

/** A node's mere word on a key would let it choose who corrects whom. @param {api.Verdict} verdict */
export const provenFederation = ({ attestor_key: standing }) => (standing?.proven && standing.federation?.id) || null;

/** Keys are replaced only inside a federation, so its id also covers a key's predecessors. @param {api.Verdict} verdict */
export const authorOf = (verdict) => provenFederation(verdict) ?? String(verdict.fingerprint);

/** @param {api.Verdict} verdict @returns {Pick<api.Said, "caption" | "finding">} */
export function wordsIn(verdict) {
  const { predicate } = verdict.manifest ?? verdict;
  const { caption, finding } = fieldsOf(typeof predicate === "string" ? parseJson(predicate) : predicate);
  return {
    caption: verdict.plain && /\P{White_Space}/u.test(textOf(caption)) ? textOf(caption) : null,
    finding: typeof finding === "string" ? finding : (JSON.stringify(finding) ?? null),
  };
}

/** @param {Known} statement @returns {api.Said} */
export const saidIn = ({ index, claim: { verdict } }) => ({
  index,
  attestor: String(verdict.attestor),
  no_later_than: verdict.no_later_than,
  dated_by: verdict.dated_by,
  ...wordsIn(verdict),
});

/** @template {{ index: number }} T @param {T[]} items */
const newestFirst = (items) => [...new Set(items)].sort((one, other) => other.index - one.index);

/** Groups keep the order of their first items. @template T @param {T[]} items @param {(item: T) => unknown} keyOf */
function groups(items, keyOf) {
  /** @type {Map<unknown, T[]>} */
  const byKey = new Map(items.map((item) => [keyOf(item), []]));
  for (const item of items) byKey.get(keyOf(item))?.push(item);
  return [...byKey.values()];
}

/** @param {Known} statement */
const isOfFolder = ({ claim }) => Boolean(claim.verdict.manifest?.folder);

/** Returns one author's standing statements that have a caption, the current one first. @param {Known[]} own */
export function captioned(own) {
  const all = newestFirst(own.filter((one) => stands(one) && wordsIn(one.claim.verdict).caption));
  // The caption of a whole folder doesn't correct that of one file.
  const ofFile = all.filter((one) => !isOfFolder(one));
  return ofFile.length > 0 ? ofFile : all;
}

/**
 * Returns the statement that vouches as well as a chosen one, and has its author's current words.
 * @param {Known} chosen
 * @param {Known[]} statements
 */
export function lastWord(chosen, statements) {
  if (!chosen.isPlain || !stands(chosen)) return chosen;
  const { renamed } = chosen.claim.verdict;
  const equals = statements.filter(
    ({ author, claim }) => author === chosen.author && claim.verdict.renamed === renamed,
  );
  return captioned(equals)[0] ?? chosen;
}

/** Orders statements by how well they vouch for a file, the best first. @param {Known} statement */
const rankOf = ({ claim, isPlain }) => 2 * Number(Boolean(claim.verdict.renamed)) + Number(!isPlain);

/** @param {Known} one @param {Known} other */
const byPrecedence = (one, other) => rankOf(one) - rankOf(other) || one.index - other.index;

/** Returns the statement whose author vouches for the file. @param {Known[]} standing At least one. */
const leaderAmong = (standing) => [...standing].sort(byPrecedence)[0];

/** Returns the statement that a strict reader gets. @param {Known[]} standing At least one. */
export const voucherAmong = (standing) => lastWord(leaderAmong(standing), standing);

/** Returns the best statement of each author. @param {Known[]} standing */
export const bestByAuthor = (standing) => groups(standing, ({ author }) => author).map(leaderAmong);

/** Whether a statement would put other words in the place of its author's, if it stood. @param {Known} one @param {Known} [other] */
export function wouldReplace(one, other) {
  const { caption } = wordsIn(one.claim.verdict);
  const present = other && wordsIn(other.claim.verdict).caption;
  if (!caption || caption === present) return false;
  if (!other || !present) return true;
  return isOfFolder(one) === isOfFolder(other) ? one.index > other.index : isOfFolder(other);
}

/**
 * Returns the undecided statements by which another author may vouch first, and with other words.
 * @param {Known[]} undecided
 * @param {Known[]} standing
 */
function swapsOfAuthor(undecided, standing) {
  /** @param {Known} [one] */
  const wordsOf = (one) => (one ? wordsIn(one.claim.verdict).caption : null);
  /** @param {Known} one */
  const groupOf = (one) => `${rankOf(one)} ${one.author}`;
  const leader = leaderAmong(standing);
  const words = wordsOf(voucherAmong(standing));
  /** @param {Known} one */
  const wouldLead = (one) => byPrecedence(one, leader) < 0;

  const ofOthers = undecided.filter((one) => one.isPlain && one.author !== leader.author);
  return groups(ofOthers, groupOf).flatMap((own) => {
    // One statement may put the author first, and another may have the words.
    if (!own.some(wouldLead)) return [];
    const [current] = captioned(standing.filter((one) => groupOf(one) === groupOf(own[0])));
    return own.filter((one) =>
      wouldReplace(one, current) ? wordsOf(one) !== words : wouldLead(one) && wordsOf(current) !== words,
    );
  });
}

/**
 * Returns the last undecided statement that would change what a reader is told, if it stood. A node can make any
 * statement of a stolen key undecided, so none may be passed over for that reason alone.
 * @param {Known[]} judged The deciding statements, the oldest first.
 */
export function pivotalAmong(judged) {
  const standing = judged.filter(stands);
  const undecided = judged.filter((one) => mayStand(one) && !stands(one) && !one.isFinding);
  if (standing.length === 0 || undecided.length === 0) return undefined;
  const voucher = voucherAmong(standing);
  const toRead = standing.find(({ isPlain }) => !isPlain);
  const currents = new Map(groups(standing, ({ author }) => author).map((own) => [own[0].author, captioned(own)[0]]));
  const swaps = new Set(swapsOfAuthor(undecided, standing));

  return newestFirst(undecided).find((one) => {
    if (swaps.has(one)) return true;
    if (!one.isPlain) return one.index < (toRead?.index ?? Infinity);
    // A strict reader passes over a statement that gives the file another name.
    const mayVouch = one.author === voucher.author && (!one.claim.verdict.renamed || voucher.claim.verdict.renamed);
    return wouldReplace(one, currents.get(one.author)) || (mayVouch && wouldReplace(one, voucher));
  });
}

/**
 * @param {Known[]} statements The oldest first.
 * @param {Link[]} links
 * @param {boolean} isAsked Whether the log was searched for statements about the file.
 * @returns {api.Account}
 */
export function accountOf(statements, links, isAsked) {
  const judged = statements.filter(({ isJudged }) => isJudged);
  const vouching = judged.filter(({ isFinding }) => !isFinding);
  const ofColleagues = statements.filter(({ isByColleague, isFinding }) => isByColleague && !isFinding);
  // The log knows a manifest only by its digest, and so can't list a later one that names the file.
  const isInManifest = judged.some((one) => stands(one) && one.claim.verdict.manifest);
  return {
    corrections_asked: isAsked && !isInManifest,
    authors: groups(vouching, ({ author }) => author).map((own) => authorIn(own, ofColleagues, links)),
    findings: newestFirst(judged.filter((one) => one.isFinding && stands(one))).map(saidIn),
    doubtful_findings: newestFirst(statements.filter(isDoubtful)).map(saidIn),
  };
}

/** @param {Known[]} own The oldest first. @param {Known[]} ofColleagues @param {Link[]} links @returns {api.Author} */
function authorIn(own, ofColleagues, links) {
  const [{ author, claim, isTheirs }] = own;
  const captions = captioned(own);
  const [current = null, ...earlier] = captions.map(saidIn);
  // A federation corrects only what its key said while it was enrolled.
  const holder = captions[0] && holderOf(captions[0]);
  const corrections = ofColleagues.filter((one) => one.author === holder);
  const [correction] = captioned(corrections);
  return {
    federation: provenFederation(claim.verdict),
    trusted: isTheirs,
    first_logged: firstLogged(own),
    current,
    replaced_by: correction && wouldReplace(correction, captions[0]) ? saidIn(correction) : null,
    replaced: earlier.filter(({ caption }) => caption !== current?.caption),
    doubtful_correction: doubtfulCorrection([...own, ...corrections], current),
    withdrawals: retractionsOf(own),
    sizes: sizesOf(links.filter((link) => link.author === author)),
  };
}

/**
 * Returns the newest caption that a thief may have signed, if it differs from the current one.
 * @param {Known[]} own
 * @param {api.Said | null} current
 */
function doubtfulCorrection(own, current) {
  const stolen = newestFirst(own.filter(({ isStolen, withdrawn }) => isStolen && withdrawn === "no"));
  const last = stolen.find((one) => saidIn(one).caption);
  if (!last) return null;
  const said = saidIn(last);
  if (said.index <= (current?.index ?? -1) || said.caption === current?.caption) return null;
  // Its receipt may be the present council's, but only its own epoch says when its batch began.
  return last.claim.dating?.isFormer ? { ...said, dated_by: { ...said.dated_by, former_members: true } } : said;
}

/** @param {Known[]} own The oldest first. @returns {api.Logged | null} */
function firstLogged(own) {
  /** @param {Known} statement */
  const timeOf = ({ claim }) => Date.parse(claim.verdict.no_later_than ?? "") || Number.MAX_VALUE;
  const shown = own.filter((one) => stands(one) || one.withdrawn !== "no");
  const [first] = shown.sort((one, other) => timeOf(one) - timeOf(other));
  if (!first) return null;
  const { no_later_than, dated_by } = first.claim.verdict;
  return { index: first.index, no_later_than, dated_by };
}

/** @param {Known[]} own @returns {api.Retraction[]} */
function retractionsOf(own) {
  const all = own.flatMap((statement) => (statement.claim.withdrawals ?? []).map((one) => ({ ...one, statement })));
  return groups(newestFirst(all), ({ reason }) => reason).map((same) => ({
    reason: same[0].reason,
    index: same[0].index,
    by: groups(same, ({ by }) => fingerprint(by)).map(([{ by }]) => by),
    statements: newestFirst(same.map(({ statement }) => statement)).map(saidIn),
  }));
}
