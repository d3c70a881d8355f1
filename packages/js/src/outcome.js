// The rules that give a file its one outcome. They read no clock and send no request.

/** @import { Doubt, Outcome, Question } from "./index.js" */

/**
 * @typedef {object} Statement What the rules need to know about a genuine statement.
 * @property {number} index
 * @property {boolean} isTheirs Whether a trusted key signed it, or it is a colleague's finding.
 * @property {boolean} [isByColleague] Whether it is a finding or a caption by a colleague whom the reader doesn't trust.
 * @property {boolean} isJudged Whether its withdrawal or theft counts: it is theirs, or without pins a receipt's signer's.
 * @property {boolean} [isOfOtherType] Whether its signer counts, but the reader asks for another type.
 * @property {boolean} isFinding
 * @property {boolean} [isLoose] Whether it is a trusted key's finding that no standing statement links to the file.
 * @property {"withdrawn" | "undecided"} [linkedBy] The best statement that links such a finding.
 * @property {number} [link] The index of that statement, if it is undecided.
 * @property {boolean} isPlain
 * @property {boolean} isStolen Whether a thief may have signed it, so that it is void or undecided.
 * @property {boolean} [isUndecided] Whether the signer may have signed it too, since it isn't proven to follow the theft.
 * @property {"no" | "yes" | "by-suspect"} withdrawn A suspect is a key that was retired or possibly stolen by then.
 */

/**
 * @template {Statement} T
 * @typedef {object} Facts
 * @property {T[]} statements The oldest first.
 * @property {boolean} [isRefuted] Whether the file has changed, or a receipt is forged or from another history.
 * @property {number[]} [erased] Indexes of their erased statements, and of their colleagues'.
 * @property {Doubt[]} [doubts] Gaps in the evidence, and in the log's answer.
 * @property {boolean} [wantsType] Whether the reader asks for a type, so that each statement of that type vouches.
 * @property {{ found: number, needed: number }} [authors] The numbers of those who vouch, and who must if that is above 1.
 * @property {T} [pivotal] An undecided statement that would change what the file says.
 */

/** @type {Question[]} */
export const QUESTIONS = ["findings", "withdrawals", "keys"];

const STALE_MS = 60 * 60 * 1000;
/** This allows for a reader whose clock is set to another time zone. */
const MAX_AHEAD_MS = 24 * 60 * 60 * 1000;

/** The gravest comes first. @type {Record<Doubt, string>} */
const DOUBTS = {
  "no-evidence": "the file has no evidence, or some that can't be checked",
  incomplete: "a statement or a withdrawal may be missing",
  "voided-finding": "a trusted key's finding is void, but a thief may have brought that about",
  erased: "a trusted key's or a colleague's last statement was erased",
  stale:
    "the log's answer is over an hour old, dated over a day ahead or not dated by its present members, or this " +
    "device's clock is wrong",
  "key-unproven": "the standing of the signer's key is not proven",
};

/** @type {Record<Exclude<Outcome, "unchecked">, string>} */
const REASONS = {
  invalid: "the file has changed, or its evidence is forged or from another history",
  disputed: "a trusted key has logged a finding about the file",
  stolen: "a thief may have signed the statement",
  withdrawn: "the statement was withdrawn",
  trusted: "a trusted key's statement stands",
  "unknown-signer": "the evidence holds, but it is not a statement that you trust",
};

const DISPUTED_BY_COLLEAGUE = "a colleague of a trusted key has logged a finding about the file";

/** The ways to settle an undecided caption. */
export const WAYS_OUT =
  "ask another node, preferably a member, or have the signer's federation date the theft, withdraw the entry as an " +
  "admin, or sign the caption with a clean key that has not signed those words before";
/** Withdrawing or restating an undecided link doesn't help, since a withdrawn link leaves a doubt too. */
const WAYS_OUT_OF_LINK =
  "ask another node, preferably a member; if the link is the thief's, have the signer's federation date the theft at " +
  "least 30 seconds before it; if the finding is wrong, have that withdrawn";

/** An answer without a time, or dated far ahead, may be of any age. @param {string | null} time @param {number} now */
export function isStale(time, now) {
  const age = now - Date.parse(time ?? "");
  return !(age >= -MAX_AHEAD_MS && age <= STALE_MS);
}

/** @param {Statement} statement */
export const stands = ({ withdrawn, isStolen }) => withdrawn === "no" && !isStolen;

/** Whether a statement stands, or would if its date were proven. @param {Statement} one */
export const mayStand = (one) => stands(one) || (one.withdrawn === "no" && Boolean(one.isUndecided));

/** Whether a statement is set aside only because it is proven to follow a theft. @param {Statement} one */
export const isVoid = (one) => one.withdrawn === "no" && !mayStand(one);

/**
 * Returns the statements on which the outcome depends. A download's provenance neither spoils its plain statement, nor
 * hides what became of that.
 * @template {Statement} T
 * @param {T[]} statements
 * @param {boolean} [wantsType]
 */
export function decidingAmong(statements, wantsType) {
  const judged = statements.filter(({ isJudged }) => isJudged);
  const skipsOthers = !wantsType && judged.some(({ isPlain }) => isPlain);
  return judged.filter(({ isPlain, isFinding }) => !skipsOthers || isPlain || isFinding);
}

/** Whether a finding neither disputes the file nor is cleared. @param {Statement} one */
export function isDoubtful(one) {
  if (!one.isFinding || one.withdrawn === "yes") return false;
  return Boolean(one.isLoose) || (one.isJudged && !stands(one));
}

/**
 * Applies the first rule that fits, and returns the statement that decides.
 * @template {Statement} T
 * @param {Facts<T>} facts
 * @returns {{ outcome: Outcome, reason: string, doubt: Doubt | null, decisive?: T }}
 */
export function decide({ statements, isRefuted, erased = [], doubts = [], wantsType, authors, pivotal }) {
  /** @param {keyof typeof REASONS} outcome @param {T} [decisive] */
  const settled = (outcome, decisive) => ({ outcome, reason: REASONS[outcome], doubt: null, decisive });
  if (isRefuted) return settled("invalid");

  const judged = decidingAmong(statements, wantsType);
  const theirs = judged.filter(({ isTheirs }) => isTheirs);
  const standing = theirs.filter(stands);
  const finding = standing.find(({ isFinding }) => isFinding);
  if (finding?.isByColleague) return { ...settled("disputed", finding), reason: DISPUTED_BY_COLLEAGUE };
  if (finding) return settled("disputed", finding);

  if (judged.length > 0 && !judged.some(stands)) {
    const stolen = judged.find(({ withdrawn }) => withdrawn === "no");
    return stolen ? settled("stolen", stolen) : settled("withdrawn", judged[0]);
  }

  const open = new Set(doubts);
  if (pivotal) open.add("incomplete");
  const loose = statements.find((one) => one.isLoose && isDoubtful(one));
  if (loose || theirs.some(isDoubtful)) open.add("voided-finding");
  if (erased.some((gap) => standing.every(({ index }) => index < gap))) open.add("erased");
  if (statements.length === 0) open.add("no-evidence");

  const decisive = standing.find(({ isPlain }) => !isPlain) ?? judged.find(stands) ?? statements[0];
  const doubt = /** @type {Doubt[]} */ (Object.keys(DOUBTS)).find((known) => open.has(known));
  if (doubt === "voided-finding" && loose) {
    const links = `links the file to the finding in entry ${loose.index}`;
    const reason =
      loose.linkedBy === "undecided"
        ? `entry ${loose.link}, which a thief may have signed, ${links}; ${WAYS_OUT_OF_LINK}`
        : `a withdrawn statement ${links}`;
    return { outcome: "unchecked", reason, doubt, decisive };
  }
  if (doubt === "incomplete" && pivotal) {
    const problem = `entry ${pivotal.index} may be a thief's or its signer's own, and would change what the file says`;
    return { outcome: "unchecked", reason: `${problem}; ${WAYS_OUT}`, doubt, decisive };
  }
  if (doubt) return { outcome: "unchecked", reason: DOUBTS[doubt], doubt, decisive };
  if (standing.length > 0 && authors && authors.needed > 1 && authors.found < authors.needed) {
    const reason = `${authors.needed} trusted authors must vouch for it, and it has ${authors.found}`;
    return { ...settled("unknown-signer", decisive), reason };
  }
  return settled(standing.length > 0 ? "trusted" : "unknown-signer", decisive);
}
