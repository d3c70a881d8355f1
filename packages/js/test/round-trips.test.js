// The round trips and requests of each call, with the evidence route and without it.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { after, before, describe, mock, test } from "node:test";
import { EVIDENCE, isEvidence, LIES_ABOUT_PARTS } from "../../stories/evidence.js";
import { partsIn, queriesFor } from "../src/evidence.js";
import * as jurat from "../src/index.js";
import { Source } from "../src/source.js";
import { withdrawalSubject } from "../src/statement.js";
import { submit } from "../src/submission.js";
import { attestationIn, Writer } from "../src/writer.js";
import { WriterNodes } from "../src/writer-nodes.js";
import { Log, skip } from "./log.js";

const { attest, attestMany, digest, generateKey, judge, readKey, trusted, trustedMany, withdraw, withdrawAll } = jurat;
const range = (length) => [...Array(length).keys()];
const photo = { pdq: "5a".repeat(32), width: 3000, height: 2000 };

/** Runs a call on a link where all requests under way are answered at the same moment, so that no clock is needed. */
async function counted(call) {
  const { requestOnce } = Source.prototype;
  const urls = [];
  let trips = 0;
  let trip;
  const spy = mock.method(Source.prototype, "requestOnce", async function (path, ...rest) {
    urls.push(this.url + path);
    if (!trip) trips += 1;
    trip ??= { open: 0, ...Promise.withResolvers() };
    const own = trip;
    own.open += 1;
    try {
      return await requestOnce.call(this, path, ...rest);
    } finally {
      own.open -= 1;
      if (own.open === 0) {
        trip = undefined;
        own.resolve();
      }
      await own.promise;
    }
  });
  const result = await call().finally(() => spy.mock.restore());
  return { result, trips, urls };
}

/** Returns the result of a call that takes no more round trips and requests than these. */
async function within(t, [maxTrips, maxRequests = maxTrips], call) {
  const { result, trips, urls } = await counted(call);
  const summary = `${trips} round trips, ${urls.length} requests`;
  t.diagnostic(summary);
  assert.ok(
    trips <= maxTrips && urls.length <= maxRequests,
    `${summary}\n${urls.map((url) => url.slice(0, 160)).join("\n")}`,
  );
  return result;
}

test("a response is read up to its first malformed part", () => {
  const read = (text) => Array.from(partsIn(Buffer.from(text)), ([path, body]) => `${path}=${body}`);
  assert.deepEqual(read("2 a\n\n\n0 b?c\n1 d\ne"), ["a=\n\n", "b?c=", "d=e"]);
  for (const tail of ["", "2 b\nc", "1 b", "-1 b\n", "1e0 b\nc", "1\nc", `${"9".repeat(30)} b\n`, "\n1 b\nc"]) {
    assert.deepEqual(read(`1 a\nx${tail}`), ["a=x"], tail);
  }
});

test("requests keep to the route's limits", () => {
  const count = (length, want) => queriesFor(range(length).map(want)).length;
  assert.deepEqual(
    [64, 65].map((length) => count(length, (at) => ({ subject: `s${at}` }))),
    [1, 2],
  );
  assert.deepEqual(
    [32, 33].map((length) => count(length, (at) => ({ subject: `s${at}`, receipt: `r${at}` }))),
    [1, 2],
  );
  assert.deepEqual(
    [256, 257].map((length) => count(length, (at) => ({ entry: BigInt(at) }))),
    [1, 2],
  );
  assert.deepEqual(
    [32, 33].map((length) => count(length, (at) => ({ tree: BigInt(256 * at + 1) }))),
    [1, 2],
  );
});

describe("round trips", { skip }, () => {
  let log, anchor, url, key, colleague, pins;
  const outcomeOf = (file, evidence, options, known = anchor) =>
    trusted(file, evidence, known, { ...pins, node: url, ...options }).then(
      ({ caption }) => caption ?? "trusted",
      (error) => error.outcome ?? Promise.reject(error),
    );
  const signed = async (file, options, signer = key) => (await attest(file, signer, url, anchor, options)).receipt;

  /** Logs a statement about a file for each key, without the look-ups of `attest`. */
  async function flood(file, keys) {
    const nodes = new WriterNodes(url, jurat.readAnchor(anchor));
    const subjects = [{ digest: { sha256: await digest(file) } }];
    const all = keys.map((one, at) =>
      new Writer(one, nodes).sign(subjects, "urn:jurat:attestation:v1", { caption: `${at}` }),
    );
    await submit(all, nodes);
    assert.ok(all.every(({ confirmation }) => confirmation));
  }

  before(async () => {
    mock.method(console, "warn", () => {});
    log = new Log();
    await log.start();
    ({ anchor, url } = log);
    [key, colleague] = await Promise.all(
      ["desk", "night"].map((name) => {
        const { vkey } = log.run(`keygen --name ${name}.example -o ${name}.key`);
        log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key ${name}.key --node ${url}`);
        return readKey(log.read(`${name}.key`));
      }),
    );
    pins = { federations: ["fed:lab"] };
  });
  after(() => log.remove());

  /** The files, each with its first receipt and its outcome. */
  const files = {};

  test("a statement, a correction or a withdrawal takes three", async (t) => {
    const first = await within(t, [3, 3], () => attest("plain", key, url, anchor, { caption: "first" }));
    assert.equal(first.status, "stands");
    files.plain = [first.receipt, "first"];

    files.corrected = [await signed("corrected", { caption: "first" }), "second"];
    const second = await within(t, [3], () => attest("corrected", colleague, url, anchor, { caption: "second" }));
    assert.equal(second.status, "stands");

    files.withdrawn = [await signed("withdrawn"), "withdrawn"];
    await signed("withdrawn", { caption: "second" });
    assert.equal((await within(t, [3], () => withdrawAll("withdrawn", "staged", key, url, anchor))).length, 2);
    const receipt = await signed("by receipt");
    await within(t, [3], () => withdraw(receipt, "staged", key, url, anchor));

    const renditions = range(4).map((at) => ({ file: `size ${at}` }));
    files["size 0"] = [await within(t, [3, 3], () => signed("photo", { photo, renditions })), "a bridge"];
    await within(t, [3], () => signed("size 1", { caption: "a bridge" }));
    await signed("staged photo", { photo, renditions: [{ file: "staged size" }] });
    await within(t, [3], () => withdrawAll("staged photo", "staged", key, url, anchor));
  });

  test("a verdict takes one", async (t) => {
    // The receipts are then in another tile than the log's end.
    await flood("filler", Array(300).fill(key));
    for (const [file, [receipt, outcome]] of Object.entries(files)) {
      for (const evidence of [receipt, []])
        assert.equal(await within(t, [1], () => outcomeOf(file, evidence)), outcome);
    }
    const byKey = { federations: undefined, attestors: [key.vkey] };
    assert.equal(await within(t, [1], () => outcomeOf("plain", files.plain[0], byKey)), "first");
    const { receipt, manifest } = await attest("private", key, url, anchor, { private: true, name: "memo" });
    assert.equal(await within(t, [1], () => outcomeOf("private", receipt, { manifest })), "trusted");
  });

  test("so it does with a memory, and with several nodes, of which only the first learns of the file", async (t) => {
    const remembering = jurat.withMemory(anchor, new jurat.Memory());
    await outcomeOf("plain", [], {}, remembering);
    await flood("more filler", Array(300).fill(key));
    const others = [await log.proxy(t, /^$/), await log.proxy(t, /^$/)];
    for (const [file, [receipt, outcome]] of Object.entries(files)) {
      const { result, trips, urls } = await counted(() =>
        outcomeOf(file, receipt, { node: [url, ...others] }, remembering),
      );
      assert.deepEqual([result, trips, urls.length], [outcome, 1, 5]);
      assert.ok(urls.every((asked) => asked.startsWith(`${url}/`) || /\/(council|checkpoint\?certified)$/.test(asked)));
    }
  });

  test("a source without the route is asked for it once, and a busy one is not waited for", async (t) => {
    const [receipt, outcome] = files.corrected;
    for (const [status, asked] of [
      [404, 1],
      [503, 2],
    ]) {
      const node = await log.proxy(t, RegExp(EVIDENCE), () => status);
      const { urls } = await counted(async () => {
        for (const _ of range(2)) assert.equal(await outcomeOf("corrected", receipt, { node }), outcome);
      });
      assert.equal(urls.filter((one) => isEvidence(new URL(one).pathname)).length, asked);
    }
  });

  test("single requests replace a route that resets its connection", async (t) => {
    const node = await log.proxy(t, RegExp(EVIDENCE), () => ({ isReset: true }));
    for (const [file, [receipt, outcome]] of Object.entries(files)) {
      assert.equal(await outcomeOf(file, receipt, { node }), outcome, file);
    }
  });

  test("false parts make no verdict better, and missing ones change none", async (t) => {
    for (const [how, lie] of Object.entries(LIES_ABOUT_PARTS)) {
      const node = await log.proxy(t, RegExp(EVIDENCE), lie);
      const mayFail = /twins first|forged proofs/.test(how);
      for (const [file, [receipt, outcome]] of Object.entries(files)) {
        const told = await outcomeOf(file, receipt, { node });
        assert.ok(told === outcome || (mayFail && told === "unchecked"), `${file}, if it ${how}: ${told}`);
      }
    }
  });

  test("a first statement that was withdrawn in advance, or that a lagging node has missed, doesn't stand", async (t) => {
    const other = new Log();
    await other.start();
    t.after(() => other.remove());
    const { receipt } = await attest("early", key, other.url, other.anchor);
    const writer = new Writer(key, new WriterNodes(url, jurat.readAnchor(anchor)));
    await writer.withdraw([withdrawalSubject(attestationIn(receipt))], "staged");
    assert.equal((await attest("early", key, url, anchor)).status, "withdrawn");

    const old = await (await fetch(`${url}/checkpoint?certified`)).text();
    const missed = await attest("missed", key, url, anchor);
    await withdraw(missed.receipt, "staged", key, url, anchor);
    const lagging = await log.proxy(t, /checkpoint/, () => old);
    // By a slow clock, the old receipt looks new.
    t.mock.method(Date, "now", () => Date.parse(missed.verdict.no_later_than) - 5000);
    assert.equal((await attest("missed", key, lagging, anchor)).status, "unknown");
  });

  test("1 000 statements about a file take three", async (t) => {
    const strangers = (count) => range(count).map((at) => generateKey(`stranger${at}.example`));
    const crowds = {
      own: Array(999).fill(key),
      strangers: strangers(999),
      mixed: strangers(999).map((stranger, at) => [stranger, key, colleague][at % 3]),
    };
    for (const [file, keys] of Object.entries(crowds)) {
      const receipt = await signed(file);
      await flood(file, keys);
      const options = { ...pins, node: url };
      const { outcome } = await within(t, [3, 40], () => judge(file, [{ receipt }], anchor, options));
      assert.equal(outcome, "trusted");
    }
  });

  test("many events, files and the files of a folder are asked about in parts", async (t) => {
    const pairs = [];
    const events = range(1000).map((at) => new jurat.AuditEvent(at, { at }));
    await attestMany(events, key, url, anchor, ({ record, receipt }) => pairs.push([record, receipt]));
    assert.equal(await within(t, [4, 34], () => trustedMany(pairs, anchor, { ...pins, node: url })), 1000);

    const contents = range(500).map((at) => `content ${at}`);
    for (const _ of ["new", "repeated"]) {
      assert.equal(await within(t, [6, 20], () => attestMany(contents, key, url, anchor, () => {})), 500);
    }

    mkdirSync(log.path("folder"));
    const folder = range(1000).map((at) => ({ path: `${at}`, file: `part ${at}` }));
    for (const { path, file } of folder) log.write(`folder/${path}`, file);
    log.run(`attest --manifest folder --key desk.key --node ${url}`);
    const [manifest, receipt] = ["folder.jurat.json", "folder.jurat.json.jurat"].map(log.read);
    assert.equal(await within(t, [3, 18], () => outcomeOf({ folder }, receipt, { manifest })), "trusted");
  });
});
