// The search box's results. A term that names one thing leads straight to its page.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { fingerprintOf } from "../../../js/src/identity.js";
import { parseVkey } from "../../../js/src/vkey.js";
import { hint, isolated, paragraph } from "../dom.js";
import { brief } from "../statement.js";
import { count } from "../text.js";
import { optional, Pending } from "./cache.js";
import { attestors, entries, get, PAGE_ROWS, proposal, recentStatements, SLOW_MS, summary } from "./data.js";
import { entryList } from "./entries.js";
import { address, indexIn, keyLink, signerLink } from "./links.js";
import { heading, panel, reportedPanel, table, words } from "./parts.js";
import { proposalList, recentProposals } from "./proposals.js";
import { federationTable } from "./registry.js";

/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Context, Status, Voucher } from "./types.js" */

/** Shorter prefixes of ids and fingerprints match by chance. */
const HEX_PREFIX = /^[0-9a-f]{8,}$/;
/** Maximum number of known federations whose keys are searched. Each costs a request. */
const SEARCHED_FEDERATIONS = 16;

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
  const isSigner = probe(() => entries({ key: id, count: 1 }).rows.length > 0);
  return address(isSigner ? "key" : "file", id);
}

/** Returns the address of the one thing that a term names. @param {string} term @param {Status} status */
function resolve(term, status) {
  const index = indexIn(term.replace(/^(#|entry\s*)/i, "").replaceAll(",", ""));
  // A long number beyond the log's end may be the start of an id.
  if (index !== undefined && (index < status.log_size || !HEX_PREFIX.test(term))) return address("entry", index);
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

/** @param {string} term @param {Status} status */
function results(term, status) {
  const wanted = term.toLowerCase();
  const digits = wanted.replace(/[\s\u2026]/g, "");
  /** @param {(string | null | undefined)[]} texts */
  const hasWords = (...texts) => texts.some((text) => text?.toLowerCase().includes(wanted));
  /** @param {string | null} id */
  const hasPrefix = (id) => HEX_PREFIX.test(digits) && id?.replaceAll(" ", "").startsWith(digits);
  /** @param {Attestation} attestation */
  const isMatch = ({ attestor, statement }) =>
    hasWords(attestor.name, statement.predicate) ||
    statement.subjects.some(({ name, sha256 }) => hasWords(name) || hasPrefix(sha256));

  const { rows, next } = recentStatements();
  const registry = searchedRegistry(status);
  const statements = rows.filter(({ attestation }) => attestation && isMatch(attestation));
  const federations = registry.federations.filter(({ id, name }) => hasWords(id, name));
  const proposals = registry.proposals.filter(
    ({ id, action, description }) => hasPrefix(id) || hasWords(action, description),
  );

  /** @type {Map<string, { name: string | null, text?: string }>} */
  const signers = new Map(optional(registry.keys)?.map((one) => [one.key, one]));
  for (const { attestation: one } of rows) if (one) signers.set(hex(one.attestor.key), one.attestor);
  const keys = [...signers]
    .filter(
      ([key, { name }]) =>
        hasWords(name) || hasPrefix(key) || hasPrefix(fingerprintOf(parseHexHash(key) ?? new Uint8Array())),
    )
    .map(([key, { name, text }]) => [keyLink(key), text ? signerLink(text) : name && isolated(name)]);

  /** @template T @param {string} title @param {T[]} found @param {(shown: T[]) => HTMLElement} show */
  const group = (title, found, show) =>
    found.length > 0 &&
    reportedPanel(title, () => [
      show(found.slice(0, PAGE_ROWS)),
      found.length > PAGE_ROWS && hint(`${found.length - PAGE_ROWS} more match.`),
    ]);
  const groups = [
    group("Federations", federations, (shown) => federationTable("Federations", shown)),
    group("Keys", keys, (shown) => table("Keys", ["Fingerprint", "Name"], shown)),
    group("Proposals", proposals, proposalList),
    group("Statements", statements, (shown) => entryList(shown, status)),
  ];
  // The keys cost a request for each federation, so only an empty result waits for them.
  if (!groups.some(Boolean)) registry.keys();
  return [
    ...groups,
    !groups.some(Boolean) &&
      panel(
        "Nothing found",
        null,
        paragraph("Try an entry's index, a SHA-256 digest, a whole public key, a federation's id, or the file itself."),
      ),
    next !== null &&
      hint(
        `Words were searched only in the newest ${count(rows.length, "statement")}. A digest, a whole key or a file searches the whole log.`,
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
