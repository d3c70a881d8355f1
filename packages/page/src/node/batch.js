// Logging the statements about several files in one request. Each is the statement that its file would get alone.

import { attestedBy } from "../../../js/src/attest.js";
import { compareWithReceipts } from "../../../js/src/beside.js";
import { candidateOf } from "../../../js/src/candidate.js";
import { Failure } from "../../../js/src/failure.js";
import { Intent } from "../../../js/src/intent.js";
import { PLAIN_TYPE } from "../../../js/src/nature.js";
import { carryOut, planFor, prefetchPasts } from "../../../js/src/plan.js";
import { Writer } from "../../../js/src/writer.js";
import { WriterNodes } from "../../../js/src/writer-nodes.js";
import { baseName } from "../files.js";
import { anchor, noteProvenSize } from "../trust.js";
import { hasOtherSizes } from "./past.js";
import { photoOptions } from "./photos.js";

/** @import { Attested, Notice } from "jurat" */
/** @import { Beside } from "../../../js/src/candidate.js" */
/** @import { Plan } from "../../../js/src/plan.js" */
/** @import { Ready, Run } from "./run.js" */
/**
 * @typedef {object} Job A file, and what has become of it.
 * @property {Ready} file
 * @property {Beside} beside
 * @property {Notice} [change] Set if the file is skipped because it differs from its receipts.
 * @property {Failure} [withdrawal] Set if it is skipped because it was withdrawn.
 * @property {boolean} [inherits] Whether its caption takes over the sizes and addresses in the log.
 * @property {Plan} [plan]
 * @property {Attested} [attested]
 * @property {unknown} [error] Why it got no receipt, if it was not skipped.
 */

/**
 * Logs the first file, and as many of the next ones as can go with it. Returns the jobs of those.
 * @param {Ready[]} files
 * @param {Run} run
 * @param {(at: number) => Promise<void>} step Called before each file.
 */
export async function logBatch(files, run, step) {
  const writer = new Writer(run.key, new WriterNodes(".", anchor(), run.signal, isRoutine(files[0], run)));
  const jobs = beforeFirstCopy(files).map((file) => jobFor(file, run));
  try {
    const wanted = jobs.flatMap(({ file, beside, change }) => (change ? [] : { sha256: file.sha256, beside }));
    // The look-up of a single file shares its request with the choice of the node.
    if (wanted.length > 1) await prefetchPasts(wanted, writer);

    for (const [at, job] of jobs.entries()) {
      await step(at);
      await prepare(job, run, writer);
      if (!job.error && !hasFamily(job)) continue;
      jobs.length = at + 1;
      break;
    }
    const plans = jobs.flatMap(({ plan }) => plan ?? []);
    await carryOut(plans, { type: PLAIN_TYPE }, writer);
  } catch (error) {
    for (const job of jobs) job.error ??= error;
  }

  for (const job of jobs) {
    const { plan, error } = job;
    // Even after a stop, the log's receipts are handed out.
    if (!plan || (error && !plan.submission.confirmation)) continue;
    try {
      job.attested = await attestedBy(plan, writer);
      noteProvenSize(job.attested.verdict.log_size);
    } catch (error) {
      job.error = error;
    }
  }
  return jobs;
}

/** The statement about a copy depends on that about the first file with its content. @param {Ready[]} files */
function beforeFirstCopy(files) {
  const end = files.findIndex(({ sha256 }, at) => files.findIndex((one) => one.sha256 === sha256) < at);
  return end < 0 ? files : files.slice(0, end);
}

/** Whether the log links a file to others, whose statements may then depend on its new one. @param {Job} job */
function hasFamily({ plan }) {
  const statements = [...(plan?.desk?.pasts.values() ?? [])].flatMap((past) => past.statements);
  return statements.some(({ claim }) => claim.signed.attestation.statement.subjects.length > 1);
}

/** A routine run gives a new size the photo's current caption. @param {Ready} file @param {Run} run */
const isRoutine = ({ photo }, run) =>
  run.isRoutine || (!run.caption && !run.finding && !run.vouchAgain && Boolean(photo?.renditions.length));

/** @param {Ready} file @param {Run} run @returns {Job} */
function jobFor(file, { key, finding }) {
  const { notices, ...beside } = compareWithReceipts(file.neighbours ?? [], file.sha256, key.vkey, false);
  // A finding is often about a changed file.
  return { file, beside: { ...beside, notices: [] }, change: finding ? undefined : notices[0] };
}

/** Gives a job its signed statement, or the reason why it has none. @param {Job} job @param {Run} run @param {Writer} writer */
async function prepare(job, run, writer) {
  if (job.change) return;
  const { path, sha256, photo } = job.file;
  const { caption, finding, publicity, vouchAgain, signal } = run;
  try {
    // Without a description of the photo, a caption inherits all its sizes and their addresses.
    if (caption && photo?.renditions.length === 0) job.inherits = await hasOtherSizes(sha256, writer.desk());
    const intent = new Intent(run.key, {
      name: baseName(path),
      names: publicity.withNames || undefined,
      caption,
      finding,
      ...(photo && !job.inherits && photoOptions(photo, publicity)),
      routine: isRoutine(job.file, run),
      vouchAgain,
      signal,
    });
    job.plan = await planFor(await candidateOf({ sha256 }, intent, async () => job.beside), intent, writer);
  } catch (error) {
    if (error instanceof Failure && error.check === "withdrawn") job.withdrawal = error;
    else job.error = error;
  }
}
