// Privately attested files. Their digests would tell a node what their manifests keep secret.

import { MAX_MANIFEST_BYTES, parseManifest, unedited } from "../../js/src/manifest.js";
import { beginning, MANIFEST_SUFFIX } from "./verify/selection.js";

/** @import { Picked } from "./files.js" */

/** @param {Picked} picked */
export const isNamedAsManifest = ({ path }) => MANIFEST_SUFFIX.test(path);

/**
 * Returns a test for the files that a private manifest lists or is named after, whether or not its receipt holds.
 * @param {Picked[]} manifests
 * @returns {Promise<(file: { path: string, sha256?: string | null }) => boolean>}
 */
export async function privacyOf(manifests) {
  const paths = new Set();
  const digests = new Set();
  for (const { path, file } of manifests) {
    // A manifest that can't be read may be private.
    const manifest = await beginning(file, MAX_MANIFEST_BYTES)
      .then((bytes) => parseManifest(unedited(bytes)))
      .catch(() => null);
    if (manifest && !manifest.summary.private) continue;

    paths.add(path.replace(MANIFEST_SUFFIX, ""));
    for (const { sha256 } of manifest?.subjects ?? []) if (sha256) digests.add(sha256);
  }
  return ({ path, sha256 }) => paths.has(path) || digests.has(sha256);
}
