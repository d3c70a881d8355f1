// A writer's nodes. None gets a statement before it has shown the right log, and only the first may learn a digest earlier.

import { fromUtf8, parseDecimal } from "./bytes.js";
import { Failure } from "./failure.js";
import { soloSize } from "./history.js";
import { Nodes, trustIn } from "./nodes.js";
import { unusable } from "./source.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Grade } from "./answers.js" */
/** @import * as api from "./index.js" */
/** @import { Source } from "./source.js" */
/** @import { Lookup } from "./lookup.js" */

/** @param {string} reason */
const otherLog = (reason) => new Failure("log-signature", `the node has another log, so nothing was sent: ${reason}`);

export class WriterNodes extends Nodes {
  /** @param {api.Nodes} urls @param {Anchor} anchor @param {AbortSignal} [signal] @param {boolean} [isRoutine] */
  constructor(urls, anchor, signal, isRoutine = false) {
    const members = anchor.history?.epochs[anchor.history.epochs.length - 1].members ?? [];
    const spares = members.flatMap(({ http }) => http || []);
    // A fresh receipt has no outside witnesses.
    super(urls, trustIn(anchor.requiring(null)), {
      signal,
      spares,
      comparesAll: isRoutine,
      isWriter: true,
    });
    /** @type {Set<string>} */
    this.checked = new Set();
  }

  /** @template T @param {(lookup: Lookup) => Promise<T>} question @param {(result: T) => Grade} [gradeOf] */
  async ask(question, gradeOf) {
    await this.open().catch((error) => {
      this.isDown = true;
      throw error instanceof Failure ? otherLog(error.message) : error;
    });
    return super.ask(async (lookup) => {
      if (!this.checked.has(lookup.source.url)) await this.checkLog(lookup.source);
      return question(lookup);
    }, gradeOf);
  }

  /**
   * Refuses another log than the anchor's, where a statement would be public for ever and its receipt worthless. Learns
   * the council's later epochs.
   * @param {Source} source
   */
  async checkLog(source) {
    const history = this.trust.anchor().network && (await source.file("api/v1/council"));
    try {
      if (history) this.trust.extend(history);
    } catch (error) {
      throw error instanceof Failure ? otherLog(error.message) : error;
    }

    const anchor = this.trust.anchor();
    const solo = soloSize(anchor.history);
    if (!history || solo !== undefined) {
      // An empty log may have no checkpoint.
      const checkpoint = await source.file("checkpoint?certified");
      const [origin, size = ""] = ((checkpoint && fromUtf8(checkpoint)) ?? "").split("\n");
      if (checkpoint && !anchor.origins.includes(origin)) throw otherLog("the anchor doesn't list its origin");
      if ((parseDecimal(size) ?? 0n) < (solo ?? 0n)) {
        throw unusable("the node shows the log only from before its council took over, so nothing was sent");
      }
    }
    this.checked.add(source.url);
  }
}
