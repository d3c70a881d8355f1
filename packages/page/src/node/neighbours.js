// The receipts and manifests that were chosen along with the files to attest.

import { MAX_MANIFEST_BYTES, parseManifest, unedited } from "../../../js/src/manifest.js";
import { MAX_RECEIPT_BYTES, readReceipt } from "../../../js/src/receipt.js";
import { parseAttestation } from "../../../js/src/statement.js";
import { readEach, readStart } from "../reading.js";
import { beginning, MANIFEST_SUFFIX, RECEIPT_SUFFIX } from "../verify/selection.js";

/** @import { Neighbour } from "../../../js/src/beside.js" */
/** @import { Picked } from "../files.js" */

/** Returns `null` for a file that can't be read as such. @template T @param {Blob} file @param {number} limit @param {(bytes: Uint8Array) => T} parse */
const parsed = (file, limit, parse) =>
  readStart(file)
    .then(({ bytes, isWhole }) => (isWhole ? bytes : beginning(file, limit)))
    .then(parse)
    .catch(() => null);

/** Returns the readable receipts, by the paths of the files that they are for. @param {Picked[]} picked */
export async function neighboursAmong(picked) {
  const files = new Map(picked.map(({ path, file }) => [path, file]));
  /** @type {Map<string, Neighbour[]>} */
  const found = new Map();
  /** @param {string} path @param {Neighbour} neighbour */
  const add = (path, neighbour) => found.set(path, [...(found.get(path) ?? []), neighbour]);

  const places = picked.filter(({ path }) => RECEIPT_SUFFIX.test(path));
  const receipts = await readEach(places, async ({ path: place, file }) => ({
    place,
    attestation: await parsed(file, MAX_RECEIPT_BYTES, (bytes) => parseAttestation(readReceipt(bytes).extra)),
  }));
  for (const { place, attestation } of receipts) {
    if (!attestation) continue;
    const signed = place.replace(RECEIPT_SUFFIX, "");
    if (!MANIFEST_SUFFIX.test(signed)) {
      add(signed, { place, attestation, isOfManifest: false, subjects: attestation.statement.subjects });
      continue;
    }

    const list = files.get(signed);
    const manifest = list && (await parsed(list, MAX_MANIFEST_BYTES, (bytes) => parseManifest(unedited(bytes))));
    const owner = signed.replace(MANIFEST_SUFFIX, "");
    for (const subject of manifest?.subjects ?? []) {
      const path = manifest?.summary.folder ? `${owner}/${subject.name}` : owner;
      add(path, { place, attestation, isOfManifest: true, subjects: [subject] });
    }
  }
  return found;
}
