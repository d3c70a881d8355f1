// The options of each call. JavaScript would ignore a misspelt one, and so publish a file or skip a check.

const READING = ["progress", "signal"];
const NETWORK = [...READING, "network"];
const DEMANDS = [...NETWORK, "attestors", "federations", "admitted", "strangers", "atLeast", "type", "name", "now"];
const VERIFYING = [...DEMANDS, "node"];
const STATING = ["name", "names", "type", "predicate", "caption", "finding", "private", "photo", "renditions"];
const ATTESTING = [...NETWORK, ...STATING, "routine", "vouchAgain"];
const MANY = [...NETWORK, "names", "type", "predicate", "caption", "private", "vouchAgain"];

const KNOWN = {
  attest: ATTESTING,
  attestFile: [...ATTESTING, "public", "refuseChanged", "acceptChanges"],
  attestFiles: [...MANY, "public", "acceptChanges"],
  attestMany: MANY,
  export: ["passphrase"],
  federationOf: NETWORK,
  find: [...DEMANDS, "limit"],
  judge: VERIFYING,
  readKey: ["passphrase"],
  trusted: [...VERIFYING, "manifest"],
  trustedMany: [...VERIFYING.filter((name) => name !== "name"), "each"],
  verify: [...VERIFYING, "manifest"],
  verifyFolder: VERIFYING,
  withdraw: NETWORK,
  withdrawAll: [...NETWORK, "keep", "colleagues"],
};

const MAX_QUOTED_CHARACTERS = 200;

/**
 * A message may be printed, so it has no control characters. Persian, Indic scripts and emoji keep their joiners.
 * @param {string | null} text
 */
export const quoted = (text, limit = MAX_QUOTED_CHARACTERS) =>
  (text ?? "").slice(0, limit).replace(/(?!\p{Join_Control})\p{C}/gu, " ");

/** @param {string} message */
export const warn = (message) => console.warn(`jurat: ${message}`);

/** @param {keyof typeof KNOWN} call @param {object} options */
export function refuseUnknown(call, options) {
  const unknown = Object.keys(options).filter((name) => !KNOWN[call].includes(name));
  if (unknown.length === 0) return;
  throw new TypeError(`${call}() has no option ${quoted(unknown.join(", "))}; it takes ${KNOWN[call].join(", ")}`);
}
