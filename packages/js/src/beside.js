// What a writer learns from the receipts that lie beside a file.

import { equal } from "./bytes.js";
import { Failure } from "./failure.js";
import { publicKey } from "./identity.js";
import { withdrawalSubject } from "./statement.js";

/** @import { Notice } from "./index.js" */
/** @import { Attestation } from "./statement.js" */
/** @typedef {{ sha256: string, id: string }} Endorsed A manifest's digest, and the subject of its statement's withdrawal. */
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
 * @returns {{ notices: Notice[], isPublished: boolean, manifests: Endorsed[], payloads: Uint8Array[] }} The log knows this
 * content by its digest if it `isPublished`, or else by the key's `manifests`. `payloads` has the key's statements about it.
 */
export function compareWithReceipts(neighbours, sha256, vkey, refusesChange) {
  const all = neighbours.map(({ place, attestation, isOfManifest, subjects }) => {
    const { attestor, payload, statement } = attestation;
    const isOwn = equal(attestor.key, publicKey(vkey));
    const isSame = subjects.some((one) => one.sha256 === sha256);
    return { place, isOfManifest, isOwn, isSame, attestation, payload, subject: statement.subjects[0].sha256 };
  });
  const same = all.filter(({ isSame }) => isSame);
  const isPublished = same.some(({ isOfManifest }) => !isOfManifest);
  const manifests = same.flatMap(({ isOwn, isOfManifest, subject, attestation }) =>
    isOwn && isOfManifest && subject ? { sha256: subject, id: withdrawalSubject(attestation) } : [],
  );
  const payloads = same.filter(({ isOwn, isOfManifest }) => isOwn && !isOfManifest).map(({ payload }) => payload);
  const known = { isPublished, manifests, payloads };
  const counted = all.some(({ isOwn }) => isOwn) ? all.filter(({ isOwn }) => isOwn) : all;
  if (counted.length === 0 || counted.some(({ isSame }) => isSame)) return { notices: [], ...known };

  const message = `the file has changed since ${counted[0].place} was made`;
  if (!refusesChange) return { notices: [{ kind: "changed", message }], ...known };
  throw new Failure("subject", `${message}, so nothing was sent; restore it, or give the option acceptChanges`);
}
