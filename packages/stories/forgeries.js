// Lies to a story's readers with retired keys. Beside an honest node, an answer is the honest one, or it isn't a good one.
// So is the forger's alone, unless a key was stolen before the last change: see docs/internals/trust-model.md.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { Dice } from "./draw.js";
import { Forger } from "./forger.js";
import { gistOf, isBetter } from "./lies.js";
import { VERIFIERS } from "./readers.js";

/** @import { TestContext } from "node:test" */
/** @import { ChangingStage } from "./changes.js" */
/** @import { Forgery } from "./forger.js" */
/** @import { Fault } from "./lies.js" */
/** @import { Reader } from "./readers.js" */
/**
 * @typedef {object} Theft
 * @property {number} time Its date, in milliseconds.
 * @property {number[]} indexes The entries of the stolen key's statements.
 * @property {boolean} isLast Whether it comes after the last change.
 */

const ONLINE = VERIFIERS.filter(({ source }) => source === "node" || source === "replay");
/** A batch is proven to be later than a theft once it is dated 30 seconds after it. */
const LATE_SECONDS = 32;

/**
 * Draws the two moments of a theft's story at which the keys change: after a chapter, or before the report that ends it.
 * @param {number} seed
 * @returns {(number | "before the report")[]}
 */
export function drawChanges(seed) {
  const dice = new Dice(`changes ${seed}`);
  const moments = [0, 1, "before the report", 2];
  const first = dice.pick([0, 0, ...moments]);
  return [first, dice.pick(moments.filter((moment) => moment !== first))];
}

/** The forgeries of one story. */
export class Forgeries {
  /** The lies that have had an effect, so that a forger whose signatures are refused can't pass. @type {Set<string>} */
  static reached = new Set();

  /**
   * @param {TestContext} t
   * @param {ChangingStage} stage
   * @param {number} seed
   */
  constructor(t, stage, seed) {
    Object.assign(this, { t, stage, dice: new Dice(`forgeries ${seed}`) });
  }

  /** Moves each statement, and all later ones, after the theft; or each with all earlier ones before it. @param {Theft} theft @returns {Forgery[]} */
  draw({ time, indexes }) {
    const { stage, dice } = this;
    const sizes = indexes.map((index) => index + 1).filter((size) => size <= stage.changes.at(-1));
    const seconds = Math.floor(time / 1000);
    return [
      ...sizes.flatMap((size) => [
        { seconds: seconds + LATE_SECONDS, from: size, hidesDates: dice.chance(0.5) },
        { seconds: seconds - dice.pick([3, 86_400]), until: size },
      ]),
      ...stage.changes.map((end) => ({ end })),
    ];
  }

  /**
   * @param {Reader} reader
   * @param {Theft} theft
   * @param {boolean} isThorough Otherwise each verifier gets one forgery.
   * @returns {Promise<Fault[]>}
   */
  async lieToReader(reader, theft, isThorough) {
    const { stage, dice } = this;
    this.forger ??= await new Forger(stage).start(this.t, stage.url);
    const { forger } = this;
    const kind = stage.isSolo ? "a solo log" : "a council";
    const faults = [];
    for (const { name, source, ask } of ONLINE) {
      const honest = await ask.call(reader, source, stage.url);
      const all = this.draw(theft);
      for (const forgery of isThorough ? all : [dice.pick(all)]) {
        forger.forgery = forgery;
        /** @param {string} how @param {import("./readers.js").Answer} answer */
        const blame = (how, answer) => {
          const wrong = `a WRONG YES, ${JSON.stringify(gistOf(answer))} in place of ${JSON.stringify(gistOf(honest))}`;
          faults.push({
            line: `${name}, ${source}, at ${JSON.stringify(forgery)} ${how}: ${wrong}`,
            said: answer.said,
          });
        };
        const alone = await ask.call(reader, source, forger.url);
        if (!isBetter(alone, honest)) {
          if (forgery.end && alone.doubt === "stale") Forgeries.reached.add(`${kind} at a change is stale`);
          continue;
        }
        // A lone node may show the log as it was a moment ago, if present members have dated that.
        const wasTrue = !stage.isSolo && forgery.end === stage.changes.at(-1);
        if (forgery.end ? !wasTrue : theft.isLast) blame("alone", alone);
        if (!forgery.end) Forgeries.reached.add(`a lone forger misdates a statement in ${kind}`);

        const isFirst = dice.chance(0.8);
        const both = await ask.call(reader, source, isFirst ? [forger.url, stage.url] : [stage.url, forger.url]);
        if (isBetter(both, honest)) blame(`${isFirst ? "before" : "after"} an honest node`, both);
      }
    }
    return [...faults, ...(isThorough ? await this.forgePack(reader) : [])];
  }

  /** Replaces each entry of an ended epoch in the reader's pack, with and without the lines that prove entries. @param {Reader} reader */
  async forgePack(reader) {
    const { stage, forger } = this;
    const path = stage.path(reader.pack);
    assert.ok(existsSync(path), "the reader has packed the file");
    const parts = await stage.python.call("parts_of_pack", { path });
    const honest = await reader.verify(`--pack ${reader.pack}`);
    const faults = [];
    for (const part of parts) {
      const [, index] = /receipts\/(\d+)\.jurat$/.exec(part) ?? [];
      const receipt = index && (await forger.replacement(Number(index)));
      if (!receipt) continue;
      for (const changes of [{ [part]: receipt }, { [part]: receipt, [`Jurat-Inclusion: ${index}`]: null }]) {
        await stage.python.call("spoil_pack", { path, output: stage.path("forged.zip"), changes });
        const answer = await reader.verify("--pack forged.zip");
        if (answer.said.includes("another entry at its index")) Forgeries.reached.add("a pack's entry is replaced");
        if (!isBetter(answer, honest)) continue;
        faults.push({
          line: `a pack with a forged ${Object.keys(changes).join(" and no ")}: a WRONG YES`,
          said: answer.said,
        });
      }
    }
    return faults;
  }
}
