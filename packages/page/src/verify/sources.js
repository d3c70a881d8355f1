// The nodes and published logs that a page asks, under the history that the page keeps.

import { gradeOf } from "../../../js/src/answers.js";
import { Nodes } from "../../../js/src/nodes.js";
import { anchor, council, extendHistory } from "../trust.js";

/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Result } from "../headline.js" */

export class Sources {
  /** @param {URL[]} addresses @param {AbortSignal} signal */
  constructor(addresses, signal) {
    this.nodes = new Nodes(addresses, { anchor, extend: extendHistory }, { signal });
    // The explorer may have verified a checkpoint, and an answer from before it could hide a withdrawal.
    this.nodes.target = council.checkpoint?.size ?? 0n;
  }

  /** Returns the best answer to a question. @param {(lookup: Lookup) => Promise<Result | null>} question */
  ask(question) {
    return this.nodes.ask(question, (result) => gradeOf(result, Date.now()));
  }
}
