// The requests that each call of both packages sends.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { attest, digest, judge, readKey, withdrawAll } from "../js/src/index.js";
import { Log, withdrawOwn } from "../js/test/log.js";
import { SINGLE_ROUTES } from "./evidence.js";
import { Python } from "./python.js";

const log = new Log();
const python = new Python();
after(async () => {
  python.stop();
  await log.remove();
});

await log.start();
const { anchor } = log;
for (const name of ["desk", "colleague"]) {
  const { vkey } = log.run(`keygen --name ${name}.example -o ${name}.key`);
  log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key ${name}.key --node ${log.url}`);
}
const key = await readKey(log.read("desk.key"));
const colleague = await readKey(log.read("colleague.key"));
const photo = { pdq: "5a".repeat(32), width: 3000, height: 2000 };

/** The files' contents are their names. */
const clients = {
  js: {
    toVerify: 7,
    file: (name) => Buffer.from(name),
    attest: async (file, node, options) => (await attest(file, key, node, anchor, options)).receipt,
    verify: (file, receipt, options) => judge(file, [{ receipt }], anchor, options),
    withdraw: (file, node) => withdrawOwn(file, "staged", key, node, anchor),
    failure: (file, node) => withdrawAll(file, "staged", key, node, anchor).catch(String),
    async warnings(context, file, options) {
      const { mock } = context.mock.method(console, "warn", () => {});
      await attest(file, key, log.url, anchor, options);
      return mock.calls.flatMap((call) => call.arguments).join("\n");
    },
  },
  python: {
    // Only this package says whether the entry was erased, for which it reads the entry's bundle.
    toVerify: 8,
    file: (name) => log.write(name, name) ?? log.path(name),
    attest: (path, node, options) => python.call("sign", { path, key: log.path("desk.key"), node, anchor, options }),
    verify: (path, receipt, options) => python.call("answer", { path, evidence: [{ receipt }], anchor, options }),
    withdraw: (path, node) =>
      python.call("retract", { path, key: log.path("desk.key"), node, anchor, reason: "staged" }),
    failure: async (path, node) =>
      (await python.call("told", { call: "retract", path, key: log.path("desk.key"), node, anchor, reason: "staged" }))
        .said,
    warnings: async (_, path, options) =>
      (await python.call("told", { call: "sign", path, key: log.path("desk.key"), node: log.url, anchor, options }))
        .said,
  },
};

/** Runs a call behind a relay, and fails if it sends too many requests, or repeats one without a write in between. */
async function within(context, limit, call) {
  const requests = [];
  const node = await log.proxy(context, /./, (body, { method, url }) => requests.push(`${method} ${url}`) && body);
  const result = await call(node);
  const listed = requests.join("\n");
  assert.ok(requests.length <= limit, `${requests.length} requests:\n${listed}`);
  for (const reads of listed.split(/^POST .*$/m).map((part) => part.split("\n").filter(Boolean))) {
    assert.equal(new Set(reads).size, reads.length, listed);
  }
  return result;
}

for (const [language, client] of Object.entries(clients)) {
  test(`${language}: a file's calls take few requests`, async (context) => {
    const [kept, staged] = ["kept", "staged"].map((name) => client.file(`${language} ${name}`));
    const receipt = await within(context, 5, (node) => client.attest(kept, node, { caption: "A bridge" }));
    const verify = async (node) => (await client.verify(kept, receipt, { node, federations: ["fed:lab"] })).outcome;
    assert.equal(await within(context, client.toVerify, verify), "trusted");
    await within(context, 12, (node) => client.attest(kept, node, { caption: "The north bridge" }));

    await client.attest(staged, log.url, {});
    const [withdrawal] = await within(context, 11, (node) => client.withdraw(staged, node));
    assert.deepEqual(withdrawal.still_standing, []);
  });

  test(`${language}: a photo's sizes share their look-ups`, async (context) => {
    const [file, ...sizes] = [0, 1, 2, 3, 4].map((size) => client.file(`${language} photo ${size}`));
    const renditions = sizes.map((file) => ({ file, width: 600, height: 400 }));
    await within(context, 9, (node) => client.attest(file, node, { photo, renditions }));
    await within(context, 16, (node) => client.attest(file, node, { caption: "A bridge" }));
    await within(context, 27, (node) => client.withdraw(file, node));
  });

  test(`${language}: an ended federation costs no further request, and a false end is not believed`, async (context) => {
    const id = `fed:${language}`;
    const [admin, staff] = ["admin", "staff"].map((role) => `${language}-${role}`);
    const [adminKey, staffKey] = [admin, staff].map((name) => log.run(`keygen --name ${name} -o ${name}.key`).vkey);
    const asAdmin = (line) => log.run(`federation ${line} --key ${admin}.key --node ${log.url}`);
    asAdmin(`register ${id} --name Paper --admin ${adminKey}`);
    asAdmin(`add-attestors ${staffKey} --as ${id} --key ${staff}.key`);
    const file = client.file(id);
    const { receipt } = await attest(Buffer.from(id), await readKey(log.read(`${staff}.key`)), log.url, anchor);
    asAdmin(`dissolve --as ${id} --yes`);

    // The log has grown since the receipt, so a tile has to show that it extends that checkpoint.
    const verify = async (node) => (await client.verify(file, receipt, { node, federations: [id] })).outcome;
    assert.equal(await within(context, client.toVerify + 1, verify), "trusted");

    const changed = (change) =>
      log.proxy(context, /proof\?size/, (body) => {
        const answer = JSON.parse(body);
        return JSON.stringify(answer.before ? { ...answer, before: change(answer.before, answer.last) } : answer);
      });
    assert.equal(await verify(await changed((before) => before)), "trusted");
    const lies = [
      () => undefined,
      () => [],
      (_, last) => [last],
      ([first]) => [{ ...first, hashes: first.hashes.toReversed() }],
    ];
    for (const lie of lies) assert.equal(await verify(await changed(lie)), "unchecked", String(lie));
  });

  test(`${language}: a late receipt doesn't hide the first date`, async () => {
    const file = client.file(`${language} old`);
    const first = await client.attest(file, log.url, {});
    const dateIn = async (receipt, node) =>
      (await client.verify(file, receipt, { node, attestors: [key.vkey] })).account.authors[0].first_logged;
    const date = await dateIn(first);
    let late = first;
    for (let round = 0; isDeepStrictEqual(await dateIn(late), date); round += 1) {
      await pause(300);
      await client.attest(client.file(`${language} later ${round}`), log.url, {});
      log.run(`log prove ${/^index (\d+)$/m.exec(first)[1]} --node ${log.url} -o ${language}${round}.jurat`);
      late = String(log.read(`${language}${round}.jurat`));
    }
    assert.deepEqual(await dateIn(late, log.url), date);
  });

  test(`${language}: a node that lags doesn't show that no colleague is left`, async (context) => {
    const name = `${language} lagging`;
    await client.attest(client.file(name), log.url, {});
    const frozen = new Map();
    const freeze = (body, { url }) => frozen.get(url) ?? frozen.set(url, body).get(url);
    const lagging = await log.proxy(context, SINGLE_ROUTES, freeze);
    for (const path of ["checkpoint?certified", `api/v1/subjects/${await digest(Buffer.from(name))}/proof`]) {
      await (await fetch(`${lagging}/${path}`)).arrayBuffer();
    }
    await client.attest(client.file(`${name} behind`), log.url, {});

    let isDown = false;
    const failing = await log.proxy(context, /./, (body, { method }) => {
      if (isDown) return 500;
      isDown = method === "POST";
      return body;
    });
    assert.match(await client.failure(client.file(name), [failing, lagging]), /may still stand/);
  });

  test(`${language}: a colleague's statement that arrives during a withdrawal is named`, async (context) => {
    const name = `${language} raced`;
    await client.attest(client.file(name), log.url, {});
    log.write("raced", name);
    const node = await log.proxy(context, /wait=receipt/, (body) => {
      log.run(`attest raced --vouch-again --key colleague.key --node ${log.url} -o raced-${language}.jurat`);
      return body;
    });
    const [{ still_standing }] = await client.withdraw(client.file(name), node);
    assert.deepEqual(
      still_standing.map(({ attestor }) => attestor),
      [colleague.vkey],
    );
  });
}

// These come last, since a withheld entry costs its neighbours further requests.
for (const [language, client] of Object.entries(clients)) {
  test(`${language}: a caption's fate is unknown if a new size has a withheld entry`, async (context) => {
    const [file, size] = ["whole", "crop"].map((name) => client.file(`${language} ${name}`));
    const { verdict } = await attest(Buffer.from(`${language} crop`), colleague, log.url, anchor);
    await client.attest(file, log.url, {});
    log.run(`log withhold log ${verdict.index} --reason order`);
    const listed = async () => (await (await fetch(`${log.url}/api/v1/redactions`)).json()).redacted;
    while (!(await listed()).some(({ index }) => index === verdict.index)) await pause(50);
    const options = {
      caption: "A bridge",
      vouchAgain: true,
      photo,
      renditions: [{ file: size, width: 600, height: 400 }],
    };
    assert.match(await client.warnings(context, file, options), /neither withdrawn nor corrected/);
  });
}

test("a routine run skips a withdrawn file, whether a node empties, refuses or prunes its entries", async (context) => {
  const pruning = new Log();
  await pruning.start();
  context.after(() => pruning.remove());
  const signed = (name) => attest(Buffer.from(name), key, pruning.url, pruning.anchor, { caption: name });
  const routine = {
    js: (name, node) =>
      attest(Buffer.from(name), key, node, pruning.anchor, { routine: true }).then(
        () => "done",
        ({ check }) => (check === "withdrawn" ? "skipped" : "failed"),
      ),
    async python(name, node) {
      const call = { call: "sign", path: clients.python.file(name), key: log.path("desk.key"), node };
      return (await python.call("told", { ...call, anchor: pruning.anchor, options: { routine: true } })).result;
    },
  };
  for (const name of [...Object.keys(routine), "staged"]) await signed(name);
  await attest(Buffer.from("staged"), colleague, pruning.url, pruning.anchor);
  await withdrawOwn(Buffer.from("staged"), "staged", key, pruning.url, pruning.anchor);
  const listing = new RegExp(`subject=${await digest(Buffer.from("staged"))}`);
  const emptying = await pruning.proxy(context, listing, () => '{"attestations":[]}');
  for (const run of Object.values(routine)) assert.equal(await run("staged", emptying), "skipped");

  await attest(Buffer.from("staged"), key, pruning.url, pruning.anchor, { caption: "again", vouchAgain: true });
  await withdrawOwn(Buffer.from("staged"), "staged", key, pruning.url, pruning.anchor);
  for (const routes of [/subject=/, /\/proof/]) {
    const closed = await pruning.proxy(context, routes, () => 404);
    for (const run of Object.values(routine)) assert.equal(await run("staged", closed), "skipped", String(routes));
  }

  const bundle = Array.from({ length: 256 }, (_, number) => pruning.write(`${number}`, `${number}`) ?? number);
  pruning.run(`attest ${bundle.join(" ")} --key ${log.path("desk.key")} --node ${pruning.url}`);
  await pruning.stop();
  await pruning.start("log", "--http-minimum-index", "256");
  for (const [name, run] of Object.entries(routine)) assert.equal(await run(name, pruning.url), "skipped", name);
  for (const [name, run] of Object.entries(routine)) assert.equal(await run(`new ${name}`, pruning.url), "done", name);
});

test("a routine run signs nothing at a stale node", async (context) => {
  await attest(Buffer.from("known"), key, log.url, anchor);
  const later = Date.now() + 2 * 60 * 60 * 1000;
  context.mock.method(Date, "now", () => later);
  for (const name of ["known", "unknown"]) {
    const options = { caption: "A bridge", routine: true };
    await assert.rejects(attest(Buffer.from(name), key, log.url, anchor, options), /skipped: .* is stale/);

    const call = { path: clients.python.file(name), key: log.path("desk.key"), node: log.url, anchor, options };
    const { result, said } = await python.call("told", { call: "sign_hours_later", ...call });
    assert.match(`${result}: ${said}`, /^failed: .*skipped: .* is stale/);
  }
});
