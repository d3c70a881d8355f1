// A link whose file can't be loaded, or was replaced. Nothing was checked against its receipt, so only bad news is shown.

import { stands } from "../../../js/src/outcome.js";
import { AccountView } from "../account.js";
import { copy, element, hint, paragraph, technical } from "../dom.js";
import { card, facts, named, revocation, storyOf, stranger, whoseDates } from "../explain.js";
import { headlineFor, signed } from "../headline.js";
import { say } from "../language.js";
import { reservationNote } from "../notes.js";
import { conflict } from "../report.js";
import { signerOf } from "../signer.js";
import { otherName } from "../statement.js";

/** @import { Outcome, Valid } from "jurat" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Result } from "../headline.js" */
/** @typedef {{ claim: Claim, outcome: Outcome }} News */

/** Returns the standing findings, and the receipt's own statement if it no longer stands. @param {Ruling} ruling @param {Claim[]} objections */
function badNewsIn({ statements, alone, atHand: [own] }, objections) {
  const findings = statements
    .filter((one) => (one.isTheirs || one.isByColleague) && one.isFinding && stands(one))
    .map(({ claim }) => claim);
  const distinct = new Map([...findings, ...objections].map((claim) => [claim.signed?.id, claim]));
  /** @type {News[]} */
  const news = Array.from(distinct.values(), (claim) => ({ claim, outcome: "disputed" }));

  const outcome = alone.get(own);
  // A withdrawn finding would be good news.
  if (outcome === "stolen" || (outcome === "withdrawn" && !own.verdict.finding)) news.push({ claim: own, outcome });
  return news;
}

/** Returns `null` if there is no bad news. @param {Result} result @param {Node} absence Says that the file was not checked. */
export function reportWithoutFile({ path, ruling, objections = [] }, absence) {
  const news = ruling ? badNewsIn(ruling, objections) : [];
  if (!ruling || news.length === 0) return null;

  const account = new AccountView(ruling);
  const cards = news.map(({ claim, outcome }) => {
    const verdict = /** @type {Valid} */ (signed(claim.verdict));
    const signer = signerOf(verdict);
    const { date, fate, words } = { ...storyOf(verdict), ...account.leading(claim) };
    const formerName = otherName(verdict, path);
    const notes = [reservationNote(paragraph(copy(absence)))];
    return card(
      { ...headlineFor(verdict, outcome), notes },
      date,
      fate,
      revocation(verdict, signer),
      words,
      ...(date ? whoseDates(verdict) : []),
      formerName && hint(say("file.renamed", { file: named(formerName) })),
      !verdict.pinned && stranger(verdict, signer),
      technical(facts(verdict)),
    );
  });

  const shown = element("div", {}, conflict(), ...cards);
  const isBad = news.some(({ outcome }) => outcome === ruling.outcome);
  Object.assign(shown.dataset, { path, outcome: isBad ? ruling.outcome : "unchecked" });
  return shown;
}
