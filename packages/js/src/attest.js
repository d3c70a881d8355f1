// Attesting a file, after a look at what its author has said about it before.

import { randomBytes } from "@noble/hashes/utils.js";
import { captioned, saidIn, wordsIn } from "./account.js";
import { readAnchor } from "./anchor.js";
import { hex, utf8 } from "./bytes.js";
import { checkFile, nameOf } from "./claim.js";
import {
  inherit,
  isKnownCaption,
  notChecked,
  notEnrolled,
  pastsOf,
  refuseGap,
  refuseGaps,
  refuseRevival,
  refuseWithdrawnManifests,
  unreached,
} from "./correction.js";
import { digest } from "./digest.js";
import { Failure, refusalIn } from "./failure.js";
import { isRenamed, nameHashIn, withHashedName, withImageName, withoutName } from "./file-name.js";
import { fieldsOf } from "./json.js";
import { MANIFEST_TYPE, parseManifest } from "./manifest.js";
import { PLAIN_TYPE } from "./nature.js";
import { refuseUnknown, warn } from "./options.js";
import { describePhoto } from "./photo.js";
import { asLogged, pastsOfOriginals, revise, withoutOtherPhotos } from "./revision.js";
import { withdrawalSubject } from "./statement.js";
import { lastingDoubt, refuseUndecided, undecidedAgainst } from "./undecided.js";
import { WITHDRAWAL_TYPE } from "./withdrawal.js";
import { attestationIn, Writer, writeStatement } from "./writer.js";
import { WriterNodes } from "./writer-nodes.js";

/** @import { Known } from "./account.js" */
/** @import { Endorsed } from "./beside.js" */
/** @import { Desk, Past } from "./desk.js" */
/** @import * as api from "./index.js" */
/** @import { Signed } from "./memory.js" */
/** @import { Subject } from "./photo.js" */
/** @import { Call, Draft, Naming } from "./revision.js" */

const SALT_BYTES = 32;
/** The title of the refusal by which a log takes only digests from a key. */
const NO_FREE_TEXT = "no free text";

/** @type {Record<Exclude<api.Status, "stands">, string>} */
const STATUS_WARNINGS = {
  withdrawn: "was withdrawn; to vouch for the file again, give the option vouchAgain",
  corrected:
    "was logged before, and the file got another caption since; to go back, withdraw that one or use other words",
  unknown: "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
};

/** @type {typeof api.attest} */
export async function attest(file, key, node, anchor, options = {}) {
  refuseUnknown("attest", options);
  return attestWith({ notices: [], isPublished: false, manifests: [], payloads: [] }, file, key, node, anchor, options);
}

/**
 * @param {{ notices: api.Notice[], isPublished: boolean, manifests: Endorsed[], payloads: Uint8Array[], checkpoints?: Signed[] }} beside
 * What the receipts beside the file show.
 * @param {api.Content} file
 * @param {api.Key} key
 * @param {api.Nodes} node
 * @param {api.Text | api.Anchor} anchor
 * @param {api.AttestOptions} options
 * @returns {Promise<api.Attested>}
 */
export async function attestWith(beside, file, key, node, anchor, options) {
  const trust = readAnchor(anchor, options);
  const writer = new Writer(key, new WriterNodes(node, trust, options.signal, options.routine));
  const { type = PLAIN_TYPE, routine = false, vouchAgain = false } = options;
  if (!vouchAgain) writer.nodes.receipts = beside.checkpoints ?? [];
  let predicate = predicateOf(options);
  const naming = namingOf(options);
  if (options.renditions && !options.photo) throw new TypeError("renditions need the option photo");
  if (options.photo && options.private)
    throw new TypeError("a photo's hash reveals its outlines, so it can't be private");

  let named = await subjectOf(file, options);
  if (fieldsOf(file).sha256) named = withImageName(named, naming === "hashed" && !options.private);
  const { sha256 } = named.digest;
  const desk = writer.desk();
  /** @type {Map<string, Past>} */
  const known = new Map();
  /** @param {Subject[]} some */
  const lookUp = (some) => pastsOf(some, known, desk, vouchAgain);
  const { isPublished } = beside;
  if (!isPublished && !vouchAgain && !("finding" in predicate)) await refuseWithdrawnManifests(beside.manifests, desk);
  if (options.private) {
    // The log has the digest of a file with a public receipt already.
    if (isPublished && !vouchAgain) {
      const [past] = await lookUp([named]);
      refuseRevival([past], [], desk);
      refuseGap(past);
    }
    for (const { message } of beside.notices) warn(message);
    const listed = naming === "none" ? withoutName(named) : named;
    return { ...(await attestPrivately(writer, listed, type, predicate)), notices: beside.notices };
  }

  const given = options.photo ? await subjectsOfPhoto(named, options.photo, options) : [named];
  // Not even the digest is sent for a statement that has a secret in it.
  writeStatement(given, type, predicate);
  let subjects = naming === "plain" ? given : given.map(naming === "hashed" ? withHashedName : withoutName);
  const [subject] = subjects;
  const vouches = !("finding" in predicate) && type !== MANIFEST_TYPE && type !== WITHDRAWAL_TYPE;
  const [past] = vouches ? await lookUp([subject]) : [{ statements: [] }];

  let notices = [...beside.notices];
  const isCaption = type === PLAIN_TYPE && Object.keys(predicate).join() === "caption";
  if (isCaption) notices.push(...notEnrolled(past));
  if (isCaption && options.photo) notices.push(...unreached(subjects, past, desk));
  else if (isCaption) {
    const inherited = inherit(subject, past, desk);
    subjects = inherited.subjects;
    notices.push(...inherited.notices);
  }
  // A routine run corrects nothing with such a caption, so no size misses a correction.
  if (routine && isKnownCaption(predicate.caption, past)) {
    notices = notices.filter(({ kind }) => kind !== "sizes-left-out");
  }

  // The statement vouches for each of its sizes.
  const ofFiles = vouches ? withoutOtherPhotos(subjects, await lookUp(subjects)) : [];
  const ofOriginals = isCaption ? await pastsOfOriginals(ofFiles, known, desk) : [];
  const own = subjects.filter((one) => one.digest.sha256 === sha256 && !isRenamed(subject, [one]));
  const wanted = options.photo ? subjects : own;
  /** @param {Draft} draft */
  const payloadOf = (draft) => writer.payloadOf(draft.subjects, type, draft.predicate);
  /** @type {Call} */
  const call = {
    isRoutine: routine,
    vouchesAgain: vouchAgain,
    naming: options.name === null ? "none" : naming,
    wanted,
    payloadOf,
  };
  ({ subjects } = asLogged({ subjects, predicate }, call, ofFiles, desk));

  /** @type {Known[]} */
  let undecided = [];
  if (isCaption || (type === PLAIN_TYPE && Object.keys(predicate).length === 0)) {
    const draft = { subjects, predicate };
    if (routine && !desk.hasLogged(payloadOf(draft), ofFiles)) {
      undecided = undecidedAgainst(draft, ofFiles, ofOriginals, desk);
    }
    const revised = revise(draft, call, [...ofFiles, ...ofOriginals], desk);
    ({ subjects, predicate } = revised);
    if (revised.notice) notices.push(revised.notice);
    // A repeated statement may have further sizes.
    await lookUp(subjects);
  }

  // A repeated statement changes nothing, and its status says what became of it.
  const isRepeated = desk.hasLogged(payloadOf({ subjects, predicate }), ofFiles);
  const pasts = [...known.values()];
  if (vouches && !vouchAgain) {
    const originals = [known.get(subjects[0].digest.sha256) ?? past, ...ofOriginals];
    if (routine || !isRepeated) refuseRevival(pasts, originals, desk);
    if (!isRepeated) refuseGaps(pasts, beside.payloads, payloadOf({ subjects, predicate }));
  }
  refuseUndecided(undecided);
  notices.unshift(...notChecked([...pasts, ...ofOriginals]));
  for (const { message } of notices) warn(message);
  const doubt = isCaption && isRepeated && lastingDoubt(predicate.caption, ofFiles[0], desk);
  if (doubt) warn(doubt);

  const logged = await writer.log(subjects, type, predicate, sha256).catch((error) => {
    const hasOnlyHash = !options.photo && Object.keys(predicate).length === 0 && nameHashIn(subjects[0].annotations);
    if (!hasOnlyHash || refusalIn(error)?.title !== NO_FREE_TEXT) throw error;
    // A liar would get a statement that binds no name, and could log the refused one after the other is withdrawn.
    if (!trust.history?.beganWithoutFreeText) throw error;
    return writer.log(subjects.map(withoutName), type, predicate, sha256);
  });
  const status = await statusOf(desk, sha256, logged);
  if (status !== "stands") warn(`the statement in entry ${logged.verdict.index} ${STATUS_WARNINGS[status]}`);
  return { ...logged, status, notices };
}

/** A file's address shows its name anyway. @param {api.AttestOptions} options @returns {Naming} */
function namingOf({ names, photo, renditions = [] }) {
  const hasAddress = [photo, ...renditions].some((file) => file?.url !== undefined);
  if (names === false && hasAddress) throw new TypeError("an address shows the file's name, so names can't be false");
  if (names === false) return "none";
  return names || hasAddress ? "plain" : "hashed";
}

/** @param {api.Content} file @param {api.Options & { name?: string | null }} options @returns {Promise<Subject>} */
async function subjectOf(file, options) {
  return { name: nameOf(file, options) ?? undefined, digest: { sha256: await digest(file, options) } };
}

/** @param {Subject} original @param {api.Photo} photo @param {api.AttestOptions} options */
async function subjectsOfPhoto(original, photo, { renditions = [], name, signal }) {
  const described = [];
  for (const { file, ...rendition } of renditions) {
    // A rendition's name usually has that of the original in it.
    const naming = name === null ? { name, ...rendition } : rendition;
    described.push({ ...rendition, subject: await subjectOf(file, { ...naming, signal }) });
  }
  return describePhoto(original, photo, described);
}

/** @param {api.AttestOptions} options @returns {Record<string, unknown>} */
function predicateOf({ predicate = {}, caption, finding, private: isPrivate }) {
  if (fieldsOf(predicate) !== predicate) throw new TypeError("a predicate is an object");
  // A form sends an empty caption if there is none. But leaving out an empty finding would endorse the file.
  if (finding === "" || finding === null) throw new TypeError("the finding is empty");
  if ("finding" in predicate) {
    throw new TypeError("a predicate's member finding would dispute the file; rename it, or give the option finding");
  }
  if (finding !== undefined && isPrivate) {
    throw new TypeError("no reader would find a finding in a manifest, so it can't be private");
  }

  const whole = { ...predicate };
  for (const [name, text] of Object.entries({ caption, finding })) {
    if (text === undefined || text === null || text === "") continue;
    if (typeof text !== "string") throw new TypeError(`a ${name} is a string`);
    if (name in predicate) throw new TypeError(`the predicate has a ${name} too; give only one`);
    whole[name] = text;
  }
  return whole;
}

/**
 * Logs only the digest of a salted manifest, so the statement is always a new one.
 * @param {Writer} writer
 * @param {object} subject
 * @param {string} type
 * @param {object} predicate
 * @returns {Promise<api.Attested>}
 */
async function attestPrivately(writer, subject, type, predicate) {
  const manifest = writeStatement(
    [{ ...subject, annotations: { salt: hex(randomBytes(SALT_BYTES)) } }],
    type,
    predicate,
  );
  // A manifest that readers would refuse is not logged.
  parseManifest(utf8(manifest));

  const logged = await writer.log([{ digest: { sha256: await digest(manifest) } }], MANIFEST_TYPE, {});
  return { ...logged, manifest, status: "stands", notices: [] };
}

/**
 * The log answers a repeated statement with its first receipt, whatever has happened since.
 * @param {Desk} desk
 * @param {string} sha256
 * @param {{ receipt: string, verdict: api.Valid }} logged
 * @returns {Promise<api.Status>}
 */
async function statusOf(desk, sha256, { receipt, verdict }) {
  // Two proofs settle the usual case, in which the statement is the file's newest entry.
  const id = withdrawalSubject(attestationIn(receipt));
  try {
    const withdrawals = await desk.entriesAbout(id, verdict.index);
    const earlier = desk.entriesBefore(sha256, id, verdict.index);
    if (withdrawals === 0 && (await desk.entriesAbout(sha256, verdict.index)) === earlier + 1) return "stands";
  } catch (error) {
    if (error instanceof Failure) return "unknown";
    throw error;
  }

  const held = await checkFile({ sha256 }, { receipt }, await desk.nodes.open(), {});
  const { ruling, statements } = (await desk.glimpseOf(sha256, [held])).found;
  const own = ruling?.statements.find(({ claim }) => claim.signed.id === id);
  if (!ruling || !own) return "unknown";
  if (own.withdrawn !== "no") return "withdrawn";

  const [current] = captioned(statements.filter(desk.counts)).map(saidIn);
  const isCorrected = current && current.index > own.index && current.caption !== wordsIn(verdict).caption;
  if (verdict.plain && isCorrected) return "corrected";
  return !own.claim.verdict.failed && ruling.doubt !== "incomplete" ? "stands" : "unknown";
}
