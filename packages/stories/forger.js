// A relay in front of a story's log that holds every retired key, and in a council that of one present member.

import { hash, hex, toBase64, utf8 } from "../js/src/bytes.js";
import { parseCheckpoint } from "../js/src/checkpoint.js";
import { generateKey } from "../js/src/index.js";
import { parseNote } from "../js/src/note.js";
import { readReceipt } from "../js/src/receipt.js";
import { Source } from "../js/src/source.js";
import { leafHash, parseAttestation, signedMessage, writeEnvelope } from "../js/src/statement.js";
import { Tiles } from "../js/src/tiles.js";
import { node } from "../js/src/tree.js";
import { attestationIn, get, sizeOf } from "../situations/recording.js";
import { Liar, laterReceipt } from "./liar.js";
import { signedNote } from "./node-keys.js";

/** @import { ChangingStage } from "./changes.js" */
/**
 * @typedef {object} Forgery
 * @property {number} [seconds] The time that it gives to the batches of ended epochs.
 * @property {number} [from] The size from which on it does so.
 * @property {number} [until] The size up to which it does so.
 * @property {boolean} [hidesDates] Whether it gives later receipts in place of the present council's.
 * @property {number} [end] The size at which it lets the log end, with today's date.
 */

const BATCH_TIME = /(?<=^jurat\.batch \d+ \d+ )\d+$/m;

/** Splits a receipt, a proof or a note at its checkpoint. @param {string} document */
function split(document) {
  const parts = document.split("\n\n");
  const [text, signatures] = parts.splice(-2);
  return { head: parts.map((part) => `${part}\n\n`).join(""), text: `${text}\n`, signatures };
}

export class Forger extends Liar {
  /** @type {Forgery} */
  forgery = {};

  /** @param {ChangingStage} stage */
  constructor(stage) {
    super();
    this.stage = stage;
  }

  /** Returns the leaked keys of the members who sign a checkpoint of some size. @param {number} size */
  signersOf(size) {
    const { epochs, changes, leaked } = this.stage;
    return epochs[changes.filter((change) => change < size).length].filter((member) => leaked.includes(member));
  }

  /** Whether it can sign any checkpoint of some size. @param {number} size */
  hasQuorum = (size) => this.signersOf(size).length >= (this.stage.isSolo ? 1 : 3);

  /**
   * Signs a checkpoint at some time. The other members' lines stay, since they hold as long as the text does.
   * @param {string} text
   * @param {number} seconds
   * @param {string} genuine The lines of its true signatures.
   */
  sign(text, seconds, genuine = "") {
    const signers = this.signersOf(sizeOf(text)).map(({ name, directory }) => ({
      name,
      key: this.stage.read(`${directory}/node.key`),
      seconds,
    }));
    const isByOther = (line) =>
      /^\S+ \S+\/\S+\/\S+ /.test(line) && !signers.some(({ name }) => line.includes(`/${name} `));
    return (
      signedNote(text, signers[0].key, signers) +
      genuine
        .split(/(?<=\n)/)
        .filter(isByOther)
        .join("")
    );
  }

  /** Gives an ended epoch's checkpoint the dates that the forgery asks for. @param {string} document */
  redate(document) {
    const { head, text, signatures } = split(document);
    const { seconds, from = 0, until = Infinity, end } = this.forgery;
    const size = sizeOf(text);
    if (size === end) return head + this.sign(text, Math.floor(Date.now() / 1000), signatures);
    if (!seconds || size < from || size > Math.min(until, this.stage.changes.at(-1))) return document;
    if (!this.hasQuorum(size)) return head + this.sign(text, seconds, signatures);
    return head + this.sign(text.replace(BATCH_TIME, `${seconds}000`), seconds);
  }

  /** @param {string} route */
  async respond(route) {
    const { end, hidesDates } = this.forgery;
    if (end && route.startsWith("/checkpoint")) {
      const { proof } = JSON.parse(await get(`${this.node}/api/v1/subjects/${"0".repeat(64)}/proof?size=${end}`));
      return { status: 200, body: this.redate(proof.slice(proof.indexOf("\n\n") + 2)) };
    }
    const honest = await super.respond(end && route.endsWith("/proof") ? `${route}?size=${end}` : route);
    if (honest.status !== 200 || !/\/receipts\/|\/proof/.test(route)) return honest;

    const answer = JSON.parse(honest.body);
    const isPresent = (document) => sizeOf(split(document).text) > this.stage.changes.at(-1);
    if (hidesDates && answer.receipt && isPresent(answer.receipt)) {
      answer.receipt = await laterReceipt(this.node, answer.receipt);
    }
    const asksForPast = !route.endsWith(`size=${sizeOf(await get(`${this.node}/checkpoint?certified`))}`);
    if (hidesDates && answer.proof && route.includes("size=") && asksForPast && isPresent(answer.proof)) {
      return { status: 404, body: "" };
    }
    for (const field of ["receipt", "proof"]) answer[field] &&= this.redate(answer[field]);
    return { status: 200, body: JSON.stringify(answer) };
  }

  /**
   * Returns a receipt that has a stranger's statement about the same files at an index, or `null` if that takes more keys.
   * @param {number} index
   */
  async replacement(index) {
    const note = parseNote(await get(`${this.node}/checkpoint`));
    const entry = await new Tiles(new Source(this.node), parseCheckpoint(note.text)).entry(BigInt(index));
    const { receipt } = JSON.parse(await get(`${this.node}/api/v1/receipts/${hex(hash([0], entry))}`));
    const { head, text } = split(receipt);
    if (!this.hasQuorum(index + 1) || sizeOf(text) !== index + 1) return null;

    const stranger = generateKey("stranger.example");
    const { payloadType, payload } = attestationIn(receipt);
    const { _type, subject } = JSON.parse(Buffer.from(payload));
    const harmless = { _type, subject, predicateType: "urn:jurat:attestation:v1" };
    const unsigned = { payloadType, payload: utf8(JSON.stringify(harmless)) };
    const signature = await stranger.sign(signedMessage(unsigned));
    const envelope = utf8(writeEnvelope(stranger.vkey, { ...unsigned, signature }));

    // The last entry of a tree has only left siblings.
    const { hashes } = readReceipt(utf8(receipt));
    const root = hashes.reduce((reached, sibling) => node(sibling, reached), leafHash(parseAttestation(envelope)));
    const forged = text.split("\n").with(2, toBase64(root)).join("\n");
    const seconds = Math.floor(Number(BATCH_TIME.exec(text)[0]) / 1000);
    return head.replace(/^extra .*/m, `extra ${toBase64(envelope)}`) + this.sign(forged, seconds);
  }
}
