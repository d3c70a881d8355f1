// Making elements without markup: whatever a file or a node says stays text.

import { locale, ReaderError, say } from "./language.js";
import { printable, readable } from "./text.js";

/** @typedef {Node | string | null | undefined | false} Child */

/**
 * An element with properties and children. Strings become `printable` text, and empty children are left out.
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Partial<HTMLElementTagNameMap[Name]>} properties
 * @param {Child[]} children
 * @returns {HTMLElementTagNameMap[Name]}
 */
export function element(name, properties = {}, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  for (const child of children) if (child) made.append(typeof child === "string" ? printable(child) : child);
  return made;
}

/** @param {Child[]} children */
export const span = (...children) => element("span", {}, ...children);

/** @param {Child[]} children */
export const paragraph = (...children) => element("p", {}, ...children);

/** @param {Child[]} children */
export const hint = (...children) => element("p", { className: "hint" }, ...children);

/** Someone else's text. Its writing direction can't reorder the words around it. @param {string} text */
export const isolated = (text) => element("bdi", {}, text);

/** Someone else's sentence, which keeps its direction marks and joiners. @param {string} text */
export const prose = (text) => element("bdi", { textContent: readable(text) });

/** Someone else's text, with its line breaks. @param {string} text */
export const lines = (text, shown = readable) =>
  element("span", { className: "lines", dir: "auto", textContent: text.split(/\r?\n/).map(shown).join("\n") });

/** Joins whole sentences. Other languages can't build one from parts as English does. @param {Child[]} children */
export const sentences = (...children) =>
  span(...children.filter(Boolean).flatMap((child, at) => [at > 0 && " ", child]));

/** A node can be in only one place. @param {Child} child */
export const copy = (child) => (child instanceof Node ? child.cloneNode(true) : child);

/** @param {Child} title @param {Child[]} children */
export const details = (title, ...children) =>
  element("details", { className: "more" }, element("summary", {}, title), ...children);

/** "Details", the only part that stays in English: it has the words of the program and the manual. @param {Child[]} children */
export const technical = (...children) =>
  details(say("details"), element("div", { className: "technical", lang: "en", dir: "ltr" }, ...children));

/** @param {string} text */
export const code = (text) => element("code", { dir: "ltr" }, text);

/** @param {string} text @param {() => void} onclick */
export const button = (text, onclick) => element("button", { type: "button", onclick }, text);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** Says what went wrong. The package's and the browser's own messages are in English. @param {unknown} error */
export const explanationOf = (error) =>
  error instanceof ReaderError ? paragraph(error.said) : technical(paragraph(messageOf(error)));

/** @param {unknown} error */
export const problem = (error) => element("p", { className: "notice unsure" }, messageOf(error));

/** A list of terms and their values, without the terms that have none. @param {[Child, Child][]} rows */
export const definitions = (rows) =>
  element(
    "dl",
    {},
    ...rows.flatMap(([term, value]) => (value ? [element("dt", {}, term), element("dd", {}, value)] : [])),
  );

/** A link that saves a file. @param {BlobPart} content @param {string} download @param {Child} text */
export function saveLink(content, download, text = say("button.save", { file: download })) {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  return element("a", { className: "button", href, download: printable(download) }, text);
}

/** A link that saves a receipt under its file's name. @param {string} receipt @param {string} name */
export const receiptLink = (receipt, name) => saveLink(receipt, `${name.split(/[\\/]/).pop()}.jurat`);

/**
 * A list that shows its items in portions, and says how many are left.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Child} show
 */
export function longList(items, show, portion = 200) {
  const list = element("ul");
  const more = button("", extend);
  function extend() {
    const shown = list.childElementCount;
    list.append(...items.slice(shown, shown + portion).map((item) => element("li", {}, show(item))));
    more.replaceChildren(say("button.more", { shown: list.childElementCount, total: items.length }));
    more.hidden = list.childElementCount === items.length;
  }
  extend();
  return element("div", {}, list, !more.hidden && more);
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** Fills a place and scrolls it into view. @param {HTMLElement} place @param {Node[]} children */
export function reveal(place, ...children) {
  place.replaceChildren(...children);
  place.hidden = false;
  const { top, bottom } = place.getBoundingClientRect();
  if (top < 0 || bottom > innerHeight) place.scrollIntoView();
}

/** @type {Intl.DateTimeFormatOptions} */
const TIME_FORMAT = {
  year: "numeric",
  month: "short",
  day: "numeric",
  hour: "numeric",
  minute: "2-digit",
  timeZoneName: "short",
};

/** A date and time in the page's language and the reader's time zone, with the zone's name. @param {string} rfc3339 */
export function localTime(rfc3339) {
  const date = new Date(rfc3339);
  const isDate = !Number.isNaN(date.getTime());
  if (!isDate) return rfc3339;
  // Some languages write dates with marks of direction.
  const textContent = date.toLocaleString(locale, TIME_FORMAT);
  return element("time", { dateTime: rfc3339, title: rfc3339, dir: "auto", textContent });
}

/** @type {WeakMap<HTMLElement, string>} */
const filled = new WeakMap();

/**
 * Fills a place only if its value has changed, so that a reader keeps the focus and doesn't hear it again.
 * @template T
 * @param {HTMLElement} place
 * @param {T} value
 * @param {(value: T) => Node[]} make
 */
export function fill(place, value, make) {
  const shown = JSON.stringify(value);
  if (filled.get(place) === shown) return;
  filled.set(place, shown);
  place.replaceChildren(...make(value));
}
