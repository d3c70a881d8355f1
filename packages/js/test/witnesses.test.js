// Outside witnesses on top of a history.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import {
  AuditEvent,
  attest,
  attestMany,
  find,
  generateKey,
  judge,
  readAnchor,
  requireWitnesses,
  trustedMany,
  updateAnchor,
  verify,
  verifyProof,
} from "../src/index.js";
import { Log, skip } from "./log.js";

const sample = (name) => JSON.parse(readFileSync(new URL(`../../receipts/${name}.json`, import.meta.url)));
const { history, receipts } = sample("changed-council");
const { parts, lines, date, policies } = sample("witnessed");
const whole = readAnchor(JSON.stringify(history));

for (const { name, text, expected } of policies) {
  test(`a policy with ${name} ${expected}`, async () => {
    const policy = text.replace(/\{\w+\}/g, (part) => parts[part]);
    const first = () => requireWitnesses(JSON.stringify({ ...history, epochs: [] }), policy);
    if (expected === "is refused") return assert.throws(first, { check: "policy" });

    const anchor = updateAnchor(first(), whole);
    for (const [file, line] of Object.entries(lines)) {
      const plain = await verify(file, receipts[file], whole);
      const without = await verify(file, receipts[file], anchor);
      const cosigned = await verify(file, receipts[file] + line, anchor);
      assert.equal(without.failed, expected === "adds nothing" ? plain.failed : "quorum");
      assert.equal(cosigned.receipt_valid, expected !== "is never met");
      if (cosigned.receipt_valid) assert.equal(cosigned.no_later_than, plain.no_later_than);
      assert.deepEqual(plain.dated_by, { operator: null, witnesses: [] });
      if (expected !== "needs the witness") continue;
      assert.deepEqual(cosigned.dated_by.witnesses, [date]);
      const both = await judge(file, [{ receipt: receipts[file] }, { receipt: receipts[file] + line }], anchor);
      assert.deepEqual([without.outcome, both.outcome], ["unchecked", cosigned.outcome]);
    }
  });
}

test("a witnessed log of one member proves times and absence", { skip }, async (context) => {
  const log = new Log();
  const partner = new Log();
  partner.url = partner.run("init ben --name ben --origin log.example/ben --writers open").http;
  await partner.start("ben");
  context.after(() => partner.remove());

  const own = log.read("log/policy").toString();
  partner.run(`witness trust ben ${own.match(/^log (\S+)/m)[1]}`);
  const witness = `witness outside ${partner.run("witness keys ben").vkey} ${partner.url}`;
  const policy = own.replace("quorum council", `${witness}\ngroup both all council outside\nquorum both`);
  log.write("log/both.policy", policy);
  const settings = log.read("log/node.toml").toString();
  log.write("log/node.toml", settings.replace("[http]\n", '[http]\ncheckpoint_policy = "both.policy"\n'));
  await log.start();
  context.after(() => log.remove());

  const anchor = requireWitnesses(log.anchor, policy);
  const { receipt, verdict } = await attest("deed", generateKey("desk.example"), log.url, anchor);
  assert.equal((await verify("deed", receipt, anchor)).failed, "quorum");
  while (!(await (await fetch(`${log.url}/checkpoint`)).text()).includes("log.example/ben")) await pause(50);

  const found = await find("deed", log.url, anchor);
  assert.equal(found.attestations[0].verdict.no_later_than, verdict.no_later_than);
  const { operator, witnesses } = found.attestations[0].verdict.dated_by;
  assert.deepEqual([operator, witnesses.map(({ name }) => name)], [verdict.cosigners[0], ["log.example/ben/ben"]]);
  assert.deepEqual(found.dated_by, { operator, witnesses });
  const { proof } = await find("draft", log.url, anchor);
  assert.equal((await verifyProof("draft", proof, anchor)).absent, true);
  assert.equal((await verifyProof("draft", proof, policy)).failed, "policy");

  // The proofs in bulk come without the witness's line, and have to be joined with the checkpoint that has it.
  const key = generateKey("shop.example");
  const logged = [];
  const events = Array.from({ length: 40 }, (_, id) => new AuditEvent(id, "login"));
  await attestMany(events, key, log.url, anchor, (one) => logged.push(one));
  const size = async () => Number((await (await fetch(`${log.url}/checkpoint`)).text()).split("\n")[1]);
  while ((await size()) < verdict.log_size + events.length) await pause(50);
  const pairs = logged.map(({ record }) => [record, []]);
  const names = new Set();
  const each = (_, { dated_by }) => names.add(dated_by.witnesses[0].name);
  assert.equal(await trustedMany(pairs, anchor, { attestors: [key.vkey], node: log.url, each }), 40);
  assert.deepEqual([...names], ["log.example/ben/ben"]);
});
