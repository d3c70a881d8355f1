// A file's first statement, whose status needs no round trip after its submission.
//
// Nothing can have corrected a statement that was logged just now. Only a withdrawal could be older than it.

import { reportOf } from "./failure.js";

/** @import { Past } from "./desk.js" */
/** @import { Lookup } from "./lookup.js" */
/** @import { Submission } from "./submission.js" */

export class Debut {
  /** @param {NonNullable<Past["absence"]>} absence That of the statement's files. @param {string} id Its withdrawal subject. */
  constructor({ node, search }, id) {
    this.node = node;
    this.search = search;
    this.id = id;
    this.start = Date.now();
    this.isUnwithdrawn = false;
  }

  /** Asks for withdrawals while the statement is being submitted. @param {Lookup} lookup */
  ask = async (lookup) => {
    if (lookup.source.url !== this.node) return;
    const search = await lookup.open(this.id, this.search).catch((error) => reportOf(error) && null);
    this.isUnwithdrawn = search?.proven.entries === 0;
  };

  /** A node that lags may have missed the statement, and then returns its old receipt. @param {Submission} submission */
  stands({ confirmation, confirmedBy }) {
    if (!this.isUnwithdrawn || !confirmation || confirmedBy !== this.node) return false;
    const isRecent = Date.parse(confirmation.no_later_than ?? "") >= this.start;
    return isRecent && confirmation.index >= this.search.checkpoint.size;
  }
}
