// Whether a statement simply vouches for a file, or disputes it.

import { children, fieldsOf, parseJson } from "./json.js";
import { parseVkey } from "./vkey.js";

export const PLAIN_TYPE = "urn:jurat:attestation:v1";

/** Anyone can log a copy under another name, so this need not be the name in the envelope. @param {unknown} value */
const isVkey = (value) => typeof value === "string" && Boolean(parseVkey(value));

/**
 * Any other type or field than a caption may say that the file is false, so it must not look like an endorsement.
 * @param {string} type
 * @param {string | null | undefined} predicate as it was signed
 */
export function natureOf(type, predicate) {
  const parts = children(predicate ?? "{}");
  const names = parts
    .filter((_, at) => at % 2 === 0)
    .map(parseJson)
    .filter((name, at) => name !== "attestor" || !isVkey(parseJson(parts[2 * at + 1])));
  return {
    plain: type === PLAIN_TYPE && names.every((name) => name === "caption"),
    finding: names.includes("finding"),
  };
}

/** Whether a statement is a finding or has a caption, which counts against a colleague's. @param {import("./statement.js").Attestation["statement"]} statement */
export function mayBeBadNews({ predicateType, predicate }) {
  const { plain, finding } = natureOf(predicateType, predicate);
  return finding || Boolean(plain && fieldsOf(parseJson(predicate ?? "{}")).caption);
}
