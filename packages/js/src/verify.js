// The verdict on a file or folder, from its receipts and from what the log says today.

import { readAnchor } from "./anchor.js";
import { gradeOf } from "./answers.js";
import { parseHexHash } from "./bytes.js";
import { checkFile, checkFolder, demanded, nameOf, refused } from "./claim.js";
import { digest } from "./digest.js";
import { Failure } from "./failure.js";
import { inquire, judgementOf, wantsOf } from "./inquiry.js";
import { Nodes, trustIn } from "./nodes.js";
import { refuseUnknown } from "./options.js";
import { isStaleAbsence, UNPROVEN } from "./proof.js";

/** @import { Anchor } from "./anchor.js" */
/** @import { Claim } from "./claim.js" */
/** @import * as api from "./index.js" */
/** @import { Evidence } from "./inquiry.js" */
/**
 * @typedef {object} Question
 * @property {(anchor: Anchor) => Promise<Evidence>} gather Checks the receipts.
 * @property {boolean} isRepeatable Whether `gather` can run twice. For a folder, it reads the files.
 */

const DEFAULT_LIMIT = 100;
const FOR_VERDICT = { needsOnlyVerdict: true };

/** @type {typeof api.verify} */
export async function verify(file, receipt, anchor, options = {}) {
  refuseUnknown("verify", options);
  const { manifest } = options;
  const named = { ...options, name: nameOf(file, options) };
  const isRepeatable = options.node !== undefined;
  const content = isRepeatable ? { sha256: await digest(file, options) } : file;
  return verifyOne(anchor, named, (trusted) => checkFile(content, { receipt, manifest }, trusted, named), isRepeatable);
}

/** @type {typeof api.verifyFolder} */
export async function verifyFolder(entries, manifest, receipt, anchor, options = {}) {
  refuseUnknown("verifyFolder", options);
  return verifyOne(anchor, options, (trusted) => checkFolder(entries, { receipt, manifest }, trusted, options));
}

/**
 * @param {api.Text | api.Anchor} anchor
 * @param {api.VerifyOptions} options
 * @param {(anchor: Anchor) => Promise<Claim>} check
 */
async function verifyOne(anchor, options, check, isRepeatable = false) {
  /** @param {Anchor} trusted */
  async function gather(trusted) {
    const claim = await check(trusted);
    return { claims: [claim], sha256: claim.sha256 };
  }
  const ruling = await rule(anchor, options, { gather, isRepeatable });
  return { ...demanded(ruling.atHand[0]), ...judgementOf(ruling) };
}

/** @type {typeof api.judge} */
export async function judge(file, evidence, anchor, options = {}) {
  refuseUnknown("judge", options);
  const ruling = await ruleOnFile(await checkedDigest(file, options), evidence, anchor, {
    ...options,
    name: nameOf(file, options),
  });
  const judgement = judgementOf(ruling);
  /** @param {Claim} claim */
  const shown = ({ verdict }) => ({ ...verdict, ...judgement });
  return {
    ...judgement,
    decisive: ruling.decisive ? shown(ruling.decisive) : null,
    verdicts: ruling.claims.map(shown),
  };
}

/** @type {typeof api.find} */
export async function find(file, node, anchor, { limit = DEFAULT_LIMIT, ...options } = {}) {
  refuseUnknown("find", options);
  const sha256 = await checkedDigest(file, options);
  const ruling = await ruleOnFile(sha256, [], anchor, { ...options, node, limit, name: nameOf(file, options) });
  const judgement = judgementOf(ruling);

  // A finding about another size of a photo counts for the outcome, but is not in this file's list.
  const attestations = ruling.claims
    .filter(({ signed }) => signed?.attestation.statement.subjects.some((subject) => subject.sha256 === sha256))
    .slice(0, limit)
    .sort((one, other) => (one.verdict.index ?? 0) - (other.verdict.index ?? 0))
    .map((claim) => ({ receipt: String(claim.receipt), verdict: { ...demanded(claim), ...judgement } }));
  if (!ruling.list) {
    const { failed, reason } = /** @type {api.Invalid} */ (ruling.atHand[0].verdict);
    const lists = { complete: false, stale: false, attestations, redacted: [] };
    return { sha256, checked: false, failed, reason, proof: null, ...UNPROVEN, ...lists, ...judgement };
  }

  const { complete, entries, redacted } = ruling.list;
  const areAll = complete && attestations.length + redacted.length === entries;
  return {
    ...ruling.list,
    ...judgement,
    complete: areAll,
    stale: isStaleAbsence(ruling.list, options.now),
    attestations,
  };
}

/** The digest becomes part of a URL. @param {api.Content} file @param {api.Options} options */
export async function checkedDigest(file, options) {
  const sha256 = await digest(file, options);
  if (!parseHexHash(sha256)) throw new TypeError("a digest has 64 lower-case hex digits");
  return sha256;
}

/**
 * @param {string} sha256
 * @param {Iterable<api.Evidence>} evidence
 * @param {api.Text | api.Anchor} anchor
 * @param {api.VerifyOptions & { limit?: number }} options
 */
function ruleOnFile(sha256, evidence, anchor, options) {
  const all = [...evidence];
  return rule(anchor, options, { gather: (trusted) => checkAll(sha256, all, trusted, options), isRepeatable: true });
}

/** @param {string} sha256 @param {Iterable<api.Evidence>} evidence @param {Anchor} anchor @param {api.Demands} options */
export async function checkAll(sha256, evidence, anchor, options) {
  const claims = [];
  for (const one of evidence) claims.push(await checkFile({ sha256 }, one, anchor, options));
  return { claims, sha256 };
}

/**
 * @param {api.Text | api.Anchor} anchor
 * @param {api.VerifyOptions} options
 * @param {Question} question
 */
export async function rule(anchor, options, { gather, isRepeatable }) {
  const { node, signal, now } = options;
  try {
    const known = readAnchor(anchor, options);
    if (node === undefined) return await askAbout(await gather(known), null, options);

    // Only checked receipts tell what may be asked. The node's history may refute them, so they aren't remembered yet.
    const nodes = new Nodes(node, trustIn(known), { signal, now });
    const before = known.remembering(null);
    const early = isRepeatable ? await gather(before) : null;
    nodes.expected = early ? wantsOfVerdict(early) : [];
    const current = await nodes.open();
    return await askAbout(early && current === before ? early : await gather(current), nodes, options);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return inquire({ claims: [{ receipt: "", verdict: refused(error) }] }, null, options);
  }
}

/** Returns what `askAbout` asks first. @param {Evidence} evidence */
export const wantsOfVerdict = (evidence) => wantsOf(evidence, FOR_VERDICT);

/** @param {Evidence} evidence @param {Nodes | null} nodes @param {api.Demands} options */
export function askAbout(evidence, nodes, options) {
  if (!nodes) return inquire(evidence, null, options);
  return nodes.ask(
    (lookup) => inquire(evidence, lookup, { ...options, ...FOR_VERDICT }),
    (ruling) => gradeOf({ ruling }, Number(options.now ?? Date.now())),
  );
}
