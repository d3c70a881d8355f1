// Puts one question to every verifier, and returns their answers in one form.

import { existsSync } from "node:fs";
import { basename } from "node:path";
import { NotTrusted, trusted } from "../js/src/index.js";
import { saveReceipt } from "../js/src/node.js";
import { assertPageAgrees } from "./packed-page.js";
import { ALBUM, PATHS, REVIEW_TYPE } from "./stage.js";

/** @import { Question, Source } from "./model.js" */
/** @import { Account } from "../js/src/index.js" */
/** @import { Stage } from "./stage.js" */
/**
 * @typedef {object} Answer
 * @property {string} outcome
 * @property {string | null} [doubt]
 * @property {boolean} [isYes] Whether `--strict` exits with 0, or `trusted()` returns.
 * @property {string[]} [notAsked] The packages give it only with a statement.
 * @property {Account | null} [account]
 * @property {{ index: number, caption: string | null, no_later_than: string }} [returned] By `trusted()`.
 * @property {string} said
 */

/** @typedef {string | string[]} Urls */

/** @param {Urls} urls */
export const nodeFlags = (urls) =>
  [urls]
    .flat()
    .map((url) => `--node ${url}`)
    .join(" ");

/** A reader's folder, with the files and evidence of one question. */
export class Reader {
  /** @param {Stage} stage @param {Question} question @param {string} folder */
  constructor(stage, question, folder) {
    Object.assign(this, { stage, question, folder });
    this.target = `${folder}/${PATHS[question.about]}`;
    this.file = question.about === "album" ? `${folder}/${PATHS.photo}` : this.target;
    this.pack = `${folder}.zip`;
    this.type = question.wantsReview ? REVIEW_TYPE : undefined;
  }

  /** @param {(statement: number) => boolean} isOfAlbum */
  async prepare(isOfAlbum) {
    const { stage, question, folder } = this;
    stage.writeAlbum(folder);
    if (question.isChanged) stage.write(this.file, "a retouched photo");
    this.attestors = await Promise.all(question.attestors.map((name) => stage.vkey(name)));

    this.evidence = [];
    for (const number of question.held) {
      const { receipt, manifest, copy } = stage.evidence[number];
      const held = { receipt: (question.hasCopies && copy) || receipt, manifest };
      await saveReceipt(stage.path(isOfAlbum(number) ? `${folder}/album` : this.file), held);
      this.evidence.push(held);
    }
  }

  /** Returns nothing if the command has no such use. @param {Source} source @param {Urls} url */
  async askCommand(source, url) {
    const { stage, question, target, pack } = this;
    if (source === "offline" && question.federations.length > 0) return undefined;
    if (source === "pack") {
      const { said } = await stage.command(
        `pack ${target} -o ${pack} --public --council council.json ${nodeFlags(url)}`,
      );
      if (!existsSync(stage.path(pack))) return { outcome: "no pack", isYes: false, said };
    }
    return this.verify(
      {
        offline: target,
        node: `${target} ${nodeFlags(url)}`,
        replay: `${target} --registry ${url}`,
        pack: `--pack ${pack}`,
      }[source],
    );
  }

  /** Runs `jurat verify` with the question's pins. @param {string} what @returns {Promise<Answer>} */
  async verify(what) {
    const { stage, question, target } = this;
    const hasPins = question.attestors.length + question.federations.length > 0;
    const words = [
      what,
      ...question.attestors.map((name) => `--attestor ${name}.pub`),
      ...question.federations.map((id) => `--federation ${id}`),
      this.type ? `--type ${this.type}` : "",
      hasPins ? "--strict" : "",
    ];
    const { code, objects, said } = await stage.command(`verify ${words.join(" ")} --council council.json`);
    const [, pack] = what.split("--pack ");
    if (pack) await assertPageAgrees(stage.path(pack), stage.anchor, this.options("pack"), objects);
    // A pack also judges the photo in an album, and a manifest whose entry is erased. They count for the exit code.
    const all = objects.filter(({ outcome }) => outcome);
    const verdicts = all.filter(({ file }) => basename(file) === basename(target));
    const isYes = code !== 0 && verdicts.length < all.length ? undefined : hasPins && code === 0;
    if (verdicts.length === 0 && all.length > 0) return { outcome: "only files", isYes, said };
    const outcome = [...new Set(verdicts.map(({ outcome }) => outcome))].join(" and ") || `exit code ${code}`;
    const { doubt, not_asked: notAsked, account } = verdicts[0] ?? {};
    return { outcome, doubt, notAsked, account, isYes, said };
  }

  /** @param {Source} source @param {Urls} url */
  options(source, url) {
    const { federations } = this.question;
    return {
      attestors: this.attestors.length > 0 ? this.attestors : undefined,
      federations: federations.length > 0 ? federations : undefined,
      type: this.type,
      node: source === "node" ? url : undefined,
    };
  }

  /** @param {Source} source @param {Urls} url @returns {Promise<Answer>} */
  async askJavaScript(source, url) {
    const entries = ALBUM.map((path) => ({ path, file: this.stage.read(`${this.folder}/album/${path}`) }));
    const file =
      this.question.about === "album"
        ? { folder: entries }
        : new File([this.stage.read(this.file)], basename(this.file));
    try {
      const statement = await trusted(file, this.evidence, this.stage.anchor, this.options(source, url));
      const { caption, no_later_than, account, verdict } = statement;
      const returned = { index: verdict.index, caption, no_later_than };
      const { outcome, doubt, not_asked: notAsked } = verdict;
      return { outcome, doubt, notAsked, isYes: true, account, returned, said: JSON.stringify(verdict) };
    } catch (error) {
      if (!(error instanceof NotTrusted)) throw error;
      return { outcome: error.outcome, doubt: error.doubt, isYes: false, account: error.account, said: error.message };
    }
  }

  /** @param {Source} source @param {Urls} url */
  askPython(source, url) {
    const { stage, target, evidence } = this;
    return stage.python.call("answer", {
      path: stage.path(target),
      evidence,
      anchor: stage.anchor,
      options: this.options(source, url),
    });
  }
}

/** @type {{ name: string, source: Source, ask: Reader["askCommand"] }[]} */
export const VERIFIERS = [
  ["the command", Reader.prototype.askCommand, ["offline", "node", "replay", "pack"]],
  ["JavaScript", Reader.prototype.askJavaScript, ["offline", "node"]],
  ["Python", Reader.prototype.askPython, ["offline", "node"]],
].flatMap(([name, ask, sources]) => sources.map((source) => ({ name, source, ask })));
