// The colour, sign and words for each outcome. The package decides the outcome.

import { ONLY_A_COPY } from "../../js/src/withdrawal.js";
import { isolated, span } from "./dom.js";
import { signerOf } from "./signer.js";

/** @import { Check, Doubt, Outcome, Valid, Verdict } from "jurat" */
/** @import { Ruling } from "../../js/src/inquiry.js" */

/** @typedef {keyof typeof GROUPS} Tone */
/** @typedef {{ tone: Tone, title: string | HTMLElement, advice?: string, reservation?: HTMLElement | null }} Headline */
/**
 * @typedef {object} Result Everything that is known about a file, or about a folder if the path ends with a slash.
 * @property {string} path
 * @property {import("./picture.js").Picture} [picture]
 * @property {Ruling} [ruling]
 * @property {Headline} [instead] Why nothing could be checked, if no receipt decides.
 * @property {HTMLElement} [note] What other evidence says about the file or folder, or why it was not used.
 */

/** A summary's words for each tone, the most alarming first. */
export const GROUPS = {
  bad: "changed or not genuine",
  disputed: "with a finding",
  revoked: "signed with a key that may be stolen",
  withdrawn: "withdrawn",
  unsure: "signed by an unknown key",
  unchecked: "not confirmed",
  stated: "with a statement to read",
  good: "signed and unchanged",
};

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

/** @param {string} title @param {string} [advice] @returns {Headline} */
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

/** The title, if the doubt outweighs the signature, and the advice. @type {Partial<Record<Doubt, [string | null, string]>>} */
const DOUBTS = {
  incomplete: ["Can't check what else was said", "The signature holds, but a correction may be missing."],
  "voided-finding": [
    "A finding about this file may still hold",
    "It was withdrawn or disowned, but a thief may have done that. Read it below, and ask the signer.",
  ],
  erased: ["Can't check what else was said", "A known key's last statement was erased. It may have been a correction."],
  stale: [null, "The log's answer is over an hour old, so a correction may be missing."],
  "key-unproven": [null, "The log shows nothing against it, but can't prove that the key was never reported stolen."],
};

const BY_A_COPY = [null, "A published copy of the log can't prove that no correction is missing."];

/** @param {Result} result @returns {Headline} */
export function headlineOf({ ruling, instead }) {
  if (ruling?.decisive) return headlineFor(ruling.decisive.verdict, ruling.outcome, ruling.doubt);
  if (instead) return instead;

  const list = ruling?.list;
  if (!list) return unchecked("No receipt for this file", "Add its receipt, whose name ends with .jurat.");
  if (list.redacted.length > 0) {
    const fate = list.redacted.some(({ decision }) => decision === null) ? "is withheld" : "was erased";
    return unchecked(`Not confirmed: a statement ${fate}`, "It may have confirmed this file, or disputed it.");
  }
  if (list.absent)
    return unchecked("This log has nothing about this file", "An edited or resized copy is another file.");
  return unchecked(
    "Can't tell whether this file was attested",
    "The log gave no receipt, and no proof that it has none.",
  );
}

/** @param {Verdict} verdict @param {Outcome} outcome @param {Doubt | null} [doubt] @returns {Headline} */
export function headlineFor(verdict, outcome, doubt) {
  const sound = signed(verdict);
  if (!sound) return refusal(verdict);

  const name = isolated(signerOf(sound).name);
  switch (outcome) {
    case "withdrawn":
      return {
        tone: "withdrawn",
        title: span("Withdrawn: a statement by ", name),
        advice: "Don't rely on it any more.",
      };
    case "stolen": {
      const title = sound.pinned ? span("Revoked key: ", name) : "Signed by an unknown, revoked key";
      return { tone: "revoked", title, advice: "A thief may have signed this. Ask the signer before you rely on it." };
    }
    case "unknown-signer":
      return { tone: "unsure", title: byStranger(sound), advice: "This page can't tell who is behind it." };
    case "disputed":
      return {
        tone: "disputed",
        title: span("Disputed by ", name),
        advice: "Read this before you share it.",
      };
    case "trusted":
      if (sound.plain)
        return { tone: "good", title: span("Signed by ", name), advice: "It has not been changed since." };
      return {
        tone: "stated",
        title: span("Read what ", name, " says"),
        advice: "A statement may confirm or dispute a file.",
      };
    default:
      if (sound.pinned || doubt !== "key-unproven") return doubted(sound, name, doubt);
      return unchecked(byStranger(sound), "The log gave no proof of whose key it is.");
  }
}

/** @param {Valid} verdict */
function byStranger({ plain, finding, withdrawal }) {
  if (withdrawal?.status === "withdrawn") return "An unknown key's statement was withdrawn";
  if (finding) return "An unknown key disputes this file";
  return plain ? "Signed by an unknown key" : "An unknown key made a statement";
}

/** @param {Valid} verdict @param {HTMLElement} name @param {Doubt | null} [doubt] @returns {Headline} */
function doubted({ plain, withdrawal }, name, doubt) {
  const unconfirmed = span(plain ? "Signed by " : "A statement by ", name, "; not confirmed");
  const isCopy = doubt === "incomplete" && withdrawal?.reason === ONLY_A_COPY;
  if (doubt === "incomplete" && !isCopy && withdrawal?.status === "unknown") {
    return { tone: "unchecked", title: unconfirmed, advice: "Can't check whether this was withdrawn or disputed." };
  }
  const [title, advice] = isCopy ? BY_A_COPY : ((doubt && DOUBTS[doubt]) ?? []);
  return {
    tone: "unchecked",
    title: title ?? unconfirmed,
    advice: (doubt === "key-unproven" && caveat({ withdrawal })) || advice || undefined,
  };
}

/** Says how the log's answer could be hiding a withdrawal, if it could. @param {Pick<Verdict, "withdrawal">} verdict */
export function caveat({ withdrawal }) {
  if (withdrawal?.status === "unknown") return "This log can't prove that it was not withdrawn.";
  return withdrawal?.ignored ? "Another key signed a withdrawal. The node says that it had no right to." : undefined;
}

/** @param {Verdict} verdict @returns {Headline} */
function refusal({ failed, checked }) {
  if (failed === "epoch" && !checked) return OUT_OF_DATE;
  const [title, advice] = (failed && REFUSALS[failed]) ?? ["The receipt can't be accepted"];
  return { tone: checked ? "bad" : "unchecked", title, advice };
}
