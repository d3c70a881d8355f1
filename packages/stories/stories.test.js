// Plays generated stories at real logs, and compares every verifier with the model. See packages/README.md.

import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { after, before, describe, mock, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { digest, fingerprint } from "../js/src/index.js";
import { skip } from "../js/test/log.js";
import { ChangingStage } from "./changes.js";
import { Desk } from "./desk.js";
import { drawStory, FORMS, PLOTS, WEIGHTS, WRITERS } from "./draw.js";
import { drawChanges, Forgeries } from "./forgeries.js";
import { Trial } from "./lies.js";
import { isFolder, modelOf } from "./model.js";
import { Month, warnings } from "./month.js";
import { Python } from "./python.js";
import { batchOfThief, hiddenTheftWithoutPins, mixedStates, replayBesideHonestNode } from "./rare-lies.js";
import {
  dateByThief,
  retractionBesideLink,
  retractionBesideUndecided,
  routineRuns,
  swapOfAuthor,
} from "./rare-thefts.js";
import { Reader, VERIFIERS } from "./readers.js";
import { PICTURES, SIZES, Stage } from "./stage.js";
import { Week } from "./week.js";

/** These few stories reach all that is wanted, and 320 erases a colleague's entry. After a change of draw.js, it may take other seeds. */
const DEFAULT_SEEDS = [3, 4, 7, 12, 25, 26, 41, 95, 153, 320];
const DEFAULT_THEFTS = [26, 8, 58, 96, 224];
/** Thefts at a log that changes its keys: a solo log for an odd seed, and a council for an even one. */
const DEFAULT_CHANGES = [26, 49, 743];
/** From this number on, any seed is very likely to reach everything. */
const MANY_STORIES = 200;
const MAX_WEEKS = 30;
const MAX_CHANGING = 40;

const { JURAT_STORY_SEED, JURAT_STORIES, JURAT_BIN, JURAT_PYTHON = "python3" } = process.env;
const first = Number(JURAT_STORY_SEED ?? 1);
const count = Number(JURAT_STORIES ?? DEFAULT_SEEDS.length);
assert.ok(Number.isSafeInteger(first) && Number.isSafeInteger(count) && count > 0, "the seed and count are numbers");
const isDefault = JURAT_STORY_SEED === undefined && JURAT_STORIES === undefined;
const seeds = isDefault ? DEFAULT_SEEDS : Array.from({ length: count }, (_, offset) => first + offset);
const thefts = isDefault ? DEFAULT_THEFTS : seeds;
const changing = isDefault ? DEFAULT_CHANGES : seeds.slice(0, MAX_CHANGING);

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
  "an unpinned colleague corrects",
  "an unpinned colleague disputes",
  "a size is corrected",
  "two reasons",
  "words beside a withdrawal",
  "a finding reaches new sizes",
  "a withdrawn statement links a finding",
];

/** Some questions after a theft must have these traits. */
const WANTED_OF_THEFTS = ["a clean", "an undecided", "a void"].flatMap((standing) => [
  `${standing} caption of a stolen key is the last`,
  `${standing} link of a stolen key leads to a finding`,
]);

/** These effects show that the forger's signatures hold. */
const WANTED_OF_FORGERIES = [
  "a council at a change is stale",
  "a lone forger misdates a statement in a council",
  "a lone forger misdates a statement in a solo log",
  "a pack's entry is replaced",
  "a solo log at a change is stale",
];

/** Returns the event that logged an entry, provided that the date beside it is that entry's, or may be later. */
function eventOf({ index, no_later_than: shown }, stage, mayBeLate = () => false) {
  const { at, date } = stage.entries.get(index);
  return shown === date || (shown > date && mayBeLate(index)) ? at : `${at}, dated ${shown} in place of ${date}`;
}

/** Puts an account into the model's terms. */
function retold(account, stage, mayBeLate) {
  const nameOf = (vkey) =>
    Object.keys(stage.keys).find((name) => fingerprint(stage.keys[name].vkey) === fingerprint(vkey));
  const said = (one) => ({
    at: eventOf(one, stage, mayBeLate),
    key: nameOf(one.attestor),
    caption: one.caption,
    finding: one.finding,
  });
  return {
    isAsked: account.corrections_asked,
    authors: account.authors.map(({ federation, first_logged, current, replaced, withdrawals, sizes, ...rest }) => ({
      federation,
      first: first_logged && eventOf(first_logged, stage, mayBeLate),
      current: current && said(current),
      replacedBy: rest.replaced_by && said(rest.replaced_by),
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
function faultIn(answer, expected, stage, mayBeLate) {
  const { outcome, doubt, voucher, notAsked } = expected;
  const isWrongYes = (answer.outcome === "trusted" && outcome !== "trusted") || (answer.isYes && !voucher);
  const named = (one) => `${one.outcome}${one.doubt ? ` (${one.doubt})` : ""}`;
  if (isWrongYes) return `a WRONG YES; the model says ${outcome === "trusted" ? "that none vouches" : named(expected)}`;
  if (named(answer) !== named(expected)) return `${named(answer)}; the model says ${named(expected)}`;
  if (answer.isYes === false && voucher) return "a refusal, although a statement vouches";

  if (answer.returned && !isStatement(answer.returned, voucher, stage)) {
    return `${JSON.stringify(answer.returned)}; the model says statement ${voucher.number}`;
  }
  const account = answer.account ? retold(answer.account, stage, mayBeLate) : null;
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
async function faultsOf(t, reader, model) {
  const secret = await digest(PICTURES.photo);
  const faults = [];
  for (const { name, source, ask } of VERIFIERS) {
    const expected = model.answer(reader.question, source);
    const requests = [];
    const record = (body, { url }) => requests.push(url) && body;
    const url = expected.isSecret ? await reader.stage.proxy(t, /./, record) : reader.stage.url;

    const answer = await ask.call(reader, source, url);
    // A replay asks for no receipt, which would tell the node about the file.
    const held = reader.question.held.map((number) => reader.stage.evidence[number].index);
    const mayBeLate = (index) => source === "replay" && (reader.question.hasCopies || !held.includes(index));
    const fault = answer && faultIn(answer, expected, reader.stage, mayBeLate);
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

/**
 * Returns all faults, with the story up to the last of them.
 * @param {ReturnType<typeof drawChanges>} changes The moments at which the log changes its keys.
 */
async function play(t, seed, plot, python, changes = []) {
  const hasChanges = changes.length > 0;
  const stage = hasChanges ? new ChangingStage(python, seed % 2 === 1) : new Stage(python);
  const forgeries = new Forgeries(t, stage, seed);
  const trial = new Trial(t, stage, seed);
  const chapters = drawStory(seed, plot);
  const told = [];
  const played = [];
  const faults = [];
  let changedAt = 0;
  async function changeAt(moment) {
    if (!changes.includes(moment)) return;
    told.push(stage.isSolo ? "  the log gets a new key" : "  the council replaces a member");
    await stage.change();
    changedAt = Date.now();
    await trial.remember(modelOf(played));
  }
  try {
    await stage.start();
    stage.write("council.json", stage.anchor);
    for (const [chapter, { isLate, events, questions }] of chapters.entries()) {
      await stage.beginChapter(isLate);
      told.push(`chapter ${chapter}${isLate ? ", after the allowed skew" : ""}`);
      for (const event of events) {
        if (event === chapters.at(-1).events.at(-1)) await changeAt("before the report");
        const { kind, chapter: _, chaptersPast: __, ...details } = event;
        told.push(`  ${stage.at + 1}: ${kind} ${briefly(details)}`);
        // On a slow machine, more time passes than was drawn.
        const left = kind === "retract" && { left: new Desk(modelOf(played), event.key).retraction(event.file).left };
        await stage.play({ ...event, ...left });
        const times = kind === "attest" && { chaptersPast: stage.chaptersPast(stage.evidence.at(-1).receipt) };
        played.push({ ...event, ...times });
        await trial.remember(modelOf(played));
      }

      await changeAt(chapter);

      const model = modelOf(played);
      for (const [number, { traits, ...question }] of questions.entries()) {
        const reader = new Reader(stage, question, `reader-${chapter}-${number}`);
        await reader.prepare((held) => isFolder(model.statements[held]));
        const found = await faultsOf(t, reader, model);
        const isCrucial = plot.endsInTheft && traits.some((trait) => /a clean|reaches new sizes/.test(trait));
        found.push(...(await trial.lieToReader(reader, isCrucial && !hasChanges)));
        if (hasChanges) {
          const { key, since } = played.at(-1);
          const time = Date.parse(stage.dates[since ?? 0]);
          const indexes = model.statements.flatMap((one) => (one.key === key ? stage.evidence[one.number].index : []));
          const isDecisive = traits.some((trait) => trait.includes("of a stolen key"));
          found.push(...(await forgeries.lieToReader(reader, { time, indexes, isLast: changedAt < time }, isDecisive)));
        }
        if (found.length > 0) told.push(`  ASK ${briefly(question)}`, ...found.map(({ line }) => `    ${line}`));
        faults.push(...found);
      }
    }
    const hasCrucialCaption = chapters.at(-1).questions.some(({ traits }) => /(clean|undecided) caption/.test(traits));
    const found = [
      // After a change, a writer would turn to the newcomer, and so log what the relay keeps back.
      ...(hasChanges ? [] : await trial.lieToWriters(plot.endsInTheft && hasCrucialCaption)),
      ...(await trial.lieToSearches(plot.endsInTheft && !hasChanges)),
    ];
    told.push(...found.map(({ line }) => `  ${line}`));
    faults.push(...found);
  } catch (error) {
    told.push(`    this can't be played: ${error.message}`);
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

  const stories = [
    ...thefts.map((seed) => [`the theft of seed ${seed}`, seed, PLOTS.theft]),
    ...seeds.map((seed) => [`seed ${seed}`, seed, PLOTS.any]),
  ];
  async function check(t, seed, plot, changes) {
    const report = await play(t, seed, plot, python, changes);
    const settings = `JURAT_STORY_SEED=${seed} JURAT_STORIES=1 JURAT_BIN=${JURAT_BIN} JURAT_PYTHON=${JURAT_PYTHON}`;
    const again = `To repeat it: ${settings} node --test packages/stories/stories.test.js`;
    if (report.length > 0) throw new Error([...report, "", again].join("\n"));
  }

  test("a liar with retired keys", async (t) => {
    for (const seed of changing) await t.test(`seed ${seed}`, (t) => check(t, seed, PLOTS.theft, drawChanges(seed)));
    if (isDefault) assert.deepEqual([...Forgeries.reached].sort(), WANTED_OF_FORGERIES);
  });
  for (const [name, seed, plot] of stories) test(name, (t) => check(t, seed, plot));

  test("a thief's caption in the middle of a batch is void", (t) => batchOfThief(t, python));
  test("a liar hides no theft from a reader without pins beside an honest node", (t) =>
    hiddenTheftWithoutPins(t, python));
  test("proofs from two states of a log make no verdict that was never true", (t) => mixedStates(t, python));
  test("a replay takes the checkpoints that a liar keeps back from the next node", (t) =>
    replayBesideHonestNode(t, python));
  test("an undecided statement puts no other author's words first", (t) => swapOfAuthor(t, python));
  test("a date that only the stolen key names sheds no finding and no correction", (t) => dateByThief(t, python));
  test("all writers' routine runs skip the same files for an undecided caption", (t) => routineRuns(t, python));

  for (const client of WRITERS) {
    test(`a retraction by ${client} names an undecided link`, (t) => retractionBesideLink(t, python, client));
    test(`a retraction by ${client} names a colleague's undecided statement`, (t) =>
      retractionBesideUndecided(t, python, client));
    test(`a second name parts no size from its photo for ${client}`, async (t) => {
      const week = new Week(python);
      await week.start();
      t.after(() => week.remove());
      await week.correctAfterSecondName(client);
    });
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
    const chapters = seeds.flatMap((seed) => drawStory(seed));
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

// Some of these traits are so rare that even many drawn thefts may miss one.
if (isDefault) {
  test("the thefts come before, between and after corrections and sizes", () => {
    const questions = thefts.flatMap((seed) => drawStory(seed, PLOTS.theft)).flatMap(({ questions }) => questions);
    const missing = WANTED_OF_THEFTS.filter((name) => !questions.some(({ traits }) => traits.includes(name)));
    assert.deepEqual(missing, []);
  });
}
