// What a signer said about a file.

import { children, textOf } from "../../js/src/json.js";
import { PLAIN_TYPE } from "../../js/src/nature.js";
import { parseVkey } from "../../js/src/vkey.js";
import { code, element, hint, isolated, lines, prose, sentences } from "./dom.js";
import { baseName } from "./files.js";
import { say } from "./language.js";
import { printable, readable } from "./text.js";

/** @import { Valid, Verdict } from "jurat" */
/** @typedef {ReturnType<typeof statementOf>} Statement */

const BRIEF_CHARACTERS = 60;
const FOLDED_CHARACTERS = 600;
/** These fields are sentences, and a statement's title already says what they are. Others may be names or addresses. */
const TITLED_FIELDS = ["caption", "finding"];

/** @param {Verdict} verdict */
export const signedName = ({ manifest, subject_name: name }) => (manifest ? manifest.name : name);

/** The name that a file was signed under, unless it still has it. @param {Verdict} verdict @param {string} path */
export function otherName(verdict, path) {
  const name = signedName(verdict);
  return name && !path.endsWith("/") && baseName(name).normalize() !== baseName(path).normalize() ? name : null;
}

/** Whether a file was signed under another name, of which the log has only a hash. @param {Verdict} verdict */
export const hasHiddenName = (verdict) => verdict.renamed && !signedName(verdict);

/** @param {Valid} verdict */
export function statementOf({ manifest, plain: isPlain, predicate_type: loggedType, predicate_text: loggedText }) {
  const type = manifest?.predicate_type ?? loggedType;
  const text = manifest ? textOf(manifest.predicate) || null : loggedText;

  // The signed text is split instead of parsed, which would round numbers and drop repeated names.
  const parts = children(text ?? "{}").map((part) => (part.startsWith('"') ? String(JSON.parse(part)) : part));
  const fields = parts
    .flatMap((name, at) => (at % 2 === 0 ? [{ name, value: parts[at + 1] }] : []))
    .filter(({ name, value }) => name !== "attestor" || !parseVkey(value))
    .filter(({ name, value }) => name !== "caption" || value.trim() !== "");

  const isOmitted = manifest !== undefined && text === null;
  const isBrief = fields.length === 1 && fields[0].value.length <= BRIEF_CHARACTERS;
  return { type, fields, isBrief, isPlain, isOmitted };
}

/** The beginning of a text, on one line. @param {string} text @param {number} length */
export function brief(text, length = BRIEF_CHARACTERS) {
  const line = text.replace(/\s*\n\s*/g, " ");
  return line.length > length ? `${line.slice(0, length).replace(/\p{Cs}$/u, "")}\u2026` : line;
}

/** @param {string} name Of a field. */
const escapingFor = (name) => (TITLED_FIELDS.includes(name) ? readable : printable);

/** The beginning of a statement, for a list. @param {Statement} statement */
export function gist({ type, fields, isPlain }) {
  const said = fields.map(({ name, value }) => {
    const shown = escapingFor(name)(brief(value, BRIEF_CHARACTERS));
    return isPlain ? shown : `${printable(name)}: ${shown}`;
  });
  return brief(said.join(", ") || (isPlain ? "" : printable(type)), BRIEF_CHARACTERS);
}

/** @param {Statement} statement @param {string | HTMLElement} title */
export function showStatement({ type, fields, isBrief, isPlain, isOmitted }, title) {
  if (isPlain && fields.length === 0) return null;

  const list = element("dl");
  const className = isBrief ? "brief" : "";
  for (const { name, value } of fields) {
    const hidden = fields.length === 1 && TITLED_FIELDS.includes(name);
    list.append(
      element("dt", { hidden }, isolated(name)),
      element("dd", { className }, folded(value, escapingFor(name))),
    );
  }
  return element(
    "figure",
    { className: "statement" },
    element("figcaption", {}, title),
    list,
    isOmitted && hint(say("words.omitted")),
    type !== PLAIN_TYPE && hint(say("words.type", { type: code(type) })),
  );
}

/** Folds a long text, so that it can't push the rest of the verdict out of sight. @param {string} text */
export function folded(text, shown = readable) {
  if (text.length <= FOLDED_CHARACTERS && text.split("\n").length <= 8) return lines(text, shown);
  const start = prose(shown(brief(text, FOLDED_CHARACTERS / 2)));
  return element("details", {}, element("summary", {}, sentences(start, say("words.showAll"))), lines(text, shown));
}
