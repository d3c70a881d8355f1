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
    const pins = { attestors: [key], federations: federation ? [federation] : [] };
    /** The entries in which this key or a colleague vouches. */
    this.entries = newestFirst(model.statements)
      .filter(({ form, says, isErased }) => form === "entry" && says !== "finding" && !isErased)
      .filter((one) => model.isByTrustedKey(one, pins));
  }

  /** @param {Statement} one */
  isWithdrawn = (one) => this.model.withdrawalsOf(one).length > 0;
  /** @param {Statement} one */
  stands = (one) => !this.isWithdrawn(one) && !this.model.mayBeStolen(one);
  /** @param {Size[]} sizes */
  about = (sizes) => this.entries.filter(({ files }) => files.some((file) => sizes.includes(file)));

  /** Returns what a new caption for a file is about. @param {Size} file */
  heritage(file) {
    const sizes = distinct(this.entries.filter((one) => one.isPhoto && this.stands(one)).flatMap(({ files }) => files));
    return sizes.includes(file) ? { files: sizes, isPhoto: true } : { files: [file], isPhoto: false };
  }

  /** Whether a run over the archive leaves the original out. */
  get skipsOriginal() {
    const own = this.about(["photo"]);
    return own.some(this.isWithdrawn) && !own.some(this.stands);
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
}
