// Proofs about many digests in few requests.
//
// The results are kept as the responses that single look-ups would get. Those look-ups check them as they check any
// other, and request whatever is missing. So a node gains nothing by lying here, and a source needn't have the route.

import { reportOf } from "./failure.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { listPath, NO_SUBJECT, proofPath } from "./lookup.js";
import { objectIn } from "./source.js";

/** @import { Lookup, Search } from "./lookup.js" */

/** The route's limit. */
const MAX_SUBJECTS = 64;
/** The route shares a node's queue with searches, so a few single proofs come sooner. */
export const MIN_SUBJECTS = 32;

/**
 * Gets proofs at the checkpoint of `head`, or else at the latest. They replace those of the last call.
 * @param {Lookup} lookup
 * @param {string[]} digests
 * @param {Search | null} head
 * @param {boolean} isForWriter
 */
export async function prefill(lookup, digests, head, isForWriter) {
  const { responses, url } = lookup.source;
  if (!responses || digests.length < MIN_SUBJECTS) return;
  try {
    responses.forgetPrefilled();
    const search = head ?? (await lookup.open(NO_SUBJECT));
    if (search.proof === null) return;
    for await (const [path, body] of bodiesAbout(lookup, search, digests, !head, isForWriter)) {
      if (!responses.prefill(url + path, body)) return;
    }
  } catch (error) {
    reportOf(error);
  }
}

/** @param {Lookup} lookup @param {Search} search @param {string[]} digests @param {boolean} isLatest @param {boolean} isForWriter */
async function* bodiesAbout({ source, isWitnessed }, { checkpoint: { size }, note }, digests, isLatest, isForWriter) {
  if (isLatest && isWitnessed) yield ["checkpoint", note];

  for (let start = 0; start < digests.length; start += MAX_SUBJECTS) {
    const asked = digests.slice(start, start + MAX_SUBJECTS);
    const response = await source.file(`records/proofs?size=${size}&subjects=${asked.join()}`);
    if (!response) return;
    for (const [at, item] of itemsOf(objectIn(response).subjects).slice(0, asked.length).entries()) {
      // The route has the checkpoint as it was first cosigned, which may be stale by now.
      const [path] = textOf(fieldsOf(fieldsOf(item).proven).proof).split("\n\n", 1);
      const body = JSON.stringify({ proof: `${path}\n\n${note}` });
      yield [proofPath(asked[at], size), body];
      if (isLatest) yield [proofPath(asked[at]), body];
      // A writer needs the node's own list, which tells a pruned entry from an outage.
      const indexes = itemsOf(fieldsOf(item).indexes);
      if (indexes.length === 1 && !isForWriter) {
        yield [listPath(asked[at]), JSON.stringify({ attestations: [{ index: Number(indexes[0]) }] })];
      }
    }
  }
}
