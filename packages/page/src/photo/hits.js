// Choosing the few photos that are worth fetching, from any number of hits.

import { distance } from "./rows.js";
import { MAX_DISTANCE } from "./sieve.js";

/** @import { Area } from "./area.js" */
/** @import { Row } from "./rows.js" */
/** @typedef {{ row: Row, distance: number, window: Area }} Candidate `window` is the part that the copy may show. */

const NEAREST = 8;
const EARLIEST = 4;
/** Unrelated photos hardly ever come nearer than this many bits. */
const RELATED_DISTANCE = 60;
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

export class Hits {
  /** @type {Candidate[]} */
  held = [];
  dropped = 0;

  /** @param {Candidate} hit */
  add(hit) {
    if (this.held.push(hit) < MAX_HITS) return;
    const all = nearestFirst(this.held);
    this.held = [...all.slice(0, MAX_HITS / 4), ...all.slice(MAX_HITS / 4).sort(byRow)].slice(0, MAX_HITS / 2);
    this.dropped += all.length - this.held.length;
  }

  /** A burst of shots, or one photo attested many times, can fill the nearest places. So the earliest get their own. */
  choose() {
    const all = nearestFirst(this.held);
    const nearest = all.slice(0, NEAREST);
    /** @param {Candidate} hit */
    const isRelated = (hit) =>
      hit.distance <= RELATED_DISTANCE || nearest.some(({ row }) => distance(row.hash, hit.row.hash) <= MAX_DISTANCE);
    const earliest = all.slice(NEAREST).filter(isRelated).sort(byRow).slice(0, EARLIEST);
    const kept = nearestFirst([...nearest, ...earliest]);
    return { kept, leftOut: this.dropped + all.length - kept.length };
  }
}
