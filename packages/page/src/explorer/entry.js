// One entry's page: its content, its inclusion proof, and what became of it.

import { hex, toBase64 } from "../../../js/src/bytes.js";
import { fingerprintOf } from "../../../js/src/identity.js";
import { Reader } from "../../../js/src/reader.js";
import { readStandIn } from "../../../js/src/redaction.js";
import {
  button,
  code,
  definitions,
  details,
  element,
  hint,
  isolated,
  localTime,
  paragraph,
  receiptLink,
  span,
} from "../dom.js";
import { pins } from "../signer.js";
import { folded } from "../statement.js";
import { optional } from "./cache.js";
import { councilHistory } from "./council.js";
import { entries, recentStatements, SLOW_MS } from "./data.js";
import { entryList } from "./entries.js";
import { fileHistory } from "./file.js";
import { address, entryLink, fileLink, indexIn, pager, signerLink } from "./links.js";
import { marksOfEntry, ownerOf } from "./marks.js";
import {
  attempt,
  box,
  byteSize,
  columns,
  dotted,
  entryCount,
  heading,
  joined,
  panel,
  reported,
  reportedPanel,
  verified,
  verifiedPanel,
  words,
} from "./parts.js";
import { describeEntry, isWithdrawal, targetsOf } from "./sentences.js";
import { erasureOf, inclusionOf, rulingOnEntry } from "./verification.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Entry } from "./data.js" */
/** @import { Context, Status } from "./types.js" */

const SHOWN_FILES = 5;
const SCANNED_OF_SIGNER = 256;

/** @param {ReturnType<typeof inclusionOf>} proof */
function showProof({ leaf, hashes, checkpoint, cosigners, note }, subject = "entry") {
  /** @param {string} title @param {Child[]} parts */
  const step = (title, ...parts) => element("li", {}, paragraph(element("strong", {}, title)), ...parts);
  const path = element("ol", { className: "hashes" }, ...hashes.map((one) => element("li", {}, code(hex(one)))));
  return [
    element(
      "ol",
      { className: "timeline proof" },
      step(`The ${subject} hashes to this leaf`, hint(code(hex(leaf)))),
      step(`The leaf leads to the root of ${entryCount(Number(checkpoint.size))}`, hint(code(hex(checkpoint.root)))),
      step(
        cosigners.length > 0 ? "The root is cosigned by" : "The log has signed the root",
        hint(joined(cosigners.map(isolated))),
      ),
    ),
    details(`Hashes on the path: ${hashes.length}`, path),
    showNote(note),
  ];
}

/** @param {string} note */
export const showNote = (note) =>
  details("Signed checkpoint", box("raw", ...note.split("\n").map((line) => code(line))));

/** @param {Entry} entry */
function proofPanel({ index, bytes }) {
  const standIn = optional(() => readStandIn(bytes));
  if (!standIn) return verifiedPanel("Inclusion proof", () => showProof(inclusionOf(BigInt(index), bytes)));
  if (standIn.isWithheld) {
    return panel(
      "No proof",
      null,
      paragraph("Your browser can't check an entry that it doesn't get. Another node may serve it."),
    );
  }
  return verifiedPanel("Proof of the erasure", () => {
    if (standIn.index !== BigInt(index)) throw new Error("the decision is about another entry");
    const cause = new Reader(standIn.cause, "registry");
    const decision = cause.u64();
    const proof = erasureOf(decision, cause.bytes(32), standIn.tombstone);
    return [paragraph(words`The council's decision is ${entryLink(decision)}.`), ...showProof(proof, "decision")];
  });
}

/** @param {Attestation} attestation @param {Child} owner @returns {[Child, Child][]} */
function statementFacts(attestation, owner) {
  const { attestor, statement } = attestation;
  const files = statement.subjects.map((one) => box("file", fileLink(one), one.sha256 && hint(code(one.sha256))));
  const more = files.length > SHOWN_FILES && details(`${files.length - SHOWN_FILES} more`, ...files.slice(SHOWN_FILES));
  const caveat = statement.isNamed ? "Each key chooses its own name." : "The signature doesn't cover the name.";
  return [
    ["Signer", box("", dotted(signerLink(attestor.text), owner), hint(caveat))],
    ["Fingerprint", code(fingerprintOf(attestor.key))],
    [
      files.length === 1 ? "File" : "Files",
      !isWithdrawal(attestation) && box("", ...files.slice(0, SHOWN_FILES), more),
    ],
    ["Type", code(statement.predicateType)],
  ];
}

/** A withdrawal names only the hash of a statement, which no index covers. @param {number} start @param {Attestation} withdrawal @param {Status} status */
const targetPanel = (start, withdrawal, status) =>
  reportedPanel("Statements that it names", () => {
    const own = targetsOf(
      withdrawal,
      entries({ start, count: SCANNED_OF_SIGNER, key: hex(withdrawal.attestor.key) }, SLOW_MS).rows,
    );
    const targets =
      own.length === withdrawal.statement.subjects.length ? own : targetsOf(withdrawal, recentStatements(start).rows);
    return [
      entryList(
        targets,
        status,
        "None is among the statements shortly before it. Search for the file to see its withdrawals.",
      ),
      hint(
        "A withdrawal counts only if it comes from the statement's signer, or from an admin of the signer's federation.",
      ),
    ];
  });

/** @param {Entry} entry @param {Status} status */
function showEntry(entry, status) {
  const { index, time, bytes, attestation } = entry;
  const { kind, sentence, quote, facts = [] } = describeEntry(entry);
  const { limit } = pins(true);
  const proof = proofPanel(entry);
  const isProven = optional(() => !readStandIn(bytes) && inclusionOf(BigInt(index), bytes));
  const isAboutFiles = attestation && !isWithdrawal(attestation);
  const checked = isAboutFiles && optional(() => rulingOnEntry(entry, limit));
  const name = attestation?.statement.subjects[0].name ?? `entry-${index}`;

  const content = panel(
    "Content",
    isProven ? verified("Proven to be in the log") : reported(),
    box(
      "line",
      element("p", { className: "sentence" }, sentence),
      isAboutFiles && box("marks", ...marksOfEntry(entry, limit)),
    ),
    quote && box("quote", folded(quote)),
    definitions(attestation ? statementFacts(attestation, checked && ownerOf(checked.statement)) : facts),
    attestation && details("Signed statement", box("raw", code(new TextDecoder().decode(attestation.payload)))),
    details(`Raw entry, ${byteSize(bytes.length)}`, box("raw", code(toBase64(bytes)))),
    checked && button("Save the receipt", () => receiptLink(checked.receipt, name).click()),
  );
  const history = isAboutFiles
    ? attempt(() => [fileHistory(rulingOnEntry(entry, limit).ruling, index)], "The file's history is not verified")
    : [];
  const hasOthers = isAboutFiles && attestation.statement.subjects.length > 1;
  return [
    box(
      "line",
      heading(
        kind,
        `Entry ${index}`,
        hint(span(status.following ? "Logged by " : "Logged ", localTime(time), ", on this node's word")),
      ),
      pager(
        ["Previous", index > 0 && address("entry", index - 1)],
        ["In the list", address("entries", "", { from: index })],
        ["Next", index + 1 < status.log_size && address("entry", index + 1)],
      ),
    ),
    columns(
      [
        content,
        ...history,
        kind === "Council" && councilHistory(status),
        hasOthers && hint("This is the history of the first file. Each file's link leads to its own."),
        attestation && !isAboutFiles && targetPanel(index, attestation, status),
      ],
      [proof],
    ),
  ];
}

/** @param {Context} context */
export function entryView({ id, status }) {
  const start = indexIn(id);
  const [entry] = start === undefined ? [] : entries({ start, count: 1 }).rows;
  if (entry && entry.index === start) return showEntry(entry, status);
  return [heading("Entry", "No such entry"), hint(`This node has ${entryCount(status.log_size)}, numbered from 0.`)];
}
