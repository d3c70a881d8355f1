// An entry as a row of a list. Its date, its signer and its mark come from proofs alone.

import { wordsIn } from "../../../js/src/account.js";
import { mayBeStolen } from "../../../js/src/identity.js";
import { stands } from "../../../js/src/outcome.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { details, element, hint, lines, localTime, messageOf, prose, span } from "../dom.js";
import { asOf, notice } from "../explain.js";
import { headlineFor, hearsayIn, TONES } from "../headline.js";
import { say } from "../language.js";
import { brief } from "../statement.js";
import { optional, Pending } from "./cache.js";
import { Contradiction } from "./checkpoint.js";
import { summary } from "./data.js";
import { actorOf } from "./drafts.js";
import { address, federationLink, keyLink, signerLink } from "./links.js";
import { box, entryCount, mark, tag, words } from "./parts.js";
import { isLooselyDated } from "./prover.js";
import { describeEntry } from "./sentences.js";
import { checkEntry, mayPrecedeTheft, prover } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Tone } from "../headline.js" */
/** @import { Entry } from "./data.js" */
/** @import { Description } from "./sentences.js" */
/** @import { Status } from "./types.js" */
/** @import { CheckedEntry, JudgedFile, JudgedStatement } from "./verification.js" */

const QUOTED_CHARACTERS = 160;
/** Maximum number of a withdrawal's statements that its row names. */
const NAMED_TARGETS = 3;
/** The first version of the registry's rules under which a log proves the standing of keys. */
const RULES_WITH_PROOFS = 5;

/** Someone's words, with a way to read on if they are long. @param {string | null | undefined} text */
export function quotation(text) {
  if (!text) return null;
  const start = brief(text, QUOTED_CHARACTERS);
  if (start === text) return box("quote", prose(text));
  return box("quote", details(span(prose(start), " ", say("words.showAll")), lines(text)));
}

/** Words that only a reader who asks for them gets to see. @param {string} title @param {string} text */
export const foldedWords = (title, text) => box("folded", details(title, lines(text)));

/** A row has the colour and the word that the reader's page stamps on a picture. @param {Tone} tone */
function stamp(tone) {
  const { stamp } = TONES[tone];
  return mark(tone, stamp ? say(stamp) : "Verified");
}

/** A key is unknown only if the ruling would have its statement otherwise. @param {Ruling} [ruling] */
function stampOfStranger(ruling) {
  const isSure = ruling?.list?.complete && ruling.doubt !== "incomplete" && ruling.doubt !== "key-unproven";
  return stamp(isSure ? "unsure" : "unchecked");
}

const lateTag = () => tag("After a theft, says this node", "grave");

/** Returns bad news that rests on the node's word as that. @param {Known} statement @param {JudgedFile} file */
function hearsayTag(statement, { misdated }) {
  const { theft, withdrawal } = hearsayIn(statement);
  if (statement.withdrawn !== "no") return withdrawal && tag("Withdrawn, says this node", "grave");
  return theft ? tag("Stolen, says this node", "grave") : misdated.includes(statement) && lateTag();
}

/** Whether a statement gives its file another caption than its author did before. @param {JudgedStatement} judged */
function isCorrection({ file, statement }) {
  const caption = statement && wordsIn(statement.claim.verdict).caption;
  if (!file || !caption) return false;
  const earlier = file.ruling.statements.filter(
    ({ author, index }) => author === statement.author && index < statement.index,
  );
  return earlier.some(({ claim }) => ![null, caption].includes(wordsIn(claim.verdict).caption));
}

/** @param {Entry} entry @param {Attestation} attestation @param {JudgedStatement} judged @returns {Child[]} */
function marksOfStatement({ index }, attestation, { file, statement }) {
  if (!file) return [stamp("unchecked")];
  const { ruling } = file;
  if (!statement?.isTheirs) {
    const end = statement && !stands(statement) && (statement.withdrawn === "no" ? "revoked" : "withdrawn");
    return [end && (hearsayTag(statement, file) || stamp(end)), stampOfStranger(ruling)];
  }

  // A statement that stands shares the fate of its file.
  const alone = ruling.alone.get(statement.claim) ?? "unchecked";
  const { tone } = headlineFor(statement.claim.verdict, alone === "trusted" ? ruling.outcome : alone);
  const isReplaced = ruling.account?.authors.some(({ replaced }) =>
    replaced.some((one) => one.index === statement.index),
  );
  // A ruling covers one file, or all sizes of one photo. The statement's other files may be disputed.
  const isCovered = attestation.statement.subjects.length === 1 || digestsOfPhoto(attestation).length > 0;
  const reservations = [
    isReplaced && mark("stated", "Corrected later"),
    statement.index !== index && mark("unchecked", "Copy"),
    !isCovered && tone === "good" && mark("stated", "Known signer"),
  ].filter(Boolean);
  return [
    (tone !== "good" || reservations.length === 0) && (hearsayTag(statement, file) || stamp(tone)),
    ...reservations,
  ];
}

/** Says whether a withdrawal counts for one of the statements that it names. @param {Entry} entry @param {JudgedStatement} target */
function effectOn({ attestation }, { file, statement }) {
  // A stranger who withdraws its own statement must not seem to withdraw the file.
  if (!file || !statement?.isTheirs) return stampOfStranger(file?.ruling);
  const { withdrawals = [], verdict, areKeysProven } = statement.claim;
  const counts = [verdict.withdrawal, ...withdrawals].some((one) => one?.by === attestation?.attestor.text);
  if (counts)
    return statement.withdrawn === "yes" ? hearsayTag(statement, file) || stamp("withdrawn") : stamp("unchecked");
  return areKeysProven && verdict.withdrawal?.status !== "unknown" ? mark("unsure", "No effect") : stamp("unchecked");
}

/** @param {Entry} entry @param {CheckedEntry} checked @returns {Child[]} */
function marksOf(entry, { proof, standing, judged, targets, actor, federation }) {
  if (actor && !federation?.admitted) return [federation ? mark("unsure", "Not admitted") : stamp("unchecked")];
  if (!entry.attestation) return [mark("good", proof.decision === null ? "Logged" : "Decided")];
  if (judged) return marksOfStatement(entry, entry.attestation, judged);

  const effects = new Map(targets.map((target) => effectOn(entry, target)).map((one) => [one.textContent, one]));
  const isStolen = mayBeStolen(standing, proof.first.noLaterThan);
  const theft = isStolen && (mayPrecedeTheft(standing, proof.first.notBefore) ? lateTag() : stamp("revoked"));
  return [...effects.values(), targets.length === 0 && stamp("unchecked"), theft];
}

/** Names a statement's signer. Any key can call itself anything, so only a proven federation makes it known. @param {Entry} entry @param {Attestation} attestation @param {CheckedEntry} checked */
function signerOf({ index }, { attestor, statement }, { standing, judged }) {
  const name = words`${signerLink(attestor.text)}${!statement.isNamed && " (an unsigned name)"}`;
  const owner = standing?.federation?.admitted && federationLink(standing.federation.id);
  const isInTerm = index >= (standing?.enrolled_index ?? 0) && index < (standing?.retired_index ?? Infinity);
  if (judged ? judged.statement?.isTheirs : owner && isInTerm) {
    return { isKnown: true, signer: owner && isInTerm ? words`${name} of ${owner}` : name };
  }

  const said = standing ? undefined : judged?.statement?.claim.verdict.attestor_key?.federation;
  if (said?.admitted) {
    return { isKnown: true, signer: words`${name}, which this node lists under ${federationLink(said.id)},` };
  }
  const outside = owner && !isInTerm && words` and did not belong to ${owner} then`;
  const key = words`${standing ? "An unknown key" : "An unproven key"} ${keyLink(attestor.key)}`;
  return { isKnown: false, signer: words`${key}, which calls itself ${name}${outside},` };
}

/**
 * Returns all that a view shows of an entry, as far as its check has come.
 * @param {Entry} entry
 * @param {Status} status
 * @returns {Description & { words?: Child, date?: Child, marks: Child[], checked?: CheckedEntry, failure?: unknown }}
 */
export function present(entry, status, maxTargets = NAMED_TARGETS) {
  const { attestation } = entry;
  let checked;
  let failure;
  try {
    checked = checkEntry(entry, maxTargets);
  } catch (error) {
    failure = error;
  }
  if (failure instanceof Contradiction) {
    const sentence = "This node's responses about the entry contradict the log's proofs.";
    return { kind: "", sentence, marks: [mark("bad", "Contradicted")], failure };
  }

  const { isKnown, signer } =
    checked && attestation
      ? signerOf(entry, attestation, checked)
      : {
          isKnown: !attestation && (checked?.federation?.admitted || !optional(() => actorOf(entry.bytes))),
          signer: undefined,
        };
  const described = describeEntry(entry, { hasRegistry: !status.following, signer, targets: checked?.targets });
  const time = checked?.proof.decision === null && checked.proof.first.noLaterThan;
  const unchecked =
    failure instanceof Pending
      ? element("span", { className: "source" }, "Checking\u2026")
      : tag("Unproven: node's word");
  const stranger = attestation ? "An unknown key's words" : "The federation's words";
  const title = checked ? stranger : "Unchecked words";
  const isLoose = checked !== undefined && isLooselyDated(checked.proof.first);
  return {
    ...described,
    kind: checked?.judged && isCorrection(checked.judged) ? "Correction" : described.kind,
    words: described.quote && (isKnown ? quotation(described.quote) : foldedWords(title, described.quote)),
    date: time && words`by ${localTime(time)}${isLoose && ", maybe much earlier"}`,
    marks: checked ? marksOf(entry, checked) : [unchecked],
    checked,
    failure,
  };
}

/** @param {Entry} entry @param {Status} status */
function row(entry, status) {
  const { index } = entry;
  const { kind, sentence, words, date, marks, isMinor } = present(entry, status);
  return element(
    "li",
    { id: `entry-${index}`, className: isMinor ? "minor" : "" },
    element("a", { href: address("entry", index), className: "index", ariaLabel: `Entry ${index}` }, String(index)),
    box("kind", kind),
    box("said", element("p", {}, sentence), words),
    box("when", date),
    box("marks", ...marks),
  );
}

/** Explains why a log under older rules has no green marks. @param {Status} status */
export function olderRulesHint(status) {
  const rules = !status.following && optional(summary)?.rules;
  if (!rules || rules >= RULES_WITH_PROOFS) return null;
  return hint(
    `This node reports version ${rules} of the registry's rules. A log proves who holds a key only from version ${RULES_WITH_PROOFS} on.`,
  );
}

/** Says up to which moment the marks hold, or why there are none. */
function basis() {
  try {
    const { checkpoint, asOf: time } = prover().head;
    const size = entryCount(Number(checkpoint.size));
    return hint(words`Your browser checks each row against the checkpoint of ${size}, ${asOf(time)}.`);
  } catch (error) {
    return !(error instanceof Pending) && notice(`No row is verified: ${messageOf(error)}`);
  }
}

/** @param {Entry[]} rows @param {Status} status */
export function entryList(rows, status, empty = "No entries yet.", id = "") {
  if (rows.length === 0) return hint(empty);
  const list = element("ol", { id, className: "log" }, ...rows.map((entry) => row(entry, status)));
  return box("", list, rows.some(({ attestation }) => attestation) && olderRulesHint(status), basis());
}
