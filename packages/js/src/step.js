// The step that ends an epoch: a change of the council, and the outgoing members' certificate for it.

import { concat, equal, hash, hex, prefixed, u16, u64, utf8 } from "./bytes.js";
import { holds, isKey } from "./ed25519.js";
import { checkCouncilSize, demand, reserve } from "./genesis.js";
import { councilQuorum } from "./policy.js";
import { Reader } from "./reader.js";
import { isIncluded } from "./tree.js";

/** @import { Member } from "./genesis.js" */

/**
 * A council, and the state of the log after which it took over.
 * @typedef {object} Epoch
 * @property {Uint8Array} network
 * @property {bigint} number
 * @property {Member[]} members
 * @property {number} nextId
 * @property {bigint} sequence
 * @property {bigint} size
 * @property {Uint8Array} root
 * @property {Uint8Array} [registry] its digest, which the first epoch lacks
 * @property {Member[]} [signers] of the change that began it
 * @property {Uint8Array | null} [proposal] that approved that change instead
 */

/**
 * @typedef {object} Change
 * @property {number} kind
 * @property {Member} [left]
 * @property {Member} [joined]
 * @property {Member[]} [invited] the three members with which a solo log grows
 * @property {Member} [rejoined] a member with its new voting key
 * @property {boolean} [isDisaster]
 * @property {Member[]} [signers]
 * @property {Uint8Array | null} [proposal]
 */

const JOIN = 1;
const LEAVE = 2;
const REPLACE = 3;
const REJOIN = 4;
const INVITE = 5;
const MAX_REJOINS = 16;
/** Stands in the place of the number of signatures if the registry approved the change. */
const BY_PROPOSAL = 255;
const PROPOSING_OPERATIONS = [13, 20];
const OUTCOME_OFFSET = 10;
const OUTCOME_DONE = 1;

/** @param {Uint8Array} bytes */
const open = (bytes) => new Reader(bytes, "policy");

/** @param {Member} member */
const voteKey = ({ keys }) => keys[1];

/** @param {Member[]} members */
export const councilDigest = (members) => hash(utf8("jurat/v1/council\n"), ...members.map(voteKey));

/** @param {string} label @param {Epoch} epoch @param {Uint8Array[]} body */
const labelled = (label, { network }, ...body) => concat(prefixed(`jurat/v1/${label}`), network, ...body);

/**
 * Verifies a step, and returns the epoch that it begins.
 * @param {Uint8Array} bytes
 * @param {Epoch} epoch
 * @param {Set<string>} used names and keys of all members so far
 */
export function followStep(bytes, epoch, used) {
  const step = open(bytes);
  const change = readChange(open(step.block(4)), epoch, used);
  const { left, joined, invited, rejoined, signers, proposal } = change;
  const link = open(step.block(4));
  const size = step.u64();
  const root = step.bytes(32);
  const registry = step.bytes(32);
  if (joined && proposal) checkAction(provenOperation(open(step.block(4)), epoch, registry, proposal), joined);
  step.end();

  const staying = epoch.members.filter((member) => member !== left);
  const newcomers = invited ?? (joined ? [joined] : []);
  const members = staying.map((member) => (member.id === rejoined?.id ? rejoined : member)).concat(newcomers);
  checkCouncilSize(members.length);

  const expected = certified(change);
  demand(equal(link.bytes(expected.length), expected), "the council certified another change");
  const sequence = link.u64();
  const state = concat(hash(utf8("jurat/v1/state\n"), u64(size), root, registry), [1], councilDigest(members));
  demand(equal(link.bytes(state.length), state), "the council certified another log or other members");
  demand(size > epoch.size && sequence > epoch.sequence, "an epoch ends before it begins");

  const council = labelled("pbft/checkpoint", epoch, u64(epoch.number), councilDigest(epoch.members));
  checkQuorum(link, link.number(2), epoch, (id) => concat(council, u16(id), u64(sequence), state));
  link.end();

  const nextId = epoch.nextId + newcomers.length;
  const number = epoch.number + 1n;
  const next = { ...epoch, number, members, nextId, sequence, size, root, registry, signers, proposal };
  return { ...change, next };
}

/** Returns a change as consensus knows it. @param {Change} change */
function certified({ kind, left, joined, invited, rejoined }) {
  // The link names the first newcomer, and its certificate the digest of all members.
  if (invited) return concat([JOIN], voteKey(invited[0]));
  const old = left ?? rejoined;
  const fresh = joined ?? rejoined;
  return concat([kind], old ? u16(old.id) : [], fresh ? voteKey(fresh) : []);
}

/** @param {Reader} change @param {Epoch} epoch @param {Set<string>} used @returns {Change} */
function readChange(change, epoch, used) {
  const start = change.rest;
  demand(change.u64() === epoch.number, "a change is of another epoch");
  const kind = change.number(1);
  if (kind === REJOIN) return readRejoin(change, start, epoch, used);
  if (kind === INVITE) return readInvitation(change, start, epoch, used);
  demand([JOIN, LEAVE, REPLACE].includes(kind), "a change is of a kind that this version doesn't know");
  const left = kind === JOIN ? undefined : memberWith(change.number(2), epoch);
  const joined = kind === LEAVE ? undefined : readNewcomer(change, epoch, used, left);

  const message = labelled("council-change", epoch, change.since(start));
  const count = change.number(1);
  const proposal = count === BY_PROPOSAL ? change.bytes(kind === REPLACE ? 64 : 32).subarray(0, 32) : null;
  const signers = proposal ? [] : checkQuorum(change, count, epoch, () => message);
  change.end();
  return { kind, left, joined, signers, proposal };
}

/**
 * Reads the change by which a solo log grows.
 * @param {Reader} change
 * @param {Uint8Array} start
 * @param {Epoch} epoch
 * @param {Set<string>} used
 * @returns {Change}
 */
function readInvitation(change, start, epoch, used) {
  demand(epoch.members.length === 1, "only a solo log invites three members at once");
  const _time = change.u64();
  const invited = [0, 1, 2].map((place) => ({ ...readNewcomer(change, epoch, used), id: epoch.nextId + place }));

  const message = labelled("council-change", epoch, change.since(start));
  const signers = checkQuorum(change, change.number(1), epoch, () => message);
  change.end();
  return { kind: INVITE, invited, signers };
}

/**
 * Reads a member's own request for a new voting key.
 * @param {Reader} change
 * @param {Uint8Array} start
 * @param {Epoch} epoch
 * @param {Set<string>} used
 * @returns {Change}
 */
function readRejoin(change, start, epoch, used) {
  const member = memberWith(change.number(2), epoch);
  const name = change.text();
  const keys = Array.from({ length: 4 }, () => change.bytes(32));
  const _nonce = change.bytes(32);
  const disaster = change.number(1);
  const [link, vote] = keys;

  const rejoins = (member.rejoins ?? 0) + 1;
  const isSameSeat = name === member.name && keys.every((key, at) => key === vote || equal(key, member.keys[at]));
  demand(isSameSeat && disaster <= 1, "a rejoin changes more than a voting key");
  demand(epoch.members.length > 1 && rejoins <= MAX_REJOINS, `${name} can't rejoin`);
  // Members bar this key from later rejoins, but from newcomers only as a present voting key.
  const mark = `rejoin ${hex(vote)}`;
  demand(isKey(vote) && !used.has(hex(vote)) && !used.has(mark), "a rejoin needs a new voting key");
  used.add(mark);

  const message = labelled("council-rejoin", epoch, change.since(start));
  for (const key of [link, vote]) demand(holds(change.bytes(64), message, key), `${name} has not signed its rejoin`);
  change.end();
  return { kind: REJOIN, rejoined: { ...member, keys, rejoins }, signers: [member], isDisaster: disaster === 1 };
}

/** @param {Reader} change @param {Epoch} epoch @param {Set<string>} used @param {Member} [left] @returns {Member} */
function readNewcomer(change, epoch, used, left) {
  const start = change.rest;
  const name = change.text();
  const keys = Array.from({ length: 4 }, () => change.bytes(32));
  const _peerAddress = change.text();
  const member = { id: epoch.nextId, name, keys, http: change.text() };
  reserve(member, used, left);
  demand(!epoch.members.some((other) => equal(voteKey(other), voteKey(member))), "a name or a key occurs twice");

  const message = labelled("council-join", epoch, u64(epoch.number), change.since(start));
  for (const key of keys) demand(holds(change.bytes(64), message, key), `a signature of ${name} does not verify`);
  return member;
}

/** @param {number} id @param {Epoch} epoch */
function memberWith(id, { members, number }) {
  const member = members.find((member) => member.id === id);
  demand(member, `epoch ${number} has no member ${id}`);
  return member;
}

/** Returns the signers. @param {Reader} signatures @param {number} count @param {Epoch} epoch @param {(id: number) => Uint8Array} message */
function checkQuorum(signatures, count, epoch, message) {
  demand(count >= councilQuorum(epoch.members.length), `too few members signed the end of epoch ${epoch.number}`);
  let previous = -1;
  return Array.from({ length: count }, () => {
    const member = memberWith(signatures.number(2), epoch);
    const isValid = member.id > previous && holds(signatures.bytes(64), message(member.id), voteKey(member));
    demand(isValid, `a signature of ${member.name} is out of order or does not verify`);
    previous = member.id;
    return member;
  });
}

/**
 * Verifies that the registry with this digest executed a proposal, and returns the operation that made the proposal.
 * @param {Reader} proof
 * @param {Epoch} epoch
 * @param {Uint8Array} registry
 * @param {Uint8Array} proposal
 */
function provenOperation(proof, epoch, registry, proposal) {
  const head = proof.block(2);
  const index = BigInt(proof.number(4));
  const hashes = Array.from({ length: proof.number(1) }, () => proof.bytes(32));
  const operation = proof.block(4);
  const state = proof.rest;

  const digests = [1, 2, 3, 4, 5].map((rules) => hash(utf8(`jurat/v${rules}/registry\n`), epoch.network, head));
  const table = open(head.subarray(-36));
  const size = BigInt(table.number(4));
  const isExecuted =
    digests.some((digest) => equal(digest, registry)) &&
    equal(hash(labelled("registry/operation", epoch, operation)), proposal) &&
    isIncluded({ leaf: hash([0], proposal, state), index, size, root: table.rest, hashes }) &&
    state[OUTCOME_OFFSET] === OUTCOME_DONE;
  demand(isExecuted, "nothing proves that the registry approved a newcomer");
  return open(operation);
}

/** Checks that an operation proposes to add exactly this member. @param {Reader} operation @param {Member} member */
function checkAction(operation, { name, keys }) {
  const [, kind] = operation.bytes(2);
  const _proposer = operation.text();
  const _sequence = operation.u64();
  const _team = operation.text();
  const _affected = Array.from({ length: operation.number(1) }, () => operation.text());
  const action = operation.text();
  const _description = operation.block(2);
  const payload = open(operation.block(4));
  const _federation = payload.text();

  const isAddition = PROPOSING_OPERATIONS.includes(kind) && action === "council.add";
  demand(isAddition && equal(payload.rest, concat(prefixed(name), ...keys)), `the registry did not approve ${name}`);
}
