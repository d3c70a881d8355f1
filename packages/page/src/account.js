// What became of a file, as the package's account has it: current and earlier words, withdrawals and sizes.

import { fingerprint } from "jurat";
import { wordsIn } from "../../js/src/account.js";
import { stands } from "../../js/src/outcome.js";
import { details, element, hint, isolated, localTime, longList, prose, span } from "./dom.js";
import { backers, withdrawalDate } from "./explain.js";
import { baseName } from "./files.js";
import { listOf, say } from "./language.js";
import { federationName, nameIn, signerOf } from "./signer.js";
import { brief, folded, showStatement, statementOf } from "./statement.js";

/** @import { Author, Logged, Retraction, Said, Size, Valid } from "jurat" */
/** @import { Known } from "../../js/src/account.js" */
/** @import { Claim } from "../../js/src/claim.js" */
/** @import { Ruling } from "../../js/src/inquiry.js" */
/** @import { Child } from "./dom.js" */
/**
 * @typedef {object} Story The parts of a card that tell of its statement.
 * @property {Child} date
 * @property {Child} fate Its withdrawal.
 * @property {Child} words
 * @property {Child} [rest] What else became of the file.
 */

/** Number of earlier captions that are in sight. Older ones are folded. */
const SHOWN_EARLIER = 3;
const SHOWN_DIGITS = 12;

/** @param {Child[]} children */
const block = (...children) => element("div", {}, ...children);

/** Folds all but the first few. @param {Child[]} captions The newest first. */
function earlierCaptions(captions) {
  const shown = captions.filter(Boolean);
  const older = shown.slice(SHOWN_EARLIER);
  return [
    ...shown.slice(0, SHOWN_EARLIER),
    older.length > 0 && details(say("words.older", { count: older.length }), ...older),
  ];
}

/** Returns one statement for each caption: the oldest, which dates it. @param {Said[]} statements The newest first. */
const distinct = (statements) => [...new Map(statements.map((one) => [one.caption ?? one.index, one])).values()];

/** @param {Valid} verdict @param {HTMLElement} title @param {string} style */
function styledWords(verdict, title, style) {
  const shown = showStatement(statementOf(verdict), title);
  shown?.classList.add(style);
  return shown;
}

/** Words on another statement's card need their own date. @param {Valid} verdict @param {HTMLElement} title @param {string} style */
export function datedWords(verdict, title, style) {
  const shown = styledWords(verdict, title, style);
  const time = verdict.no_later_than;
  if (time) shown?.append(hint(say("time.recorded", { time: localTime(time) })), ...backers(verdict));
  return shown;
}

/** Colleagues share their organisation's name, so their keys' names tell them apart. @param {Valid} verdict */
function nameOf(verdict) {
  if (!verdict.pinned) return say("key.unknown");
  const { name, keyName } = signerOf(verdict);
  return keyName ? say("key.ofOrganisation", { name, key: keyName }) : name;
}

/** @param {Said} correction */
const byColleague = ({ attestor }) => say("words.byColleague", { name: nameIn(attestor) });

export class AccountView {
  /** @param {Ruling} ruling @param {Map<number, string>} [withdrawalTimes] */
  constructor({ account, statements }, withdrawalTimes) {
    this.withdrawalTimes = withdrawalTimes;
    this.authors = account?.authors ?? [];
    this.doubtful = account?.doubtful_findings ?? [];
    this.byIndex = new Map(statements.map((one) => [one.index, one]));
    this.byId = new Map(statements.map((one) => [one.claim.signed.id, one]));
  }

  /** @param {Logged} logged */
  verdictOf = ({ index }) => /** @type {Valid} */ (this.byIndex.get(index)?.claim.verdict);

  /** @param {Claim} claim */
  statementIn = ({ signed }) => this.byId.get(signed?.id ?? "");

  /** @param {Known} statement */
  authorOf({ author, isJudged, isFinding }) {
    if (!isJudged || isFinding) return undefined;
    return this.authors.find(({ first_logged: first }) => first && this.byIndex.get(first.index)?.author === author);
  }

  /** Returns each author's current words, for a list of files. */
  briefCaptions() {
    return this.authors.flatMap(({ current, replaced_by: correction }) => {
      const caption = (correction ?? current)?.caption;
      if (!current || !caption) return [];
      const words = say("words.quoted", { words: prose(brief(caption)) });
      return this.briefLine(current, span(words, correction && span(" \u00b7 ", byColleague(correction))));
    });
  }

  /** Returns each author's newest reason for a withdrawal, for a list of files. */
  briefReasons() {
    return this.authors.flatMap(({ withdrawals }) => {
      const newest = withdrawals.find(({ reason }) => reason);
      if (!newest?.reason) return [];
      return this.briefLine(newest.statements[0], say("withdrawal.reason", { reason: prose(brief(newest.reason)) }));
    });
  }

  /** A list names one signer for each file, and another's words must not pass for theirs. @param {Said} said @param {Child} text */
  briefLine(said, text) {
    const signer = say("verdict.signed", { name: nameOf(this.verdictOf(said)) });
    return element("small", {}, text, this.authors.length > 1 && span(" \u00b7 ", signer));
  }

  /** Whether a statement is a part of the history on the leading card, and so needs no card of its own. @param {Claim} claim */
  isInHistory(claim) {
    const statement = this.statementIn(claim);
    const author = statement?.isPlain && this.authorOf(statement);
    if (!author) return false;

    const earlier = [...author.replaced, ...author.withdrawals.flatMap(({ statements }) => statements)];
    if (earlier.some(({ index }) => index === statement.index)) return true;
    const addsNoWords = [null, author.current?.caption].includes(wordsIn(claim.verdict).caption);
    return earlier.length > 0 && stands(statement) && addsNoWords;
  }

  /** Returns the parts of the leading card that one receipt can't give. @param {Claim} claim @returns {Partial<Story>} */
  leading(claim) {
    const statement = this.statementIn(claim);
    const author = statement && this.authorOf(statement);
    const story = statement && author ? this.story(statement, author) : {};
    const others = this.authors.filter((other) => other !== author).map((other) => this.otherAuthor(other));
    const doubts = this.doubtful.filter(({ index }) => index !== statement?.index).map(this.doubtfulFinding);
    return { ...story, rest: block(...doubts, story.rest, ...others) };
  }

  /**
   * A card's date is that of its own statement, so it is left out wherever other words would follow it.
   * @param {Known} statement
   * @param {Author} author
   * @returns {Partial<Story>}
   */
  story(statement, author) {
    const { current, replaced, withdrawals } = author;
    const taken = withdrawals.flatMap(({ statements }) => statements);
    if (statement.withdrawn !== "no") {
      const fate = block(...withdrawals.map((one) => this.retraction(one, statement)));
      return {
        date: null,
        fate,
        words: null,
        rest: block(this.firstLogged(author, statement), showSizes(author.sizes)),
      };
    }

    const rest = this.history(author, current ?? statement);
    if (!current || !stands(statement)) return { rest };
    if (current.index !== statement.index || author.replaced_by) {
      const own = statement.isPlain && { date: null, words: null };
      return { ...own, rest: block(this.lastWords(author), rest) };
    }

    const { index, caption, no_later_than: time } = current;
    const isCorrected = [...replaced, ...taken].some(
      (one) => one.index < index && one.caption && one.caption !== caption,
    );
    if (!isCorrected || !time || !author.trusted) return { rest };
    const title = say("words.corrected", { time: localTime(time) });
    return { date: null, words: showStatement(statementOf(this.verdictOf(current)), title), rest };
  }

  /** @param {Author} author @param {{ index: number } | null} dated The statement whose date the reader has. */
  history(author, dated) {
    const doubtful = author.first_logged && author.doubtful_correction;
    return block(
      doubtful && hint(say("words.doubtfulCorrection")),
      doubtful?.dated_by.former_members && hint(say("words.doubtfulByFormer")),
      ...author.withdrawals.map((one) => this.retraction(one)),
      ...earlierCaptions(distinct(author.replaced).map((said) => this.replaced(said, author))),
      author.first_logged?.index !== dated?.index && this.firstLogged(author),
      showSizes(author.sizes),
    );
  }

  /** @param {Author} author @param {Known} [leading] The card already says who vouches for this statement's date. */
  firstLogged({ first_logged: first }, leading) {
    if (!first?.no_later_than) return null;
    const date = hint(say("time.first", { time: localTime(first.no_later_than) }));
    return element(
      "div",
      { className: "first" },
      date,
      ...(first.index === leading?.index ? [] : backers(this.verdictOf(first))),
    );
  }

  /** One author never corrects another, so each has a say. @param {Author} author */
  otherAuthor(author) {
    const { current, withdrawals } = author;
    if (!current && withdrawals.length === 0) return null;
    return element("div", { className: "author" }, this.lastWords(author), this.history(author, current));
  }

  /** @param {Author} author */
  lastWords({ current, replaced_by: correction }) {
    if (!current || !correction) return current && this.signedWords(current);
    return block(
      datedWords(this.verdictOf(correction), byColleague(correction), "correction"),
      datedWords(this.verdictOf(current), say("words.replaced"), "replaced"),
    );
  }

  /** @param {Said} said */
  signedWords(said) {
    const verdict = this.verdictOf(said);
    const name = nameOf(verdict);
    const time = said.no_later_than && localTime(said.no_later_than);
    const shown = showStatement(statementOf(verdict), say(time ? "words.dated" : "verdict.signed", { name, time }));
    shown?.append(...backers(verdict));
    return shown;
  }

  /** The date of an author's first statement has a line of its own. @param {Said} said @param {Author} author */
  replaced(said, { first_logged: first }) {
    const show = said.index === first?.index ? styledWords : datedWords;
    return show(this.verdictOf(said), say("words.replaced"), "replaced");
  }

  /** @param {Said} said */
  doubtfulFinding = (said) => {
    const verdict = this.verdictOf(said);
    return datedWords(verdict, say("words.doubtful", { name: nameOf(verdict) }), "doubtful");
  };

  /** @param {Retraction} retraction @param {Known} [leading] The card's own statement, if that is withdrawn. */
  retraction({ reason, index, by, statements }, leading) {
    const verdicts = statements.map(this.verdictOf);
    const keys = by.map(fingerprint);
    const signers = keys.flatMap((key) => verdicts.find((verdict) => verdict.fingerprint === key) ?? []);
    // Any key but a statement's own is that of an admin.
    const federation = signers.length < keys.length && verdicts[0].attestor_key?.federation;
    const name = listOf([...(federation ? [federationName(federation)] : []), ...signers.map(nameOf)]);
    const isOwn = keys.every((key) => key === leading?.claim.verdict.fingerprint);
    const title = isOwn ? "withdrawal.bySigner" : "withdrawal.byOrganisation";
    const taken = distinct(statements).map(this.verdictOf);

    return element(
      "figure",
      { className: "retraction" },
      element("figcaption", {}, say(leading ? title : "withdrawal.other", { name })),
      reason ? folded(reason) : say("withdrawal.noReason"),
      withdrawalDate(this.withdrawalTimes?.get(index)),
      ...earlierCaptions(taken.map((verdict) => styledWords(verdict, say("words.takenBack"), "taken"))),
    );
  }
}

/** @param {Size[]} sizes */
function showSizes(sizes) {
  /** @param {Size} size */
  function show({ sha256, name, url, stands }) {
    const file = name ?? (url ? baseName(url) : `${sha256.slice(0, SHOWN_DIGITS)}\u2026`);
    return stands ? isolated(file) : say("sizes.unlinked", { file });
  }
  return sizes.length > 1 && details(say("sizes.title", { count: sizes.length }), longList(sizes, show, 20));
}
