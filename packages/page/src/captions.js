// Captions that their signer has corrected.

import { element, localTime } from "./dom.js";
import { signed } from "./headline.js";
import { say } from "./language.js";
import { showStatement, statementOf } from "./statement.js";

/** @import { Valid } from "jurat" */
/** @import { Ruling } from "../../js/src/inquiry.js" */
/** @typedef {{ id: string, verdict: Valid, text: string, stands: boolean }} Caption */
/** @typedef {{ current: Caption, replaced: Caption[] }} Correction The newest replaced caption comes first. */

/** Older ones appear only with their own receipts, further down. */
const SHOWN_REPLACED = 3;

/**
 * Returns the newest standing caption of the deciding signer, and the different ones before it.
 * @param {Ruling} ruling
 * @returns {Correction | null}
 */
export function correctionOf({ decisive, claims, alone }) {
  if (!decisive?.verdict.plain || alone.get(decisive) !== "trusted") return null;
  const { fingerprint, manifest } = decisive.verdict;

  /** @type {Map<string, Caption>} */
  const captions = new Map();
  for (const claim of [...claims].sort((one, other) => (one.signed?.index ?? 0) - (other.signed?.index ?? 0))) {
    const verdict = signed(claim.verdict);
    const outcome = alone.get(claim);
    if (!claim.signed || !verdict?.plain || (outcome !== "trusted" && outcome !== "withdrawn")) continue;
    // The caption of a whole folder doesn't correct that of one file.
    if (verdict.fingerprint !== fingerprint || Boolean(verdict.manifest) !== Boolean(manifest)) continue;

    // Anyone can log an old statement again, so only its first entry counts.
    const { id } = claim.signed;
    const text = statementOf(verdict).fields[0]?.value;
    if (text && !captions.has(id)) captions.set(id, { id, verdict, text, stands: outcome === "trusted" });
  }

  const newestFirst = [...captions.values()].reverse();
  const current = newestFirst.find(({ stands }) => stands);
  if (!current) return null;
  const replaced = newestFirst.filter(
    ({ verdict, text }) => verdict.index < current.verdict.index && text !== current.text,
  );
  return { current, replaced };
}

/** @param {Caption} caption */
export function showReplaced({ verdict }) {
  const shown = showStatement(statementOf(verdict), say("words.replaced"));
  shown?.classList.add("replaced");
  return shown;
}

/** @param {Correction} correction */
export function showCorrection({ current: { verdict }, replaced }) {
  const time = verdict.no_later_than;
  const isDated = time && replaced.length > 0;
  const title = isDated ? say("words.corrected", { time: localTime(time) }) : say("words.signer");
  return element(
    "div",
    {},
    showStatement(statementOf(verdict), title),
    ...replaced.slice(0, SHOWN_REPLACED).map(showReplaced),
  );
}
