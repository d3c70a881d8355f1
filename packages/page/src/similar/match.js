// One signed photo or disputed picture that a copy resembles. A resemblance is never a verdict, and so never green.

import { wordsIn } from "../../../js/src/account.js";
import { AccountView, datedWords } from "../account.js";
import {
  code,
  details,
  element,
  hint,
  isolated,
  localTime,
  paragraph,
  prose,
  saveLink,
  sentences,
  span,
  technical,
} from "../dom.js";
import { card, facts, notice, outsideTerm, revocation, storyOf, stranger, whoseDates } from "../explain.js";
import { baseName, onDrop } from "../files.js";
import { headlineIn, signed } from "../headline.js";
import { listOf, say } from "../language.js";
import { blindSpot, objectionNote, objectors, reservationNote } from "../notes.js";
import { signerOf } from "../signer.js";
import { brief, showStatement, statementOf } from "../statement.js";
import { isAllowed, parseAddress } from "../verify/link.js";
import { fateOf, isClose } from "./matches.js";
import { showPair } from "./pair.js";

/** @import { Valid } from "jurat" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Child } from "../dom.js" */
/** @import { PhotoFile } from "./finder.js" */
/** @import { Match } from "./matches.js" */

/**
 * @typedef {object} Context
 * @property {HTMLCanvasElement} preview Of the reader's picture.
 * @property {string} [sha256] Its digest.
 * @property {number} [earliest] The index of the first of several photos.
 * @property {(file: Blob, signed: PhotoFile[]) => Promise<boolean>} supply Searches again with a file, if it is signed.
 */

const SHOWN_ADDRESSES = 3;

/** A disputed picture is never called a signed photo. */
const FILE_TEXTS = /** @type {const} */ ({
  photos: {
    barred: "compare.barred",
    noAddress: "compare.noAddress",
    wrongFile: "compare.notSigned",
    button: "button.supply",
  },
  findings: {
    barred: "compare.barredDisputed",
    noAddress: "compare.noAddressDisputed",
    wrongFile: "compare.notDisputed",
    button: "button.supplyDisputed",
  },
});

/** @param {Match} match */
const verdictOf = ({ leading }) => /** @type {Valid} */ (signed(leading.verdict));

/** Whether the comparison has marked an edit. @param {Match} match */
const isEdited = ({ confirmed }) => Boolean(confirmed?.comparison.marks.length);

/** @param {Match} match @param {Context} context @returns {Parameters<typeof card>[0]} */
function photoHeadline(match, context) {
  const verdict = verdictOf(match);
  const fate = fateOf(verdict);
  const isItself = match.files.some(({ sha256 }) => sha256 === context.sha256);
  const known = isEdited(match) ? "match.differs" : "match.title";
  const unknown = isEdited(match) ? "match.differsByStranger" : "match.byStranger";
  const advice = match.confirmed ? "match.advice" : "match.notCovered";
  return {
    tone: fate?.tone ?? (verdict.pinned ? "similar" : "unsure"),
    title: verdict.pinned ? say(known, { name: signerOf(verdict).name }) : say(unknown),
    advice: say(isItself ? "match.itself" : advice),
    notes: [
      fate && element("strong", { className: "fate" }, say(fate.warning)),
      objectionNote(match.disputes),
      doubtNote(match, verdict),
    ],
  };
}

/** @param {Match} match @returns {Parameters<typeof card>[0]} */
function findingHeadline(match) {
  const verdict = verdictOf(match);
  const isDoubtful = fateOf(verdict) !== null;
  const standing = isEdited(match) ? "match.differsDisputed" : "match.disputed";
  const title = say(isDoubtful ? "match.doubtful" : standing, { name: nameOf(verdict) });
  if (isDoubtful) return { tone: "unchecked", title, advice: say("doubt.voided.advice") };
  return { tone: verdict.pinned ? "disputed" : "unsure", title, advice: say("match.disputed.advice") };
}

/** @param {Valid} verdict */
const nameOf = (verdict) => (verdict.pinned ? signerOf(verdict).name : say("key.unknown"));

/** @param {Match} match @param {Context} context */
const headlineOf = (match, context) =>
  match.kind === "findings" ? findingHeadline(match) : photoHeadline(match, context);

/** @param {Match} match */
function storyOfMatch(match) {
  const verdict = verdictOf(match);
  if (match.kind === "findings") return storyOf(verdict);
  const title = verdict.pinned ? "match.words" : "words.stranger";
  const alone = storyOf(verdict, verdict.withdrawal?.reason ?? undefined, title);
  return { ...alone, ...new AccountView(match.ruling).leading(match.leading) };
}

/** @param {Match} match @param {Context} context @param {boolean} isLeading Only the leading match unfolds its pictures. */
export function showMatch(match, context, isLeading = true) {
  const { kind, leading, disputes, confirmed, files, index } = match;
  const verdict = verdictOf(match);
  const signer = signerOf(verdict);
  const story = storyOfMatch(match);
  const receiptName = `${baseName(files[0].name ?? `entry-${index}`)}.jurat`;
  const { notes = [], ...headline } = headlineOf(match, context);
  const limit = say(isClose(match) ? "match.outlineOnly" : "similar.possible.advice");
  const uncompared =
    !confirmed &&
    reservationNote(paragraph(element("strong", {}, say("match.uncompared")), sentences(whyNotShown(match), limit)));
  const comparison = confirmed
    ? showPair(context.preview, confirmed.preview, confirmed.comparison, kind === "findings")
    : fileChooser(match, context, say(addressesOf(match).length > 0 ? "compare.fetchIt" : "compare.chooseIt"));
  // Earlier captions, the first date and the sizes are folded. Withdrawals, findings and other authors stay in sight.
  const history = element("div", {}, story.rest);
  const earlier = history.querySelectorAll(":is(.replaced, .first, .more):not(.author *)");
  const shown = card(
    { ...headline, notes: [...notes, uncompared] },
    context.earliest !== undefined && files[0].name && hint(isolated(files[0].name)),
    index === context.earliest && hint(say("match.earliest")),
    story.date,
    story.fate,
    revocation(verdict, signer),
    ...whoseDates(verdict),
    outsideTerm(signer),
    story.words,
    ...(isQuotedWhole(disputes) ? [] : disputes).map(showFinding),
    history,
    !verdict.pinned && stranger(verdict, signer),
    isLeading ? comparison : details(say("compare.title"), comparison),
    details(
      say("match.more"),
      ...earlier,
      confirmed && hint(say("compare.limit")),
      technical(facts(verdict), saveLink(String(leading.receipt), receiptName, "Save the receipt")),
    ),
  );
  shown.classList.add("match");
  Object.assign(shown.dataset, { kind, entry: String(index), compared: String(Boolean(confirmed)) });
  return shown;
}

/** Shows a match as a line with its status, which opens to the whole card. @param {Match} match @param {Context} context */
export function showLine(match, context) {
  const { kind, leading, disputes, files, index } = match;
  const verdict = verdictOf(match);
  const { caption } = wordsIn(verdict);
  const time = verdict.no_later_than;
  const findings = kind === "findings" ? [leading] : disputes;
  /** @param {Child} text */
  const small = (text, className = "") => text && element("small", { className }, text);

  const line = span(
    element("strong", {}, statusOf(match)),
    ...new AccountView(match.ruling).briefReasons().map((reason) => kind === "photos" && small(reason, "warning")),
    ...findings.slice(-1).map((finding) => small(quote(wordsIn(finding.verdict).finding), "warning")),
    small(sentences(files[0].name && isolated(files[0].name), quote(caption))),
    small(time && say("time.recorded", { time: localTime(time) })),
    ...whoseDates(verdict).map((note) => note && small(span(...note.childNodes))),
    small(index === context.earliest && say("match.earliest")),
  );
  const tone = disputes.length > 0 ? "disputed" : headlineOf(match, context).tone;
  const row = element("details", { className: `row ${tone}` }, element("summary", {}, line));
  row.addEventListener("toggle", () => row.append(showMatch(match, context)), { once: true });
  return row;
}

/** @param {string | null} words */
const quote = (words) => words && say("words.quoted", { words: prose(brief(words)) });

/** @param {Match} match */
function statusOf(match) {
  const verdict = verdictOf(match);
  const name = nameOf(verdict);
  const fate = fateOf(verdict);
  if (match.kind === "findings") return say(fate ? "words.doubtful" : "verdict.disputed", { name });

  const standing = match.ruling.outcome === "unchecked" ? "doubt.signed" : "match.signed";
  const ended = fate && (fate.tone === "withdrawn" ? "verdict.withdrawn" : "verdict.stolen");
  const opponents = [...objectors(match.disputes).keys()];
  const dispute = opponents.length > 0 && span(" \u00b7 ", say("verdict.disputed", { name: listOf(opponents) }));
  return span(say(ended ?? standing, { name }), dispute);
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

/** @param {Match} match */
const addressesOf = ({ files }) =>
  [...new Set(files.flatMap(({ url }) => url ?? []))].flatMap((url) => parseAddress(url) ?? []);

/** Says what kept the page from loading a match's file from its addresses. @param {Match} match */
function obstaclesTo(match) {
  const addresses = addressesOf(match);
  const isBarred = addresses.length > 0 && !addresses.some(isAllowed);
  return [match.obstacle?.cloneNode(true), isBarred && say(FILE_TEXTS[match.kind].barred)];
}

/** Says why a card lacks the picture that it is about, and links to that. @param {Match} match */
function whyNotShown(match) {
  const [address] = addressesOf(match);
  if (!address) return sentences(...obstaclesTo(match), !match.obstacle && say("compare.unpublished"));
  return sentences(...obstaclesTo(match), span(linkTo(address, say("compare.open", { host: address.host })), "."));
}

/** Says why a weak lead was not compared, and takes its file from the reader. @param {Match} match @param {Context} context */
export function askForFile(match, context) {
  const request = say(addressesOf(match).length > 0 ? "compare.fetchIt" : FILE_TEXTS[match.kind].noAddress);
  return fileChooser(match, context, sentences(...obstaclesTo(match), request));
}

/** Shows where the file of a match is, and takes it from the reader. @param {Match} match @param {Context} context @param {Child} request */
function fileChooser(match, { supply }, request) {
  const { kind, files, index } = match;
  const texts = FILE_TEXTS[kind];
  const addresses = addressesOf(match);
  const name = files[0].name;
  const refusal = element("div", { role: "alert" });
  /** @param {Blob | undefined} file */
  const take = async (file) => {
    if (file && !(await supply(file, files))) refusal.replaceChildren(notice(say(texts.wrongFile)));
  };

  const input = element("input", { type: "file", onchange: () => take(input.files?.[0]) });
  const zone = element(
    "div",
    { className: "zone" },
    paragraph(request),
    ...addresses.slice(0, SHOWN_ADDRESSES).map((address) => paragraph(linkTo(address, code(address.href)))),
    addresses.length === 0 && hint(sentences(name && isolated(name), say("compare.entry", { entry: String(index) }))),
    element("label", { className: "button" }, say(texts.button), input),
    refusal,
  );
  onDrop(zone, async (picked) => take((await picked.catch(() => []))[0]?.file));
  return zone;
}

/** A parsed address has only ASCII, so it can't pass for another. @param {URL} address @param {Child} text */
const linkTo = ({ href }, text) => element("a", { href, target: "_blank", rel: "noreferrer" }, text);
