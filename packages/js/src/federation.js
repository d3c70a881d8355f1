// The list of a federation's attestors, for a caller who wants to pin them.

import { readAnchor } from "./anchor.js";
import { dateOf, readStanding, readVoucher } from "./identity.js";
import { itemsOf } from "./json.js";
import { Nodes, trustIn } from "./nodes.js";
import { bodyOf, Source, unusable, urlsOf } from "./source.js";

/** @import * as api from "./index.js" */

const MAX_PAGES = 1000;

/** @type {typeof api.fetchFederation} */
export async function fetchFederation(id, node, { signal } = {}) {
  const urls = urlsOf(node);
  if (urls.length === 1) return listAt(new Source(urls[0], signal), id);
  // The caller takes these nodes' word, so any of their histories will do for comparing their checkpoints.
  const nodes = new Nodes(urls, trustIn(await firstHistory(urls, signal)), { signal });
  return nodes.ask((lookup) => listAt(lookup.source, id));
}

/** @param {string[]} urls @param {AbortSignal} [signal] */
async function firstHistory(urls, signal) {
  signal?.throwIfAborted();
  const control = new AbortController();
  const stop = () => control.abort();
  signal?.addEventListener("abort", stop);
  try {
    const answers = urls.map((url) => new Source(url, control.signal).request("api/v1/council"));
    return await Promise.any(answers.map(async (answer) => readAnchor(bodyOf(await answer))));
  } catch {
    signal?.throwIfAborted();
    throw unusable("no node shows its council's history; check the URLs");
  } finally {
    signal?.removeEventListener("abort", stop);
    stop();
  }
}

/** @param {Source} source @param {string} id @returns {Promise<api.Federation>} */
async function listAt(source, id) {
  const keys = [];
  for (let pages = 0; pages < MAX_PAGES; pages += 1) {
    const page = await source.json(`api/v1/federations/${encodeURIComponent(id)}/attestors?skip=${keys.length}`);
    const federation = readVoucher(page.federation);
    if (federation.id !== id) throw unusable("the node's answer is not about this federation");
    if (federation.status !== "active")
      throw unusable(`${id} has ended, and a list can't say when: pin its id instead`);
    for (const key of itemsOf(page.attestors)) keys.push(readStanding(key));
    if (!page.next) return { ...federation, ...dateOf(page), keys };
  }
  throw unusable(`the federation's keys fill more than ${MAX_PAGES} pages`);
}
