// The results for any number of files: one verdict in full, or a summary with a line for each.

import { code, definitions, element, hint, isolated, longList, paragraph, saveLink, span } from "./dom.js";
import { asOf, card, details, explain, named, notice } from "./explain.js";
import { baseName } from "./files.js";
import { caveat, outcomeOf, ranked, signed, TONES, unchecked } from "./outcome.js";
import { isKnown, nameIn } from "./signer.js";
import { gist, otherName, statementOf } from "./statement.js";
import { count } from "./text.js";
import { council } from "./trust.js";

/** @import { Found, Redacted } from "jurat" */
/** @import { Claim, Outcome, Result, Tone } from "./outcome.js" */
/** @typedef {Result & { outcome: Outcome }} Judged */

const ORDER = /** @type {Tone[]} */ (Object.keys(TONES));

/** @param {Result[]} results @param {string[]} skipped Paths that were not checked. */
export function report(results, skipped = []) {
  const judged = results.map(judge);
  return element(
    "div",
    {},
    conflict(),
    judged.length === 1 && inFull(judged[0]),
    judged.length > 1 && summary(judged),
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
function judge(result) {
  const { found } = result;
  const isPartial = found && (!found.checked || (found.proof !== null && !found.complete));
  const claims = ranked(
    result.claims.map((claim) => ({
      ...claim,
      isPartial: claim.isPartial || isPartial || mayBeCorrected(claim, found),
    })),
  );
  return { ...result, claims, outcome: claims.length > 0 ? outcomeOf(claims[0]) : withoutClaim(result) };
}

/** A withheld statement can be anybody's, but a stranger's erased one corrects nothing. @param {Claim} claim @param {Found} [found] */
const mayBeCorrected = ({ verdict }, found) =>
  found?.redacted.some(
    ({ index, decision, fingerprint }) => decision === null || (index > (verdict.index ?? 0) && isKnown(fingerprint)),
  );

/** @param {Redacted} redacted */
const missing = ({ index, decision, reason, fingerprint }) =>
  notice(
    `A statement about this file${isKnown(fingerprint) ? ", by a key that this page knows," : ""} can't be read. `,
    decision === null && "Another node may have it. ",
    `Entry ${index} is `,
    isolated(reason),
  );

/** @param {Result} result */
function withoutClaim({ instead, found }) {
  if (instead) return instead;
  if (!found) return unchecked("No receipt for this file", "Add its receipt, whose name ends with .jurat.");
  if (found.redacted.length > 0) {
    const fate = found.redacted.some(({ decision }) => decision === null) ? "is withheld" : "was erased";
    return unchecked(`Not confirmed: a statement ${fate}`, "It may have confirmed this file, or disputed it.");
  }
  if (found.absent)
    return unchecked("This log has nothing about this file", "An edited or resized copy is another file.");
  return unchecked(
    "Can't tell whether this file was attested",
    "The log gave no receipt, and no proof that it has none.",
  );
}

/** @param {Judged} judged */
function inFull({ path, claims, outcome, found }) {
  const scope = found && coverage(found, path);
  const gaps = found?.redacted.map(missing) ?? [];
  if (claims.length === 0) {
    const isArchive = /\.zip$/i.test(path);
    return card(
      outcome,
      paragraph(named(path)),
      ...gaps,
      isArchive && hint("To check the files inside, unpack it first."),
      scope,
    );
  }
  return element(
    "div",
    {},
    claims.length > 1 && notice(`This file has ${claims.length} receipts. Read all of them.`),
    ...gaps,
    ...claims.map((claim) => explain(claim, path)),
    scope,
  );
}

/** Says how much of the log's answer is proven. @param {Found} found @param {string} path */
function coverage({ checked, reason = "", proof, complete, entries, attestations, as_of: time, sha256 }, path) {
  if (!checked) return notice("The log's answer can't be checked: ", isolated(reason), ".");
  if (proof === null) return hint("A published log can't prove that it has nothing else about a file. A node can.");

  const proven = `The log has ${count(entries ?? 0, "statement")} about this file`;
  const shown = attestations.filter(({ verdict }) => signed(verdict)).length;
  if (!complete) return notice(`${proven}, but only ${shown} could be shown. Use jurat find for the rest.`);
  return element(
    "div",
    {},
    hint(
      `${proven}, proven `,
      asOf(time),
      ". This covers only files attested by their own digest, not files inside manifests (folders, private attestations).",
    ),
    details("Proof", definitions([["SHA-256", code(sha256)]]), saveLink(proof, `${baseName(path)}.proof`)),
  );
}

/** The summary has the colour of the most alarming line, and those lines come first. @param {Judged[]} judged */
function summary(judged) {
  const groups = ORDER.map((tone) => ({ tone, members: judged.filter(({ outcome }) => outcome.tone === tone) }));
  const [worst, ...others] = groups.filter(({ members }) => members.length > 0);

  const share = others.length === 0 ? "All" : `${worst.members.length} of`;
  const title = `${share} ${judged.length} files ${TONES[worst.tone]}`;
  const warned = judged.filter((one) => warnings(one).length > 0).length;
  const counts = others.map(({ tone, members }) => `${members.length} ${TONES[tone]}`);
  if (warned > 0) counts.push(`${warned} with a warning`);

  const rows = longList(
    groups.flatMap(({ members }) => members),
    row,
  );
  return card(
    { tone: worst.tone, title, advice: counts.join(" \u00b7 ") },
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
  const { path, claims, outcome } = judged;
  const verdict = claims[0] && signed(claims[0].verdict);
  const said = verdict && gist(statementOf(verdict));
  const line = span(
    named(path),
    element("small", {}, outcome.title),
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

  const made = element("details", { className: `row ${outcome.tone}` }, element("summary", {}, line));
  made.addEventListener("toggle", () => made.append(inFull(judged)), { once: true });
  return made;
}
