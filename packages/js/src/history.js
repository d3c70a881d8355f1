// A council's history (council.json), verified from its genesis on.

import { equal, fromBase64, fromUtf8, hash, hex, utf8 } from "./bytes.js";
import { Failure } from "./failure.js";
import { demand, readGenesis, reserve, vkeysOf } from "./genesis.js";
import { fieldsOf, isSame, parseJson, textOf } from "./json.js";
import { councilQuorum, readPolicy } from "./policy.js";
import { followStep } from "./step.js";

/** @import { Checkpoint } from "./checkpoint.js" */
/** @import { Member } from "./genesis.js" */
/** @import { Epoch } from "./step.js" */
/** @typedef {{ origin: string, network: string, epochs: Epoch[], beganWithoutFreeText: boolean }} History */

export const MAX_HISTORY_BYTES = 16 * 1024 * 1024;

/** @param {Uint8Array} bytes @returns {History} */
export function readHistory(bytes) {
  const { genesis, epochs: steps, ...rest } = fieldsOf(parseJson(fromUtf8(bytes)));
  demand(Array.isArray(steps), "it is not the JSON that a node serves at /api/v1/council");
  const { origin, network, founders, beganWithoutFreeText } = readGenesis(genesis);
  demand(isSame(rest, { network: hex(network) }), "the network id is not that of the genesis");

  const used = new Set();
  for (const founder of founders) reserve(founder, used);

  /** @type {Epoch[]} */
  const epochs = [
    { network, number: 0n, members: founders, nextId: founders.length, sequence: 0n, size: 0n, root: hash() },
  ];
  for (const { step, ...readable } of steps.map(fieldsOf)) {
    const followed = followStep(fromBase64(textOf(step)) ?? new Uint8Array(), epochs[epochs.length - 1], used);
    demand(isSame(readable, describeStep(followed)), "the readable fields differ from the signed steps");
    epochs.push(followed.next);
  }
  return { origin, network: hex(network), epochs, beganWithoutFreeText };
}

/** @param {ReturnType<typeof followStep>} step */
function describeStep({ left, joined, invited, rejoined, isDisaster, next }) {
  /** @param {Member} [member] */
  const named = (member) => member && { id: member.id, name: member.name, http: member.http };
  return {
    epoch: Number(next.number),
    after_size: Number(next.size),
    after_sequence: Number(next.sequence),
    joined: named(joined),
    invited: invited?.map(named),
    left: named(left),
    rejoined: named(rejoined),
    disaster: isDisaster || undefined,
    members: next.members.map(({ name }) => name),
  };
}

/** @param {History} history @param {number} epoch */
function policyText({ origin, epochs }, epoch) {
  const { members } = epochs[epoch];
  const keys = members.map((member) => {
    const { log, cosign } = vkeysOf(member, origin);
    return `log ${log}\nwitness ${member.name} ${cosign}\n`;
  });
  const names = members.map(({ name }) => name).join(" ");
  return `${keys.join("")}group council ${councilQuorum(members.length)} ${names}\nquorum council\n`;
}

/** @param {History} history @param {number} epoch */
export const policyOf = (history, epoch) => readPolicy(utf8(policyText(history, epoch)));

/**
 * Returns the known epoch whose members have to sign a checkpoint. The size decides, so that members who left can't
 * sign for the log after them.
 * @param {History} history
 * @param {Checkpoint} checkpoint
 */
export function epochOf({ epochs }, { size, root, batch }) {
  const epoch = epochs.slice(1).filter((later) => later.size < size).length;
  const next = epochs[epoch + 1];
  if (batch && (next ? batch.epoch !== BigInt(epoch) : batch.epoch < epoch)) {
    throw new Failure("epoch", `the checkpoint says epoch ${batch.epoch}, and ${size} entries are of epoch ${epoch}`);
  }
  if (next?.size === size && !equal(next.root, root)) {
    throw new Failure("epoch", `the checkpoint's root is not the one that the council certified for ${size} entries`);
  }
  return epoch;
}

/** Returns everything that histories without a conflict say alike of an epoch. @param {History} history @param {number} at */
function identityOf(history, at) {
  const { sequence, size, root, registry, members } = history.epochs[at];
  const seats = members.flatMap(({ name, keys }) => [name, ...keys.map(hex)]);
  return [sequence, size, hex(root), registry && hex(registry), ...seats].join();
}

/** Returns the first epoch on which two histories disagree, or -1. @param {History} one @param {History} other */
export const firstConflict = (one, other) =>
  one.epochs.slice(0, other.epochs.length).findIndex((_, at) => identityOf(one, at) !== identityOf(other, at));

/** Returns the size of a solo log at the moment when it grew, if it did. @param {History | null} history */
export function soloSize(history) {
  const epochs = history?.epochs ?? [];
  return epochs[0]?.members.length === 1 ? epochs.find(({ members }) => members.length > 1)?.size : undefined;
}

/**
 * Returns the name of the operator who alone signs checkpoints of a size, if the log has grown into a council since.
 * @param {History | null} history
 * @param {bigint} size
 */
export function soleOperator(history, size) {
  const last = soloSize(history);
  if (!history || last === undefined || size > last) return undefined;
  return history.epochs[history.epochs.slice(1).filter((later) => later.size < size).length].members[0].name;
}
