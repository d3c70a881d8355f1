// A council of real nodes, and the program that works with it.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";

export const inProject = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

export const JURAT = process.env.JURAT_BIN ?? inProject("target/debug/jurat");

export class Council {
  folder = mkdtempSync(join(tmpdir(), "jurat-council-"));
  nodes = [];

  /** Most tests know a file by its signed name, so `attest` publishes it. */
  constructor({ publishesNames = true } = {}) {
    this.publishesNames = publishesNames;
  }

  path = (name) => join(this.folder, name);
  read = (name) => readFileSync(this.path(name));

  write(name, content) {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), content);
  }

  /** Runs the program, and returns the objects that it prints. Single quotes keep words together. */
  run(line, code = 0) {
    const words = line.match(/'[^']*'|\S+/g).map((word) => word.replaceAll("'", ""));
    if (words[0] === "attest" && this.publishesNames) words.splice(1, 0, "--names");
    const done = spawnSync(JURAT, ["--json", ...words], { cwd: this.folder, encoding: "utf8" });
    assert.equal(done.status, code, `${line}: ${done.stdout}${done.stderr}`);
    return done.stdout.trim().split("\n").map(JSON.parse);
  }

  submit = (line, code) => this.run(`${line} --node ${this.url}`, code);

  makeKey(file, name) {
    const [{ vkey }] = this.run(`keygen --name ${name} -o ${file}.key`);
    this.write(`${file}.pub`, vkey);
    return vkey;
  }

  /** Builds a page, and returns its address. */
  page(options, history = "council.json") {
    const [written] = this.run(`page --council ${history} ${options} -o verify.html`);
    this.header = written.content_security_policy;
    return pathToFileURL(this.path("verify.html")).href;
  }

  start() {
    const [{ members }] = this.run(
      "council new council --names paper,archive,university,lab --origin log.example/press --writers open",
    );
    return this.runNodes(members);
  }

  /** One node is much cheaper than four, and enough where a test doesn't depend on the members. */
  startSolo(origin = "log.example/press") {
    const [{ http }] = this.run(`init council --name paper --origin ${origin} --writers open`);
    return this.runNodes([{ http, dir: "council" }]);
  }

  async runNodes(members) {
    this.urls = members.map(({ http }) => http);
    this.url = this.urls[0];
    this.nodes = members.map(({ dir }) => spawn(JURAT, ["run", dir], { cwd: this.folder, stdio: "ignore" }));
    this.ended = Promise.all(this.nodes.map((node) => once(node, "exit")));

    for (const { http } of members) {
      while (!(await fetch(`${http}/readyz`).catch(() => null))?.ok) {
        assert.ok(this.nodes.every(({ exitCode }) => exitCode === null));
        await pause(100);
      }
    }
    this.write("council.json", await (await fetch(`${this.url}/api/v1/council`)).text());
  }

  async remove() {
    for (const node of this.nodes) node.kill("SIGKILL");
    await this.ended;
    rmSync(this.folder, { recursive: true });
  }
}
