// What the editor's organisation has said about a file, and the question before old words come back.

import { wordsIn } from "../../../js/src/account.js";
import { hiddenIn, retractionIn } from "../../../js/src/correction.js";
import { Desk } from "../../../js/src/desk.js";
import { stands } from "../../../js/src/outcome.js";
import { countSizes } from "../../../js/src/photo.js";
import { retractionOf } from "../../../js/src/retraction.js";
import { photosAmong } from "../../../js/src/sizes.js";
import { WriterNodes } from "../../../js/src/writer-nodes.js";
import { brief } from "../statement.js";
import { readable } from "../text.js";
import { anchor } from "../trust.js";

/** @import { Key } from "jurat" */
/** @import { Known } from "../../../js/src/account.js" */

/** @param {Known} statement */
export const captionOf = ({ claim }) => wordsIn(claim.verdict).caption ?? "";

/** @param {string} caption */
export const inQuotes = (caption) => `\u201c${readable(brief(caption))}\u201d`;

/** @param {string[]} digests The files that will be looked up. @param {Key} key @param {AbortSignal} signal */
function deskOf(digests, key, signal) {
  const desk = new Desk(key.vkey, new WriterNodes(".", anchor(), signal));
  desk.expect(digests);
  return desk;
}

/**
 * Asks the editor if a statement would undo a withdrawal or a correction, and throws if she declines. Returns whether
 * she vouches for a withdrawn file again.
 * @param {string[]} digests The file, and then its other sizes.
 * @param {string | undefined} caption
 * @param {Key} key
 * @param {AbortSignal} signal
 */
export async function confirmRevival(digests, caption, key, signal) {
  const desk = deskOf(digests, key, signal);
  const pasts = [];
  for (const sha256 of digests) pasts.push(await desk.pastOf(sha256));

  const retraction = retractionIn(pasts, desk) ?? hiddenIn(pasts, []);
  if (retraction) {
    confirmOrThrow(`According to the log, ${retraction}. Vouch for it again?`);
    return true;
  }

  if (!caption || !desk.isOutdated(caption, pasts)) return false;
  const successor = pasts
    .flatMap((past) => desk.lastWord(past) ?? [])
    .map(captionOf)
    .find((words) => words !== caption);
  const fate = successor ? `was replaced by ${inQuotes(successor)}` : "was withdrawn";
  confirmOrThrow(`${inQuotes(caption)} ${fate}. Publish the old caption again?`);
  return false;
}

/** @param {string} question */
function confirmOrThrow(question) {
  if (!confirm(question)) throw new Error("Nothing was published.");
}

/**
 * Returns the ids of the statements about a photo's sizes that a retraction would withdraw, and whether some may be missing.
 * @param {string} sha256
 * @param {Key} key
 * @param {AbortSignal} signal
 */
export async function leftToRetract(sha256, key, signal) {
  const desk = deskOf([sha256], key, signal);
  const { taken, gap } = await retractionOf(sha256, await desk.glimpseOf(sha256), desk, true);
  return { left: taken.map(({ claim }) => claim.signed.id), hasGap: Boolean(gap) };
}

/** Whether the key or a colleague vouches for a file as one of several sizes. @param {string} sha256 @param {Desk} desk */
export async function hasOtherSizes(sha256, desk) {
  desk.expect([sha256]);
  const { statements } = await desk.pastOf(sha256);
  return photosAmong(statements.filter(desk.counts).filter(stands)).some(({ photo }) => countSizes(photo.files) > 1);
}
