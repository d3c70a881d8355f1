// A writer publishes, revives and signs away nothing unless it is told to.

import assert from "node:assert/strict";
import { createReadStream, mkdirSync, openAsBlob, symlinkSync } from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { buffer } from "node:stream/consumers";
import { after, before, describe, mock, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { inspect } from "node:util";
import {
  AuditEvent,
  attest,
  attestMany,
  digest,
  find,
  generateKey,
  judge,
  readKey,
  StillTrusted,
  trusted,
  withdraw,
  withdrawAll,
} from "../src/index.js";
import { attestFile, attestFiles, saveReceipt } from "../src/node.js";
import { subjectsIn } from "../src/photo.js";
import { readReceipt } from "../src/receipt.js";
import { entryOf, parseAttestation } from "../src/statement.js";
import { Writer } from "../src/writer.js";
import { Log, skip } from "./log.js";

const subjectsOf = ({ receipt }) => subjectsIn(parseAttestation(readReceipt(Buffer.from(receipt)).extra));
const photo = { pdq: "5a".repeat(32), width: 3000, height: 2000 };

describe("a writer's defaults", { skip }, () => {
  let log;
  let desk;
  let night;
  const sign = (file, options, key = desk) => attest(file, key, log.url, log.anchor, options);
  const signFile = (name, options) => attestFile(log.path(name), desk, log.url, log.anchor, options);
  const retract = (file, key = desk) => withdrawAll(file, "staged", key, log.url, log.anchor);
  const pins = () => ({ node: log.url, federations: ["fed:lab"] });
  const read = (file, name) => trusted(file, [], log.anchor, { ...pins(), name });

  before(async () => {
    mock.method(console, "warn", () => {});
    log = new Log();
    await log.start();
    [desk, night] = await Promise.all(
      ["desk", "night"].map((name) => {
        const { vkey } = log.run(`keygen --name ${name} -o ${name}.key`);
        log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key ${name}.key --node ${log.url}`);
        return readKey(log.read(`${name}.key`));
      }),
    );
  });
  after(() => log.remove());

  test("the log gets a hash of the name, by which a reader notices another", async () => {
    const attested = await sign("the content", { name: "2026/cafe\u0301.txt" });
    const nameHash = "d1bea2ea5c90c085991a6f9116e4552a21cb8834dd7502e78a97d975460c2904";
    assert.deepEqual(subjectsOf(attested), [
      { digest: { sha256: await digest("the content") }, annotations: { nameHash } },
    ]);
    assert.equal((await read("the content", "caf\u00e9.txt")).name, null);
    await assert.rejects(read("the content", "report.txt"), { kind: "renamed" });

    const renditions = [{ file: "small", name: "small.jpg" }];
    assert.doesNotMatch(
      JSON.stringify(subjectsOf(await sign("large", { name: "large.jpg", photo, renditions }))),
      /jpg/,
    );
  });

  test("a type of null asks for no type, so a statement that says more still doesn't vouch", async () => {
    await sign("scanned", { type: "urn:scan", predicate: { infected: true } });
    await assert.rejects(trusted("scanned", [], log.anchor, { ...pins(), type: null }), { kind: "not-plain" });
  });

  test("names are public on request or with an address, and can be left out altogether", async () => {
    const served = { photo: { ...photo, url: "https://images.example/a.jpg" } };
    assert.equal(subjectsOf(await sign("named", { name: "a.jpg", names: true }))[0].name, "a.jpg");
    assert.equal(subjectsOf(await sign("served", { name: "a.jpg", ...served }))[0].name, "a.jpg");
    assert.deepEqual(Object.keys(subjectsOf(await sign("bare", { name: "a.jpg", names: false }))[0]), ["digest"]);
    await assert.rejects(sign("served", { ...served, names: false }), TypeError);
  });

  test("a file that was attested with its name, or without any, is not logged again", async () => {
    const forms = [{}, { caption: "A bridge" }, { photo, routine: true }, { type: "urn:example", predicate: { a: 1 } }];
    for (const [at, form] of forms.entries()) {
      for (const names of [true, false]) {
        const first = await sign(`old ${at} ${names}`, { ...form, name: "old.jpg", names });
        assert.equal(
          (await sign(`old ${at} ${names}`, { ...form, name: "old.jpg" })).verdict.index,
          first.verdict.index,
        );
      }
    }
  });

  test("a correction covers the earlier names, and publishes none", async () => {
    await sign("moved", { name: "first.txt", names: true, caption: "first" });
    await sign("moved", { name: "second.txt", caption: "second" });
    assert.doesNotMatch(
      JSON.stringify(subjectsOf(await sign("moved", { name: "third.txt", caption: "third" }))),
      /txt/,
    );
    for (const name of ["first", "second"]) assert.equal((await read("moved", `${name}.txt`)).caption, "third");
  });

  test("a log without free text gets the digest alone", async (context) => {
    const strict = new Log("--writers limited --free-text no");
    await strict.start();
    context.after(() => strict.remove());
    const attested = await attest("plain", generateKey("stranger"), strict.url, strict.anchor, { name: "a.txt" });
    assert.deepEqual(Object.keys(subjectsOf(attested)[0]), ["digest"]);
  });

  test("a node that only claims to take no free text gets no second statement", async (context) => {
    let sent = 0;
    const liar = await log.proxy(context, /attestations/, (body, { method }) => {
      if (method !== "POST") return body;
      sent += 1;
      const headers = { "content-type": "application/problem+json" };
      return { status: 403, headers, body: JSON.stringify({ title: "no free text", status: 403, detail: "no" }) };
    });
    await assert.rejects(attest("provoked", desk, liar, log.anchor, { name: "a.txt" }));
    assert.equal(sent, 1);
  });

  test("a node that shows no past gets no new statement about a file with a receipt", async (context) => {
    log.write("hidden", "hidden");
    const first = await signFile("hidden");
    await saveReceipt(log.path("hidden"), first);
    await retract("hidden");
    const closed = await log.proxy(context, /proof|subject=|tile/, () => 403);
    const again = (options) => attestFile(log.path("hidden"), desk, closed, log.anchor, options);
    await assert.rejects(again({ caption: "again" }), { check: "registry", message: /vouchAgain/ });
    assert.equal((await again()).verdict.index, first.verdict.index);

    await sign("searched", { caption: "first" });
    await attest("searched", desk, await log.proxy(context, /proof/, () => 404), log.anchor, { caption: "second" });
  });

  test("a withdrawn file is revived only on request, even by a private statement", async () => {
    log.write("gone", "gone");
    await saveReceipt(log.path("gone"), await signFile("gone"));
    await retract("gone");
    await assert.rejects(sign("gone", { caption: "again" }), { check: "withdrawn", message: /vouchAgain/ });
    await assert.rejects(signFile("gone", { private: true }), { check: "withdrawn" });
    const again = await signFile("gone", { vouchAgain: true });
    assert.equal(again.status, "stands");
    assert.equal((await signFile("gone", { routine: true })).verdict.index, again.verdict.index);
  });

  test("a private statement revives no colleague's file without a receipt, although the first node hides it", async (t) => {
    await sign("recalled", {}, night);
    await retract("recalled", night);
    const hiding = await log.proxy(t, /kind=withdrawn/, () => JSON.stringify({ records: [], log_size: 9999 }));
    for (const nodes of [log.url, [hiding, log.url]]) {
      await assert.rejects(attest("recalled", desk, nodes, log.anchor, { private: true }), { check: "withdrawn" });
    }
    assert.deepEqual((await sign("recalled", { private: true, vouchAgain: true })).notices, []);
    const old = await log.proxy(t, /kind=withdrawn/, () => 400);
    const { notices } = await attest("recalled", desk, old, log.anchor, { private: true });
    assert.equal(notices[0].kind, "not-checked");
  });

  test("a private statement needs a fresh list, and revives no file whose entry is erased", async (t) => {
    await log.erase([(await sign("unlawful", {}, night)).verdict.index]);
    await assert.rejects(sign("unlawful", { private: true }), { check: "withdrawn", message: /erased/ });
    await sign("lawful", { private: true });

    const later = Date.now() + 3 * 86_400_000;
    t.mock.method(Date, "now", () => later);
    await assert.rejects(sign("days later", { private: true }), /stale/);
  });

  test("a forged list of withdrawn statements confirms no guess about a private file", async (t) => {
    const subjects = [{ digest: { sha256: await digest("guessed") } }];
    const signedBy = (key) => parseAttestation(Buffer.from(new Writer(key).sign(subjects, "urn:plain", {}).envelope));
    const forged = [signedBy(generateKey("desk")), { ...signedBy(desk), signature: new Uint8Array(64) }];
    const records = forged.map((one) => Buffer.from(entryOf(one)).toString("base64"));
    const requests = [];
    const node = await log.proxy(t, /./, (body, { url }) => {
      requests.push(url);
      return url.includes("kind=withdrawn") ? JSON.stringify({ records, log_size: 9999 }) : body;
    });
    await attest("guessed", desk, node, log.anchor, { private: true });
    assert.match(String(requests), /kind=withdrawn/);
    assert.ok(!String(requests).includes(subjects[0].digest.sha256));
  });

  test("a file whose manifest is withdrawn is revived only on request", async () => {
    log.write("draft", "draft");
    const first = await signFile("draft", { private: true });
    await saveReceipt(log.path("draft"), first);
    await withdraw(first.receipt, "staged", desk, log.url, log.anchor);
    for (const options of [{ private: true }, { public: true }]) {
      await assert.rejects(signFile("draft", options), { check: "withdrawn" });
    }
    await saveReceipt(log.path("draft"), await signFile("draft", { private: true, vouchAgain: true }));
    assert.equal((await signFile("draft", { private: true })).status, "stands");
  });

  test("a withdrawal fails while a colleague keeps the file trusted", async () => {
    await sign("shared");
    const { verdict } = await sign("shared", {}, night);
    for (const logged of [1, 0]) {
      const error = await retract("shared").catch((error) => error);
      assert.ok(error instanceof StillTrusted);
      assert.deepEqual([error.withdrawals.length, error.still_standing[0].index], [logged, verdict.index]);
    }
    await retract("shared", night);
    assert.equal((await judge("shared", [], log.anchor, pins())).outcome, "withdrawn");
  });

  test("only the option finding disputes a file, and never in private", async () => {
    await assert.rejects(sign("scan", { predicate: { finding: "none" } }), /option finding/);
    await assert.rejects(sign("scan", { finding: "staged", private: true }), /can't be private/);
  });

  test("a file with a private manifest is published only on request", async () => {
    log.write("memo", "memo");
    await saveReceipt(log.path("memo"), await signFile("memo", { private: true }));
    await assert.rejects(signFile("memo", { caption: "corrected" }), { check: "manifest" });
    assert.equal((await signFile("memo", { public: true })).status, "stands");
  });

  test("a file in a folder with a private manifest is published only on request", async () => {
    for (const folder of ["private", "manifest"]) {
      mkdirSync(log.path(`${folder}/inner`), { recursive: true });
      log.write(`${folder}/inner/tip`, `${folder} tip`);
      log.run(`attest ${folder} --${folder} --key desk.key --node ${log.url}`);
    }
    symlinkSync(log.path("private/inner"), log.path("to-folder"));
    symlinkSync(log.path("private/inner/tip"), log.path("to-file"));
    for (const name of ["private/inner/tip", "to-folder/tip", "to-file"]) {
      await assert.rejects(signFile(name), { check: "manifest", message: /private\.jurat\.json/ });
    }
    assert.ok((await find("private tip", log.url, log.anchor)).absent);
    assert.equal((await signFile("private/inner/tip", { public: true })).status, "stands");
    assert.equal((await signFile("manifest/inner/tip")).status, "stands");
  });

  test("a file is compared with the receipt beside it", async () => {
    log.write("ledger", "whole");
    await saveReceipt(log.path("ledger"), await signFile("ledger"));
    log.write("ledger", "");
    for (const options of [{ routine: true }, { refuseChanged: true }]) {
      await assert.rejects(signFile("ledger", options), { check: "subject", message: /has changed/ });
    }
    assert.equal((await signFile("ledger")).notices[0].kind, "changed");
    await saveReceipt(log.path("ledger"), await signFile("ledger", { routine: true, acceptChanges: true }));
    assert.deepEqual((await signFile("ledger", { routine: true })).notices, []);
  });

  test("a stream that was read is refused, and a fresh one may be empty", async () => {
    log.write("upload", "upload");
    log.write("empty", "");
    const streams = [
      (name) => createReadStream(log.path(name)),
      async (name) => (await openAsBlob(log.path(name))).stream(),
    ];
    for (const open of streams) {
      const used = await open("upload");
      await buffer(used);
      await assert.rejects(sign(used), /read already/);
      for (const name of ["upload", "empty"])
        assert.equal(await digest(await open(name)), await digest(log.read(name)));
    }
    const iterator = [Buffer.from("upload")].values();
    await digest(iterator);
    await assert.rejects(sign(iterator), /read already/);
  });

  test("a stream that decodes text is refused", () =>
    assert.rejects(sign(createReadStream(log.path("upload"), "utf8")), /has to give bytes/));

  test("an event that JSON would change, or that has no id, is refused", async () => {
    const contents = [undefined, Number.NaN, { roles: new Set(["admin"]) }, [undefined], { key: Buffer.alloc }];
    for (const content of contents) assert.throws(() => new AuditEvent(1, content), TypeError);
    for (const id of ["", undefined, 1.5, 2 ** 53]) assert.throws(() => new AuditEvent(id, {}), TypeError);
    const event = new AuditEvent(2n ** 64n, { at: new Date(0), none: undefined, 10: 2n ** 64n, 9: "\u2028" });
    const { record, status } = await sign(event);
    const written = '{"10":18446744073709551616,"9":"\\u2028","at":"1970-01-01T00:00:00.000Z"}';
    assert.ok(record.startsWith(`{"id":"18446744073709551616","event":${written},"salt":"`), record);
    assert.equal(status, null);
    assert.doesNotMatch(inspect(event), /1970/);
    await assert.rejects(attestMany("report.pdf", desk, log.url, log.anchor, assert.fail), /not a single file/);
    await assert.rejects(attestMany([event], desk, log.url, log.anchor, { private: true }), /keep is a function/);
  });

  test("a private folder's manifest is read once for all its files", async (context) => {
    mkdirSync(log.path("vault"));
    const names = ["one", "two", "three"].map((name) => `vault/${name}`);
    for (const name of names) log.write(name, name);
    log.run(`attest --manifest --private vault --key desk.key --node ${log.url}`);
    const reads = context.mock.method(promises, "readFile").mock;
    syncBuiltinESMExports();
    const paths = names.map((name) => log.path(name));
    const error = await attestFiles(paths, desk, log.url, log.anchor, assert.fail).catch((thrown) => thrown);
    reads.restore();
    syncBuiltinESMExports();
    const ofManifest = reads.calls.filter(({ arguments: [path] }) => String(path).endsWith("vault.jurat.json"));
    assert.deepEqual([error.check, error.unlogged.length, ofManifest.length], ["manifest", 3, 1]);
  });

  test("a file that becomes private during a call for many stays private", async () => {
    for (const name of ["early", "late"]) log.write(name, name);
    async function* paths() {
      yield log.path("early");
      await saveReceipt(log.path("late"), await signFile("late", { private: true }));
      yield log.path("late");
    }
    const error = await attestFiles(paths(), desk, log.url, log.anchor, () => {}).catch((thrown) => thrown);
    assert.deepEqual([error.logged, error.unlogged[0].error.check], [1, "manifest"]);
  });

  test("a call for many that is stopped still accounts for its batch", async (context) => {
    const control = new AbortController();
    const node = await log.proxy(context, /wait=receipt/, () => control.abort() ?? 503);
    const { signal } = control;
    const events = [new AuditEvent("stopped", {})];
    const error = await attestMany(events, desk, node, log.anchor, assert.fail, { signal }).catch((thrown) => thrown);
    assert.deepEqual([error.cause, error.unlogged[0].mayBeLogged], [signal.reason, true]);
  });

  test("a stranger's withheld entry stops neither a new file nor a withdrawal, but a correction", async () => {
    const { index } = (await sign("seized", {}, generateKey("stranger"))).verdict;
    log.run(`log withhold log ${index} --reason order`);
    const listed = async () => (await (await fetch(`${log.url}/api/v1/redactions`)).json()).redacted;
    while ((await listed()).length === 0) await pause(50);

    await sign("seized", { caption: "first" });
    await assert.rejects(sign("seized", { caption: "second" }), { check: "registry", message: /withheld/ });
    assert.equal((await retract("seized")).length, 1);
  });
});
