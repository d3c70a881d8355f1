// Making elements without markup: whatever a file or a node says stays text.

import { digest } from "jurat";

/** Control characters, and those that turn a text around or can't be seen. */
const HIDDEN = /[\p{Cc}\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;

/**
 * A text of others in which nothing is hidden, as the program prints it: without this, a name could read as somebody
 * else's.
 */
export const printable = (text) => text.replace(HIDDEN, (character) => `\\u{${character.codePointAt(0).toString(16)}}`);

/** An element with properties and children; a child that is a string becomes [`printable`] text, `null` nothing. */
export function element(name, properties = {}, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  const shown = children.filter((child) => child !== null);
  made.append(...shown.map((child) => (typeof child === "string" ? printable(child) : child)));
  return made;
}

/** A list of terms, each with what it means here. */
export const definitions = (rows) =>
  element("dl", {}, ...rows.flatMap(([term, value]) => [element("dt", {}, term), element("dd", {}, value)]));

export const byId = (id) => document.getElementById(id);

/** A date and time in the reader's own language and time zone, with the zone's name. */
export function localTime(rfc3339) {
  const date = new Date(rfc3339);
  const isDate = !Number.isNaN(date.getTime());
  if (!isDate) return rfc3339;
  // Some languages write dates with marks of direction.
  const textContent = date.toLocaleString(undefined, { dateStyle: "long", timeStyle: "long" });
  return element("time", { dateTime: rfc3339, textContent });
}

const filled = new WeakMap();

/** Fills a place if what it is to show has changed: else whoever reads there would lose focus, or hear it again. */
export function fill(place, value, make) {
  const shown = JSON.stringify(value);
  if (filled.get(place) === shown) return;
  filled.set(place, shown);
  place.replaceChildren(...make(value));
}

/** Shows a file as the one chosen in a field. */
export function setFile(field, file) {
  const transfer = new DataTransfer();
  transfer.items.add(file);
  field.files = transfer.files;
}

/**
 * Calls `take` when a file is chosen in a field. The field is emptied first: Chromium reports no change when the same
 * file is chosen again, even if its content has changed. After a reload or "back", browsers fill fields without a word.
 */
export function onChoice(field, take) {
  let previous;
  field.addEventListener("click", () => {
    [previous] = field.files;
    field.value = "";
  });
  field.addEventListener("cancel", () => previous && setFile(field, previous));
  field.addEventListener("change", take);
  addEventListener("pageshow", (event) => event.persisted || field.files.length === 0 || take(event));
}

/** Lets files be dropped anywhere on the page. */
export function onDrop(take) {
  const { classList } = document.documentElement;
  addEventListener("dragover", (event) => {
    event.preventDefault();
    classList.add("dropping");
  });
  addEventListener("dragleave", () => classList.remove("dropping"));
  addEventListener("drop", (event) => {
    event.preventDefault();
    classList.remove("dropping");
    take([...event.dataTransfer.files]);
  });
}

/** The digest of a file, with progress in `place`: an element that holds a bar and is hidden otherwise. */
export async function readDigest(file, place, signal) {
  const bar = place.querySelector("progress");
  bar.value = 0;
  place.hidden = false;
  try {
    return await digest(file, { signal, progress: (bytes) => (bar.value = file.size === 0 ? 1 : bytes / file.size) });
  } finally {
    if (!signal.aborted) place.hidden = true;
  }
}
