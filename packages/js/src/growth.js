// Receipts from the time when one operator kept a log that has grown into a council. That operator can still sign any
// checkpoint for those days, so only one of the council proves that an early entry is in the true history.

import { equal, hash, hex, utf8 } from "./bytes.js";
import { parseCheckpoint } from "./checkpoint.js";
import { receiptPath } from "./evidence.js";
import { Failure } from "./failure.js";
import { soloSize } from "./history.js";
import { textOf } from "./json.js";
import { parseNote } from "./note.js";
import { readReceipt } from "./receipt.js";

/** @import { Lookup, Search } from "./lookup.js" */

/**
 * Returns the earliest time that a source proves for the council's signatures on the solo log.
 * @param {Lookup} lookup
 * @param {Search} search
 */
export async function councilSince({ anchor, source }, { checkpoint, note, tiles, isPacked }) {
  const first = soloSize(anchor.history);
  if (isPacked || first === undefined || checkpoint.size <= first) return undefined;
  const times = [anchor.ruleFor(checkpoint)(parseNote(note)).noLaterThan];
  try {
    // A node has the first checkpoint of the council in the receipt of its first entry.
    const answer = await source.json(receiptPath(hex(hash([0], await tiles.entry(first)))));
    const signed = readReceipt(utf8(textOf(answer.receipt))).note;
    const earliest = parseCheckpoint(signed.text);
    const fits = first < earliest.size && earliest.size <= checkpoint.size;
    if (fits && equal(await tiles.rootAt(earliest.size), earliest.root)) {
      // The reader's witnesses have cosigned the log that extends this checkpoint, so it needs none of its own.
      times.push(anchor.requiring(null).ruleFor(earliest)(signed).noLaterThan);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return times.filter(Boolean).sort()[0] ?? undefined;
}
