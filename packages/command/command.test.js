// The packages' `jurat verify` gives the program's exit codes.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync } from "node:fs";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { attest, readAnchor, readKey } from "../js/src/index.js";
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
const image = (name, content) => `${name}@sha256:${createHash("sha256").update(content).digest("hex")}`;
ask(`attest ${image("registry.example/acme/app:1", "public")} --names --key release.key`);
ask(`attest ${image("registry.example/acme/app:2", "hashed")} --key release.key`);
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
  [`${image("registry.example/acme/app:1", "public")} --strict ${KEY} ${ASKING}`, 0],
  [`${image("registry.example/other/app:1", "public")} --strict ${KEY} ${ASKING}`, 1],
  [`${image("registry.example/acme/app:2", "hashed")} --strict ${KEY} ${ONLINE}`, 0],
  [`${image("registry.example/other/app:2", "hashed")} --strict ${KEY} ${ONLINE}`, 1],
  [`${image("app:2", "hashed")} --strict ${KEY} ${ONLINE}`, 1],
  [`- --strict --receipt good.jurat ${KEY} ${ASKING}`, 0, /trusted/, "good"],
  [`- ${KEY} ${ONLINE}`, 1, /Broken/, "yanked"],
  [`- ${KEY} ${ONLINE}`, 3, /empty/, ""],
  [`good --attestor nobody ${ONLINE}`, 2],
  [`good ${KEY} ${ONLINE} --frobnicate`, 2],
];

for (const [name, [program, ...start]] of Object.entries(COMMANDS)) {
  test(`exit codes of ${name}`, () => {
    const env = { PATH, HOME: log.path(name), PYTHONPATH: beside("../python/src") };
    const results = ROWS.map(([line, code, words = /./, input]) => {
      const options = { cwd: log.folder, env, input, encoding: "utf8" };
      const { status, stdout, stderr } = spawnSync(program, [...start, "verify", ...line.split(" ")], options);
      const isRight = status === code && words.test(stdout + stderr) && (code !== 0 || stderr === "");
      return isRight ? [] : `${line}: ${status}, not ${code}: ${stdout}${stderr}`;
    });
    assert.deepEqual(results.flat(), []);
  });
}

test("the libraries attest an image under its whole name", async () => {
  const key = await readKey(log.read("release.key"));
  const inPython = `
import sys, jurat
name, node, names = sys.argv[1:]
key = jurat.read_key("release.key")
jurat.attest(jurat.Digest(name[-64:]), key, node, "council.json", name=name, names=names == "true" or None)`;
  const writers = {
    JavaScript: (name, names) =>
      attest({ sha256: name.slice(-64) }, key, log.url, log.anchor, { name, names: names || undefined }),
    Python(name, names) {
      const env = { PATH, PYTHONPATH: beside("../python/src") };
      execFileSync(JURAT_PYTHON, ["-c", inPython, name, log.url, String(names)], { cwd: log.folder, env });
    },
  };
  for (const [writer, write] of Object.entries(writers)) {
    for (const names of [true, false]) {
      const of = (owner) => image(`registry.example/${owner}/app:3`, `${writer} ${names}`);
      for (const owner of ["acme", "mirror"]) {
        await write(of(owner), names);
        log.run(`verify ${of(owner)} --strict ${KEY} ${ONLINE}`);
      }
      log.run(`verify ${of("other")} --strict ${KEY} ${ONLINE}`, 1);
    }
  }
});
