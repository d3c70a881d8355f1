// One signed photo that the reader's picture resembles. A resemblance is never a verdict, and so never green.

import { authorOf, lastWord } from "../../../js/src/account.js";
import { mayBeStolen } from "../../../js/src/identity.js";
import { stands } from "../../../js/src/outcome.js";
import { photoIn } from "../../../js/src/photo.js";
import { AccountView, datedWords } from "../account.js";
import { code, element, hint, isolated, paragraph, saveLink, sentences, technical } from "../dom.js";
import { card, facts, notice, outsideTerm, revocation, storyOf, stranger, whoseDates } from "../explain.js";
import { baseName, onDrop } from "../files.js";
import { headlineIn, signed } from "../headline.js";
import { say } from "../language.js";
import { blindSpot, objectionNote, reservationNote } from "../notes.js";
import { signerOf } from "../signer.js";
import { showStatement, statementOf } from "../statement.js";
import { isAllowed, parseAddress } from "../verify/link.js";
import { showPair } from "./pair.js";

/** @import { Valid, Verdict } from "jurat" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Tone } from "../headline.js" */
/** @import { Key } from "../language.js" */
/** @import { Candidate, PhotoFile } from "./finder.js" */

/** @typedef {Candidate & { leading: Claim, files: PhotoFile[] }} Match The earliest statement about a photo; `leading` has its fate. */
/**
 * @typedef {object} Context
 * @property {HTMLCanvasElement} preview Of the reader's picture.
 * @property {string} [sha256] Its digest.
 * @property {(file: Blob, signed: PhotoFile[]) => Promise<boolean>} supply Searches again with a file, if it is signed.
 */

const SHOWN_ADDRESSES = 3;

/** Says why a statement doesn't stand. @param {Verdict} verdict @returns {{ tone: Tone, warning: Key } | null} */
function fateOf({ withdrawal, attestor_key: standing, no_later_than: time }) {
  if (withdrawal?.status === "withdrawn") return { tone: "withdrawn", warning: "match.withdrawn" };
  return mayBeStolen(standing, time) ? { tone: "revoked", warning: "match.stolen" } : null;
}

/**
 * Joins each author's statements about one photo, and puts the earliest photo first. A statement that doesn't stand
 * keeps a match of its own, unless one that stands has its hash and all its files.
 * @param {Candidate[]} candidates
 */
export function matchesOf(candidates) {
  /** @type {Map<string, Match>} */
  const matches = new Map();
  for (const candidate of [...candidates].sort((one, other) => one.index - other.index)) {
    const { claim, photo, confirmed, isRefuted, obstacle } = candidate;
    const leading = fateOf(claim.verdict) ? (replacementOf(candidate) ?? claim) : claim;
    const fate = fateOf(leading.verdict);
    const digests = photo.files.map(({ sha256 }) => sha256);
    const name = [
      authorOf(claim.verdict),
      claim.verdict.pinned,
      photo.pdq,
      fate?.tone,
      fate ? digests : digests[0],
    ].join();

    const match = matches.get(name) ?? { ...candidate, leading, files: [] };
    const files = (leading.signed && photoIn(leading.signed.attestation))?.files ?? [];
    match.files.push(...files);
    // The last words of a withdrawn photo say most about it.
    if (fate) match.leading = leading;
    match.confirmed ??= confirmed;
    match.isRefuted ||= isRefuted;
    match.obstacle ??= obstacle;
    matches.set(name, match);
  }
  return [...matches.values()];
}

/** Returns a standing statement by the same author that has the hash and all the files. @param {Candidate} candidate */
function replacementOf({ claim, photo, ruling }) {
  return ruling.claims.find(({ signed, verdict }) => {
    const other = signed && photoIn(signed.attestation);
    const isAlike = authorOf(verdict) === authorOf(claim.verdict) && verdict.pinned === claim.verdict.pinned;
    if (!isAlike || fateOf(verdict) || other?.pdq !== photo.pdq) return false;
    return photo.files.every(({ sha256 }) => other.files.some((file) => file.sha256 === sha256));
  });
}

/** @param {Match} match @param {Context} context */
export function showMatch(match, context) {
  const { ruling, confirmed, files, index } = match;
  const account = new AccountView(ruling);
  const judged = ruling.statements.filter(({ isJudged }) => isJudged);
  const earliest = account.statementIn(match.leading);
  const leading = earliest ? lastWord(earliest, judged).claim : match.leading;
  const verdict = /** @type {Valid} */ (signed(leading.verdict));
  const signer = signerOf(verdict);
  const fate = fateOf(verdict);
  const findings = [
    ...judged.filter((one) => one.isTheirs && one.isFinding && stands(one)).map(({ claim }) => claim),
    ...(match.objections ?? []),
  ];
  const alone = storyOf(
    verdict,
    verdict.withdrawal?.reason ?? undefined,
    verdict.pinned ? "match.words" : "words.stranger",
  );
  const story = { ...alone, ...account.leading(leading) };

  const receiptName = `${baseName(files[0].name ?? `entry-${index}`)}.jurat`;
  const isItself = files.some(({ sha256 }) => sha256 === context.sha256);
  /** @type {Parameters<typeof card>[0]} */
  const headline = {
    tone: fate?.tone ?? (verdict.pinned ? "similar" : "unsure"),
    title: verdict.pinned ? say("match.title", { name: signer.name }) : say("match.byStranger"),
    advice: say(isItself ? "match.itself" : "match.advice"),
    notes: [
      fate && element("strong", { className: "fate" }, say(fate.warning)),
      objectionNote(findings),
      doubtNote(match, verdict),
      !confirmed &&
        reservationNote(paragraph(element("strong", {}, say("match.uncompared")), say("match.outlineOnly"))),
    ],
  };
  const shown = card(
    headline,
    story.date,
    story.fate,
    revocation(verdict, signer),
    ...whoseDates(verdict),
    outsideTerm(signer),
    story.words,
    ...(isQuotedWhole(findings) ? [] : findings).map(showFinding),
    story.rest,
    !verdict.pinned && stranger(verdict, signer),
    confirmed ? showPair(context.preview, confirmed.preview, confirmed.comparison) : askForFile(match, context),
    technical(facts(verdict), saveLink(String(leading.receipt), receiptName, "Save the signed photo's receipt")),
  );
  shown.classList.add("match");
  Object.assign(shown.dataset, { entry: String(index), compared: String(Boolean(confirmed)) });
  return shown;
}

/** Whether the headline has room for all that the findings say. @param {Claim[]} findings */
function isQuotedWhole([first, second]) {
  const verdict = first && signed(first.verdict);
  return !second && verdict && statementOf(verdict).isBrief;
}

/** @param {Claim} claim */
function showFinding(claim) {
  const verdict = signed(claim.verdict);
  const title = verdict && say("verdict.disputed", { name: signerOf(verdict).name });
  return title && datedWords(verdict, title, "finding");
}

/** Says what the log has left unproven about the signed photo. @param {Match} match @param {Valid} verdict */
function doubtNote(match, verdict) {
  const { outcome, decisive } = match.ruling;
  const unseen = blindSpot(match);
  if (unseen) return reservationNote(paragraph(say(unseen)));
  if (outcome === "unchecked") return reservationNote(paragraph(headlineIn(match.ruling, verdict).advice));
  // A statement that has to be read, such as a fact check, may be no finding.
  const isStated = outcome === "trusted" && decisive && !decisive.verdict.plain && signed(decisive.verdict);
  if (!isStated || isStated.fingerprint === verdict.fingerprint) return null;
  return reservationNote(
    showStatement(statementOf(isStated), say("verdict.stated", { name: signerOf(isStated).name })),
  );
}

/** Shows where the signed photo is, and takes it from the reader. @param {Match} match @param {Context} context */
export function askForFile({ files, obstacle, index }, { supply }) {
  const addresses = [...new Set(files.flatMap(({ url }) => url ?? []))].flatMap((url) => parseAddress(url) ?? []);
  const isBarred = addresses.length > 0 && !addresses.some(isAllowed);
  const name = files[0].name;
  const refusal = element("div", { role: "alert" });
  /** @param {Blob | undefined} file */
  const take = async (file) => {
    if (file && !(await supply(file, files))) refusal.replaceChildren(notice(say("compare.notSigned")));
  };

  const input = element("input", { type: "file", onchange: () => take(input.files?.[0]) });
  const zone = element(
    "div",
    { className: "zone" },
    paragraph(
      sentences(
        obstacle?.cloneNode(true),
        isBarred && say("compare.barred"),
        say(addresses.length > 0 ? "compare.fetchIt" : "compare.noAddress"),
      ),
    ),
    ...addresses.slice(0, SHOWN_ADDRESSES).map(link),
    addresses.length === 0 && hint(sentences(name && isolated(name), say("compare.entry", { entry: String(index) }))),
    element("label", { className: "button" }, say("button.supply"), input),
    refusal,
  );
  onDrop(zone, async (picked) => take((await picked.catch(() => []))[0]?.file));
  return zone;
}

/** A parsed address has only ASCII, so it can't pass for another. @param {URL} address */
const link = ({ href }) => paragraph(element("a", { href, target: "_blank", rel: "noreferrer" }, code(href)));
