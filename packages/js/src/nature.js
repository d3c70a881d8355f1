// Whether a statement simply vouches for a file, or disputes it.

import { children, parseJson } from "./json.js";

export const PLAIN_TYPE = "urn:jurat:attestation:v1";

/**
 * Any other type or field than a caption may say that the file is false, so it must not look like an endorsement.
 * @param {string} type
 * @param {string | null | undefined} predicate as it was signed
 * @param {string} attestor
 */
export function natureOf(type, predicate, attestor) {
  const parts = children(predicate ?? "{}");
  const names = parts
    .filter((_, at) => at % 2 === 0)
    .map(parseJson)
    .filter((name, at) => name !== "attestor" || parseJson(parts[2 * at + 1]) !== attestor);
  return {
    plain: type === PLAIN_TYPE && names.every((name) => name === "caption"),
    finding: names.includes("finding"),
  };
}
