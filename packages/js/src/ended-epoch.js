// New receipts whose checkpoint is of an ended epoch. That epoch's keys can still sign any tree for its sizes, and so does
// an old copy of a solo log's node.

import { equal } from "./bytes.js";
import { Failure } from "./failure.js";
import { soleOperator } from "./history.js";
import { Tiles } from "./tiles.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Lookup } from "./lookup.js" */

/**
 * Refuses a new receipt of an ended epoch, unless the present council's log extends its checkpoint.
 * @param {Lookup} lookup
 * @param {Checkpoint} receipt
 */
export async function checkLeadsToPresent(lookup, { size, root }) {
  const { history, sizeAtLastChange } = lookup.anchor;
  // At the size of the change itself, the anchor has compared the root.
  if (size >= sizeAtLastChange) return;

  const { checkpoint } = await lookup.latest("checkpoint?certified");
  if (checkpoint.size < sizeAtLastChange || !equal(await new Tiles(lookup.source, checkpoint).rootAt(size), root)) {
    const problem = soleOperator(history, size)
      ? "only the log's founder has signed the receipt, and not its council"
      : "only an earlier council has signed the receipt, and not the present one";
    throw new Failure("epoch", `${problem}; ask another member`);
  }
}
