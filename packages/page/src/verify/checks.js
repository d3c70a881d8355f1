// Checking the chosen files against their receipts, and against the log if the reader asks for that.

import { checkFile, checkFolder } from "../../../js/src/claim.js";
import { wantsOf } from "../../../js/src/inquiry.js";
import { children } from "../../../js/src/json.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { unchecked } from "../headline.js";
import { say } from "../language.js";
import { bagsAmong } from "../pack/bag.js";
import { privacyOf } from "../privacy.js";
import { pins } from "../signer.js";
import { underAnchor } from "../trust.js";
import { match } from "./matching.js";
import { BadNews } from "./news.js";
import { inquireWithObjections } from "./objections.js";
import { checkPacks } from "./packs.js";
import { identifySigners, sortRevisions } from "./revisions.js";
import { withOwnLastWord } from "./stranger.js";

/** @import { Demands } from "jurat" */
/** @import { Claim } from "../../../js/src/claim.js" */
/** @import { Lookup } from "../../../js/src/lookup.js" */
/** @import { Loose } from "../../../js/src/loose.js" */
/** @import { Task } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Evidence, Match } from "./matching.js" */
/** @import { Chosen, Receipt } from "./selection.js" */
/** @import { Sources } from "./sources.js" */
/** @typedef {{ claim: Claim, evidence: Evidence }} Checked */

const news = new BadNews();

/**
 * @param {Chosen[]} chosen
 * @param {Task} task
 * @param {{ signal: AbortSignal, sources?: Sources, asksLog: boolean }} options Without `asksLog`, the sources are asked only
 * about the files against which they have had news.
 */
export async function checkAll(chosen, task, { signal, sources, asksLog }) {
  const bags = bagsAmong(chosen);
  /** @param {{ path: string }} file */
  const isPacked = ({ path }) => bags.some((bag) => path.startsWith(bag.path));
  const unread = chosen.filter((one) => one.sha256 === undefined && (!one.receipt || isPacked(one)));
  for (const [at, { sha256 }] of (await task.hash(unread, signal)).entries()) unread[at].sha256 = sha256;

  // A pack's evidence counts only as a whole. Its files may still have further receipts, or lie in an attested folder.
  const found = await match(chosen.map((one) => (isPacked(one) ? asDocument(one) : one)));
  const { orphans, manifests } = found;
  const matches = found.matches.filter((one) => !isPacked(one));
  const receipts = chosen.flatMap((one) => (!isPacked(one) && one.receipt) || []);
  const standIns = receipts.flatMap(({ standIn }) => standIn ?? []);
  // A single file and a single receipt are meant for each other, whatever their names.
  if (matches.length === 1 && matches[0].evidence.length === 0 && orphans.length === 1 && standIns.length === 0) {
    matches[0].evidence = orphans.splice(0);
  }
  const loose = {
    standIns,
    withdrawals: await withdrawalsIn(receipts),
    findings: await genuineAmong(receipts.filter(({ isFinding }) => isFinding)),
    photos: await genuineAmong(resized(receipts)),
  };
  const asked = new Set(sources ? matches.filter((one) => asksLog || news.concerns(one)) : []);
  const isPrivate = await privacyOf(asked.size > 0 ? manifests : []);
  // Two files may have the same path, but a verdict must never stand beside another file's picture.
  const pictures = new Map(
    chosen.map(({ sha256, picture }) => [sha256, picture && sha256 ? { ...picture, sha256 } : undefined]),
  );

  /** @param {Match} one */
  const demandsOf = (one) => ({ ...pins(asked.has(one)), signal, name: one.path });
  /** @param {Match} one */
  const foresee = (one) => (asked.has(one) ? wantsAbout(one, isPrivate(one), demandsOf(one)) : []);

  /** @type {Result[]} */
  const results = [];
  for await (const one of sources?.prefetching(matches, foresee) ?? matches) {
    await task.step(signal, "progress.checking", results.length, matches.length);
    /** @param {Lookup | null} lookup */
    const question = (lookup) => checkMatch(one, { loose, isPrivate: isPrivate(one) }, lookup, demandsOf(one));
    const answer = await (sources && asked.has(one) ? sources.ask(question) : question(null));
    const result = answer && asked.has(one) ? news.note(one, answer) : answer;
    if (result) results.push({ ...result, picture: one.sha256 ? pictures.get(one.sha256) : undefined });
  }
  const known =
    orphans.length > 0 ? results.flatMap(({ ruling }) => (ruling ? [...ruling.statements, ...ruling.far] : [])) : [];
  const sizes = new Set(known.flatMap(({ claim }) => digestsOfPhoto(claim.signed.attestation)));
  for (const { source } of orphans) {
    // A finding about another size of a photo is shown with the size that was chosen.
    if (source.receipt?.isFinding && source.receipt.digests.some((digest) => sizes.has(digest))) continue;
    results.push({
      path: source.path,
      instead: source.receipt?.standIn
        ? unchecked("absent.entry", "absent.entry.advice")
        : unchecked("absent.file", "absent.file.advice"),
    });
  }

  const further = new Map(found.matches.map((one) => [one.path, one]));
  const packed = await checkPacks(bags, {
    task,
    signal,
    loose,
    sources,
    asksAbout: (file) => asksLog || news.concerns(file),
    claimsFor: (path, options) => furtherClaims(further.get(path), options),
  });
  for (const result of packed.results) {
    const picture = result.sha256 ? pictures.get(result.sha256) : undefined;
    results.push({ ...(result.isAsked ? news.note(result, result) : result), picture });
  }
  return {
    results: matches.length + bags.length > 0 ? results : [],
    skipped: found.skipped.filter((path) => !isPacked({ path })),
    isAsked: asked.size === matches.length && packed.results.every(({ isAsked = asksLog }) => isAsked),
    packs: packed.packs,
    /** Whether nothing was chosen besides packs. */
    arePacked: matches.length === 0 && bags.length > 0,
  };
}

/** Returns what a file's check asks first. A folder would have to be compared twice. @param {Match} match @param {boolean} isPrivate @param {Demands} options */
async function wantsAbout(match, isPrivate, options) {
  const { sha256, contents, evidence } = match;
  if (contents || !sha256) return [];
  const claims = await Promise.all(evidence.map((one) => checkEvidence(match, one, options)));
  return wantsOf({ sha256, claims, isPrivate }, {});
}

/** @param {Chosen} chosen @returns {Chosen} */
const asDocument = (chosen) => ({ ...chosen, kind: "document", receipt: undefined });

/** Checks the receipts that were chosen beside a packed file, and that are about its content. @param {Match | undefined} match @param {Demands} options */
async function furtherClaims(match, options) {
  const claims = match ? await Promise.all(match.evidence.map((one) => checkEvidence(match, one, options))) : [];
  return claims.filter(({ isUnrelated }) => !isUnrelated);
}

/** Returns the genuine withdrawals whose receipts the reader has. @param {Receipt[]} receipts */
async function withdrawalsIn(receipts) {
  const withdrawals = [];
  for (const receipt of receipts) {
    if (receipt.type !== WITHDRAWAL_TYPE) continue;
    const { bytes, digests } = receipt;
    const subject = { sha256: digests[0] ?? "" };
    const { verdict } = await underAnchor(bytes, (trusted) => checkFile(subject, { receipt: bytes }, trusted, {}));
    if (verdict.receipt_valid) withdrawals.push(...digests.map((sha256) => ({ sha256, verdict })));
  }
  return withdrawals;
}

/** Returns the photo statements whose original has several sets of sizes. Only these can add a link. @param {Receipt[]} receipts */
function resized(receipts) {
  const photos = receipts.filter(({ isPhoto }) => isPhoto);
  const last = new Map(photos.map(({ digests }) => [digests[0], digests.join()]));
  const differing = photos.filter(({ digests }) => last.get(digests[0]) !== digests.join());
  const originals = new Set(differing.map(({ digests }) => digests[0]));
  return photos.filter(({ digests }) => originals.has(digests[0]));
}

/** Checks receipts without their files, which may be other sizes of a photo. @param {Receipt[]} receipts */
async function genuineAmong(receipts) {
  const genuine = [];
  for (const { bytes, digests } of receipts) {
    const subject = { sha256: digests[0] ?? "" };
    const claim = await underAnchor(bytes, (trusted) => checkFile(subject, { receipt: bytes }, trusted, pins(false)));
    if (claim.signed) genuine.push({ ...claim, signed: claim.signed });
  }
  return genuine;
}

/**
 * @param {Match} match
 * @param {{ loose: Loose, isPrivate: boolean }} context
 * @param {Lookup | null} lookup
 * @param {Demands} options
 * @returns {Promise<Result | null>} Nothing for a subfolder that the verdicts on its files describe.
 */
async function checkMatch(match, context, lookup, options) {
  const { path, sha256, contents, foreign } = match;
  if (!sha256 && !contents) return { path, instead: unchecked("file.unreadable", "file.unreadable.advice") };

  /** @type {Checked[]} */
  const checked = [];
  for (const evidence of match.evidence) {
    const claim = await checkEvidence(match, evidence, options);
    // Damage to evidence that was set aside says nothing about the file.
    if (!evidence.isSetAside || claim.signed || claim.logged || claim.isUnrelated) checked.push({ claim, evidence });
  }
  const areSignersKnown =
    !lookup || !contents || checked.length < 2 || (await identifySigners(checked, lookup, options));
  const { counted, outdated } = contents ? sortRevisions(checked) : { counted: checked };
  if (match.part && !counted.some(({ claim }) => claim.verdict.failed === "folder")) return null;
  if (counted.length > 0 && counted.every(differsOnlyInLinks))
    return { path, instead: unchecked("folder.links", "folder.links.advice") };

  let search;
  if (lookup && counted.length > 0 && counted.every(isLinkedFromOtherLog)) {
    // The program finds this log's receipt as NAME.ID.jurat. A page can't list a site's folder, so it asks the log.
    const found = await inquireWithObjections({ ...context, sha256, claims: [] }, lookup, options);
    const { decisive, list } = found.ruling;
    if (decisive || list?.checked === false) return { path, ...found, note: say("link.otherLog") };
    search = found.ruling;
  }

  const claims = counted.map(({ claim }) => claim);
  const found = await inquireWithObjections({ ...context, sha256, claims }, lookup, options);
  found.ruling = await withOwnLastWord(found.ruling, { ...context, sha256, claims }, lookup, options);
  if (!areSignersKnown && found.ruling.outcome === "trusted") {
    // A manifest that was left out as a stranger's may be a colleague's newer one.
    found.ruling = { ...found.ruling, outcome: "unchecked", doubt: "key-unproven" };
  }
  return {
    path,
    ...found,
    search,
    mayLackManifests: !areSignersKnown,
    instead: context.isPrivate ? unchecked("file.private", "file.private.advice") : undefined,
    note: outdated
      ? say("folder.outdated", { file: outdated.evidence.source.path, entry: String(outdated.claim.logged?.index) })
      : foreign && say("file.foreign", { file: foreign.source.path }),
  };
}

/** Whether a link loaded a receipt that is about this content, but from another log. @param {Checked} checked */
const isLinkedFromOtherLog = ({ claim, evidence }) =>
  evidence.source.host && !evidence.manifest && claim.isUnrelated && claim.verdict.failed === "log-signature";

/** @param {Match} match @param {Evidence} evidence @param {Demands} options @returns {Promise<Claim>} */
async function checkEvidence({ path, sha256, contents, part }, { receipt, manifest }, options) {
  const entries = contents?.map((one) => ({
    path: (part?.prefix ?? "") + one.path.slice(path.length),
    file: one.sha256 ? { sha256: one.sha256 } : one.file,
  }));
  const claim = await underAnchor(receipt, (trusted) =>
    entries && manifest
      ? checkFolder(entries, { receipt, manifest }, trusted, options, part?.names)
      : checkFile({ sha256: sha256 ?? "" }, { receipt, manifest }, trusted, options),
  );
  const { verdict } = claim;
  if (manifest && verdict.manifest?.predicate) verdict.manifest.predicate = predicateText(manifest);
  return claim;
}

/** A verified manifest's predicate as it was signed: parsing rounds long numbers. @param {Uint8Array} manifest */
function predicateText(manifest) {
  const parts = children(new TextDecoder().decode(manifest).trim());
  return parts[parts.findIndex((part, at) => at % 2 === 0 && JSON.parse(part) === "predicate") + 1];
}

/** A browser follows or skips a link, so a link always seems to differ. @param {Checked} checked */
function differsOnlyInLinks({ claim: { verdict }, evidence: { subjects } }) {
  if (verdict.failed !== "folder" || !verdict.manifest) return false;
  const { missing, added, changed } = verdict.manifest;
  const links = new Set(subjects.filter(({ sha256 }) => sha256 === null).map(({ name }) => name));
  /** @param {string} path */
  const isLinked = (path) => [...path.matchAll(/\/|$/g)].some(({ index }) => links.has(path.slice(0, index)));
  return [...missing, ...added, ...changed].every(isLinked);
}
