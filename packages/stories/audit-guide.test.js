// Runs the examples of the guide "An audit log" as they are written, and then cheats the auditor.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { after, test } from "node:test";
import { AuditEvent, attest, readKey, withdraw } from "../js/src/index.js";
import { Council, inProject, JURAT } from "../page/test/council.js";

const guide = readFileSync(inProject("docs/audit-log.md"), "utf8");
const blocksIn = (language) =>
  Array.from(guide.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, "gms")), ([, code]) => code);
const [setUp, pin, checkAll, checkOne, keepCheckpoint, ...others] = blocksIn("sh");
const programs = { python: blocksIn("python"), js: blocksIn("js") };

const log = new Council();
after(() => log.remove());
const [{ http }] = log.run("init shop --name shop --origin log.shop.example");
await log.runNodes([{ http, dir: "shop" }]);
const history = log.read("council.json");
rmSync(log.path("council.json"));
for (const folder of ["bin", "node_modules", "auditor"]) mkdirSync(log.path(folder));
symlinkSync(resolve(JURAT), log.path("bin/jurat"));
symlinkSync(inProject("packages/js"), log.path("node_modules/jurat"));

const RUNNERS = {
  sh: ["bash", "-eo", "pipefail", "-c"],
  python: [process.env.JURAT_PYTHON ?? "python3", "-c"],
  js: [process.execPath, "--input-type=module", "-e"],
};

/** The service and the auditor each have a folder, which is their home. Returns the output. */
function run(language, code, folder, status = 0) {
  const [program, ...words] = RUNNERS[language];
  const env = {
    PATH: log.path("bin") + delimiter + process.env.PATH,
    HOME: log.path(folder),
    PYTHONPATH: inProject("packages/python/src"),
    JURAT_NODE: log.url,
    NETWORK: JSON.parse(history).network,
  };
  const done = spawnSync(program, [...words, code], { cwd: log.path(folder), env, encoding: "utf8", input: "" });
  assert.equal(done.status, status, `${code}\n${done.stdout}${done.stderr}`);
  return done.stdout + done.stderr;
}

const used = async () => {
  const { allowances } = await (await fetch(`${log.url}/api/v1/registry`, { headers: { connection: "close" } })).json();
  return allowances.find(({ federation }) => federation === "fed:shop");
};

function handOver(records) {
  log.write("auditor/audit.jsonl", records.join(""));
  rmSync(log.path("auditor/events"), { recursive: true, force: true });
}

test("an auditor accepts a service's events, and notices one that is changed, left out or rewritten", async () => {
  assert.deepEqual([others, programs.python.length, programs.js.length], [[], 2, 2]);
  run("sh", setUp, ".");
  const before = await used();
  assert.equal(before.bytes, 20 * 2 ** 30);
  for (const [language, [service]] of Object.entries(programs)) run(language, service, ".");
  const records = String(log.read("audit.jsonl")).split(/(?<=\n)/);
  assert.deepEqual(
    records.map((record) => JSON.parse(record).id),
    ["1", "2", "3", "4"],
  );
  const [, stated] = /about (\d+) bytes/.exec(guide);
  assert.equal(Math.round(((await used()).used - before.used) / records.length / 10) * 10, Number(stated));

  cpSync(log.path("audit.pub"), log.path("auditor/audit.pub"));
  const byPackages = (status) =>
    Object.entries(programs).map(([language, [, audit]]) => run(language, audit, "auditor", status));
  handOver(records);
  for (const commands of [pin, checkAll, keepCheckpoint]) run("sh", commands, "auditor");
  assert.match(run("sh", checkOne, "auditor"), /trusted.*no later than/s);
  for (const output of byPackages(0)) assert.match(output, /^4 events are trusted/);

  handOver(records.with(0, records[0].replace("1042", "1043")));
  run("sh", checkAll, "auditor", 3);
  for (const output of byPackages(1)) assert.match(output, /1 of 4 files are not trusted/);

  handOver(records.slice(1));
  run("sh", checkAll, "auditor", 1);

  const key = await readKey(log.read("audit.key"));
  const rewritten = await attest(new AuditEvent(1, { user: "ana", action: "login" }), key, log.url, history);
  handOver([...records, rewritten.record]);
  for (const output of byPackages(1)) assert.match(output, /event 1 has a second version/);

  await withdraw(rewritten.receipt, "a mistake", key, log.url, history);
  handOver(records);
  run("sh", checkAll, "auditor");
  assert.match(run("sh", "jurat find audit.pub", "auditor"), /withdraw/);
});
