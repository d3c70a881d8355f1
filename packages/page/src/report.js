// The results for any number of files: one verdict in full, or a summary with a line for each.

import { code, definitions, element, hint, isolated, localTime, longList, paragraph, saveLink, span } from "./dom.js";
import { asOf, card, details, explain, forReader, named, notice } from "./explain.js";
import { baseName } from "./files.js";
import { caveat, GROUPS, headlineFor, headlineOf, signed } from "./headline.js";
import { showPicture } from "./picture.js";
import { isKnown, nameIn } from "./signer.js";
import { gist, otherName, showStatement, statementOf } from "./statement.js";
import { count } from "./text.js";
import { council } from "./trust.js";

/** @import { Redacted, Valid } from "jurat" */
/** @import { Claim } from "../../js/src/claim.js" */
/** @import { List, Ruling } from "../../js/src/inquiry.js" */
/** @import { Headline, Result } from "./headline.js" */
/** @typedef {Result & { headline: Headline, claims: Claim[], found?: List }} Judged */

/**
 * @param {Result[]} results
 * @param {string[]} skipped Paths that were not checked.
 * @param {Headline["reservation"]} [reservation] It becomes a part of the first headline.
 */
export function report(results, skipped = [], reservation) {
  const judged = results.map(withHeadline);
  return element(
    "div",
    {},
    conflict(),
    judged.length === 1 && labelled(inFull(judged[0], reservation), judged[0]),
    judged.length > 1 && summary(judged, reservation),
    skipped.length > 0 &&
      details(`Not checked: ${count(skipped.length, "hidden or unneeded file")}`, longList(skipped, isolated)),
  );
}

/** The alarm about two histories of the council, if there are two. */
export function conflict() {
  if (!council.conflict) return null;
  const advice = "Former members may be forging the record. Rely on no verdict here, and tell the council.";
  return card({ tone: "bad", title: "The council has two histories", advice }, paragraph(council.conflict));
}

/** @param {Result} result @returns {Judged} */
const withHeadline = (result) => ({
  ...result,
  headline: headlineOf(result),
  claims: result.ruling?.claims ?? [],
  found: result.ruling?.list,
});

/** Scripts find a file's outcome by these attributes. @param {HTMLElement} shown @param {Result} result */
function labelled(shown, { path, ruling }) {
  Object.assign(shown.dataset, { path, outcome: ruling?.outcome ?? "unchecked" });
  return shown;
}

/** @param {Redacted} redacted */
const missing = ({ index, decision, reason, fingerprint }) =>
  notice(
    `A statement about this file${isKnown(fingerprint) ? ", by a key that this page knows," : ""} can't be read. `,
    decision === null && "Another node may have it. ",
    `Entry ${index} is `,
    isolated(reason),
  );

/** A further receipt is green only if the file is. @param {Claim} claim @param {Ruling} ruling */
function furtherHeadline(claim, { alone, outcome }) {
  const own = alone.get(claim) ?? "unchecked";
  return headlineFor(claim.verdict, own === "trusted" && outcome !== "trusted" ? "unchecked" : own);
}

/** Known signers come first, and then the newest statements. @param {Claim} one @param {Claim} other */
const byInterest = ({ verdict: one }, { verdict: other }) =>
  Number(other.pinned) - Number(one.pinned) || (other.index ?? 0) - (one.index ?? 0);

/**
 * The newest caption that the signer added, which may correct the deciding one.
 * @param {Claim} decisive
 * @param {Claim[]} further The newest first.
 * @param {Ruling} ruling
 */
function laterWords({ verdict }, further, { alone }) {
  const first = signed(verdict);
  const wordsOf = (/** @type {Valid} */ one) => statementOf(one).fields[0]?.value;
  const later = further
    .flatMap((claim) => (alone.get(claim) === "trusted" && signed(claim.verdict)) || [])
    .find((one) => one.fingerprint === first?.fingerprint && one.index > first.index && wordsOf(one));
  if (!first || !later || wordsOf(later) === wordsOf(first)) return null;
  const date = later.no_later_than && span(", on record by ", localTime(later.no_later_than));
  return showStatement(statementOf(later), span("Added later", date));
}

/** @param {Judged} judged @param {Headline["reservation"]} [reservation] */
function inFull({ path, picture, claims, headline, found, ruling, note }, reservation) {
  const top = { ...headline, reservation };
  const first = ruling?.decisive
    ? explain(ruling.decisive, top, path, found?.reason)
    : card(top, paragraph(named(path)), /\.zip$/i.test(path) && hint("To check the files inside, unpack it first."));
  // The reservation about a single file already reports a failed look-up.
  const isReported = reservation && !found?.checked;
  const gaps = found?.redacted.map(missing) ?? [];
  first.lastElementChild?.append(
    element("div", {}, ...gaps, note && notice(note), found && !isReported && coverage(found, claims, path)),
  );
  if (picture) showPicture(first, picture, headline.tone);
  if (!ruling?.decisive || claims.length === 1) return first;

  const further = claims.slice(1).sort(byInterest);
  const later = headline.tone === "good" && !path.endsWith("/") && laterWords(ruling.decisive, further, ruling);
  if (later) first.lastElementChild?.prepend(later);
  return element(
    "div",
    {},
    first,
    element(
      "section",
      { className: "further" },
      element("h3", {}, `This file has ${count(further.length, "more receipt")}. The one above decides.`),
      ...further.map((claim) => explain(claim, furtherHeadline(claim, ruling), path, found?.reason)),
    ),
  );
}

/** Says why a look-up failed. */
export const logFailure = (reason = "") =>
  reason.startsWith("the log can't be reached")
    ? span("The page got no usable answer: ", forReader(reason), ".")
    : span("The log's answer can't be checked: ", isolated(reason), ".");

/** Says how much of the log's answer is proven. @param {List} found @param {Claim[]} claims @param {string} path */
function coverage({ checked, reason, proof, complete, entries, redacted, as_of: time, sha256 }, claims, path) {
  if (!checked) return notice(logFailure(reason));
  if (proof === null) return hint("A published log can't prove that it has nothing else about a file. A node can.");

  const proven = `The log has ${count(entries ?? 0, "statement")} about this file`;
  const shown = claims.filter(({ verdict }) => signed(verdict) && !verdict.manifest).length;
  if (!complete) return notice(`${proven}, but only ${shown} could be shown. Use jurat find for the rest.`);

  const scope = hint(
    `${proven}, proven `,
    asOf(time),
    ". This covers only files attested by their own digest, not files inside manifests (folders, private attestations).",
  );
  return element(
    "div",
    {},
    shown + redacted.length < (entries ?? 0) && hint("Further statements by unknown keys, and copies, are not shown."),
    shown === 0 && scope,
    details(
      "The log's proof",
      shown > 0 && scope,
      definitions([["SHA-256", code(sha256)]]),
      saveLink(proof, `${baseName(path)}.proof`),
    ),
  );
}

/**
 * The summary has the colour of the most alarming line, and those lines come first.
 * @param {Judged[]} judged
 * @param {Headline["reservation"]} reservation
 */
function summary(judged, reservation) {
  const groups = Object.entries(GROUPS).map(([tone, words]) => ({
    words,
    members: judged.filter(({ headline }) => headline.tone === tone),
  }));
  const [worst, ...others] = groups.filter(({ members }) => members.length > 0);

  const share = others.length === 0 ? "All" : `${worst.members.length} of`;
  const title = `${share} ${judged.length} files ${worst.words}`;
  const warned = judged.filter((one) => warnings(one).length > 0).length;
  const counts = others.map(({ words, members }) => `${members.length} ${words}`);
  if (warned > 0) counts.push(`${warned} with a warning`);

  const rows = longList(
    groups.flatMap(({ members }) => members),
    row,
  );
  return card(
    { tone: worst.members[0].headline.tone, title, advice: counts.join(" \u00b7 "), reservation },
    element("div", { className: "rows" }, rows),
  );
}

/** @param {Judged} judged */
function warnings({ path, claims, found }) {
  const verdict = claims[0]?.verdict;
  const formerName = verdict && otherName(verdict, path);
  const isWithdrawn = claims.slice(1).some(({ verdict }) => verdict.pinned && verdict.failed === "withdrawn");
  return [
    formerName && span("Signed under another name: ", isolated(formerName)),
    claims.length > 1 && `It has ${claims.length} receipts${isWithdrawn ? ", and a withdrawal" : ""}`,
    verdict && caveat(verdict),
    found && found.redacted.length > 0 && `${count(found.redacted.length, "statement")} erased or withheld`,
    verdict && found && !found.complete && "The log may have more about it",
  ].filter(Boolean);
}

/** @param {Judged} judged */
function row(judged) {
  const { path, claims, headline } = judged;
  const verdict = claims[0] && signed(claims[0].verdict);
  const said = verdict && gist(statementOf(verdict));
  const line = span(
    named(path),
    element("small", {}, headline.title),
    verdict &&
      !verdict.pinned &&
      element(
        "small",
        {},
        "It calls itself ",
        isolated(nameIn(verdict.attestor)),
        element("br"),
        code(verdict.fingerprint),
      ),
    said && element("small", {}, "\u201c", isolated(said), "\u201d"),
    ...warnings(judged).map((warning) => element("small", { className: "warning" }, warning)),
  );

  const made = element("details", { className: `row ${headline.tone}` }, element("summary", {}, line));
  made.addEventListener("toggle", () => made.append(inFull(judged)), { once: true });
  return labelled(made, judged);
}
