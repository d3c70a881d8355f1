// What the program tells the person who builds a page.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, test } from "node:test";
import { Log } from "../../js/test/log.js";
import { JURAT } from "./council.js";

const [ours, theirs] = [new Log(), new Log()];
before(() => Promise.all([ours.start(), theirs.start()]));
after(() => Promise.all([ours.remove(), theirs.remove()]));

/** Runs the program as a user with settings of their own. */
function jurat(line, code = 0) {
  const env = { ...process.env, JURAT_CONFIG: "", XDG_CONFIG_HOME: ours.path("config") };
  const done = spawnSync(JURAT, line.split(" "), { cwd: ours.folder, env, encoding: "utf8" });
  assert.equal(done.status, code, `${line}: ${done.stdout}${done.stderr}`);
  return done;
}

test("a wrong URL gets a warning, and the remembered node is the default", () => {
  jurat(`use ${ours.url}`);
  const right = jurat(`page --lookup ${ours.url} --lookup .`);
  assert.equal(right.stderr, "");
  assert.match(right.stdout, RegExp(`Content-Security-Policy: default-src 'none';.*connect-src 'self' ${ours.url};`));

  const wrong = jurat(`page --lookup ${ours.url}/wrong --lookup ${theirs.url}`);
  assert.match(
    wrong.stderr,
    /^.*wrong, which the page keeps: there is no log at this URL.*\n.*another (log|network).*\n$/,
  );
  assert.match(jurat("page").stdout, RegExp(`connect-src 'self' ${ours.url};`));
});

test("the remembered node gives a federation's keys, but is not used for another network", () => {
  jurat(`use ${ours.url}`);
  // An empty log has no registry to read.
  jurat("keygen --name desk -o desk.key");
  ours.write("note", "text");
  jurat("attest note --key desk.key");
  assert.match(jurat("page --federation fed:lab").stdout, /pinned the attestors of fed:lab/);
  assert.ok(!jurat(`page --council ${theirs.url}`).stdout.includes(ours.url));
  assert.match(jurat(`page --council ${theirs.url} --federation fed:any`, 2).stderr, /needs --registry/);
});

test("a page is not written in a language that it lacks, or with a text that lacks a name", () => {
  assert.match(jurat("page --language fa", 2).stderr, /ar, de, en, es, fr/);
  const write = (texts) => ours.write("fa.json", JSON.stringify({ language: "fa", texts }));
  write({ details: "جزئیات" });
  assert.match(jurat("page --language fa --texts fa.json").stderr, /fa.json: readers will see English for/);
  write({ "verdict.signed": "امضا شده" });
  assert.match(jurat("page --texts fa.json", 2).stderr, /verdict.signed lacks the placeholder {name}/);
});
