// Plays generated stories at real logs, and compares every verifier with the model. See packages/README.md.

import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { after, before, describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { digest } from "../js/src/index.js";
import { skip } from "../js/test/log.js";
import { drawStory, FORMS, WEIGHTS } from "./draw.js";
import { isFolder } from "./model.js";
import { Python, Reader, VERIFIERS } from "./readers.js";
import { ALBUM, Stage } from "./stage.js";

/** These few stories reach all that is wanted. After a change of draw.js, it may take other seeds. */
const DEFAULT_SEEDS = [11, 18, 27, 38, 42, 49, 54];
/** From this number on, any seed is very likely to reach everything. */
const MANY_STORIES = 200;

const { JURAT_STORY_SEED, JURAT_STORIES, JURAT_BIN, JURAT_PYTHON = "python3" } = process.env;
const first = Number(JURAT_STORY_SEED ?? 1);
const count = Number(JURAT_STORIES ?? DEFAULT_SEEDS.length);
assert.ok(Number.isSafeInteger(first) && Number.isSafeInteger(count) && count > 0, "the seed and count are numbers");
const isDefault = JURAT_STORY_SEED === undefined && JURAT_STORIES === undefined;
const seeds = isDefault ? DEFAULT_SEEDS : Array.from({ length: count }, (_, offset) => first + offset);

/** Some questions must have these traits, and some events these kinds. */
const WANTED = [
  ...Object.keys(WEIGHTS),
  ...FORMS,
  ...["nothing", "caption", "finding", "remark", "review"],
  ...["invalid", "disputed", "withdrawn", "stolen", "trusted", "unknown-signer"],
  ...["no-evidence", "incomplete", "voided-finding", "erased"],
  ...["withdraw", "erase", "enrol", "rotate", "report", "revoke", "suspend", "reinstate", "dissolve"].map(
    (kind) => `${kind} decides`,
  ),
  "trusted for album by federation",
  "trusted beside a private manifest",
  "disputed beside a private manifest",
  "revoke gives stolen",
  "report gives stolen",
  "trusted, and by replay disputed",
  "a copy is held",
];

/** Returns the first way in which an answer differs from the model's. */
function faultIn(answer, expected) {
  const { outcome, doubt, vouchers, notAsked } = expected;
  const isWrongYes = (answer.outcome === "trusted" && outcome !== "trusted") || (answer.isYes && vouchers.length === 0);
  const named = (one) => `${one.outcome}${one.doubt ? ` (${one.doubt})` : ""}`;
  if (isWrongYes) return `a WRONG YES; the model says ${outcome === "trusted" ? "that none vouches" : named(expected)}`;
  if (named(answer) !== named(expected)) return `${named(answer)}; the model says ${named(expected)}`;
  if (answer.isYes === false && vouchers.length > 0) return "a refusal, although a statement vouches";

  const words = answer.predicate && (answer.predicate.caption ?? answer.predicate.grade ?? "nothing");
  if (words && !vouchers.some(({ says, number }) => words === says || words === `${number}`)) {
    return `a WRONG YES: it returns the statement that says ${words}`;
  }
  const isComparable = outcome !== "invalid" && doubt !== "no-evidence" && "notAsked" in answer;
  if (isComparable && !isDeepStrictEqual(answer.notAsked, notAsked)) {
    return `that it didn't ask about [${answer.notAsked}]; the model says [${notAsked}]`;
  }
  return undefined;
}

/** Asks all verifiers, and describes their faults. */
async function faultsOf(t, reader, answers) {
  const secret = await digest(ALBUM["photo.jpg"]);
  const faults = [];
  for (const { name, source, ask } of VERIFIERS) {
    const expected = answers[source];
    const requests = [];
    const record = (body, { url }) => requests.push(url) && body;
    const url = expected.isSecret ? await reader.stage.proxy(t, /./, record) : reader.stage.url;

    const answer = await ask.call(reader, source, url);
    const fault = answer && faultIn(answer, expected);
    if (fault) faults.push({ line: `${name}, ${source}, gives ${fault}`, said: answer.said });
    if (String(requests).includes(secret)) faults.push({ line: `${name} sends a private digest`, said: requests });
  }
  return faults;
}

/** Leaves out what is empty or false. */
const briefly = (fields) =>
  Object.entries(fields)
    .filter(([, value]) => value !== false && value !== null && value.length !== 0)
    .map(([name, value]) => (value === true ? name : `${name}=${value}`))
    .join(" ");

/** Returns all faults, with the story up to the last of them. */
async function play(t, seed, python) {
  const stage = new Stage();
  const told = [];
  const statements = [];
  const faults = [];
  try {
    await stage.start();
    stage.write("council.json", stage.anchor);
    for (const [chapter, { events, questions }] of drawStory(seed).entries()) {
      await stage.beginChapter();
      told.push(`chapter ${chapter}`);
      for (const event of events) {
        const { kind, chapter: _, ...details } = event;
        if (kind === "attest") statements.push(event);
        told.push(`  ${kind} ${briefly(details)}`);
        await stage.play(event);
      }

      for (const [number, { answers, traits: _, ...question }] of questions.entries()) {
        const reader = new Reader(stage, python, question, `reader-${chapter}-${number}`);
        await reader.prepare((held) => isFolder(statements[held]));
        const found = await faultsOf(t, reader, answers);
        if (found.length > 0) told.push(`  ASK ${briefly(question)}`, ...found.map(({ line }) => `    ${line}`));
        faults.push(...found);
      }
    }
  } catch (error) {
    told.push("    this can't be played");
    faults.push({ said: error.stack });
  } finally {
    await stage.remove();
  }
  return faults.length > 0 ? [...told, "", "The first fault in full:", faults[0].said] : [];
}

describe("generated stories", { skip, concurrency: availableParallelism() + 1 }, () => {
  let python;
  before(() => {
    python = new Python();
  });
  after(() => python.stop());

  for (const seed of seeds) {
    test(`seed ${seed}`, async (t) => {
      const report = await play(t, seed, python);
      const settings = `JURAT_STORY_SEED=${seed} JURAT_STORIES=1 JURAT_BIN=${JURAT_BIN} JURAT_PYTHON=${JURAT_PYTHON}`;
      const again = `To repeat it: ${settings} node --test packages/stories/stories.test.js`;
      if (report.length > 0) throw new Error([...report, "", again].join("\n"));
    });
  }
});

if (isDefault || count >= MANY_STORIES) {
  test("the stories reach every kind of event and every outcome", () => {
    const chapters = seeds.flatMap(drawStory);
    const questions = chapters.flatMap((chapter) => chapter.questions);
    const reached = new Set([
      ...chapters.flatMap(({ events }) => events.flatMap(({ kind, form, says }) => [kind, form, says])),
      ...questions.flatMap(({ traits }) => traits),
    ]);
    const missing = WANTED.filter((name) => !reached.has(name));
    assert.deepEqual(missing, []);
  });
}
