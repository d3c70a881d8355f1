// Times the JavaScript package of a checkout for timed.js: ROOT URL. Each line of input names a work.

import { randomBytes, randomUUID } from "node:crypto";
import { openAsBlob, readdirSync, readFileSync, statSync } from "node:fs";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const [root, node] = process.argv.slice(2);
const jurat = await import(pathToFileURL(`${root}/packages/js/src/index.js`));
const disk = await import(pathToFileURL(`${root}/packages/js/src/node.js`));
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

const isFolder = (path) => statSync(path).isDirectory();
const filesAt = (path) =>
  isFolder(path) ? readdirSync(path).flatMap((name) => (name.endsWith(".jurat") ? [] : `${path}/${name}`)) : [path];

async function attestPath(path) {
  if (!isFolder(path)) return disk.saveReceipt(path, await disk.attestFile(path, key, node, anchor));
  return disk.attestFiles(filesAt(path), key, node, anchor, (each) => disk.saveReceipt(each.item, each));
}

async function trustPath(path, options) {
  const withReceipt = async (file) => [await openAsBlob(file), readFileSync(`${file}.jurat`)];
  if (!isFolder(path)) return jurat.trusted(...(await withReceipt(path)), anchor, options);
  return jurat.trustedMany(await Promise.all(filesAt(path).map(withReceipt)), anchor, options);
}

async function findPath(path) {
  const { complete } = await jurat.find(await openAsBlob(path), node, anchor, { limit: 1000 });
  if (!complete) throw new Error(`the list for ${path} is incomplete`);
}

async function withdrawPath(path) {
  for (const file of filesAt(path)) await jurat.withdrawAll(await openAsBlob(file), "staged", key, node, anchor);
}

const onPaths = (call) => [
  (paths) => paths,
  async (paths) => {
    for (const path of paths) await call(path);
  },
];

/** Each has the preparation of its input, and the call to time. */
const WORK = {
  "attest paths": onPaths(attestPath),
  "verify offline paths": onPaths((path) => trustPath(path, { attestors: [key.vkey] })),
  "verify paths": onPaths((path) => trustPath(path, reader)),
  "find paths": onPaths(findPath),
  "withdraw paths": onPaths(withdrawPath),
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
  const [work, ...given] = JSON.parse(line);
  const [prepare, run] = WORK[work];
  const input = await prepare(...given);
  const start = process.cpuUsage();
  await run(input);
  const { user, system } = process.cpuUsage(start);
  console.log((user + system) / input.length);
}
