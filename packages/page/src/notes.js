// The notes at the foot of a headline: who objects to the file, and what the verdict means.

import { element, paragraph, prose, sentences } from "./dom.js";
import { stressed } from "./explain.js";
import { signed, TONES } from "./headline.js";
import { listOf, say } from "./language.js";
import { federationName, signerOf } from "./signer.js";
import { brief, statementOf } from "./statement.js";
import { council } from "./trust.js";

/** @import { Claim } from "../../js/src/claim.js" */
/** @import { Child } from "./dom.js" */
/** @import { Result, Tone } from "./headline.js" */
/** @import { Key } from "./language.js" */

/** The picture has to stay on a phone's first screen. All findings are shown whole further down. */
const QUOTED_OBJECTORS = 2;
const QUOTED_CHARACTERS = 140;

/** Returns the newest objection of each known signer or federation, by its name. @param {Claim[]} objections */
export function objectors(objections) {
  /** @type {Map<string | HTMLElement, Claim>} */
  const newest = new Map();
  for (const claim of objections) {
    const federation = claim.verdict.attestor_key?.federation;
    const sound = signed(claim.verdict);
    if (sound?.pinned) newest.set(signerOf(sound).name, claim);
    else if (federation) newest.set(federationName(federation), claim);
  }
  return newest;
}

/** @param {Child[]} children */
const alert = (...children) => element("div", { className: "objection" }, ...children);

/** @param {Claim[]} objections The oldest first. */
export function objectionNote(objections) {
  const all = [...objectors(objections)];
  if (all.length === 0) return null;

  const quotes = all.slice(0, QUOTED_OBJECTORS).map(([name, { verdict }]) => {
    const sound = signed(verdict);
    const finding = sound && statementOf(sound).fields.find(({ name }) => name === "finding");
    const title = element("strong", {}, say("verdict.disputed", { name }));
    return paragraph(title, finding && prose(brief(finding.value, QUOTED_CHARACTERS)));
  });
  const others = all.slice(QUOTED_OBJECTORS).map(([name]) => name);
  return alert(...quotes, others.length > 0 && paragraph(say("objection.others", { names: listOf(others) })));
}

/** The note above a list of files. @param {Claim[][]} lists The objections to each file. */
export function objectionSummary(lists) {
  const count = lists.filter((objections) => objections.length > 0).length;
  const names = listOf([...objectors(lists.flat()).keys()]);
  return count > 0 && alert(element("strong", {}, say("objection.files", { count, names })));
}

/** Says why a trusted file may have findings that the page doesn't show. @param {Result} result @returns {Key | null} */
export function blindSpot({ ruling, mayLackObjections }) {
  if (ruling?.outcome !== "trusted" || !ruling.isAsked) return null;
  if (ruling.notAsked.includes("findings")) return "objection.notAsked";
  return mayLackObjections ? "objection.unproven" : null;
}

/** @param {Child[]} children */
export const reservationNote = (...children) => element("div", { className: "reservation" }, ...children);

/** Says who keeps the log, and how many of them a forger would need. */
export function keepers() {
  const { witnesses = [], fewest = 0 } = council.anchor ?? {};
  if (witnesses.length === 0) return null;
  const names = element("strong", {}, listOf(witnesses));
  const safety = fewest > 1 ? say("keepers.quorum", { count: fewest }) : say("keepers.alone");
  return sentences(say("keepers.names", { names }), safety);
}

/** @param {Tone} [tone] A list of files has no single meaning. @param {boolean} [hasObjections] */
export function meaningNote(tone, hasObjections) {
  const parts = [
    tone && say(TONES[tone].meaning),
    hasObjections && say("meaning.objection"),
    stressed("meaning.limit"),
    keepers(),
  ];
  return element(
    "details",
    { className: "meaning" },
    element("summary", {}, say("meaning.title")),
    ...parts.map((part) => part && paragraph(part)),
  );
}
