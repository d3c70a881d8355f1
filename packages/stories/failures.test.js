// Fails each request of a write in turn, in both packages. Nothing half done is reported as done, and a retry finishes
// the job once.

import assert from "node:assert/strict";
import { after, mock, test } from "node:test";
import { attest, judge, readKey, withdrawAll } from "../js/src/index.js";
import { Log } from "../js/test/log.js";
import { isEvidence, SINGLE_ROUTES } from "./evidence.js";
import { Python } from "./python.js";

const log = new Log();
const python = new Python();
after(async () => {
  python.stop();
  await log.remove();
});
mock.method(console, "warn", () => {});

await log.start();
const { anchor, url } = log;
const { vkey } = log.run("keygen --name desk.example -o desk.key");
log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key desk.key --node ${url}`);
const key = await readKey(log.read("desk.key"));
const photo = { pdq: "5a".repeat(32), width: 3000, height: 2000 };

/** @param {Promise<unknown>} call */
const told = (call) =>
  call.then(
    () => "done",
    (error) => (error.check ? { withdrawn: "skipped" }[error.check] || "failed" : Promise.reject(error)),
  );

async function toldByPython(call, content, node, parameters) {
  log.write("file", content);
  const common = { call, path: log.path("file"), key: log.path("desk.key"), node, anchor };
  return (await python.call("told", { ...common, ...parameters })).result;
}

const clients = {
  js: {
    attest: (content, node, options) => told(attest(content, key, node, anchor, options)),
    withdraw: (content, node) => told(withdrawAll(content, "staged", key, node, anchor)),
  },
  python: {
    attest: (content, node, options) => toldByPython("sign", content, node, { options }),
    withdraw: (content, node) => toldByPython("retract", content, node, { reason: "staged" }),
  },
};

const size = async () => Number((await (await fetch(`${url}/checkpoint`)).text()).split("\n")[1]);
const readersSee = (content) => judge(content, [], anchor, { node: url, attestors: [vkey] });
const publish = (content) =>
  attest(content, key, url, anchor, { caption: "first", photo, renditions: [{ file: `${content} small` }] });

/**
 * Plays rounds, each with a new name and a relay that fails a later request, until one has no such request. Single
 * requests make up for evidence that fails, so the rounds are repeated at a node without that route.
 * @param {import("node:test").TestContext} context
 * @param {(name: string, node: string) => Promise<void>} round
 * @param {boolean} isLasting Whether the same request fails each time in its round, and is missing from the evidence.
 */
async function withEachFailure(context, round, isLasting = false) {
  for (const hasEvidence of [true, false]) {
    let left = -1;
    let failed;
    const node = await log.proxy(context, isLasting && hasEvidence ? SINGLE_ROUTES : /./, (body, { url }) => {
      if (!hasEvidence && isEvidence(url)) return 404;
      if (left-- === 0) failed = url;
      return url === failed && (isLasting || left === -1) ? 500 : body;
    });
    for (let failing = 0; left < 0; failing += 1) {
      left = failing;
      failed = undefined;
      const name = `${hasEvidence ? "request" : "single request"} ${failing}`;
      await context.test(name, () => round(`${context.name} ${name}`, node));
    }
  }
}

for (const [language, client] of Object.entries(clients)) {
  test(`${language}: an attestation is logged once`, (context) =>
    withEachFailure(context, async (file, node) => {
      const before = await size();
      if ((await client.attest(file, node, {})) !== "done") assert.equal(await client.attest(file, url, {}), "done");
      assert.equal(await size(), before + 1);
    }));

  test(`${language}: a withdrawn file is not revived`, async (context) => {
    await publish(language);
    await withdrawAll(language, "staged", key, url, anchor);
    const before = await size();
    await withEachFailure(context, async (caption, node) => {
      assert.notEqual(await client.attest(language, node, { caption }), "done");
      assert.equal(await size(), before);
    });
  });

  test(`${language}: a correction reaches all sizes or none`, (context) =>
    withEachFailure(context, async (file, node) => {
      await publish(file);
      const before = await size();
      const correct = (node) => client.attest(`${file} small`, node, { caption: "second" });
      if ((await correct(node)) !== "done") assert.equal(await correct(url), "done");
      assert.equal(await size(), before + 1);
      assert.equal((await readersSee(file)).account.authors[0].current.caption, "second");
    }));

  async function withdrawal(file, node) {
    await attest(`${file} small`, key, url, anchor);
    await publish(file);
    const before = await size();
    if ((await client.withdraw(file, node)) !== "done") assert.equal(await client.withdraw(file, url), "done");
    assert.equal(await size(), before + 2);
    assert.equal((await readersSee(`${file} small`)).outcome, "withdrawn");
  }
  test(`${language}: a withdrawal reaches all sizes, or says that it hasn't`, (context) =>
    withEachFailure(context, withdrawal));
  test(`${language}: a retry reaches a size that couldn't be looked up at all`, (context) =>
    withEachFailure(context, withdrawal, true));
}
