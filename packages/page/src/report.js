// The results for any number of files: one verdict in full, or a summary with a line for each.

import { AccountView } from "./account.js";
import {
  code,
  copy,
  definitions,
  details,
  element,
  hint,
  isolated,
  longList,
  paragraph,
  prose,
  saveLink,
  sentences,
  span,
  technical,
} from "./dom.js";
import { asOf, card, explain, named, notice } from "./explain.js";
import { baseName } from "./files.js";
import {
  caveat,
  decisiveObjection,
  headlineFor,
  headlineOf,
  isProvenAbsent,
  isUnknownPicture,
  signed,
  signedButDisputed,
  TONES,
} from "./headline.js";
import { listOf, say } from "./language.js";
import { blindSpot, meaningNote, objectionNote, objectionSummary, objectors, reservationNote } from "./notes.js";
import { showPicture } from "./picture.js";
import { isKnown, nameIn } from "./signer.js";
import { gist, hasHiddenName, otherName, statementOf } from "./statement.js";
import { council } from "./trust.js";

/** @import { Redacted } from "jurat" */
/** @import { Claim, Genuine } from "../../js/src/claim.js" */
/** @import { List, Ruling } from "../../js/src/inquiry.js" */
/** @import { Child } from "./dom.js" */
/** @import { Headline, Result } from "./headline.js" */
/** @typedef {Result & { headline: Headline, claims: Claim[], objections: Genuine[], found?: List }} Judged */

/**
 * @param {Result[]} results
 * @param {string[]} skipped Paths that were not checked.
 * @param {Child} [reservation] It becomes a part of the first headline.
 */
export function report(results, skipped = [], reservation) {
  const judged = results.map(withHeadline);
  return element(
    "div",
    {},
    conflict(),
    judged.length === 1 && labelled(inFull(judged[0], reservation), judged[0]),
    judged.length > 1 && summary(judged, reservation),
    skipped.length > 0 && details(say("summary.skipped", { count: skipped.length }), longList(skipped, isolated)),
  );
}

/** The alarm about two histories of the council, if there are two. */
export function conflict() {
  if (!council.conflict) return null;
  const headline = { title: say("conflict.title"), advice: say("conflict.advice") };
  return card({ tone: "bad", ...headline }, technical(paragraph(council.conflict)));
}

/** @param {Result} result @returns {Judged} */
const withHeadline = (result) => ({
  ...result,
  headline: { ...headlineOf(result), ...result.amendment },
  claims: result.ruling?.claims ?? [],
  objections: result.objections ?? [],
  found: result.ruling?.list,
});

/** Scripts find a file's outcome by these attributes. @param {HTMLElement} shown @param {Result} result */
function labelled(shown, { path, ruling }) {
  Object.assign(shown.dataset, { path, outcome: ruling?.outcome ?? "unchecked" });
  return shown;
}

/** @param {Redacted} redacted */
function missing({ index, decision, reason, fingerprint }) {
  const entry = String(index);
  const fate =
    decision === null
      ? say("gap.withheld", { entry, reason: reason.replace(/^withheld: /, "") })
      : say("gap.erased", { entry, decision: String(decision) });
  return notice(sentences(say(isKnown(fingerprint) ? "gap.knownKey" : "gap.anyKey"), fate));
}

/** A further receipt is green only if the file is. @param {Claim} claim @param {Ruling} ruling @param {boolean} [hasNoCopy] */
function furtherHeadline(claim, { alone, outcome }, hasNoCopy) {
  const own = alone.get(claim) ?? "unchecked";
  const sound = signed(claim.verdict);
  if (sound && own === "trusted" && outcome === "disputed") return signedButDisputed(sound);

  const headline = headlineFor(claim.verdict, own === "trusted" && outcome !== "trusted" ? "unchecked" : own);
  // The advice of a green card says that the reader's copy is unchanged.
  return hasNoCopy && headline.tone === "good" ? { ...headline, advice: null } : headline;
}

/** Known signers come first, and then the newest statements. @param {Claim} one @param {Claim} other */
const byInterest = ({ verdict: one }, { verdict: other }) =>
  Number(other.pinned) - Number(one.pinned) || (other.index ?? 0) - (one.index ?? 0);

/** Returns what all cards of a file need to know. A digest alone may be that of a photo. @param {Judged} judged */
const contextOf = ({ found, picture, soughtDigest, withdrawalTimes }) => ({
  reported: found?.reason,
  photo: picture?.sha256 ?? soughtDigest,
  hasNoCopy: soughtDigest !== undefined,
  withdrawalTimes,
});

/** @param {Judged} judged @param {Child} [reservation] */
function inFull(judged, reservation) {
  const { path, picture, claims, headline, found, ruling, note, withdrawalTimes } = judged;
  const decisive = decisiveObjection(judged) ?? ruling?.decisive;
  const objections = judged.objections.filter((claim) => claim !== decisive);
  const isObjected = judged.objections.length > 0;
  const account = ruling && new AccountView(ruling, withdrawalTimes);

  const unseen = blindSpot(judged);
  const search = judged.offerSearch?.();
  const leadsWithSearch = isUnknownPicture(judged);
  const notes = [
    objectionNote(objections),
    leadsWithSearch && search?.offer,
    unseen && reservationNote(paragraph(say(unseen))),
    reservation,
    meaningNote(decisive && decisive !== ruling?.decisive ? undefined : headline.tone, isObjected),
  ];
  const context = contextOf(judged);
  const top = { ...headline, notes };
  const first = decisive
    ? explain(decisive, top, path, {
        ...context,
        story: account?.leading(decisive),
        tools: judged.offerTools?.(),
      })
    : card(top, paragraph(named(path)), /\.zip$/i.test(path) && hint(say("file.zip")));
  if (search && leadsWithSearch && !note && (!found || isProvenAbsent(found))) search.question = first;
  if (search && !leadsWithSearch) {
    search.offer.prepend(element("h3", {}, say("similar.title")));
    first.lastElementChild?.append(search.offer);
  }
  const gaps = found?.redacted.map(missing) ?? [];
  first.lastElementChild?.append(
    element("div", {}, ...gaps, note && notice(note), found && coverage(found, claims, path, Boolean(reservation))),
  );
  if (picture) showPicture(first, picture, isObjected && headline.tone === "good" ? "disputed" : headline.tone);

  const { open, strangers } = furtherCards(judged, account);
  const further = [
    ...objections.map((claim) =>
      explain(claim, headlineFor(claim.verdict, "disputed"), path, { photo: context.photo }),
    ),
    ...open,
  ];
  const count = further.length + strangers.length;
  if (count === 0 && !search) return first;
  const title = element("h3", {}, say("file.moreReceipts", { count }));
  const folded = strangers.length > 0 && details(say("file.strangers", { count: strangers.length }), ...strangers);
  const more = count > 0 && element("section", { className: "further" }, title, ...further, folded);
  return element("div", {}, first, search?.section, more);
}

/** Anyone can log words about a known signer's file, so those of strangers are kept apart. @param {Judged} judged @param {AccountView} [account] */
function furtherCards(judged, account) {
  const { path, claims, objections, ruling } = judged;
  if (!ruling?.decisive) return { open: [], strangers: [] };
  const shown = new Set(objections.map(({ signed }) => signed.id));
  const others = claims.slice(1).filter((claim) => !shown.has(claim.signed?.id ?? "") && !account?.isInHistory(claim));
  const context = contextOf(judged);
  /** @param {Claim} claim */
  const cardOf = (claim) => explain(claim, furtherHeadline(claim, ruling, context.hasNoCopy), path, context);
  /** @param {Claim} claim */
  const isFolded = ({ signed, verdict }) => ruling.decisive?.verdict.pinned && signed && !verdict.pinned;

  others.sort(byInterest);
  return {
    open: others.filter((claim) => !isFolded(claim)).map(cardOf),
    strangers: others.filter(isFolded).map(cardOf),
  };
}

/** Says why a look-up failed. */
export const logFailure = (isOutage = false) => say(isOutage ? "log.silent" : "log.unusable");

/**
 * Says how much of the log's answer is proven.
 * @param {List} found
 * @param {Claim[]} claims
 * @param {string} path
 * @param {boolean} isReported Whether the headline already says that the look-up failed.
 */
function coverage(
  { checked, reason = "", outage, proof, complete, entries, redacted, as_of: time, dated_by: datedBy, sha256 },
  claims,
  path,
  isReported,
) {
  if (!checked) {
    // The verdict's own details have the reason if it kept the page from learning of withdrawals.
    const isInVerdict = claims.some(({ verdict }) => verdict.withdrawal?.reason === reason);
    return element("div", {}, !isReported && notice(logFailure(outage)), !isInVerdict && technical(paragraph(reason)));
  }
  if (proof === null) return hint(say("proof.copy"));

  const count = entries ?? 0;
  const shown = claims.filter(({ verdict }) => signed(verdict) && !verdict.manifest).length;
  if (!complete && shown < count) return notice(say("proof.partial", { count, shown }));

  const scope = hint(
    sentences(
      say("proof.complete", { count, asOf: asOf(time) }),
      datedBy.operator && say("time.alone", { operator: named(datedBy.operator) }),
      ...datedBy.witnesses.map((one) => say("proof.witnessed", { name: named(one.name), asOf: asOf(one.time) })),
      say("proof.scope"),
    ),
  );
  return element(
    "div",
    {},
    shown + redacted.length < count && hint(say("proof.notShown")),
    shown === 0 && scope,
    details(
      say("proof.title"),
      shown > 0 && scope,
      definitions([[code("SHA-256"), code(sha256)]]),
      saveLink(proof, `${baseName(path)}.proof`),
    ),
  );
}

/**
 * The summary has the colour of the most alarming line, and those lines come first.
 * @param {Judged[]} judged
 * @param {Child} reservation
 */
function summary(judged, reservation) {
  const objectedFirst = [...judged].sort((one, other) => other.objections.length - one.objections.length);
  const groups = Object.entries(TONES).map(([tone, { group }]) => ({
    group,
    members: objectedFirst.filter(({ headline }) => headline.tone === tone),
  }));
  const [worst, ...others] = groups.filter(({ members }) => members.length > 0);

  const share = { count: worst.members.length, total: judged.length, group: say(worst.group) };
  const title = say(others.length === 0 ? "summary.all" : "summary.some", share);
  const warned = judged.filter((one) => warnings(one).length > 0).length;
  const counts = others.map(({ group, members }) => say("summary.group", { count: members.length, group: say(group) }));
  if (warned > 0) counts.push(say("summary.group", { count: warned, group: say("group.warned") }));
  const advice = counts.length > 0 && span(...counts.flatMap((count, at) => [at > 0 && " \u00b7 ", count]));

  const notes = [objectionSummary(judged.map(({ objections }) => objections)), reservation, meaningNote()];
  const rows = longList(
    groups.flatMap(({ members }) => members),
    row,
  );
  return card(
    { tone: worst.members[0].headline.tone, title, advice, notes },
    element("div", { className: "rows" }, rows),
  );
}

/** @param {Judged} judged */
function warnings(judged) {
  const { path, picture, claims, objections, found } = judged;
  const isOtherSize = picture && claims[0]?.sha256 !== picture.sha256;
  const unseen = blindSpot(judged);
  const verdict = claims[0]?.verdict;
  const formerName = verdict && !isOtherSize && otherName(verdict, path);
  const isWithdrawn = claims.slice(1).some(({ verdict }) => verdict.pinned && verdict.failed === "withdrawn");
  const doubt = verdict && caveat(verdict);
  return [
    objections.length > 0 && say("verdict.disputed", { name: listOf([...objectors(objections).keys()]) }),
    formerName && say("warning.renamed", { file: formerName }),
    verdict && !isOtherSize && hasHiddenName(verdict) && say("file.renamedPrivately"),
    claims.length > 1 && say(isWithdrawn ? "warning.withdrawal" : "warning.receipts", { count: claims.length }),
    doubt && say(doubt),
    found && found.redacted.length > 0 && say("warning.gaps", { count: found.redacted.length }),
    verdict && found?.complete === false && say("warning.more"),
    unseen && say(unseen),
  ].filter(Boolean);
}

/** @param {Judged} judged */
function row(judged) {
  const { path, claims, headline, ruling } = judged;
  const verdict = claims[0] && signed(claims[0].verdict);
  const account = ruling && new AccountView(ruling);
  const captions = account && verdict?.plain ? account.briefCaptions() : [];
  const said = verdict && captions.length === 0 && ruling?.outcome !== "withdrawn" && gist(statementOf(verdict));
  const line = span(
    named(path),
    element("small", {}, copy(headline.title)),
    verdict &&
      !verdict.pinned &&
      element(
        "small",
        {},
        say("stranger.briefName", { name: nameIn(verdict.attestor) }),
        element("br"),
        code(verdict.fingerprint),
      ),
    said && element("small", {}, say("words.quoted", { words: prose(said) })),
    ...captions,
    ...(account?.briefReasons() ?? []),
    ...warnings(judged).map((warning) => element("small", { className: "warning" }, warning)),
  );

  const made = element("details", { className: `row ${headline.tone}` }, element("summary", {}, line));
  made.addEventListener("toggle", () => made.append(inFull(judged)), { once: true });
  return labelled(made, judged);
}
