// What the model expects of a writer: the sizes of a new caption, a skipped file, and what a retraction leaves.

import { distinct, newestFirst } from "./account.js";

/** @import { Model, Size, Statement } from "./model.js" */

/** @param {Statement} statement */
const isPlain = ({ says }) => says === "nothing" || says === "caption";

export class Desk {
  /** @param {Model} model @param {string} key */
  constructor(model, key) {
    Object.assign(this, { model, key });
    const { federation } = model.key(key);
    const pins = { attestors: [], federations: federation ? [federation] : [] };
    /** Whether the federation's readers trust a statement. @param {Statement} one */
    this.isVouched = (one) => model.isByTrustedKey(one, pins);
    /** The entries in which this key or any other of its federation vouches. */
    this.entries = newestFirst(model.statements)
      .filter(({ form, says, isErased }) => form === "entry" && says !== "finding" && !isErased)
      .filter((one) => one.key === key || (federation && model.key(one.key).federation === federation));
  }

  /** @param {Statement} one */
  isWithdrawn = (one) => this.model.withdrawalsOf(one).length > 0;
  /** @param {Statement} one */
  stands = (one) => !this.isWithdrawn(one) && !this.model.mayBeStolen(one);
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

  /** Whether a run over the archive leaves the original out. */
  get skipsOriginal() {
    const all = this.about(["photo"]);
    return [all, all.filter(this.isVouched)].some(
      (some) => some.some(this.isWithdrawn) && !some.filter(this.counts).some(this.stands),
    );
  }

  /** Returns the numbers of the statements that withdrawing a file takes back, and of those left. @param {Size} file */
  retraction(file) {
    /** @param {Statement} one */
    const isTaken = (one) => one.key === this.key && isPlain(one) && !this.isWithdrawn(one);
    /** @param {Statement[]} statements */
    const aboutFilesOf = (statements) => this.about(statements.flatMap(({ files }) => files));
    const taken = aboutFilesOf(this.about([file]).filter(isTaken)).filter(isTaken);
    const left = aboutFilesOf(taken).filter((one) => one.key !== this.key && this.stands(one));
    return { taken: taken.map(({ number }) => number), left: left.map(({ number }) => number) };
  }

  /** Whether a colleague vouches for the original, although the federation's readers don't trust that statement. */
  get hasUntrustedColleague() {
    return this.about(["photo"]).some((one) => one.key !== this.key && this.stands(one) && !this.isVouched(one));
  }
}
