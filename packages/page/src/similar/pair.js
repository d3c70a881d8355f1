// The reader's picture beside the signed one, with marks and shading, and the same in words.

import { element, hint, paragraph, sentences } from "../dom.js";
import { listOf, locale, say } from "../language.js";
import { sizeOf } from "./ranking.js";

/** @import { Key } from "../language.js" */
/** @import { Area } from "../photo/area.js" */
/** @import { Comparison } from "../photo/comparison.js" */

/** An edge of this share of the copy, or a wider one, can hold an edit. */
const NOTABLE_EDGE = 0.02;

/** The ninths of a picture, row by row. @type {Key[][]} */
const PLACES = [
  ["place.topLeft", "place.top", "place.topRight"],
  ["place.left", "place.centre", "place.right"],
  ["place.bottomLeft", "place.bottom", "place.bottomRight"],
];

/** Puts an element over a part of a picture. @param {HTMLElement} box @param {Area} area */
export function cover(box, { left, top, right, bottom }) {
  box.style.inset = [top, 1 - right, 1 - bottom, left].map((share) => `${100 * share}%`).join(" ");
  return box;
}

/** @param {string} className @param {Area[]} areas */
const boxes = (className, areas) => areas.map((area) => cover(element("span", { className }), area));

/** A picture that other elements can cover. @param {HTMLCanvasElement} preview @param {Key} name @param {Node[]} covers */
export function plate(preview, name, ...covers) {
  const { width, height } = preview;
  const canvas = element("canvas", { width, height });
  canvas.getContext("2d")?.drawImage(preview, 0, 0);
  canvas.setAttribute("role", "img");
  canvas.setAttribute("aria-label", say(name).textContent ?? "");

  const made = element("div", { className: "plate" }, canvas, ...covers);
  made.style.setProperty("--ratio", String(width / height));
  return made;
}

/** @param {Key} name @param {HTMLCanvasElement} preview @param {Node[]} covers */
const side = (name, preview, covers) =>
  element("div", {}, element("h4", {}, say(name)), plate(preview, name, ...covers));

/** @param {HTMLCanvasElement} copy @param {HTMLCanvasElement} signed @param {Comparison} comparison @param {boolean} isDisputed */
export function showPair(copy, signed, comparison, isDisputed) {
  const { marks, cutOff, notCompared, shared } = comparison;
  const unmarked = 1 - sizeOf(shared.copy) > NOTABLE_EDGE ? "compare.noMarksInPart" : "compare.noMarks";
  const inCopy = marks.map((mark) => mark.copy);
  const inSigned = marks.map((mark) => mark.signed);
  const pair = element(
    "div",
    { className: "pair" },
    side("compare.copy", copy, [...boxes("not-compared", notCompared), ...boxes("differs", inCopy)]),
    side(isDisputed ? "compare.disputed" : "compare.signed", signed, [
      ...boxes("cut-off", cutOff),
      ...boxes("differs", inSigned),
    ]),
  );

  const toggle = element("input", { type: "checkbox", checked: true });
  toggle.addEventListener("change", () => pair.classList.toggle("bare", !toggle.checked));
  const hasCovers = marks.length + cutOff.length + notCompared.length > 0;
  return element(
    "div",
    { className: "comparison" },
    pair,
    legend(comparison, isDisputed ? "compare.cutOffDisputed" : "compare.cutOff"),
    wholeChanges(comparison),
    marks.length === 0 && hint(say(unmarked)),
    hasCovers && element("label", { className: "toggle" }, toggle, say("compare.show")),
  );
}

/** The legend is also the text for readers who can't see the pictures. @param {Comparison} comparison @param {Key} lack */
function legend({ marks, cutOff, notCompared, shared }, lack) {
  /** @param {string} className @param {Node} text */
  const line = (className, text) => element("li", {}, element("span", { className }), text);
  const places = [...new Set(marks.map(({ copy }) => placeOf(copy)))].map((place) => say(place));
  return element(
    "ul",
    { className: "legend" },
    marks.length > 0 && line("differs", say("compare.differs", { places: listOf(places) })),
    cutOff.length > 0 && line("cut-off", say(lack, { share: outside(shared.signed) })),
    notCompared.length > 0 && line("not-compared", say("compare.outside", { share: outside(shared.copy) })),
  );
}

/** @param {Area} area */
function placeOf({ left, top, right, bottom }) {
  const third = (/** @type {number} */ share) => Math.max(0, Math.min(2, Math.floor(3 * share)));
  return PLACES[third((top + bottom) / 2)][third((left + right) / 2)];
}

/** The share of a picture that lies outside an area. Some languages write it with marks of direction. @param {Area} area */
function outside(area) {
  const share = Math.max(0.01, 1 - sizeOf(area));
  return element("bdi", { textContent: share.toLocaleString(locale, { style: "percent" }) });
}

/** @param {Comparison} comparison */
function wholeChanges({ mirrored, quarterTurns, recoloured }) {
  const changes = sentences(
    mirrored && say("compare.mirrored"),
    quarterTurns !== 0 && say("compare.turned"),
    recoloured && say("compare.recoloured"),
  );
  return changes.hasChildNodes() && paragraph(changes);
}
