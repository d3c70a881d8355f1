// Plays a story's events at a real log of one member, and keeps the evidence that it gives.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { basename } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { utf8 } from "../js/src/bytes.js";
import { parseCheckpoint } from "../js/src/checkpoint.js";
import { attest, digest, generateKey, verify } from "../js/src/index.js";
import { readReceipt } from "../js/src/receipt.js";
import { withdrawalSubject, writeEnvelope } from "../js/src/statement.js";
import { LOG, writeVkey } from "../js/src/vkey.js";
import { WITHDRAWAL_TYPE } from "../js/src/withdrawal.js";
import { Log, withdrawOwn } from "../js/test/log.js";
import { draw, png } from "../page/test/drawing.js";
import { attestationIn, get, until } from "../situations/recording.js";

/** @import { Event } from "./model.js" */
/** @import { Python } from "./python.js" */

export const REVIEW_TYPE = "urn:example:review";
export const ALBUM = ["photo.png", "notes.txt"];
export const PATHS = {
  album: "album",
  photo: "album/photo.png",
  small: "small.png",
  tiny: "tiny.png",
  next: "next.png",
};
export const PICTURES = {
  photo: png(draw(1, 192, 128)),
  small: png(draw(1, 168, 112)),
  tiny: png(draw(1, 144, 96)),
  next: png(draw(1, 180, 120)),
};

/** The model's name for each digest. @type {Record<string, string>} */
export const SIZES = {};
for (const [size, content] of Object.entries(PICTURES)) SIZES[await digest(content)] = size;

/** The time by which a batch may be dated ahead of the members' clocks. */
const SKEW_MS = 30_000;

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
  /** Counts descriptions, since a repeated one would be no new entry. */
  texts = 0;
  /** The number of the present event, as the model counts. */
  at = 0;
  /** The event that logged each index, and the date that its receipt proves. @type {Map<number, { at: number, date?: string }>} */
  entries = new Map();

  /** @param {Python} python */
  constructor(python) {
    super();
    this.python = python;
  }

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
    return objects;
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

  /** Writes the album and the other sizes into a new folder. @param {string} folder */
  writeAlbum(folder) {
    mkdirSync(this.path(`${folder}/album`), { recursive: true });
    this.write(`${folder}/album/notes.txt`, "its notes");
    for (const [size, content] of Object.entries(PICTURES)) this.write(`${folder}/${PATHS[size]}`, content);
  }

  /**
   * A receipt proves the next full second. So a date just after that lies between all earlier and all later receipts.
   * @param {boolean} isLate Whether the chapter's batches must prove that they came after its date.
   */
  async beginChapter(isLate = false) {
    const delay = isLate ? SKEW_MS : 0;
    const date = this.dates.length === 0 ? Date.now() - 1000 - delay : 1000 * Math.floor(Date.now() / 1000) + 1001;
    while (Date.now() <= date + delay) await pause(20);
    this.dates.push(new Date(date).toISOString());
  }

  /** Counts the chapters that began at least the allowed skew before a receipt's batch. @param {string} receipt */
  chaptersPast(receipt) {
    const { time } = parseCheckpoint(readReceipt(utf8(receipt)).note.text).batch;
    return this.dates.filter((date) => Date.parse(date) + SKEW_MS <= time).length;
  }

  /** @param {Event} event */
  async play(event) {
    const { kind, key, federation, successor, since, reason } = event;
    this.at += 1;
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
        const [{ index }] = await vote(`--erase ${evidence.index}`);
        await until(async () => (await get(`${this.url}/api/v1/redactions`)).includes(`decision ${index + 1}"`));
      },
      // The command would refuse to send a stranger's withdrawal, but the log takes it.
      withdraw: async () => {
        const sha256 = withdrawalSubject(attestationIn(evidence.receipt));
        const options = { type: WITHDRAWAL_TYPE, predicate: { reason } };
        await this.note((await attest({ sha256 }, this.keys[key], this.url, this.anchor, options)).receipt);
      },
      retract: () => this.retract(event),
      skip: () => this.skip(event),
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
      retire: () => administer(`retire-key ${key}.pub`),
      report: () => administer(`revoke-key ${key}.pub ${date} --${event.withSuccessors ? "with" : "keep"}-successors`),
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

  /** Each writer works in a new folder, and so knows only what the log says. */
  newFolder() {
    const folder = `writer-${this.at}`;
    this.writeAlbum(folder);
    return folder;
  }

  /** Records the entry of a new receipt, and returns its index. @param {string} receipt */
  async note(receipt) {
    const [{ sha256 }] = attestationIn(receipt).statement.subjects;
    const { index, no_later_than: date } = await verify({ sha256 }, receipt, this.anchor);
    assert.ok(!this.entries.has(index), "the entry is new");
    this.entries.set(index, { at: this.at, date });
    return index;
  }

  /** @param {Event} event */
  async attest(event) {
    const { receipt, manifest } =
      event.writer === "command"
        ? await this.attestByCommand(event)
        : { receipt: await this.attestByPackage(event, { caption: `${event.words}`, vouchAgain: true }) };
    const sizes = attestationIn(receipt).statement.subjects.map(({ sha256 }) => SIZES[sha256]);
    if (!manifest) assert.deepEqual([...new Set(sizes)], event.files);
    this.evidence.push({ index: await this.note(receipt), receipt, manifest });
  }

  /** @param {Event} event */
  async attestByCommand({ words, key, task, form, says, name, file, files }) {
    const folder = this.newFolder();
    const path = `${folder}/${form.endsWith("folder") ? "album" : name === "other" ? "other.png" : PATHS[file]}`;
    if (name === "other") this.write(path, PICTURES[file]);

    const renditions = files.slice(1).map((size) => `--rendition ${folder}/${PATHS[size]}`);
    const targets = {
      publish: `${path} ${this.photoFlags()} ${renditions.join(" ")}`,
      archive: `-r ${folder}/album ${this.photoFlags()}`,
    };
    const predicates = {
      nothing: "",
      caption: `--caption ${words}`,
      finding: `--finding ${words}`,
      remark: `--predicate {"remark":"${words}"}`,
      review: `--predicate {"grade":"${words}"} --type ${REVIEW_TYPE}`,
    };
    const options = `${FORMS[form]} ${name === "none" ? "--no-names" : "--names"} --key ${key}.key`;
    if (says === "finding" && form !== "entry") {
      await this.attestFindingInManifest(path, words, options, key);
    } else {
      const again = task === "archive" || says === "finding" ? "" : "--vouch-again";
      await this.submit(`attest ${targets[task] ?? path} ${predicates[says]} ${options} ${again}`);
    }

    const signed = form === "entry" ? path : `${path}.jurat.json`;
    const manifest = form === "entry" ? undefined : String(this.read(signed));
    return { receipt: String(this.read(`${signed}.jurat`)), manifest };
  }

  /** The command writes no such manifest, but readers may meet one. */
  async attestFindingInManifest(path, words, options, key) {
    await this.command(`attest ${path} --caption ${words} ${options} --print-dsse`);
    const manifest = `${path}.jurat.json`;
    this.write(manifest, String(this.read(manifest)).replace('"caption"', '"finding"'));
    await this.submit(`attest ${manifest} --type urn:jurat:manifest:v1 --no-names --public --key ${key}.key`);
  }

  /** A new address makes a new statement, even without words. */
  photoFlags = () => `--photo --url https://images.example/${this.at}`;

  /** Returns the receipt, or null if the package skips the file. @param {Event} event @param {object} options */
  async attestByPackage({ writer, key, file = "photo" }, options) {
    if (writer === "Python") return this.python.call("attest", { ...this.forPython(key, file), options });
    const content = new File([PICTURES[file]], basename(PATHS[file]));
    return attest(content, this.keys[key], this.url, this.anchor, options).then(
      ({ receipt }) => receipt,
      (error) => (error.check === "withdrawn" ? null : Promise.reject(error)),
    );
  }

  /** @param {string} key @param {string} file */
  forPython(key, file) {
    const path = this.path(`${this.newFolder()}/${PATHS[file]}`);
    return { path, key: this.path(`${key}.key`), node: this.url, anchor: this.anchor };
  }

  /** Makes a routine run that must leave the original out. @param {Event} event */
  async skip(event) {
    if (event.writer !== "command") return assert.equal(await this.attestByPackage(event, { routine: true }), null);
    const folder = this.newFolder();
    await this.submit(`attest -r ${folder}/album ${this.photoFlags()} --key ${event.key}.key`);
    assert.ok(!existsSync(this.path(`${folder}/${PATHS.photo}.jurat`)), "the run skips the withdrawn photo");
  }

  /** Withdraws a file, and checks what the writer is told. @param {Event} event */
  async retract({ writer, key, file, reason, taken, left }) {
    const writers = {
      command: async () => {
        const line = `withdraw ${this.newFolder()}/${PATHS[file]} --reason ${reason} --key ${key}.key`;
        const { code, objects, said } = await this.command(`${line} --node ${this.url}`);
        assert.ok(code === 0 || (code === 1 && left.length > 0), said);
        return objects;
      },
      Python: () => this.python.call("retract", { ...this.forPython(key, file), reason }),
      JavaScript: async () => {
        const rows = await withdrawOwn(PICTURES[file], reason, this.keys[key], this.url, this.anchor);
        return rows.map(({ verdict, still_standing }) => ({ index: verdict.index, still_standing }));
      },
    };
    const rows = await writers[writer]();
    const added = rows.filter(({ index }) => !this.entries.has(index));
    for (const { index } of added) this.entries.set(index, { at: this.at });
    assert.equal(added.length, taken.length, JSON.stringify(rows));

    const named = rows.flatMap((row) => row.still_standing).map(({ index }) => index);
    assert.deepEqual(new Set(named), new Set(left.map((number) => this.evidence[number].index)));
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
    await this.note(answer.receipt);
  }
}
