// Both packages with several real nodes, of which one lags, lies, hangs or is gone.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { attest, fetchFederation, judge, readKey, withdrawAll } from "../js/src/index.js";
import { Log } from "../js/test/log.js";
import { freeAddress } from "../js/test/ports.js";
import { isEvidence, retold } from "./evidence.js";

const { JURAT_BIN, JURAT_PYTHON = "python3" } = process.env;
const beside = (path) => fileURLToPath(new URL(path, import.meta.url));
const get = (url, options) => fetch(url, { headers: { connection: "close" }, ...options });
const isQuestion = (path) => path.startsWith("/api/") && path !== "/api/v1/council";
const REFUSE = Symbol();
const DOWN = Symbol();

const log = new Log();
const servers = [];
const processes = [];
after(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await Promise.all(processes.map((node) => node.kill("SIGKILL") && once(node, "exit")));
  await log.remove();
});

/** Starts a server that sends each request to the node that `route` names. It may also refuse it, or never answer. */
async function front(route, change = (body) => body) {
  const server = createServer(async (request, response) => {
    const { url, method } = request;
    const node = route(url);
    if (!node) return;
    if (node === REFUSE) return response.writeHead(403, { connection: "close" }).end('{"detail":"not today"}');
    if (node === DOWN) return response.writeHead(500, { connection: "close" }).end();
    const sent = method === "POST" ? await buffer(request) : undefined;
    async function forward(path) {
      const answer = await get(node + path, { method, body: sent });
      return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) };
    }
    async function respond(path, honest) {
      const { status, body } = await honest();
      return { status, body: change(body, path) };
    }
    const { status, body } = await (isEvidence(url) ? retold(url, forward, respond) : respond(url, () => forward(url)));
    response.writeHead(status, { connection: "close" }).end(body);
  });
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

async function run(dir, http, peer) {
  const words = ["run", dir, "--http-listen", http, "--peer-listen", peer];
  const node = spawn(JURAT_BIN, words, { cwd: log.folder, stdio: "ignore" });
  processes.push(node);
  while (!(await get(`http://${http}/status`).catch(() => null))?.ok) {
    assert.equal(node.exitCode, null);
    await pause(50);
  }
  return `http://${http}`;
}

await log.start();
log.run("keygen --name desk.example -o desk.key");
log.write("council.json", log.anchor);
const key = await readKey(log.read("desk.key"));

/** Each takes an action, a file's content and the nodes, and returns an outcome, an index or a count. */
const clients = {
  async js(action, text, node) {
    const file = Buffer.from(text);
    const anchor = log.read("council.json");
    if (action === "attest") return (await attest(file, key, node, anchor)).verdict.index;
    if (action === "routine")
      return attest(file, key, node, anchor, { routine: true }).then(
        () => "signed",
        ({ check }) => check,
      );
    if (action === "withdraw") return (await withdrawAll(file, "staged", key, node, anchor)).length;
    if (action === "keys") return (await fetchFederation(text, node)).keys.length;
    return (await judge(file, [], anchor, { attestors: [key.vkey], node })).outcome;
  },
  async python(action, text, nodes) {
    const options = { cwd: log.folder, env: { ...process.env, PYTHONPATH: beside("../python/src") } };
    const words = [beside("nodes_client.py"), action, text, ...nodes];
    return JSON.parse((await promisify(execFile)(JURAT_PYTHON, words, options)).stdout);
  },
};

for (const file of ["kept", "retracted", "early"]) await clients.js("attest", file, [log.url]);
await clients.js("withdraw", "early", [log.url]);
for (const name of ["admin", "staff"]) log.run(`keygen --name ${name}.example -o ${name}.key`);
const vkeyOf = async (name) => (await readKey(log.read(`${name}.key`))).vkey;
const asAdmin = (line) => log.run(`federation ${line} --key admin.key --node ${log.url}`);
asAdmin(`register fed:paper --name Paper --admin ${await vkeyOf("admin")}`);
await log.stop();
cpSync(log.path("log"), log.path("copy"), { recursive: true, filter: (path) => !path.endsWith("socket") });
await log.start();
const copy = await run("copy", await freeAddress(), await freeAddress());
await clients.js("withdraw", "retracted", [log.url]);
asAdmin(`add-attestors ${await vkeyOf("staff")} --as fed:paper --key staff.key`);

const altering = (part, change) =>
  front(
    () => log.url,
    (body, path) => (path.includes(part) ? change(body) : body),
  );
const honest = await front(() => log.url);
const bad = {
  lagging: copy,
  gone: `http://${await freeAddress()}`,
  frozen: await front(() => null),
  stalling: await front((path) => !isQuestion(path) && log.url),
  boasting: await altering("/checkpoint", (body) => String(body).replace("\n", "\n9")),
  twoFaced: await front((path) => (isQuestion(path) ? copy : log.url)),
  refusing: await front((path) => (path.includes("wait=receipt") ? REFUSE : log.url)),
  falseProofs: await altering("/proof", () => "{}"),
  falseLists: await altering("/attestations", () => "{}"),
};

for (const [language, client] of Object.entries(clients)) {
  test(`${language}: one bad node in any position changes no answer`, async () => {
    for (const [name, url] of Object.entries(bad)) {
      const lists = [
        [url, honest, log.url],
        [honest, url, log.url],
        [honest, log.url, url],
      ];
      const outcomes = await Promise.all(lists.map((nodes) => client("judge", "retracted", nodes)));
      assert.deepEqual(outcomes, ["withdrawn", "withdrawn", "withdrawn"], name);
      // The copy has the only key of a solo log.
      if (name === "twoFaced") continue;
      await client("attest", language + name, lists[0]);
      assert.equal(await client("withdraw", language + name, lists[0]), 1, name);
      assert.equal(await clients.js("judge", language + name, [log.url]), "withdrawn", name);
    }
  });

  test(`${language}: a federation's keys come from the newest state`, async () => {
    assert.equal(await client("keys", "fed:paper", [copy]), 0);
    assert.equal(await client("keys", "fed:paper", [bad.frozen, bad.gone, copy, log.url]), 1);
  });

  test(`${language}: an older state proves bad news, but no good news`, async () => {
    assert.equal(await client("judge", "early", [bad.falseProofs, copy]), "withdrawn");
    assert.equal(await client("judge", "retracted", [bad.falseProofs, copy]), "unchecked");
  });

  test(`${language}: only the first node and the chosen one learn of the file`, async () => {
    async function placesTold(nodes) {
      const told = new Set();
      const listening = (node, place) =>
        front((path) => {
          if (isQuestion(path)) told.add(place);
          return node;
        });
      assert.equal(await client("judge", "kept", await Promise.all(nodes.map(listening))), "trusted");
      return [...told];
    }
    assert.deepEqual(await placesTold([log.url, copy, log.url]), [0]);
    assert.deepEqual(await placesTold([copy, copy, log.url, log.url]), [0, 2]);
  });
}

test("after growth, only the council confirms an entry, and its members are a writer's spares", async (context) => {
  const other = new Log();
  await other.start();
  context.after(() => other.remove());
  // The copy can then take entries before it outgrows the days of the solo log.
  for (const file of ["one", "two", "three"]) await clients.js("attest", file, [log.url]);

  const names = ["press", "court", "archive"];
  const founder = `--council ${log.url} --peer-address lab=127.0.0.1:${Number(new URL(log.url).port) + 1}`;
  const members = [log.url];
  for (const name of names) {
    const http = await freeAddress();
    const peer = await freeAddress();
    log.run(`council join ${name} --name ${name} ${founder} --http ${http} --peer ${peer}`);
    members.push(await run(name, http, peer));
  }
  const requests = names.map((name) => `${name}/${name}.change`).join(" ");
  log.run(`council sign ${requests} log`);
  log.run(`council submit ${requests} --node ${log.url}`);
  log.write("council.json", await (await get(`${log.url}/api/v1/council`)).text());

  const diverting = await front((path) => (path.includes("wait=receipt") ? copy : log.url));
  for (const [language, client] of Object.entries(clients)) {
    assert.equal(await client("attest", "kept", [log.url]), 0);
    for (const node of [copy, diverting]) {
      await client("attest", language + node, [node]);
      assert.equal(await client("judge", language + node, members), "trusted", language);
    }
    assert.equal(await client("judge", "kept", [copy]), "unchecked");
    await assert.rejects(client("attest", "misdirected", [other.url]), /nothing was sent/);

    // A member that is cut off repeats its last responses, and gets nothing logged.
    const responses = new Map();
    const cutOff = await front(
      (path) => (path.includes("wait=receipt") && responses.has("cut") ? DOWN : log.url),
      (body, path) => (responses.has("cut") ? (responses.get(path) ?? body) : responses.set(path, body) && body),
    );
    for (const _ of ["new", "repeated"]) assert.equal(await client("routine", `${language} photo`, [cutOff]), "signed");
    responses.set("cut");
    await client("withdraw", `${language} photo`, [log.url]);
    assert.equal(await client("routine", `${language} photo`, [cutOff]), "withdrawn", language);
  }
});
