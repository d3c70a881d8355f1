// Everything that the browser verifies for the explorer. The package's ordinary verifier makes each decision.

import { concat, hash, hex } from "../../../js/src/bytes.js";
import { inquire } from "../../../js/src/inquiry.js";
import { provenStanding } from "../../../js/src/lookup.js";
import { Reader } from "../../../js/src/reader.js";
import { Records, readFederation, subjectOf, topics } from "../../../js/src/records.js";
import { readStandIn } from "../../../js/src/redaction.js";
import { Source } from "../../../js/src/source.js";
import { Tiles } from "../../../js/src/tiles.js";
import { dateRevocation, dateRevocations } from "../revocation.js";
import { dateOfTheft, pins } from "../signer.js";
import { noteProvenSize, refreshHistory } from "../trust.js";
import { FOR_EVER, optional, Pending } from "./cache.js";
import { advance, Contradiction, fetchCheckpoint, proveSameLog } from "./checkpoint.js";
import { fileOf, idOf, isWithdrawal, statementWithId, targetsOf } from "./data.js";
import { actorOf } from "./drafts.js";
import { epochs } from "./links.js";
import { ProvenLookup, prefetch } from "./lookup.js";
import { isLooselyDated, Prover } from "./prover.js";
import { visit } from "./visit.js";

/** @import { Standing } from "jurat" */
/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Attestation } from "../../../js/src/statement.js" */
/** @import { Entry } from "./data.js" */
/** @typedef {Awaited<ReturnType<typeof judgeFile>>} JudgedFile */
/** @typedef {Awaited<ReturnType<typeof judgeStatement>>} JudgedStatement */
/** @typedef {ReturnType<typeof checkEntry>} CheckedEntry */

/** A busy log would otherwise keep the browser verifying without a pause. */
const RECHECK_MS = 5000;
/** A result stays for this long while it is checked against a newer checkpoint, so that a live list doesn't flicker. */
const GRACE_MS = 2000;

export const nodeUrl = new URL(".", location.href).href;

/** Returns the prover for the node's newest checkpoint. All checks of a view are repeated when it changes. @returns {Prover} */
export function prover() {
  const { responses, checks, contradictions, reportedSize } = visit;
  async function load() {
    const source = new Source(nodeUrl, checks.controller.signal);
    try {
      return new Prover(source, await advance(source, reportedSize), contradictions);
    } catch (error) {
      if (error instanceof Contradiction) contradictions.add(error.message);
      throw error;
    }
  }
  // The checkpoint waits for the checks, or a slow browser would never catch up with a busy log.
  visit.prover = responses.read("prover", load, checks.isLoading ? FOR_EVER : RECHECK_MS);
  if (visit.prover.head.checkpoint.size >= visit.knownSize) return visit.prover;

  // The reader has returned to this view, and the page has seen a newer checkpoint since. Reading again asks for one.
  visit.forgetProofs();
  return prover();
}

/** @template T @param {string} key @param {(prover: Prover) => Promise<T>} verify */
function check(key, verify) {
  const current = prover();
  const { size } = current.head.checkpoint;
  const load = async () => ({ size, value: await current.once(`check ${key}`, () => verify(current)) });
  const result = visit.checks.read(key, load);
  // A node could stall the repeated check, to keep a mark from before a withdrawal on the page.
  if (result.size < size && Math.abs(Date.now() - current.createdAt) > GRACE_MS) throw new Pending();
  return result.value;
}

/** Returns the checkpoint that the node serves to readers, which has the cosignatures of any outside witnesses. */
export const servedCheckpoint = () =>
  check("checkpoint", async ({ source, head }) => {
    const served = await fetchCheckpoint(source, "checkpoint");
    await proveSameLog(source, served.checkpoint, head.checkpoint);
    noteProvenSize(served.checkpoint.size);
    return served;
  });

/** Returns the council's verified epochs, up to the one that the node reports. @param {number} latest */
export const epochsUpTo = (latest) =>
  check(`epoch ${latest}`, async ({ source }) => {
    if (!epochs()[latest]) await refreshHistory(source);
    if (!epochs()[latest]) throw new Error(`the page has no proof of epoch ${latest}`);
    return epochs();
  });

/** Returns the proven time by which an entry was in the log. @param {Prover} prover @param {number} index */
async function dateOf(prover, index) {
  const first = (await prover.entry(index).catch(() => null))?.first;
  return { time: first?.noLaterThan, isLoose: !first || isLooselyDated(first), notBefore: first?.notBefore ?? 0 };
}

/**
 * Whether only the node's choice of a checkpoint may have put an entry after its key's theft.
 * @param {Standing | undefined} standing
 * @param {number} notBefore The proven time before which the entry was not ordered.
 */
export const mayPrecedeTheft = (standing, notBefore) =>
  notBefore < Date.parse((standing && dateOfTheft(standing)) ?? "");

/** @param {number} index */
export const dateOfEntry = (index) => check(`date ${index}`, (prover) => dateOf(prover, index));

/** Returns records that are read from tiles, which is cheaper for the entries of a whole batch. @param {Prover} prover */
function tiledRecords(prover) {
  const { source } = new ProvenLookup(prover);
  const { checkpoint } = prover.head;
  return new Records(source, checkpoint, new Tiles(source, checkpoint));
}

/** Returns the ruling on a file, with the proven times of its withdrawals by index. @param {Prover} prover @param {string} sha256 */
const judgeFile = (prover, sha256) =>
  prover.once(`file ${sha256}`, async () => {
    const lookup = new ProvenLookup(prover);
    const ruling = await inquire({ sha256, claims: [] }, lookup, pins(true));
    const withdrawals = ruling.claims.flatMap(({ withdrawals = [], verdict }) => [verdict.withdrawal, ...withdrawals]);

    const theirs = ruling.statements.filter(({ isTheirs }) => isTheirs);
    const withdrawn = withdrawals.flatMap((one) => one?.index ?? []);
    const stolen = ruling.statements.filter(({ isStolen }) => isStolen);
    const indexes = [...[...theirs, ...stolen].map(({ index }) => index), ...withdrawn];
    const dates = new Map(
      await Promise.all(indexes.map(async (index) => /** @type {const} */ ([index, await dateOf(prover, index)]))),
    );

    const misdated = stolen.filter(({ index, claim }) =>
      mayPrecedeTheft(claim.verdict.attestor_key, dates.get(index)?.notBefore ?? 0),
    );
    // A late date can move a correction behind a theft, and so revive the words that it replaced.
    const mayBeRevived = ruling.outcome === "trusted" && misdated.some(({ isTheirs }) => isTheirs);
    /** @type {Ruling} */
    const cautious = { ...ruling, outcome: "unchecked", doubt: "incomplete" };
    return {
      sha256,
      ruling: mayBeRevived ? cautious : ruling,
      /** The statements that may be from before their key's theft. */
      misdated,
      /** The withheld entries about the file, its other sizes and its statements. */
      withheld: [...lookup.provenTiles.withheld],
      withdrawalTimes: new Map(withdrawn.map((index) => [index, dates.get(index)?.time ?? ""])),
      hasLooseDates: [...dates.values()].some(({ isLoose }) => isLoose),
    };
  });

/** @param {string} sha256 */
export const checkFile = (sha256) =>
  check(`dated file ${sha256}`, async (prover) => {
    const file = await judgeFile(prover, sha256);
    await dateRevocations(file.ruling, tiledRecords(prover));
    return file;
  });

/** @param {Prover} prover @param {Uint8Array} key */
async function standingAt(prover, key) {
  const standing = await provenStanding(await new ProvenLookup(prover).open(subjectOf(topics.start)), key);
  return standing?.proven ? standing : undefined;
}

/** Returns the ruling on a statement's first file, and the statement's part in it. @param {Prover} prover @param {Attestation} attestation */
async function judgeStatement(prover, attestation) {
  const sha256 = fileOf(attestation);
  const file = sha256 ? await judgeFile(prover, sha256) : undefined;
  // A ruling has the statements of all trusted keys, but only the first few of strangers.
  return { file, statement: file?.ruling.statements.find(({ claim }) => claim.signed.id === idOf(attestation)) };
}

/** Finds and judges a statement that a withdrawal names. @param {Prover} prover @param {string} id */
async function judgeTarget(prover, id) {
  const entry = await statementWithId(id);
  if (!entry?.attestation) return [];
  prefetch(prover, entry.attestation);
  const [judged] = await Promise.all([
    judgeStatement(prover, entry.attestation),
    prover.prove(entry.index, entry.bytes),
  ]);
  return [{ ...judged, index: entry.index, attestation: entry.attestation }];
}

/** Proves an entry, or the decision that erased it. @param {Prover} prover @param {Entry} entry */
async function proveEntry(prover, { index, bytes }) {
  const standIn = optional(() => readStandIn(bytes));
  if (!standIn) return { ...(await prover.prove(index, bytes)), decision: null };
  if (standIn.isWithheld) throw new Error("the node withholds the entry");
  if (standIn.index !== BigInt(index)) throw new Contradiction(`its placeholder for entry ${index} is another entry's`);

  const cause = new Reader(standIn.cause, "registry");
  const decision = cause.u64();
  return { ...(await prover.prove(decision, concat([1, 6], cause.bytes(32), standIn.tombstone))), decision };
}

/** Returns an entry, or throws if it lies beyond the page's checkpoint. @param {Entry} entry */
function coveredEntry(entry) {
  if (entry.index >= prover().head.checkpoint.size) throw new Error("no signed checkpoint covers this entry yet");
  return entry;
}

/**
 * Proves an entry with its date, its signer, and the fate of the statement that it is or withdraws.
 * @param {Entry} entry
 * @param {number} maxTargets Maximum number of a withdrawal's statements to look for.
 */
export function checkEntry(entry, maxTargets) {
  const { index, bytes, attestation } = coveredEntry(entry);
  const isWithdrawing = attestation !== undefined && isWithdrawal(attestation);
  const ids = attestation ? targetsOf(attestation) : [];

  return check(`entry ${index} ${hex(hash(bytes))} ${maxTargets}`, async (prover) => {
    if (attestation) prefetch(prover, attestation);
    const actor = optional(() => actorOf(bytes));
    const [proof, standing, judged, targets, federation] = await Promise.all([
      proveEntry(prover, entry),
      attestation && standingAt(prover, attestation.attestor.key).catch(() => undefined),
      attestation && !isWithdrawing ? judgeStatement(prover, attestation) : undefined,
      Promise.all(ids.slice(0, maxTargets).map((id) => judgeTarget(prover, id))),
      actor ? federationAt(prover, actor).catch(() => undefined) : undefined,
    ]);
    return { proof, head: prover.head, actor, federation, standing, judged, targets: targets.flat() };
  });
}

/** Proves that the log has an entry, without judging it. @param {Entry} entry */
export function checkInclusion(entry) {
  const { index, bytes } = coveredEntry(entry);
  return check(`inclusion ${index} ${hex(hash(bytes))}`, (prover) => prover.prove(index, bytes));
}

/** Returns a key's standing, if the log proves it. @param {Uint8Array} key */
export const standingOfKey = (key) =>
  check(`key ${hex(key)}`, async (prover) => {
    const standing = await standingAt(prover, key);
    if (standing) await dateRevocation(standing, tiledRecords(prover));
    return standing;
  });

/** Returns the key that a rotation put in a key's place, even if that one has ended too. @param {Uint8Array} key */
export const replacementOfKey = (key) =>
  check(`replacement ${hex(key)}`, async (prover) => {
    const { records } = await new ProvenLookup(prover).open(subjectOf(topics.start));
    const start = await records.last(topics.start);
    return start && (await records.key(key, start))?.replacedBy;
  });

/** @param {Prover} prover @param {string} id */
async function federationAt(prover, id) {
  const { records, proven } = await new ProvenLookup(prover).open(subjectOf(topics.start));
  const last = await records.last(topics.federation(id));
  return last?.body && { ...readFederation(id, last.body), as_of: proven.as_of };
}

/** Returns a federation's standing, if the log proves it. @param {string} id */
export const standingOfFederation = (id) => check(`federation ${id}`, (prover) => federationAt(prover, id));
