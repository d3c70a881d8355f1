// The colour, sign and words for each outcome. The package decides the outcome.

import { isDoubtful, isStale } from "../../js/src/outcome.js";
import { ONLY_A_COPY } from "../../js/src/withdrawal.js";
import { say } from "./language.js";
import { logAddresses } from "./settings.js";
import { signerOf } from "./signer.js";

/** @import { Check, Doubt, Outcome, Valid, Verdict } from "jurat" */
/** @import { Genuine } from "../../js/src/claim.js" */
/** @import { List, Ruling } from "../../js/src/inquiry.js" */
/** @import { Child } from "./dom.js" */
/** @import { Key } from "./language.js" */

/** @typedef {"bad" | "disputed" | "revoked" | "withdrawn" | "unsure" | "unchecked" | "stated" | "good"} Tone */
/** @typedef {{ tone: Tone, title: Child, advice?: Child, notes?: Child[] }} Headline The notes lie across its foot. */
/**
 * @typedef {object} Result Everything that is known about a file, or about a folder if the path ends with a slash.
 * @property {string} path
 * @property {import("./picture.js").Picture} [picture]
 * @property {() => import("./similar/panel.js").Panel | null} [offerSearch] For signed photos that it resembles.
 * @property {() => Child} [offerTools] For an editor whose organisation signed it.
 * @property {Ruling} [ruling]
 * @property {Ruling} [search] A search of the log that found nothing better than the receipts, which then decide.
 * @property {Genuine[]} [objections] Standing findings by seated or admitted federations that the page doesn't pin.
 * @property {boolean} [mayLackObjections] Whether the log failed to prove that there are no others.
 * @property {boolean} [mayLackManifests] Whether a manifest that was left out as a stranger's may be a colleague's.
 * @property {Headline} [instead] Why nothing could be checked, if no receipt decides.
 * @property {string} [soughtDigest] The file's digest, if only that was looked up, so that no content was compared.
 * @property {Partial<Headline>} [amendment] These parts replace those of the headline.
 * @property {Map<number, string>} [withdrawalTimes] The proven times of withdrawals, by their indexes.
 * @property {HTMLElement} [note] What other evidence says about the file or folder, or why it was not used.
 */

/**
 * The words for each tone, the most alarming first. A stamp lies on the picture, so that it doesn't look endorsed.
 * @type {Record<Tone, { group: Key, meaning: Key, stamp?: Key }>}
 */
export const TONES = {
  bad: { group: "group.bad", meaning: "meaning.bad", stamp: "stamp.bad" },
  disputed: { group: "group.disputed", meaning: "meaning.disputed", stamp: "stamp.disputed" },
  revoked: { group: "group.revoked", meaning: "meaning.revoked", stamp: "stamp.revoked" },
  withdrawn: { group: "group.withdrawn", meaning: "meaning.withdrawn", stamp: "stamp.withdrawn" },
  unsure: { group: "group.unsure", meaning: "meaning.unsure", stamp: "stamp.unsure" },
  unchecked: { group: "group.unchecked", meaning: "meaning.unchecked", stamp: "stamp.unchecked" },
  stated: { group: "group.stated", meaning: "meaning.stated", stamp: "stamp.stated" },
  good: { group: "group.good", meaning: "meaning.good" },
};

/** @type {Partial<Record<Check, [Key, Key]>>} */
const REFUSALS = {
  receipt: ["refusal.receipt", "refusal.receipt.advice"],
  attestation: ["refusal.forged", "refusal.attestation.advice"],
  "attestor-signature": ["refusal.forged", "refusal.signature.advice"],
  subject: ["refusal.subject", "refusal.subject.advice"],
  inclusion: ["refusal.forged", "refusal.inclusion.advice"],
  "log-signature": ["refusal.log", "refusal.log.advice"],
  quorum: ["refusal.quorum", "refusal.quorum.advice"],
  epoch: ["refusal.forged", "refusal.epoch.advice"],
  policy: ["refusal.policy", "refusal.policy.advice"],
  manifest: ["refusal.list", "refusal.list.advice"],
  folder: ["refusal.folder", "refusal.folder.advice"],
  history: ["refusal.history", "refusal.history.advice"],
};

/** @param {Tone} tone @param {Key} title @param {Key} [advice] @param {Node | string} [name] @returns {Headline} */
const headline = (tone, title, advice, name) => ({ tone, title: say(title, { name }), advice: advice && say(advice) });

/** @param {Key} title @param {Key} [advice] */
export const unchecked = (title, advice) => headline("unchecked", title, advice);

/** Returns the verdict if its signatures hold, as those of a withdrawn statement do. @param {Verdict} verdict */
export const signed = (verdict) =>
  verdict.receipt_valid || verdict.failed === "withdrawn" || verdict.failed === "withdrawal"
    ? /** @type {Valid} */ (verdict)
    : null;

/** The title, if the doubt outweighs the signature, and the advice. @type {Partial<Record<Doubt, [Key | null, Key]>>} */
const DOUBTS = {
  incomplete: ["doubt.incomplete", "doubt.incomplete.advice"],
  "voided-finding": ["doubt.voided", "doubt.voided.advice"],
  erased: ["doubt.incomplete", "doubt.erased.advice"],
  stale: [null, "doubt.stale.advice"],
  "key-unproven": [null, "doubt.key.advice"],
};

/**
 * Returns the bad news that rests on the node's word. Without proofs, the verifier believes a node that calls a key stolen,
 * or the signer of a withdrawal an admin.
 * @param {import("../../js/src/account.js").Known} statement
 */
export const hearsayIn = ({ isStolen, claim: { verdict, areKeysProven } }) => ({
  theft: isStolen && !verdict.attestor_key?.proven,
  withdrawal: Boolean(verdict.withdrawal?.federation) && !areKeysProven,
});

/** Returns the objection that decides, as it does if no pinned key made a statement. @param {Result} result */
export const decisiveObjection = ({ ruling, objections }) =>
  objections?.find(({ signed }) => signed.id === ruling?.decisive?.signed?.id);

/** Whether the best question about a file is a search for pictures like it. @param {Result} result */
export const isUnknownPicture = ({ picture, ruling, instead }) =>
  picture !== undefined && !ruling?.decisive && !instead && logAddresses.length > 0;

/** @param {Result} result @returns {Headline} */
export function headlineOf(result) {
  const { ruling, instead } = result;
  if (ruling?.decisive) {
    const own = headlineIn(ruling, ruling.decisive.verdict);
    const objection = decisiveObjection(result);
    return objection ? { ...headlineFor(objection.verdict, "disputed"), tone: own.tone } : own;
  }
  if (instead) return instead;

  const list = ruling?.list;
  if (isUnknownPicture(result) && (!list || isProvenAbsent(list))) {
    return unchecked("absent.picture", list ? "absent.picture.asked" : "absent.picture.advice");
  }
  if (!list) return unchecked("absent.receipt", "absent.receipt.advice");
  if (list.redacted.length > 0) {
    const isWithheld = list.redacted.some(({ decision }) => decision === null);
    return unchecked(isWithheld ? "absent.withheld" : "absent.erased", "absent.gap.advice");
  }
  if (isProvenAbsent(list)) return unchecked("absent.proven", "absent.proven.advice");
  return unchecked("absent.unproven", list.absent ? "absent.stale.advice" : "absent.unproven.advice");
}

/** A proof of absence says nothing about the present if it is old, or if the log is known to have grown since. @param {List} list */
export const isProvenAbsent = ({ absent, complete, as_of: time }) => absent && complete && !isStale(time, Date.now());

/** @param {Ruling} ruling @param {Verdict} verdict @returns {Headline} */
export function headlineIn({ outcome, doubt, statements }, verdict) {
  const loose = doubt === "voided-finding" && statements.find((one) => one.isLoose && isDoubtful(one));
  if (!loose) return headlineFor(verdict, outcome, doubt);
  return unchecked(
    "doubt.voided",
    loose.linkedBy === "undecided" ? "doubt.undecidedLink.advice" : "doubt.loose.advice",
  );
}

/** @param {Verdict} verdict @param {Outcome} outcome @param {Doubt | null} [doubt] @returns {Headline} */
export function headlineFor(verdict, outcome, doubt) {
  const sound = signed(verdict);
  if (!sound) return refusal(verdict);

  const { name } = signerOf(sound);
  switch (outcome) {
    case "withdrawn":
      return headline(
        "withdrawn",
        sound.pinned ? "verdict.withdrawn" : byStranger(sound),
        "verdict.withdrawn.advice",
        name,
      );
    case "stolen":
      return headline("revoked", sound.pinned ? "verdict.stolen" : "stranger.stolen", "verdict.stolen.advice", name);
    case "unknown-signer":
      return headline("unsure", byStranger(sound), "stranger.advice");
    case "disputed":
      return headline("disputed", "verdict.disputed", "verdict.disputed.advice", name);
    case "trusted":
      if (sound.plain) return headline("good", "verdict.signed", "verdict.signed.advice", name);
      return headline("stated", "verdict.stated", "verdict.stated.advice", name);
    default: {
      const [title, advice] = wordsOfDoubt(sound, doubt);
      return headline("unchecked", title ?? unconfirmed(sound), advice, name);
    }
  }
}

/** The headline of a known signer's standing statement, if a finding disputes its file. @param {Valid} verdict */
export const signedButDisputed = (verdict) =>
  headline(
    "disputed",
    verdict.plain ? "verdict.signedButDisputed" : "verdict.statedButDisputed",
    undefined,
    signerOf(verdict).name,
  );

/** @param {Valid} verdict @returns {Key} */
function byStranger({ plain, finding, withdrawal }) {
  if (withdrawal?.status === "withdrawn") return "stranger.withdrawn";
  if (finding) return "stranger.finding";
  return plain ? "stranger.signed" : "stranger.stated";
}

/** @param {Valid} verdict @returns {Key} */
function unconfirmed(verdict) {
  if (!verdict.pinned) return byStranger(verdict);
  return verdict.plain ? "doubt.signed" : "doubt.stated";
}

/** @param {Valid} verdict @param {Doubt | null} [doubt] @returns {[(Key | null)?, Key?]} */
function wordsOfDoubt({ pinned, withdrawal }, doubt) {
  if (doubt === "incomplete" && withdrawal?.status === "unknown") {
    return [null, withdrawal.reason === ONLY_A_COPY ? "doubt.copy.advice" : "doubt.withdrawal.advice"];
  }
  if (doubt === "key-unproven") {
    return [null, pinned ? (caveat({ withdrawal }) ?? "doubt.key.advice") : "doubt.owner.advice"];
  }
  return (doubt && DOUBTS[doubt]) ?? [];
}

/**
 * Says how the log's answer could be hiding a withdrawal, if it could.
 * @param {Pick<Verdict, "withdrawal">} verdict
 * @returns {Key | undefined}
 */
export function caveat({ withdrawal }) {
  if (withdrawal?.status === "unknown") return "caveat.unproven";
  return withdrawal?.ignored ? "caveat.ignored" : undefined;
}

/** Whether a receipt can't be checked without a newer history of the council. @param {Verdict} verdict */
export const isTooNew = ({ failed, checked }) => failed === "epoch" && !checked;

/** @param {Verdict} verdict @returns {Headline} */
function refusal(verdict) {
  if (isTooNew(verdict)) return unchecked("refusal.newer", "refusal.newer.advice");
  const [title, advice] = (verdict.failed && REFUSALS[verdict.failed]) ?? ["refusal.other"];
  return headline(verdict.checked ? "bad" : "unchecked", title, advice);
}
