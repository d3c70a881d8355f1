// The README's examples at a real node, and what else a newsroom's service relies on.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { attest, find, generateKey, readAnchor, trusted, verify, withdraw, withdrawAll } from "../src/index.js";
import { saveReceipt } from "../src/node.js";
import { Log, skip } from "./log.js";

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const examples = Array.from(read("../README.md").matchAll(/^```js\n(.*?)^```$/gms), ([, code]) => code);
const captions = JSON.parse(read("../../receipts/captions.json"));
const spelt = (pieces) => pieces.join("").replace("BODY", "Ab0/".repeat(16));

const desk = generateKey("paper.example/desk");
const colleague = generateKey("paper.example/colleague");

/** Returns a function that lists the warnings so far. */
function warningsIn(test) {
  const { mock } = test.mock.method(console, "warn", () => {});
  return () => mock.calls.map((call) => call.arguments[0]).join("\n");
}

describe("a newsroom", { skip }, () => {
  let log;
  before(async () => {
    log = new Log();
    await log.start();
    log.write("council.json", log.anchor);
    log.write("desk.key", await desk.export());
    mkdirSync(log.path("node_modules"));
    symlinkSync(fileURLToPath(new URL("..", import.meta.url)), log.path("node_modules/jurat"));
  });
  after(() => log.remove());

  const sign = (file, options, key = desk) => attest(file, key, log.url, log.anchor, options);
  const ask = (file, evidence, options) =>
    trusted(file, evidence, log.anchor, { attestors: [desk.vkey], node: log.url, ...options });
  const strictly = (path, code) =>
    log.run(`verify ${path} --strict --attestor ${desk.vkey} --council council.json --node ${log.url}`, code);

  test("the README's service publishes, corrects and retracts, and its readers follow", async (t) => {
    assert.equal(examples.length, 3);
    const [offline, online, code] = examples;
    const warnings = warningsIn(t);
    const { mock } = t.mock.method(console, "log", () => {});
    const start = process.cwd();
    t.after(() => process.chdir(start));
    process.chdir(log.folder);
    process.env.JURAT_NODE = log.url;

    let programs = 0;
    function run(text) {
      const name = `program-${programs++}.mjs`;
      log.write(name, text);
      return import(pathToFileURL(log.path(name)));
    }
    async function reader(example) {
      const [file, receipt, council] = ["photo.jpg", "photo.jpg.jurat", "council.json"].map(log.read).map(String);
      const { network } = readAnchor(council);
      const given = { file, receipt, council, network, deskVkey: desk.vkey, node: log.url };
      await run(`const { ${Object.keys(given)} } = ${JSON.stringify(given)};\n${example}`);
      return mock.calls.at(-1).arguments.join(" ");
    }

    const service = await run(code);
    log.write("photo.jpg", "a bridge");
    assert.equal(await service.publish("photo.jpg", "On Monday"), "photo.jpg.jurat");
    assert.match(await reader(offline), /^On Monday 2\d{3}-/);

    assert.equal(await service.publish("photo.jpg", "On Sunday"), `photo.jpg.${desk.vkey.split("+")[1]}.jurat`);
    assert.equal(await reader(online), "On Sunday");

    await service.retract("photo.jpg", "staged");
    assert.equal(warnings(), "");
    await assert.rejects(service.publish("photo.jpg", "On Sunday"), /status is withdrawn/);
    assert.match(await reader(online), /^Refused \(withdrawn\)/);
    assert.equal(strictly("photo.jpg", 1).outcome, "withdrawn");
  });

  test("trusted returns the statement that stands, and not a thief's", async () => {
    const laptop = generateKey("paper.example/laptop");
    log.write("laptop.key", await laptop.export());
    const admin = `--as fed:lab --key log --node ${log.url}`;
    log.run(`federation add-attestors ${laptop.vkey} --key laptop.key ${admin}`);
    const { receipt } = await sign("stolen", { caption: "Troops fire" }, laptop);
    log.run(`federation revoke-key ${laptop.vkey} --stolen-since 2025-01-01 ${admin}`);
    const attestors = [desk.vkey, laptop.vkey];
    await assert.rejects(ask("stolen", receipt, { attestors }), { name: "NotTrusted", outcome: "stolen" });

    await sign("stolen", { caption: "A parade" });
    const { caption, attestor } = await ask("stolen", receipt, { attestors });
    assert.deepEqual([caption, attestor], ["A parade", desk.vkey]);
  });

  test("a theft without a date leaves a caption undecided", async () => {
    const phone = generateKey("paper.example/phone");
    log.write("phone.key", await phone.export());
    const { receipt } = await sign("undated", { caption: "Troops fire" }, phone);
    log.run(`revoke --key phone.key --node ${log.url}`);
    const attestors = [desk.vkey, phone.vkey];
    await assert.rejects(ask("undated", receipt, { attestors }), { outcome: "stolen" });

    await sign("undated", { caption: "A parade" });
    await assert.rejects(ask("undated", receipt, { attestors }), { doubt: "incomplete", message: /date the theft/ });
    assert.equal((await ask("undated", receipt)).caption, "A parade");
  });

  test("trusted refuses another name, a remark, a finding, and any key without pins", async () => {
    const { receipt } = await sign("app", { name: "app-1.tar", names: true });
    await assert.rejects(ask(new File(["app"], "app-2.tar"), receipt), { kind: "renamed", message: /app-1.tar/ });
    await assert.rejects(trusted("app", receipt, log.anchor), { kind: "outcome", outcome: "unknown-signer" });
    await sign("app", { finding: "a back door" });
    await assert.rejects(ask("app", receipt), { outcome: "disputed" });

    const review = { type: "urn:example:review", predicate: { grade: "F" } };
    await sign("reviewed", review);
    await assert.rejects(ask("reviewed", []), { kind: "not-plain", outcome: "trusted" });
    assert.equal((await ask("reviewed", [], { type: review.type })).predicate.grade, "F");
  });

  test("attesting again says what became of the statement", async (t) => {
    const warnings = warningsIn(t);
    const statusOf = async (caption, key) => (await sign("again", { caption }, key)).status;
    const first = await sign("again", { caption: "first" });
    const statuses = [await statusOf("a colleague's", colleague), await statusOf("first")];
    assert.deepEqual([first.status, ...statuses, warnings()], ["stands", "stands", "stands", ""]);

    const second = await sign("again", { caption: "second" });
    assert.equal(await statusOf("first"), "corrected");
    await withdraw(second.receipt, "a mistake", desk, log.url, log.anchor);
    assert.deepEqual([await statusOf("first"), await statusOf("second")], ["stands", "withdrawn"]);

    const [proofless, failing] = await Promise.all([404, 500].map((status) => log.proxy(t, /proof/, () => status)));
    assert.equal((await attest("again", desk, proofless, log.anchor, { caption: "first" })).status, "unknown");
    await assert.rejects(attest("again", desk, failing, log.anchor, { caption: "first" }), { check: "registry" });
    assert.match(warnings(), /another caption since.*was withdrawn.*doesn't prove/s);
  });

  test("withdrawAll takes back every caption and nothing else, or says that it can't", async (t) => {
    const takeBack = (file, node = log.url) => withdrawAll(file, "staged", desk, node, log.anchor);
    for (const options of [{ caption: "one" }, { caption: "two" }, { finding: "fake" }]) await sign("all", options);
    await sign("all", {}, colleague);
    await assert.rejects(takeBack("all", await log.proxy(t, /subject=/, () => "{}")), /may still stand/);
    await assert.rejects(takeBack("never attested"), /no plain statement/);

    assert.deepEqual([(await takeBack("all")).length, (await takeBack("all")).length], [2, 0]);
    const { attestations } = await find("all", log.url, log.anchor);
    const fates = attestations.map(({ verdict }) => verdict.failed);
    assert.deepEqual(fates, ["withdrawn", "withdrawn", null, null]);
  });

  test("withdrawAll spares the statement to keep", async () => {
    const { receipt } = await sign("kept", { caption: "one" });
    await sign("kept", { caption: "two" });
    await withdrawAll("kept", "a mistake", desk, log.url, log.anchor, { keep: receipt });
    assert.equal((await ask("kept", [])).caption, "one");
  });

  test("a private statement keeps the file out of every request, and the program reads it", async (t) => {
    const requests = [];
    const node = await log.proxy(t, /./, (body, { url }) => requests.push(url) && body);
    const options = { name: "memo.txt", caption: "A witness", private: true };
    const attested = await attest("memo", desk, node, log.anchor, options);
    const { manifest, receipt } = attested;
    assert.equal((await ask("memo", receipt, { manifest, node })).caption, "A witness");

    const { absent, sha256 } = await find("memo", log.url, log.anchor);
    assert.ok(absent && !String(requests).includes(sha256));
    assert.deepEqual([attested.verdict.subject_name, attested.verdict.predicate], [null, { attestor: desk.vkey }]);

    log.write("memo.txt", "memo");
    assert.equal(await saveReceipt(log.path("memo.txt"), attested), log.path("memo.txt.jurat.json.jurat"));
    assert.match(
      await saveReceipt(log.path("memo.txt"), await sign("memo", options)),
      /txt\.\w{8}\.jurat\.json\.jurat$/,
    );
    assert.equal(statSync(log.path("memo.txt.jurat.json")).mode & 0o77, 0);
    assert.equal(strictly("memo.txt").manifest.private, true);
  });

  test("receipts that are saved at once get the names that the program gives them", async () => {
    const texts = ["a", "b", "c", "d"];
    const results = [];
    for (const folder of ["ours", "theirs"]) {
      mkdirSync(log.path(folder));
      log.write(`${folder}/race`, "race");
      log.write(`${folder}/race.jurat`, "not a receipt");
    }
    for (const caption of texts) {
      results.push(await sign("race", { name: "race", caption }));
      log.run(`attest theirs/race --caption ${caption} --key desk.key --node ${log.url}`);
    }

    const save = (attested) => saveReceipt(log.path("ours/race"), attested);
    await save(results[0]);
    const paths = await Promise.all([...results, ...results].map(save));
    assert.equal(new Set(paths).size, texts.length);
    assert.deepEqual(readdirSync(log.path("ours")), readdirSync(log.path("theirs")));
    assert.equal(String(log.read("ours/race.jurat")), "not a receipt");
  });

  test("a receipt whose name just fits is saved", async () => {
    const name = "n".repeat(249);
    log.write(name, "long");
    await saveReceipt(log.path(name), await sign("long", { name }));
    assert.ok(strictly(name).valid);
  });

  test("the package refuses the same secrets as the program", async () => {
    log.write("leak", "leak");
    function programAccepts(caption) {
      const words = ["attest", "leak", "--print-dsse", "--key", "desk.key", "--caption", caption];
      return spawnSync(process.env.JURAT_BIN, words, { cwd: log.folder }).status === 0;
    }
    for (const caption of [...captions.secret.map(spelt), await desk.export()]) {
      assert.ok(!programAccepts(caption), caption);
      for (const options of [{ caption }, { caption, private: true }, { name: caption }]) {
        await assert.rejects(sign("leak", options), /secret key/, caption);
      }
    }
    for (const caption of captions.harmless.map(spelt)) {
      assert.ok(programAccepts(caption), caption);
      await sign(caption, { caption });
    }
    assert.ok((await find("leak", log.url, log.anchor)).absent);
  });

  test("nothing is sent to another log than the anchor's", async (t) => {
    for (const name of ["lab", "other"]) log.run(`init ${name} --name lab --origin log.example/${name}`);
    log.run("council show lab/genesis.json --keep lab/history");
    let posts = 0;
    const node = await log.proxy(t, /wait/, (body) => ++posts && body);
    for (const anchor of ["lab/history", "other/policy"].map(log.read)) {
      await assert.rejects(attest("astray", desk, node, anchor), /another log, so nothing was sent/);
    }
    assert.equal(posts, 0);
    assert.equal((await attest("astray", desk, node, log.read("log/policy"))).status, "stands");
  });

  test("no wish is dropped in silence", async () => {
    for (const options of [{ caption: 1 }, { finding: "" }, { caption: "one", predicate: { caption: "two" } }]) {
      await assert.rejects(sign("wish", options), TypeError);
    }
    await assert.rejects(sign("wish", { captions: "x" }), /no option captions;/);
    const { receipt } = await sign("wish");
    await assert.rejects(verify("wish", receipt, log.anchor, { nod: log.url }), /no option nod;/);
    await assert.rejects(ask("wish", receipt, { online: true }), /no option online;/);
    await assert.rejects(desk.export({ password: "x" }), /no option password;/);
  });
});
