// Which of several sources' answers a reader gets. The answers are the recorded ones of real nodes.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { digest } from "jurat";
import { readAnchor } from "../../js/src/anchor.js";
import { bestOf, gradeOf } from "../../js/src/answers.js";
import { inquire } from "../../js/src/inquiry.js";
import { Lookup } from "../../js/src/lookup.js";
import { Source } from "../../js/src/source.js";
import { serve, situations } from "../../situations/table.js";

const server = await serve();
after(() => server.close());

const { now } = situations.find(({ source }) => source === "node");

/** Returns what a source says about a situation's photo. */
async function resultOf(name, source) {
  const { anchor, attestors, files } = situations.find((situation) => situation.name === name);
  const lookup = new Lookup(new Source(`${server.url}/${source}`), readAnchor(anchor));
  return {
    ruling: await inquire({ sha256: await digest(files["photo.jpg"]), claims: [] }, lookup, { attestors, now }),
  };
}

/** Asserts which result the reader gets, in whichever order they arrive. */
function expectBest(best, other) {
  const answers = [best, other].map((result) => ({ result, grade: gradeOf(result, Number(now)) }));
  assert.ok(bestOf(answers).result === best && bestOf(answers.reverse()).result === best);
}

test("a proven answer from a source that lags doesn't hide a doubt", async () => {
  const name = "a finding is withheld";
  const [newer, older] = [await resultOf(name, "withholds"), await resultOf(name, "earlier")];
  assert.deepEqual([newer.ruling.outcome, older.ruling.outcome], ["unchecked", "trusted"]);
  expectBest(newer, older);
});

test("a proven answer doesn't overrule a later report of a theft, even if the key had ended before", async () => {
  const name = "signed after a theft";
  const [newer, older] = [await resultOf(name, "node"), await resultOf(name, "before-report")];
  assert.deepEqual([newer.ruling.outcome, older.ruling.outcome], ["stolen", "trusted"]);
  newer.ruling.decisive.verdict.attestor_key.ended_index = 1;
  expectBest({ ...newer, mayLackObjections: true }, older);
});

test("a proven answer overrules one that has seen no more", async () => {
  for (const source of ["broken", "published", "earlier"]) {
    expectBest(await resultOf("a finding is withdrawn", "node"), await resultOf("a finding is withdrawn", source));
  }
});

test("a refusal is final, unless the source didn't prove whose manifests a folder has", async () => {
  const good = await resultOf("a node proves a key's standing", "node");
  const refused = { ruling: { outcome: "invalid", doubt: null, claims: [], asOf: null } };
  expectBest(refused, good);
  expectBest(good, { ...refused, mayLackManifests: true });
});
