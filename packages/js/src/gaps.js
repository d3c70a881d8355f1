// The parts of an author's statements that a writer can't see, and their causes.
//
// An entry of the author that is erased or withheld, or anybody's that is pruned, may hide a withdrawal. After a failure,
// a later attempt may see more.

import { equal } from "./bytes.js";
import { Keys, NO_SUBJECT } from "./lookup.js";
import { isStale, stands } from "./outcome.js";
import { readStandIn, signerIn } from "./redaction.js";
import { photosAmong } from "./sizes.js";
import { WIDTH } from "./tiles.js";
import { ONLY_A_COPY } from "./withdrawal.js";

/** @import { Known } from "./account.js" */
/** @import { Redacted } from "./index.js" */
/** @import { Listing, Lookup, Search } from "./lookup.js" */
/** @typedef {Redacted & { onlySharesSize: boolean }} Hidden A size that stands in another photo is trusted anyway. */

/** Statuses with which a server says that it doesn't serve a route at all. */
export const NOT_SERVED = [401, 403, 404, 405, 410, 501];
/** Every look-up needs these routes. The requests name no file. */
const ROUTES = [`api/v1/subjects/${NO_SUBJECT}/proof`, `api/v1/attestations?subject=${NO_SUBJECT}&limit=1`];

/** Whether a node serves look-ups, or would but for an outage. @param {Lookup} lookup */
export async function offersLookups({ source }) {
  for (const route of ROUTES) {
    const answer = await source.request(route).catch(() => null);
    if (answer && NOT_SERVED.includes(answer.status)) return false;
  }
  return true;
}

/**
 * Explains the gaps in an inquiry about a file.
 * @param {string} sha256
 * @param {{ statements: Known[], presumed: Known[] }} past The author's statements, and those of presumed colleagues.
 * @param {Listing[]} passes All that the inquiry has begun.
 * @param {Uint8Array} key The writer's.
 * @returns {Promise<{ hidden: Hidden[], hasFailed: boolean, isPruned: boolean }>}
 */
export async function gapsIn(sha256, { statements, presumed }, passes, key) {
  const open = statements.filter(({ claim }) => claim.verdict.withdrawal?.status === "unknown");
  const photos = photosAmong([...statements, ...presumed].filter((one) => one.isPlain && isSeenToStand(one)));
  const hidden = [];
  let hasFailed = passes.some(({ search }) => search.records?.failures);
  for (const subject of [sha256, ...open.map(({ claim }) => claim.signed.id)]) {
    const isFile = subject === sha256;
    const about = passes.filter(({ search }) => search.sha256 === subject);
    hasFailed ||= about.length === 0 || about.some((pass) => isFaulty(pass, isFile));
    for (const pass of about) {
      // A council never erases a withdrawal.
      for (const entry of pass.redacted.filter(({ decision }) => isFile || decision === null)) {
        const item = await pass.search.tiles.entry(BigInt(entry.index));
        const onlySharesSize = photos.some(({ original }) => isOtherPhoto(item, original));
        if (await isByAuthor(signerIn(item), pass, key)) hidden.push({ ...entry, onlySharesSize });
      }
    }
  }
  const isPruned = passes.some((pass) => pass.search.sha256 === sha256 && pass.lacksIndexes && !isFaulty(pass, true));
  return { hidden, hasFailed, isPruned };
}

export const BEFORE_CHANGE = "the node's checkpoint is from before a change of the council";

/**
 * Returns a reason if a checkpoint is so old that the node may be holding back a withdrawal or a correction.
 * @param {Lookup} lookup
 * @param {Search} search
 * @param {boolean} hasReceipts Whether the writer has receipts of the file.
 */
export function stalenessOf({ anchor }, { checkpoint, proven: { as_of: time, entries } }, hasReceipts) {
  if (anchor.remembersLaterEpoch()) return "the node hides a change of the council that an earlier checkpoint proves";
  if (checkpoint.size < anchor.sizeAtLastChange) return BEFORE_CHANGE;
  // Earlier releases log nothing after most changes, so the next entry may have to be that of a new file.
  if (!time && checkpoint.size === anchor.sizeAtLastChange && (hasReceipts || entries !== 0)) {
    return "too few present members have dated the node's checkpoint since the council changed";
  }
  if (!time || !isStale(time, Date.now())) return undefined;
  return `the node's checkpoint of ${time} is stale, or this device's clock is wrong`;
}

/** Whether a statement stands, by a proof or by a whole search of a log that gives none. @param {Known} one */
export function isSeenToStand(one) {
  const { failed, withdrawal } = one.claim.verdict;
  return stands(one) && (!failed || withdrawal?.reason === ONLY_A_COPY);
}

/** Whether a stand-in has several files, but not this original. @param {Uint8Array} item @param {string} original */
function isOtherPhoto(item, original) {
  const standIn = readStandIn(item);
  return standIn !== null && standIn.files > 1 && !standIn.isAbout(original);
}

/**
 * Whether a pass has missed entries for another reason than pruning.
 * @param {Listing} pass
 * @param {boolean} mayBePruned A withdrawal is later than its statement, so no node has pruned the one and kept the other.
 */
function isFaulty(pass, mayBePruned) {
  const { isFinished, indexes, search, lookup } = pass;
  // A missing proof is an outage unless the node gives none at all, which `offersLookups` tells.
  if (!isFinished || lookup.hasGarbledList || search.chain === null) return true;
  const first = BigInt(Number(search.proven.first_index));
  // A node prunes whole bundles, and the pass has read the first entry from any that it still serves.
  const isInFullBundle = first / WIDTH < search.checkpoint.size / WIDTH;
  const isPruned = mayBePruned && isInFullBundle && indexes[0] !== first;
  return pass.lacksIndexes && !isPruned;
}

/** A decision proves the signer of an erased entry. That of a withheld one is the node's word. @param {Uint8Array} signer @param {Listing} pass @param {Uint8Array} key */
async function isByAuthor(signer, { lookup, search }, key) {
  if (equal(signer, key)) return true;
  const keys = new Keys(lookup, search);
  const federation = (await keys.role({ key }))?.federation?.id;
  return federation !== undefined && federation === (await keys.role({ key: signer }))?.federation?.id;
}
