// What a signer said about a file.

import { children, textOf } from "../../js/src/json.js";
import { PLAIN_TYPE } from "../../js/src/nature.js";
import { code, element, hint, isolated, lines } from "./dom.js";
import { baseName } from "./files.js";

/** @import { Valid, Verdict } from "jurat" */
/** @typedef {ReturnType<typeof statementOf>} Statement */

const BRIEF_CHARACTERS = 60;
const FOLDED_CHARACTERS = 600;
/** A statement's title already says what these fields are. */
const TITLED_FIELDS = ["caption", "finding"];

/** @param {Verdict} verdict */
export const signedName = ({ manifest, subject_name: name }) => (manifest ? manifest.name : name);

/** The name that a file was signed under, unless it still has it. @param {Verdict} verdict @param {string} path */
export function otherName(verdict, path) {
  const name = signedName(verdict);
  return name && !path.endsWith("/") && baseName(name).normalize() !== baseName(path).normalize() ? name : null;
}

/** @param {Valid} verdict */
export function statementOf({
  attestor,
  manifest,
  plain: isPlain,
  predicate_type: loggedType,
  predicate_text: loggedText,
}) {
  const type = manifest?.predicate_type ?? loggedType;
  const text = manifest ? textOf(manifest.predicate) || null : loggedText;

  // The signed text is split instead of parsed, which would round numbers and drop repeated names.
  const parts = children(text ?? "{}").map((part) => (part.startsWith('"') ? String(JSON.parse(part)) : part));
  const fields = parts
    .flatMap((name, at) => (at % 2 === 0 ? [{ name, value: parts[at + 1] }] : []))
    .filter(({ name, value }) => name !== "attestor" || value !== attestor);

  const isOmitted = manifest !== undefined && text === null;
  const isBrief = fields.length === 1 && fields[0].value.length <= BRIEF_CHARACTERS;
  return { type, fields, isBrief, isPlain, isOmitted };
}

/** @param {string} text @param {number} length */
const shortened = (text, length) =>
  text.length > length ? `${text.slice(0, length).replace(/\p{Cs}$/u, "")}\u2026` : text;

/** The beginning of a statement, for a list. @param {Statement} statement */
export function gist({ type, fields, isPlain }) {
  const said = fields.map(({ name, value }) => (isPlain ? value : `${name}: ${value}`)).join(", ");
  return shortened((said || (isPlain ? "" : type)).replace(/\r?\n/g, " "), BRIEF_CHARACTERS);
}

/** @param {Statement} statement @param {string | HTMLElement} title */
export function showStatement({ type, fields, isBrief, isPlain, isOmitted }, title) {
  if (isPlain && fields.length === 0) return null;

  const list = element("dl");
  const className = isBrief ? "brief" : "";
  for (const { name, value } of fields) {
    const hidden = fields.length === 1 && TITLED_FIELDS.includes(name);
    list.append(element("dt", { hidden }, isolated(name)), element("dd", { className }, folded(value)));
  }
  return element(
    "figure",
    { className: "statement" },
    element("figcaption", {}, title),
    list,
    isOmitted && hint("The statement is empty, or too large to show. Read it in the manifest."),
    type !== PLAIN_TYPE && hint("Type: ", code(type)),
  );
}

/** Folds a long text, so that it can't push the rest of the verdict out of sight. @param {string} text */
export function folded(text) {
  if (text.length <= FOLDED_CHARACTERS && text.split("\n").length <= 8) return lines(text);
  const start = isolated(shortened(text.replace(/\s+/g, " "), FOLDED_CHARACTERS / 2));
  return element("details", {}, element("summary", {}, start, " (show all)"), lines(text));
}
