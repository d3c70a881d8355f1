// Puts one question to every verifier, and returns their answers in one form.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { NotTrusted, trusted } from "../js/src/index.js";
import { saveReceipt } from "../js/src/node.js";
import { ALBUM, REVIEW_TYPE } from "./stage.js";

/** @import { Question, Source } from "./model.js" */
/** @import { Stage } from "./stage.js" */
/**
 * @typedef {object} Answer
 * @property {string} outcome
 * @property {string | null} [doubt]
 * @property {boolean} [isYes] Whether `--strict` exits with 0, or `trusted()` returns.
 * @property {string[]} [notAsked] The packages give it only with a statement.
 * @property {object} [predicate] That of the statement which a package returned.
 * @property {string} said
 */

/** @param {string} path */
const beside = (path) => fileURLToPath(new URL(path, import.meta.url));

/** One process answers for the Python package, since starting it takes longer than a question. */
export class Python {
  /** @type {((answer: Answer) => void)[]} */
  waiting = [];

  constructor() {
    const env = { ...process.env, PYTHONPATH: beside("../python/src") };
    const stdio = ["pipe", "pipe", "inherit"];
    this.process = spawn(process.env.JURAT_PYTHON ?? "python3", [beside("reader.py")], { env, stdio });
    createInterface(this.process.stdout).on("line", (line) => this.waiting.shift()(JSON.parse(line)));
    this.process.on("exit", (code) => assert.equal(code, 0, "Python has failed; JURAT_PYTHON names another"));
  }

  /** @param {object} question @returns {Promise<Answer>} */
  ask(question) {
    this.process.stdin.write(`${JSON.stringify(question)}\n`);
    return new Promise((done) => this.waiting.push(done));
  }

  stop = () => this.process.stdin.end();
}

/** A reader's folder, with the files and evidence of one question. */
export class Reader {
  /** @param {Stage} stage @param {Python} python @param {Question} question @param {string} folder */
  constructor(stage, python, question, folder) {
    Object.assign(this, { stage, python, question, folder });
    this.target = `${folder}/${question.about === "album" ? "album" : "album/photo.jpg"}`;
    this.type = question.wantsReview ? REVIEW_TYPE : undefined;
  }

  /** @param {(statement: number) => boolean} isOfAlbum */
  async prepare(isOfAlbum) {
    const { stage, question, folder } = this;
    stage.writeAlbum(folder);
    if (question.isChanged) stage.write(`${folder}/album/photo.jpg`, "a retouched photo");
    this.attestors = await Promise.all(question.attestors.map((name) => stage.vkey(name)));

    this.evidence = [];
    for (const number of question.held) {
      const { receipt, manifest, copy } = stage.evidence[number];
      const held = { receipt: (question.hasCopies && copy) || receipt, manifest };
      await saveReceipt(stage.path(`${folder}/${isOfAlbum(number) ? "album" : "album/photo.jpg"}`), held);
      this.evidence.push(held);
    }
  }

  /** Returns nothing if the command has no such use. @param {Source} source @param {string} url */
  async askCommand(source, url) {
    const { stage, question, target } = this;
    if (source === "offline" && question.federations.length > 0) return undefined;
    const zip = `${this.folder}.zip`;
    if (source === "pack") {
      const { said } = await stage.command(`pack ${target} -o ${zip} --council council.json --node ${url}`);
      if (!existsSync(stage.path(zip))) return { outcome: "no pack", isYes: false, said };
    }

    const hasPins = question.attestors.length + question.federations.length > 0;
    const words = [
      {
        offline: target,
        node: `${target} --node ${url}`,
        replay: `${target} --registry ${url}`,
        pack: `--pack ${zip}`,
      }[source],
      ...question.attestors.map((name) => `--attestor ${name}.pub`),
      ...question.federations.map((id) => `--federation ${id}`),
      this.type ? `--type ${this.type}` : "",
      hasPins ? "--strict" : "",
    ];
    const { code, objects, said } = await stage.command(`verify ${words.join(" ")} --council council.json`);
    // A pack also judges the photo in an album, and a manifest whose entry is erased. They count for the exit code.
    const all = objects.filter(({ outcome }) => outcome);
    const verdicts = all.filter(({ file }) => basename(file) === basename(target));
    const isYes = code !== 0 && verdicts.length < all.length ? undefined : hasPins && code === 0;
    if (verdicts.length === 0 && all.length > 0) return { outcome: "only files", isYes, said };
    const outcome = [...new Set(verdicts.map(({ outcome }) => outcome))].join(" and ") || `exit code ${code}`;
    return { outcome, doubt: verdicts[0]?.doubt, notAsked: verdicts[0]?.not_asked, isYes, said };
  }

  /** @param {Source} source @param {string} url */
  options(source, url) {
    const { federations } = this.question;
    return {
      attestors: this.attestors.length > 0 ? this.attestors : undefined,
      federations: federations.length > 0 ? federations : undefined,
      type: this.type,
      node: source === "node" ? url : undefined,
    };
  }

  /** @param {Source} source @param {string} url @returns {Promise<Answer>} */
  async askJavaScript(source, url) {
    const entries = Object.keys(ALBUM).map((path) => ({ path, file: this.stage.read(`${this.folder}/album/${path}`) }));
    const file = this.question.about === "album" ? { folder: entries } : new File([entries[0].file], entries[0].path);
    try {
      const { predicate, verdict } = await trusted(file, this.evidence, this.stage.anchor, this.options(source, url));
      const { outcome, doubt, not_asked: notAsked } = verdict;
      return { outcome, doubt, notAsked, isYes: true, predicate, said: JSON.stringify(verdict) };
    } catch (error) {
      if (!(error instanceof NotTrusted)) throw error;
      return { outcome: error.outcome, doubt: error.doubt, isYes: false, said: error.message };
    }
  }

  /** @param {Source} source @param {string} url */
  askPython(source, url) {
    const { stage, target, evidence } = this;
    return this.python.ask({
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
