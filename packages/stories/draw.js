// Draws a story about one photo from a seed: events that a log accepts, and readers' questions after each chapter.

import { createHash } from "node:crypto";
import { Desk } from "./desk.js";
import { isFolder, Model, modelOf } from "./model.js";

/** @import { Event, Question, Statement } from "./model.js" */

const CHAPTERS = 3;
const QUESTIONS_IN_A_CHAPTER = 3;
/** Asking is slow and most questions are alike, so this many are drawn, and only those with new traits are asked. */
const CANDIDATES = 60;
const MIN_NEW_TRAITS = 2;

const STAFF = ["desk", "laptop"];
const PAPER = "fed:paper";
const RIVAL = "fed:rival";
const ADMINS = { [PAPER]: "admin", [RIVAL]: "rival" };

const SIZES = ["photo", "small", "tiny"];
const REASONS = ["staged", "misdated"];

export const WRITERS = ["command", "JavaScript", "Python"];
export const SOURCES = /** @type {const} */ (["offline", "node", "replay", "pack"]);
export const FORMS = ["entry", "manifest", "private", "folder", "private-folder"];

/** How often each kind of event is drawn. */
export const WEIGHTS = {
  attest: 18,
  withdraw: 6,
  retract: 3,
  skip: 6,
  copy: 1,
  erase: 2,
  register: 1,
  enrol: 2,
  rotate: 2,
  retire: 1,
  report: 3,
  revoke: 2,
  admit: 1,
  suspend: 2,
  reinstate: 2,
  dissolve: 1,
};

/**
 * A plot says how often each kind of event and statement is drawn, and how many events a chapter has.
 * That of a theft has the corrections, sizes and
 * findings whose dates a node could hide, and ends with the report of a stolen key.
 */
export const PLOTS = {
  any: {
    events: WEIGHTS,
    lengths: [4, 5, 6, 7],
    renditions: [["small"], ["small"], ["tiny"], ["tiny"], ["small", "tiny"], []],
    tasks: { other: 10, publish: 5, correct: 5, dispute: 8, archive: 1 },
    endsInTheft: false,
  },
  theft: {
    events: { attest: 12, withdraw: 1 },
    lengths: [1, 2, 2, 3],
    renditions: [["small"], ["tiny"]],
    tasks: { other: 1, publish: 12, correct: 2, dispute: 16, archive: 0 },
    endsInTheft: true,
  },
};
/** @typedef {(typeof PLOTS)["any"]} Plot */

export class Dice {
  throws = 0;

  /** @param {number} seed */
  constructor(seed) {
    this.seed = seed;
  }

  next = () =>
    createHash("sha256")
      .update(`${this.seed} ${this.throws++}`)
      .digest()
      .readUInt32BE() /
    2 ** 32;
  /** @param {number} probability */
  chance = (probability) => this.next() < probability;
  /** @template T @param {readonly T[]} items */
  pick = (items) => items[Math.floor(this.next() * items.length)];
  /** @param {Record<string, number>} weights */
  weighted = (weights) => this.pick(Object.entries(weights).flatMap(([name, times]) => Array(times).fill(name)));
}

/**
 * Draws a key's next statement. `files` are those that it must turn out to name.
 * @param {Model} model
 * @param {string} key
 * @param {Dice} dice
 * @param {Plot} plot
 */
function attestation(model, key, dice, { tasks, renditions }) {
  const { statements } = model;
  const number = statements.length;
  const desk = new Desk(model, key);
  const hasPhoto = statements.some(({ isPhoto }) => isPhoto);
  const usual = { number, words: number, key, writer: "command", form: "entry", name: "own", file: "photo" };

  const served = new Set(statements.flatMap(({ files }) => files.slice(1)));
  // A finding has to go through the original only while no statement names all sizes.
  const areApart = served.size > 1 && statements.every(({ files }) => files.length < SIZES.length);

  const task = dice.weighted({
    ...tasks,
    correct: hasPhoto ? tasks.correct : 0,
    dispute: areApart ? tasks.dispute : 0,
    archive: desk.skipsOriginal || desk.mayBeCorrected("photo") ? 0 : tasks.archive,
  });
  if (task === "dispute") {
    const file = dice.pick([...served]);
    return { ...usual, task, says: "finding", file, files: [file], isPhoto: false };
  }
  if (task === "archive") return { ...usual, task, says: "nothing", files: ["photo"], isPhoto: true };
  if (task === "publish") {
    const says = dice.weighted({ caption: 3, nothing: 1 });
    const unserved = renditions.filter((sizes) => sizes.length === 1 && !served.has(sizes[0]));
    return {
      ...usual,
      task,
      says,
      files: ["photo", ...dice.pick([...renditions, ...unserved, ...unserved])],
      isPhoto: true,
    };
  }
  if (task === "correct") {
    const file = dice.pick(SIZES);
    const unsaid = statements.filter(({ words }) => !statements.some((one) => one.key === key && one.words === words));
    const { words } = dice.pick([usual, usual, ...unsaid.slice(-1)]);
    return { ...usual, task, says: "caption", words, file, writer: dice.pick(WRITERS), ...desk.heritage(file) };
  }

  const form = dice.weighted({ entry: 9, manifest: 1, private: 3, folder: 2, "private-folder": 1 });
  const isEntry = form === "entry";
  // A repeated statement would be no new entry, and only words tell two statements apart.
  const isFirst = isEntry && !statements.some((one) => one.key === key && one.says === "nothing");
  const finding = number === 0 ? 0 : isEntry ? 8 : 1;
  const caption = isEntry && hasPhoto ? 0 : 10;
  const says = dice.weighted({ nothing: isFirst ? 2 : 0, caption, finding, remark: 1, review: 1 });
  const name = isEntry ? dice.weighted({ own: 8, none: 1, other: 1 }) : "own";
  const file = isEntry && hasPhoto ? dice.pick(SIZES) : "photo";
  const inheritsName = name === "other" && says === "caption" && desk.hasSignedName(file);
  return { ...usual, form, says, name, inheritsName, file, files: [file], isPhoto: false };
}

/**
 * Returns all events that the log would accept next, by kind. Repeated ones are more likely.
 * @param {Model} model
 * @param {number} chapter
 * @param {Dice} dice
 * @param {Plot} plot
 */
function possibleEvents(model, chapter, dice, plot) {
  const names = [...new Set([...STAFF, "stranger", ...Object.keys(model.keys)])];
  const keys = names.map((key) => ({ key, ...model.key(key) }));
  const canSign = (/** @type {string} */ key) => model.lineOf(key).every(({ retired }) => retired > model.at);
  const signers = keys.filter(({ key }) => canSign(key));
  const statements = model.statements.map((one, statement) => ({ ...one, statement }));

  const living = Object.keys(model.federations).filter((id) => model.federations[id].status !== "dissolved");
  const withStatus = (/** @type {string} */ status) => living.filter((id) => model.federations[id].status === status);
  const led = living.filter((id) => canSign(model.federations[id].admin));
  const attestors = keys.filter(({ role, federation }) => role === "attestor" && led.includes(federation));
  const since = () => dice.pick([...Array(chapter + 1).keys(), chapter]);

  /** @param {{ key: string, role?: string }} signer @param {(typeof statements)[number]} withdrawn */
  function withdrawals({ key, role }, { statement, key: author, says, withdrawals: earlier }) {
    // A repeated withdrawal would be no new entry.
    const reason = dice.pick(REASONS.filter((text) => !earlier.some((one) => one.key === key && one.reason === text)));
    const times = (key === author ? 8 : role === "admin" ? 4 : 1) * (says === "finding" ? 4 : 1);
    return reason ? Array(times).fill({ key, statement, reason }) : [];
  }

  return {
    attest: signers.flatMap(({ key, role }) =>
      Array(role === "admin" || key === "stranger" ? 1 : 4).fill(attestation(model, key, dice, plot)),
    ),
    withdraw: signers.flatMap((signer) => statements.flatMap((one) => withdrawals(signer, one))),
    retract: signers
      .flatMap(({ key }) => SIZES.map((file) => ({ key, file, ...new Desk(model, key).retraction(file) })))
      .filter(({ taken }) => taken.length > 0)
      .map((event) => ({ ...event, reason: dice.pick(REASONS), writer: dice.pick(WRITERS) })),
    skip: signers
      .filter(({ key }) => new Desk(model, key).skipsOriginal)
      .map(({ key }) => ({ key, writer: dice.pick(WRITERS) })),
    // The model has no erased statement with a copy, whose first entry no reader could identify.
    copy: statements
      .filter(({ key, form, copiedAt, isErased }) => form === "entry" && canSign(key) && !copiedAt && !isErased)
      .map(({ statement }) => ({ statement })),
    erase: statements
      .filter(({ copiedAt, isErased }) => !copiedAt && !isErased)
      .map(({ statement }) => ({ statement })),
    register: model.federations[RIVAL] ? [] : [{ federation: RIVAL, key: ADMINS[RIVAL] }],
    enrol: signers
      .filter(({ role }) => !role)
      .flatMap(({ key }) =>
        withStatus("active").flatMap((federation) => (led.includes(federation) ? { key, federation } : [])),
      ),
    // A successor can't be rotated on its first day.
    rotate: signers
      .filter(({ key, federation, successor }) => living.includes(federation) && !successor && !key.startsWith("new-"))
      .map(({ key, federation }) => ({ key, federation, successor: `new-${key}` })),
    retire: attestors.filter(({ key }) => canSign(key)).map(({ key, federation }) => ({ key, federation })),
    report: attestors.map(({ key, federation }) => ({
      key,
      federation,
      since: since(),
      withSuccessors: dice.chance(0.5),
    })),
    revoke: keys
      .filter(({ key, ownClaim }) => !ownClaim && key !== "stranger")
      .map(({ key }) => ({ key, since: dice.chance(0.7) ? since() : null })),
    admit: living.filter((id) => !model.federations[id].isAdmitted).map((federation) => ({ federation })),
    suspend: withStatus("active").map((federation) => ({ federation })),
    reinstate: withStatus("suspended").map((federation) => ({ federation })),
    dissolve: led.map((federation) => ({ federation })),
  };
}

/** @param {Model} model @param {Dice} dice @returns {Question} */
function question(model, dice) {
  const numbers = [...model.statements.keys()];
  const albums = numbers.filter((number) => isFolder(model.statements[number]));
  const size = dice.pick(["photo", ...model.statements.flatMap(({ files }) => files)]);
  const about = albums.length > 0 && dice.chance(0.25) ? "album" : size;
  const hasAlbum = about === "album" || (about === "photo" && dice.chance(0.2));
  const album = albums.length > 0 && hasAlbum ? [dice.pick(albums)] : [];
  const own = numbers
    .filter((number) => model.statements[number].files.includes(about))
    .filter((number) => !albums.includes(number) && dice.chance(0.4));
  const held = [...own, ...album];

  const pins = dice.weighted({ keys: 9, federation: 9, nobody: 1 });
  const staff = Object.keys(model.keys).filter((key) => STAFF.includes(key.replace("new-", "")));
  const some = staff.filter(() => dice.chance(0.75));
  return {
    about,
    held,
    hasCopies: held.some((number) => model.statements[number].copiedAt) && dice.chance(0.5),
    isChanged: held.length > 0 && dice.chance(0.002),
    attestors: pins === "keys" ? (some.length > 0 ? some : staff) : [],
    federations: pins === "federation" ? [PAPER] : [],
    wantsReview: model.statements.some(({ says }) => says === "review") && dice.chance(0.15),
  };
}

/** @param {ReturnType<Model["answer"]>["account"]} account @param {Question} question @param {Model} model */
function traitsOfAccount({ authors, findings, doubtful }, { about, attestors }, model) {
  /** @param {{ at: number }} said */
  const statementOf = ({ at }) => model.statements.find((one) => one.at === at);
  /** @param {{ file: string }} finding */
  const isFar = ({ file }) => !model.statements.some(({ files }) => files.includes(file) && files.includes(about));
  const traits = {
    "two authors have words": authors.filter(({ current }) => current).length > 1,
    "a colleague corrects": authors.some(({ current, replaced }) => replaced.some(({ key }) => key !== current.key)),
    "an unpinned colleague corrects": authors.some(({ replacedBy }) => replacedBy),
    "an unpinned colleague disputes": attestors.length > 0 && findings.some(({ key }) => !attestors.includes(key)),
    "a size is corrected": about !== "photo" && authors.some(({ replaced }) => replaced.length > 0),
    "two reasons": authors.some(({ withdrawals }) => withdrawals.length > 1),
    "words beside a withdrawal": authors.some(({ current, withdrawals }) => current && withdrawals.length > 0),
    "a finding reaches new sizes": about !== "album" && findings.map(statementOf).some(isFar),
    "a withdrawn statement links a finding": doubtful
      .map(statementOf)
      .some((one) => one.withdrawals.length === 0 && !model.mayBeStolen(one)),
  };
  // Each counts twice, so that it is enough to get its question asked.
  return Object.keys(traits).flatMap((trait) => (traits[trait] ? [trait, `${trait} for ${about}`] : []));
}

/**
 * Returns the traits that make a question worth a lie: a clean statement of a stolen key decides it, or a void or
 * undecided one would.
 * @param {Question} question
 * @param {Model} model
 */
function traitsOfTheft(question, model) {
  /** @param {Statement} statement @param {Partial<Statement>} change */
  function answerIf(statement, change) {
    const statements = model.statements.with(statement.number, { ...statement, ...change });
    return Object.assign(new Model(), model, { statements }).answer(question, "node");
  }
  const honest = model.answer(question, "node");
  const dated = model.statements.filter(({ key }) => Number.isFinite(model.stolenSince(key)));
  const traits = dated.flatMap((one) => {
    const isClean = !model.mayBeStolen(one);
    const standing = isClean ? "a clean" : model.isUndecided(one) ? "an undecided" : "a void";
    const counted = isClean ? honest : answerIf(one, { chapter: -1 });
    const ignored = answerIf(one, { chapter: CHAPTERS, chaptersPast: CHAPTERS });
    if (ignored.outcome !== "trusted") return [];
    if (counted.outcome === "disputed" && one.isPhoto) return `${standing} link of a stolen key leads to a finding`;
    const [later, earlier] = [counted.voucher, ignored.voucher];
    const corrects = [later, earlier].every((voucher) => voucher?.says === "caption") && later.words !== earlier.words;
    return corrects ? `${standing} caption of a stolen key is the last` : [];
  });
  // Each counts twice, so that it is enough to get its question asked.
  return traits.flatMap((trait) => [trait, `${trait}, for ${question.about}`]);
}

/**
 * Adds the traits of a question: the forms of evidence that meet in it, and the events without
 * which an answer would differ.
 * @param {Question} question
 * @param {Model} model
 * @param {{ kind: string, without: Model }[]} omissions
 */
function withTraits(question, model, omissions) {
  const answers = Object.fromEntries(SOURCES.map((source) => [source, model.answer(question, source)]));
  /** @param {{ outcome: string, doubt: string | null }} answer */
  const resultOf = ({ outcome, doubt }) => doubt ?? outcome;
  const result = resultOf(answers.node);
  const deciding = omissions.filter(({ without }) => resultOf(without.answer(question, "node")) !== result);
  const held = question.held.map((number) => model.statements[number]);
  const forms = new Set(held.map(({ form }) => form));
  const needsLog = forms.has("private") && forms.has("entry") && held.every(({ says }) => says !== "finding");
  const traits = [
    result,
    `${result} for ${question.about === "album" ? "album" : "a file"} by ${question.federations.length > 0 ? "federation" : "keys"}`,
    `${result}, and by replay ${resultOf(answers.replay)}`,
    ...deciding.flatMap(({ kind }) => [`${kind} decides`, `${kind} gives ${result}`]),
    ...(needsLog ? [`${result} beside a private manifest`] : []),
    ...(question.hasCopies ? ["a copy is held"] : []),
    ...(answers.node.account ? traitsOfAccount(answers.node.account, question, model) : []),
    ...traitsOfTheft(question, model),
  ];
  return { ...question, traits: [...new Set(traits)] };
}

/**
 * Returns the questions that have the most new traits.
 * @param {Event[]} events The story so far.
 * @param {Dice} dice
 * @param {Set<string>} known The traits of the story's earlier questions.
 */
function drawQuestions(events, dice, known) {
  const model = modelOf(events);
  // Later events refer to statements and federations, so those can't be left out.
  const omissions = events
    .filter(({ kind }) => kind !== "attest" && kind !== "register")
    .map((event) => ({ kind: event.kind, without: modelOf(events.filter((other) => other !== event)) }));
  const candidates = Array.from({ length: CANDIDATES }, () => withTraits(question(model, dice), model, omissions));

  /** @param {{ traits: string[] }} candidate */
  const novelty = ({ traits }) => traits.filter((trait) => !known.has(trait)).length;
  const chosen = [];
  while (chosen.length < QUESTIONS_IN_A_CHAPTER) {
    const [best] = candidates.sort((one, other) => novelty(other) - novelty(one));
    if (novelty(best) < MIN_NEW_TRAITS) break;
    for (const trait of best.traits) known.add(trait);
    chosen.push(best);
  }
  return chosen;
}

/**
 * Returns the chapters. A chapter with `isLate` waits out the allowed clock skew after its date, so that a theft since
 * that date makes its statements void.
 * @param {number} seed
 * @param {Plot} plot
 */
export function drawStory(seed, plot = PLOTS.any) {
  const dice = new Dice(seed);
  const pauses = new Dice(-seed);
  let chaptersPast = 0;
  const model = new Model();
  const known = new Set();
  /** @type {Event[]} */
  const events = [];
  // Each story leaves out some kinds of event and has more of others, so that rare ones meet.
  const mix = Object.entries(plot.events).map(([kind, weight]) => [
    kind,
    weight * (kind === "attest" ? 1 : dice.pick([0, 1, 2])),
  ]);

  const chapters = Array.from({ length: CHAPTERS }, (_, chapter) => {
    // The first chapter's date can lie in the past, so it needs no wait.
    const isLate = pauses.chance(chapter === 0 || plot.endsInTheft ? 0.4 : 0.1);
    if (isLate) chaptersPast = chapter + 1;

    /** @param {string} kind @param {object} details */
    function add(kind, details) {
      const isBesideUntrusted = Boolean(details.writer) && new Desk(model, details.key).hasUntrustedColleague;
      events.push({ kind, chapter, chaptersPast, ...details, isBesideUntrusted });
      model.apply(events.at(-1));
    }

    if (chapter === 0) {
      add("register", { federation: PAPER, key: ADMINS[PAPER] });
      for (const key of STAFF) if (dice.chance(0.8) || plot.endsInTheft) add("enrol", { key, federation: PAPER });
    }
    for (let left = dice.pick(plot.lengths); left > 0; left -= 1) {
      const possible = possibleEvents(model, chapter, dice, plot);
      const allowed = mix.filter(
        ([kind]) => possible[kind].length > 0 && (kind === "attest" || model.statements.length > 0),
      );
      const kind = dice.weighted(Object.fromEntries(allowed));
      if (kind) add(kind, dice.pick(possible[kind]));
    }
    const isLast = chapter === CHAPTERS - 1;
    if (plot.endsInTheft && isLast) {
      const kind = dice.weighted({ report: 3, revoke: 1 });
      add(kind, dice.pick(possibleEvents(model, chapter, dice, plot)[kind].filter(({ key }) => STAFF.includes(key))));
    }
    return {
      isLate,
      events: events.filter((event) => event.chapter === chapter),
      questions: isLast || !plot.endsInTheft ? drawQuestions(events, dice, known) : [],
    };
  });
  // A wait is worth its time only if it voids something that no earlier wait does.
  return chapters.map((chapter, number) => {
    const waited = chapters.slice(0, number).findLastIndex(({ isLate }) => isLate);
    const isNeeded = events.some(({ since }) => Number.isInteger(since) && waited < since && since <= number);
    return { ...chapter, isLate: chapter.isLate && isNeeded };
  });
}
