// Calls the Python package.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** @param {string} path */
const beside = (path) => fileURLToPath(new URL(path, import.meta.url));

/** One process answers for the Python package, since starting it takes longer than a question. */
export class Python {
  /** @type {{ done: (answer: any) => void, fail: (error: Error) => void }[]} */
  waiting = [];

  constructor() {
    const env = { ...process.env, PYTHONPATH: beside("../python/src") };
    const stdio = ["pipe", "pipe", "inherit"];
    this.process = spawn(process.env.JURAT_PYTHON ?? "python3", [beside("client.py")], { env, stdio });
    createInterface(this.process.stdout).on("line", (line) => this.waiting.shift().done(JSON.parse(line)));
    this.process.on("exit", (code) => {
      const error = new Error("Python has failed; JURAT_PYTHON names another");
      for (const { fail } of this.waiting) fail(error);
      assert.equal(code, 0, error);
    });
  }

  /** @param {string} name A function of client.py. @param {object} parameters */
  call(name, parameters) {
    assert.equal(this.process.exitCode, null);
    this.process.stdin.write(`${JSON.stringify([name, parameters])}\n`);
    return new Promise((done, fail) => this.waiting.push({ done, fail }));
  }

  stop = () => this.process.stdin.end();
}
