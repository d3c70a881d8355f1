// Choosing the few photos that are worth fetching, from any number of hits.

import { distance } from "./rows.js";
import { MAX_DISTANCE } from "./sieve.js";

/** @import { Area } from "./area.js" */
/** @import { Row } from "./rows.js" */
/** @typedef {{ row: Row, distance: number, window: Area }} Candidate `window` is the part that the copy may show. */

const NEAREST = 8;
const EARLIEST = 4;
/** Rows with one hash get this many places before every other hit has one. Each new caption adds such a row. */
const MAX_REPEATS = 4;
/** Unrelated photos hardly ever come nearer than this many bits. */
export const RELATED_DISTANCE = 60;
/** The most hits that are held. Then a quarter is kept for being near, and a quarter for being early. */
const MAX_HITS = 4096;

/** @type {(a: Candidate, b: Candidate) => number} */
const byRow = ({ row: a }, { row: b }) =>
  a.index - b.index || Number(a.hash > b.hash) - Number(a.hash < b.hash) || a.shape - b.shape;

/**
 * Puts the nearest first, and the earliest among equals. A row that was scanned twice counts once.
 * @param {Candidate[]} hits
 */
const nearestFirst = (hits) =>
  hits.sort((a, b) => a.distance - b.distance || byRow(a, b)).filter((hit, n) => n === 0 || byRow(hit, hits[n - 1]));

/**
 * Sorts hits, and sets the surplus rows of each hash apart.
 * @param {Candidate[]} hits
 */
function ranked(hits) {
  /** @type {Candidate[][]} */
  const [first, surplus] = [[], []];
  const repeats = new Map();
  for (const hit of nearestFirst(hits)) {
    repeats.set(hit.row.hash, (repeats.get(hit.row.hash) ?? 0) + 1);
    (repeats.get(hit.row.hash) <= MAX_REPEATS ? first : surplus).push(hit);
  }
  return [first, surplus];
}

export class Hits {
  /** @type {Candidate[]} */
  held = [];
  dropped = 0;

  /** @param {Candidate} hit */
  add(hit) {
    if (this.held.push(hit) < MAX_HITS) return;
    const all = ranked(this.held).flat();
    this.held = [...all.slice(0, MAX_HITS / 4), ...all.slice(MAX_HITS / 4).sort(byRow)].slice(0, MAX_HITS / 2);
    this.dropped += all.length - this.held.length;
  }

  /** A burst of shots can fill the nearest places. So the earliest get their own. */
  choose() {
    const [first, surplus] = ranked(this.held);
    const all = [...first.slice(0, NEAREST), ...first.slice(NEAREST).sort(byRow), ...surplus];
    const nearest = all.slice(0, NEAREST);
    /** @param {Candidate} hit */
    const isRelated = (hit) =>
      hit.distance <= RELATED_DISTANCE || nearest.some(({ row }) => distance(row.hash, hit.row.hash) <= MAX_DISTANCE);
    const earliest = all.slice(NEAREST).filter(isRelated).slice(0, EARLIEST);
    const kept = nearestFirst([...nearest, ...earliest]);
    return { kept, leftOut: this.dropped + all.length - kept.length };
  }
}
