// The packages' `jurat verify` gives the program's exit codes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync } from "node:fs";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { readAnchor } from "../js/src/index.js";
import { Log } from "../js/test/log.js";

const log = new Log();
after(() => log.remove());
await log.start();
log.write("council.json", log.anchor);
const { network } = readAnchor(log.anchor);

const ask = (line) => log.run(`${line} --node ${log.url}`);
const [release, rebuilder, stranger] = ["release", "rebuilder", "stranger"].map(
  (name) => log.run(`keygen --name ${name}.example -o ${name}.key`).vkey,
);
log.write("release.vkey", `\ufeff${release}\r\n`);
const tomorrow = new Date(Date.now() + 86_400_000).toISOString();
ask(`federation add-attestors ${release} --until ${tomorrow} --as fed:lab --key log --key release.key`);
for (const file of ["good", "yanked", "disputed", "changed", "listed", "foreign", "unsigned"]) log.write(file, file);
ask("attest good yanked disputed changed --names --key release.key");
ask("attest listed --manifest --key release.key");
ask("attest good --key rebuilder.key -o rebuilt/");
ask("attest foreign --key stranger.key");
ask("attest disputed --finding Malware\u202e --key release.key -o findings/");
ask("withdraw yanked --reason Broken --key release.key --yes");
log.write("changed", "something else");
mkdirSync(log.path("bare"));
for (const name of ["good", "renamed"]) copyFileSync(log.path("good"), log.path(`bare/${name}`));

const beside = (path) => fileURLToPath(new URL(path, import.meta.url));
const { JURAT_BIN, JURAT_PYTHON = "python3", PATH } = process.env;
const COMMANDS = {
  program: [JURAT_BIN],
  JavaScript: [process.execPath, beside("../js/src/command.js")],
  Python: [JURAT_PYTHON, "-m", "jurat"],
};

const ASKING = `--council ${log.url} --network ${network}`;
const ONLINE = `${ASKING} --online`;
const KEY = `--attestor ${release}`;
const ROWS = [
  [`bare/good --strict ${KEY} ${ONLINE}`, 0],
  [`bare/good --federation fed:lab ${ONLINE}`, 0],
  [`bare/renamed ${KEY} ${ONLINE}`, 0],
  [`bare/renamed --strict ${KEY} ${ONLINE}`, 1],
  [`bare/good ${KEY} --council ${log.url} --network ${"0".repeat(64)} --online`, 3],
  [`bare/good ${KEY} ${ASKING}`, 3],
  [`bare/good ${KEY} -c council.json --node ${log.url}`, 0],
  [`good listed --attestor release.vkey --council council.json --offline`, 0],
  [`bare/good --receipt good.jurat ${KEY} -c council.json`, 0],
  [`bare/good ${KEY} -c council.json`, 3],
  [`yanked ${KEY} ${ASKING}`, 1, /Broken/],
  [`disputed ${KEY} ${ONLINE}`, 1, /Malware[^\u202e]/],
  [`changed ${KEY} ${ONLINE}`, 1],
  [`foreign ${KEY} ${ONLINE}`, 1],
  [`unsigned ${KEY} ${ONLINE}`, 3],
  [`missing ${KEY} ${ONLINE}`, 3],
  [`good unsigned yanked ${KEY} ${ONLINE}`, 1],
  [`good --type urn:example:review ${KEY} ${ONLINE}`, 1],
  [`good --at-least 2 ${KEY} --attestor ${rebuilder} ${ONLINE}`, 0],
  [`good --at-least 2 ${KEY} --attestor ${stranger} ${ONLINE}`, 1],
  [`good --attestor nobody ${ONLINE}`, 2],
  [`good ${KEY} ${ONLINE} --frobnicate`, 2],
];

for (const [name, [program, ...start]] of Object.entries(COMMANDS)) {
  test(`exit codes of ${name}`, () => {
    const env = { PATH, HOME: log.path(name), PYTHONPATH: beside("../python/src") };
    const results = ROWS.map(([line, code, words = /./]) => {
      const options = { cwd: log.folder, env, encoding: "utf8" };
      const { status, stdout, stderr } = spawnSync(program, [...start, "verify", ...line.split(" ")], options);
      const isRight = status === code && words.test(stdout + stderr) && (code !== 0 || stderr === "");
      return isRight ? [] : `${line}: ${status}, not ${code}: ${stdout}${stderr}`;
    });
    assert.deepEqual(results.flat(), []);
  });
}
