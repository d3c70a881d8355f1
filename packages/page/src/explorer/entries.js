// Lists of entries, the newest first.

import { hex } from "../../../js/src/bytes.js";
import { element, hint, localTime, paragraph, prose } from "../dom.js";
import { brief } from "../statement.js";
import { optional } from "./cache.js";
import { entries, PAGE_ROWS, SLOW_MS } from "./data.js";
import { address, choice, indexIn, keyLink, link, pager } from "./links.js";
import { marksOfEntry, olderRulesHint, ownerOf } from "./marks.js";
import { attempt, box, dotted, entryCount, heading, panel, reported } from "./parts.js";
import { describeEntry, isWithdrawal, targetsOf } from "./sentences.js";
import { rulingOnEntry } from "./verification.js";

/** @import { Entry } from "./data.js" */
/** @import { Hints } from "./sentences.js" */
/** @import { Context, Status } from "./types.js" */

const QUOTED_CHARACTERS = 160;
/** Maximum number of signers whose withdrawn statements a list looks for. Each costs a request. */
const SEARCHED_SIGNERS = 4;
/** Number of statements that are searched for each of them. */
const SEARCHED_STATEMENTS = 100;
/** @type {[string, string | undefined][]} */
const KINDS = [
  ["All", undefined],
  ["Statements", "statements"],
  ["Governance", "governance"],
];

/** @param {string | null | undefined} text */
export const quotation = (text) => text && element("p", { className: "quote" }, prose(brief(text, QUOTED_CHARACTERS)));

/** @param {Entry} entry */
const hasMarks = ({ attestation }) => attestation && !isWithdrawal(attestation);

/** @param {Entry} entry @param {Hints} hints */
function row(entry, hints) {
  const { index, time, attestation } = entry;
  const { kind, sentence, quote, isMinor } = describeEntry(entry, hints);
  const isChecked = hasMarks(entry);
  const owner = isChecked && optional(() => ownerOf(rulingOnEntry(entry).statement));
  return element(
    "li",
    { id: `entry-${index}`, className: isMinor ? "minor" : "" },
    element("a", { href: address("entry", index), className: "index", ariaLabel: `Entry ${index}` }, String(index)),
    box("kind", kind),
    box(
      "said",
      paragraph(sentence),
      quotation(quote),
      !isMinor && hint(dotted(localTime(time), attestation && keyLink(attestation.attestor.key), owner)),
    ),
    isChecked && box("marks", ...marksOfEntry(entry)),
  );
}

/** Adds earlier statements to a list's rows, since a withdrawal names its statement only by a hash. @param {Entry[]} rows */
function withWithdrawn(rows) {
  /** The oldest withdrawal of each key that the rows don't explain. @type {Map<string, number>} */
  const starts = new Map();
  for (const { index, attestation } of rows) {
    if (!attestation || !isWithdrawal(attestation)) continue;
    const isExplained = targetsOf(attestation, rows).length === attestation.statement.subjects.length;
    if (!isExplained) starts.set(hex(attestation.attestor.key), index);
  }
  const earlier = [...starts]
    .slice(0, SEARCHED_SIGNERS)
    .flatMap(([key, start]) => optional(() => entries({ key, start, count: SEARCHED_STATEMENTS }, SLOW_MS).rows) ?? []);
  return [...rows, ...earlier.filter(({ index }) => !rows.some((row) => row.index === index))];
}

/** @param {Entry[]} rows @param {Status} status */
export function entryList(rows, status, empty = "No entries yet.", id = "") {
  const hints = { neighbours: withWithdrawn(rows), hasRegistry: !status.following };
  if (rows.length === 0) return hint(empty);
  const marked = rows.find(hasMarks);
  return box(
    "",
    element("ol", { id, className: "log" }, ...rows.map((entry) => row(entry, hints))),
    marked && olderRulesHint(optional(() => rulingOnEntry(marked).ruling)),
    hint(
      marked && "Filled marks are your browser's own checks. ",
      "Open an entry for its proof. Each key chooses its own name.",
    ),
  );
}

/** Explains a short page that is not the last. @param {Entry[]} rows @param {number | null} next */
export const coverageHint = (rows, next) =>
  next !== null &&
  rows.length < PAGE_ROWS &&
  hint(`This page covers the log back to entry ${next + 1}. Older pages may have more.`);

/** @param {Context} context */
export function entriesView({ query, status }) {
  const start = indexIn(query.get("from"));
  const kind = query.get("kind") ?? undefined;
  /** @param {number} [from] */
  const pageAt = (from) => address("entries", "", { kind, from });

  const list = attempt(() => {
    const { rows, next, size } = entries({ start, kind, count: PAGE_ROWS });
    const isLive = start === undefined;
    const newer = !isLive && !kind && start + PAGE_ROWS < size - 1 && pageAt(start + PAGE_ROWS);
    const oldest = rows[rows.length - 1]?.index;
    return [
      entryList(rows, status, kind && "None.", "latest"),
      coverageHint(rows, next),
      !kind && next === null && oldest > 0 && hint(`This node publishes entries from ${oldest} on.`),
      pager(
        ["Newest", !isLive && pageAt()],
        ["Newer", newer],
        ["Older", next !== null && pageAt(next)],
        ["Oldest", next !== null && !kind && pageAt(PAGE_ROWS - 1)],
      ),
    ];
  });
  const pause = status.log_size > 0 && link(pageAt(status.log_size - 1), "Pause");
  const updates = start === undefined ? dotted("Updating live", pause) : link(pageAt(), "Show the newest");
  return [
    heading("", "Entries", hint(dotted(entryCount(status.log_size), updates))),
    choice(KINDS.map(([text, value]) => [text, address("entries", "", { kind: value }), value === kind])),
    panel(start === undefined ? "Newest first" : `From entry ${start} back`, reported(), ...list),
  ];
}
