// The requests that each call of both packages sends. They are sequential, so each is a round trip.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { attest, judge, readKey, withdrawAll } from "../js/src/index.js";
import { Log } from "../js/test/log.js";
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

/** The files' contents are their names. */
const clients = {
  js: {
    toVerify: 6,
    file: (name) => Buffer.from(name),
    attest: async (file, node, options) => (await attest(file, key, node, anchor, options)).receipt,
    verify: async (file, receipt, options) => (await judge(file, [{ receipt }], anchor, options)).outcome,
    withdraw: (file, node) => withdrawAll(file, "staged", key, node, anchor),
  },
  python: {
    // Only this package says whether the entry was erased, for which it reads the entry's bundle.
    toVerify: 7,
    file: (name) => log.write(name, name) ?? log.path(name),
    attest: (path, node, options) => python.call("sign", { path, key: log.path("desk.key"), node, anchor, options }),
    verify: async (path, receipt, options) =>
      (await python.call("answer", { path, evidence: [{ receipt }], anchor, options })).outcome,
    withdraw: (path, node) =>
      python.call("retract", { path, key: log.path("desk.key"), node, anchor, reason: "staged" }),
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
    const verify = (node) => client.verify(kept, receipt, { node, federations: ["fed:lab"] });
    assert.equal(await within(context, client.toVerify, verify), "trusted");
    await within(context, 12, (node) => client.attest(kept, node, { caption: "The north bridge" }));

    await client.attest(staged, log.url, {});
    const [withdrawal] = await within(context, 11, (node) => client.withdraw(staged, node));
    assert.deepEqual(withdrawal.still_standing, []);
  });

  test(`${language}: a photo's sizes share their look-ups`, async (context) => {
    const [file, ...sizes] = [0, 1, 2, 3, 4].map((size) => client.file(`${language} photo ${size}`));
    const photo = { pdq: "5a".repeat(32), width: 3000, height: 2000 };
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
    const verify = (node) => client.verify(file, receipt, { node, federations: [id] });
    assert.equal(await within(context, client.toVerify + 1, verify), "trusted");

    const changed = (change) =>
      log.proxy(context, /proof\?size/, (body) => {
        const answer = JSON.parse(body);
        return JSON.stringify(answer.before ? { ...answer, before: change(answer.before, answer.last) } : answer);
      });
    assert.equal(await verify(await changed(() => undefined)), "trusted");
    const lies = [() => [], (_, last) => [last], ([first]) => [{ ...first, hashes: first.hashes.toReversed() }]];
    for (const lie of lies) assert.equal(await verify(await changed(lie)), "unchecked", String(lie));
  });

  test(`${language}: a colleague's statement that arrives during a withdrawal is named`, async (context) => {
    const name = `${language} raced`;
    await client.attest(client.file(name), log.url, {});
    log.write("raced", name);
    const node = await log.proxy(context, /wait=receipt/, (body) => {
      log.run(`attest raced --key colleague.key --node ${log.url} -o ${language}.jurat`);
      return body;
    });
    const [{ still_standing }] = await client.withdraw(client.file(name), node);
    assert.deepEqual(
      still_standing.map(({ attestor }) => attestor),
      [colleague.vkey],
    );
  });
}
