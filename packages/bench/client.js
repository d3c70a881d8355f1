// Times the JavaScript package of a checkout for run.js: ROOT URL. Each line of input names a work.

import { randomBytes, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const [root, node] = process.argv.slice(2);
const jurat = await import(pathToFileURL(`${root}/packages/js/src/index.js`));
const key = await jurat.readKey(readFileSync("desk.key"));
const anchor = jurat.readAnchor(readFileSync("council.json"));
const reader = { attestors: [key.vkey], node };

const many = (count, make) => Array.from({ length: count }, make);
const file = () => randomBytes(1000);
const event = () => ({ user: randomUUID(), action: "download", path: "/reports/annual.pdf", time: Date.now() });

async function attestEach(files, options) {
  const logged = [];
  for (const file of files) logged.push([file, await jurat.attest(file, key, node, anchor, options)]);
  return logged;
}

async function trustEach(logged) {
  for (const [file, { receipt, manifest }] of logged)
    await jurat.trusted(file, receipt, anchor, { ...reader, manifest });
}

async function attestAll(items) {
  const logged = [];
  await jurat.attestMany(items, key, node, anchor, ({ record, receipt }) => logged.push([record, receipt]));
  return logged;
}

/** Without events, a private file is the way to get a salt. */
const attestPrivately = (events) =>
  attestEach(
    events.map((one) => JSON.stringify(one)),
    { private: true },
  );
const attestEvents = (events) => attestAll(events.map((one) => new jurat.AuditEvent(randomUUID(), one)));

/** Each has the preparation of its input, and the call to time. */
const WORK = {
  attest: [(count) => many(count, file), attestEach],
  trusted: [(count) => attestEach(many(count, file)), trustEach],
  ...(jurat.attestMany
    ? {
        "attest events": [(count) => many(count, event), attestEvents],
        "trusted events": [
          (count) => attestEvents(many(count, event)),
          (all) => jurat.trustedMany(all, anchor, reader),
        ],
        "attest files": [(count) => many(count, file), attestAll],
      }
    : {
        "attest events": [(_, few) => many(few, event), attestPrivately],
        "trusted events": [(_, few) => attestPrivately(many(few, event)), trustEach],
        "attest files": [(_, few) => many(few, file), attestEach],
      }),
};

for await (const line of createInterface(process.stdin)) {
  const [work, count, few] = JSON.parse(line);
  const [prepare, run] = WORK[work];
  const input = await prepare(count, few);
  const start = process.cpuUsage();
  await run(input);
  const { user, system } = process.cpuUsage(start);
  console.log((user + system) / input.length);
}
