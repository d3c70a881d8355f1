// The nodes and published logs that a page asks, under the history that the page keeps.

import { gradeOf } from "../../../js/src/answers.js";
import { Nodes } from "../../../js/src/nodes.js";
import { takingTurns } from "../../../js/src/turns.js";
import { anchor, council, extendHistory, noteProofsIn } from "../trust.js";

/** @import { Want } from "../../../js/src/evidence.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Result } from "../headline.js" */

/** Number of files whose evidence is requested together. */
const BATCH_FILES = 64;

export class Sources {
  /** @param {URL[]} addresses @param {AbortSignal} signal */
  constructor(addresses, signal) {
    this.nodes = new Nodes(addresses, { anchor, extend: extendHistory }, { signal });
    /** The size that the page knew the log to have when this check began. */
    this.knownSize = council.provenSize;
  }

  /**
   * Yields each file after its evidence was requested with that of its neighbours. The first goes alone, since its
   * request also chooses the node.
   * @template T
   * @param {T[]} files
   * @param {(file: T) => Promise<Want[]> | Want[]} wantsAbout
   */
  async *prefetching(files, wantsAbout) {
    const { nodes } = this;
    const takeTurn = takingTurns(nodes.signal);
    for (let from = 0, to = 1; from < files.length; from = to, to += BATCH_FILES) {
      const batch = files.slice(from, to);
      const wants = [];
      for (const file of batch) {
        await takeTurn();
        wants.push(...(await wantsAbout(file)));
      }
      if (!nodes.chosen) nodes.expected = wants;
      else if (batch.length > 1) await nodes.prefetch(wants);
      yield* batch;
    }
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
