// The filters of the list of entries: in its address, in its form, and as a request to the node.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { natureOf } from "../../../js/src/nature.js";
import { readStandIn, signerIn } from "../../../js/src/redaction.js";
import { LOG, parseVkey } from "../../../js/src/vkey.js";
import { element, hint } from "../dom.js";
import { optional } from "./cache.js";
import {
  attestors,
  federation,
  isWithdrawal,
  MAX_LISTED,
  PAGE_ROWS,
  SEARCH_MS,
  SLOW_MS,
  search,
  summary,
  withdrawalsWith,
} from "./data.js";
import { actorOf } from "./drafts.js";
import { address, indexIn, link } from "./links.js";
import { nameAndId } from "./names.js";
import { box } from "./parts.js";

/** @import { Entry } from "./data.js" */
/** @import { Status } from "./types.js" */
/**
 * @typedef {object} Filters
 * @property {string} [q] Words.
 * @property {string} [type]
 * @property {string} [federation]
 * @property {string} [key]
 * @property {string} [from] A day in the reader's time zone, or a time.
 * @property {string} [to] The last day, or the time before which the period ends.
 * @property {number} [start] The index from which the list goes back.
 */

/** The values of `type`, with their labels and the node's names for them. @type {Map<string, [string, string]>} */
const TYPES = new Map([
  ["statements", ["All statements", "statements"]],
  ["attestation", ["Attestations", "attestations"]],
  ["correction", ["Corrections", "corrections"]],
  ["withdrawal", ["Withdrawals", "withdrawals"]],
  ["finding", ["Findings", "findings"]],
  ["against", ["Findings against its files", "findings"]],
  ["redacted", ["Withheld or erased", "redacted"]],
  ["governance", ["Votes, keys and settings", "governance"]],
]);
/** Maximum number of matches that a list counts. */
const COUNTED_ROWS = 1000;
/** A list counts fewer if it is loaded again with each entry, or if each row needs a search of its own. */
const COUNTED_COSTLY_ROWS = 100;
/** Maximum number of pages of a federation's attestors that are read for its list. */
const ATTESTOR_PAGES = 10;
export const DAY = /^\d{4}-\d\d-\d\d$/;

/** @param {URLSearchParams} query @returns {Filters} */
export function filtersIn(query) {
  /** @param {string} name */
  const value = (name) => query.get(name)?.trim() || undefined;
  // Bookmarks may have `kind` for the type, and an index in `from`.
  const position = indexIn(query.get("from"));
  return {
    q: value("q"),
    federation: value("federation"),
    key: value("key"),
    type: value("type") ?? value("kind"),
    from: position === undefined ? value("from") : undefined,
    to: value("to"),
    start: indexIn(query.get("start")) ?? position,
  };
}

/** @param {Filters} filters */
export const listAddress = (filters) => address("entries", "", filters);

/** @param {Filters} filters */
export const isFiltered = ({ start: _, ...filters }) => Object.values(filters).some(Boolean);

/** Whether the list follows each entry. A search of the text has to begin anew, and so is repeated less often. @param {Filters} filters */
export const isLive = ({ q, type = "statements", federation, to, start }) =>
  !q && !federation && !to && start === undefined && ["statements", "governance"].includes(type);

/** @param {string | undefined} text @param {number} days Added to a day, but not to a time. */
function timeIn(text, days) {
  if (text === undefined) return undefined;
  const date = new Date(DAY.test(text) ? `${text}T00:00` : text);
  // Browsers take 30 February for a day in March.
  const day = text.slice(0, 10);
  if (Number.isNaN(date.getTime()) || !new Date(day).toJSON()?.startsWith(day)) {
    throw new Error(`${text} is not a day such as 2026-12-01`);
  }
  if (DAY.test(text)) date.setDate(date.getDate() + days);
  return new Date(Math.max(0, date.getTime())).toISOString();
}

/** @param {Filters} filters */
export function periodOf({ from, to }) {
  const [since, until] = [timeIn(from, 0), timeIn(to, 1)];
  if (since && until && until <= since) throw new Error("the period ends before it begins");
  return { since, until };
}

/** Returns the key in a vkey or in 64 hex digits. @param {string} text */
export function keyIn(text) {
  const vkey = parseVkey(text);
  return vkey?.type === LOG ? vkey.key : parseHexHash(text.toLowerCase());
}

/** Returns a federation's attestors and its admins, who sign its withdrawals, with the former ones. @param {string} id */
function keysOfFederation(id) {
  const { admin_keys: admins, retired_keys: retired } = federation(id, SEARCH_MS);
  const keys = [...admins, ...retired.filter(({ team }) => !team).map(({ key }) => key)];
  /** @type {number | null} */
  let skip = 0;
  for (let pages = 0; skip !== null; pages += 1) {
    if (pages === ATTESTOR_PAGES) throw new Error(`${id} has too many keys for one list; choose a key on its page`);
    const page = attestors(id, skip, SEARCH_MS);
    keys.push(...page.attestors.map(({ key }) => key));
    skip = page.next;
  }
  return [...new Set(keys)];
}

/** Returns the keys that the filters allow, or nothing if they allow all. @param {Filters} filters */
function keysOf({ type, key, federation }) {
  // In a list of findings against a federation's files, it is not the signer.
  const members = federation === undefined || type === "against" ? undefined : keysOfFederation(federation);
  if (key === undefined) return members;
  const bytes = keyIn(key);
  if (!bytes) throw new Error("a key is NAME+ID+KEY, or 64 hex digits");
  return !members || members.includes(hex(bytes)) ? [hex(bytes)] : [];
}

/**
 * Returns a page of the entries that the node finds for some filters. `next` is the start of the next page.
 * `matches` counts all that were found, and `rest` is the index from which the log was not searched.
 * @param {Filters} filters
 */
export function findEntries(filters) {
  const { rows, next, isRunning } = searchEntries(filters);
  return {
    rows: rows.slice(0, PAGE_ROWS),
    next: rows[PAGE_ROWS]?.index ?? next,
    matches: rows.length,
    rest: next,
    isRunning,
  };
}

/** Whether a search has ended without a match. @param {ReturnType<typeof findEntries> | undefined} found */
export const isEmpty = (found) => found?.matches === 0 && found.rest === null;

/** @param {Filters} filters */
function searchEntries(filters) {
  const { q: words, type, start } = filters;
  const kind = type && TYPES.get(type)?.[1];
  if (type && !kind) throw new Error(`a type is one of ${[...TYPES.keys()].join(", ")}`);
  if (kind === "governance" && (words || filters.key)) throw new Error("words and keys select only statements");
  if (kind === "redacted" && words) throw new Error("a withheld or erased entry has no words to search");
  if (type === "against" && !filters.federation) throw new Error("choose the organisation whose files you mean");
  if (kind === "governance" && filters.federation) {
    /** @param {Entry[]} rows */
    const sift = (rows) => rows.filter(({ bytes }) => optional(() => actorOf(bytes)) === filters.federation);
    return search({ start, kind, ...periodOf(filters) }, COUNTED_ROWS, { minAge: SEARCH_MS, sift });
  }

  const keys = keysOf(filters);
  if (keys?.length === 0) return { rows: [], next: null, isRunning: false };

  // A withdrawal names its statement only by a hash, so the node can't match that statement's words.
  const sought = kind === "withdrawals" ? words : undefined;
  const against = type === "against" ? filters.federation : undefined;
  const selection = { start, kind, against, words: sought ? undefined : words, ...periodOf(filters) };
  const minAge = isLive(filters) ? 0 : isFiltered(filters) ? SEARCH_MS : SLOW_MS;
  const isListed = !keys || keys.length <= MAX_LISTED;
  /** @param {Entry[]} rows */
  function sift(rows) {
    const signed = rows.filter((entry) => isListed || isSignedBy(entry, keys));
    return sought ? withdrawalsWith(sought, signed) : signed;
  }
  const signers = isListed ? { key: keys?.join() } : { kind: kind ?? "statements" };
  const counted = isLive(filters) || sought ? COUNTED_COSTLY_ROWS : COUNTED_ROWS;
  const count = isFiltered(filters) ? counted : PAGE_ROWS;
  return search({ ...selection, ...signers }, count, { minAge, sift: sought || !isListed ? sift : undefined });
}

/** Returns the withheld entries that a list leaves out, although they may match. Their kinds and words are unknown. @param {Filters} filters */
export function withheldFrom(filters) {
  const { q, type = "statements", federation, ...others } = filters;
  if (!q && ["statements", "governance", "redacted"].includes(type)) return [];
  const { rows } = searchEntries({
    ...others,
    type: "redacted",
    federation: type === "against" ? undefined : federation,
  });
  return rows.filter(({ bytes }) => optional(() => readStandIn(bytes)?.isWithheld));
}

/** @param {Entry} entry @param {string[]} keys */
function isSignedBy(entry, keys) {
  const signer = isPlaceholder(entry) ? signerIn(entry.bytes) : entry.attestation?.attestor.key;
  return signer !== undefined && keys.includes(hex(signer));
}

/** @param {Entry} entry */
const isPlaceholder = ({ bytes }) => Boolean(optional(() => readStandIn(bytes)));

/** Whether a statement's key, kind or listed time rules it out. Only the node matches words. @param {Entry} entry @param {Filters} filters */
export function isExcluded(entry, filters) {
  const { attestation, time } = entry;
  const { since = "", until = "" } = periodOf(filters);
  if (Date.parse(time) < Date.parse(since) || Date.parse(time) >= Date.parse(until)) return true;
  if (!attestation) return filters.type === "redacted" && !isPlaceholder(entry);

  const { predicateType, predicate } = attestation.statement;
  const plain = natureOf(predicateType, predicate).finding ? ["finding", "against"] : ["attestation", "correction"];
  const types = [undefined, "statements", ...(isWithdrawal(attestation) ? ["withdrawal"] : plain)];
  if (!types.includes(filters.type)) return true;
  const keys = keysOf(filters);
  return keys !== undefined && !isSignedBy(entry, keys);
}

/** Returns the day of a time, as a date field has it. @param {string} text @param {number} offset In milliseconds. */
function dayOf(text, offset) {
  const date = new Date(Date.parse(text) + offset);
  if (DAY.test(text) || Number.isNaN(date.getTime())) return text;
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/** @param {string} text @param {HTMLElement} control */
const labelled = (text, control) => element("label", {}, element("span", { className: "kind" }, text), control);

/** @param {string} name @param {string | undefined} chosen @param {[string, string][]} options Values and labels. */
const select = (name, chosen, options) =>
  element(
    "select",
    { name },
    ...options.map(([value, text]) => element("option", { value, defaultSelected: value === (chosen ?? "") }, text)),
  );

/** The fields have default values only, so that drawing the view again leaves the reader's input alone. @param {Filters} filters @param {Status} status */
export function filterForm(filters, status) {
  const { q = "", type, federation, key = "", from = "", to = "" } = filters;
  const known = status.following ? [] : (optional(summary)?.known_federations ?? []);
  const labels = new Map(known.map((one) => [one.id, nameAndId(one)]));
  if (federation && !labels.has(federation)) labels.set(federation, federation);
  /** @param {string} name @param {string} type @param {string} defaultValue */
  const input = (name, type, defaultValue) => element("input", { name, type, defaultValue, autocomplete: "off" });

  /** @type {[string, string][]} */
  const types = [
    ["", "All entries"],
    ...[...TYPES]
      .filter(([value]) => value !== "against" || !status.following)
      .map(([value, [text]]) => /** @type {[string, string]} */ ([value, text])),
  ];
  /** @type {[string, string][]} */
  const owners = [["", "Any"], ...[...labels].sort(([, one], [, other]) => one.localeCompare(other))];
  return element(
    "form",
    { id: "filters", className: "panel", ariaLabel: "Filters" },
    box(
      "fields",
      labelled("Words", input("q", "text", q)),
      !status.following && labelled("Organisation", select("federation", federation, owners)),
      labelled("Kind", select("type", type, types)),
      labelled("Key", input("key", "text", key)),
      !status.following && labelled("From", input("from", "date", dayOf(from, 0))),
      !status.following && labelled("To", input("to", "date", dayOf(to, -1))),
    ),
    box(
      "line",
      hint("The node learns what you search for."),
      box(
        "tags",
        isFiltered(filters) && link("#entries", "Clear"),
        element("button", { className: "primary" }, "Filter"),
      ),
    ),
  );
}

/** Returns the address for a submitted form. A field that wasn't touched keeps its exact time. @param {HTMLFormElement} form @param {Filters} present */
export function addressOfForm(form, present) {
  const fields = /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll("[name]"));
  const values = Array.from(fields, ({ name, value, defaultValue }) => {
    const isKept = (name === "from" || name === "to") && value === defaultValue;
    return [name, isKept ? present[name] : value.trim() || undefined];
  });
  return listAddress(Object.fromEntries(values));
}
