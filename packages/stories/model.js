// What a reader must be told, from docs/verifying.md, docs/formats.md and the story alone. It shares no code with a
// verifier.
//
// The model has no clock. `at` numbers the events, and the date of a theft is the start of a chapter.

import { captionOf, firmSizesIn, hasSameWords, isPlain, Knowledge, sizesIn } from "./account.js";

/**
 * @typedef {"photo" | "small" | "tiny" | "next"} Size The first is the original. Only a month has the last, a second one.
 * @typedef {{ attestors: string[], federations: string[] }} Pins
 *
 * @typedef {object} Statement
 * @property {number} number Its place among the statements.
 * @property {number | string} words Its number, unless it repeats another key's words. A month has its caption here.
 * @property {Size[]} files
 * @property {boolean} isPhoto Whether it has the picture's hash, and so links its files.
 * @property {"same" | "other"} [picture] In a month, what that hash shows.
 * @property {number} at
 * @property {number} chapter
 * @property {number} [chaptersPast] The number of chapters that began at least the allowed clock skew before its batch.
 * @property {string} key
 * @property {"entry" | "manifest" | "private" | "folder" | "private-folder"} form An entry names its files' digests.
 * @property {"nothing" | "caption" | "finding" | "remark" | "review"} says A review has a type of its own.
 * @property {"own" | "none" | "other"} name
 * @property {boolean} [inheritsName] Whether it also has the own name, from a statement that it corrects.
 * @property {{ at: number, chapter: number, key: string, reason: string }[]} withdrawals
 * @property {number} [copiedAt]
 * @property {boolean} isErased
 * @property {boolean} [isWithheld] Whether the node withholds it or its withdrawal. Only writers meet that.
 * @property {boolean} [isWithdrawalWithheld]
 *
 * @typedef {object} Key
 * @property {string} [federation]
 * @property {"admin" | "attestor"} [role]
 * @property {number} enrolled
 * @property {number} ended When it was first rotated or revoked.
 * @property {number} retired When it was first revoked.
 * @property {string} [successor]
 * @property {{ since: number | null }} [ownClaim]
 * @property {{ since: number | null }} [adminsClaim]
 *
 * @typedef {{ admin: string, status: string, ended: number, isAdmitted: boolean }} Federation
 * @typedef {{ kind: string, chapter: number, [detail: string]: any }} Event
 *
 * @typedef {object} Question
 * @property {Size | "album"} about The original lies in the album.
 * @property {number[]} held The statements whose evidence the reader has.
 * @property {boolean} hasCopies Whether the reader has the receipts of copies, in place of the first ones.
 * @property {boolean} isChanged
 * @property {string[]} attestors
 * @property {string[]} federations
 * @property {boolean} wantsReview
 *
 * @typedef {"offline" | "node" | "replay" | "pack"} Source
 */

const NEVER = Number.POSITIVE_INFINITY;

/** @param {Statement} statement */
export const isFolder = ({ form }) => form.endsWith("folder");
/** @param {Statement} statement */
const isPrivate = ({ form }) => form.startsWith("private");
/** @param {Statement} statement */
const isEntry = ({ form }) => form === "entry";
/** @param {Statement} statement */
const isFinding = ({ says }) => says === "finding";
/** @param {Size[]} sizes @returns {(statement: Statement) => boolean} */
const namesOneOf = (sizes) => (statement) => statement.files.some((file) => sizes.includes(file));

export class Model {
  at = 0;
  /** @type {Statement[]} */
  statements = [];
  /** @type {Record<string, Key>} */
  keys = {};
  /** @type {Record<string, Federation>} */
  federations = {};

  /** @param {string} name */
  key(name) {
    this.keys[name] ??= { enrolled: NEVER, ended: NEVER, retired: NEVER };
    return this.keys[name];
  }

  /** A key and all that replaced it. @param {string} name @returns {Key[]} */
  lineOf(name) {
    const key = this.key(name);
    return key.successor ? [key, ...this.lineOf(key.successor)] : [key];
  }

  /** @param {Event} event */
  apply(event) {
    const { kind, chapter, key, federation, reason, since = null } = event;
    const at = ++this.at;
    const statement = this.statements[event.statement];
    /** @param {Key} revoked @param {"ownClaim" | "adminsClaim"} claim */
    const revoke = (revoked, claim) =>
      Object.assign(revoked, {
        ended: Math.min(revoked.ended, at),
        retired: Math.min(revoked.retired, at),
        [claim]: { since },
      });
    /** @param {Partial<Federation>} change */
    const record = (change) => {
      const changed = Object.assign(this.federations[federation], change);
      changed.ended = changed.status === "active" ? NEVER : Math.min(changed.ended, at);
    };

    const effects = {
      attest: () => this.statements.push({ ...event, at, withdrawals: [], isErased: false }),
      copy: () => Object.assign(statement, { copiedAt: at }),
      erase: () => Object.assign(statement, { isErased: true }),
      withdraw: () => statement.withdrawals.push({ at, chapter, key, reason }),
      retract: () =>
        event.taken.map((number) => this.statements[number].withdrawals.push({ at, chapter, key, reason })),
      skip: () => {},
      register: () => {
        this.federations[federation] = { admin: key, status: "active", ended: NEVER, isAdmitted: false };
        Object.assign(this.key(key), { federation, role: "admin", enrolled: at });
      },
      enrol: () => Object.assign(this.key(key), { federation, role: "attestor", enrolled: at }),
      rotate: () => {
        const { role } = Object.assign(this.key(key), { ended: at, successor: event.successor });
        Object.assign(this.key(event.successor), { federation, role, enrolled: at });
        if (role === "admin") this.federations[federation].admin = event.successor;
      },
      retire: () => revoke(this.key(key), "adminsClaim"),
      report: () =>
        (event.withSuccessors ? this.lineOf(key) : [this.key(key)]).map((one) => revoke(one, "adminsClaim")),
      revoke: () => revoke(this.key(key), "ownClaim"),
      admit: () => record({ isAdmitted: true }),
      suspend: () => record({ status: "suspended" }),
      reinstate: () => record({ status: "active" }),
      dissolve: () => record({ status: "dissolved" }),
    };
    effects[kind]();
  }

  /** Returns the chapter since which a key is stolen, or `null` if its theft has no date. @param {string} name */
  stolenSince(name) {
    const { ownClaim, adminsClaim, federation } = this.key(name);
    const admins = adminsClaim?.since ?? NEVER;
    if (!ownClaim) return admins;
    if (admins === NEVER) return ownClaim.since;
    if (this.federations[federation]?.isAdmitted) return admins;
    return Math.min(admins, ownClaim.since ?? NEVER);
  }

  /** Whether a thief may have made a signature, so that it is void or undecided. @param {{ key: string, chapter: number }} signed */
  mayBeStolen({ key, chapter }) {
    return chapter >= (this.stolenSince(key) ?? 0);
  }

  /** Whether the log proves that a statement is from after the date of a theft. @param {Statement} statement */
  isLate(statement) {
    return (this.stolenSince(statement.key) ?? NEVER) < (statement.chaptersPast ?? 0);
  }

  /** Whether a thief may have made a statement, and no federation's date makes it void. @param {Statement} statement */
  isUndecided(statement) {
    return this.mayBeStolen(statement) && (!this.isLate(statement) || this.hasDatedOwnTheft(statement.key));
  }

  /** Whether the date of a key's theft is only that key's word. @param {string} name */
  hasDatedOwnTheft(name) {
    const { ownClaim, adminsClaim, federation } = this.key(name);
    const isSettled = typeof adminsClaim?.since === "number" && this.federations[federation]?.isAdmitted;
    return !isSettled && ownClaim?.since === this.stolenSince(name);
  }

  /** The event after which a key's federation vouches for nothing. @param {string} name */
  endOfFederation(name) {
    return this.federations[this.key(name).federation]?.ended ?? NEVER;
  }

  /** Whether a statement was logged during its key's time in a federation. @param {Statement} statement */
  isInTerm({ key: name, at }) {
    const { enrolled, retired } = this.key(name);
    return enrolled < at && at < Math.min(retired, this.endOfFederation(name));
  }

  /** @param {Statement} statement @param {Pins} pins */
  isByTrustedKey(statement, { attestors, federations }) {
    const { federation, role } = this.key(statement.key);
    const isVouched = federations.includes(federation) && role === "attestor" && this.isInTerm(statement);
    return attestors.includes(statement.key) || isVouched;
  }

  /** Returns the federation in which a statement's key was enrolled when it was logged. @param {Statement} statement */
  holderOf(statement) {
    return this.isInTerm(statement) ? this.key(statement.key).federation : undefined;
  }

  /**
   * Returns a test for the statements of other attestors in the federations for which trusted keys have spoken.
   * @param {Statement[]} trusted
   * @returns {(statement: Statement) => boolean}
   */
  colleaguesOf(trusted) {
    /** @param {Statement} one */
    const isVoid = (one) => this.withdrawalsOf(one).length === 0 && this.mayBeStolen(one) && !this.isUndecided(one);
    const federations = trusted
      .filter((one) => !isFinding(one) && !isVoid(one))
      .flatMap((one) => this.holderOf(one) ?? []);
    return (one) => this.key(one.key).role === "attestor" && federations.includes(this.holderOf(one));
  }

  /** The withdrawals by the signer, and by the admins of its federation. @param {Statement} statement */
  withdrawalsOf({ key: signer, withdrawals }) {
    const isAdmin = (/** @type {Key} */ key) => key.role === "admin" && key.federation === this.key(signer).federation;
    return withdrawals.filter(({ key }) => key === signer || isAdmin(this.key(key)));
  }

  /** Whether a finding was withdrawn in a way that no thief can have arranged. @param {Statement} finding */
  isCleared(finding) {
    return this.withdrawalsOf(finding).some((withdrawal) => {
      const { key, at } = withdrawal;
      const isInUse = at < Math.min(this.key(key).ended, this.endOfFederation(key)) && !this.mayBeStolen(withdrawal);
      return isInUse && (key === finding.key || this.key(finding.key).enrolled < finding.at);
    });
  }

  /** What a source lets a reader see. @param {Question} question @param {Source} source */
  view(question, source) {
    const { about, attestors, federations } = question;
    let evidence = question.held.map((number) => this.statements[number]);
    if (source === "pack" && about !== "album") {
      // A folder's manifest names other files. A pack takes it only if it is public, and a finding or its signer's first.
      const allowed = evidence.filter(({ form }) => form !== "private-folder");
      const isFirst = (/** @type {Statement} */ one) => allowed.every(({ key, at }) => key !== one.key || at >= one.at);
      evidence = allowed.filter((one) => !isFolder(one) || isFinding(one) || isFirst(one));
    }

    const isSecret = source === "node" && evidence.some(isPrivate) && !evidence.some(isEntry);
    const hasPins = attestors.length + federations.length > 0;
    const isSearched = source !== "offline" && !isSecret && (about !== "album" || hasPins || source === "pack");
    const entries = isSearched ? this.statements.filter(isEntry) : [];
    const logged = entries.filter(namesOneOf([about === "album" ? "photo" : about]));

    // A pack has the log's receipts, and not the reader's.
    const held = source === "pack" ? evidence.filter(({ isErased }) => !isErased) : evidence;
    const found = logged.filter((one) => !one.isErased && (about !== "album" || isFinding(one)));
    const erased = [...logged, ...evidence].filter((one) => one.isErased && !held.includes(one));
    return { held, seen: [...new Set([...held, ...found])], erased, entries, hasPins, isSecret, isSearched };
  }

  /**
   * Returns the outcome, the account, and the statement that a strict reader is given.
   * @param {Question} question
   * @param {Source} source
   */
  answer(question, source) {
    const { held, seen, erased, entries, hasPins, isSecret, isSearched } = this.view(question, source);
    const isOffline = source === "offline";
    const notAsked = isOffline ? ["findings", "withdrawals", "keys"] : isSearched ? [] : ["findings"];
    /** @param {string} outcome */
    const bare = (outcome) => ({ outcome, doubt: null, account: null, notAsked, isSecret });

    if (source === "pack" && (question.isChanged || seen.length + erased.length === 0)) return bare("no pack");
    // Without the receipt of its manifest, a folder is only its files, and nothing vouches for the album's notes.
    if (source === "pack" && question.about === "album" && held.length === 0) return bare("only files");
    if (question.isChanged) return bare("invalid");

    // Without pins, withdrawal and theft are judged for the receipts' signers.
    const signers = (source === "pack" && question.about !== "album" ? seen : held).map(({ key }) => key);
    const pins = {
      attestors: hasPins ? question.attestors : signers,
      federations: isOffline ? [] : question.federations,
    };
    const knowledge = new Knowledge(this, isOffline, question.hasCopies);
    const readable = entries.filter(({ isErased }) => !isErased);
    const links = hasPins ? knowledge.links(seen, readable, pins, (one) => !knowledge.mayBeStolen(one)) : [];
    const possibleLinks = hasPins ? knowledge.links(seen, readable, pins, knowledge.mayLink) : [];
    const isLinked = namesOneOf(sizesIn(possibleLinks));
    const linked = readable.filter(isFinding).filter(isLinked);
    const gaps = entries.filter((one) => one.isErased && !held.includes(one)).filter(isLinked);

    /** @param {Statement} one */
    const isTrusted = (one) => this.isByTrustedKey(one, pins);
    const plain = seen.filter((one) => isPlain(one) && isTrusted(one));
    const withdrawn = plain.filter((one) => knowledge.withdrawalsOf(one).length > 0);
    /** Whether its author has withdrawn a plain statement, and has none that stands. @param {Statement} one */
    const isYanked = (one) =>
      withdrawn.some((other) => knowledge.haveOneAuthor(one, other)) &&
      !plain.some((other) => knowledge.stands(other) && knowledge.haveOneAuthor(one, other));
    const about = [...new Set([...seen, ...linked.filter(namesOneOf(firmSizesIn(links)))])].filter(
      (one) =>
        !question.wantsReview || isFinding(one) || (isYanked(one) ? withdrawn.includes(one) : one.says === "review"),
    );
    const isByColleague = this.colleaguesOf(hasPins && !isOffline ? about.filter(isTrusted) : []);
    /** @param {Statement} one */
    const isTheirs = (one) => isTrusted(one) || (isFinding(one) && isByColleague(one));
    const theirs = about.filter(isTheirs);
    const corrections = about.filter((one) => one.says === "caption" && !isTrusted(one) && isByColleague(one));

    // Beside a plain statement, a remark or a review decides nothing.
    const skipsOthers = !question.wantsReview && theirs.some(isPlain);
    const deciding = theirs.filter((one) => !skipsOthers || isPlain(one) || isFinding(one));
    const kept = deciding.filter((one) => knowledge.withdrawalsOf(one).length === 0);
    const standing = deciding.filter(knowledge.stands);
    const allStanding = theirs.filter(knowledge.stands);
    const doubtful = [...theirs.filter(isFinding), ...linked.filter(isTheirs)].filter(
      (one) => !standing.includes(one) && !this.isCleared(one),
    );

    const account = {
      // The log can't list the later manifests that name a file.
      isAsked: isSearched && allStanding.every(isEntry),
      authors: knowledge.authors(
        theirs.filter((one) => !isFinding(one)),
        corrections,
        links,
      ),
      findings: knowledge.list(standing.filter(isFinding)),
      doubtful: knowledge.list(doubtful),
    };
    /** @param {string} outcome @param {string | null} doubt */
    const answer = (outcome, doubt = null) => ({ ...bare(outcome), doubt, account });

    if (hasPins && standing.some(isFinding)) return answer("disputed");
    if (theirs.length > 0 && standing.length === 0) return answer(kept.length === 0 ? "withdrawn" : "stolen");

    const isLastWord = (/** @type {Statement} */ gap) => standing.every(({ at }) => at < gap.at);
    const wanted = question.wantsReview ? ["review"] : ["nothing", "caption"];
    /** @param {Statement[]} counted */
    const voucherIn = (counted) =>
      knowledge.best(counted.filter((one) => wanted.includes(one.says) && (one.name !== "other" || one.inheritsName)));
    /** Whether the reader would be told something else if a statement were clean. @param {Statement} one */
    const wouldMatter = (one) => {
      const counted = knowledge.inOrder([...standing, one]);
      const [voucher, other] = [voucherIn(standing), voucherIn(counted)];
      const isNewVoucher = other === one && one.says === "caption" && voucher && knowledge.haveOneAuthor(one, voucher);
      const leads = counted.find(({ says }) => says === "remark" || says === "review") === one;
      return knowledge.wouldCorrect(one, standing) || (isNewVoucher && !hasSameWords(one, voucher)) || leads;
    };
    const undecided = kept.filter((one) => !isFinding(one) && knowledge.isUndecided(one));
    /** Whether another author would vouch with other words, if one or two of their statements were clean. @param {Statement} one */
    const wouldSwapAuthor = (one) =>
      undecided.some((second) => {
        if (![one, second].every(isPlain) || !knowledge.haveOneAuthor(one, second)) return false;
        const [shown, other] = [standing, [...standing, one, second]].map((counted) => knowledge.leading(counted));
        return shown && !knowledge.haveOneAuthor(shown, other) && captionOf(shown) !== captionOf(other);
      });
    const doubts = {
      "no-evidence": seen.length === 0,
      incomplete:
        (hasPins && isSecret && !allStanding.some(isPrivate)) ||
        undecided.some(wouldMatter) ||
        undecided.some(wouldSwapAuthor),
      "voided-finding": hasPins && doubtful.length > 0,
      erased: hasPins && [...erased, ...gaps].some((one) => (isTrusted(one) || isByColleague(one)) && isLastWord(one)),
      "key-unproven": isOffline && question.federations.length > 0,
    };
    const doubt = Object.keys(doubts).find((name) => doubts[name]);
    if (doubt) return answer("unchecked", doubt);
    if (!hasPins || standing.length === 0) return answer("unknown-signer");

    return { ...answer("trusted"), voucher: voucherIn(standing) };
  }
}

/** @param {Event[]} events */
export function modelOf(events) {
  const model = new Model();
  for (const event of events) model.apply(event);
  return model;
}
