// An entry as a row of a list. Its date, its signer and its mark come from proofs alone.

import { wordsIn } from "../../../js/src/account.js";
import { details, element, hint, lines, localTime, messageOf, prose, span } from "../dom.js";
import { asOf, notice } from "../explain.js";
import { say } from "../language.js";
import { brief } from "../statement.js";
import { optional, Pending } from "./cache.js";
import { Contradiction } from "./checkpoint.js";
import { summary } from "./data.js";
import { actorOf } from "./drafts.js";
import { address, keyLink, signerLink } from "./links.js";
import { marksOf } from "./marks.js";
import { federationLink, voucherLink } from "./names.js";
import { box, entryCount, few, mark, tag, words } from "./parts.js";
import { isLooselyDated } from "./prover.js";
import { describeEntry } from "./sentences.js";
import { checkEntry, prover } from "./verification.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Child } from "../dom.js" */
/** @import { Entry } from "./data.js" */
/** @import { Description } from "./sentences.js" */
/** @import { Status } from "./types.js" */
/** @import { CheckedEntry, JudgedStatement } from "./verification.js" */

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

/** Whether a statement gives its file another caption than its author did before. @param {JudgedStatement} judged */
export function isCorrection({ file, statement }) {
  const caption = statement && wordsIn(statement.claim.verdict).caption;
  if (!file || !caption) return false;
  const earlier = file.ruling.statements.filter(
    ({ author, index }) => author === statement.author && index < statement.index,
  );
  return earlier.some(({ claim }) => ![null, caption].includes(wordsIn(claim.verdict).caption));
}

/** Names the federations that attested the file of a finding. @param {JudgedStatement} judged */
function ownersOf({ file }) {
  const vouching = file?.ruling.statements.filter(({ isTheirs, isFinding }) => isTheirs && !isFinding) ?? [];
  const standings = vouching.flatMap(({ claim }) => claim.verdict.attestor_key ?? []);
  const federations = standings.flatMap(({ proven, federation }) => (proven && federation) || []);
  const distinct = [...new Map(federations.map((one) => [one.id, one])).values()];
  return distinct.length > 0 && few(distinct, voucherLink);
}

/** Names a statement's signer. Any key can call itself anything, so only a proven federation makes it known. @param {Entry} entry @param {Attestation} attestation @param {CheckedEntry} checked */
function signerOf({ index }, { attestor, statement }, { standing, judged }) {
  const name = words`${signerLink(attestor.text)}${!statement.isNamed && " (an unsigned name)"}`;
  const owner = standing?.federation?.admitted && voucherLink(standing.federation);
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
  const owners = checked?.judged && ownersOf(checked.judged);
  const described = describeEntry(entry, { hasRegistry: !status.following, signer, owners, targets: checked?.targets });
  const time = checked?.proof.decision === null && checked.proof.first.noLaterThan;
  const unchecked =
    failure instanceof Pending
      ? element("span", { className: "source" }, "Checking\u2026")
      : tag("Unproven: node's word");
  const stranger = attestation ? "An unknown key's words" : "The organisation's words";
  const title = checked ? stranger : "Unchecked words";
  const isLoose = checked !== undefined && isLooselyDated(checked.proof.first);
  return {
    ...described,
    kind: checked?.judged && isCorrection(checked.judged) ? "Correction" : described.kind,
    words: described.quote && (isKnown ? quotation(described.quote) : foldedWords(title, described.quote)),
    date: time && words`by ${localTime(time)}${isLoose && ", maybe much earlier"}`,
    marks: checked ? marksOf(entry, checked, isKnown) : [unchecked],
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
    return hint(words`Your browser checks each row against the signed log of ${size}, ${asOf(time)}.`);
  } catch (error) {
    return !(error instanceof Pending) && notice(`No row could be checked: ${messageOf(error)}`);
  }
}

/** @param {Entry[]} rows @param {Status} status */
export const entryRows = (rows, status, id = "") =>
  element("ol", { id, className: "log" }, ...rows.map((entry) => row(entry, status)));

/** Returns rows, and says on what their marks rest. @param {Entry[]} rows @param {Status} status */
export function entryList(rows, status, empty = "No entries yet.", id = "") {
  if (rows.length === 0) return hint(empty);
  const list = entryRows(rows, status, id);
  return box("", list, rows.some(({ attestation }) => attestation) && olderRulesHint(status), basis());
}
