// A file's verdict and history, from the ordinary verifier.

import { parseHexHash } from "../../../js/src/bytes.js";
import { button, code, element, hint, isolated, localTime, paragraph, prose } from "../dom.js";
import { asOf, card, notice, revocation, whoseDates } from "../explain.js";
import { headlineOf, signed } from "../headline.js";
import { signerOf } from "../signer.js";
import { quotation } from "./entries.js";
import { entryLink, link, shortHex, signerLink } from "./links.js";
import { hearsayIn, marksOf, olderRulesHint, ownerOf } from "./marks.js";
import { attempt, box, dotted, entryCount, heading, panel, verified, words } from "./parts.js";
import { describeAttestation } from "./sentences.js";
import { rulingOnFile } from "./verification.js";

/** @import { Known } from "../../../js/src/account.js" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Child } from "../dom.js" */
/** @import { Context } from "./types.js" */
/** @typedef {{ index: number, parts: Child[], note?: Child }} Step */

const MAX_STEPS = 100;

/** The files that the reader has searched for, by digest. @type {Map<string, { name: string, check: () => void }>} */
export const chosenFiles = new Map();

/** Returns a statement and its withdrawals. @param {Known} statement @param {Ruling} ruling @returns {Step[]} */
function stepsOf(statement, ruling) {
  const { index, claim } = statement;
  const verdict = signed(claim.verdict);
  const { sentence, quote } = describeAttestation(claim.signed.attestation);
  const { no_later_than: time, withdrawal } = claim.verdict;
  const end = verdict && revocation(verdict, signerOf(verdict));
  const verb = hearsayIn(statement).withdrawal ? "signed a withdrawal of" : "withdrew";
  const own = {
    index,
    parts: [
      box("line", paragraph(sentence), box("marks", ...marksOf(statement, ruling))),
      quotation(quote),
      end && !verdict.attestor_key?.proven ? hint("This node says, without proof: ", ...end.childNodes) : end,
    ],
    note: dotted(time ? words`On record by ${localTime(time)}` : "No proven time", ownerOf(statement)),
  };
  const first = withdrawal?.status === "withdrawn" ? [withdrawal] : [];
  const withdrawals = (claim.withdrawals?.length ? claim.withdrawals : first).map((one) => ({
    index: Number(one.index),
    parts: [paragraph(words`${signerLink(String(one.by))} ${verb} ${entryLink(index)}`), quotation(one.reason)],
  }));
  return [own, ...withdrawals];
}

/** @param {import("jurat").Redacted} gap @returns {Step} */
const stepOfGap = ({ index, decision, reason }) => ({
  index,
  parts: [paragraph(decision === null ? "This node says that a statement is " : "A statement was ", prose(reason))],
});

/** @param {Ruling} ruling @returns {import("../headline.js").Headline} */
function headlineOfDigest(ruling) {
  const decisive = ruling.statements.find(({ claim }) => claim === ruling.decisive);
  const hearsay = decisive && hearsayIn(decisive);
  if (hearsay && (decisive.withdrawn === "no" ? hearsay.theft : hearsay.withdrawal)) {
    return {
      tone: "unchecked",
      title: `This node says that ${hearsay.withdrawal ? "an admin withdrew the statement" : "the key was stolen"}`,
      advice: "It gave no proof. Ask the signer before you rely on the file.",
    };
  }
  const headline = headlineOf({ path: "", ruling });
  // The usual advice says that the reader's copy is unchanged, but only a digest was checked here.
  if (headline.tone === "good") headline.advice = "This holds for the file with exactly this digest.";
  return headline;
}

/** @param {Ruling} ruling @param {number} [current] The index of the entry whose page this is. */
export function fileHistory(ruling, current) {
  const { list, statements, decisive } = ruling;
  const steps = [...statements.flatMap((one) => stepsOf(one, ruling)), ...(list?.redacted ?? []).map(stepOfGap)];
  const shown = steps.sort((one, other) => other.index - one.index).slice(0, MAX_STEPS);
  const items = shown.map(({ index, parts, note }) => {
    const place = index === current ? element("strong", {}, "This entry") : entryLink(index, `Entry ${index}`);
    return element("li", { className: index === current ? "current" : "" }, ...parts, hint(dotted(place, note)));
  });

  const verdict = decisive && signed(decisive.verdict);
  const total = list?.entries ?? 0;
  const isAbridged = steps.length > shown.length || statements.length + (list?.redacted.length ?? 0) < total;
  return panel(
    "History of the file",
    list?.complete && verified("Proven complete"),
    card(headlineOfDigest(ruling)),
    olderRulesHint(ruling),
    items.length > 0 && element("ol", { className: "timeline" }, ...items),
    list?.complete
      ? hint(words`The log proves ${entryCount(total)} about this digest ${asOf(list.as_of)}`)
      : notice("The node did not prove that this history is complete", list?.reason ? `: ${list.reason}` : "."),
    isAbridged && hint("Some entries are counted but not shown. The command jurat find lists them."),
    total === 0 && hint("Files inside a signed folder are found only with the folder's manifest."),
    ...(verdict ? whoseDates(verdict) : []),
  );
}

/** @param {Context} context */
export function fileView({ id }) {
  if (!parseHexHash(id))
    return [heading("File", "Not a digest"), hint("A SHA-256 digest has 64 lower-case hex digits.")];
  const chosen = chosenFiles.get(id);
  return [
    heading("File", chosen ? isolated(chosen.name) : shortHex(id), hint("SHA-256 ", code(id))),
    ...attempt(() => [fileHistory(rulingOnFile(id))], "Not verified"),
    chosen
      ? paragraph("Is it a resized or edited photo? ", button("Check this copy", chosen.check))
      : hint("To find a photo from a resized or edited copy, ", link("#who", "check the copy"), "."),
  ];
}
