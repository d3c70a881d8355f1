// The proof that a pack has every statement about its files. Its checksums prove nothing, since anyone can write them
// again; the subject map in a signed checkpoint does.

import { readAnchor, updateAnchor } from "../../../js/src/anchor.js";
import { equal, hash, hex, parseHexHash, utf8 } from "../../../js/src/bytes.js";
import { checkFile } from "../../../js/src/claim.js";
import { Failure, reportOf, Unreadable, Unrelated } from "../../../js/src/failure.js";
import { digestsOfPhoto } from "../../../js/src/photo.js";
import { checkSavedProof } from "../../../js/src/proof.js";
import { readReceipt } from "../../../js/src/receipt.js";
import { provingLeaf, readStandIn } from "../../../js/src/redaction.js";
import { restoreText, Undecodable } from "../../../js/src/saved.js";
import { leafHash, parseAttestation } from "../../../js/src/statement.js";
import { chainOf } from "../../../js/src/subject-map.js";
import { isIncluded } from "../../../js/src/tree.js";
import { Changed, damaged, HISTORY } from "./bag.js";

/** @import { Anchor } from "../../../js/src/anchor.js" */
/** @import { Genuine } from "../../../js/src/claim.js" */
/** @import { Contents } from "./contents.js" */
/** @typedef {ReturnType<typeof checkSavedProof> & { note: string, proof: string }} Proof */

/** The checks that say whom the reader trusts, and not that a pack is damaged. */
const OF_ANCHOR = ["log-signature", "quorum", "epoch", "policy", "history"];

/** @param {string} subject */
const keyOf = (subject) => hex(hash([0x13], parseHexHash(subject) ?? []));

/** @param {string} part @param {unknown} error */
function faultIn(part, error) {
  const isDamage = error instanceof Undecodable || (error instanceof Failure && !OF_ANCHOR.includes(error.check));
  return isDamage ? damaged(`${part}: ${error.message}`) : error;
}

/** @template T @param {string} part @param {() => T} read */
function reading(part, read) {
  try {
    return read();
  } catch (error) {
    throw faultIn(part, error);
  }
}

/** @param {Contents} contents */
function historyIn({ history }) {
  try {
    const offered = readAnchor(history);
    if (offered.history) return offered;
  } catch (error) {
    reportOf(error);
  }
  throw damaged(`its ${HISTORY} is missing or not valid`);
}

/** All statements about the files of a pack, and all withdrawals of these, at one checkpoint. */
export class Recording {
  /** The entries whose receipts hold. @type {Map<bigint, Genuine>} */
  entries = new Map();
  /** The stand-ins of erased and withheld entries. @type {Map<bigint, Uint8Array>} */
  standIns = new Map();
  /** Whoever makes a pack can claim of any entry that it is withheld. @type {Set<bigint>} */
  withheld = new Set();
  /** The indexes of all entries, ascending, by key in the subject map. @type {Map<string, bigint[]>} */
  lists = new Map();
  /** The subjects whose lists are proven to be complete. @type {Map<string, Proof>} */
  proofs = new Map();
  /** The subjects with an entry for which only former members vouch. They may have replaced it. @type {Set<string>} */
  unproven = new Set();

  /** Verifies the checkpoint as of which a pack claims to be complete. @param {Contents} contents @param {Anchor} anchor */
  constructor(contents, anchor) {
    this.contents = contents;
    const offered = historyIn(contents);
    if (anchor.history && anchor.network !== offered.network) {
      throw new Unrelated("log-signature", "the pack belongs to another network");
    }
    // The pack's history can only continue the reader's, by steps that the reader's council signed.
    this.anchor = anchor.history ? updateAnchor(anchor, offered) : anchor;

    const [first] = [...contents.proofs].sort(([one], [other]) => (one < other ? -1 : 1));
    if (!first) throw damaged("it has no proofs");
    const [subject, bytes] = first;
    this.head = reading(`the proof about ${subject}`, () => this.checkProof(subject, restoreText(bytes)));
  }

  /**
   * Checks the receipts and proofs of a pack. Its records are checked when a verdict needs them, as a node's are.
   * @param {Contents} contents
   * @param {Anchor} anchor
   * @param {() => unknown} [step] Called before each receipt.
   */
  static async of(contents, anchor, step) {
    const recording = new Recording(contents, anchor);
    for (const [index, receipt] of contents.receipts) {
      await step?.();
      await recording.add(BigInt(index), receipt).catch((error) => {
        throw faultIn(`receipts/${index}.jurat`, error);
      });
    }
    for (const [index, bytes] of contents.redacted) {
      reading(`redacted/${index}.proof`, () => recording.addStandIn(BigInt(index), bytes));
    }
    for (const list of recording.lists.values()) list.sort((one, other) => Number(one - other));
    recording.checkLists();
    return recording;
  }

  /** @param {string} subject */
  list = (subject) => this.lists.get(keyOf(subject)) ?? [];

  /** Returns the statements about a subject. @param {string} subject */
  about = (subject) => this.list(subject).flatMap((index) => this.entries.get(index) ?? []);

  /** Whether an entry about a subject is erased or withheld. @param {string} subject */
  hasStandIn = (subject) => this.list(subject).some((index) => this.standIns.has(index));

  /** @param {string} subject */
  hasWithheld = (subject) => this.list(subject).some((index) => this.withheld.has(index));

  /** @param {string} subject @param {string} proof @returns {Proof} */
  checkProof(subject, proof) {
    const note = proof.slice(proof.indexOf("\n\n") + 2);
    return { ...checkSavedProof(subject, utf8(proof), this.anchor), note, proof };
  }

  /** @param {bigint} index @param {Uint8Array} receipt */
  async add(index, receipt) {
    const attestation = parseAttestation(readReceipt(receipt).extra);
    const subjects = new Set(attestation.statement.subjects.flatMap(({ sha256 }) => sha256 ?? []));
    const [sha256] = subjects;
    if (!sha256) throw damaged("it names no SHA-256 digest");

    const claim = await checkFile({ sha256 }, { receipt }, this.anchor, {});
    const { signed, verdict } = claim;
    if (!verdict.receipt_valid) throw new (verdict.checked ? Failure : Unreadable)(verdict.failed, verdict.reason);
    const { checkpoint, proven } = this.head;
    if (signed?.index !== Number(index) || signed.checkpoint.origin !== checkpoint.origin) {
      throw damaged("it is the receipt of another entry");
    }

    // The subject map commits only to indexes, and an ended epoch's keys can sign a receipt for any entry at one of theirs.
    const hashes = this.contents.inclusions.get(index);
    if (hashes && !isIncluded({ ...checkpoint, leaf: leafHash(attestation), index, hashes })) {
      throw damaged("the log has another entry at its index");
    }
    // The checkpoint of a change is of the ended epoch, although present members give the pack its date.
    const isWeaker = proven.as_of && !proven.dated_by.former_members && verdict.dated_by.former_members;
    if (!hashes && (isWeaker || signed.checkpoint.batch?.epoch !== checkpoint.batch?.epoch)) {
      for (const subject of subjects) this.unproven.add(subject);
    }
    this.entries.set(index, { ...claim, signed });
    this.addToLists(index, [...subjects].map(keyOf));
  }

  /** @param {bigint} index @param {Uint8Array} bytes */
  addStandIn(index, bytes) {
    const { extra, hashes } = readReceipt(bytes);
    const standIn = readStandIn(extra);
    if (standIn?.index !== index || !isIncluded({ ...this.head.checkpoint, ...provingLeaf(standIn), hashes })) {
      throw damaged("the stand-in is not proven");
    }
    this.standIns.set(index, extra);
    if (standIn.isWithheld) this.withheld.add(index);
    this.addToLists(index, standIn.keys);
  }

  /** @param {bigint} index @param {string[]} keys */
  addToLists(index, keys) {
    for (const key of keys) {
      if (!this.lists.has(key)) this.lists.set(key, []);
      this.lists.get(key)?.push(index);
    }
  }

  checkLists() {
    const { files, proofs, receipts, redacted } = this.contents;
    const unknown = [...files].filter(([, sha256]) => !proofs.has(sha256)).map(([name]) => name);
    const digests = new Set(files.values());
    // A verdict that needs the proof about a size, and doesn't find it, says so itself.
    // The second pass finds the sizes that share only the original with a packed file.
    for (let pass = 0; pass < 2; pass += 1) {
      const sizes = [...digests].flatMap(this.about).flatMap(({ signed }) => digestsOfPhoto(signed.attestation));
      for (const size of sizes) if (proofs.has(size)) digests.add(size);
    }
    const subjects = new Set([...digests, ...[...digests].flatMap(this.about).map(({ signed }) => signed.id)]);
    const hasSpareProofs = [...proofs.keys()].some((subject) => !subjects.has(subject));
    // A file that was changed has no proof, and leaves the proof about its former content behind.
    if (unknown.length > 0 && hasSpareProofs) throw new Changed(unknown);

    for (const subject of subjects) reading(`the entries about ${subject}`, () => this.checkList(subject));
    if (hasSpareProofs || new Set([...subjects].flatMap(this.list)).size !== receipts.size + redacted.size) {
      throw damaged("it has receipts or proofs of a file that was taken out");
    }
  }

  /** All proofs must lead to one root, or an older proof could hide a withdrawal. @param {string} subject */
  checkList(subject) {
    const bytes = this.contents.proofs.get(subject);
    if (!bytes) throw damaged("their proof is missing");
    const proof = this.checkProof(subject, `${restoreText(bytes).split("\n\n")[0]}\n\n${this.head.note}`);
    const list = this.list(subject);
    if (!equal(chainOf(list), proof.chain)) {
      throw damaged(
        `the log had ${proof.proven.entries} and the pack has ${list.length}: one was taken out or replaced`,
      );
    }
    this.proofs.set(subject, proof);
  }
}
