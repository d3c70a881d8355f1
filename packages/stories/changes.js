// A stage whose log changes its keys during the story: a solo log gets a new key, and a council replaces a member.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { freeAddress } from "../js/test/ports.js";
import { get, sizeOf, until } from "../situations/recording.js";
import { Stage } from "./stage.js";

/** @import { Python } from "./python.js" */
/** @typedef {{ name: string, directory: string }} Member */

const ORIGIN = "log.example/lab";

export class ChangingStage extends Stage {
  /** The members of each epoch, the oldest first. @type {Member[][]} */
  epochs = [];
  /** The log's size at each change. @type {number[]} */
  changes = [];
  /** The running nodes, by directory. @type {Map<string, import("node:child_process").ChildProcess>} */
  nodes = new Map();

  /** @param {Python} python @param {boolean} isSolo */
  constructor(python, isSolo) {
    super(python);
    this.isSolo = isSolo;
  }

  get members() {
    return this.epochs.at(-1);
  }

  /** Every retired key, and in a council that of one faulty member. */
  get leaked() {
    const retired = this.epochs.flat().filter((member) => !this.members.includes(member));
    return this.isSolo ? retired : [...retired, this.members[0]];
  }

  /** @param {Member} member @param {"http" | "peer"} section */
  addressOf({ directory }, section) {
    return new RegExp(`^\\[${section}\\][^[]*^listen = "(.*)"`, "m").exec(this.read(`${directory}/node.toml`))[1];
  }

  /** @param {Member} member */
  urlOf = (member) => `http://${this.addressOf(member, "http")}`;

  /** @param {Member} member */
  launch({ directory }) {
    this.nodes.set(directory, spawn(process.env.JURAT_BIN, ["run", directory], { cwd: this.folder, stdio: "ignore" }));
  }

  /** @param {string} directory */
  async halt(directory) {
    const node = this.nodes.get(directory);
    this.nodes.delete(directory);
    if (node.kill("SIGKILL")) await once(node, "exit");
  }

  /** @param {string} line */
  async operate(line) {
    const { code, said } = await this.command(`council ${line}`);
    assert.equal(code, 0, said);
  }

  async start() {
    if (!this.isSolo) await this.operate(`new council --origin ${ORIGIN} --writers open`);
    const founders = [1, 2, 3, 4].map((number) => ({ name: `node-${number}`, directory: `council/node-${number}` }));
    this.epochs.push(this.isSolo ? [{ name: "lab", directory: "log" }] : founders);
    for (const member of this.members) this.launch(member);
    // The last founder of a council stays through all changes.
    this.url = this.urlOf(this.members.at(-1));
    await this.settle();
  }

  /** Waits until all members work, and gives the readers the newest history. */
  async settle() {
    const least = this.changes.length > 0 ? this.changes.at(-1) + 1 : 0;
    for (const url of this.members.map(this.urlOf)) {
      await until(async () => typeof (await get(`${url}/readyz`)) === "string");
      if (least > 0) await until(async () => sizeOf(await get(`${url}/checkpoint?certified`)) >= least);
    }
    this.anchor = await get(`${this.url}/api/v1/council`);
    this.write("council.json", this.anchor);
  }

  /** Replaces the oldest member. */
  async change() {
    const [leaver, ...stayers] = this.members;
    const directory = `successor-${this.epochs.length}`;
    const newcomer = { name: this.isSolo ? leaver.name : directory, directory };
    const words = [
      `replace ${directory} --name ${newcomer.name} --member ${leaver.name} --council ${this.url}`,
      `--http ${await freeAddress()} --peer ${await freeAddress()}`,
      ...(this.isSolo
        ? [`--from ${leaver.directory}`]
        : this.members.map((member) => `--peer-address ${member.name}=${this.addressOf(member, "peer")}`)),
    ];
    await this.operate(words.join(" "));
    this.launch(newcomer);

    const request = `${directory}/${newcomer.name}.change`;
    for (const signer of this.isSolo ? [leaver] : stayers) await this.operate(`sign ${request} ${signer.directory}`);
    await this.operate(`submit ${request} --node ${this.url} --yes`);
    this.changes.push(JSON.parse(await get(`${this.url}/api/v1/council`)).epochs.at(-1).after_size);
    this.epochs.push([...stayers, newcomer]);
    if (this.isSolo) this.url = this.urlOf(newcomer);
    await this.settle();
    await this.halt(leaver.directory);
  }

  async remove() {
    for (const directory of [...this.nodes.keys()]) await this.halt(directory);
    rmSync(this.folder, { recursive: true });
  }
}
