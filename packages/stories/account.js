// The model's account of a file: its words, dates, reasons and sizes. It shares no code with a verifier.

/** @import { Model, Pins, Size, Statement } from "./model.js" */
/** @typedef {{ link: Statement, isFirm: boolean }} Link */

/** @template T @param {T[]} items */
export const distinct = (items) => [...new Set(items)];

/** @template {{ at: number }} T @param {T[]} items */
export const newestFirst = (items) => [...items].sort((one, other) => other.at - one.at);

/** @param {Statement} one @param {Statement} [other] */
export const hasSameWords = (one, other) => other?.says === "caption" && other.words === one.words;

/** @param {Statement} statement */
export const isPlain = ({ says }) => says === "nothing" || says === "caption";

/** @param {Statement} statement */
export const captionOf = ({ says, words }) => (says === "caption" ? `${words}` : null);

/** What one reader knows about the statements of a story. */
export class Knowledge {
  /** @param {Model} model @param {boolean} isOffline @param {boolean} hasCopies */
  constructor(model, isOffline, hasCopies) {
    Object.assign(this, { model, isOffline, hasCopies });
  }

  /** @param {Statement} one */
  federationOf = ({ key }) => (this.isOffline ? null : (this.model.key(key).federation ?? null));
  /** @param {Statement} one */
  authorOf = (one) => this.federationOf(one) ?? one.key;
  /** @param {Statement} one */
  withdrawalsOf = (one) => (this.isOffline ? [] : this.model.withdrawalsOf(one));
  /** @param {Statement} one */
  mayBeStolen = (one) => !this.isOffline && this.model.mayBeStolen(one);
  /** @param {Statement} one */
  isUndecided = (one) => !this.isOffline && this.model.isUndecided(one);
  /** @param {Statement} one */
  mayLink = (one) => !this.mayBeStolen(one) || this.isUndecided(one);
  /** @param {Statement} one @param {Statement} other */
  haveOneAuthor = (one, other) => this.authorOf(one) === this.authorOf(other);
  /** @param {Statement} one */
  stands = (one) => this.withdrawalsOf(one).length === 0 && !this.mayBeStolen(one);
  /** Only the log tells that a receipt is that of a copy. @param {Statement} one */
  placeOf = ({ at, copiedAt }) => (this.isOffline && this.hasCopies && copiedAt) || at;
  /** @param {Statement[]} statements */
  inOrder = (statements) => [...statements].sort((one, other) => this.placeOf(one) - this.placeOf(other));

  /**
   * Returns the statements that give a file its sizes, the firm ones first. A story has only one original.
   * @param {Statement[]} seen The statements about the file.
   * @param {Statement[]} logged All entries that the reader can find.
   * @param {Pins} pins
   * @param {(statement: Statement) => boolean} counts
   * @returns {Link[]}
   */
  links(seen, logged, pins, counts) {
    const photos = distinct([...seen, ...logged])
      .filter((one) => one.isPhoto && this.model.isByTrustedKey(one, pins))
      .filter(counts);
    const links = this.inOrder(photos).flatMap((link) => {
      const near = photos.filter((one) => seen.includes(one) && this.authorOf(one) === this.authorOf(link));
      return near.length > 0 ? { link, isFirm: this.stands(link) && near.some(this.stands) } : [];
    });
    return links.reverse().sort((one, other) => other.isFirm - one.isFirm);
  }

  /** Returns the captions, the newest first. A folder's caption corrects no file's. @param {Statement[]} own */
  captions(own) {
    const all = this.inOrder(own).filter((one) => one.says === "caption");
    const ofFile = all.filter(({ form }) => !form.endsWith("folder"));
    return (ofFile.length > 0 ? ofFile : all).reverse();
  }

  /** Whether a statement would give its author other words if it counted. @param {Statement} one @param {Statement[]} standing */
  wouldCorrect(one, standing) {
    const own = standing.filter((other) => this.haveOneAuthor(one, other));
    return this.captions([...own, one])[0] === one && !hasSameWords(one, this.captions(own)[0]);
  }

  /** Returns the statement that `trusted()` gives. @param {Statement[]} vouchers */
  best(vouchers) {
    const [first] = this.inOrder(vouchers);
    return this.captions(vouchers.filter((one) => this.authorOf(one) === this.authorOf(first)))[0] ?? first;
  }

  /** Like `best`, for statements of any name and kind. The file's own name counts most. @param {Statement[]} statements */
  leading(statements) {
    /** @param {Statement} one */
    const rankOf = (one) => 2 * (one.name === "other" && !one.inheritsName) + !isPlain(one);
    const best = Math.min(...statements.map(rankOf));
    return this.best(statements.filter((one) => rankOf(one) === best));
  }

  /** @param {Statement} one */
  said = (one) => ({
    at: this.placeOf(one),
    key: one.key,
    caption: captionOf(one),
    finding: one.says === "finding" ? `${one.words}` : null,
  });

  /** @param {Statement[]} statements */
  list = (statements) => newestFirst(distinct(statements).map(this.said));

  /**
   * @param {Statement[]} statements They include no finding.
   * @param {Statement[]} corrections The captions of colleagues whom the reader doesn't trust.
   * @param {Link[]} links
   */
  authors(statements, corrections, links) {
    return distinct(this.inOrder(statements).map(this.authorOf)).map((author) => {
      const own = this.inOrder(statements).filter((one) => this.authorOf(one) === author);
      const [current, ...earlier] = this.captions(own.filter(this.stands));
      const first = own.find((one) => this.stands(one) || this.withdrawalsOf(one).length > 0);
      const ofColleagues = corrections.filter((one) => current && this.authorOf(one) === this.model.holderOf(current));
      const [last] = this.captions([...own, ...ofColleagues].filter(this.stands));
      const all = this.inOrder([...own, ...ofColleagues]);
      const voided = all.findLast(
        (one) => one.says === "caption" && this.withdrawalsOf(one).length === 0 && this.mayBeStolen(one),
      );
      const mayCorrect = voided && all.indexOf(voided) > all.indexOf(current) && voided.words !== current?.words;
      const ownLinks = links.filter(({ link }) => this.authorOf(link) === author);
      return {
        federation: this.federationOf(own[0]),
        first: first ? this.placeOf(first) : null,
        current: current ? this.said(current) : null,
        replacedBy: last && !hasSameWords(last, current) ? this.said(last) : null,
        replaced: this.list(earlier.filter(({ words }) => words !== current.words)),
        doubtful: mayCorrect ? this.said(voided) : null,
        withdrawals: this.reasons(own),
        sizes: sizesIn(ownLinks).map((size) => ({ size, stands: firmSizesIn(ownLinks).includes(size) })),
      };
    });
  }

  /** @param {Statement[]} own */
  reasons(own) {
    const all = newestFirst(own.flatMap((one) => this.withdrawalsOf(one).map((how) => ({ ...how, one }))));
    return distinct(all.map(({ reason }) => reason)).map((reason) => {
      const same = all.filter((withdrawal) => withdrawal.reason === reason);
      return {
        reason,
        at: same[0].at,
        by: distinct(same.map(({ key }) => key)),
        statements: this.list(same.map(({ one }) => one)),
      };
    });
  }
}

/** @param {Link[]} links @returns {Size[]} */
export const sizesIn = (links) => distinct(links.flatMap(({ link }) => link.files));

/** @param {Link[]} links */
export const firmSizesIn = (links) => sizesIn(links.filter(({ isFirm }) => isFirm));
