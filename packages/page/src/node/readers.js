// What readers see after a correction or a withdrawal. The answer comes from the code that gives them their verdicts.

import { AccountView } from "../account.js";
import { element, isolated, longList, prose, span } from "../dom.js";
import { baseName } from "../files.js";
import { headlineOf, TONES } from "../headline.js";
import { say } from "../language.js";
import { brief } from "../statement.js";
import { inquireAtNode } from "../trust.js";

/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Editor } from "./editor.js" */
/** @typedef {{ sha256: string, path: string }} PublicFile A file whose digest the log already has. */

const SHOWN_DIGITS = 12;

/**
 * Asks the log about some files and all their sizes, as a reader who trusts the editor's federation, or else her key.
 * @param {PublicFile[]} files
 * @param {Pick<Editor, "key" | "standing">} editor
 * @param {AbortSignal} signal
 */
export async function readersNowSee(files, { key, standing }, signal) {
  if (files.length === 0) return null;
  const pins = standing?.federation ? { federations: [standing.federation.id] } : { attestors: [key.vkey] };

  const names = new Map(files.map(({ sha256, path }) => [sha256, path]));
  const chosen = new Set(names.keys());
  const answers = [];
  // The loop also visits the sizes that it adds.
  for (const [sha256, path] of names) {
    const ruling = await inquireAtNode({ sha256, claims: [] }, { ...pins, limit: 1, signal });
    answers.push({ path, ruling });
    if (!chosen.has(sha256)) continue;
    for (const { sha256: size, name, url } of ruling.account?.authors.flatMap(({ sizes }) => sizes) ?? []) {
      if (!names.has(size)) names.set(size, name ?? (url ? baseName(url) : `${size.slice(0, SHOWN_DIGITS)}\u2026`));
    }
  }
  const title = element("strong", {}, "Readers now see:");
  return element("div", { className: "notice readers" }, title, longList(answers, describe, 20));
}

/** @param {{ path: string, ruling: Ruling }} answer */
function describe({ path, ruling }) {
  const account = new AccountView(ruling);
  const replaced = account.authors[0]?.replaced[0]?.caption;
  return span(
    isolated(path),
    ": ",
    say(TONES[headlineOf({ path, ruling }).tone].group),
    ...(ruling.outcome === "withdrawn" ? account.briefReasons() : account.briefCaptions()),
    replaced && element("small", {}, "in place of ", say("words.quoted", { words: prose(brief(replaced)) })),
  );
}
