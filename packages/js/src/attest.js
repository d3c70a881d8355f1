// Attesting one file or event.

import { readAnchor } from "./anchor.js";
import { candidateOf } from "./candidate.js";
import { Intent } from "./intent.js";
import { refuseUnknown } from "./options.js";
import { carryOut, planFor, warnOfStatus } from "./plan.js";
import { Writer } from "./writer.js";
import { WriterNodes } from "./writer-nodes.js";

/** @import { Beside } from "./candidate.js" */
/** @import * as api from "./index.js" */
/** @import { Plan } from "./plan.js" */

/**
 * @param {api.Content | api.AuditEvent} file
 * @param {api.Key} key
 * @param {api.Nodes} node
 * @param {api.Text | api.Anchor} anchor
 * @param {api.AttestOptions} options
 */
export async function attest(file, key, node, anchor, options = {}) {
  refuseUnknown("attest", options);
  return attestWith(undefined, file, key, node, anchor, options);
}

/**
 * @param {((sha256: string) => Promise<Beside>) | undefined} lookBeside
 * @param {api.Content | api.AuditEvent} file
 * @param {api.Key} key
 * @param {api.Nodes} node
 * @param {api.Text | api.Anchor} anchor
 * @param {api.AttestOptions} options
 */
export async function attestWith(lookBeside, file, key, node, anchor, options) {
  const writer = new Writer(key, new WriterNodes(node, readAnchor(anchor, options), options.signal, options.routine));
  const intent = new Intent(key, options);
  const candidate = await candidateOf(file, intent, lookBeside);
  if (!options.vouchAgain) writer.nodes.receipts = candidate.beside.checkpoints ?? [];
  const plan = await planFor(candidate, intent, writer);
  await carryOut([plan], intent, writer);
  return attestedBy(plan, writer);
}

/** Returns the result of a plan that was carried out, or throws the reason why it has no receipt. @param {Plan} plan @param {Writer} writer */
export async function attestedBy(plan, writer) {
  const logged = await writer.resultOf(plan.submission, plan.sha256);
  warnOfStatus(plan);
  const { record, manifest } = plan.candidate;
  const result = { ...logged, ...(record && { record }), ...(manifest && { manifest }) };
  // Only an event has no status.
  return /** @type {api.Attested} */ ({ ...result, status: plan.status, notices: plan.notices });
}
