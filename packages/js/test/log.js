// A real node for the tests, and a proxy that lies on its behalf.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { EVIDENCE, isEvidence, retold } from "../../stories/evidence.js";
import { StillTrusted, withdrawAll } from "../src/index.js";

const { JURAT_BIN, JURAT_NO_SKIPPING } = process.env;
export const skip = !JURAT_BIN && !JURAT_NO_SKIPPING && "JURAT_BIN names no program";

/** While `run` blocks, the node may close an idle connection unnoticed, so none is kept. */
const get = (url) => fetch(url, { headers: { connection: "close" } });

/** Like `withdrawAll`, for a writer who knows that colleagues may still vouch for the file. */
export const withdrawOwn = (...call) =>
  withdrawAll(...call).catch((error) => (error instanceof StillTrusted ? error.withdrawals : Promise.reject(error)));

export class Log {
  constructor(writers = "--writers open") {
    this.folder = mkdtempSync(join(tmpdir(), "jurat-"));
    this.url = this.run(`init log --name lab --origin log.example/lab ${writers}`).http;
  }

  path = (name) => join(this.folder, name);
  read = (name) => readFileSync(this.path(name));
  write = (name, content) => writeFileSync(this.path(name), content, { mode: 0o600 });

  /** Runs the program, and returns the first object that it prints. */
  run(line, code = 0) {
    const done = spawnSync(JURAT_BIN, ["--json", ...line.split(" ")], { cwd: this.folder, encoding: "utf8" });
    assert.equal(done.status, code, `${line}: ${done.stdout}${done.stderr}`);
    return JSON.parse(done.stdout.split("\n")[0]);
  }

  async start(directory = "log", ...options) {
    this.node = spawn(JURAT_BIN, ["run", directory, ...options], { cwd: this.folder, stdio: "ignore" });
    this.ended = once(this.node, "exit");
    while (!(await get(`${this.url}/readyz`).catch(() => null))?.ok) {
      assert.equal(this.node.exitCode, null);
      await pause(50);
    }
    this.anchor = await (await get(`${this.url}/api/v1/council`)).text();
  }

  /** Forms a team that erases entries in turn, and returns the decisions. */
  async erase(indexes) {
    const ask = (line) => this.run(`${line} --as fed:lab --key log --node ${this.url}`);
    ask("federation configure --min-teams 1");
    ask(`federation add-team board --member ${this.run("keygen --name board -o board.key").vkey} --key board.key`);
    const decisions = [];
    for (const index of indexes) {
      decisions.push(
        ask(`proposal create --erase ${index} --description order --team board --key board.key`).index + 1,
      );
      while (!(await (await get(`${this.url}/api/v1/redactions`)).text()).includes(`decision ${decisions.at(-1)}`))
        await pause(50);
    }
    return decisions;
  }

  /** Hands the log over to a node with a new key, which stops again. Returns the history. */
  async changeKey() {
    this.run(`council replace next --member lab --name lab --from log --key log --council ${this.url}`);
    const next = spawn(JURAT_BIN, ["run", "next"], { cwd: this.folder, stdio: "ignore" });
    const ended = once(next, "exit");
    try {
      this.run("council sign next/lab.change log");
      this.run(`council submit next/lab.change --node ${this.url}`);
      this.run(`council show ${this.url} --keep changed.json`);
      return this.read("changed.json");
    } finally {
      next.kill("SIGKILL");
      await ended;
    }
  }

  async stop() {
    this.node.kill("SIGKILL");
    await this.ended;
  }

  async remove() {
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }

  /**
   * Returns the URL of a proxy that changes the answers to some paths: into another body, a status, or a whole response.
   * A response with `isReset` resets the connection.
   * It changes each part of the evidence by its own path, unless `paths` matches the evidence route itself.
   */
  async proxy(test, paths, change) {
    const server = createServer(async (request, response) => {
      const { method, url, headers } = request;
      const sent = method === "POST" ? await buffer(request) : undefined;
      const forward = async (route) => {
        const type = sent && { "content-type": headers["content-type"] };
        const answer = await fetch(this.url + route, { method, headers: type, body: sent });
        return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) };
      };
      async function respond(route, honest) {
        const answer = await honest();
        const changed = paths.test(route) ? change(answer.body, { method, url: route, headers }) : answer.body;
        if (typeof changed === "number") return { status: changed };
        return changed?.headers || changed?.isReset ? changed : { ...answer, body: changed };
      }
      const isSplit = isEvidence(url) && !paths.test(EVIDENCE);
      const told = await (isSplit ? retold(url, forward, respond) : respond(url, () => forward(url)));
      if (told.isReset) response.socket.resetAndDestroy();
      else response.writeHead(told.status, told.headers).end(told.body);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    test.after(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${server.address().port}`;
  }
}
