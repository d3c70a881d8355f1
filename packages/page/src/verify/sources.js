// The nodes and published logs that a page asks, under the history that the page keeps.

import { gradeOf } from "../../../js/src/answers.js";
import { Nodes } from "../../../js/src/nodes.js";
import { anchor, council, extendHistory, noteProofsIn } from "../trust.js";

/** @import { Want } from "../../../js/src/evidence.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Result } from "../headline.js" */

export class Sources {
  /** @param {URL[]} addresses @param {AbortSignal} signal */
  constructor(addresses, signal) {
    this.nodes = new Nodes(addresses, { anchor, extend: extendHistory }, { signal });
    /** The size that the page knew the log to have when this check began. */
    this.knownSize = council.provenSize;
  }

  /** Lets the first question share its round trip with the history. @param {() => Promise<Want[]>} foresee */
  async expect(foresee) {
    if (!this.nodes.chosen) this.nodes.expected = await foresee();
  }

  /** Returns the best answer to a question. @param {(lookup: Lookup) => Promise<Result | null>} question */
  async ask(question) {
    const { nodes } = this;
    // Choosing among several nodes sets the target to what they show now, and all of them may replay an earlier state.
    await nodes.open();
    if (nodes.target < this.knownSize) nodes.target = this.knownSize;

    const result = await nodes.ask(question, (one) => gradeOf(one, Date.now()));
    noteProofsIn(result?.search ?? result?.ruling);
    return result;
  }
}
