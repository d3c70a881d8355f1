// A proposal's text, from the operation that made it. A proposal's id is that operation's hash, so the node can't alter it.
// It can invent both, so a text counts only with a proof of its entry, or of an accepted vote that names its id.

import { fromUtf8, hash, hex, parseHexHash, prefixed } from "../../../js/src/bytes.js";
import { Reader } from "../../../js/src/reader.js";
import { council } from "../trust.js";
import { readList } from "./actions.js";
import { optional, Pending } from "./cache.js";
import { proposal, SLOW_MS, search } from "./data.js";

/** Maximum number of operations of the same second that are searched for a proposal. */
const SEARCHED_OPERATIONS = 1024;
const PROPOSING = [13, 20];

/** Returns null on a follower that knows only a policy. @param {Uint8Array} body An operation without its signatures. */
export function idOfOperation(body) {
  const network = parseHexHash(council.anchor?.network);
  return network && hex(hash(prefixed("jurat/v1/registry/operation"), network, body));
}

/** Returns the federation that made an entry, if that is an accepted operation. @param {Uint8Array} entry */
export function actorOf(entry) {
  const signed = new Reader(entry, "registry");
  if (signed.number(2) !== 0x0102) return undefined;
  const reader = new Reader(signed.block(4).subarray(2), "registry");
  const federation = reader.text();
  // Only a key that acts for itself uses sequence 0.
  return reader.u64() === 0n ? undefined : federation;
}

/** Reads the fields of an operation that proposes. @param {Reader} reader */
export function readDraft(reader) {
  const _team = reader.text();
  return {
    affected: readList(reader, () => reader.text()),
    action: reader.text(),
    description: fromUtf8(reader.block(2)) ?? "",
    payload: reader.block(4),
    expires: reader.u64(),
  };
}

/** @param {Uint8Array} entry @param {string} id */
function draftIn(entry, id) {
  const signed = new Reader(entry, "registry");
  const body = signed.number(2) === 0x0102 && signed.block(4);
  if (!body || !PROPOSING.includes(body[1]) || idOfOperation(body) !== id) return undefined;
  const reader = new Reader(body.subarray(2), "registry");
  const proposer = reader.text();
  const _sequence = reader.u64();
  return { proposer, ...readDraft(reader) };
}

/** Returns the text that has a proposal's id. The node's date only says where to look for it. @param {string} id */
export function loggedProposal(id, minAge = SLOW_MS) {
  const created = Date.parse(proposal(id, minAge).created_at);
  const [since, until] = [created, created + 1000].map((time) => new Date(time).toISOString());
  const { rows, isRunning } = search({ kind: "governance", since, until }, SEARCHED_OPERATIONS);
  for (const entry of rows) {
    const draft = optional(() => draftIn(entry.bytes, id));
    if (draft) return { entry, ...draft };
  }
  throw isRunning ? new Pending() : new Error("the node serves no entry with this proposal's id");
}
