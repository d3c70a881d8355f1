// What a writer learns from the receipts that lie beside a file.

import { equal } from "./bytes.js";
import { Failure } from "./failure.js";
import { publicKey } from "./identity.js";

/** @import { Notice } from "./index.js" */
/** @import { Attestation } from "./statement.js" */
/**
 * @typedef {object} Neighbour
 * @property {string} place The receipt's path.
 * @property {Attestation} attestation
 * @property {boolean} isOfManifest
 * @property {{ sha256: string | null }[]} subjects The contents that it, or its manifest, records for the file.
 */

/**
 * Compares a file with its receipts: those of the writer's key if there are any, since only they can accept a change.
 * @param {Neighbour[]} neighbours
 * @param {string} sha256
 * @param {string} vkey
 * @param {boolean} refusesChange
 * @returns {{ notices: Notice[], published: string[], payloads: Uint8Array[] }} `published` has the digests under which
 * the log knows this content: its own, or else those of the key's manifests. `payloads` has the key's statements about it.
 */
export function compareWithReceipts(neighbours, sha256, vkey, refusesChange) {
  const all = neighbours.map(({ place, attestation: { attestor, payload, statement }, isOfManifest, subjects }) => {
    const isOwn = equal(attestor.key, publicKey(vkey));
    const isSame = subjects.some((one) => one.sha256 === sha256);
    return { place, isOfManifest, isOwn, isSame, payload, subject: statement.subjects[0].sha256 };
  });
  const same = all.filter(({ isSame }) => isSame);
  const ofManifests = same.flatMap(({ isOwn, subject }) => (isOwn && subject) || []);
  const published = same.some(({ isOfManifest }) => !isOfManifest) ? [sha256] : ofManifests;
  const payloads = same.filter(({ isOwn, isOfManifest }) => isOwn && !isOfManifest).map(({ payload }) => payload);
  const counted = all.some(({ isOwn }) => isOwn) ? all.filter(({ isOwn }) => isOwn) : all;
  if (counted.length === 0 || counted.some(({ isSame }) => isSame)) return { notices: [], published, payloads };

  const message = `the file has changed since ${counted[0].place} was made`;
  if (!refusesChange) return { notices: [{ kind: "changed", message }], published, payloads };
  throw new Failure("subject", `${message}, so nothing was sent; restore it, or give the option acceptChanges`);
}
