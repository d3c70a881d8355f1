// Thefts that drawn stories seldom reach, for every reader and writer, and for the model.

import assert from "node:assert/strict";
import { attest, withdrawAll } from "../js/src/index.js";
import { get, sizeOf } from "../situations/recording.js";
import { WRITERS } from "./draw.js";
import { modelOf } from "./model.js";
import { warnings } from "./month.js";
import { Reader, VERIFIERS } from "./readers.js";
import { PATHS, PICTURES, Stage } from "./stage.js";

/** @import { TestContext } from "node:test" */
/** @import { Python } from "./python.js" */

const PAPER = "fed:paper";
const ENTRY = { kind: "attest", writer: "command", form: "entry", name: "own", file: "photo", files: ["photo"] };
const LINK = { ...ENTRY, task: "publish", says: "nothing", isPhoto: true };

/** Starts a log with a newsroom. A theft since chapter 0 makes statements void. @param {TestContext} t @param {Python} python */
async function newsroom(t, python) {
  const stage = new Stage(python);
  await stage.start();
  t.after(() => stage.remove());
  stage.write("council.json", stage.anchor);
  await stage.beginChapter(true);

  const events = [];
  /** @param {object[]} more */
  async function play(...more) {
    for (const event of more) {
      await stage.play(event);
      events.push({ ...event, chapter: 0, chaptersPast: 1 });
    }
  }
  /** Requires an answer of the model and of all who ask the log. @param {object} asked @param {string} expected @param {RegExp} [reason] */
  async function assertAll(asked, expected, reason = /./) {
    const question = { about: "photo", held: [], attestors: [], federations: [PAPER], ...asked };
    const reader = new Reader(stage, question, `reader-${stage.at}-${question.about}`);
    await reader.prepare(() => false);
    for (const { name, source, ask } of VERIFIERS.filter((one) => one.source !== "offline")) {
      const answer = await ask.call(reader, source, stage.url);
      const named = [answer, modelOf(events).answer(question, source)].map(({ outcome, doubt }) => doubt ?? outcome);
      assert.deepEqual(named, [expected, expected], `${name}, ${source}: ${answer.said}`);
      assert.match(answer.said, reason);
    }
  }
  await play({ kind: "register", federation: PAPER, key: "admin" });
  for (const key of ["day", "night"]) await play({ kind: "enrol", federation: PAPER, key });
  return { stage, play, assertAll };
}

/** @param {TestContext} t @param {Python} python */
export async function swapOfAuthor(t, python) {
  const { stage, play, assertAll } = await newsroom(t, python);
  await play(
    { ...ENTRY, key: "night", says: "nothing" },
    { ...ENTRY, key: "agency", says: "caption", words: "suspect" },
    { ...ENTRY, key: "day", says: "caption", words: "bystander" },
    { kind: "revoke", key: "night" },
  );
  const reason = new RegExp(`entry ${stage.evidence[0].index} may be a thief's`);
  await assertAll({ attestors: ["agency"] }, "incomplete", reason);

  await play({ ...ENTRY, key: "agency", says: "caption", words: "bystander" });
  await assertAll({ attestors: ["agency"] }, "trusted");
}

/** @param {TestContext} t @param {Python} python */
export async function dateByThief(t, python) {
  const { stage, play, assertAll } = await newsroom(t, python);
  const next = { ...ENTRY, file: "next", files: ["next"], says: "caption" };
  await play(
    { ...next, key: "day", words: "suspect" },
    { ...next, key: "night", words: "bystander" },
    { ...LINK, key: "day", files: ["photo", "tiny"] },
    { ...LINK, key: "night", files: ["photo", "small"] },
    { ...ENTRY, key: "day", says: "finding", words: "ship", file: "small", files: ["small"] },
    { kind: "revoke", key: "night", since: 0 },
  );
  const reason = new RegExp(`entry ${stage.evidence[3].index}, which a thief may have signed, links .* 30 seconds`);
  await assertAll({ about: "tiny" }, "voided-finding", reason);
  await assertAll({ about: "next" }, "incomplete", /may be a thief's/);

  await play({ kind: "admit", federation: PAPER }, { kind: "report", federation: PAPER, key: "night", since: 0 });
  for (const about of ["tiny", "next"]) await assertAll({ about }, "trusted");
}

/** @param {TestContext} t @param {Python} python @param {string} writer */
export async function retractionBesideLink(t, python, writer) {
  const { stage, play } = await newsroom(t, python);
  await play(
    { ...LINK, key: "day", files: ["photo", "tiny"] },
    { ...LINK, key: "night", files: ["photo", "small"] },
    { kind: "revoke", key: "night" },
  );
  const options = { reason: "staged", colleagues: true };
  const writers = {
    command: async () => {
      const line = `withdraw ${stage.newFolder()}/${PATHS.tiny} --colleagues --reason staged --key admin.key`;
      return (await stage.command(`${line} --node ${stage.url}`)).said;
    },
    JavaScript: async () => {
      const said = [];
      const call = () =>
        withdrawAll(PICTURES.tiny, "staged", stage.keys.admin, stage.url, stage.anchor, { colleagues: true });
      await warnings.run(said, call);
      return said.join("\n");
    },
    Python: async () =>
      (await python.call("told", { call: "retract", ...stage.forPython("admin", "tiny"), ...options })).said,
  };
  const warning = new RegExp(`entry ${stage.evidence[1].index} links further sizes`);
  assert.match(await writers[writer](), warning);
  // The admin has withdrawn the link too, since it names the original.
  assert.doesNotMatch(await writers[writer](), warning);
}

/** Another node may date a colleague's statement before the theft. @param {TestContext} t @param {Python} python @param {string} writer */
export async function retractionBesideUndecided(t, python, writer) {
  const { stage, play } = await newsroom(t, python);
  await play({ ...LINK, key: "day" });
  await stage.beginChapter();
  await play({ ...LINK, key: "night" }, { kind: "report", federation: PAPER, key: "night", since: 1 });

  // On a very slow machine, the allowed skew has passed, and the statement is void.
  const left = stage.chaptersPast(stage.evidence[1].receipt) < 2 ? [1] : [];
  await play({ kind: "retract", writer, key: "day", file: "photo", reason: "staged", taken: [0], left });
}

/** Earlier captions by key, where `null` is none; the day desk's next caption; and what becomes of that call. */
const ROUTINE_RUNS = [
  [{ night: "real" }, "real", "logged"],
  [{ night: "real" }, null, "logged"],
  [{ night: "real" }, "new", "logged"],
  [{ day: null, night: "forged" }, "real", "skipped"],
  [{ day: "real", night: "forged" }, "real.", "skipped"],
  [{ day: "real", night: "forged" }, "forged", "logged"],
  [{ day: "real", night: "forged" }, "real", "repeated in vain"],
];

/** @param {TestContext} t @param {Python} python */
export async function routineRuns(t, python) {
  const { stage, play } = await newsroom(t, python);
  /** Returns what a writer is told. */
  async function write(writer, key, file, caption, routine) {
    const options = { ...(caption && { caption }), routine };
    if (writer === "command") {
      const flags = `${caption ? `--caption ${caption}` : ""} ${routine ? "--routine" : ""}`;
      return (await stage.command(`attest ${file} ${flags} --key ${key}.key --node ${stage.url}`)).said;
    }
    if (writer === "Python") {
      const parameters = { ...stage.forPython(key, "photo"), path: stage.path(file), options };
      return (await python.call("told", { call: "sign", ...parameters })).said;
    }
    const said = [];
    const call = () => attest(new File([file], file), stage.keys[key], stage.url, stage.anchor, options);
    await warnings.run(said, call).catch((error) => said.push(error.message));
    return said.join("\n");
  }

  const runs = WRITERS.flatMap((writer) => ROUTINE_RUNS.map((run, number) => [writer, `${writer}-${number}`, ...run]));
  for (const [writer, file, earlier] of runs) {
    stage.write(file, file);
    for (const [key, caption] of Object.entries(earlier)) await write(writer, key, file, caption, false);
  }
  await play({ kind: "revoke", key: "night" });

  const size = async () => sizeOf(await get(`${stage.url}/checkpoint?certified`));
  for (const [writer, file, , caption, expected] of runs) {
    const before = await size();
    const said = await write(writer, "day", file, caption, true);
    const isInVain = said.includes("still leaves the caption in doubt");
    const told = /skipped.*may be a thief's|may be a thief's.*skipped/.test(said)
      ? "skipped"
      : isInVain && "repeated in vain";
    assert.equal((await size()) > before ? "logged" : told, expected, `${file}: ${said}`);
  }
}
