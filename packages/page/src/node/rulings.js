// What the writer is told about the files of a batch: the log's word on each, as a reader would get it.

import { checkFile } from "../../../js/src/claim.js";
import { reportOf } from "../../../js/src/failure.js";
import { inquire, wantsOf } from "../../../js/src/inquiry.js";
import { takingTurns } from "../../../js/src/turns.js";
import { anchor, inquireAtNode, lookupAtNode } from "../trust.js";
import { forVisitors } from "./api.js";
import { remarksOn } from "./correction.js";
import { asSentence } from "./failure.js";

/** @import { Demands } from "jurat" */
/** @import { Evidence } from "../../../js/src/inquiry.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Headline } from "../headline.js" */
/** @import { Job } from "./batch.js" */
/** @import { Outcome, Ready, Run } from "./run.js" */

const CHANGED = "Restore it, or choose it without its receipt to attest it as it is now.";
const TOO_EARLY =
  "This very statement was logged before your key was enrolled, so it doesn't count as your organisation's. Choose the file again, and attest it with another caption.";
/** @type {Headline} */
const REFUSED = { tone: "bad", title: "Changed since its receipt, and not attested" };
/** @type {Headline} */
const UNASKED = {
  tone: "unchecked",
  title: "Not checked at the log",
  advice: "The run ended before the log was asked about this file. Check the file again.",
};

/**
 * Returns the outcomes of the files that were logged or skipped.
 * @param {Job[]} batch
 * @param {Run} run
 */
export async function ruleOnBatch(batch, run) {
  const { signal } = run;
  /** @type {Map<Ready, Outcome>} */
  const outcomes = new Map();
  for (const job of batch) {
    const outcome = outcomeOf(job, run);
    if (outcome) outcomes.set(job.file, outcome);
  }

  const lookup = lookupAtNode(signal);
  const takeTurn = takingTurns(signal);
  try {
    const asked = [];
    for (const job of batch.filter(({ attested, withdrawal }) => attested || withdrawal)) {
      await takeTurn();
      asked.push({ job, evidence: await evidenceOf(job, pinsOf(run)) });
    }
    if (asked.length > 1) await lookup.prefetch(asked.flatMap(({ evidence }) => wantsOf(evidence, {}))).catch(reportOf);

    const { outages } = lookup.source;
    for (const { job, evidence } of asked) {
      await takeTurn();
      const { notes = [], receipt } = outcomes.get(job.file) ?? {};
      const { ruling, isTooEarly } = await ruleOn(job, evidence, lookup, run);
      outcomes.set(job.file, { receipt, ruling, notes: isTooEarly ? [...notes, TOO_EARLY] : notes });
      // Each further file would wait as long.
      if (lookup.source.outages > outages) break;
    }
  } catch (error) {
    // Nothing here may lose the receipts, least of all a stop.
    if (!signal.aborted) console.error(error);
  }
  return outcomes;
}

/** Returns what is known of a file before the log is asked, unless it has failed. @param {Job} job @param {Run} run @returns {Outcome | null} */
function outcomeOf({ change, withdrawal, attested, inherits }, { publicity }) {
  if (change) return { notes: [`${asSentence(change.message)} ${CHANGED}`], instead: REFUSED };
  if (withdrawal) {
    const note = `${asSentence(forVisitors(withdrawal.message))} To vouch for it again, choose it alone.`;
    return { notes: [note], instead: UNASKED };
  }
  if (!attested) return null;
  const notes = remarksOn(attested);
  if (inherits && publicity.prefix) notes.push("It keeps its signed addresses. To change them, add its other sizes.");
  return { receipt: attested.receipt, notes, instead: UNASKED };
}

/** @param {Run} run */
const pinsOf = ({ key, standing, signal }) => ({
  attestors: [key.vkey],
  federations: standing?.federation ? [standing.federation.id] : [],
  signal,
});

/** @param {Job} job @param {Demands} pins @returns {Promise<Evidence>} */
async function evidenceOf({ file: { sha256 }, attested }, pins) {
  const receipt = attested && new TextEncoder().encode(attested.receipt);
  return { sha256, claims: receipt ? [await checkFile({ sha256 }, { receipt }, anchor(), pins)] : [] };
}

/** @param {Job} job @param {Evidence} evidence @param {Lookup} lookup @param {Run} run */
async function ruleOn(job, evidence, lookup, run) {
  const pins = pinsOf(run);
  if (!job.attested) return { ruling: await inquireAtNode(evidence, pins, lookup), isTooEarly: false };

  const ruling = await ruleOnOwn(evidence, pins, lookup);
  const enrolled = ruling.atHand[0]?.verdict.attestor_key?.enrolled_index ?? 0;
  if (job.attested.verdict.index >= enrolled) return { ruling, isTooEarly: false };
  const { attestors: _, ...theirs } = pins;
  return { ruling: await ruleOnOwn(await evidenceOf(job, theirs), theirs, lookup), isTooEarly: true };
}

/**
 * The log answers a repeated statement with its first receipt, even if it was withdrawn since, so it is asked. If all
 * that it leaves open is the signer's own key, the page shows what a reader of the receipt will see.
 * @param {Evidence} evidence
 * @param {Demands} pins
 * @param {Lookup} lookup
 */
async function ruleOnOwn(evidence, pins, lookup) {
  const ruling = await inquireAtNode(evidence, pins, lookup);
  const isSound = ruling.doubt === "key-unproven" && ruling.decisive === ruling.atHand[0];
  return isSound ? inquire(evidence, null, pins) : ruling;
}
