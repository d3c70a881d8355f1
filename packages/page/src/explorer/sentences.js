// Each kind of entry as a sentence. The words come from the entry's own bytes, so its inclusion proof covers them.

import { concat, fromUtf8, hex } from "../../../js/src/bytes.js";
import { fieldsOf, parseJson, textOf } from "../../../js/src/json.js";
import { MANIFEST_TYPE } from "../../../js/src/manifest.js";
import { natureOf } from "../../../js/src/nature.js";
import { countSizes, digestsOfPhoto } from "../../../js/src/photo.js";
import { Reader } from "../../../js/src/reader.js";
import { readFederation, readKey } from "../../../js/src/records.js";
import { readStandIn } from "../../../js/src/redaction.js";
import { element } from "../dom.js";
import { count } from "../text.js";
import { describeAction } from "./actions.js";
import { optional } from "./cache.js";
import { describeChange } from "./council.js";
import { attestationIn, isWithdrawal } from "./data.js";
import { loggedProposal } from "./drafts.js";
import { address, entryLink, fileLink, keyLink, link, proposalLink, signerLink } from "./links.js";
import { federationLink } from "./names.js";
import { describeOperation, timeAt } from "./operations.js";
import { few, joined, words } from "./parts.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Entry } from "./data.js" */
/**
 * @typedef {object} Description
 * @property {string} kind
 * @property {Child} sentence
 * @property {string} [quote] The author's own words.
 * @property {[Child, Child][]} [facts] Details for the entry's own page.
 * @property {boolean} [isMinor] Whether it is the log's own bookkeeping.
 */
/**
 * @typedef {object} Hints What a view may add from its checks and from the registry.
 * @property {Child} [signer] A description of a statement's signer.
 * @property {Child} [owners] The federations that attested a finding's first file.
 * @property {{ index: number, attestation: Attestation }[]} [targets] The statements that a withdrawal names.
 * @property {boolean} [hasRegistry]
 */

/** @param {Attestation} attestation */
function filesOf(attestation) {
  const { subjects } = attestation.statement;
  if (digestsOfPhoto(attestation).length === 0) return few(subjects, fileLink, 2);
  const sizes = countSizes(subjects);
  return words`the photo ${fileLink(subjects[0])}${sizes > 1 && ` in ${sizes} sizes`}`;
}

/** @param {Attestation} attestation @param {Hints} hints @returns {Description} */
function describeAttestation(attestation, { targets = [], ...hints } = {}) {
  const { subjects, predicateType, predicate } = attestation.statement;
  const said = fieldsOf(parseJson(predicate ?? "{}"));
  const signer = hints.signer ?? words`A key that calls itself ${signerLink(attestation.attestor.text)}`;
  if (isWithdrawal(attestation)) {
    const isMissing = hints.signer !== undefined && targets.length === 0;
    const named = targets.map(({ index, attestation }) => words`${entryLink(index)}, about ${filesOf(attestation)}`);
    const unnamed = subjects.length - targets.length;
    const what = joined(
      [...named, unnamed > 0 && count(unnamed, named.length > 0 ? "more statement" : "statement")],
      "; ",
    );
    return {
      kind: "Withdrawal",
      sentence: words`${signer} signed a withdrawal of ${what}${isMissing && " that this node didn't supply"}`,
      quote: textOf(said.reason),
    };
  }

  const files = filesOf(attestation);
  const { plain, finding } = natureOf(predicateType, predicate);
  if (finding) {
    const quote = textOf(said.finding) || JSON.stringify(said.finding);
    // The owners are those of the first file, so they can't stand after a list of other files.
    const isOneFile = subjects.length === 1;
    const owners = isOneFile && hints.owners && words`, a file attested by ${hints.owners}`;
    return { kind: "Finding", sentence: words`${signer} signed a finding against ${files}${owners}`, quote };
  }
  if (plain) return { kind: "Attestation", sentence: words`${signer} attested ${files}`, quote: textOf(said.caption) };
  if (predicateType === MANIFEST_TYPE)
    return {
      kind: "Manifest",
      sentence: words`${signer} attested a list of files, which the log knows only as ${files}`,
    };
  const { attestor: _, ...fields } = said;
  const quote = Object.keys(fields).length > 0 ? JSON.stringify(fields) : predicateType;
  return { kind: "Statement", sentence: words`${signer} made a statement about ${files}`, quote };
}

/** @param {import("./types.js").Voucher} federation */
export function roleOf({ on_council: isSeated, admitted }) {
  if (isSeated) return "on the council";
  return admitted ? "admitted" : "not admitted";
}

/** @param {Reader} reader */
function describeStanding(reader) {
  reader.bytes(32 + 8);
  const topic = reader.number(1);
  if (topic === 0) return "The log began to record the standing of keys and federations";
  if (topic === 1) {
    const federation = readFederation(reader.text(), reader.rest);
    return words`${federationLink(federation.id)} was recorded as ${federation.status} and ${roleOf(federation)}`;
  }
  const key = keyLink(reader.bytes(32));
  const { holder, revocation, replacedBy, own, theirs } = readKey(reader.rest);
  const end = replacedBy ? "replaced" : "revoked";
  const state = own || theirs ? "stolen" : revocation && end;
  return words`The ${holder?.role} key ${key}${holder && words` of ${federationLink(holder.id)}`} was recorded as ${state ?? "in use"}`;
}

/** @param {Uint8Array} bytes @returns {Description} */
function describeGap(bytes) {
  const { isWithheld, cause = new Uint8Array() } = readStandIn(bytes) ?? {};
  if (isWithheld)
    return { kind: "Withheld", sentence: "This node's operator withholds the entry", quote: fromUtf8(cause) ?? "" };
  const reader = new Reader(cause, "registry");
  const decision = reader.u64();
  return {
    kind: "Erased",
    sentence: words`The entry was erased by ${entryLink(decision, `decision ${decision}`)} of the council, on ${proposalLink(hex(reader.bytes(32)))}`,
  };
}

/** @param {Child} sentence @returns {Description} */
const refused = (sentence) => ({
  kind: "Refused",
  sentence: words`The log refused this, so it has no effect: ${element("s", {}, sentence)}`,
});

/** @param {string} id */
function proposalWithEffect(id) {
  const draft = optional(() => loggedProposal(id));
  if (!draft) return proposalLink(id);
  return words`${link(address("proposal", id), "the proposal")} to ${describeAction(draft.action, draft.payload)}`;
}

/** @param {Uint8Array} bytes @param {Hints} hints @returns {Description | undefined} */
function describeOther(bytes, { hasRegistry }) {
  const reader = new Reader(bytes, "registry");
  if (reader.number(1) !== 1) return undefined;
  switch (reader.number(1)) {
    case 2:
      return describeOperation(reader, hasRegistry ? proposalWithEffect : proposalLink);
    case 3:
      return { kind: "Private", sentence: "A private commitment", isMinor: true };
    case 4:
      return describeChange(reader);
    case 5:
      return {
        kind: "Time",
        sentence: words`Batch ${String(reader.u64())} was dated ${timeAt(reader.u64())}`,
        isMinor: true,
      };
    case 6: {
      const cause = proposalLink(hex(reader.bytes(32)));
      return { kind: "Decision", sentence: words`The council erased ${entryLink(reader.u64())}, on ${cause}` };
    }
    case 7:
      return { kind: "Standing", sentence: describeStanding(reader), isMinor: true };
    case 0x81: {
      const attestation = attestationIn(concat([1, 1], reader.rest));
      return attestation && refused(describeAttestation(attestation).sentence);
    }
    case 0x82:
      return refused(describeOperation(reader, proposalLink).sentence);
    case 0x86:
    case 0x87:
      return describeGap(bytes);
    default:
      return undefined;
  }
}

/** A follower may copy another program's log, so any bytes get a description. @param {Entry} entry @param {Hints} hints @returns {Description} */
export function describeEntry({ bytes, attestation }, hints = {}) {
  const known = optional(() => (attestation ? describeAttestation(attestation, hints) : describeOther(bytes, hints)));
  return known ?? { kind: "Other", sentence: `An entry of ${count(bytes.length, "byte")} in an unknown format` };
}
