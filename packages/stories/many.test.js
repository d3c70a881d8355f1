// Many files and events in one call of both packages, at real nodes that lose responses, run out of quota, lie or fail.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { after, mock, test } from "node:test";
import { attest, readKey, withdraw, withdrawAll } from "../js/src/index.js";
import { Log } from "../js/test/log.js";
import { Council } from "../page/test/council.js";
import { EVIDENCE, isEvidence, join, split } from "./evidence.js";
import { clientsWith } from "./many-clients.js";
import { Python } from "./python.js";

/** That of a batch. */
const BATCH = 1000;

const log = new Log();
const python = new Python();
const clients = clientsWith(python);
after(async () => {
  python.stop();
  await log.remove();
});
mock.method(console, "warn", () => {});

await log.start();
const { anchor, url } = log;
log.write("council.json", anchor);
const { vkey } = log.run("keygen --name shop.example -o shop.key");
log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key shop.key --node ${url}`);
const keyFile = log.path("shop.key");
const key = await readKey(log.read("shop.key"));

const range = (length, from = 0) => Array.from({ length }, (_, at) => from + at);
const sha256 = (content) => createHash("sha256").update(content).digest("hex");
const events = (name, count) => range(count).map((at) => ({ id: `${name} ${at}`, event: { action: "login" } }));
const places = (results) => results.map(({ at }) => at);
const get = (address, options) => fetch(address, { ...options, headers: { ...options?.headers, connection: "close" } });
const sizeAt = async (node) => Number((await (await get(`${node}/checkpoint`)).text()).split("\n")[1]);
const isSubmission = ({ method }) => method === "POST";
const linesIn = (body) => String(body).trimEnd().split("\n");

/**
 * Returns the URL of a relay. `handle` gets each request with a function that passes it on, and returns the response, or
 * nothing to break the connection.
 */
async function relay(context, handle, node = url) {
  const server = createServer(async (incoming, outgoing) => {
    const { method, url: path } = incoming;
    const body = method === "POST" ? await buffer(incoming) : undefined;
    async function forward(sent = body) {
      const headers = sent ? { "content-type": incoming.headers["content-type"] } : {};
      const response = await get(node + path, { method, headers, body: sent });
      const retryAfter = response.headers.get("retry-after");
      const bytes = Buffer.from(await response.arrayBuffer());
      return { status: response.status, headers: retryAfter ? { "retry-after": retryAfter } : {}, body: bytes };
    }
    const response = await handle({ method, path, body }, forward).catch(() => null);
    if (response) outgoing.writeHead(response.status, response.headers).end(response.body);
    else outgoing.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

/** Returns a relay's URL, with the requests that it has seen. */
async function watching(context) {
  const requests = [];
  return { requests, node: await relay(context, (request, forward) => requests.push(request) && forward()) };
}

/** Returns the URL of a relay that changes the lines of each response to a submission. */
const changingLines = (context, change) =>
  relay(context, async (request, forward) => {
    const response = await forward();
    if (!isSubmission(request)) return response;
    const lines = change(linesIn(response.body).map((line) => JSON.parse(line)));
    return { ...response, body: lines.map((line) => `${JSON.stringify(line)}\n`).join("") };
  });

test("both packages write the records of the manual, and the command reads them", async () => {
  const manual = readFileSync(new URL("../../docs/formats.md", import.meta.url), "utf8");
  const [, line, ...records] = /^(PRIVATE\+KEY\+example\/events\S+)\n\n(.*\n)(.*\n)/m.exec(manual);
  log.write("example.key", `${line}\n`);
  const items = [
    { id: 7, event: { user: "zoë", action: "login", tries: [1, null] } },
    { id: "dump-1", hex: "00ff0a" },
  ];
  const results = [];
  for (const client of Object.values(clients)) {
    const { kept } = await client.attest({ items, key: log.path("example.key"), node: url, anchor, options: {} });
    assert.deepEqual(
      kept.map(({ record }) => record),
      records,
    );
    results.push(kept);
  }
  assert.deepEqual(results[0], results[1]);

  const signer = (await readKey(log.read("example.key"))).vkey;
  const verify = `verify event --strict --attestor ${signer} --council council.json`;
  log.write("event", records[0]);
  assert.equal(log.run(`${verify} --node ${url}`).outcome, "trusted");
  log.write("event.jurat", results[0][0].receipt);
  assert.equal(log.run(`${verify} --offline`).outcome, "trusted");
  log.write("event", records[0].replace("login", "logout"));
  assert.equal(log.run(`${verify} --offline`, 1).outcome, "invalid");
});

test("both packages give an event the same record, however its numbers and names are written", async () => {
  const edges = "1.0 -0.0 250.50 1e-4 1e-5 1e-6 9.9e-7 1e15 1e16 9.9e20 1e21 -1e100 5e-324 1.7976931348623157e308";
  const doubles = range(300).map((seed) => Buffer.from(sha256(`${seed}`), "hex").readDoubleBE());
  const nearOne = doubles.map((one, at) => one.toExponential(at % 17).replace(/e.*/, `e${(at % 32) - 9}`));
  const numbers = [...edges.split(" "), ...nearOne, ...doubles.map((one) => one.toExponential())];
  const names = { "\uffff": 1, "😀": 2, "\x7f\n/": 3, 10: 4, 9: 5 };
  const recordBy = async (language, read) => {
    const items = [{ id: "spellings", event: { names, numbers: numbers.map(read) } }];
    return (await clients[language].attest({ items, key: keyFile, node: url, anchor, options: {} })).kept[0].record;
  };
  assert.equal(await recordBy("python", (text) => JSON.rawJSON(text)), await recordBy("js", Number));
});

for (const [language, client] of Object.entries(clients)) {
  const other = clients[language === "js" ? "python" : "js"];
  const attestAll = (items, node = url, options = {}) => client.attest({ items, key: keyFile, node, anchor, options });
  const trustAll = (files, node = url, reader = client) =>
    reader.trust({ files, anchor, options: { federations: ["fed:lab"], node } });
  const pairsOf = (kept) => kept.map(({ record, receipt }) => [record, [{ receipt }]]);
  function file(name, content = `${language} ${name}`) {
    log.write(`${language}-${name}`, content);
    return { path: log.path(`${language}-${name}`) };
  }

  test(`${language}: events go in batches without a look-up, and equal ones stay apart`, async (context) => {
    const before = await sizeAt(url);
    const { node, requests } = await watching(context);
    const items = events(`${language} equal`, BATCH + 5);
    const { kept, count } = await attestAll(items, node);
    assert.equal(count, items.length);
    assert.deepEqual(places(kept), range(count));
    assert.equal(new Set(kept.map(({ index }) => index)).size, count);
    assert.equal(await sizeAt(url), before + count);
    // The first batch is handed over before the call takes more.
    assert.equal(kept[BATCH - 1].taken, BATCH);
    assert.deepEqual(
      requests.filter(({ path }) => path !== "/api/v1/council").map(({ body }) => linesIn(body).length),
      [BATCH, 5],
    );

    const statement = JSON.parse(atob(JSON.parse(linesIn(requests.at(-1).body)[4]).payload));
    assert.deepEqual(statement.subject, [{ digest: { sha256: sha256(kept.at(-1).record) } }]);
    assert.deepEqual(statement.predicate, { attestor: vkey });
    assert.equal(new Set(kept.map(({ record }) => JSON.parse(record).salt)).size, count);
    assert.equal((await trustAll(pairsOf(kept.slice(-40)), url, other)).count, 40);
  });

  test(`${language}: another key gives an event another salt`, async () => {
    log.run(`keygen --name other.example -o ${language}.key`);
    const items = events(`${language} shared`, 1);
    const theirs = await client.attest({ items, key: log.path(`${language}.key`), node: url, anchor, options: {} });
    const salts = [theirs, await attestAll(items)].map(({ kept }) => JSON.parse(kept[0].record).salt);
    assert.notEqual(salts[0], salts[1]);
  });

  test(`${language}: a lost response doubles nothing, even if another program repeats the call`, async (context) => {
    let losses = 1;
    const losing = await relay(context, async (request, forward) => {
      const response = await forward();
      return isSubmission(request) && losses-- > 0 ? null : response;
    });
    const before = await sizeAt(url);
    assert.equal((await attestAll(events(`${language} lost once`, 3), losing)).count, 3);
    assert.equal(await sizeAt(url), before + 3);

    losses = Number.POSITIVE_INFINITY;
    const items = events(`${language} lost`, 3);
    const failed = await attestAll(items, losing);
    assert.deepEqual([failed.kept, failed.isStopped], [[], true]);
    assert.deepEqual(
      failed.unlogged.map(({ at, mayBeLogged }) => [at, mayBeLogged]),
      range(3).map((at) => [at, true]),
    );
    // The members come in another order, as from a database, and one event comes twice.
    const reordered = [
      { id: 1, event: { a: 1, b: 2 } },
      { id: "1", event: { b: 2, a: 1 } },
    ].map((one) => ({
      ...one,
      id: `${language}${one.id}`,
    }));
    const again = await other.attest({ items: [...items, ...reordered], key: keyFile, node: url, anchor, options: {} });
    assert.equal(again.count, 5);
    assert.equal(await sizeAt(url), before + 7);

    // Only its manifest can prove a private file.
    const [{ manifest }] = (await attestAll([file("lost memo")], losing, { private: true })).unlogged;
    assert.equal(log.run(`find ${sha256(manifest)} --node ${url}`).index, before + 7);
  });

  test(`${language}: a quota in mid-batch leaves each event accounted for`, async (context) => {
    const small = new Log("--writers known --allowance federations=20KiB");
    await small.start();
    context.after(() => small.remove());
    small.run(`federation add-attestors ${vkey} --as fed:lab --key log --key ${keyFile} --node ${small.url}`);
    const items = events("quota", BATCH + 5);
    const call = { items, key: keyFile, node: small.url, anchor: small.anchor, options: {} };
    const before = await sizeAt(small.url);
    const { kept, unlogged, logged, taken, isStopped, refusal } = await client.attest(call);
    assert.ok(kept.length > 0 && unlogged.length > 0);
    assert.deepEqual([logged, await sizeAt(small.url)], [kept.length, before + kept.length]);
    assert.deepEqual(new Set(places([...kept, ...unlogged])), new Set(range(BATCH)));
    assert.deepEqual([taken, logged + unlogged.length, isStopped], [BATCH, BATCH, true]);
    assert.ok(unlogged.every(({ mayBeLogged }) => !mayBeLogged));
    assert.deepEqual([refusal.status, refusal.title], [429, "allowance used up"]);
    assert.ok(refusal.retryAfter > 0);

    small.run(`proposal create --allowance fed:lab=1MiB --description more --key log --node ${small.url}`);
    const raised = await sizeAt(small.url);
    assert.equal((await client.attest({ ...call, items: items.slice(0, 100) })).count, 100);
    assert.equal(await sizeAt(small.url), raised + 100 - kept.filter(({ at }) => at < 100).length);
  });

  test(`${language}: a stranger pays for a batch, which is halved if it costs too much`, async (context) => {
    const limited = new Log("--writers limited --allowance strangers=5KiB");
    await limited.start();
    context.after(() => limited.remove());
    const sent = [];
    const node = await relay(
      context,
      async ({ method, path, body }, forward) => {
        if (method !== "POST") return forward();
        sent.push([linesIn(body).length, path.includes("stamp=")]);
        return linesIn(body).length > 4 ? { status: 402, body: '{"price":30}' } : forward();
      },
      limited.url,
    );
    const call = { items: events("paid", 8), key: keyFile, node, anchor: limited.anchor, options: {} };
    assert.equal((await client.attest(call)).count, 8);
    assert.deepEqual(
      [sent[0], sent[1], sent.at(-1)],
      [
        [8, false],
        [4, false],
        [4, true],
      ],
    );
  });

  test(`${language}: a log without free text gets a batch's digests alone`, async (context) => {
    const strict = new Log("--writers limited --free-text no");
    await strict.start();
    context.after(() => strict.remove());
    const items = ["bare", "plain"].map((name) => file(name));
    const call = { items, key: keyFile, node: strict.url, anchor: strict.anchor, options: {} };
    assert.equal((await client.attest(call)).count, 2);
  });

  test(`${language}: no false receipt is kept`, async (context) => {
    const [stranger] = (await attestAll(events(`${language} earlier`, 1))).kept;
    const edit = (change) => (lines) => lines.with(1, { receipt: change(lines[1].receipt) });
    const flip = (text) => (text[0] === "A" ? "B" : "A") + text.slice(1);
    const lies = {
      "another line's receipt": (lines) => lines.with(1, lines[0]),
      "an earlier entry's receipt": edit(() => stranger.receipt),
      "another index": edit((text) => text.replace(/^index (\d+)$/m, (_, index) => `index ${index ^ 1}`)),
      "a false proof": edit((text) => text.replace(/(?<=^index \d+\n).*/m, flip)),
      "a false cosignature": edit((text) => text.replace(/.{20}\n$/, flip)),
      "no cosignature": edit((text) => text.replace(/.*\n$/, "")),
      "a promise": (lines) => lines.with(1, { leaf_hash: lines[1].leaf_hash }),
    };
    for (const [name, lie] of Object.entries(lies)) {
      const liar = await changingLines(context, lie);
      const items = events(`${language} ${name}`, 3);
      const { kept, unlogged, isStopped } = await attestAll(items, liar);
      assert.deepEqual([places(kept), places(unlogged), unlogged[0].mayBeLogged], [[0, 2], [1], true], name);
      assert.ok(isStopped, name);
      const mended = await attestAll(items, [liar, url]);
      assert.equal((await trustAll(pairsOf(mended.kept))).count, 3, name);
    }
    const cut = await attestAll(
      events(`${language} cut`, 3),
      await changingLines(context, (lines) => lines.slice(0, 1)),
    );
    assert.deepEqual([places(cut.kept), places(cut.unlogged)], [[0], [1, 2]]);
  });

  test(`${language}: a busy line is sent again, and a refused one stops no other`, async (context) => {
    const problem = (status) => ({ error: { status, title: "a title", detail: "a reason" } });
    const sizes = [];
    const busy = await changingLines(context, (lines) =>
      sizes.push(lines.length) === 1 ? [lines[0], problem(503), problem(503)] : lines,
    );
    assert.equal((await attestAll(events(`${language} busy`, 3), busy)).count, 3);
    assert.deepEqual(sizes, [3, 2]);

    // The node itself refuses the entry whose signature the relay has spoilt.
    let isFirst = true;
    const spoiling = await relay(context, (request, forward) => {
      if (!isSubmission(request) || !isFirst) return forward();
      isFirst = false;
      return forward(String(request.body).replace(/(?<="sig":")./, (letter) => (letter === "A" ? "B" : "A")));
    });
    const { logged, unlogged, isStopped } = await attestAll(events(`${language} equal spoilt`, BATCH + 2), spoiling);
    assert.deepEqual([logged, isStopped], [BATCH + 1, false]);
    assert.deepEqual(unlogged, [{ at: 0, check: "registry", mayBeLogged: false, manifest: null }]);
  });

  test(`${language}: an input that fails loses none of its earlier items`, async () => {
    const { kept, thrown } = await attestAll([...events(`${language} early`, 2), { raises: "the database is gone" }]);
    assert.deepEqual([places(kept), thrown], [[0, 1], "the database is gone"]);
  });

  test(`${language}: files have the defaults of a routine run, and share their requests`, async (context) => {
    const [withdrawn, secret, changed, corrected] = ["withdrawn", "secret", "changed", "corrected"].map((name) =>
      file(name),
    );
    await attestAll([withdrawn, changed, corrected], url, { caption: "first" });
    await attestAll([secret], url, { private: true });
    await withdrawAll(`${language} withdrawn`, "staged", key, url, anchor);
    await attest(`${language} corrected`, key, url, anchor, { caption: "second" });
    file("changed", `${language} damaged`);
    const fresh = range(70).map((at) => file(`report ${at}`));
    const items = [withdrawn, secret, changed, { path: log.path("missing") }, corrected, ...fresh];

    const before = await sizeAt(url);
    const { node, requests } = await watching(context);
    const { kept, unlogged, isStopped } = await attestAll(items, node, { caption: "first" });
    assert.deepEqual(
      unlogged.map(({ at, check, mayBeLogged }) => [at, check, mayBeLogged]),
      ["withdrawn", "manifest", "subject", null].map((check, at) => [at, check, false]),
    );
    assert.deepEqual([places(kept), isStopped], [range(71, 4), false]);
    assert.deepEqual(
      kept.map(({ status }) => status),
      ["corrected", ...fresh.map(() => "stands")],
    );
    assert.equal(await sizeAt(url), before + fresh.length);
    assert.ok(requests.length < fresh.length, `${requests.length} requests`);

    const statements = linesIn(requests.find(isSubmission).body).map((line) => atob(JSON.parse(line).payload));
    const told = [...requests.map(({ path }) => path), ...statements].join();
    for (const hidden of ["report", sha256(`${language} secret`), sha256(`${language} damaged`)]) {
      assert.ok(!told.includes(hidden), hidden);
    }
    log.run(`verify ${language}-corrected --strict --attestor ${vkey} --council council.json --node ${url}`);

    const options = { vouchAgain: true, public: true, acceptChanges: true };
    assert.equal((await attestAll([withdrawn, secret, changed], url, options)).count, 3);
  });

  test(`${language}: private files stay private in bulk`, async (context) => {
    const { node, requests } = await watching(context);
    const names = range(40).map((at) => `memo ${at}`);
    const { kept } = await attestAll(
      names.map((name) => file(name)),
      node,
      { private: true },
    );
    const files = kept.map(({ receipt, manifest }, at) => [`${language} ${names[at]}`, [{ receipt, manifest }]]);
    // Without its manifest, the receipt fails, and the file may still be private.
    const { untrusted } = await trustAll([...files, [files[0][0], [{ receipt: kept[0].receipt }]]], node);
    assert.deepEqual(untrusted, [[40, "invalid"]]);
    const told = requests.map(({ path }) => path).join();
    assert.ok(told.includes(EVIDENCE) && files.every(([content]) => !told.includes(sha256(content))));
    assert.match((await attestAll(events("private", 1), url, { private: true, caption: "x" })).said, /salted already/);
  });

  test(`${language}: a node that lies in bulk revives no file, and makes none trusted`, async (context) => {
    const contents = range(40).map((at) => `${language} bulk ${at}`);
    const items = contents.map((content) => ({ sha256: sha256(content) }));
    const { kept } = await attestAll(items);
    const oldSize = await sizeAt(url);
    await withdraw(kept[7].receipt, "wrong", key, url, anchor);
    const files = contents.map((content, at) => [content, at % 2 === 0 ? [] : [{ receipt: kept[at].receipt }]]);

    const inBulk = (change) =>
      relay(context, async ({ path }, forward) => (isEvidence(path) ? change(path) : forward()));
    const partsAt = async (path) => split(Buffer.from(await (await get(url + path)).arrayBuffer()));
    const serving = (parts) => ({ status: 200, body: join(parts) });
    const isProof = ({ path }) => /subjects\/(?!7374616e64696e67)/.test(path);
    /** Returns the lie that gives some parts other bodies. */
    const replacing = (isMeant, bodyFor) => async (path) => {
      const parts = await partsAt(path);
      const meant = parts.filter(isMeant);
      const bodies = await Promise.all(meant.map(bodyFor));
      return serving(parts.map((part) => ({ ...part, body: bodies[meant.indexOf(part)] ?? part.body })));
    };
    const lies = {
      "an older size": replacing(isProof, async ({ path }) =>
        Buffer.from(await (await get(`${url}/${path.replace(/size=\d+/, `size=${oldSize}`)}`)).arrayBuffer()),
      ),
      "other subjects": replacing(isProof, (_, at, all) => all.at(-1 - at).body),
      "other indexes": replacing(
        ({ path }) => path.includes("subject="),
        () => Buffer.from('{"attestations":[{"index":0}]}'),
      ),
    };
    for (const [name, lie] of Object.entries(lies)) {
      const liar = await inBulk(lie);
      assert.ok(
        (await trustAll(files, liar)).untrusted.some(([at]) => at === 7),
        name,
      );
      assert.ok(places((await attestAll(items, liar)).unlogged).includes(7), name);
      assert.deepEqual((await trustAll(files, [liar, url])).untrusted, [[7, "withdrawn"]], name);
    }
    for (const response of [{ status: 404 }, { status: 200, body: "[" }, serving([])]) {
      assert.deepEqual((await trustAll(files, await inBulk(() => response))).untrusted, [[7, "withdrawn"]]);
    }
    assert.equal(await sizeAt(url), oldSize + 1);
  });

  test(`${language}: a check of many names each that fails, and stops if the node is down`, async (context) => {
    const { kept } = await attestAll(events(`${language} audit`, 60));
    await withdraw(kept[3].receipt, "wrong", key, url, anchor);
    const files = pairsOf(kept)
      .with(1, [kept[1].record.replace("login", "logout"), [{ receipt: kept[1].receipt }]])
      .with(2, [kept[2].record.replace("login", "logout"), []])
      .with(4, [kept[4].record, []]);
    const { node, requests } = await watching(context);
    const { trusted, untrusted, indexes, isStopped } = await trustAll(files, node);
    assert.deepEqual(untrusted, [
      [1, "invalid"],
      [2, "unchecked"],
      [3, "withdrawn"],
    ]);
    assert.deepEqual([trusted, isStopped], [57, false]);
    assert.deepEqual(
      indexes,
      kept.toSpliced(1, 3).map(({ index }) => index),
    );
    assert.ok(requests.length < 20, `${requests.length} requests`);

    const offline = await client.trust({ files: pairsOf(kept), anchor, options: { attestors: [vkey] } });
    assert.equal(offline.count, 60);
    const down = await relay(context, async () => null);
    assert.deepEqual(await trustAll(files, down), {
      indexes: [],
      trusted: 0,
      untrusted: [[0, "unchecked"]],
      isStopped: true,
    });
    const stopped = await attestAll([...range(BATCH + 1).map((at) => ({ sha256: sha256(`down ${at}`) }))], down);
    assert.deepEqual([stopped.taken, stopped.unlogged.length, stopped.isStopped], [BATCH, BATCH, true]);
    assert.ok(stopped.unlogged.every(({ mayBeLogged }) => !mayBeLogged));
  });
}

test("a folder of over 10 000 files is asked about", async () => {
  mkdirSync(log.path("archive"));
  const contents = range(10_001).map((at) => `archive ${at}`);
  for (const [at, content] of contents.entries()) log.write(`archive/${at}`, content);
  log.run(`attest --manifest archive --key shop.key --node ${url}`);
  const [manifest, receipt] = ["json", "json.jurat"].map((end) => String(log.read(`archive.jurat.${end}`)));
  const call = { files: [[{ path: log.path("archive") }, [{ receipt, manifest }]]], anchor };
  const options = { attestors: [vkey], node: url };
  assert.equal((await clients.js.trust({ ...call, options })).count, 1);

  // Python asks about the files in the order of their digests.
  const last = contents.reduce((one, other) => (sha256(one) > sha256(other) ? one : other));
  await attest(last, key, url, anchor, { finding: "forged" });
  assert.deepEqual((await clients.python.trust({ ...call, options })).untrusted, [[0, "disputed"]]);
});

test("a council logs each event once, although a member dies with a batch", async (context) => {
  const council = new Council();
  await council.start();
  context.after(() => council.remove());
  const history = String(council.read("council.json"));
  const [healthy, , , doomed] = council.urls;
  // The member has the batch when it dies, so the others may order it too.
  const dying = await relay(
    context,
    async (request, forward) => {
      if (!isSubmission(request)) return forward();
      await forward();
      council.nodes[3].kill("SIGKILL");
    },
    doomed,
  );
  for (const [language, client] of Object.entries(clients)) {
    const before = await sizeAt(healthy);
    const call = { items: events(language, 50), key: keyFile, node: [dying, healthy], anchor: history, options: {} };
    const { kept, count } = await client.attest(call);
    assert.equal(count, 50);
    const files = kept.map(({ record, receipt }) => [record, [{ receipt }]]);
    const options = { attestors: [vkey], node: [doomed, healthy] };
    assert.equal((await client.trust({ files, anchor: history, options })).count, 50);
    assert.equal(await sizeAt(healthy), before + 50);
    assert.ok(council.nodes[3].killed);
  }
});
