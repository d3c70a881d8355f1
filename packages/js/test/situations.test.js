// The table of situations that all verifiers share, and sources that tamper with its recorded answers.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { answerTo, recorded, serve, situations } from "../../situations/table.js";
import { fingerprintOf } from "../src/identity.js";
import { digest, find, judge, readAnchor, trusted, verify, verifyFolder } from "../src/index.js";
import { signerOf } from "../src/redaction.js";

const council = readAnchor(recorded.files["council.json"]);
const server = await serve();
after(() => server.close());

/** Returns a call of each function that can answer a situation. */
function callsFor(
  { files, check, anchor: history, attestors, federations, type, at_least, source, now },
  url = server.url,
) {
  const anchor = history === recorded.files["council.json"] ? council : history;
  const node = source && `${url}/${source}`;
  const demands = { attestors, federations, type, atLeast: at_least, now, name: check };
  const options = { ...demands, node };
  const evidence = Object.keys(files)
    .filter((path) => path.endsWith(".jurat"))
    .map((path) => ({
      receipt: files[path],
      manifest: path.endsWith(".json.jurat") ? files[path.slice(0, -6)] : undefined,
    }));
  const [{ receipt, manifest } = {}] = evidence;

  if (!(check in files)) {
    const inside = Object.entries(files).filter(([path]) => path.startsWith(`${check}/`));
    const entries = inside.map(([path, file]) => ({ path: path.slice(check.length + 1), file }));
    return [() => verifyFolder(entries, manifest, receipt, anchor, options)];
  }
  return [
    () => judge(files[check], evidence, anchor, options),
    evidence.length === 1 && (() => verify(files[check], receipt, anchor, { ...options, manifest })),
    evidence.length === 0 && source && (() => find(files[check], node, anchor, { ...demands, limit: 2 })),
  ].filter(Boolean);
}

const named = (words) => situations.find(({ name }) => name.includes(words));

for (const situation of situations.filter(({ paths }) => !paths)) {
  test(situation.name, async () => {
    for (const call of callsFor(situation)) {
      const { valid, outcome, doubt, log_asked, not_asked } = await call();
      assert.deepEqual([outcome, doubt], [situation.outcome, situation.doubt], String(call));
      assert.equal(valid, outcome === "trusted" && !situation.name.includes("not plain"));
      assert.equal(log_asked, Boolean(situation.source));
      if (situation.not_asked) assert.deepEqual(not_asked, situation.not_asked);
    }
  });
}

test("a finding keeps its place in a list that is cut short, and strangers are counted", async () => {
  const [ruling, found] = await Promise.all(callsFor(named("110 statements")).map((call) => call()));
  assert.deepEqual([ruling.strangers, ruling.decisive.predicate.finding], [110, "fabricated"]);
  assert.deepEqual(
    found.attestations.map(({ verdict }) => verdict.failed),
    ["attestor", null],
  );
  assert.equal(found.complete, false);
});

test("a wanted type leaves out other statements, but no finding", async () => {
  const { files, anchor, attestors } = named("a finding beside an endorsement");
  const [file, ...receipts] = Object.values(files);
  const options = { attestors, type: "urn:example:release" };
  const verdicts = await Promise.all(receipts.map((receipt) => verify(file, receipt, anchor, options)));
  assert.deepEqual(
    verdicts.map(({ outcome }) => outcome),
    ["unknown-signer", "disputed"],
  );
});

test("`trusted` counts a yank under a type, and the authors who have signed the name", async () => {
  const ask = (words, more) => {
    const { files, anchor, attestors, federations, type, at_least: atLeast, source, now } = named(words);
    const options = { attestors, federations, type, atLeast, now, name: "photo.jpg", node: `${server.url}/${source}` };
    return trusted(files["photo.jpg"], files["photo.jpg.jurat"], anchor, { ...options, ...more });
  };
  assert.equal((await ask("a project and a rebuilder")).attestor, recorded.keys.desk);
  await assert.rejects(
    ask("a yank by a colleague"),
    ({ account }) => account.authors[0].withdrawals[0].reason === "a mistake",
  );
  await assert.rejects(ask("two keys of one federation"), /2 trusted authors must vouch for it, and it has 1/);
  await assert.rejects(ask("one has signed another name"), { kind: "renamed", message: /other\.jpg/ });
  for (const atLeast of [0, Number.NaN, "2"])
    await assert.rejects(ask("a project and a rebuilder", { atLeast }), TypeError);
});

test("a copy under another name is as plain as the statement", async () => {
  const copy = recorded.files["before-enrolment.copy.jurat"];
  assert.equal((await verify(recorded.files["before-enrolment"], copy, council)).plain, true);
});

test("a federation's key with an unknown enrolment is not trusted", async () => {
  const situation = named("logged before the enrolment");
  const keys = situation.federations[0].keys.map(({ enrolled_index: _, ...standing }) => standing);
  assert.equal((await callsFor({ ...situation, federations: [{ id: "fed:paper", keys }] })[0]()).doubt, "key-unproven");
});

test("a federation's id or admission needs a proof, which also replaces an old list", async () => {
  const ask = async (file, options) => {
    const { now } = named("a node proves");
    const verdict = await verify(recorded.files[file], recorded.files[`${file}.jurat`], council, { now, ...options });
    return [verdict.outcome, verdict.failed, verdict.pinned, verdict.attestor_key?.proven];
  };
  const [node, list] = [`${server.url}/node`, recorded.federations["fed:paper"]];
  const [yes, no] = [
    ["trusted", null, true, true],
    ["unknown-signer", "attestor", false, undefined],
  ];
  assert.deepEqual(await ask("real", { federations: ["fed:paper"] }), ["unchecked", "registry", false, undefined]);
  assert.deepEqual(await ask("by-drone", { node, admitted: true }), yes);
  assert.deepEqual(await ask("real", { node, admitted: true }), no);
  assert.deepEqual(
    await ask("after-enrolment", { node, federations: [{ ...list, keys: list.keys.slice(0, 1) }] }),
    yes,
  );
  assert.deepEqual(await ask("real", { node, federations: [{ id: "fed:paper", keys: [recorded.keys.leaver] }] }), no);
});

test("a federation's record follows its seat", async () => {
  const { decisive } = await callsFor(named("two replacements: a new finding"))[0]();
  const { id, on_council, admitted } = decisive.attestor_key.federation;
  assert.deepEqual([id, on_council, admitted], ["fed:lab", false, false]);
});

test("a private file's digest is not sent, even if its receipt is damaged", async (t) => {
  const routes = [];
  const spy = await serve((source, route) => routes.push(route) && answerTo(source, route));
  t.after(spy.close);
  const situation = named("a private file");
  const damaged = { ...situation.files, "photo.jpg.jurat.json.jurat": recorded.files["cut.jurat"] };
  for (const files of [situation.files, damaged]) {
    for (const call of callsFor({ ...situation, files }, spy.url)) await call();
  }
  const withoutManifest = [{ receipt: recorded.files["private.jurat"] }];
  await judge(recorded.files.memo, withoutManifest, council, { node: `${spy.url}/node` });
  assert.ok(routes.length > 0 && !routes.join().includes(await digest(recorded.files.memo)));
});

test("no answer that a source drops or alters clears a file, or makes true evidence invalid", async (t) => {
  const routes = new Set();
  let tampered = {};
  const liar = await serve((source, route) => routes.add(route) && (tampered[route] ?? answerTo(source, route)));
  t.after(liar.close);
  const garbled = (answer) =>
    answer.base64 ? { base64: answer.base64.replaceAll("b", "c") } : String(answer).replaceAll("1", "2");

  for (const words of [
    "later calls",
    "withdrawn by an admin",
    "signed after a theft",
    "a thief withdraws",
    "last word",
    "a colleague's finding is erased",
  ]) {
    const [call] = callsFor(named(words), liar.url);
    tampered = {};
    routes.clear();
    await call();
    for (const route of [...routes]) {
      for (const answer of [404, "{}", garbled(answerTo("node", route))]) {
        tampered = { [route]: answer };
        const { outcome, doubt } = await call();
        assert.ok(!["trusted", "unknown-signer", "invalid"].includes(outcome), `${words}, ${route}: ${outcome}`);
        if (doubt === "key-unproven") assert.ok(route.includes(Buffer.from("standing").toString("hex")), words);
      }
    }
  }
});

test("a bundle that is fetched again can't give an erased entry another signer", async () => {
  const erased = { index: 0, fingerprint: fingerprintOf(new Uint8Array(32).fill(1)) };
  const filledWith = (byte) => ({ entry: async () => new Uint8Array(200).fill(byte) });
  assert.deepEqual(await signerOf(erased, filledWith(1)), new Uint8Array(32).fill(1));
  await assert.rejects(signerOf(erased, filledWith(2)), /changed the stand-in/);
});
