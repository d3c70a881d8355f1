// Which of a few outcomes a verdict is. Each has one colour, one sign and one headline.

import { ONLY_A_COPY } from "../../js/src/withdrawal.js";
import { isolated, span } from "./dom.js";
import { signerOf } from "./signer.js";
import { statementOf } from "./statement.js";

/** @import { Check, Found, Text, Valid, Verdict } from "jurat" */

/** @typedef {keyof typeof TONES} Tone */
/** @typedef {{ tone: Tone, title: string | HTMLElement, advice?: string }} Outcome */
/**
 * @typedef {object} Claim A receipt with its verdict.
 * @property {Text} receipt A string if it came from the log.
 * @property {Verdict} verdict
 * @property {boolean} [isPartial] Whether a node or a pack didn't show all statements about the file.
 */
/**
 * @typedef {object} Result Everything that is known about a file, or about a folder if the path ends with a slash.
 * @property {string} path
 * @property {Claim[]} claims
 * @property {Outcome} [instead] The outcome if there is no claim.
 * @property {Found} [found] The log's answer.
 */

/** The outcomes as a summary counts them, the most alarming first. */
export const TONES = {
  bad: "changed or not genuine",
  revoked: "signed with a revoked key",
  withdrawn: "withdrawn",
  unsure: "signed by an unknown key",
  unchecked: "not confirmed",
  stated: "with a statement to read",
  good: "signed and unchanged",
};

/** Which of a file's receipts leads. A finding is never hidden behind an endorsement. @type {Tone[]} */
const PRECEDENCE = ["stated", "good", "withdrawn", "revoked", "unsure", "unchecked", "bad"];

const STALE_MS = 60 * 60 * 1000;
const FORGED = "The receipt is not genuine";
const MAYBE_OLD = "If the council's members have changed, you need a newer page or policy.";

/** @type {Partial<Record<Check, [string, string]>>} */
const REFUSALS = {
  receipt: [
    "The receipt can't be read",
    "It is damaged, or not a receipt. Ask for it again; its name ends with .jurat.",
  ],
  attestation: [FORGED, "Its statement was altered after it was signed."],
  "attestor-signature": [FORGED, "The key that it names did not sign this statement."],
  subject: [
    "This is not the file that was signed",
    "Either it was changed, if only by saving it again, or the receipt belongs to another file.",
  ],
  inclusion: [FORGED, "The record that it refers to doesn't have this statement."],
  "log-signature": [
    "The policy doesn't know this record",
    `The receipt is from another record, or forged. ${MAYBE_OLD}`,
  ],
  quorum: ["Too few organisations stand behind this receipt", `Don't rely on it. ${MAYBE_OLD}`],
  epoch: [FORGED, "It was signed by organisations that did not keep the record at that time."],
  policy: ["The policy can't be relied on", "It would let a few organisations forge a record. Ask for another one."],
  manifest: ["The manifest can't be relied on", "The list of files is malformed, or was not signed as a manifest."],
  folder: ["This is not the folder that was signed", "It differs from the signed list of its files."],
  history: ["The receipt contradicts the log", "It belongs to another version of the record. Keep it as evidence."],
};

/** @param {string} title @param {string} [advice] @returns {Outcome} */
export const unchecked = (title, advice) => ({ tone: "unchecked", title, advice });

export const UNREADABLE = unchecked("The file can't be read", "It may have been moved or changed. Choose it again.");

export const NOT_LOOKED_UP = unchecked(
  "Not looked up: the file is private",
  "Asking the log would reveal it. Check it with its manifest and the manifest's receipt.",
);

const OUT_OF_DATE = unchecked(
  "Can't check; don't rely on it yet",
  "The receipt claims to be newer than this page's list of the council's members. Add the newer history " +
    "(council.json, which every node serves at /api/v1/council), or get a newer page.",
);

/** Returns the verdict if its signatures hold, as those of a withdrawn statement do. @param {Verdict} verdict */
export const signed = (verdict) =>
  verdict.valid || verdict.failed === "withdrawn" || verdict.failed === "withdrawal"
    ? /** @type {Valid} */ (verdict)
    : null;

/** @param {Claim} claim @returns {Outcome} */
export function outcomeOf({ verdict, isPartial }) {
  const sound = signed(verdict);
  if (!sound) return refusal(verdict);

  const signer = signerOf(sound);
  const name = isolated(signer.name);
  if (verdict.failed === "withdrawn") {
    return { tone: "withdrawn", title: span("Withdrawn: a statement by ", name), advice: "Don't rely on it any more." };
  }
  if (signer.isRevoked) {
    const title = verdict.pinned ? span("Revoked key: ", name) : "Signed by an unknown, revoked key";
    return { tone: "revoked", title, advice: "Ask the signer before you rely on this." };
  }

  const { isPlain, finding } = statementOf(sound);
  if (!verdict.pinned) {
    const title = isPlain ? "Signed by an unknown key" : "An unknown key made a statement";
    return { tone: "unsure", title, advice: "This page can't tell who is behind it." };
  }
  if (finding) return { tone: "stated", title: span(name, " says: \u201c", isolated(finding), "\u201d") };
  if (!isPlain) {
    return {
      tone: "stated",
      title: span("Read what ", name, " says"),
      advice: "A statement may confirm or dispute a file.",
    };
  }
  if (!verdict.valid && verdict.withdrawal?.reason !== ONLY_A_COPY)
    return unchecked("Can't check whether this was withdrawn", "The signature holds, but the log gave no proof.");
  if (isPartial)
    return unchecked("Can't check what else was said", "The signature holds, but a correction may be missing.");
  return { tone: "good", title: span("Signed by ", name), advice: caveat(verdict) };
}

/** @param {string} time */
export const isStale = (time) => Date.now() - Date.parse(time) > STALE_MS;

/** Says how the log's answer could be hiding a withdrawal, if it could. @param {Verdict} verdict */
export function caveat({ withdrawal }) {
  if (!withdrawal || withdrawal.status === "withdrawn") return undefined;
  if (withdrawal.status === "unknown") return "This log can't prove that it was not withdrawn.";
  if (withdrawal.ignored > 0) return "Another key signed a withdrawal. The node says that it had no right to.";
  return withdrawal.as_of && isStale(withdrawal.as_of) ? "The log's answer is over an hour old." : undefined;
}

/** @param {Verdict} verdict @returns {Outcome} */
function refusal({ failed, checked }) {
  if (failed === "epoch" && !checked) return OUT_OF_DATE;
  const [title, advice] = (failed && REFUSALS[failed]) ?? ["The receipt can't be accepted"];
  return { tone: checked ? "bad" : "unchecked", title, advice };
}

/** Sorts a file's claims. Strangers come after known signers, whatever they say. @param {Claim[]} claims */
export function ranked(claims) {
  /** @param {Claim} claim */
  const rank = (claim) => PRECEDENCE.indexOf(outcomeOf(claim).tone) + (claim.verdict.pinned ? 0 : PRECEDENCE.length);
  return [...claims].sort(
    (one, other) => rank(one) - rank(other) || (one.verdict.index ?? 0) - (other.verdict.index ?? 0),
  );
}
