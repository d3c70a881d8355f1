// One verdict in plain words: who signed, what they said, and what happened since.

import { mayBeStolen } from "../../js/src/identity.js";
import { isStale } from "../../js/src/outcome.js";
import {
  code,
  definitions,
  element,
  hint,
  isolated,
  localTime,
  longList,
  paragraph,
  receiptLink,
  span,
} from "./dom.js";
import { signed } from "./headline.js";
import { dateOfTheft, describeFederation, describeRevocation, nameIn, signerOf } from "./signer.js";
import { folded, otherName, showStatement, signedName, statementOf } from "./statement.js";
import { count } from "./text.js";

/** @import { Manifest, Valid, Verdict } from "jurat" */
/** @import { Child } from "./dom.js" */
/** @import { Claim } from "../../js/src/claim.js" */
/** @import { Headline } from "./headline.js" */
/** @import { Signer } from "./signer.js" */

/** @param {Child[]} children */
export const notice = (...children) => element("p", { className: "notice" }, ...children);

/** @param {string} text */
export const named = (text) => element("strong", {}, isolated(text));

/** @param {string} title @param {Child[]} children */
export const details = (title, ...children) =>
  element("details", { className: "more" }, element("summary", {}, title), ...children);

/** @param {Headline} headline @param {Child[]} children */
export const card = ({ tone, title, advice, reservation }, ...children) =>
  element(
    "article",
    { className: `verdict ${tone}` },
    element("header", {}, element("div", {}, element("h2", {}, title), advice && paragraph(advice)), reservation),
    element("div", {}, ...children),
  );

/** The time up to which a proof holds. A node could replay an old one. @param {string | null} time */
export function asOf(time) {
  if (time === null) return span("as of an unknown time");
  return span(
    "as of ",
    localTime(time),
    isStale(time, Date.now()) && named(" (over an hour ago: newer entries may be missing)"),
  );
}

/** The package's reason, without its advice to programmers: a reader can't change the log's URL. @param {string} reason */
export const forReader = (reason) => isolated(reason.replace(/; check its URL$/, ""));

/**
 * @param {Claim} claim
 * @param {Headline} headline
 * @param {string} path
 * @param {string} [reported] A failure of the log that the caller reports, so that it isn't repeated.
 */
export function explain({ verdict, receipt, sha256 = "" }, headline, path, reported) {
  const sound = signed(verdict);
  if (!sound) return card(headline, ...refusal(verdict, path));

  const link = typeof receipt === "string" && receiptLink(receipt, path);
  return card(headline, ...confirmation(sound, path, sha256, reported), details("Details", technical(sound)), link);
}

/** @param {Verdict} verdict @param {string} path */
const refusal = (verdict, path) => [
  paragraph(named(path)),
  ...differences(verdict.manifest),
  !verdict.valid && details("Details", paragraph(`${verdict.failed}: `, isolated(verdict.reason))),
];

/** @param {Manifest} [manifest] */
function differences(manifest) {
  const { changed = [], missing = [], added = [], excluded = [] } = manifest ?? {};
  const lists = { Changed: changed, Missing: missing, Added: added, "Not covered by the signature": excluded };
  return Object.entries(lists)
    .filter(([, paths]) => paths.length > 0)
    .flatMap(([title, paths]) => [element("h3", {}, `${title}: ${paths.length}`), longList(paths, isolated, 20)]);
}

/** @param {Valid} verdict @param {string} path @param {string} sha256 @param {string} [reported] */
function confirmation(verdict, path, sha256, reported) {
  const { manifest, pinned, no_later_than: time } = verdict;
  const signer = signerOf(verdict);
  const formerName = otherName(verdict, path);

  return [
    hint(time ? span("On record by ", localTime(time)) : "The receipt proves no time."),
    withdrawal(verdict, reported),
    revocation(verdict, signer),
    outsideTerm(signer),
    showStatement(
      statementOf(verdict),
      `The ${pinned ? "signer" : "unknown key"}'s ${verdict.finding ? "finding" : "words"}`,
    ),
    !pinned && stranger(verdict, signer),
    path.endsWith("/") &&
      !manifest &&
      notice("This is about one file in the folder: ", named(signedName(verdict) ?? sha256), "."),
    formerName && notice("The file was signed under another name: ", named(formerName)),
    ...differences(manifest),
    definitions([
      ["Content", span(named(path), ` is unchanged since ${pinned ? "it was signed" : "this key signed it"}.`)],
      ["Manifest", manifest && `${manifest.private ? "Private; lists" : "Lists"} ${count(manifest.subjects, "file")}`],
      ["Key's name", signer.keyName && isolated(signer.keyName)],
      ["Federation", !signer.outside && federation(signer)],
      ["Statement", withdrawalStatus(verdict)],
      ["Key revoked?", verdict.withdrawal && !signer.standing && "Not checked."],
      ["Recorded by", span(...verdict.cosigners.flatMap((name, at) => [at > 0 && ", ", isolated(name)]))],
    ]),
  ];
}

/** @param {Valid} verdict @param {Signer} signer */
const stranger = ({ attestor, fingerprint, name_signed: isNameSigned }, { isNamesake }) =>
  element(
    "div",
    {},
    paragraph(
      "The signer is a key that calls itself \u201c",
      isolated(nameIn(attestor)),
      "\u201d. ",
      isNamesake ? named("It is not the key that this page knows by that name.") : "Anyone can choose any name.",
      !isNameSigned && " The signature doesn't cover the name.",
    ),
    definitions([["Fingerprint", code(fingerprint)]]),
    hint("Get the real signer's fingerprint from them, and compare all of it."),
  );

/** @param {Signer} signer */
export const outsideTerm = ({ outside }) =>
  outside && notice("The key did not belong to ", named(outside.id), " when this was logged.");

/** @param {Signer} signer */
function federation({ federation: pinned, standing }) {
  const voucher = standing?.federation ?? pinned;
  if (!voucher) return null;
  if (standing?.proven) return describeFederation(voucher);
  const source = pinned?.as_of ? span(" This page has its keys as of ", localTime(pinned.as_of), ".") : null;
  return span(describeFederation(voucher), pinned ? source : " This is the registry's word; the page can't prove it.");
}

/** @param {Valid} verdict @param {Signer} signer */
function revocation(verdict, { standing }) {
  if (!standing?.revoked_at) return null;
  if (!mayBeStolen(standing, verdict.no_later_than)) {
    return hint(describeRevocation(standing), standing.stolen_since && " This statement was on record before that.");
  }

  const order = dateOfTheft(standing)
    ? "This statement may have been signed after that."
    : "No date of a theft is known, so a thief may have signed at any time.";
  return element("figure", {}, describeRevocation(standing), " ", named(order));
}

/** @param {Valid} verdict @param {string} [reported] */
export function withdrawal({ withdrawal }, reported) {
  if (withdrawal?.status === "unknown" && withdrawal.reason !== reported) {
    return notice("Can't check whether the statement was withdrawn: ", forReader(withdrawal.reason ?? ""), ".");
  }
  if (withdrawal?.status !== "withdrawn") return null;

  const title = `Withdrawn by ${withdrawal.federation ?? "its signer"}, in entry ${withdrawal.index}`;
  const reason = folded(withdrawal.reason ?? "No reason was given.");
  return element("figure", {}, element("figcaption", {}, title), reason);
}

/** @param {Valid} verdict */
function withdrawalStatus({ withdrawal }) {
  if (!withdrawal) return "Not checked for later withdrawals and revocations.";
  return withdrawal.status === "not-withdrawn" && span("Not withdrawn ", asOf(withdrawal.as_of));
}

/** @param {Valid} verdict */
const technical = (verdict) =>
  definitions([
    ["Signed as", signedName(verdict) && isolated(signedName(verdict) ?? "")],
    ["Fingerprint", code(verdict.fingerprint)],
    ["Record", span(isolated(verdict.origin), `, entry ${verdict.index} of ${verdict.log_size}`)],
    ["Key", span(code(verdict.attestor), !verdict.name_signed && " (the signature doesn't cover the name)")],
    ["Type", code(verdict.predicate_type)],
    ["Predicate", verdict.predicate_text && code(verdict.predicate_text)],
  ]);
