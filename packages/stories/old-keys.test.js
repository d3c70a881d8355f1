// The command and both packages against the keys of an ended epoch. A real council of four replaces a member. The
// adversary holds that member's keys and those of present members, and speaks through a relay.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { attest, judge, Memory, readKey, verify, verifyProof, withMemory } from "../js/src/index.js";
import { leafHash, parseAttestation } from "../js/src/statement.js";
import { freeAddress } from "../js/test/ports.js";
import { isEvidence, retold } from "./evidence.js";
import { laterReceipt } from "./liar.js";
import { signedNote } from "./node-keys.js";
import { outcomesInPage } from "./packed-page.js";

const { JURAT_BIN, JURAT_PYTHON = "python3" } = process.env;
const ORIGIN = "log.example/council";
const FOUNDERS = ["node-1", "node-2", "node-3", "node-4"];
const [RETIRED, FAULTY, HONEST] = FOUNDERS;
const LONG_AGO = 1_500_000_000;
const BATCH_TIME = /(?<=^jurat\.batch \d+ \d+ )\d+$/m;

const beside = (path) => fileURLToPath(new URL(path, import.meta.url));
const get = (url, options) => fetch(url, { headers: { connection: "close" }, ...options });
const folder = mkdtempSync(join(tmpdir(), "jurat-"));
const read = (name) => readFileSync(join(folder, name));
const write = (name, content) => writeFileSync(join(folder, name), content);
const now = () => Math.floor(Date.now() / 1000);

const servers = [];
const processes = [];
after(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await Promise.all(processes.map((node) => node.kill("SIGKILL") && once(node, "exit")));
  rmSync(folder, { recursive: true });
});

/** Runs the command, by default as a new user, without blocking the relays, whatever its exit code. */
function command(line, home = mkdtempSync(join(folder, "home-"))) {
  const env = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home };
  return promisify(execFile)(JURAT_BIN, line.split(" "), { cwd: folder, env }).then(
    (done) => ({ ...done, code: 0 }),
    (failed) => failed,
  );
}

async function run(line) {
  const { code, stdout, stderr } = await command(line);
  assert.equal(code, 0, `${line}: ${stdout}${stderr}`);
  return stdout;
}

const jsonOf = async (line) => JSON.parse((await command(`--json ${line}`)).stdout.split("\n")[0]);

async function until(condition) {
  while (!(await condition().catch(() => false))) {
    for (const node of processes.slice(1)) assert.equal(node.exitCode, null);
    await pause(50);
  }
}

/** Returns the URL of a server that answers each request with `respond(path, body)`, and each part of the evidence. */
async function relay(respond) {
  const server = createServer(async (request, response) => {
    const { url, method } = request;
    const sent = method === "POST" ? await buffer(request) : undefined;
    const { status, body } = await (isEvidence(url)
      ? retold(url, forward, (path) => respond(path))
      : respond(url, sent));
    response.writeHead(status, { connection: "close" }).end(body);
  });
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

await run(`council new council --origin ${ORIGIN} --writers open`);
await run("keygen --name desk.example -o desk.key");
const key = await readKey(read("desk.key"));

/** Returns a founder's address for `http` or for its `peer` links. */
const addressOf = (name, section) =>
  new RegExp(`^\\[${section}\\][^[]*^listen = "(.*)"`, "m").exec(read(`council/${name}/node.toml`))[1];
const honest = `http://${addressOf(HONEST, "http")}`;

async function forward(path, body) {
  const answer = await get(honest + path, { method: body ? "POST" : "GET", body });
  return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) };
}

function start(name) {
  processes.push(spawn(JURAT_BIN, ["run", `council/${name}`], { cwd: folder, stdio: "ignore" }));
}

/** Returns a checkpoint's note with one cosignature for each founder in `dates`, in seconds. */
function noteOf(text, dates) {
  const keyOf = (name) => read(`council/${name}/node.key`);
  const cosigners = Object.entries(dates).map(([name, seconds]) => ({ name, key: keyOf(name), seconds }));
  return signedNote(text, keyOf(FAULTY), cosigners);
}

/** Replaces the signatures of the note with which a receipt, a proof or a checkpoint ends. */
function redated(document, dates) {
  const start = document.search(new RegExp(`^${ORIGIN}\n`, "m"));
  if (start < 0) return document;
  return document.slice(0, start) + noteOf(document.slice(start, document.indexOf("\n\n", start) + 1), dates);
}

/** Gives a receipt's batch an early time, which spoils its signatures. */
const fromLongAgo = (receipt) => receipt.replace(BATCH_TIME, `${LONG_AGO}000`);

/** Returns a relay that gives other dates to all checkpoints in the responses of `respond`. */
const redating = (respond, dates) =>
  relay(async (path, submitted) => {
    const { status, body } = await respond(path, submitted);
    if (status === 200 && path.startsWith("/checkpoint")) return { status, body: redated(String(body), dates) };
    if (status !== 200 || !path.startsWith("/api/v1/subjects/")) return { status, body };
    const change = (_, value) => (typeof value === "string" ? redated(value, dates) : value);
    return { status, body: JSON.stringify(JSON.parse(body), change) };
  });

FOUNDERS.forEach(start);
for (const name of FOUNDERS) await until(async () => (await get(`http://${addressOf(name, "http")}/readyz`)).ok);
const learnHistory = async () => write("council.json", (await forward("/api/v1/council")).body);
await learnHistory();
write("founders.json", read("council.json"));
const sizeAtChange = () => JSON.parse(read("council.json")).epochs[0].after_size;

/** Shows the log as it was at the change, which is how earlier releases leave it. */
async function atChange(path, body) {
  const size = `size=${sizeAtChange()}`;
  if (path.endsWith("/proof")) return forward(`${path}?${size}`);
  if (!path.startsWith("/checkpoint")) return forward(path, body);
  const { proof } = JSON.parse((await forward(`/api/v1/subjects/${"0".repeat(64)}/proof?${size}`)).body);
  return { status: 200, body: proof.slice(proof.indexOf("\n\n") + 2) };
}

/** Returns the outcome, the current caption, and whether a correction is void on the word of former members. */
function markIn({ outcome, account }) {
  const [{ current, doubtful_correction }] = account.authors;
  return [outcome, current?.caption, doubtful_correction?.dated_by.former_members ?? false];
}

/**
 * Each client reports on a receipt's date and its backers, a file's standing or correction, a saved proof, or a new attestation.
 * `remembering` asks one node after the other, with one memory, and each time with the founders' history.
 */
const clients = {
  command: {
    date: async (file, receipt) =>
      (await jsonOf(`verify ${file} --receipt ${receipt} --council council.json`)).no_later_than,
    async backers(file, node) {
      const source = node ? `--node ${node}` : "--offline";
      const { no_later_than, dated_by } = await jsonOf(`verify ${file} --any-signer --council council.json ${source}`);
      return [no_later_than, dated_by.former_members ?? false];
    },
    async judge(file, nodes) {
      const line = `verify ${file} --strict --attestor ${key.vkey} --council council.json --node ${nodes}`;
      const { outcome, doubt } = await jsonOf(line);
      return doubt ?? outcome;
    },
    async remembering(file, nodes) {
      const home = mkdtempSync(join(folder, "home-"));
      await command(`use ${honest}`, home);
      const results = [];
      for (const node of nodes.split(",")) {
        write("own.json", read("founders.json"));
        const line = `--json verify ${file} --strict --attestor ${key.vkey} --council own.json --node ${node}`;
        const { outcome, doubt } = JSON.parse((await command(line, home)).stdout.split("\n")[0]);
        results.push(doubt ?? outcome);
      }
      return results;
    },
    async correction(file, node, vkey) {
      return markIn(await jsonOf(`verify ${file} --attestor ${vkey} --council council.json --node ${node}`));
    },
    async proof(file, proof) {
      const { as_of, dated_by } = await jsonOf(`verify ${file} --proof ${proof} --council council.json`);
      return [as_of, dated_by.former_members ?? false];
    },
    async attest(file, node) {
      const done = await command(`--json attest ${file} --key desk.key --council council.json --node ${node}`);
      return done.code === 0 ? JSON.parse(done.stdout).index : done.stdout + done.stderr;
    },
  },
  js: {
    date: async (file, receipt) => (await verify(read(file), read(receipt), read("council.json"))).no_later_than,
    async backers(file, node) {
      const verdict = await verify(read(file), read(`${file}.jurat`), read("council.json"), node ? { node } : {});
      return [verdict.no_later_than, verdict.dated_by.former_members ?? false];
    },
    async judge(file, nodes) {
      const options = { attestors: [key.vkey], node: nodes.split(",") };
      const { outcome, doubt } = await judge(
        read(file),
        [{ receipt: read(`${file}.jurat`) }],
        read("council.json"),
        options,
      );
      return doubt ?? outcome;
    },
    async remembering(file, nodes) {
      const anchor = withMemory(read("founders.json"), new Memory());
      const evidence = [{ receipt: read(`${file}.jurat`) }];
      const results = [];
      for (const node of nodes.split(",")) {
        const { outcome, doubt } = await judge(read(file), evidence, anchor, { attestors: [key.vkey], node });
        results.push(doubt ?? outcome);
      }
      return results;
    },
    correction: async (file, node, vkey) =>
      markIn(await judge(read(file), [], read("council.json"), { attestors: [vkey], node })),
    async proof(file, proof) {
      const { as_of, dated_by } = await verifyProof(read(file), read(proof), read("council.json"));
      return [as_of, dated_by.former_members ?? false];
    },
    attest: (file, node) =>
      attest(read(file), key, node, read("council.json")).then(
        ({ verdict }) => verdict.index,
        ({ message }) => message,
      ),
  },
  python: {},
};
for (const action of Object.keys(clients.js)) {
  clients.python[action] = async (...words) => {
    const options = { cwd: folder, env: { ...process.env, PYTHONPATH: beside("../python/src") } };
    const line = [beside("old_keys_client.py"), action, ...words];
    return JSON.parse((await promisify(execFile)(JURAT_PYTHON, line, options)).stdout);
  };
}

async function assertAll(action, words, expected) {
  for (const [name, client] of Object.entries(clients))
    assert.deepEqual(await client[action](...words), expected, name);
}

/** Gives each submission a receipt in a log of one entry, which a whole quorum of the founders has signed. */
const forger = await relay(async (path, envelope) => {
  const answer = await forward(path, envelope);
  if (!envelope || answer.status >= 300) return answer;
  const genuine = JSON.parse(answer.body);
  const [head, extra] = genuine.receipt.split("\n");
  const root = Buffer.from(leafHash(parseAttestation(Buffer.from(extra.slice("extra ".length), "base64"))));
  const stamp = `jurat.batch 0 1 ${Date.parse(genuine.batch_time)}\njurat.registry ${Buffer.alloc(32).toString("base64")}\n`;
  const dates = { [RETIRED]: now(), [FAULTY]: now(), [HONEST]: now() };
  const note = noteOf(`${ORIGIN}\n1\n${root.toString("base64")}\n${stamp}`, dates);
  const receipt = `${head}\n${extra}\nindex 0\n\n${note}`;
  return { status: answer.status, body: JSON.stringify({ ...genuine, index: 0, log_size: 1, receipt }) };
});

async function attestThroughForger(name, round) {
  const file = `${round}-${name}.txt`;
  write(file, file);
  return clients[name].attest(file, forger);
}

/** Repeats the responses from before the change. */
const recorded = new Map();
async function replay(path) {
  if (!recorded.has(path)) recorded.set(path, await forward(path));
  // The evidence has only proofs with a size, but a reader that waits for a newer checkpoint may ask without one.
  if (path.includes("/proof?")) await replay(path.split("?")[0]);
  return recorded.get(path);
}

write("photo.txt", "a photo");
await clients.command.attest("photo.txt", honest);
const genuineDate = await clients.command.date("photo.txt", "photo.txt.jurat");
let savedAsOf;
let editor;
const asAdmin = `--as fed:${HONEST} --key council/${HONEST} --node ${honest}`;

test("until the council changes, its quorum is believed", async () => {
  for (const name of Object.keys(clients)) assert.equal(await attestThroughForger(name, "before"), 0, name);
  editor = (await run("keygen --name editor.example -o editor.key")).trim();
  write("corrected.txt", "a corrected photo");
  for (const caption of ["wrong", "right"]) {
    await run(`attest corrected.txt --caption ${caption} -o ${caption}.jurat --key editor.key --node ${honest}`);
  }
  write("early.txt", "from the first epoch");
  await clients.command.attest("early.txt", honest);
  await assertAll("judge", ["photo.txt", await relay(replay)], "trusted");
  // Verdicts read the certified checkpoint, but `log entry` and `find --prove` read this one.
  await replay("/checkpoint");

  await run(`find photo.txt --prove -o photo.proof --council council.json --node ${honest}`);
  await run(`pack photo.txt -o photo.zip --council council.json --node ${honest}`);
  [savedAsOf] = await clients.command.proof("photo.txt", "photo.proof");
  await assertAll("proof", ["photo.txt", "photo.proof"], [savedAsOf, false]);
});

/** Returns the outcome of the pack's file with its time, and whether the pack's time is the word of former members. */
async function readPack() {
  const printed = await run(`--json verify --pack photo.zip --strict --attestor ${key.vkey} --council council.json`);
  const lines = printed.trim().split("\n").map(JSON.parse);
  const { outcome, as_of } = lines.find((line) => line.outcome);
  return { outcome, as_of, isFormer: lines.find((line) => line.pack).pack.dated_by.former_members };
}

test("a change is followed by one entry, and saved evidence keeps its dates", async () => {
  const packed = await readPack();
  const peers = FOUNDERS.map((name) => `--peer-address ${name}=${addressOf(name, "peer")}`).join(" ");
  const own = `--http ${await freeAddress()} --peer ${await freeAddress()}`;
  await run(`council replace council/node-5 --name node-5 --member ${RETIRED} --council ${honest} ${own} ${peers}`);
  for (const name of FOUNDERS.slice(1)) await run(`council sign council/node-5/node-5.change council/${name}`);
  start("node-5");
  await run(`council submit council/node-5/node-5.change --node ${honest} --yes`);
  await learnHistory();
  const size = async () => Number(String((await forward("/checkpoint?certified")).body).split("\n")[1]);
  await until(async () => (await size()) === sizeAtChange() + 1);

  await assertAll("judge", ["photo.txt", honest], "trusted");
  await assertAll("date", ["photo.txt", "photo.txt.jurat"], genuineDate);
  await assertAll("proof", ["photo.txt", "photo.proof"], [savedAsOf, true]);
  assert.deepEqual(packed, { outcome: "trusted", as_of: savedAsOf, isFormer: undefined });
  assert.deepEqual(await readPack(), { ...packed, isFormer: true });
  assert.match(await run("verify --pack photo.zip --any-signer --council council.json"), /dated by +former members/);
});

test("at the change, f + 1 present members make a checkpoint fresh, and a retired key doesn't help", async () => {
  const yesterday = now() - 86_400;
  const judgeBy = async (dates) => ["photo.txt", await redating(atChange, dates)];
  await assertAll("judge", await judgeBy({ [RETIRED]: yesterday, [FAULTY]: now(), [HONEST]: now() }), "trusted");
  await assertAll("judge", await judgeBy({ [RETIRED]: now(), [FAULTY]: now(), [HONEST]: yesterday }), "stale");
  await assertAll("judge", await judgeBy({ [RETIRED]: now(), [FAULTY]: now(), [HONEST]: 0 }), "stale");
});

test("a node that is a moment behind the change is waited for", async () => {
  for (const [name, client] of Object.entries(clients)) {
    let isBehind = true;
    const lagging = await relay((path) => {
      const showsCheckpoint = path.startsWith("/checkpoint") || path.endsWith("/proof");
      if (!showsCheckpoint || !isBehind) return forward(path);
      isBehind = false;
      return replay(path);
    });
    assert.equal(await client.judge("photo.txt", lagging), "trusted", name);
  }
});

test("no number of keys makes a checkpoint from before the change fresh", async () => {
  await run(`withdraw photo.txt --reason staged --key desk.key --node ${honest}`);
  const liar = await redating(replay, Object.fromEntries(FOUNDERS.map((name) => [name, now()])));
  await assertAll("judge", ["photo.txt", liar], "stale");
  await assertAll("judge", ["photo.txt", `${liar},${honest}`], "withdrawn");

  const { stderr } = await command(`log entry 0 --council council.json --log ${liar}`);
  assert.match(stderr, /only an earlier council vouches/);
  const proof = await command(`find photo.txt --prove -o later.proof --council council.json --node ${liar}`);
  assert.match(proof.stderr, /the proof is stale/);
});

test("f + 1 keys date a genuine receipt no earlier than its batch allows", async () => {
  const genuine = String(read("photo.txt.jurat"));
  write("backdated.jurat", redated(genuine, { [RETIRED]: 1_500_000_000, [FAULTY]: 1_500_000_000, [HONEST]: now() }));
  const batchSeconds = Math.floor(Number(/^jurat\.batch \d+ \d+ (\d+)$/m.exec(genuine)[1]) / 1000);
  const earliest = new Date((batchSeconds - 30) * 1000).toISOString().replace(".000", "");
  await assertAll("date", ["photo.txt", "backdated.jurat"], earliest);
});

test("a date that only former members give is marked, and replaced if a node proves it wrong", async () => {
  write("dated.txt", read("early.txt"));
  const genuine = String(read("early.txt.jurat"));
  const date = await clients.command.date("early.txt", "early.txt.jurat");
  await assertAll("backers", ["early.txt", ""], [date, false]);

  // The node's own receipt is later, which proves nothing.
  const seconds = Date.parse(date) / 1000 - 10;
  write("dated.txt.jurat", redated(genuine, { [RETIRED]: seconds, [FAULTY]: seconds, [HONEST]: 0 }));
  const possible = await clients.command.date("dated.txt", "dated.txt.jurat");
  for (const node of ["", honest]) await assertAll("backers", ["dated.txt", node], [possible, true]);

  write("dated.txt.jurat", redated(fromLongAgo(genuine), { [RETIRED]: LONG_AGO, [FAULTY]: LONG_AGO, [HONEST]: 0 }));
  await assertAll("backers", ["dated.txt", ""], ["2017-07-14T02:40:01Z", true]);
  const offline = await run("verify dated.txt --any-signer --council council.json --offline");
  assert.equal(offline.match(/dated by +former members/g).length, 1);
  const corrected = await clients.command.backers("dated.txt", honest);
  assert.ok(Date.parse(corrected[0]) > seconds * 1000 && !corrected[1], String(corrected));
  await assertAll("backers", ["dated.txt", honest], corrected);
  assert.doesNotMatch(await run(`verify dated.txt --any-signer --council council.json --node ${honest}`), /2017-/);
});

test("a reader who pins one node is offered the members whose URLs are known", async () => {
  const offered = async (places) => /jurat use (.*)/.exec((await command(`use ${places}`)).stderr)?.[1].split(" ");
  const newcomer = JSON.parse(read("council.json")).epochs[0].joined.http;
  assert.deepEqual(await offered(honest), [honest, newcomer]);
  assert.equal(await offered(`${honest} ${newcomer}`), undefined);
  assert.ok((await offered(`council/${HONEST}`)).includes(`http://${addressOf(FAULTY, "http")}`));
});

test("a pack proves an ended epoch's entry under its own checkpoint, or leaves the file unchecked", async () => {
  await run(`pack early.txt -o early.zip --council council.json --node ${honest}`);
  await promisify(execFile)(JURAT_PYTHON, ["-m", "zipfile", "-e", "early.zip", "."], { cwd: folder });
  const info = String(read("early/bag-info.txt"));
  async function codeWith(text) {
    write("early/bag-info.txt", text);
    return (await command(`verify --pack early --attestor ${key.vkey} --council council.json`)).code;
  }
  // An archive may add a list of its own.
  write("early/manifest-sha512.txt", "");
  assert.equal(await codeWith(info), 0);
  assert.equal(await codeWith(info.replace(/^Jurat-Inclusion: .*\n/gm, "")), 3);
  assert.equal(await codeWith(info.replace(/(?<=^Jurat-Inclusion: \d+:).{8}/m, "AAAAAAAA")), 1);
});

test("a memory of the present council makes a node stale that hides the change", async () => {
  const dates = { [RETIRED]: now(), [FAULTY]: now(), [HONEST]: now() };
  const liar = await redating(async (path) => {
    if (path === "/api/v1/council") return { status: 200, body: read("founders.json") };
    const { status, body } = await forward(path);
    const hasCheckpoint = path.startsWith("/checkpoint") || path.startsWith("/api/v1/subjects/");
    return { status, body: hasCheckpoint ? String(body).replaceAll("jurat.batch 1 ", "jurat.batch 0 ") : body };
  }, dates);
  await assertAll("remembering", ["early.txt", `${honest},${liar},${honest}`], ["trusted", "stale", "trusted"]);
});

/** Returns the outcome of a file in a pack whose members are replaced. The page must agree. */
async function outcomeWith(zip, changes, file, vkey) {
  const script = "import json, packs, sys; packs.spoil_pack(sys.argv[1], 'spoiled.zip', json.loads(sys.argv[2]))";
  const options = { cwd: folder, env: { ...process.env, PYTHONPATH: beside(".") } };
  await promisify(execFile)(JURAT_PYTHON, ["-c", script, zip, JSON.stringify(changes)], options);
  const { stdout } = await command(`--json verify --pack spoiled.zip --attestor ${vkey} --council council.json`);
  const lines = stdout.trim().split("\n").map(JSON.parse);
  const { outcome } = lines.find((line) => line.outcome && line.file.endsWith(`/${file}`));
  const inPage = await outcomesInPage(join(folder, "spoiled.zip"), read("council.json"), { attestors: [vkey] });
  assert.equal(inPage[file], outcome, "the page");
  return outcome;
}

const receiptPathOf = (receipt) => `data/receipts/${/^index (\d+)$/m.exec(receipt)[1]}.jurat`;

test("a pack that present members have dated at the change takes no entry on the word of former ones", async () => {
  const node = await redating(atChange, { [RETIRED]: now(), [FAULTY]: now(), [HONEST]: now() });
  await run(`pack early.txt -o change.zip --council council.json --node ${node}`);
  const receipt = String(read("early.txt.jurat"));
  const path = receiptPathOf(receipt);
  const forged = redated(receipt, { [RETIRED]: now(), [FAULTY]: now(), [HONEST]: 0 });
  assert.equal(await outcomeWith("change.zip", {}, "early.txt", key.vkey), "trusted");
  assert.equal(await outcomeWith("change.zip", { [path]: forged }, "early.txt", key.vkey), "unchecked");
});

test("former members' times void no correction of the present council in a pack", async () => {
  const vkey = (await run("keygen --name staff.example -o staff.key")).trim();
  await run(`federation add-attestors ${vkey} --key staff.key ${asAdmin}`);
  write("captioned.txt", "a captioned photo");
  for (const caption of ["suspect", "bystander"]) {
    await run(`attest captioned.txt --caption ${caption} -o ${caption}.jurat --key staff.key --node ${honest}`);
  }
  const theft = Date.parse(await clients.command.date("captioned.txt", "bystander.jurat")) / 1000 + 1;
  await until(async () => now() > theft);
  const since = new Date(theft * 1000).toISOString().replace(".000", "");
  await run(`federation revoke-key ${vkey} --stolen-since ${since} --yes ${asAdmin}`);
  await run(`pack captioned.txt early.txt -o theft.zip --council council.json --node ${honest}`);

  const late = theft + 60;
  const delayed = (receipt, signers) => ({
    [receiptPathOf(receipt)]: redated(
      receipt.replace(BATCH_TIME, `${late}000`),
      Object.fromEntries(signers.map((name) => [name, late])),
    ),
  });
  // Anyone can make this receipt from a checkpoint that the present council signs a minute later.
  const later = delayed(await laterReceipt(honest, String(read("bystander.jurat"))), FOUNDERS.slice(1));
  const forged = delayed(String(read("early.txt.jurat")), [RETIRED, FAULTY, HONEST]);

  const outcomeOf = (changes) => outcomeWith("theft.zip", changes, "captioned.txt", vkey);
  assert.equal(await outcomeOf({}), "trusted");
  const undecided = await outcomeOf(later);
  assert.notEqual(undecided, "trusted");
  assert.equal(await outcomeOf({ ...later, ...forged }), undecided);
});

test("a correction that is void by an ended epoch's times is marked as the word of former members", async () => {
  await run(`federation add-attestors ${editor} --key editor.key ${asAdmin}`);
  await run(`federation revoke-key ${editor} --stolen-since 2020-01-01 --yes ${asAdmin}`);
  const genuine = String(read("wrong.jurat"));
  const receipt = redated(fromLongAgo(genuine), { [RETIRED]: LONG_AGO, [FAULTY]: LONG_AGO, [HONEST]: LONG_AGO });
  write("wrong.jurat", receipt);
  const forged = Number(/^index (\d+)$/m.exec(genuine)[1]);
  const liar = await relay(async (path) => {
    const response = await forward(path);
    const index = path.startsWith("/api/v1/receipts/") ? JSON.parse(response.body).index : Infinity;
    // The receipt of an earlier entry would contradict the forged one.
    if (index < forged) return { status: 404, body: "{}" };
    return index === forged ? { status: 200, body: JSON.stringify({ receipt }) } : response;
  });
  await assertAll("correction", ["corrected.txt", liar, editor], ["trusted", "wrong", true]);

  await run(`pack corrected.txt -o corrected.zip --council council.json --node ${honest}`);
  assert.equal(
    await outcomeWith("corrected.zip", { [receiptPathOf(receipt)]: receipt }, "corrected.txt", editor),
    "trusted",
  );
  for (const what of [`corrected.txt --node ${liar}`, "--pack spoiled.zip"]) {
    const report = await run(`verify ${what} --attestor ${editor} --council council.json`);
    assert.match(report, /may be a correction.*on the word of former members/);
  }
});

test("a writer refuses an old quorum's receipt in a false log, and takes an old receipt in the true one", async () => {
  for (const name of Object.keys(clients)) {
    // Each writer fails over to the newcomer, whose address is in the history.
    const index = await attestThroughForger(name, "after");
    assert.ok(index >= sizeAtChange(), `${name}: ${index}`);
  }
  assert.equal(await clients.command.judge("after-command.txt", honest), "trusted");
  for (const [name, client] of Object.entries(clients)) {
    const index = await client.attest(`before-${name}.txt`, honest);
    assert.ok(index > 0 && index <= Object.keys(clients).length, `${name}: ${index}`);
  }
});

test("at a change that the present council has not dated, a writer signs only a file without a past", async () => {
  // The writers would turn to the newcomer.
  processes.at(-1).kill("SIGKILL");
  const liar = await redating(atChange, { [RETIRED]: now(), [FAULTY]: now(), [HONEST]: 0 });
  for (const [name, client] of Object.entries(clients)) {
    assert.match(String(await client.attest("photo.txt", liar)), /too few present members/, name);
    write(`new-${name}.txt`, `new by ${name}`);
    const index = await client.attest(`new-${name}.txt`, liar);
    assert.ok(index > sizeAtChange(), `${name}: ${index}`);
  }
});

test("an old quorum's date for a stolen key's statement counts only if no named node contradicts it", async () => {
  const earlier = fromLongAgo(String(read("early.txt.jurat")));
  const receipt = redated(earlier, { [RETIRED]: LONG_AGO, [FAULTY]: LONG_AGO, [HONEST]: LONG_AGO });
  write("early.txt.jurat", receipt);
  await run(`revoke --key desk.key --stolen-since 2020-01-01 --node ${honest} --yes`);

  const withReceipts = (response) => relay((path) => (path.startsWith("/api/v1/receipts/") ? response : forward(path)));
  const liar = await withReceipts({ status: 200, body: JSON.stringify({ receipt }) });
  const silent = await withReceipts({ status: 404, body: "{}" });
  for (const nodes of [liar, `${liar},${silent}`]) await assertAll("judge", ["early.txt", nodes], "trusted");
  for (const nodes of [silent, honest, `${liar},${honest}`, `${honest},${liar}`]) {
    await assertAll("judge", ["early.txt", nodes], "stolen");
  }
});
