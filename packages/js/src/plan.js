// The statement to sign for a file, given what its author has said before, and what becomes of it in the log.

import { captioned, saidIn, wordsIn } from "./account.js";
import { hash, hex, utf8 } from "./bytes.js";
import { checkFile } from "./claim.js";
import {
  inherit,
  isKnownCaption,
  notChecked,
  notEnrolled,
  pastsOf,
  refuseGap,
  refuseGaps,
  refuseRevival,
  refuseWithdrawnManifests,
  unreached,
} from "./correction.js";
import { Failure, refusalIn } from "./failure.js";
import { isRenamed, nameHashIn } from "./file-name.js";
import { MANIFEST_TYPE } from "./manifest.js";
import { PLAIN_TYPE } from "./nature.js";
import { warn } from "./options.js";
import { asLogged, pastsOfOriginals, revise, withoutOtherPhotos } from "./revision.js";
import { parseAttestation, withdrawalSubject } from "./statement.js";
import { confirmationOf, submit } from "./submission.js";
import { lastingDoubt, refuseUndecided, undecidedAgainst } from "./undecided.js";
import { WITHDRAWAL_TYPE } from "./withdrawal.js";
import { refuseListed } from "./withdrawn-files.js";

/** @import { Known } from "./account.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import * as api from "./index.js" */
/** @import { Subject } from "./photo.js" */
/** @import { Call, Draft } from "./revision.js" */
/** @import { Candidate } from "./candidate.js" */
/** @import { Intent } from "./intent.js" */
/** @import { Confirmation, Submission } from "./submission.js" */
/** @import { Writer } from "./writer.js" */
/**
 * @typedef {object} Plan
 * @property {Candidate} candidate
 * @property {string} sha256 The digest that the receipt is about.
 * @property {Submission} submission
 * @property {api.Notice[]} notices
 * @property {api.Status | null} status
 * @property {boolean} [hasOnlyNameHash] Whether a log without free text would take the statement but for the hash of a name.
 * @property {Desk} [desk] Set if the statement may be a repeated one, whose status the log has to tell.
 */

/** The title of the refusal by which a log takes only digests from a key. */
const NO_FREE_TEXT = "no free text";

/** @type {Record<Exclude<api.Status, "stands">, string>} */
const STATUS_WARNINGS = {
  withdrawn: "was withdrawn; to vouch for the file again, give the option vouchAgain",
  corrected:
    "was logged before, and the file got another caption since; to go back, withdraw that one or use other words",
  unknown: "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
};

/** Requests the evidence for many plans of public statements at once. @param {Pick<Candidate, "sha256" | "beside">[]} files @param {Writer} writer */
export function prefetchPasts(files, writer) {
  // A withdrawn manifest may still stop a file's first public statement, and then its digest stays private.
  const named = files.filter(({ beside }) => beside.isPublished || beside.manifests.length === 0);
  return writer.nodes.prefetch(writer.desk().wantsAbout(named.map(({ sha256 }) => sha256)));
}

/**
 * Throws if the file must not be signed. Warns before anything is logged.
 * @param {Candidate} candidate
 * @param {Intent} intent
 * @param {Writer} writer
 * @returns {Promise<Plan>}
 */
export async function planFor(candidate, intent, writer) {
  const { sha256, subjects, beside, record, manifest } = candidate;
  const { type, predicate, options } = intent;
  if (record) {
    intent.signRecord ??= writer.signerOf(type, predicate);
    return { candidate, sha256, submission: intent.signRecord(sha256), notices: [], status: null };
  }

  const desk = writer.desk();
  if (!beside.isPublished && !options.vouchAgain && !("finding" in predicate)) {
    await refuseWithdrawnManifests(beside.manifests, desk);
  }
  if (!manifest) return publicPlan(candidate, intent, writer, desk);

  // The log has the digest of a file with a public receipt already.
  if (beside.isPublished && !options.vouchAgain) {
    const [past] = await pastsOf(subjects, new Map(), desk, false);
    refuseRevival([past], [], desk);
    refuseGap(past);
  }
  const notices = [
    ...beside.notices,
    ...(beside.isPublished || options.vouchAgain ? [] : await refuseListed(sha256, desk)),
  ];
  for (const { message } of notices) warn(message);
  const digest = { sha256: hex(hash(utf8(manifest))) };
  const submission = writer.sign([{ digest }], MANIFEST_TYPE, {});
  // The salt makes the statement a new one.
  return { candidate, ...digest, submission, notices, status: "stands" };
}

/** @param {Candidate} candidate @param {Intent} intent @param {Writer} writer @param {Desk} desk @returns {Promise<Plan>} */
async function publicPlan(candidate, intent, writer, desk) {
  const { sha256, beside } = candidate;
  const { type, naming, options } = intent;
  const { routine = false, vouchAgain = false } = options;
  let { subjects } = candidate;
  let { predicate } = intent;
  /** @type {Map<string, Past>} */
  const known = new Map();
  /** @param {Subject[]} some */
  const lookUp = (some) => pastsOf(some, known, desk, vouchAgain);

  const [subject] = subjects;
  const vouches = !("finding" in predicate) && type !== MANIFEST_TYPE && type !== WITHDRAWAL_TYPE;
  if (vouches) desk.expect(subjects.map(({ digest }) => digest.sha256));
  const [past] = vouches ? await lookUp([subject]) : [{ statements: [] }];

  let notices = [...beside.notices];
  const isCaption = type === PLAIN_TYPE && Object.keys(predicate).join() === "caption";
  if (isCaption) notices.push(...notEnrolled(past));
  if (isCaption && options.photo) notices.push(...unreached(subjects, past, desk));
  else if (isCaption) {
    const inherited = inherit(subject, past, desk);
    subjects = inherited.subjects;
    notices.push(...inherited.notices);
  }
  // A routine run corrects nothing with such a caption, so no size misses a correction.
  if (routine && isKnownCaption(predicate.caption, past)) {
    notices = notices.filter(({ kind }) => kind !== "sizes-left-out");
  }

  // The statement vouches for each of its sizes.
  const ofFiles = vouches ? withoutOtherPhotos(subjects, await lookUp(subjects)) : [];
  const ofOriginals = isCaption ? await pastsOfOriginals(ofFiles, known, desk) : [];
  const own = subjects.filter((one) => one.digest.sha256 === sha256 && !isRenamed(subject, [one]));
  const wanted = options.photo ? subjects : own;
  /** @param {Draft} draft */
  const payloadOf = (draft) => writer.payloadOf(draft.subjects, type, draft.predicate);
  /** @type {Call} */
  const call = {
    isRoutine: routine,
    vouchesAgain: vouchAgain,
    naming: options.name === null ? "none" : naming,
    wanted,
    payloadOf,
  };
  ({ subjects } = asLogged({ subjects, predicate }, call, ofFiles, desk));

  /** @type {Known[]} */
  let undecided = [];
  if (isCaption || (type === PLAIN_TYPE && Object.keys(predicate).length === 0)) {
    const draft = { subjects, predicate };
    if (routine && !desk.hasLogged(payloadOf(draft), ofFiles)) {
      undecided = undecidedAgainst(draft, ofFiles, ofOriginals, desk);
    }
    const revised = revise(draft, call, [...ofFiles, ...ofOriginals], desk);
    ({ subjects, predicate } = revised);
    if (revised.notice) notices.push(revised.notice);
    // A repeated statement may have further sizes.
    await lookUp(subjects);
  }

  // A repeated statement changes nothing, and its status says what became of it.
  const isRepeated = desk.hasLogged(payloadOf({ subjects, predicate }), ofFiles);
  const pasts = [...known.values()];
  if (vouches && !vouchAgain) {
    const originals = [known.get(subjects[0].digest.sha256) ?? past, ...ofOriginals];
    if (routine || !isRepeated) refuseRevival(pasts, originals, desk);
    if (!isRepeated) refuseGaps(pasts, beside.payloads, payloadOf({ subjects, predicate }));
  }
  refuseUndecided(undecided);
  notices.unshift(...notChecked([...pasts, ...ofOriginals]));
  for (const { message } of notices) warn(message);
  const doubt = isCaption && isRepeated && lastingDoubt(predicate.caption, ofFiles[0], desk);
  if (doubt) warn(doubt);

  const submission = writer.sign(subjects, type, predicate);
  const isBare = !options.photo && Object.keys(predicate).length === 0;
  const hasOnlyNameHash = isBare && Boolean(nameHashIn(subjects[0].annotations));
  return { candidate, sha256, submission, notices, status: "unknown", hasOnlyNameHash, desk };
}

/**
 * Submits the statements, and sets the status of those that are logged.
 * @param {Plan[]} plans
 * @param {Pick<Intent, "type">} intent
 * @param {Writer} writer
 */
export async function carryOut(plans, { type }, writer) {
  const { nodes } = writer;
  /** @param {Plan} plan */
  const submissionOf = ({ submission }) => submission;
  await submit(plans.map(submissionOf), nodes);

  // A liar would get a statement that binds no name, and could log the refused one after the other is withdrawn.
  if (nodes.trust.anchor().history?.beganWithoutFreeText) {
    const refused = plans.filter(({ hasOnlyNameHash, submission }) => hasOnlyNameHash && hasFreeText(submission));
    for (const plan of refused) plan.submission = writer.sign([{ digest: { sha256: plan.sha256 } }], type, {});
    await submit(refused.map(submissionOf), nodes);
  }

  const logged = plans.filter(({ desk, submission }) => desk && submission.confirmation);
  // The node adds the proof about the withdrawals of an entry that is held.
  await nodes.prefetch(
    logged.map(({ sha256, submission }) => ({ subject: sha256, held: confirmationOf(submission).index })),
  );
  for (const plan of logged) {
    const { desk, sha256, submission } = plan;
    if (desk) plan.status = await statusOf(desk, sha256, idOf(plan), confirmationOf(submission));
    if (plan.status === "unknown" && nodes.isDown) break;
  }
}

/** @param {Plan} plan */
const idOf = ({ submission }) => withdrawalSubject(parseAttestation(utf8(submission.envelope)));

/** @param {Submission} submission */
const hasFreeText = ({ confirmation, failure }) => !confirmation && refusalIn(failure)?.title === NO_FREE_TEXT;

/** @param {Plan} plan */
export function warnOfStatus({ status, submission }) {
  if (status && status !== "stands") {
    warn(`the statement in entry ${confirmationOf(submission).index} ${STATUS_WARNINGS[status]}`);
  }
}

/**
 * The log answers a repeated statement with its first receipt, whatever has happened since.
 * @param {Desk} desk
 * @param {string} sha256
 * @param {string} id
 * @param {Confirmation} logged
 * @returns {Promise<api.Status>}
 */
async function statusOf(desk, sha256, id, { receipt, index }) {
  // Two proofs settle the usual case, in which the statement is the file's newest entry.
  try {
    const withdrawals = await desk.entriesAbout(id, index);
    const earlier = desk.entriesBefore(sha256, id, index);
    if (withdrawals === 0 && (await desk.entriesAbout(sha256, index)) === earlier + 1) return "stands";
  } catch (error) {
    if (error instanceof Failure) return "unknown";
    throw error;
  }

  const held = await checkFile({ sha256 }, { receipt }, await desk.nodes.open(), {});
  const { ruling, statements } = (await desk.glimpseOf(sha256, [held])).found;
  const own = ruling?.statements.find(({ claim }) => claim.signed.id === id);
  if (!ruling || !own) return "unknown";
  if (own.withdrawn !== "no") return "withdrawn";

  const [current] = captioned(statements.filter(desk.counts)).map(saidIn);
  const isCorrected = current && current.index > own.index && current.caption !== wordsIn(held.verdict).caption;
  if (held.verdict.plain && isCorrected) return "corrected";
  return !own.claim.verdict.failed && ruling.doubt !== "incomplete" ? "stands" : "unknown";
}
