// The building blocks of the explorer's views.

import { element, hint, messageOf, span } from "../dom.js";
import { asOf } from "../explain.js";
import { Pending } from "./cache.js";

/** @import { Child } from "../dom.js" */
/** @import { Tone } from "../headline.js" */

/** Builds a sentence from text and elements. @param {TemplateStringsArray} texts @param {(Child | number)[]} values */
export const words = (texts, ...values) =>
  span(
    ...texts.flatMap((text, at) => [text, values[at]]).map((part) => (typeof part === "number" ? String(part) : part)),
  );

/** @param {Child[]} items */
export const joined = (items, separator = ", ") =>
  span(...items.filter(Boolean).flatMap((item, at) => [at > 0 && separator, item]));

/** @param {Child[]} items */
export const dotted = (...items) => joined(items, " \u00b7 ");

/** Lists the first few items, and counts the others. @template T @param {T[]} items @param {(item: T) => Child} show */
export const few = (items, show, limit = 3) =>
  span(
    joined(items.slice(0, limit).map((item) => show(item))),
    items.length > limit && ` and ${items.length - limit} more`,
  );

/** @param {string} className @param {Child[]} children */
export const box = (className, ...children) => element("div", { className }, ...children);

/** A label that is reserved for the results of the browser's own checks. @param {Tone | "plain" | "erased"} tone @param {Child} text */
export const mark = (tone, text) => element("strong", { className: `mark ${tone}` }, text);

/** An outlined label for something that the node reports. @param {string} text @param {"" | "lively" | "grave"} [stress] */
export const tag = (text, stress = "") => element("span", { className: `tag ${stress}` }, text);

export const reported = (text = "Reported by this node") => element("span", { className: "source" }, text);
export const verified = (text = "Proof checked in your browser") =>
  element("span", { className: "source proven" }, text);

/** A node can replay a proof from before a theft or a suspension, so a standing needs its date. @param {string | null} time */
export const provenAt = (time) => hint(words`Proven ${asOf(time)}`);

/** @param {string} kind @param {Child} title @param {Child[]} rest */
export const heading = (kind, title, ...rest) =>
  box("heading", kind && element("p", { className: "kind" }, kind), element("h1", {}, title), ...rest);

/** Draws content, or says why it is missing. @param {() => Child[]} draw */
export function attempt(draw, failure = "This can't be shown") {
  try {
    return draw();
  } catch (error) {
    if (error instanceof Pending) return [element("p", { className: "hint loading" }, "Loading\u2026")];
    return [element("p", { className: "notice" }, `${failure}: ${messageOf(error)}`)];
  }
}

/** @param {string} title @param {Child} source @param {Child[]} children */
export const panel = (title, source, ...children) =>
  element("section", { className: "panel" }, element("header", {}, element("h2", {}, title), source), ...children);

/** A panel of the node's word, which is left out if it has no content. @param {string} title @param {() => Child[]} draw */
export function reportedPanel(title, draw) {
  const children = attempt(draw);
  return children.some(Boolean) && panel(title, reported(), ...children);
}

/** A panel that calls itself verified only if the checks in `draw` have passed. @param {string} title @param {() => Child[]} draw */
export function verifiedPanel(title, draw) {
  let hasPassed = false;
  const children = attempt(() => {
    const drawn = draw();
    hasPassed = true;
    return drawn;
  }, "Not proven");
  return panel(title, hasPassed && verified(), ...children);
}

/** @param {Child[]} main @param {Child[]} side */
export const columns = (main, side) => box("columns", box("", ...main), box("", ...side));

/** @param {string} name @param {string[]} titles @param {Child[][]} rows The first cell names its row. */
export function table(name, titles, rows) {
  if (rows.length === 0) return null;
  const head = element("tr", {}, ...titles.map((title) => element("th", { scope: "col" }, title)));
  const body = rows.map(([first, ...cells]) =>
    element("tr", {}, element("th", { scope: "row" }, first), ...cells.map((cell) => element("td", {}, cell))),
  );
  const whole = element("table", {}, element("thead", {}, head), element("tbody", {}, ...body));
  return element("div", { className: "scroll", tabIndex: 0, role: "group", ariaLabel: name }, whole);
}

/** @param {string} name @param {Record<string, string | number>} attributes @param {(Node | string)[]} children */
export function svg(name, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [attribute, value] of Object.entries(attributes)) made.setAttribute(attribute, String(value));
  made.append(...children);
  return made;
}

/** @param {number} basisPoints */
export const percent = (basisPoints) => `${Math.round(basisPoints / 100)}%`;

/** @param {number} number */
export const entryCount = (number) => `${number.toLocaleString()} ${number === 1 ? "entry" : "entries"}`;

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {number | bigint} bytes */
export function byteSize(bytes) {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Number(bytes) || 1) / 10));
  return `${(Number(bytes) / 1024 ** power).toLocaleString("en", { maximumFractionDigits: 1 })} ${units[power]}`;
}
