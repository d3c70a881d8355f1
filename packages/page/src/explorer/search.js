// The search box's results. A term that names one thing leads straight to its page.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { fingerprintOf } from "../../../js/src/identity.js";
import { parseVkey } from "../../../js/src/vkey.js";
import { hint, isolated } from "../dom.js";
import { brief } from "../statement.js";
import { optional, Pending } from "./cache.js";
import { attestors, entries, get, PAGE_ROWS, proposal, SLOW_MS, summary } from "./data.js";
import { entryPage } from "./entries.js";
import { DAY, findEntries, isEmpty, listAddress } from "./filters.js";
import { keyState } from "./key.js";
import { address, indexIn, keyLink, pager, signerLink } from "./links.js";
import { attempt, box, heading, panel, reported, reportedPanel, table, tag, words } from "./parts.js";
import { proposalList, recentProposals } from "./proposals.js";
import { federationTable } from "./registry.js";
import { entryList } from "./rows.js";

/** @import { Child } from "../dom.js" */
/** @import { Context, Status, Voucher } from "./types.js" */

/** Shorter prefixes of ids and fingerprints match by chance. */
const HEX_PREFIX = /^[0-9a-f]{8,}$/;
/** Maximum number of known federations whose keys are searched. Each costs a request. */
const SEARCHED_FEDERATIONS = 16;
/** Number of the newest statements whose signers are searched, since a stranger's key is in no registry. */
const SEARCHED_SIGNERS = 200;

/** Waits for a lookup, and takes its failure for a miss. @template T @param {() => T} read */
function probe(read) {
  try {
    return read();
  } catch (error) {
    if (error instanceof Pending) throw error;
    return undefined;
  }
}

/** Finds out what 64 hex digits name. By default they are a file, whose page can prove its absence. @param {string} id @param {Status} status */
function resolveHash(id, status) {
  // Anyone can attest a key or a proposal's id as if it were a file, so files come last.
  if (!status.following) {
    if (probe(() => get(`registry/keys/${id}`).standing !== "unknown")) return address("key", id);
    if (probe(() => proposal(id))) return address("proposal", id);
  }
  const receipt = probe(() => get(`receipts/${id}`));
  if (receipt) return address("entry", receipt.index);
  const isSigner = probe(() => entries({ key: id }, 1).rows.length > 0);
  return address(isSigner ? "key" : "file", id);
}

/** Returns the address of the one thing that a term names. @param {string} term @param {Status} status */
function resolve(term, status) {
  // A bare number may also be a year in a caption.
  const [, number = null] = /^(?:#|entry\s*)([\d,]+)$/i.exec(term) ?? [];
  const index = indexIn(number?.replaceAll(",", "") ?? null);
  if (index !== undefined) return address("entry", index);
  if (DAY.test(term)) return listAddress({ from: term, to: term });
  if (parseVkey(term)) return address("key", term);
  const digits = term.toLowerCase().replace(/^sha-?256[:\s]/, "");
  if (parseHexHash(digits)) return resolveHash(digits, status);
  const isFederation =
    term.startsWith("fed:") && (status.following || probe(() => get(`federations/${encodeURIComponent(term)}`)));
  return isFederation ? address("federation", term) : undefined;
}

/** Returns the federations, keys and proposals that are searched for words. @param {Status} status */
function searchedRegistry(status) {
  if (status.following) return { federations: [], keys: () => [], proposals: [] };
  const known = summary().known_federations;
  /** @type {Voucher[]} */
  const listed = get("federations?limit=500", SLOW_MS).federations;
  return {
    federations: [...known, ...listed.filter(({ id }) => !known.some((one) => one.id === id))],
    keys: () => known.slice(0, SEARCHED_FEDERATIONS).flatMap(({ id }) => attestors(id).attestors),
    proposals: recentProposals().proposals,
  };
}

/** @param {string} text */
const folded = (text) =>
  text
    .normalize("NFKD")
    .replace(/[\p{M}\p{Cf}]/gu, "")
    .toLowerCase();

/** The scripts that put no spaces between words. */
const UNSPACED = /[\p{sc=Thai}\p{sc=Lao}\p{sc=Tibetan}\p{sc=Myanmar}\p{sc=Khmer}\p{scx=Han}\p{scx=Hira}\p{scx=Kana}]/u;

/** Whether a word of a text begins with some letters, as in the node's search of statements. @param {string} text @param {string} start */
function hasWordStart(text, start) {
  const isInWord = (/** @type {string} */ letter) => /\p{L}/u.test(letter) && !UNSPACED.test(letter);
  const before = text.split(start).slice(0, -1);
  return before.some((part) => !isInWord(part.slice(-1)) || !isInWord(start[0]));
}

/** Returns the federations, keys and proposals that match. @param {string} term @param {Status} status */
function registryResults(term, status) {
  const wanted = folded(term).split(/\s+/).filter(Boolean);
  const digits = wanted.join("").replaceAll("\u2026", "");
  /** @param {(string | null | undefined)[]} texts */
  const hasWords = (...texts) =>
    wanted.length > 0 && wanted.every((word) => hasWordStart(folded(texts.join(" ")), word));
  /** @param {string | null} id */
  const hasPrefix = (id) => HEX_PREFIX.test(digits) && id?.replaceAll(" ", "").startsWith(digits);

  const rows = optional(() => entries({ kind: "statements" }, SEARCHED_SIGNERS, SLOW_MS).rows) ?? [];
  const registry = searchedRegistry(status);
  const federations = registry.federations.filter(({ id, name }) => hasWords(id, name));
  const proposals = registry.proposals.filter(
    ({ id, action, description }) => hasPrefix(id) || hasWords(action, description),
  );

  const enrolled = new Map(optional(registry.keys)?.map((one) => [one.key, one]));
  /** @type {Map<string, { name: string | null, text?: string }>} */
  const signers = new Map(enrolled);
  for (const { attestation: one } of rows) if (one) signers.set(hex(one.attestor.key), one.attestor);
  const keys = [...signers]
    .filter(
      ([key, { name }]) =>
        hasWords(name) || hasPrefix(key) || hasPrefix(fingerprintOf(parseHexHash(key) ?? new Uint8Array())),
    )
    .map(([key, { name, text }]) => {
      const standing = enrolled.get(key);
      const state = standing ? keyState(standing) : tag("Not known to be enrolled");
      return [box("", text ? signerLink(text) : name && isolated(name), " ", keyLink(key)), state];
    });

  /** @template T @param {string} title @param {T[]} found @param {(shown: T[]) => Child} show */
  const group = (title, found, show) =>
    found.length > 0 &&
    reportedPanel(title, () => [
      show(found.slice(0, PAGE_ROWS)),
      found.length > PAGE_ROWS && hint(`${found.length - PAGE_ROWS} more match.`),
    ]);
  return [
    group("Organisations", federations, (shown) => federationTable("Organisations", shown)),
    group("Keys", keys, (shown) => table("Keys", ["Calls itself, and fingerprint", "State"], shown)),
    group("Proposals", proposals, proposalList),
  ];
}

/** @param {string} term @param {Status} status */
function results(term, status) {
  const index = indexIn(term.replaceAll(",", ""));
  const isEntry = index !== undefined && index < status.log_size;
  const filters = { q: term };
  const isInRegistry = optional(() => registryResults(term, status))?.some(Boolean);
  // A search that found nothing at all still has to say so.
  const hidesStatements = isInRegistry && isEmpty(optional(() => findEntries(filters)));
  return [
    isEntry && reportedPanel(`Entry ${index}`, () => [entryList(entries({ start: index }, 1, SLOW_MS).rows, status)]),
    ...attempt(() => registryResults(term, status), "The registry was not searched"),
    !hidesStatements &&
      panel(
        "Statements",
        reported("Listed by this node"),
        ...attempt(() => entryPage(filters, status, "latest")),
        pager(["Filter them", listAddress(filters)]),
      ),
  ];
}

/** @param {Context} context */
export function searchView({ id, status }) {
  const target = resolve(id, status);
  if (target) {
    // Replacing the address keeps the back button from landing on the search again.
    location.replace(target);
    throw new Pending();
  }
  return [heading("Search", words`\u201c${isolated(brief(id))}\u201d`), ...results(id, status)];
}
