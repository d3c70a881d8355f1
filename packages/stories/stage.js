// Plays a story's events at a real log of one member, and keeps the evidence that it gives.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { attest, generateKey } from "../js/src/index.js";
import { withdrawalSubject, writeEnvelope } from "../js/src/statement.js";
import { LOG, writeVkey } from "../js/src/vkey.js";
import { WITHDRAWAL_TYPE } from "../js/src/withdrawal.js";
import { Log } from "../js/test/log.js";
import { attestationIn, get, until } from "../situations/recording.js";

/** @import { Event } from "./model.js" */

export const REVIEW_TYPE = "urn:example:review";
export const ALBUM = { "photo.jpg": "a photo", "notes.txt": "its notes" };

const FORMS = {
  entry: "",
  manifest: "--manifest",
  private: "--private",
  folder: "--manifest",
  "private-folder": "--private",
};

export class Stage extends Log {
  /** @type {Record<string, import("../js/src/index.js").Key>} */
  keys = {};
  /** @type {Record<string, string>} */
  admins = {};
  /** In the order of the model's statements. @type {{ index: number, receipt: string, manifest?: string, copy?: string }[]} */
  evidence = [];
  /** The start of each chapter. @type {string[]} */
  dates = [];
  /** Counts reasons and descriptions, since a repeated one would be no new entry. */
  texts = 0;

  /** Runs the program, without the settings of whoever runs the test. @param {string} line */
  async command(line) {
    const env = { XDG_CONFIG_HOME: this.path("config"), XDG_STATE_HOME: this.path("state") };
    const words = ["--json", ...line.split(" ").filter(Boolean)];
    const [error, stdout, stderr] = await new Promise((done) =>
      execFile(process.env.JURAT_BIN, words, { cwd: this.folder, env }, (...results) => done(results)),
    );
    const lines = stdout.split("\n").filter(Boolean);
    return { code: error ? error.code : 0, objects: lines.map(JSON.parse), said: `jurat ${line}\n${stdout}${stderr}` };
  }

  /** @param {string} line */
  async submit(line) {
    const { code, objects, said } = await this.command(`${line} --node ${this.url}`);
    assert.equal(code, 0, said);
    return objects[0];
  }

  /** Makes a key unless it exists, and returns its vkey. @param {string} name */
  async vkey(name) {
    if (!this.keys[name]) {
      this.keys[name] = generateKey(`paper.example/${name}`);
      this.write(`${name}.pub`, this.keys[name].vkey);
      this.write(`${name}.key`, await this.keys[name].export());
    }
    return this.keys[name].vkey;
  }

  /** Writes the album into a new folder. @param {string} folder */
  writeAlbum(folder) {
    mkdirSync(this.path(`${folder}/album`), { recursive: true });
    for (const [name, content] of Object.entries(ALBUM)) this.write(`${folder}/album/${name}`, content);
  }

  /** A receipt proves the next full second. So a date just after that lies between all earlier and all later receipts. */
  async beginChapter() {
    const date = this.dates.length === 0 ? Date.now() - 1000 : 1000 * Math.floor(Date.now() / 1000) + 1001;
    while (Date.now() <= date) await pause(20);
    this.dates.push(new Date(date).toISOString());
  }

  /** @param {Event} event */
  async play(event) {
    const { kind, key, federation, successor, since } = event;
    for (const name of [key, successor]) if (name) await this.vkey(name);
    const evidence = this.evidence[event.statement];
    const date = typeof since === "number" ? `--stolen-since ${this.dates[since]}` : "";
    /** @param {string} line */
    const administer = (line) =>
      this.submit(`federation ${line} --as ${federation} --key ${this.admins[federation]}.key`);
    /** @param {string} action */
    const vote = (action) => this.submit(`proposal create ${action} --description ${this.texts++} --key log`);

    const actions = {
      attest: () => this.attest(event),
      copy: () => this.copy(evidence),
      erase: async () => {
        const { index } = await vote(`--erase ${evidence.index}`);
        await until(async () => (await get(`${this.url}/api/v1/redactions`)).includes(`decision ${index + 1}"`));
      },
      // The command would refuse to send a stranger's withdrawal, but the log takes it.
      withdraw: () => {
        const sha256 = withdrawalSubject(attestationIn(evidence.receipt));
        const options = { type: WITHDRAWAL_TYPE, predicate: { reason: `${this.texts++}` } };
        return attest({ sha256 }, this.keys[key], this.url, this.anchor, options);
      },
      register: () => {
        this.admins[federation] = key;
        return this.submit(`federation register ${federation} --name ${key} --admin ${key}.pub --key ${key}.key`);
      },
      enrol: () => administer(`add-attestors ${key}.pub --key ${key}.key`),
      rotate: () => {
        if (this.admins[federation] === key) this.admins[federation] = successor;
        const keys = `${key}.pub ${successor}.pub --key ${key}.key --key ${successor}.key`;
        return this.submit(`federation rotate-key ${keys} --as ${federation} --grace 7`);
      },
      retire: () => administer(`revoke-key ${key}.pub`),
      report: () => administer(`revoke-key ${key}.pub ${date} ${event.withSuccessors ? "--with-successors" : ""}`),
      // The command revokes a federation's last admin key only in two steps.
      revoke: async () => {
        await this.submit(`revoke --key ${key}.key ${date} --sign-only ${key}.revocation`);
        await this.submit(`operation submit ${key}.revocation`);
      },
      admit: () => vote(`--admit ${federation}`),
      suspend: () => vote(`--suspend ${federation}`),
      reinstate: () => vote(`--reinstate ${federation}`),
      dissolve: () => administer("dissolve"),
    };
    await actions[kind]();
  }

  /** Each statement is made in a folder of its own, and has its number in its words. @param {Event} event */
  async attest({ number, key, form, says, name }) {
    const folder = `statement-${number}`;
    this.writeAlbum(folder);
    const file = form.endsWith("folder") ? "album" : name === "other" ? "other.jpg" : "album/photo.jpg";
    if (name === "other") this.write(`${folder}/${file}`, ALBUM["photo.jpg"]);

    const words = {
      nothing: "",
      caption: `--caption ${number}`,
      finding: `--predicate {"finding":"${number}"}`,
      remark: `--predicate {"remark":"${number}"}`,
      review: `--predicate {"grade":"${number}"} --type ${REVIEW_TYPE}`,
    };
    const options = `${FORMS[form]} ${words[says]} ${name === "none" ? "--no-names" : ""}`;
    const { index } = await this.submit(`attest ${folder}/${file} ${options} --key ${key}.key`);

    const signed = form === "entry" ? `${folder}/${file}` : `${folder}/${file}.jurat.json`;
    const manifest = form === "entry" ? undefined : String(this.read(signed));
    this.evidence.push({ index, receipt: String(this.read(`${signed}.jurat`)), manifest });
  }

  /** Logs a statement again under another name, which needs no key. @param {Stage["evidence"][number]} evidence */
  async copy(evidence) {
    const attestation = attestationIn(evidence.receipt);
    const body = writeEnvelope(writeVkey("copy.example", LOG, attestation.attestor.key), attestation);
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${this.url}/api/v1/attestations?wait=receipt`, { method: "POST", headers, body });
    const answer = await response.json();
    assert.ok(response.ok, JSON.stringify(answer));
    evidence.copy = answer.receipt;
  }
}
