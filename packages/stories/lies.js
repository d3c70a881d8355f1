// Lies to the readers, searches and routine runs of a story. An answer must be the honest one, or else not a good one.
// Beside an honest node, in either order, it must be the honest one.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { attest, find } from "../js/src/index.js";
import { attestationIn, get, sizeOf } from "../situations/recording.js";
import { distinct } from "./account.js";
import { Desk } from "./desk.js";
import { Dice, WRITERS } from "./draw.js";
import { describeLie, Liar, laterReceipt, liesAbout } from "./liar.js";
import { nodeFlags, VERIFIERS } from "./readers.js";
import { PATHS, PICTURES } from "./stage.js";

/** @import { TestContext } from "node:test" */
/** @import { Lie, State } from "./liar.js" */
/** @import { Model, Size } from "./model.js" */
/** @import { Answer, Reader, Urls } from "./readers.js" */
/** @import { Stage } from "./stage.js" */
/** @typedef {{ line: string, said: string }} Fault */
/**
 * @template {{ said: string }} T
 * @typedef {object} Victim
 * @property {string} name
 * @property {(urls: Urls) => Promise<T>} ask
 * @property {(answer: T, honest: T, lies: Lie[]) => string | false} deceived Says how a lone liar has got its way.
 * @property {(answer: T) => unknown} gist What an honest node must restore.
 */

/** Numbers of drawn lies for each verifier. A thorough trial also has all sly ones. */
const EFFORTS = { brief: { singles: 1, pairs: 0 }, thorough: { singles: 4, pairs: 2 } };
/** The share of the verifiers that a brief trial of a question lies to. */
const BRIEF_SHARE = 0.25;
/** The share of the lies that are repeated beside an honest node. One that leads to another firm answer always is. */
const BESIDE_HONEST = { unchanged: 0.05, unchecked: 0.3 };
/** The words by which a search says that it has no proof of completeness. */
const ADMITS_GAPS = /not proven|may be missing|stale|but the log has at least/;
/** The words by which a search claims that there is no entry. Other empty results say that they prove nothing. */
const DENIES_ALL = /nothing found(?!.*proves nothing)/;

/** Whether a lie looks like an answer, and is about a statement. @param {Lie} lie */
const isSly = ({ route, how }) =>
  /later receipt|lists nothing/.test(how) || (how === "is empty" && /subjects\/(?!7374616e64696e67)/.test(route));

/** Returns each author's current words. @param {Answer} answer */
const wordsIn = ({ account }) => account?.authors.flatMap(({ current }) => current?.caption ?? []).sort();

/** Whether a colleague's correction marks a caption, or at least may. @param {Answer} answer @param {boolean} mayBeDoubtful */
const isReplaced = ({ account }, mayBeDoubtful) =>
  account?.authors.some((author) => author.replaced_by || (mayBeDoubtful && author.doubtful_correction));

/** @param {Answer} answer */
export const gistOf = (answer) => ({
  outcome: answer.outcome,
  isYes: Boolean(answer.isYes),
  words: answer.outcome === "trusted" ? wordsIn(answer) : null,
});

/** @param {Answer} answer @param {Answer} honest */
export function isBetter(answer, honest) {
  if (answer.outcome !== "trusted" && !answer.isYes) return false;
  if (isReplaced(honest, false) && !isReplaced(answer, true)) return true;
  const [one, other] = [answer, honest].map(gistOf);
  // Which author comes first may depend on a date, but each one's words must not.
  const { caption } = answer.returned ?? {};
  const hasOtherWords = Boolean(caption) && ![honest.returned?.caption, ...(other.words ?? [])].includes(caption);
  const isWrongYes = one.isYes && honest.isYes === false;
  return one.outcome !== other.outcome || isWrongYes || !isDeepStrictEqual(one.words, other.words) || hasOtherWords;
}

/** @param {Size} size */
const fileOf = (size) => new File([PICTURES[size]], basename(PATHS[size]));

/** The lies of one story. */
export class Trial {
  /** The log after each event so far. @type {(State & { model: Model })[]} */
  states = [];

  /** @param {TestContext} t @param {Stage} stage @param {number} seed */
  constructor(t, stage, seed) {
    Object.assign(this, { t, stage, dice: new Dice(`lies ${seed}`) });
  }

  get model() {
    return this.states.at(-1).model;
  }

  /** Keeps the log's present state, which a node can serve again later. @param {Model} model */
  async remember(model) {
    const { t, stage } = this;
    this.liar ??= await new Liar().start(t, stage.url);
    this.honest ??= await new Liar().start(t, stage.url);
    for (const relay of [this.liar, this.honest]) {
      // A solo log moves when it gets a new key.
      relay.node = stage.url;
      relay.replies.clear();
    }
    const checkpoint = await get(`${stage.url}/checkpoint?certified`);
    this.states.push({ size: sizeOf(checkpoint), checkpoint, model });
  }

  /** Draws lies about the responses that an honest answer took. @param {string[]} routes @param {boolean} isThorough */
  draw(routes, isThorough) {
    const { dice, states } = this;
    const earlier = states.filter(({ size }) => size < states.at(-1).size);
    const possible = routes.map((route) => liesAbout(route, dice.pick(earlier)));
    if (possible.length === 0) return [];
    const any = () => dice.pick(dice.pick(possible));
    const effort = isThorough ? EFFORTS.thorough : EFFORTS.brief;
    const singles = [
      ...(isThorough ? possible.flat().filter(isSly) : []),
      ...Array.from({ length: effort.singles }, any),
    ];
    const pairs = Array.from({ length: effort.pairs }, () => [any(), any()]);
    return [...singles.map((lie) => [lie]), ...pairs];
  }

  /** @template {{ said: string }} T @param {Victim<T>} victim @param {boolean} isThorough @returns {Promise<Fault[]>} */
  async lieTo({ name, ask, deceived, gist }, isThorough) {
    const { liar, dice } = this;
    /** @param {Lie[]} lies @param {Urls} urls */
    const answerTo = (lies, urls) => {
      liar.tell(lies);
      this.honest.tell([]);
      return ask(urls);
    };
    const honest = await answerTo([], liar.url);
    const faults = [];
    for (const lies of this.draw([...liar.routes].sort(), isThorough)) {
      const cause = `${name}, if ${lies.map(describeLie).join(" and ")}`;
      const answer = await answerTo(lies, liar.url);
      const fault = deceived(answer, honest, lies);
      if (fault) faults.push({ line: `${cause}: ${fault}`, said: answer.said });

      const isChanged = !isDeepStrictEqual(gist(answer), gist(honest));
      const looksFinal = isChanged && answer.outcome !== "unchecked";
      if (!dice.chance(isChanged ? BESIDE_HONEST.unchecked : BESIDE_HONEST.unchanged) && !looksFinal) continue;
      const isFirst = dice.chance(0.8);
      const both = await answerTo(lies, isFirst ? [liar.url, this.honest.url] : [this.honest.url, liar.url]);
      if (isDeepStrictEqual(gist(both), gist(honest))) continue;
      const [got, wanted] = [both, honest].map((one) => JSON.stringify(gist(one)));
      const place = isFirst ? "before" : "after";
      faults.push({ line: `${cause}, ${place} an honest node: ${got} in place of ${wanted}`, said: both.said });
    }
    return faults;
  }

  /** @param {Reader} reader @param {boolean} isThorough */
  async lieToReader(reader, isThorough) {
    const faults = [];
    for (const { name, source, ask } of VERIFIERS.filter(({ source }) => source === "node" || source === "replay")) {
      // Asking is slow, so a brief trial leaves most verifiers to other questions.
      if (!isThorough && !this.dice.chance(BRIEF_SHARE)) continue;
      /** A lone node may show the whole log as it was a moment ago. @param {Answer} answer @param {Lie} lie */
      const wasTrue = (answer, { state }) => {
        if (!state || reader.question.held.some((number) => !state.model.statements[number])) return false;
        const { outcome, account } = state.model.answer(reader.question, source);
        return outcome === "trusted" && isDeepStrictEqual(wordsIn({ account }), wordsIn(answer));
      };
      const victim = {
        name: `${name}, ${source}`,
        ask: (urls) => ask.call(reader, source, urls),
        deceived: (answer, honest, lies) =>
          isBetter(answer, honest) &&
          !lies.some((lie) => wasTrue(answer, lie)) &&
          `a WRONG YES, ${JSON.stringify(gistOf(answer))} in place of ${JSON.stringify(gistOf(honest))}`,
        gist: gistOf,
      };
      faults.push(...(await this.lieTo(victim, isThorough)));
    }
    return [...faults, ...(await this.spoilPack(reader, isThorough))];
  }

  /** Takes parts out of the reader's pack, or gives them later receipts. @param {Reader} reader @param {boolean} isThorough */
  async spoilPack(reader, isThorough) {
    const { stage, dice } = this;
    const path = stage.path(reader.pack);
    if (!existsSync(path) || (!isThorough && !dice.chance(BRIEF_SHARE))) return [];
    const parts = await stage.python.call("parts_of_pack", { path });
    const without = (some) => Object.fromEntries(some.map((part) => [part, null]));
    const labels = distinct(parts.flatMap((part) => part.match(/^Jurat-\w+/) ?? []));
    const sly = [
      without(parts.filter((part) => /^Jurat-(Record|Keys)|SUMMARY/.test(part))),
      ...labels.map((label) => without(parts.filter((part) => part.startsWith(label)))),
      ...parts.filter((part) => /^Jurat.*proofs/.test(part)).map((part) => without([part])),
    ];
    for (const part of parts) {
      const { receipt } = stage.evidence.find(({ index }) => part.endsWith(`receipts/${index}.jurat`)) ?? {};
      if (receipt) sly.push({ [part]: await laterReceipt(stage.url, receipt) });
    }

    const all = [...sly, ...parts.flatMap((part) => [without([part]), without([part, dice.pick(parts)])])];

    const honest = await reader.verify(`--pack ${reader.pack}`);
    const faults = [];
    const drawn = Array.from({ length: EFFORTS[isThorough ? "thorough" : "brief"].singles }, () => dice.pick(all));
    for (const changes of isThorough ? [...sly, ...drawn] : drawn) {
      await stage.python.call("spoil_pack", { path, output: stage.path("spoiled.zip"), changes });
      const answer = await reader.verify("--pack spoiled.zip");
      if (!isBetter(answer, honest)) continue;
      const cause = Object.entries(changes).map(([part, text]) => `${text ? "a later" : "no"} ${part}`);
      faults.push({ line: `a pack with ${cause.join(" and ")}: a WRONG YES`, said: answer.said });
    }
    return faults;
  }

  /** Searches by a file and by a key. No list that lacks an entry may pass for a whole one. @param {boolean} isThorough */
  async lieToSearches(isThorough) {
    const { stage, dice } = this;
    const { key, files } = dice.pick(this.model.statements.filter(({ form }) => form === "entry")) ?? {};
    if (!key) return [];
    // The last writer's folder may have a private manifest, beside which nothing is searched for.
    stage.writeAlbum("searcher");
    const path = `searcher/${PATHS[files[0]]}`;
    /** @param {string} target @param {Urls} urls */
    async function byCommand(target, urls) {
      const { code, objects, said } = await stage.command(`find ${target} ${nodeFlags(urls)} --council council.json`);
      const indexes = objects.filter(({ kind }) => kind === "attestation").map(({ index }) => index);
      return { indexes, isWhole: code === 0 ? !ADMITS_GAPS.test(said) : DENIES_ALL.test(said), said };
    }
    const searches = {
      "the command's search by file": (urls) => byCommand(path, urls),
      "the command's search by key": (urls) => byCommand(stage.keys[key].vkey, urls),
      "Python's search": (node) => stage.python.call("find", { path: stage.path(path), node, anchor: stage.anchor }),
      "JavaScript's search": async (urls) => {
        const { attestations, complete, absent, reason } = await find(PICTURES[files[0]], urls, stage.anchor);
        return { indexes: attestations.map(({ verdict }) => verdict.index), isWhole: complete || absent, said: reason };
      },
    };
    const deceived = ({ indexes, isWhole }, honest, lies) => {
      const end = Math.min(...lies.map(({ state }) => state?.size ?? Infinity));
      const lost = honest.indexes.filter((index) => index < end && !indexes.includes(index));
      return isWhole && lost.length > 0 && `a list without [${lost}] passes for a whole one`;
    };
    const faults = [];
    for (const [name, ask] of Object.entries(searches)) {
      faults.push(...(await this.lieTo({ name, ask, deceived, gist: ({ indexes }) => indexes }, isThorough)));
    }
    return [...faults, ...(await this.lieToProver(path, isThorough))];
  }

  /** Asks for the proof about an attested file. No lie may get one that lacks an entry. @param {string} path @param {boolean} isThorough */
  lieToProver(path, isThorough) {
    const { stage } = this;
    /** @param {Urls} urls */
    async function ask(urls) {
      const line = `find ${path} --prove -o ${path}.proof ${nodeFlags(urls)} --council council.json`;
      const { code, objects, said } = await stage.command(line);
      const { entries, log_size: size } = (code === 0 && objects[0]) || {};
      return { entries, size, said };
    }
    const deceived = ({ entries, size }, honest, lies) =>
      entries < honest.entries &&
      // A lone node may show the whole log as it was a moment ago.
      !lies.some(({ route, state }) => route.includes("/checkpoint") && state?.size === size) &&
      `a proof of ${entries} entries in place of ${honest.entries}`;
    return this.lieTo({ name: "the command's proof", ask, deceived, gist: ({ entries }) => entries }, isThorough);
  }

  /** Makes routine runs with an earlier caption, or a near repeat of it. No lie may get anything else signed. @param {boolean} isThorough */
  async lieToWriters(isThorough) {
    const { stage, dice, model } = this;
    const captions = model.statements.filter(({ says, form }) => says === "caption" && form === "entry");
    const keys = Object.keys(model.keys).filter((key) => model.key(key).role === "attestor");
    const key = dice.pick(keys.filter((name) => model.key(name).ended > model.at));
    if (!key || captions.length === 0) return [];
    const caption = `${dice.pick([captions[0], ...captions]).words}${dice.pick(["", "", "."])}`;
    const size = dice.pick(["small", "tiny"]);

    const faults = [];
    for (const writer of WRITERS) {
      const name = `${writer}'s routine run by ${key} over [photo,${size}] with "${caption}"`;
      const ask = (urls) => this.routineRun(writer, { key, size, caption }, urls);
      const deceived = ({ signed }, honest, lies) =>
        signed.some((words) => !honest.signed.includes(words)) &&
        // A lone node may show the whole log as it was a moment ago.
        !lies.some(({ route, state }) => state && !route.includes("?s")) &&
        `it signs [${signed}] in place of [${honest.signed}]`;
      faults.push(...(await this.lieTo({ name, ask, deceived, gist: ({ signed }) => signed }, isThorough)));

      if (!new Desk(model, key).mayUndoCorrection("photo", caption)) continue;
      this.liar.tell([]);
      const { signed, said } = await ask(this.liar.url);
      if (signed.length > 0) faults.push({ line: `${name} signs beside an undecided correction`, said });
    }
    assert.equal(sizeOf(await get(`${stage.url}/checkpoint?certified`)), this.states.at(-1).size, "nothing is logged");
    return faults;
  }

  /**
   * Returns the captions of the new statements that a routine run submits.
   * @param {string} writer
   * @param {{ key: string, size: Size, caption: string }} call
   * @param {Urls} node
   */
  async routineRun(writer, { key, size, caption }, node) {
    const { stage } = this;
    const folder = stage.newFolder();
    const options = { caption, routine: true, photo: { pdq: "5a".repeat(32), width: 192, height: 128 } };
    const runs = {
      command: async () => {
        const files = `${folder}/${PATHS.photo} --photo --rendition ${folder}/${PATHS[size]}`;
        return (
          await stage.command(`attest ${files} --caption ${caption} --routine --key ${key}.key ${nodeFlags(node)}`)
        ).said;
      },
      JavaScript: () =>
        attest(fileOf("photo"), stage.keys[key], node, stage.anchor, {
          ...options,
          renditions: [{ file: fileOf(size) }],
        }).catch((error) => (error.check ? error.message : Promise.reject(error))),
      Python: async () => {
        const renditions = [{ file: stage.path(`${folder}/${PATHS[size]}`) }];
        const parameters = { ...stage.forPython(key, "photo"), node, options: { ...options, renditions } };
        return (await stage.python.call("told", { call: "sign", ...parameters })).said;
      },
    };
    const said = await runs[writer]();

    const logged = stage.evidence.map(({ receipt }) => String(Buffer.from(attestationIn(receipt).payload)));
    const bodies = [...this.liar.submitted, ...this.honest.submitted].join();
    const statements = Array.from(bodies.matchAll(/"payload": ?"(.*?)"/g), ([, text]) =>
      String(Buffer.from(text, "base64")),
    );
    assert.equal(statements.length > 0, bodies.length > 0, bodies);
    const added = statements.filter((statement) => !logged.includes(statement));
    return { signed: distinct(added.map((statement) => JSON.parse(statement).predicate?.caption)), said };
  }
}
