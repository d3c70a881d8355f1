// The list of entries, the newest first, with its filters and its position.

import { element, hint, localTime } from "../dom.js";
import { notice } from "../explain.js";
import { FOR_EVER, optional } from "./cache.js";
import { entries, PAGE_ROWS } from "./data.js";
import {
  filterForm,
  filtersIn,
  findEntries,
  isExcluded,
  isFiltered,
  isLive,
  listAddress,
  periodOf,
  withheldFrom,
} from "./filters.js";
import { choice, entryLink, link, pager } from "./links.js";
import { federationLabel, provenRecord } from "./names.js";
import { attempt, dotted, entryCount, few, heading, panel, reported, words } from "./parts.js";
import { askMembers } from "./registry.js";
import { entryList } from "./rows.js";

/** @import { Entry } from "./data.js" */
/** @import { Filters } from "./filters.js" */
/** @import { Context, Status } from "./types.js" */

/** Says how far back a search has come. Only the node knows whether it left anything out. @param {Filters} filters @param {number | null} next */
function coverage(filters, next) {
  if (next === null) {
    return hint(`This node says that it searched back to the start of ${filters.from ? "the period" : "its log"}.`);
  }
  const [last] = optional(() => entries({ start: next + 1 }, 1, FOR_EVER).rows) ?? [];
  const time = last && words`, of ${localTime(last.time)}`;
  return hint(words`This node says that it searched back to entry ${next + 1}${time}.`);
}

/** Warns of holes in a list without filters. @param {Entry[]} rows @param {number | null} next @param {number} top The first row is at least this. */
function gapWarning(rows, next, top) {
  const indexes = [...rows.map(({ index }) => index), next ?? []].flat();
  const isWhole = (indexes[0] ?? -1) >= top && indexes.every((index, at) => index === indexes[0] - at);
  const oldest = indexes[indexes.length - 1];
  if (!isWhole) return notice("This node has left entries out of its list.");
  return next === null && oldest > 0 && hint(`This node publishes entries from ${oldest} on.`);
}

/** Says how many entries match. @param {Filters} filters @param {ReturnType<typeof findEntries>} found */
function tally({ start }, { rows, matches, rest }) {
  const amount = `${entryCount(matches)} ${matches === 1 ? "matches" : "match"}${rest === null ? "" : " so far"}`;
  const scope = start === undefined ? "" : `, from entry ${start} back`;
  const shown = rows.length < matches && ` The newest ${rows.length} are on this page.`;
  return element("p", { className: "matches" }, `${amount}${scope}.`, shown);
}

/** @param {Filters} filters */
function withheldWarning(filters) {
  const rows = withheldFrom(filters);
  if (rows.length === 0) return [];
  const named = few(rows, ({ index }) => entryLink(index));
  return [notice(words`This list may lack a match: ${named} ${rows.length === 1 ? "is" : "are"} withheld.`)];
}

/** Returns a page of the list, with links to its other pages. @param {Filters} filters @param {Status} status */
export function entryPage(filters, status, id = "") {
  if (status.following && (filters.from || filters.to)) {
    const limit = notice("This node can't filter by date: it knows only when it copied each entry.");
    return [limit, ...askMembers(status)];
  }
  const found = findEntries(filters);
  const { rows, next, rest, isRunning } = found;
  const { start } = filters;
  const isSearch = isFiltered(filters);
  const count = isSearch && rows.length > 0 && tally(filters, found);
  if (isRunning) {
    const progress = element(
      "p",
      { className: "hint", role: "status" },
      `Searching, back to entry ${rest} so far\u2026`,
    );
    return [count, rows.length > 0 && entryList(rows, status, undefined, id), progress];
  }

  /** @param {number} [start] */
  const pageAt = (start) => listAddress({ ...filters, start });
  const newer =
    start !== undefined && !isSearch && start + PAGE_ROWS < status.log_size - 1 && pageAt(start + PAGE_ROWS);
  const isCutShort = isSearch && rows.length < PAGE_ROWS;
  const empty = next === null ? "Nothing found." : "Nothing found so far.";
  return [
    rows.some((row) => isExcluded(row, filters)) && notice("This node has listed entries that the filters exclude."),
    count,
    ...attempt(() => withheldWarning(filters), "Withheld entries may be missing"),
    entryList(rows, status, isSearch ? empty : undefined, id),
    isSearch
      ? coverage(filters, rest)
      : gapWarning(rows, next, start !== undefined && start < status.log_size ? start : -1),
    pager(
      ["Newest", start !== undefined && pageAt()],
      ["Newer", newer],
      [isCutShort ? "Search further back" : "Older", next !== null && pageAt(next)],
      ["Oldest", next !== null && !isSearch && pageAt(PAGE_ROWS - 1)],
    ),
  ];
}

/** An organisation's findings may mean those that it made, or those that concern it. @param {Filters} filters */
const hasTwoSides = ({ type, federation }) => Boolean(federation) && (type === "finding" || type === "against");

/** @param {Filters} filters @param {string} type */
const sideAddress = (filters, type) => listAddress({ ...filters, type, start: undefined });

/** @param {Filters} filters */
function sidesOfFindings(filters) {
  /** @param {string} text @param {string} side @returns {[string, string, boolean]} */
  const option = (text, side) => [text, sideAddress(filters, side), side === filters.type];
  return choice([option("Findings against its files", "against"), option("Findings by it", "finding")]);
}

/** Says which findings a list leaves out, so that an empty one doesn't read as "nothing is disputed". @param {Filters} filters */
function scopeOfFindings(filters) {
  if (filters.type === "finding") {
    const against = link(sideAddress(filters, "against"), "findings against its files");
    return hint(
      words`This list has only the findings that the organisation signed. Its own files may be disputed: see the ${against}.`,
    );
  }
  const all = link(sideAddress({ ...filters, federation: undefined }, "finding"), "all findings");
  return hint(
    "This list misses files that the organisation attested privately or in a manifest, because the log doesn't know those files. ",
    words`It also misses those whose entries are withheld or erased. Findings against such files are among ${all}.`,
  );
}

/** @param {Filters} filters */
function describePeriod(filters) {
  const { since, until } = optional(() => periodOf(filters)) ?? {};
  return dotted(since && words`from ${localTime(since)}`, until && words`before ${localTime(until)}`);
}

/** @param {Context} context */
export function entriesView({ query, status }) {
  const filters = filtersIn(query);
  const { start, federation, from, to } = filters;
  const list =
    federation && status.following ? askMembers(status) : attempt(() => entryPage(filters, status, "latest"));
  const pause = status.log_size > 0 && link(listAddress({ ...filters, start: status.log_size - 1 }), "Pause");
  const about = dotted(
    `The whole log has ${entryCount(status.log_size)}`,
    isLive(filters) && dotted("Updating live", pause),
    (from || to) && describePeriod(filters),
  );
  return [
    federation
      ? heading("Entries", federationLabel(provenRecord(federation)), hint(about))
      : heading("", "Entries", hint(about)),
    filterForm(filters, status),
    hasTwoSides(filters) && sidesOfFindings(filters),
    panel(
      start === undefined ? "Newest first" : `From entry ${start} back`,
      reported("Listed by this node"),
      hasTwoSides(filters) && scopeOfFindings(filters),
      ...list,
    ),
  ];
}
