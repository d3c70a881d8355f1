// The checks of listed attestations. A node's list has neither their words nor their withdrawals.

import { checkFile } from "../../../js/src/claim.js";
import { Source } from "../../../js/src/source.js";
import { consult, WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { element } from "../dom.js";
import { signed } from "../headline.js";
import { signerOf } from "../signer.js";
import { lookupAt, refreshHistory, underAnchor } from "../trust.js";
import { ask } from "./api.js";

/** @import { Valid } from "jurat" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @typedef {{ index: number, leaf_hash: string, subjects: { sha256?: string | null }[] }} Row */
/** @typedef {{ verdict: Valid | null, id?: string }} Checked A complete check has the `id` that a withdrawal would name. */

/** @type {Checked} */
const UNCHECKED = { verdict: null };

/** @param {Row[]} rows @returns {Promise<Checked[]>} */
export async function checkEntries(rows) {
  if (rows.length === 0) return [];
  const node = new URL(".", location.href).href;
  const { signal } = new AbortController();
  try {
    await refreshHistory(new Source(node, signal));
    const lookup = lookupAt(node, signal);
    return await Promise.all(rows.map((row) => checkEntry(row, lookup).catch(() => UNCHECKED)));
  } catch {
    // A page without a usable policy still lists the entries.
    return rows.map(() => UNCHECKED);
  }
}

/** @param {Row} row @param {Lookup} lookup @returns {Promise<Checked>} */
async function checkEntry({ index, leaf_hash: leaf, subjects }, lookup) {
  const { receipt } = await ask(`api/v1/receipts/${leaf}`);
  const sha256 = subjects.find((subject) => subject.sha256)?.sha256 ?? "";
  const claim = await underAnchor(receipt, (anchor) => checkFile({ sha256 }, { receipt }, anchor, {}));
  if (!claim.signed) return UNCHECKED;

  const context = { first: index, federations: new Set() };
  const { verdict } = await consult(lookup, { ...claim, signed: claim.signed }, false, context);
  const id = verdict.withdrawal?.status === "unknown" ? undefined : claim.signed.id;
  // A withdrawal is final, even if another one names it.
  if (verdict.predicate_type === WITHDRAWAL_TYPE) verdict.withdrawal = undefined;
  return { verdict: signed(verdict), id };
}

/** @param {import("../headline.js").Tone} tone @param {string} text */
const mark = (tone, text) => element("strong", { className: `mark ${tone}` }, text);

/** The warnings that keep an entry from reading as an endorsement. @param {Valid | null} verdict */
export const marks = (verdict) => [
  (!verdict || verdict.withdrawal?.status === "unknown") && mark("unchecked", "Not checked"),
  verdict?.withdrawal?.status === "withdrawn" && mark("withdrawn", "Withdrawn"),
  verdict?.finding && mark("disputed", "Finding against"),
];

/** Names a key's seated or admitted federation, unless the entry is from outside its term. @param {Valid | null} verdict */
export function keyLabel(verdict) {
  const { federation, standing, enrolled_index: enrolled } = verdict?.attestor_key ?? {};
  const isVouched = standing === "in-use" && (federation?.on_council || federation?.admitted);
  if (!verdict || !isVouched || signerOf(verdict).outside) return "A key";
  // Under older rules, a node doesn't say when a key was enrolled.
  return `A key ${typeof enrolled === "number" ? "of" : "now in"} ${federation?.id}`;
}
