// The bookkeeping of an unpacked pack, and the evidence in its `bag-info.txt` (docs/formats.md).

import { fromBase64, utf8 } from "../../../js/src/bytes.js";
import { reportOf } from "../../../js/src/failure.js";
import { fingerprint, fingerprintOf } from "../../../js/src/identity.js";
import { textOf } from "../../../js/src/json.js";
import { checkProof } from "../../../js/src/proof.js";
import { Records } from "../../../js/src/records.js";
import { objectIn, Source } from "../../../js/src/source.js";
import { Tiles } from "../../../js/src/tiles.js";
import { baseName, MIB } from "../files.js";
import { anchor } from "../trust.js";
import { beginning, describeReceipt } from "./selection.js";

/** @import { DatedStanding } from "jurat" */
/** @import { Chosen, Receipt } from "./selection.js" */

const INFO = "bag-info.txt";
const MAX_INFO_BYTES = 256 * MIB;
const MAX_PROOF_BYTES = MIB;
const PROOF = /data\/proofs\/([0-9a-f]{64})\.proof$/;
/** The files that each pack has besides its evidence and the packed files. */
const BOOKKEEPING = [
  "bagit.txt",
  INFO,
  "manifest-sha256.txt",
  "tagmanifest-sha256.txt",
  "data/SUMMARY.txt",
  "data/verify.html",
];

/** @param {Chosen[]} chosen */
const bagsAmong = (chosen) =>
  chosen
    .filter(({ path }) => baseName(path) === INFO)
    .map((info) => {
      const root = info.path.slice(0, -INFO.length);
      return { info, root, proofs: chosen.filter(({ path }) => path.replace(PROOF, "") === root) };
    });

/** Returns the paths of the files that a pack adds, and that nobody signs. @param {Chosen[]} chosen */
export function bookkeepingAmong(chosen) {
  const paths = bagsAmong(chosen)
    .filter(({ proofs }) => proofs.length > 0)
    .flatMap(({ root, proofs }) => [...BOOKKEEPING.map((name) => root + name), ...proofs.map(({ path }) => path)]);
  return new Set(paths);
}

/** Returns the decoded values of the lines that match a pattern. @param {Chosen} info @param {RegExp} pattern */
async function valuesIn({ file }, pattern) {
  const text = new TextDecoder().decode(await beginning(file, MAX_INFO_BYTES).catch(() => undefined));
  // An archive may have folded long lines (RFC 8493, section 2.2.2).
  const unfolded = text.split(/[\r\n]+/).map((line) => (/^[ \t]/.test(line) ? line.trim() : `\n${line.trim()}`));
  return Array.from(unfolded.join("").matchAll(pattern), ([, base64]) => fromBase64(base64) ?? new Uint8Array());
}

/** Returns the packs' receipts about other sizes of photos. @param {Chosen[]} chosen */
export async function linkedReceipts(chosen) {
  const values = bagsAmong(chosen).map(({ info }) => valuesIn(info, /^Jurat-(?:Linked|Related):.*:([\w+/=]+)$/gm));
  return (await Promise.all(values)).flat().map(describeReceipt);
}

/** Returns what the packs prove about the signers of some receipts. @param {Chosen[]} chosen @param {Receipt[]} receipts */
export async function packedStandings(chosen, receipts) {
  const signers = new Map(receipts.flatMap(({ signer }) => (signer ? [[fingerprintOf(signer), signer]] : [])));
  /** @type {DatedStanding[]} */
  const standings = [];
  for (const { info, proofs } of bagsAmong(chosen).filter(({ proofs }) => proofs.length > 0)) {
    // A key whose record doesn't hold stays an author of its own, as it is without a pack.
    const proven = await standingsIn(info, proofs[0], signers.values()).catch((error) => reportOf(error) && []);
    standings.push(...proven);
  }
  const oldestFirst = standings.sort((one, other) => Number(one.log_size) - Number(other.log_size));
  return new Map(oldestFirst.map((standing) => [fingerprint(standing.key), standing]));
}

/** @param {Chosen} info @param {Chosen} proof It has the checkpoint of the records. @param {Iterable<Uint8Array>} keys */
async function standingsIn(info, { path, file }, keys) {
  const proof = await beginning(file, MAX_PROOF_BYTES).catch(() => new Uint8Array());
  const { checkpoint, proven } = checkProof(PROOF.exec(path)?.[1] ?? "", proof, anchor());
  const source = new PackedAnswers(await valuesIn(info, /^Jurat-Record: *([\w+/=]+)$/gm), proof);
  const records = new Records(source, checkpoint, new Tiles(source, checkpoint));

  const standings = [];
  for (const key of keys) {
    const standing = await records.standing(key, proven.as_of);
    if (standing?.proven) standings.push(standing);
  }
  return standings;
}

/** A node's answers about records, as a pack keeps them. It sends no request. */
class PackedAnswers extends Source {
  /** @param {Uint8Array[]} answers @param {Uint8Array} proof The answers lack the checkpoint with which this ends. */
  constructor(answers, proof) {
    super("");
    this.answers = new Map(
      answers.map(objectIn).map((answer) => [`api/v1/subjects/${textOf(answer.sha256)}/proof`, answer]),
    );
    const text = new TextDecoder().decode(proof);
    this.ending = text.slice(text.indexOf("\n\n"));
  }

  /** @param {string} path */
  async request(path) {
    const answer = this.answers.get(path.split("?")[0]);
    const whole = { ...answer, proof: textOf(answer?.proof).trimEnd() + this.ending };
    return { status: answer ? 200 : 404, headers: new Headers(), body: utf8(JSON.stringify(whole)) };
  }
}
