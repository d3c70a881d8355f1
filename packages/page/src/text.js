// Other people's text, with nothing hidden in it.

/** Characters that can't be seen, break a line or change the direction of writing. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800]/u;
const JOINER = /\u200c|\u200d/u;
/** Persian, Indic scripts and emoji are spelt with joiners. Between these characters, one could only disguise a name. */
const NEVER_JOINED = /[\0-\u05ff\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}\p{sc=Han}\s]/u;
const EMOJI_STYLE = "\ufe0f";

const joins = (character = " ") => !NEVER_JOINED.test(character) && !HIDDEN.test(character);

/** Whether an invisible character is part of a word's spelling. @param {string[]} characters @param {number} at */
function isSpelling(characters, at) {
  const before = characters[at - 1] ?? " ";
  if (characters[at] === EMOJI_STYLE) return /\p{Extended_Pictographic}/u.test(before);
  return JOINER.test(characters[at]) && (joins(before) || before === EMOJI_STYLE) && joins(characters[at + 1]);
}

/** Writes hidden characters as escapes, so that no name can pass for another. @param {string} text */
export function printable(text) {
  if (!HIDDEN.test(text)) return text;
  const shown = [...text].map((character, at, all) =>
    HIDDEN.test(character) && !isSpelling(all, at) ? `\\u{${character.codePointAt(0)?.toString(16)}}` : character,
  );
  return shown.join("");
}

/**
 * Direction marks, embeddings and isolates, joiners, hints for breaking lines, and variation selectors. An override of the
 * direction is not among them, since it can make a word read backwards.
 */
const TYPOGRAPHY = /([\u00ad\u061c\u200b-\u200f\u202a-\u202c\u2060\u2066-\u2069]|\p{Variation_Selector})/u;
/** A mark after an address belongs to the sentence around it. */
const ADDRESS = /(https?:\/\/\S*[^\s\p{C}])/iu;

/** Like `printable`, but a sentence keeps the invisible characters that its layout needs. @param {string} text */
export const readable = (text) =>
  alternately(text.split(ADDRESS), (words) => alternately(words.split(TYPOGRAPHY), printable, String), printable);

/** @param {string[]} parts @param {(part: string) => string} even @param {(part: string) => string} odd */
const alternately = (parts, even, odd) => parts.map((part, at) => (at % 2 === 0 ? even(part) : odd(part))).join("");

/** For the English views of a node's page: "1 file" or "2 files". @param {number} number @param {string} noun */
export const count = (number, noun) => `${number.toLocaleString()} ${noun}${number === 1 ? "" : "s"}`;

const RIGHT_TO_LEFT = ["Adlm", "Arab", "Hebr", "Nkoo", "Rohg", "Syrc", "Thaa"];

/** Returns the direction of a language's usual script. @param {string} tag */
export const directionOf = (tag) =>
  RIGHT_TO_LEFT.includes(new Intl.Locale(tag).maximize().script ?? "") ? "rtl" : "ltr";
