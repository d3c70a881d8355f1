// The times that cosignatures prove.

import { countMembers, faults, isMemberOf } from "./policy.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Policy, Witness } from "./policy.js" */

/** The latest time that `jurat verify` writes as a date: the end of the year 9999, in the last of all time zones. */
const LAST_DATE_MS = 253402207200999n;
/** The program keeps proven times as milliseconds in 64 bits. */
const MAX_SECONDS = 2n ** 64n / 1000n;
/** Time by which a batch may be dated ahead of the clock of an honest member that votes for it. */
const MAX_BATCH_LEAD_MS = 30_000n;

/** @param {bigint} time */
export const formatMilliseconds = (time) => (time > LAST_DATE_MS ? `${time} ms` : new Date(Number(time)).toISOString());

/** @param {bigint} time */
export const formatSeconds = (time) =>
  time * 1000n > LAST_DATE_MS ? `${time} s` : formatMilliseconds(time * 1000n).replace(".000Z", "Z");

/**
 * Of any f + 1 members one is honest, so f liars can't move these times past all honest clocks.
 * @param {Policy} policy It may be of a later epoch. Only the members that have kept their keys count then.
 * @param {Checkpoint} checkpoint
 * @param {[Witness, bigint][]} lines all verified cosignatures
 * @param {boolean} isAgreed whether the members vouch for the extension lines
 */
export function provenTimes(policy, { origin, batch }, lines, isAgreed) {
  const members = policy.witnesses.filter((witness) => isMemberOf(origin, witness));
  const times = lines
    .filter(([{ text }, time]) => time > 0n && members.some((member) => member.text === text))
    .sort(([, one], [, other]) => Number(one - other))
    .filter(([{ name }], at, all) => all.findIndex(([witness]) => witness.name === name) === at)
    .map(([, time]) => time);

  const seats = countMembers(policy, origin);
  const faulty = faults(seats);
  if (times.length <= faulty || (seats === 1 && !isAgreed)) return { noLaterThan: null, asOf: null };

  // A cosignature's time is rounded down to the second.
  const cosigned = times[faulty] + 1n;
  // Once f + 1 keys of an epoch have leaked, they can give a genuine checkpoint any date, but not another batch time.
  // A sole operator's key can sign both.
  const earliest = batch && isAgreed && seats > 1 ? (batch.time - MAX_BATCH_LEAD_MS) / 1000n : 0n;
  const format = (/** @type {bigint} */ time) => formatSeconds(time < MAX_SECONDS ? time : MAX_SECONDS);
  return {
    noLaterThan: format(cosigned > earliest ? cosigned : earliest),
    asOf: format(times[times.length - 1 - faulty]),
  };
}

/**
 * Says whose word a checkpoint's times are.
 * @param {string} origin
 * @param {[Witness, bigint][]} lines all verified cosignatures
 * @param {boolean} isDated whether they prove a time
 * @returns {import("./index.js").DatedBy}
 */
export function datedBy(origin, lines, isDated) {
  const members = new Set(lines.filter(([key, time]) => time > 0n && isMemberOf(origin, key)).map(([key]) => key.name));
  const outside = lines.filter(([key]) => !isMemberOf(origin, key));
  return {
    // A council's date takes the clocks of at least two members.
    operator: isDated && members.size === 1 ? [...members][0].slice(origin.length + 1) : null,
    witnesses: outside.map(([{ name }, time]) => ({ name, time: time ? formatSeconds(time) : null })),
  };
}
