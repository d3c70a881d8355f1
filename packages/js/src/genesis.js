// The founding council, and the network id that is a hash of it.

import { concat, hash, hex, prefixed, u16, u32, utf8 } from "./bytes.js";
import { isKey } from "./ed25519.js";
import { Unreadable } from "./failure.js";
import { fieldsOf, isSame, itemsOf, textOf } from "./json.js";
import { COSIGNER, isKeyName, LOG, parseVkey, writeVkey } from "./vkey.js";

/**
 * @typedef {object} Member
 * @property {number} id
 * @property {string} name
 * @property {Uint8Array[]} keys link, vote, log and cosigning key
 * @property {string} [http]
 * @property {number} [rejoins] number of times that the member has replaced its voting key
 */

const MAX_MEMBERS = 100;
const WORK_FUNCTIONS = ["tapehash1", "tapehash2", "tapehash3", "equihash"];
const WORK_RULES = ["zero_bits", "linear"];
const WRITER_MODES = ["open", "limited", "known"];
const DEFAULT_WORK = { algorithm: "tapehash1", code_size: 64, rule: "zero_bits", bulletins: 7, messages: 1 };

/**
 * Refuses a council's history unless the condition is true.
 * @param {unknown} condition
 * @param {string} problem
 * @returns {asserts condition}
 */
export function demand(condition, problem) {
  if (!condition) throw new Unreadable("policy", `the council's history is not valid: ${problem}`);
}

/** @param {number} size */
export const checkCouncilSize = (size) =>
  demand(size === 1 || (size >= 4 && size <= MAX_MEMBERS), `a council has 1 member, or 4 to ${MAX_MEMBERS}`);

/**
 * Adds a member's name and keys to those that can never be used again.
 * @param {Member} member
 * @param {Set<string>} used
 * @param {Member} [replaced] the member whose name this one may take over
 */
export function reserve({ name, keys }, used, replaced) {
  demand(/^[\w-][\w.-]{0,63}$/.test(name) && !["council", "none"].includes(name), "a member's name is not allowed");
  demand(keys.every(isKey), "a member's key is not an Ed25519 key");
  if (replaced?.name === name) used.delete(`name ${name}`);
  for (const mark of [`name ${name}`, ...keys.map(hex)]) {
    demand(!used.has(mark), "a name or a key occurs twice");
    used.add(mark);
  }
}

/** @param {Member} member @param {string} origin */
export const vkeysOf = ({ name, keys: [link, vote, log, cosign] }, origin) => ({
  link: writeVkey(name, LOG, link),
  vote: writeVkey(name, LOG, vote),
  log: writeVkey(origin, LOG, log),
  cosign: writeVkey(`${origin}/${name}`, COSIGNER, cosign),
});

/** @param {unknown} genesis */
export function readGenesis(genesis) {
  const { origin, members, work, registry_rules: rules = 1, writers, ...unknown } = fieldsOf(genesis);
  demand(typeof origin === "string" && isKeyName(origin) && isSame(unknown, {}), "the genesis is malformed");
  checkCouncilSize(itemsOf(members).length);
  const founders = itemsOf(members).map((member, id) => readFounder(fieldsOf(member), id, origin));

  const network = hash(
    utf8("jurat/v1/genesis\n"),
    u16(utf8(origin).length),
    utf8(origin),
    u16(founders.length),
    ...founders.flatMap(({ name, keys }) => [prefixed(name), ...keys]),
    isSame(work ?? DEFAULT_WORK, DEFAULT_WORK) ? [] : encodeWork(fieldsOf(work)),
    rules === 1 ? [] : concat(utf8("registry"), [unsigned(rules, 8)]),
    writers === undefined ? [] : encodeWriters(fieldsOf(writers)),
  );
  return { origin, network, founders, beganWithoutFreeText: fieldsOf(writers).free_text === false };
}

/** @param {Record<string, unknown>} fields @param {number} id @param {string} origin @returns {Member} */
function readFounder({ name, ...vkeys }, id, origin) {
  const keys = ["link", "vote", "log", "cosign"].map((use) => parseVkey(textOf(vkeys[use]))?.key ?? new Uint8Array());
  const member = { id, name: textOf(name), keys };
  demand(isSame(vkeys, vkeysOf(member, origin)), "a founder's keys are malformed");
  return member;
}

/** @param {Record<string, unknown>} writers */
function encodeWriters({ mode, free_text: freeText, strangers, federations, ...unknown }) {
  const number = WRITER_MODES.indexOf(textOf(mode));
  demand(number >= 0 && typeof freeText === "boolean" && isSame(unknown, {}), "the genesis is malformed");
  const allowances = [strangers, federations].flatMap((bytes) => {
    demand(typeof bytes === "number" && Number.isSafeInteger(bytes) && bytes >= 0, "the genesis has a wrong number");
    return [u32(Math.floor(bytes / 2 ** 32)), u32(bytes % 2 ** 32)];
  });
  return concat(utf8("writers"), [number, Number(freeText)], ...allowances);
}

/** @param {Record<string, unknown>} work */
function encodeWork({ algorithm, code_size, tape_size_multiplier, rule, bulletins, messages, ...unknown }) {
  demand(isSame(unknown, {}), "the genesis is malformed");
  return concat(
    [WORK_FUNCTIONS.indexOf(textOf(algorithm)) + 1],
    ...[code_size, tape_size_multiplier].map((size) => u32(unsigned(size ?? 0, 32))),
    [WORK_RULES.indexOf(textOf(rule)) + 1],
    ...[bulletins, messages].map((effort) => u32(unsigned(effort, 32))),
  );
}

/** @param {unknown} value @param {number} bits */
function unsigned(value, bits) {
  demand(typeof value === "number" && value >>> 0 === value && value < 2 ** bits, "the genesis has a wrong number");
  return value;
}
