// Plays generated stories at real logs, and compares every verifier with the model. See packages/README.md.

import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { after, before, describe, mock, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { digest, fingerprint } from "../js/src/index.js";
import { skip } from "../js/test/log.js";
import { drawStory, FORMS, WEIGHTS, WRITERS } from "./draw.js";
import { isFolder } from "./model.js";
import { Month, warnings } from "./month.js";
import { Python } from "./python.js";
import { Reader, VERIFIERS } from "./readers.js";
import { PICTURES, SIZES, Stage } from "./stage.js";
import { Week } from "./week.js";

/** These few stories reach all that is wanted. After a change of draw.js, it may take other seeds. */
const DEFAULT_SEEDS = [3, 7, 12, 25, 26, 41, 95];
/** From this number on, any seed is very likely to reach everything. */
const MANY_STORIES = 200;
const MAX_WEEKS = 30;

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
  "archive by command",
  ...WRITERS.flatMap((writer) => ["correct", "retract", "skip"].map((task) => `${task} by ${writer}`)),
  ...["correct", "retract", "skip"].map((task) => `${task} beside an untrusted colleague`),
  "two authors have words",
  "a colleague corrects",
  "a size is corrected",
  "two reasons",
  "words beside a withdrawal",
  "a finding reaches new sizes",
  "a withdrawn statement links a finding",
];

/** Returns the event that logged an entry, provided that the date beside it is that entry's. */
function eventOf({ index, no_later_than: shown }, stage) {
  const { at, date } = stage.entries.get(index);
  return shown === date ? at : `${at}, dated ${shown} in place of ${date}`;
}

/** Puts an account into the model's terms. */
function retold(account, stage) {
  const nameOf = (vkey) =>
    Object.keys(stage.keys).find((name) => fingerprint(stage.keys[name].vkey) === fingerprint(vkey));
  const said = (one) => ({
    at: eventOf(one, stage),
    key: nameOf(one.attestor),
    caption: one.caption,
    finding: one.finding,
  });
  return {
    isAsked: account.corrections_asked,
    authors: account.authors.map(({ federation, first_logged, current, replaced, withdrawals, sizes, ...rest }) => ({
      federation,
      first: first_logged && eventOf(first_logged, stage),
      current: current && said(current),
      replaced: replaced.map(said),
      doubtful: rest.doubtful_correction && said(rest.doubtful_correction),
      withdrawals: withdrawals.map(({ reason, index, by, statements }) => ({
        reason,
        at: stage.entries.get(index).at,
        by: by.map(nameOf),
        statements: statements.map(said),
      })),
      sizes: sizes.map(({ sha256, stands }) => ({ size: SIZES[sha256], stands })),
    })),
    findings: account.findings.map(said),
    doubtful: account.doubtful_findings.map(said),
  };
}

/** Whether `trusted()` has returned a statement, or a copy of it, with its own words and date. */
function isStatement(returned, { at, copiedAt, says, words }, stage) {
  return (
    [at, copiedAt].includes(eventOf(returned, stage)) && returned.caption === (says === "caption" ? `${words}` : null)
  );
}

/** Returns the first way in which an answer differs from the model's. */
function faultIn(answer, expected, stage) {
  const { outcome, doubt, voucher, notAsked } = expected;
  const isWrongYes = (answer.outcome === "trusted" && outcome !== "trusted") || (answer.isYes && !voucher);
  const named = (one) => `${one.outcome}${one.doubt ? ` (${one.doubt})` : ""}`;
  if (isWrongYes) return `a WRONG YES; the model says ${outcome === "trusted" ? "that none vouches" : named(expected)}`;
  if (named(answer) !== named(expected)) return `${named(answer)}; the model says ${named(expected)}`;
  if (answer.isYes === false && voucher) return "a refusal, although a statement vouches";

  if (answer.returned && !isStatement(answer.returned, voucher, stage)) {
    return `${JSON.stringify(answer.returned)}; the model says statement ${voucher.number}`;
  }
  const account = answer.account ? retold(answer.account, stage) : null;
  if (doubt !== "no-evidence" && !isDeepStrictEqual(account, expected.account)) {
    return `the account\n      ${JSON.stringify(account)}; the model says\n      ${JSON.stringify(expected.account)}`;
  }
  const isComparable = outcome !== "invalid" && doubt !== "no-evidence" && "notAsked" in answer;
  if (isComparable && !isDeepStrictEqual(answer.notAsked, notAsked)) {
    return `that it didn't ask about [${answer.notAsked}]; the model says [${notAsked}]`;
  }
  return undefined;
}

/** Asks all verifiers, and describes their faults. */
async function faultsOf(t, reader, answers) {
  const secret = await digest(PICTURES.photo);
  const faults = [];
  for (const { name, source, ask } of VERIFIERS) {
    const expected = answers[source];
    const requests = [];
    const record = (body, { url }) => requests.push(url) && body;
    const url = expected.isSecret ? await reader.stage.proxy(t, /./, record) : reader.stage.url;

    const answer = await ask.call(reader, source, url);
    const fault = answer && faultIn(answer, expected, reader.stage);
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
  const stage = new Stage(python);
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
        told.push(`  ${stage.at + 1}: ${kind} ${briefly(details)}`);
        await stage.play(event);
      }

      for (const [number, { answers, traits: _, ...question }] of questions.entries()) {
        const reader = new Reader(stage, question, `reader-${chapter}-${number}`);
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
    // The stories provoke the writers' warnings on purpose.
    mock.method(console, "warn", (message) => warnings.getStore()?.push(message));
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

  for (const client of WRITERS) {
    test(`rare nights of ${client}`, async (t) => {
      const month = new Month(python);
      await month.start();
      t.after(() => month.remove());
      await month.liveRareNights(t, client);
    });
  }

  // Consecutive seeds give each client its turn.
  for (const seed of isDefault ? WRITERS.keys() : seeds.slice(0, MAX_WEEKS)) {
    test(`the week of seed ${seed}`, async (t) => {
      const week = new Week(python);
      await week.start();
      t.after(() => week.remove());
      await week.live(seed);
    });

    test(`the month of seed ${seed}`, async (t) => {
      const month = new Month(python);
      await month.start();
      t.after(() => month.remove());
      await month.live(t, seed);
    });
  }
});

if (isDefault || count >= MANY_STORIES) {
  test("the stories reach every kind of event and every outcome", () => {
    const chapters = seeds.flatMap(drawStory);
    const questions = chapters.flatMap((chapter) => chapter.questions);
    const reached = new Set([
      ...chapters.flatMap(({ events }) =>
        events.flatMap(({ kind, form, says, task = kind, writer }) => [kind, form, says, `${task} by ${writer}`]),
      ),
      ...chapters
        .flatMap(({ events }) => events.filter(({ isBesideUntrusted }) => isBesideUntrusted))
        .map(({ kind, task = kind }) => `${task} beside an untrusted colleague`),
      ...questions.flatMap(({ traits }) => traits),
    ]);
    const missing = WANTED.filter((name) => !reached.has(name));
    assert.deepEqual(missing, []);
  });
}
