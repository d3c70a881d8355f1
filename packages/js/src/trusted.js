// One yes or no for programs, as `jurat verify --strict` gives it.

import { checkFolder, nameOf } from "./claim.js";
import { judgementOf } from "./inquiry.js";
import { fieldsOf, textOf } from "./json.js";
import { quoted, refuseUnknown } from "./options.js";
import { checkAll, checkedDigest, rule } from "./verify.js";

/** @import * as api from "./index.js" */
/** @import { Ruling } from "./inquiry.js" */
/** @import { Question } from "./verify.js" */

/** @implements {api.NotTrusted} */
export class NotTrusted extends Error {
  /** @param {api.NotTrusted["kind"]} kind @param {string} message @param {api.Judgement & { refusal?: api.Refusal | null }} judgement */
  constructor(kind, message, { outcome, doubt, account, refusal = null }) {
    super(message);
    this.name = "NotTrusted";
    this.kind = kind;
    this.outcome = outcome;
    this.doubt = doubt;
    this.account = account;
    this.refusal = refusal;
  }
}

/** @type {typeof api.trusted} */
export async function trusted(file, evidence, anchor, options = {}) {
  refuseUnknown("trusted", options);
  const question = await questionAbout(file, evidence, options);
  return vouchingStatement(await rule(anchor, question.options, question));
}

/** @param {Ruling} ruling */
export function vouchingStatement(ruling) {
  const judgement = judgementOf(ruling);
  const { outcome, outcome_reason } = judgement;
  if (!ruling.voucher) {
    const { reason, refusal } = ruling.list ?? {};
    const cause = reason ? `: ${reason}` : "";
    const refuted = outcome === "invalid" ? ruling.decisive?.verdict : undefined;
    const fault = refuted && "reason" in refuted ? refuted.reason : null;
    throw new NotTrusted("outcome", `${outcome}: ${fault ?? outcome_reason + cause}`, { ...judgement, refusal });
  }

  const { verdict } = (ruling.renamed ?? ruling.voucher).claim;
  const statement = statementIn(/** @type {api.Valid} */ ({ ...verdict, ...judgement }));
  if (verdict.renamed) {
    const name = statement.name === null ? "" : `: ${quoted(statement.name)}`;
    throw new NotTrusted("renamed", `the file was signed under another name${name}`, judgement);
  }
  if (!judgement.valid) {
    const problem = "the statement says more than a caption, and you did not ask for its type";
    throw new NotTrusted("not-plain", `${problem}, ${quoted(statement.predicate_type)}`, judgement);
  }
  return statement;
}

/** @param {api.Text | Iterable<api.Evidence>} evidence @param {api.VerifyOptions} options @returns {api.Evidence[]} */
function listOf(evidence, { manifest }) {
  const isReceipt = typeof evidence === "string" || evidence instanceof ArrayBuffer || ArrayBuffer.isView(evidence);
  if (isReceipt) return [{ receipt: /** @type {api.Text} */ (evidence), manifest }];
  if (manifest !== undefined) throw new TypeError("in a list of evidence, each manifest goes with its receipt");
  return [...evidence];
}

/**
 * Returns the check of a file's receipts, and the options with its name.
 * @param {api.Content | api.Folder} file
 * @param {api.Text | Iterable<api.Evidence>} given
 * @param {api.VerifyOptions} options
 * @returns {Promise<Question & { options: api.VerifyOptions }>}
 */
export async function questionAbout(file, given, options) {
  const evidence = listOf(given, options);
  if (typeof file === "string" || !("folder" in file)) {
    const sha256 = await checkedDigest(file, options);
    const named = { ...options, name: nameOf(file, options) };
    return { options: named, gather: (anchor) => checkAll(sha256, evidence, anchor, named), isRepeatable: true };
  }
  const { receipt, manifest } = evidence[0] ?? {};
  if (evidence.length !== 1 || manifest === undefined)
    throw new TypeError("a folder needs one receipt and its manifest");
  return {
    options,
    gather: async (anchor) => ({ claims: [await checkFolder(file.folder, { receipt, manifest }, anchor, options)] }),
    isRepeatable: false,
  };
}

/** With a manifest, the signer's words are in it, and not in the logged entry. @param {api.Valid} verdict */
function statementIn(verdict) {
  const { attestor, no_later_than, dated_by, manifest } = verdict;
  const { predicate_type, predicate } = manifest ?? verdict;
  const name = manifest ? manifest.name : verdict.subject_name;
  const caption = textOf(fieldsOf(predicate).caption) || null;
  const account = /** @type {api.Account} */ (verdict.account);
  return { attestor, name, caption, predicate_type, predicate, no_later_than, dated_by, account, verdict };
}
