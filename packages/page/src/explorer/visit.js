// The data and the position of each view in the browser's history, so that going back needs no request.

import { council } from "../trust.js";
import { Cache } from "./cache.js";

/** Maximum number of views that are kept. The least recently shown goes first. */
const KEPT_VISITS = 16;
/** Checks wait for the same few requests, so all those of a page run at once. */
const CONCURRENT_CHECKS = 128;
const CONCURRENT_REQUESTS = 4;

class Visit {
  id = String(Math.random());
  address = location.hash;
  responses = new Cache(CONCURRENT_REQUESTS);
  checks = new Cache(CONCURRENT_CHECKS);
  /** The ways in which the node's responses contradict the log's proofs. @type {Set<string>} */
  contradictions = new Set();
  /** The number of cosigned entries that the node has reported last. */
  reportedSize = 0;
  /** The size that the page knew the log to have when the reader came or returned to this view. */
  knownSize = 0n;
  /** The source of the view's proofs. @type {import("./prover.js").Prover | undefined} */
  prover = undefined;
  /** The view's elements, with their unfolded details, while another view is shown. @type {Node[]} */
  nodes = [];
  /** @type {Element | null} */
  focused = null;
  scrollY = 0;

  get isWaiting() {
    return this.responses.isWaiting || this.checks.isWaiting;
  }

  /** Drops all proofs, and stops the checks that still run. */
  forgetProofs() {
    this.checks.clear();
    this.responses.slots.delete("prover");
    this.prover = undefined;
  }
}

/** @type {Map<string, Visit>} */
const kept = new Map();

/** The visit that is being shown. */
export let visit = new Visit();

/** Makes the visit of the present history entry the current one. Returns whether it was shown before. */
export function enterVisit(isFresh = false) {
  if (visit.checks.isWaiting) visit.forgetProofs();
  const known = kept.get(history.state?.visit);
  const isReturn = !isFresh && known?.address === location.hash;
  visit = isReturn ? known : new Visit();
  visit.knownSize = council.provenSize;

  kept.delete(visit.id);
  kept.set(visit.id, visit);
  if (kept.size > KEPT_VISITS) kept.delete([...kept.keys()][0]);
  history.replaceState({ visit: visit.id }, "");
  for (const cache of [visit.responses, visit.checks]) cache.resetAges();
  return isReturn;
}
