// The verdicts on unpacked packs among the chosen files. They are those of `jurat verify --pack`.

import { bestOf, gradeOf } from "../../../js/src/answers.js";
import { failed } from "../../../js/src/claim.js";
import { Failure } from "../../../js/src/failure.js";
import { inquire, wantsOf } from "../../../js/src/inquiry.js";
import { element, hint, localTime, paragraph, sentences } from "../dom.js";
import { named } from "../explain.js";
import { say } from "../language.js";
import { Changed, FILES } from "../pack/bag.js";
import { casesOf, evidenceOf, needsVerdict } from "../pack/cases.js";
import { Recording } from "../pack/completeness.js";
import { readContents } from "../pack/contents.js";
import { PackLookup } from "../pack/lookup.js";
import { settings } from "../settings.js";
import { pins } from "../signer.js";
import { anchor } from "../trust.js";
import { inquireWithObjections } from "./objections.js";
import { withOwnLastWord } from "./stranger.js";

/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Evidence, Options } from "../../../js/src/inquiry.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Task } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Bag } from "../pack/bag.js" */
/** @import { Case } from "../pack/cases.js" */
/** @import { Content } from "./news.js" */
/** @import { Sources } from "./sources.js" */
/**
 * @typedef {object} Context
 * @property {Task} task
 * @property {AbortSignal} signal
 * @property {Sources} [sources]
 * @property {(content: Content) => boolean} asksAbout Whether the sources are asked about a file.
 * @property {(path: string, options: Options) => Promise<Claim[]>} claimsFor Checks a file's receipts from outside the pack.
 * @property {Evidence["loose"]} loose What such receipts add.
 */
/** @typedef {Result & Content & { isAsked?: boolean }} Packed */

/** Also returns the packs that are not damaged. @param {Bag[]} bags @param {Context} context */
export async function checkPacks(bags, context) {
  const packs = [];
  /** @type {Packed[][]} */
  const results = [];
  for (const bag of bags) {
    const opened = await Pack.open(bag, context.task, context.signal);
    if (opened instanceof Pack) packs.push(opened);
    results.push(opened instanceof Pack ? await opened.judge(context) : opened);
  }
  return { packs, results: results.flat() };
}

export class Pack {
  /** @param {Bag} bag @param {Recording} recording */
  constructor(bag, recording) {
    this.bag = bag;
    this.recording = recording;
    const pinned = [...pins(true).standings, ...settings.federations.flatMap(({ keys }) => keys)];
    this.lookup = new PackLookup(recording, pinned);
    /** Whether a verdict needs a proof that the pack lacks. */
    this.hasGaps = recording.contents.records.size === 0 || recording.unproven.size > 0;
  }

  /**
   * Returns a pack that is proven to account for every entry about its files, or else the verdicts that say why not.
   * @param {Bag} bag
   * @param {Task} task
   * @param {AbortSignal} signal
   */
  static async open(bag, task, signal) {
    try {
      const contents = await readContents(bag);
      let done = 0;
      const step = () => task.step(signal, "progress.checking", done++, contents.receipts.size);
      return new Pack(bag, await Recording.of(contents, anchor(), step));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return refusalsOf(bag, error);
    }
  }

  /** @param {Context} context */
  async judge(context) {
    const { task, signal, sources, asksAbout } = context;
    const cases = casesOf(this.recording).map((packed) => {
      const content = contentOf(packed, this.bag);
      return { packed, content, isAsked: Boolean(sources) && asksAbout(content) };
    });
    /** A file inside an attested folder may get no verdict, and then no question. @param {(typeof cases)[number]} one */
    const foresee = async ({ packed, isAsked }) =>
      isAsked && packed.sha256 && !packed.isCovered
        ? wantsOf((await this.gather(packed, this.lookup, context)).evidence, {})
        : [];

    /** @type {Packed[]} */
    const results = [];
    let done = 0;
    for await (const { packed, content, isAsked } of sources?.prefetching(cases, foresee) ?? cases) {
      await task.step(signal, "progress.checking", done++, cases.length);
      const own = await this.ask(packed, this.lookup, context);
      this.hasGaps ||= own.ruling.hasGaps;
      if (!needsVerdict(packed, own.ruling)) continue;

      const latest = isAsked && (await sources?.ask((lookup) => this.ask(packed, lookup, context)));
      results.push({ ...(latest ? newer(own, latest) : own), ...content, isAsked });
    }
    return results;
  }

  /** @param {Case} packed @param {Lookup} lookup @param {Context} context */
  async gather(packed, lookup, { signal, claimsFor, loose }) {
    const path = this.bag.data + FILES + packed.name;
    const options = { ...pins(true), signal, name: path };
    const own = await evidenceOf(packed, this.recording, lookup, options);
    const evidence = { ...own, claims: [...own.claims, ...(await claimsFor(path, options))], loose };
    return { path, options, evidence };
  }

  /** @param {Case} packed @param {Lookup} lookup @param {Context} context */
  async ask(packed, lookup, context) {
    const { path, options, evidence } = await this.gather(packed, lookup, context);
    const found = await inquireWithObjections(evidence, lookup, options);
    return { path, ...found, ruling: await withOwnLastWord(found.ruling, evidence, lookup, options) };
  }

  /** Says up to which date the pack is complete, or what it lacks. @param {boolean} isNamed */
  describe(isNamed) {
    const { head, contents, withheld } = this.recording;
    const { as_of: time, dated_by: datedBy } = head.proven;
    const isComplete = !this.hasGaps && withheld.size === 0;
    const date = time
      ? say(isComplete ? "pack.complete" : "pack.dated", { time: localTime(time) })
      : say("pack.undated");
    const gap = contents.lacksInfo ? "pack.onlyData" : "pack.lacksProofs";
    return [
      paragraph(
        sentences(
          isNamed && named(this.bag.path),
          element("strong", {}, date),
          withheld.size > 0 ? say("pack.withheld") : this.hasGaps && say(gap),
          say("pack.later"),
        ),
      ),
      datedBy.former_members && hint(say("time.formerKeepers")),
      datedBy.operator && hint(say("time.alone", { operator: datedBy.operator })),
    ];
  }
}

/** @param {Case} packed @param {Bag} bag @returns {Content} */
function contentOf({ name, sha256 }, { payload }) {
  if (sha256) return { sha256 };
  return { contents: [...payload].filter(([path]) => path.startsWith(FILES + name)).map(([, member]) => member) };
}

/** The log's answer replaces the pack's, but only a proven and later one takes its bad news away. @param {Result} packed @param {Result} latest */
function newer(packed, latest) {
  const [one, other] = [packed, latest].map((result) => ({ result, grade: gradeOf(result, Date.now()) }));
  if (one.grade.alarm <= other.grade.alarm || bestOf([one, other]) === other) return latest;
  const list = latest.ruling?.list;
  // The reader still learns that the log gave no answer.
  return list?.checked === false && packed.ruling ? { ...packed, ruling: { ...packed.ruling, list } } : packed;
}

/** @param {Bag} bag @param {Failure} failure @returns {Promise<Result[]>} */
async function refusalsOf(bag, failure) {
  const ruling = await inquire({ claims: [failed({ receipt: new Uint8Array() }, failure)] }, null, {});
  if (failure instanceof Changed) {
    const amendment = { advice: say("pack.changed.advice") };
    return failure.names.map((name) => ({ path: bag.data + FILES + name, ruling, amendment }));
  }
  const words = ruling.outcome === "invalid" ? "pack.damaged" : "file.unreadable";
  const advice = ruling.outcome === "invalid" ? "pack.damaged.advice" : "file.unreadable.advice";
  const amendment = failure.check === "pack" ? { title: say(words), advice: say(advice) } : undefined;
  return [{ path: bag.path, ruling, amendment }];
}
