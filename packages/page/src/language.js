// The reader's language. Every text that a reader sees outside "Details" comes from a table in `texts`.

import { settings } from "./settings.js";
import { directionOf, printable } from "./text.js";

/** @typedef {keyof typeof import("./texts/en.json")["texts"]} Key */
/** @typedef {Record<string, Node | string | number | null | undefined>} Values `count` also chooses the plural form. */
/**
 * @typedef {object} Table
 * @property {string} language A tag such as `es` or `pt-BR`.
 * @property {string | null} [name] The language's name for itself.
 * @property {string | null} [direction] `ltr` or `rtl`.
 * @property {Partial<Record<Key, string | Record<string, string>>>} texts
 */

/** English comes first. @type {Table[]} */
const builtIn = JSON.parse(document.getElementById("texts")?.textContent ?? "");
const tables = [...(settings.tables ?? []), ...builtIn];

/** Whether two tags differ at most in their script or region. @param {string} one @param {string} other */
const areRelated = (one, other) => one.toLowerCase().split("-")[0] === other.toLowerCase().split("-")[0];

/** @param {string} tag */
const tableFor = (tag) =>
  tables.find(({ language }) => language.toLowerCase() === tag.toLowerCase()) ??
  tables.find(({ language }) => areRelated(language, tag));

let chosen = builtIn[0];
/** A maker's table may have only some texts. The others come from the same language if possible. */
let related = [chosen];
export let locale = chosen.language;

/** Chooses the language for all later texts. @param {string | null} wish */
export function chooseLanguage(wish) {
  const wishes = [wish, settings.language, ...navigator.languages];
  chosen = wishes.map((tag) => tableFor(tag ?? "")).find(Boolean) ?? tableFor("en") ?? builtIn[0];
  related = [chosen, ...tables.filter(({ language }) => areRelated(language, chosen.language))];
  // Dates and numbers follow the reader's region, if the reader has one for this language.
  locale = navigator.languages.find((tag) => areRelated(tag, chosen.language)) ?? chosen.language;
}
chooseLanguage(new URLSearchParams(location.search).get("lang"));

/**
 * Returns a text with its placeholders filled. A string is someone else's text, so it can't reorder the words around it.
 * @param {Key} key
 * @param {Values} values
 */
export function say(key, values = {}) {
  const { language, direction, texts } = related.find(({ texts }) => key in texts) ?? builtIn[0];
  const text = texts[key] ?? key;
  const form =
    typeof text === "string" ? text : (text[new Intl.PluralRules(language).select(Number(values.count))] ?? text.other);

  const said = document.createElement("span");
  if (!areRelated(language, chosen.language)) Object.assign(said, { lang: language, dir: direction });
  said.append(...form.split(/{(\w+)}/).map((part, at) => (at % 2 === 0 ? part : shown(values[part]))));
  return said;
}

/** @param {Values[string]} value */
function shown(value) {
  if (value instanceof Node) return value.cloneNode(true);
  if (typeof value === "number") return value.toLocaleString(locale);
  return Object.assign(document.createElement("bdi"), { textContent: printable(value ?? "") });
}

/** Joins names as the language does: "a, b and c". @param {(Node | string)[]} names */
export function listOf(names) {
  const list = document.createElement("span");
  for (const [at, name] of names.entries()) {
    if (at > 0) list.append(say(at === names.length - 1 ? "list.and" : "list.comma"));
    list.append(shown(name));
  }
  return list;
}

/** An error whose message is in the reader's language. */
export class ReaderError extends Error {
  /** @param {Key} key @param {Values} [values] */
  constructor(key, values) {
    const said = say(key, values);
    super(said.textContent ?? "");
    this.said = said;
  }
}

/** Fills the elements that name their text in `data-text`, and sets the direction of the page. */
export function translatePage() {
  document.documentElement.lang = chosen.language;
  document.documentElement.dir = related.find(({ direction }) => direction)?.direction ?? directionOf(chosen.language);
  for (const place of document.querySelectorAll("[data-text]")) {
    place.querySelector(":scope > span")?.remove();
    place.append(say(/** @type {Key} */ (place.getAttribute("data-text"))));
  }
}

/** Returns a link to this page in each of the other languages. @param {(link: URL) => void} follow */
export function languageLinks(follow) {
  const tags = new Set([...builtIn, ...tables].map(({ language }) => language));
  tags.delete(chosen.language);
  return Array.from(tags, (lang) => {
    const link = new URL(location.href);
    link.searchParams.set("lang", lang);
    const textContent = tables.find(({ language, name }) => language === lang && name)?.name ?? lang;
    /** @param {Event} event */
    function onclick(event) {
      event.preventDefault();
      follow(link);
    }
    return Object.assign(document.createElement("a"), { href: link.href, lang, dir: "auto", textContent, onclick });
  });
}
