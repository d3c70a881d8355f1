// A file's page: the reader's report on its digest, and links to the entries behind it.

import { parseHexHash } from "../../../js/src/bytes.js";
import { button, code, details, element, hint, isolated, localTime, paragraph } from "../dom.js";
import { headlineOf, hearsayIn, signed } from "../headline.js";
import { reservationNote } from "../notes.js";
import { report } from "../report.js";
import { signerOf } from "../signer.js";
import { brief } from "../statement.js";
import { optional } from "./cache.js";
import { entryLink, link, signerLink } from "./links.js";
import { isManifest, markOfEnd } from "./marks.js";
import { voucherLink } from "./names.js";
import { attempt, columns, dotted, heading, panel, verified, words } from "./parts.js";
import { kept } from "./patch.js";
import { isCorrection, olderRulesHint } from "./rows.js";
import { checkFile } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Child } from "../dom.js" */
/** @import { Headline } from "../headline.js" */
/** @import { Context } from "./types.js" */
/** @import { JudgedFile } from "./verification.js" */

const TITLE_CHARACTERS = 120;
/** Maximum number of entries that a file's page links to. */
const MAX_LINKS = 100;

/** The files that the reader has searched for, by digest. @type {Map<string, { name: string, check: () => void }>} */
export const chosenFiles = new Map();

/** Returns a file's name. A stranger names only a file about which no trusted key has spoken. @param {string} sha256 @param {Ruling} [ruling] */
export function nameOfFile(sha256, ruling) {
  const all = ruling?.statements.filter(({ claim }) => claim.sha256 === sha256) ?? [];
  const trusted = all
    .filter(({ isTheirs }) => isTheirs)
    .sort((one, other) => Number(one.isFinding) - Number(other.isFinding));
  const signedName = (trusted.length > 0 ? trusted : all)
    .map(({ claim }) => claim.verdict.subject_name)
    .find((name) => name?.trim());
  const chosen = chosenFiles.get(sha256)?.name;
  const name = chosen ?? signedName ?? `${sha256.slice(0, 12)}\u2026`;
  return {
    name,
    title: isolated(brief(name, TITLE_CHARACTERS)),
    caveat: !chosen && signedName && trusted.length === 0 && "The name comes from an unknown key",
  };
}

/** Returns the bad news about a statement, if it rests on the node's word. @param {Known} statement @param {Known[]} misdated */
function unprovenNews(statement, misdated) {
  const { theft, withdrawal } = hearsayIn(statement);
  if (statement.withdrawn !== "no") return withdrawal && "an admin withdrew the statement";
  return theft
    ? "the key was stolen"
    : misdated.includes(statement) && "the statement was logged after its key's theft";
}

/** Returns the parts of the reader's headline that don't hold on this page. @param {JudgedFile} file @returns {Partial<Headline>} */
function amendment({ ruling, misdated }) {
  const decisive = ruling.statements.find(({ claim }) => claim === ruling.decisive);
  const said = decisive && unprovenNews(decisive, misdated);
  if (said) {
    const advice = "It gave no proof. Ask the signer before you rely on the file.";
    return { tone: "unchecked", title: `This node says that ${said}`, advice };
  }
  const { tone } = headlineOf({ path: "", ruling });
  const manifest = decisive && isManifest(decisive) && signed(decisive.claim.verdict);
  if (manifest && tone === "stated") {
    return {
      title: words`A list of files, signed by ${signerOf(manifest).name}`,
      advice: "The list may vouch for its files or dispute them. It is not in the log, so ask the signer for it.",
    };
  }
  return tone === "good" ? { advice: "This holds for exactly this file, not for an edited or resized copy." } : {};
}

/** @param {JudgedFile} file */
export function fileReport(file) {
  const { sha256, ruling, withdrawalTimes, hasLooseDates } = file;
  const path = nameOfFile(sha256, ruling).name;
  const result = { path, ruling, withdrawalTimes, soughtDigest: sha256, amendment: amendment(file) };
  const dates = "This node didn't prove that these dates are the earliest. A statement may be much older.";
  return kept(file, () => report([result], [], hasLooseDates && reservationNote(paragraph(dates))));
}

/** Links to the entries that a report rests on, the newest first. @param {JudgedFile} file @param {number} [current] */
export function fileEntries(file, current) {
  const { ruling, withdrawalTimes, withheld } = file;
  /** @type {Map<number, Child[]>} */
  const steps = new Map();
  /** @param {string | null | undefined} time */
  const by = (time) => time && words`by ${localTime(time)}`;
  for (const statement of ruling.statements) {
    const { index, claim, isTheirs, isFinding } = statement;
    const { attestor, attestor_key: standing, no_later_than: time, withdrawal } = claim.verdict;
    const owner = standing?.proven && standing.federation && words` of ${voucherLink(standing.federation)}`;
    const signer = isTheirs ? words`${signerLink(String(attestor))}${owner}` : "an unknown key";
    const kind = isTheirs && isCorrection({ file, statement }) ? "Correction" : "Statement";
    const end = markOfEnd(statement, file);
    steps.set(index, [words`${isFinding ? "Finding" : kind} by ${signer}${end && words` ${end}`}`, by(time)]);
    for (const at of [withdrawal, ...(claim.withdrawals ?? [])].flatMap((one) => one?.index ?? [])) {
      steps.set(at, [
        `${isTheirs ? "Withdrawal" : "An unknown key's withdrawal"} of entry ${index}`,
        by(withdrawalTimes.get(at)),
      ]);
    }
  }
  for (const index of withheld)
    steps.set(index, [`Entry ${index} is withheld. It may dispute or withdraw a statement.`]);
  if (steps.size === 0) return null;

  const newest = [...steps].sort(([one], [other]) => other - one);
  const items = newest.slice(0, MAX_LINKS).map(([index, [what, time]]) => {
    const place = index === current ? element("strong", {}, "This entry") : entryLink(index, `Entry ${index}`);
    return element("li", { className: index === current ? "current" : "" }, paragraph(what), hint(dotted(place, time)));
  });
  const { list, statements } = ruling;
  const listed = statements.filter(({ claim }) => claim.sha256 === list?.sha256).length;
  const hasGaps = withheld.length > 0 || ruling.doubt === "incomplete";
  const isWhole = list?.complete && !hasGaps && listed === list.entries && newest.length <= MAX_LINKS;
  return panel(
    "History of the file",
    isWhole && verified("Proven to have all statements"),
    element("ol", { className: "timeline" }, ...items),
    !isWhole && hint("The log may have further entries about it. The command jurat find lists them."),
  );
}

/** @param {Context} context */
export function fileView({ id, status }) {
  if (!parseHexHash(id))
    return [heading("File", "Not a file's checksum"), hint("A SHA-256 checksum has 64 lower-case hex digits.")];
  const chosen = chosenFiles.get(id);
  const file = optional(() => checkFile(id));
  const { title, caveat } = nameOfFile(id, file?.ruling);
  const main = [
    ...attempt(() => [fileReport(checkFile(id))], "Not checked"),
    file?.ruling.doubt === "key-unproven" && olderRulesHint(status),
    chosen
      ? paragraph("Is it a resized or edited photo? ", button("Check this copy", chosen.check))
      : hint("To find a photo from a resized or edited copy, ", link("#who", "check the copy"), "."),
    details("The file's checksum", hint(words`Its SHA-256 digest is ${code(id)}`)),
  ];
  return [heading("File", title, caveat && hint(caveat)), columns(main, [file && fileEntries(file)])];
}
