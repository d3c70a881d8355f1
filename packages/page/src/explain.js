// One verdict in plain words: who signed, what they said, and what happened since.

import { mayBeStolen } from "../../js/src/identity.js";
import { isStale } from "../../js/src/outcome.js";
import {
  code,
  copy,
  definitions,
  element,
  hint,
  isolated,
  localTime,
  longList,
  paragraph,
  receiptLink,
  sentences,
  span,
  technical,
} from "./dom.js";
import { signed } from "./headline.js";
import { listOf, say } from "./language.js";
import {
  dateOfTheft,
  describeEnd,
  describeFederation,
  describeRevocation,
  federationName,
  nameIn,
  signerOf,
} from "./signer.js";
import { folded, hasHiddenName, otherName, showStatement, signedName, statementOf } from "./statement.js";

/** @import { Manifest, Valid, Verdict } from "jurat" */
/** @import { Story } from "./account.js" */
/** @import { Child } from "./dom.js" */
/** @import { Claim } from "../../js/src/claim.js" */
/** @import { Headline } from "./headline.js" */
/** @import { Key } from "./language.js" */
/** @import { Signer } from "./signer.js" */
/**
 * @typedef {object} Context What the other statements about the file add to a verdict.
 * @property {string} [reported] A failure of the log that the caller reports, so that it isn't repeated.
 * @property {string} [photo] The digest of the file, if it is a picture.
 * @property {Partial<Story>} [story] These parts replace those of the statement.
 * @property {Child} [tools]
 * @property {boolean} [hasNoCopy] Whether only a digest was looked up.
 * @property {Map<number, string>} [withdrawalTimes]
 */

/** @param {Child[]} children */
export const notice = (...children) => element("p", { className: "notice" }, ...children);

/** @param {string} text */
export const named = (text) => element("strong", {}, isolated(text));

/** @param {Key} key */
export const stressed = (key) => element("strong", {}, say(key));

/** @param {Omit<Headline, "tone"> & { tone: Headline["tone"] | "similar" }} headline @param {Child[]} children */
export const card = ({ tone, title, advice, notes = [] }, ...children) =>
  element(
    "article",
    { className: `verdict ${tone}` },
    element(
      "header",
      {},
      element("div", {}, element("h2", {}, copy(title)), advice && paragraph(copy(advice))),
      ...notes,
    ),
    element("div", {}, ...children),
  );

/** The time up to which a proof holds. A node could replay an old one. @param {string | null} time */
export function asOf(time) {
  if (time === null) return say("asOf.unknown");
  const doubt = Date.parse(time) < Date.now() ? "asOf.old" : "asOf.ahead";
  return sentences(say("asOf.time", { time: localTime(time) }), isStale(time, Date.now()) && stressed(doubt));
}

/** @param {Claim} claim @param {Headline} headline @param {string} path @param {Context} context */
export function explain({ verdict, receipt, sha256 = "" }, headline, path, context) {
  const sound = signed(verdict);
  if (!sound) return card(headline, ...refusal(verdict, path));

  const link = typeof receipt === "string" && receiptLink(receipt, path);
  return card(headline, ...confirmation(sound, path, sha256, context), technical(facts(sound)), link);
}

/** @param {Verdict} verdict @param {string} path */
const refusal = (verdict, path) => [
  paragraph(named(path)),
  ...differences(verdict.manifest),
  !verdict.receipt_valid && technical(paragraph(`${verdict.failed}: `, isolated(verdict.reason))),
];

/** @param {Manifest} [manifest] */
function differences(manifest) {
  const { changed = [], missing = [], added = [], excluded = [] } = manifest ?? {};
  /** @type {[Key, string[]][]} */
  const lists = [
    ["folder.changed", changed],
    ["folder.missing", missing],
    ["folder.added", added],
    ["folder.excluded", excluded],
  ];
  return lists
    .filter(([, paths]) => paths.length > 0)
    .flatMap(([title, paths]) => [
      element("h3", {}, say(title, { count: paths.length })),
      longList(paths, isolated, 20),
    ]);
}

/** Says who vouches for a receipt from before a solo log grew. @param {Valid} verdict */
function soleOperator({ sole_operator: name, council_since: since }) {
  if (!name) return undefined;
  const operator = named(name);
  if (!since) return notice(say("time.soleOperator", { operator }));
  return hint(say("time.councilSince", { operator, time: localTime(since) }));
}

/** Says who vouches for one statement's date, beyond the log's present keepers. @param {Valid} verdict */
export function backers(verdict) {
  const witnesses = verdict.dated_by.witnesses.map(({ name, time }) =>
    hint(say(time ? "time.witnessed" : "time.witnessUndated", { name: named(name), time: time && localTime(time) })),
  );
  const former = verdict.dated_by.former_members ? hint(say("time.formerKeepers")) : [];
  return [soleOperator(verdict) ?? [], former, witnesses].flat();
}

/** Says whose word the dates on a statement's card are. @param {Valid} verdict */
export function whoseDates(verdict) {
  const operator = !verdict.council_since && verdict.dated_by.operator;
  return [operator && hint(say("time.alone", { operator: named(operator) })), ...backers(verdict)];
}

/** @param {Valid} verdict @returns {Key} */
function titleOfWords({ pinned, finding }) {
  if (finding) return pinned ? "words.finding" : "words.strangersFinding";
  return pinned ? "words.signer" : "words.stranger";
}

/** Tells of one statement alone. @param {Valid} verdict @param {string} [reported] @param {Key} title @returns {Story} */
export function storyOf(verdict, reported, title = titleOfWords(verdict)) {
  const time = verdict.no_later_than;
  return {
    date: hint(time ? say("time.recorded", { time: localTime(time) }) : say("time.none")),
    fate: withdrawal(verdict, reported),
    words: showStatement(statementOf(verdict), say(title)),
  };
}

/** @param {Valid} verdict @param {string} path @param {string} sha256 @param {Context} context */
function confirmation(verdict, path, sha256, { reported, photo, story, tools, hasNoCopy, withdrawalTimes }) {
  const { manifest, pinned } = verdict;
  const own = { ...storyOf(verdict, reported), fate: withdrawal(verdict, reported, withdrawalTimes) };
  const { date, fate, words, rest } = { ...own, ...story };
  const signer = signerOf(verdict);
  const isOtherSize = photo !== undefined && photo !== sha256 && !manifest;
  const formerName = !isOtherSize && otherName(verdict, path);
  const isOneOfFolder = path.endsWith("/") && !manifest;

  return [
    date,
    fate,
    revocation(verdict, signer),
    ...whoseDates(verdict),
    outsideTerm(signer),
    words,
    rest,
    tools,
    !pinned && stranger(verdict, signer),
    isOneOfFolder && notice(say("folder.oneFile", { file: named(signedName(verdict) ?? sha256) })),
    isOtherSize && notice(say("file.otherSize")),
    formerName && notice(say("file.renamed", { file: named(formerName) })),
    !isOtherSize && hasHiddenName(verdict) && notice(say("file.renamedPrivately")),
    ...differences(manifest),
    definitions([
      [
        say("row.content"),
        !isOtherSize &&
          !hasNoCopy &&
          say(pinned ? "file.unchanged" : "file.unchangedByStranger", { file: named(path) }),
      ],
      [
        say("row.list"),
        manifest && say(manifest.private ? "file.listedPrivately" : "file.listed", { count: manifest.subjects }),
      ],
      [say("row.keyName"), signer.keyName && isolated(signer.keyName)],
      [say("row.organisation"), !signer.outside && organisation(signer)],
      [say("row.statement"), withdrawalStatus(verdict)],
      [say("row.revoked"), verdict.withdrawal && !signer.standing && say("key.notChecked")],
      [say("row.recordedBy"), listOf(verdict.cosigners)],
    ]),
  ];
}

/** @param {Valid} verdict @param {Signer} signer */
export const stranger = ({ attestor, fingerprint, name_signed: isNameSigned }, { isNamesake }) =>
  element(
    "div",
    {},
    paragraph(
      sentences(
        say("stranger.name", { name: nameIn(attestor) }),
        isNamesake ? stressed("stranger.namesake") : say("stranger.anyName"),
        !isNameSigned && say("stranger.unsignedName"),
      ),
    ),
    definitions([[say("row.fingerprint"), code(fingerprint)]]),
    hint(say("stranger.compare")),
  );

/** @param {Signer} signer */
export function outsideTerm({ outside, isLate, standing }) {
  if (!outside) return null;
  const name = named(federationName(outside));
  const end = isLate && describeEnd(standing?.federation ?? outside);
  return notice(end ? sentences(say("key.afterEnd", { name }), end) : say("key.outsideTerm", { name }));
}

/** @param {Signer} signer */
function organisation({ federation: pinned, standing }) {
  const voucher = standing?.federation ?? pinned;
  if (!voucher) return null;
  if (standing?.proven) return describeFederation(voucher);
  const date = pinned?.as_of && say("organisation.keysAsOf", { time: localTime(pinned.as_of) });
  return sentences(describeFederation(voucher), pinned ? date : say("organisation.unproven"));
}

/** @param {Valid} verdict @param {Signer} signer */
export function revocation(verdict, { standing }) {
  if (!standing?.revoked_at) return null;
  if (!mayBeStolen(standing, verdict.no_later_than)) {
    return hint(sentences(describeRevocation(standing), standing.stolen_since && say("key.signedBefore")));
  }

  const order = stressed(dateOfTheft(standing) ? "key.signedAfter" : "key.signedAnyTime");
  return element("figure", {}, sentences(describeRevocation(standing), order));
}

/** Says by when a withdrawal was logged, if the page has a proof of that. @param {string | undefined} time */
export const withdrawalDate = (time) => time && hint(say("withdrawal.recorded", { time: localTime(time) }));

/** @param {Valid} verdict @param {string} [reported] @param {Map<number, string>} [times] */
export function withdrawal({ withdrawal, attestor_key: standing }, reported, times) {
  if (withdrawal?.status === "unknown" && withdrawal.reason !== reported) return notice(say("withdrawal.unknown"));
  if (withdrawal?.status !== "withdrawn") return null;

  const { federation: id, reason } = withdrawal;
  const title = id
    ? say("withdrawal.byOrganisation", { name: federationName(standing?.federation ?? { id }) })
    : say("withdrawal.bySigner");
  return element(
    "figure",
    {},
    element("figcaption", {}, title),
    reason ? folded(reason) : say("withdrawal.noReason"),
    withdrawalDate(times?.get(Number(withdrawal.index))),
  );
}

/** @param {Valid} verdict */
function withdrawalStatus({ withdrawal }) {
  if (!withdrawal) return say("withdrawal.notChecked");
  return withdrawal.status === "not-withdrawn" && say("withdrawal.none", { asOf: asOf(withdrawal.as_of) });
}

/** The content of "Details", in the words of the program and the manual. @param {Valid} verdict */
export function facts(verdict) {
  const { federation, standing } = signerOf(verdict);
  const voucher = standing?.federation ?? federation;
  const { status, index, reason } = verdict.withdrawal ?? {};
  return definitions([
    ["Signed as", signedName(verdict) && isolated(signedName(verdict) ?? "")],
    ["Fingerprint", code(verdict.fingerprint)],
    ["Record", span(isolated(verdict.origin), `, entry ${verdict.index} of ${verdict.log_size}`)],
    ["Withdrawal", status === "withdrawn" ? `entry ${index}` : reason && isolated(reason)],
    ["Key", span(code(verdict.attestor), !verdict.name_signed && " (the signature doesn't cover the name)")],
    ["Federation", voucher && code(voucher.id)],
    ["Type", code(verdict.predicate_type)],
    ["Predicate", verdict.predicate_text && code(verdict.predicate_text)],
  ]);
}
