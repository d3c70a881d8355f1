// One entry's page: its content, its inclusion proof, and what became of it.

import { hex, toBase64 } from "../../../js/src/bytes.js";
import { fingerprintOf } from "../../../js/src/identity.js";
import { countSizes, disputedPictureIn, photoIn } from "../../../js/src/photo.js";
import { envelopeOf } from "../../../js/src/statement.js";
import { button, code, definitions, details, element, hint, isolated, paragraph, receiptLink } from "../dom.js";
import { notice } from "../explain.js";
import { optional } from "./cache.js";
import { councilHistory } from "./council.js";
import { entries, isWithdrawal, SLOW_MS } from "./data.js";
import { fileEntries, fileReport, nameOfFile } from "./file.js";
import { listAddress } from "./filters.js";
import { address, entryLink, fileLink, indexIn, pager } from "./links.js";
import { receiptOf } from "./lookup.js";
import {
  box,
  byteSize,
  columns,
  entryCount,
  heading,
  joined,
  panel,
  reported,
  verified,
  verifiedPanel,
  words,
} from "./parts.js";
import { olderRulesHint, present } from "./rows.js";
import { prover } from "./verification.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Entry } from "./data.js" */
/** @import { Context, Status } from "./types.js" */
/** @import { CheckedEntry } from "./verification.js" */

const SHOWN_FILES = 5;
/** Maximum number of a withdrawal's statements that its page names. */
const NAMED_TARGETS = 100;

/** @param {CheckedEntry} checked */
function showProof({ proof: { leaf, hashes, decision }, head: { checkpoint, cosigners, note } }) {
  const subject = decision === null ? "entry" : "decision";
  /** @param {string} title @param {Child[]} parts */
  const step = (title, ...parts) => element("li", {}, paragraph(element("strong", {}, title)), ...parts);
  const path = element("ol", { className: "hashes" }, ...hashes.map((one) => element("li", {}, code(hex(one)))));
  const signers = cosigners.length > 0 ? joined(cosigners.map(isolated)) : "its operator";
  const size = entryCount(Number(checkpoint.size));
  return [
    decision !== null && paragraph(words`The entry was erased. The council's decision is ${entryLink(decision)}.`),
    paragraph(words`The ${subject} is part of the log of ${size}, which was signed by ${signers}.`),
    details(
      "The inclusion proof, step by step",
      element(
        "ol",
        { className: "timeline proof" },
        step(`The ${subject} hashes to this leaf`, hint(code(hex(leaf)))),
        step(`The leaf leads to the root of ${size}`, hint(code(hex(checkpoint.root)))),
        step(
          cosigners.length > 0 ? "The root is cosigned by" : "The log has signed the root",
          hint(joined(cosigners.map(isolated))),
        ),
      ),
      details(`Hashes on the path: ${hashes.length}`, path),
      showNote(note),
    ),
  ];
}

/** @param {string} note */
export const showNote = (note) =>
  details("Signed checkpoint", box("raw", ...note.split("\n").map((line) => code(line))));

/** @param {Attestation} attestation @returns {[Child, Child][]} */
function statementFacts(attestation) {
  const { attestor, statement } = attestation;
  const files = statement.subjects.map((one) => box("file", fileLink(one), one.sha256 && hint(code(one.sha256))));
  const more = files.length > SHOWN_FILES && details(`${files.length - SHOWN_FILES} more`, ...files.slice(SHOWN_FILES));
  const addresses =
    (photoIn(attestation) ?? disputedPictureIn(attestation))?.files.flatMap(({ url }) => url ?? []) ?? [];
  return [
    ["Fingerprint", code(fingerprintOf(attestor.key))],
    [
      files.length === 1 ? "File" : "Files",
      !isWithdrawal(attestation) && box("", ...files.slice(0, SHOWN_FILES), more),
    ],
    ["Published at", addresses.length > 0 && box("", ...addresses.map((url) => hint(code(url))))],
    ["Type", code(statement.predicateType)],
  ];
}

/** @param {Entry} entry @param {CheckedEntry} checked */
function receiptButton({ index, bytes, attestation }, { proof }) {
  const envelope = attestation && envelopeOf(bytes);
  if (!envelope) return null;
  const name = attestation.statement.subjects[0].name ?? `entry-${index}`;
  return button("Save the receipt", () => receiptLink(receiptOf(BigInt(index), envelope, proof.first), name).click());
}

/** @param {Entry} entry @param {Status} status */
function showEntry(entry, status) {
  const { index, bytes, attestation } = entry;
  const {
    kind,
    sentence,
    words: quote,
    date,
    marks,
    facts = [],
    checked,
    failure,
  } = present(entry, status, NAMED_TARGETS);
  function source() {
    if (!checked) return reported();
    return checked.proof.decision === null ? verified("Proven to be in the log") : reported("The erasure is proven");
  }
  const { file, statement } = checked?.judged ?? checked?.targets[0] ?? {};
  const { title = `Entry ${index}`, caveat = false } = file ? nameOfFile(file.sha256, file.ruling) : {};
  // The report begins with the words of the statement that decides.
  const isLeading = checked?.judged && statement !== undefined && statement.claim === file?.ruling.decisive;
  const speaksAgainst = kind === "Finding" || kind === "Withdrawal";
  const hasOthers = file && attestation && countSizes(attestation.statement.subjects) > 1;

  const summary = panel(
    "This entry",
    source(),
    box("line", element("p", { className: "sentence" }, sentence), box("marks", ...marks)),
    !isLeading && quote,
    date && hint(words`On record ${date}`),
    attestation &&
      isWithdrawal(attestation) &&
      hint(
        "A withdrawal counts only if it comes from the statement's signer, or from an admin of the signer's federation.",
      ),
  );
  const content = panel(
    "Details",
    source(),
    definitions(attestation ? statementFacts(attestation) : facts),
    attestation && details("Signed statement", box("raw", code(new TextDecoder().decode(attestation.payload)))),
    details(`Raw entry, ${byteSize(bytes.length)}`, box("raw", code(toBase64(bytes)))),
    checked && receiptButton(entry, checked),
  );
  const proof = verifiedPanel(checked?.proof.decision ? "Proof of the decision" : "Proof that it is in the log", () => {
    if (!checked) throw failure;
    return showProof(checked);
  });
  return [
    box(
      "line",
      heading(file ? `${kind}, entry ${index}` : kind, title, caveat && hint(caveat)),
      pager(
        ["Previous", index > 0 && address("entry", index - 1)],
        ["In the list", listAddress({ start: index })],
        ["Next", index + 1 < status.log_size && address("entry", index + 1)],
      ),
    ),
    columns(
      [
        summary,
        file && (speaksAgainst || !isLeading) && element("h2", {}, "The verdict on the file, from all its statements"),
        hasOthers && hint("This report is about the first file. Each file's link leads to its own."),
        file && fileReport(file),
        file?.ruling.doubt === "key-unproven" && olderRulesHint(status),
        kind === "Council" && councilHistory(status),
        !file && kind && content,
      ],
      [file && fileEntries(file, index), file && content, proof],
    ),
  ];
}

/** @param {Context} context */
export function entryView({ id, status }) {
  const start = indexIn(id);
  const [entry] = start === undefined ? [] : entries({ start }, 1, start < status.log_size ? SLOW_MS : 0).rows;
  if (entry && entry.index === start) return showEntry(entry, status);

  const size = optional(prover)?.head.checkpoint.size ?? 0n;
  if (start !== undefined && start < size) {
    return [
      heading("", `Entry ${start}`),
      notice("The log's checkpoint has this entry, but this node didn't serve it."),
    ];
  }
  return [
    heading("Entry", "No such entry"),
    hint(`This node reports ${entryCount(status.log_size)}, numbered from 0.`),
  ];
}
