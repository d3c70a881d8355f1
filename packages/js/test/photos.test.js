// Photos in several sizes at a real node: a caption, a finding and a withdrawal reach each size, and a row leads to its photo.

import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { after, before, describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { hex } from "../src/bytes.js";
import { checkFile } from "../src/claim.js";
import { attest, digest, find, generateKey, judge, readAnchor, verify, withdraw, withdrawAll } from "../src/index.js";
import { inquire } from "../src/inquiry.js";
import { Lookup } from "../src/lookup.js";
import { attestFile } from "../src/node.js";
import { filesToCompare } from "../src/photo.js";
import { checkHit, fetchRows } from "../src/photo-lists.js";
import { Source } from "../src/source.js";
import { Log, skip } from "./log.js";

const [desk, stranger, enrolled] = ["desk", "desk", "mia"].map((name) => generateKey(name));
const photo = { pdq: "5a".repeat(32), width: 1200, height: 800 };
const pins = { attestors: [desk.vkey] };

/** @param {Uint8Array} bytes */
const rowsIn = (bytes) =>
  (hex(bytes).match(/.{80}/g) ?? []).map((row) => ({ pdq: row.slice(0, 64), index: Number(`0x${row.slice(68)}`) }));

describe("photos", { skip }, () => {
  let log;
  before(async () => {
    log = new Log();
    appendFileSync(log.path("log/node.toml"), '\n[publish]\nto = "../public"\ninterval = 1\n');
    await log.start();
  });
  after(() => log.remove());

  const sign = (file, options, key = desk) => attest(file, key, log.url, log.anchor, options);
  const withSize = (file) => ({ photo, renditions: [{ file, width: 600, height: 400 }] });
  const outcomes = (...files) =>
    Promise.all(files.map(async (file) => (await judge(file, [], log.anchor, { ...pins, node: log.url })).outcome));

  test("a file with a GPS position gets a warning before its address is logged, as the command's does", async (t) => {
    const sample = (name) => readFileSync(new URL(`../../../crates/photo/samples/${name}`, import.meta.url));
    const { files } = JSON.parse(sample("cases.json"));
    const { mock } = t.mock.method(console, "warn", () => {});
    const url = "https://images.example/harbour";
    const positionsIn = ({ notices }) =>
      notices.filter(({ kind }) => kind === "position").flatMap(({ sizes }) => sizes);
    const key = generateKey("gps");
    for (const { name, position } of [...files, { name: "packed-position.png", position: true }]) {
      const bytes = sample(name);
      const expected = position ? [await digest(bytes)] : [];
      const stream = Readable.from([bytes.subarray(0, 25), bytes.subarray(25)]);
      assert.deepEqual(positionsIn(await sign(stream, { photo: { ...photo, url } }, key)), expected, name);
      const withSize = { photo, renditions: [{ file: new Blob([bytes]), url }] };
      assert.deepEqual(positionsIn(await sign(`original of ${name}`, withSize, key)), expected, name);
      assert.deepEqual(positionsIn(await sign(bytes, { photo }, key)), [], name);
    }

    log.write("turned.jpg", sample("turned.jpg"));
    mock.resetCalls();
    const refusing = await log.proxy(t, /wait=receipt/, () => 403);
    await assert.rejects(attestFile(log.path("turned.jpg"), key, refusing, log.anchor, { photo: { ...photo, url } }));
    assert.match(mock.calls[0].arguments[0], /images.example\/harbour has a GPS position/);
  });

  test("a finding reaches all sizes in one step, through a standing statement of a trusted key", async () => {
    const first = await sign("a", withSize("a small"));
    await sign("b", withSize("a small"));
    await sign("c");
    await sign("a", withSize("c"), stranger);
    const finding = await sign("a", { finding: "staged" });
    assert.deepEqual(await outcomes("a small", "b", "c"), ["disputed", "trusted", "trusted"]);
    assert.ok((await find("a small", log.url, log.anchor, pins)).complete);

    const claim = (file, { receipt }) => checkFile(file, { receipt }, readAnchor(log.anchor), pins);
    const loose = { withdrawals: [], standIns: [], findings: [await claim("a", finding)] };
    const atHand = { claims: [await claim("a small", first)], sha256: await digest("a small"), loose };
    assert.equal((await inquire(atHand, null, pins)).outcome, "disputed");

    await withdraw(first.receipt, "wrong size", desk, log.url, log.anchor);
    assert.deepEqual(await outcomes("a small"), ["unchecked"]);
  });

  test("a caption keeps the sizes, and a withdrawal takes them all", async () => {
    await sign("d small");
    await sign("d", { ...withSize("d small"), caption: "Monday" });
    const { receipt } = await sign("d", { caption: "Tuesday" });
    assert.ok((await verify("d small", receipt, log.anchor)).receipt_valid);

    assert.equal((await withdrawAll("d", "staged", desk, log.url, log.anchor)).length, 3);
    await sign("d", { caption: "Wednesday", vouchAgain: true });
    assert.deepEqual(await outcomes("d", "d small"), ["trusted", "withdrawn"]);
  });

  test("a finding with a hash has a list of its own, and disputes only its own files", async () => {
    await sign("genuine", { photo });
    const { index } = (await sign("fake", { ...withSize("fake small"), finding: "generated" })).verdict;
    assert.deepEqual(await outcomes("genuine", "fake", "fake small"), ["trusted", "disputed", "disputed"]);

    const row = { pdq: photo.pdq, index };
    const { rows, findings } = await fetchRows(new Source(log.url), pins);
    assert.deepEqual(rowsIn(findings), [row]);
    assert.ok(rowsIn(rows).every((one) => one.index !== index));
    const lookup = new Lookup(new Source(log.url), readAnchor(log.anchor));
    assert.equal((await checkHit(lookup, { ...row, kind: "findings" }, pins)).ruling.outcome, "disputed");
    assert.equal(await checkHit(lookup, row, pins), null);
    assert.equal(await checkHit(lookup, { ...rowsIn(rows)[0], kind: "findings" }, pins), null);
  });

  test("a photo is never private or malformed", async () => {
    for (const options of [
      { photo, private: true },
      { photo, finding: "staged", private: true },
      { renditions: [{ file: "small" }] },
      { photo: { ...photo, pdq: "5a" } },
      { photo: { ...photo, width: 0 } },
      { photo: { ...photo, url: "https://me:secret@images.example/a.jpg" } },
      { photo, renditions: Array(17).fill({ file: "small" }) },
    ]) {
      await assert.rejects(sign("e", options), TypeError);
    }
  });

  test("a row of a node or a published copy counts only if its entry is proven, and by a searched signer", async (t) => {
    log.write("mia.key", await enrolled.export());
    log.run(`federation enrol fed:lab --key mia.key --node ${log.url}`);
    log.run(`federation add-attestors mia.enrol --as fed:lab --key log --node ${log.url}`);
    const sized = (width, height) => ({ file: `f ${width}`, width, height, url: `https://images.example/${width}` });
    const renditions = [sized(300, 200), sized(700, 700), sized(900, 600), sized(750, 500)];
    const { index } = (await sign("f", { photo, renditions }, enrolled)).verdict;
    const forged = { pdq: photo.pdq, index: (await sign("g", { photo }, stranger)).verdict.index };

    while (
      !existsSync(log.path("public/checkpoint")) ||
      log.read("public/checkpoint").toString().split("\n")[1] <= forged.index
    ) {
      await pause(50);
    }
    let refused = /^$/;
    const site = createServer(({ url }, answer) => {
      if (refused.test(url)) answer.writeHead(403).end();
      else if (existsSync(log.path(`public${url}`))) answer.end(log.read(`public${url}`));
      else answer.writeHead(404).end();
    });
    await once(site.listen(0, "127.0.0.1"), "listening");
    t.after(() => site.close().closeAllConnections());
    const published = `http://127.0.0.1:${site.address().port}`;
    const hit = (url, row, demands) => checkHit(new Lookup(new Source(url), readAnchor(log.anchor)), row, demands);

    const row = { pdq: photo.pdq, index };
    for (const [demands, outcome] of [
      [{}, "unknown-signer"],
      [{ federations: ["fed:lab"] }, "trusted"],
      [{ attestors: [enrolled.vkey] }, "trusted"],
    ]) {
      assert.deepEqual(rowsIn((await fetchRows(new Source(log.url), demands)).rows), [row]);
      assert.equal((await hit(log.url, row, demands)).ruling.outcome, outcome);
      assert.equal(await hit(log.url, forged, demands), null);
    }
    assert.equal(await hit(log.url, { index, pdq: "00".repeat(32) }, {}), null);

    const { rows, isWhole } = await fetchRows(new Source(published), {});
    assert.deepEqual([rowsIn(rows), isWhole], [[row], true]);
    assert.equal(await hit(published, forged, {}), null);
    const found = await hit(published, row, { attestors: [enrolled.vkey] });
    assert.equal(found.ruling.outcome, "unchecked");
    assert.deepEqual(
      filesToCompare(found.photo).map(({ width }) => width),
      [750, 900, 300, 700],
    );

    await assert.rejects(fetchRows(new Source(`${published}/nothing`), {}), /no lists of photos/);
    mkdirSync(log.path("public/behind/photos"), { recursive: true });
    log.write("public/behind/checkpoint", log.read("public/checkpoint"));
    log.write("public/behind/photos/signers", JSON.stringify({ log_size: 1, published: true, signers: [] }));
    assert.equal((await fetchRows(new Source(`${published}/behind`), {})).isWhole, false);

    // A CDN's 403 means "missing" only for a key that is not listed.
    for (refused of [/\/0$/, /runs$/]) await assert.rejects(fetchRows(new Source(published), {}), /answers 403/);
    assert.equal((await fetchRows(new Source(published), { attestors: [generateKey("idle").vkey] })).rows.length, 0);
  });
});
