// Lies that drawn stories seldom reach, told to every reader of a node.

import assert from "node:assert/strict";
import { digest } from "../js/src/index.js";
import { get, sizeOf } from "../situations/recording.js";
import { describeLie, Liar, liesAbout } from "./liar.js";
import { Reader, VERIFIERS } from "./readers.js";
import { PICTURES, Stage } from "./stage.js";

/** @import { TestContext } from "node:test" */
/** @import { Python } from "./python.js" */

const PAPER = "fed:paper";
const READERS = VERIFIERS.filter(({ source }) => source === "node");
/** The proofs of records, whose subjects begin with "standing", and a node's word on a key. */
const ABOUT_KEYS = /\/subjects\/7374616e64696e67|\/keys\//;
const BATCH_FILES = 40;
/** A reader asks for the receipts of two statements, and bisects the thief's batch and the few entries before it. */
const MAX_RECEIPTS = 2 + 7;

/** Starts a log with a newsroom, and returns a reader of its photo. @param {TestContext} t @param {Python} python */
async function newsroom(t, python) {
  const stage = new Stage(python);
  await stage.start();
  t.after(() => stage.remove());
  stage.write("council.json", stage.anchor);
  await stage.beginChapter(true);
  await stage.play({ kind: "register", federation: PAPER, key: "admin" });
  for (const key of ["desk", "laptop"]) await stage.play({ kind: "enrol", federation: PAPER, key });

  const reader = new Reader(stage, { about: "photo", held: [], attestors: [], federations: [PAPER] }, "reader");
  await reader.prepare(() => false);
  /** @param {string} words */
  const caption = (words) => stage.play({ kind: "attest", writer: "JavaScript", key: "desk", words, files: ["photo"] });
  /** Returns a verifier's words for the photo, or else its outcome. @param {(typeof READERS)[number]} verifier @param {string | string[]} urls */
  async function read({ ask }, urls) {
    const { outcome, account } = await ask.call(reader, "node", urls);
    return outcome === "trusted" ? (account.authors[0].current?.caption ?? "trusted without words") : outcome;
  }
  return { stage, reader, caption, read, liar: await new Liar().start(t, stage.url) };
}

/** A drawn statement is alone in its batch. Any other is void only by the batch before. @param {TestContext} t @param {Python} python */
export async function batchOfThief(t, python) {
  const { stage, read, liar } = await newsroom(t, python);
  const names = Array.from({ length: BATCH_FILES }, (_, number) => `loot-${number}`);
  for (const name of names) stage.write(name, name);
  const rows = await stage.submit(`attest ${names.join(" ")} --caption forged --key laptop.key`);
  await stage.play({ kind: "report", federation: PAPER, key: "laptop", since: 0 });

  // The node cuts the batches, so the file is chosen afterwards: its neighbours must share its checkpoint.
  const sizeAt = (index) => rows.find((row) => row.index === index)?.log_size;
  const inside = rows.filter(({ index, log_size }) => sizeAt(index - 1) === log_size && sizeAt(index + 1) === log_size);
  assert.ok(inside.length > 0, JSON.stringify(rows));
  const { file } = inside.at(-1);
  stage.write("reader/album/photo.png", file);
  await stage.submit(`attest ${file} --no-names --key desk.key -o desk.jurat`);

  for (const verifier of READERS) {
    liar.tell([]);
    assert.equal(await read(verifier, liar.url), "trusted without words", verifier.name);
    const receipts = [...liar.routes].filter((route) => route.includes("/receipts/"));
    assert.ok(receipts.length <= MAX_RECEIPTS, receipts.join("\n"));

    liar.tell(receipts.map((route) => ({ route, how: "is refused with 404" })));
    assert.equal(await read(verifier, liar.url), "unchecked", verifier.name);
    assert.equal(await read(verifier, [liar.url, stage.url]), "trusted without words", verifier.name);
  }
}

/** A reader who trusts nobody in particular still learns of a signer's theft. @param {TestContext} t @param {Python} python */
export async function hiddenTheftWithoutPins(t, python) {
  const { stage, caption, liar } = await newsroom(t, python);
  await caption("forged");
  await stage.play({ kind: "report", federation: PAPER, key: "desk", since: 0 });
  const reader = new Reader(stage, { about: "photo", held: [0], attestors: [], federations: [] }, "passer-by");
  await reader.prepare(() => false);

  const outcomes = [];
  for (const { name, ask } of READERS) {
    /** @param {string[]} urls */
    const read = async (...urls) => (await ask.call(reader, "node", urls)).outcome;
    // Without a proof, a reader asks for the node's word, which is then refused too.
    const refused = new Set();
    for (let count = -1; count < refused.size;) {
      count = refused.size;
      liar.tell(Array.from(refused, (route) => ({ route, how: "is refused with 404" })));
      await read(liar.url);
      for (const route of liar.routes) if (ABOUT_KEYS.test(route)) refused.add(route);
    }
    assert.notEqual(await read(liar.url), "stolen", name);
    outcomes.push([name, await read(liar.url, stage.url)]);
  }
  assert.deepEqual(
    outcomes,
    READERS.map(({ name }) => [name, "stolen"]),
  );
}

/** An old list of captions and a new withdrawal would make the first caption current again. @param {TestContext} t @param {Python} python */
export async function mixedStates(t, python) {
  const { stage, caption, read, liar } = await newsroom(t, python);
  for (const words of ["first", "second"]) await caption(words);
  const checkpoint = await get(`${stage.url}/checkpoint?certified`);
  await caption("third");
  await stage.play({ kind: "withdraw", statement: 1, key: "desk", reason: "misdated" });

  const subject = await digest(PICTURES.photo);
  for (const verifier of READERS) {
    liar.tell([]);
    assert.equal(await read(verifier, liar.url), "third", verifier.name);
    const route = [...liar.routes].find((one) => one.includes(`${subject}/proof`));
    liar.tell([{ route, how: "is of an earlier size", state: { size: sizeOf(checkpoint), checkpoint } }]);
    assert.match(await read(verifier, liar.url), /^(second|unchecked)$/, verifier.name);
  }
}

/** A replay reads one node, and needs old checkpoints to date a stolen key's caption. @param {TestContext} t @param {Python} python */
export async function replayBesideHonestNode(t, python) {
  const { stage, reader, caption, liar } = await newsroom(t, python);
  await caption("real");
  await stage.play({ kind: "attest", writer: "JavaScript", key: "laptop", words: "forged", files: ["photo"] });
  await stage.play({ kind: "report", federation: PAPER, key: "laptop", since: 0 });
  /** @param {string[]} urls */
  const read = async (...urls) => (await reader.askCommand("replay", urls)).outcome;

  assert.equal(await read(liar.url), "trusted");
  const routes = [...liar.routes];
  for (const lie of routes.flatMap((route) => liesAbout(route))) {
    liar.tell([lie]);
    assert.equal(await read(liar.url, stage.url), "trusted", describeLie(lie));
  }

  // Each refusal leads to other requests, until the node has shown no earlier checkpoint.
  const refused = new Set();
  for (let count = -1; count < refused.size;) {
    count = refused.size;
    liar.tell(Array.from(refused, (route) => ({ route, how: "is refused with 404" })));
    await read(liar.url);
    for (const route of liar.routes) if (/\/proof|\/receipts\//.test(route)) refused.add(route);
  }
  assert.equal(await read(liar.url), "unchecked");
  assert.equal(await read(liar.url, stage.url), "trusted");
}
