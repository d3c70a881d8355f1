// What the model expects of a writer: the sizes of a new caption, the result of a routine run, and what a retraction leaves.

import { captionOf, distinct, isPlain, newestFirst } from "./account.js";

/** @import { Model, Size, Statement } from "./model.js" */

/** Tells a file's own photo from others that share a size. @param {Size} file @param {Size[][]} photos The original is first. */
function familyOf(file, photos) {
  const sizes = distinct([file, ...photos.flat()]);
  /** @param {Statement} one */
  const owns = ({ files }) => files.includes(file) || photos.some(([original]) => original === files[0]);
  /** @param {Statement} one */
  const isOther = (one) => !owns(one) && one.files.some((size) => !sizes.includes(size));
  return { sizes, owns, isOther };
}

/** @param {Statement[]} statements */
const photosIn = (statements) => statements.filter(({ isPhoto }) => isPhoto).map(({ files }) => files);

export class Desk {
  /** @param {Model} model @param {string} key */
  constructor(model, key) {
    Object.assign(this, { model, key });
    const { federation } = model.key(key);
    const pins = { attestors: [], federations: federation ? [federation] : [] };
    /** Whether the federation's readers trust a statement. @param {Statement} one */
    this.isVouched = (one) => model.isByTrustedKey(one, pins);
    const all = newestFirst(model.statements)
      .filter(({ form }) => form === "entry")
      .filter((one) => one.key === key || (federation && model.key(one.key).federation === federation));
    /** The entries in which this key or any other of its federation vouches, the newest first. */
    this.entries = all.filter(({ says, isErased }) => says !== "finding" && !isErased);
    /** A placeholder doesn't show whether its statement was a finding. */
    this.hidden = all.filter(({ isErased, isWithheld }) => isErased || isWithheld);
  }

  /** @param {Statement} one */
  isWithdrawn = (one) => this.model.withdrawalsOf(one).length > 0;
  /** @param {Statement} one */
  stands = (one) => !this.isWithdrawn(one) && !this.model.mayBeStolen(one);
  /** Whether a statement stands, or another node may date it before its key's theft. @param {Statement} one */
  mayVouch = (one) =>
    this.stands(one) ||
    (!this.isWithdrawn(one) &&
      this.model.isUndecided(one) &&
      this.model.stolenSince(one.key) !== null &&
      !this.model.isLate(one));
  /** Whether a statement's sizes count. @param {Statement} one */
  counts = (one) => one.key === this.key || this.model.isInTerm(one);
  /** @param {Size[]} sizes */
  about = (sizes) => this.entries.filter(({ files }) => files.some((file) => sizes.includes(file)));

  /** Returns what a new caption for a file is about. @param {Size} file */
  heritage(file) {
    const photos = this.entries.filter(this.counts).filter((one) => one.isPhoto && this.stands(one));
    const sizes = distinct(photos.flatMap(({ files }) => files));
    return sizes.includes(file) ? { files: sizes, isPhoto: true } : { files: [file], isPhoto: false };
  }

  /** Whether a new caption covers a file's own name, whatever the writer's copy is called. @param {Size} file */
  hasSignedName(file) {
    const corrected = this.about([file]).filter(isPlain).filter(this.counts).filter(this.stands);
    return corrected.some(({ name, inheritsName }) => name === "own" || inheritsName);
  }

  /** Whether a routine run leaves a file out: it is retracted, or a hidden entry may have been. @param {Size} file */
  skips = (file) => this.isRetracted(file) || this.hides(file);

  /** @param {Size} file */
  isRetracted(file) {
    const all = this.about([file]);
    const plain = all.filter(isPlain);
    return [all, all.filter(this.isVouched), plain, plain.filter(this.isVouched)].some(
      (some) => some.some(this.isWithdrawn) && !some.filter(this.counts).some(this.stands),
    );
  }

  /** @param {Size} file */
  hides = (file) => this.hidden.some(({ files }) => files.includes(file));

  /** Like `hides`, for a size. A hidden photo doesn't count if the size stands in one with another original. @param {Size} size */
  hidesSize(size) {
    const standing = this.about([size]).filter((one) => this.stands(one) && !one.isWithheld);
    /** @param {Statement} one */
    const isShared = ({ files, isWithdrawalWithheld }) =>
      !isWithdrawalWithheld && files.length > 1 && photosIn(standing).some(([original]) => !files.includes(original));
    return this.hidden.some((one) => one.files.includes(size) && !isShared(one));
  }

  /** Returns the undecided statements that may have a file's current caption. @param {Size} file */
  undecidedCaptions(file) {
    const all = this.about([file]).filter(this.counts);
    const current = this.lastWord(all.filter(this.isVouched)) ?? this.lastWord(all);
    return all
      .filter((one) => one.says === "caption" && this.model.isUndecided(one) && !this.isWithdrawn(one))
      .filter(({ at, words }) => at > (current?.at ?? 0) && words !== current?.words);
  }

  /** @param {Size} file */
  mayBeCorrected = (file) => this.undecidedCaptions(file).length > 0;

  /** Whether a routine caption may undo an undecided correction. A file's first statement corrects nothing. @param {Size} file @param {string} caption */
  mayUndoCorrection(file, caption) {
    const all = this.about([file]);
    const wasSaid = all.some((one) => captionOf(one) === caption);
    return this.undecidedCaptions(file).some((one) => captionOf(one) !== caption && (wasSaid || one !== all.at(-1)));
  }

  get skipsOriginal() {
    return this.skips("photo");
  }

  /** @param {Statement[]} statements Those about one file, the newest first. */
  lastWord = (statements) => statements.find((one) => one.says === "caption" && this.stands(one));

  /** Whether a routine caption must not become that of a file. @param {string} caption @param {Statement[]} statements */
  givesWay(caption, statements) {
    const current = this.lastWord(statements);
    if (current?.words === caption) return false;
    if (statements.some(({ words }) => words === caption)) return true;
    if (!current) return false;

    // Whoever first signed the current words wrote them. They are a correction if something else was said before.
    const standing = statements.filter((one) => one.says === "caption" && this.stands(one));
    const replaced = standing.find(({ words }) => words !== current.words);
    const first = standing.findLast(({ at }) => at > (replaced?.at ?? 0));
    return first.key !== this.key && statements.some(({ at, words }) => at < first.at && words !== current.words);
  }

  /** Returns this key's copies of a colleague's correction that was withdrawn afterwards. @param {Statement[]} statements */
  voidCopies(statements) {
    const standing = statements.filter((one) => one.says === "caption" && this.stands(one));
    const corrections = statements
      .filter((one) => one.key !== this.key && one.says === "caption" && this.isWithdrawn(one))
      .filter(({ at, words }) => standing.some((one) => one.at < at && one.words !== words));
    /** @param {Statement} copy @param {Statement} one */
    const repeats = (copy, one) =>
      copy.words === one.words && one.at < copy.at && copy.at < this.model.withdrawalsOf(one)[0].at;
    return standing.filter((copy) => copy.key === this.key && corrections.some((one) => repeats(copy, one)));
  }

  /**
   * Returns what a routine run does with a photo, and the captions that it may keep. Another photo's captions count if it
   * shows the same picture.
   * @param {Size[]} files
   * @param {string} caption
   * @param {Statement["picture"]} picture
   * @returns {{ action: "skip" | "keep" | "sign", current?: unknown[] }}
   */
  routine(files, caption, picture) {
    const family = familyOf(files[0], [files, ...photosIn(this.about([files[0]]).filter(this.stands))]);
    const pasts = files.map((file) =>
      this.about([file]).filter((one) => !family.isOther(one) || one.picture === picture),
    );
    const originals = photosIn(pasts.flat().filter(this.stands))
      .map(([original]) => original)
      .filter((original) => !files.includes(original));
    const isHidden = [files[0], ...originals].some(this.hides) || files.some((size) => this.hidesSize(size));
    if (isHidden || files.some((file) => this.isRetracted(file))) return { action: "skip" };
    pasts.push(...originals.map((original) => this.about([original])));
    const copies = pasts.flatMap((past) => this.voidCopies(past)).filter(({ words }) => words !== caption);
    const counting = pasts.map((past) => past.filter((one) => !copies.includes(one)));
    const current = counting.map((past) => this.lastWord(past)?.words);
    return { action: counting.some((past) => this.givesWay(caption, past)) ? "keep" : "sign", current };
  }

  /**
   * Returns what still vouches for a file after a withdrawal. A yank ends the remarks and reviews too, unless the
   * federation's readers trust those, and never trusted what was yanked.
   * @param {Statement[]} taken
   * @param {Size} file
   */
  vouchingAfter(taken, file) {
    const all = this.about([file]);
    const left = all.filter((one) => !taken.includes(one) && this.mayVouch(one));
    if (left.some(isPlain)) return left;
    const yanked = all.filter((one) => isPlain(one) && (taken.includes(one) || this.isWithdrawn(one)));
    return left.filter((one) => yanked.length === 0 || (this.isVouched(one) && !yanked.some(this.isVouched)));
  }

  /**
   * Returns the numbers of the statements that withdrawing a file takes back, of the colleagues' that are left, and of
   * the other photos that share a size.
   * @param {Size} file
   * @param {boolean} colleagues Whether an admin retracts for all. The model then knows only one reason.
   */
  retraction(file, colleagues = false) {
    /** @param {Statement} one */
    const isOpen = (one) => (colleagues || one.key === this.key) && isPlain(one) && !this.isWithdrawn(one);
    const originals = photosIn(this.about([file])).map(([original]) => original);
    const links = colleagues
      ? photosIn(this.entries).filter(([original]) => originals.includes(original))
      : photosIn(this.about([file]).filter(isOpen));
    const { sizes, owns, isOther } = familyOf(file, links);

    const others = this.about(sizes).filter((one) => isOther(one) && isPlain(one) && this.stands(one));
    const unshared = sizes.filter((size) => others.every(({ files }) => !files.includes(size)));
    const goes = (/** @type {Statement} */ one) => owns(one) || (!isOther(one) && this.about(unshared).includes(one));
    const taken = this.about(sizes).filter(isOpen).filter(goes);
    const files = taken.flatMap((one) => one.files);
    const vouching = files.flatMap((size) => this.vouchingAfter(taken, size));
    const left = this.about(files).filter((one) => one.key !== this.key && vouching.includes(one));
    const numbers = (/** @type {Statement[]} */ some) => some.map(({ number }) => number);
    return { taken: numbers(taken), left: numbers(left), others: numbers(others) };
  }

  /** Whether a colleague vouches for the original, although the federation's readers don't trust that statement. */
  get hasUntrustedColleague() {
    return this.about(["photo"]).some((one) => one.key !== this.key && this.stands(one) && !this.isVouched(one));
  }
}
