// The registry's operations, in words. docs/formats.md has their layouts.

import { hex } from "../../../js/src/bytes.js";
import { Reader } from "../../../js/src/reader.js";
import { formatMilliseconds } from "../../../js/src/time.js";
import { LOG, writeVkey } from "../../../js/src/vkey.js";
import { isolated, localTime } from "../dom.js";
import { describeAction, readFederationLink, readKeys, readList } from "./actions.js";
import { optional } from "./cache.js";
import { idOfOperation, readDraft } from "./drafts.js";
import { address, keyLink, link, memberName, memberWith, signerLink } from "./links.js";
import { federationLink } from "./names.js";
import { few, percent, words } from "./parts.js";

/** @import { Child } from "../dom.js" */
/** @import { Description } from "./sentences.js" */
/** @typedef {{ by: Child, id: string | null, enrolled: Map<string, string>, nameProposal: (id: string) => Child }} Context */
/** @typedef {(reader: Reader, context: Context) => Description} Describe */

const RELATIONSHIPS = ["none", "peer", "parent", "child", "trusted", "allied"];
/** A revocation has terms in place of a grace period if that field begins with one of these numbers. */
const TERMS = 0xa5a0n;
const TERMS_WITH_SUCCESSORS = 0xa5a1n;
/** Evidence has a label, the network id, a kind, the epoch and the council's digest before the member's id. */
const ACCUSED_OFFSET = "jurat/v1/evidence\n".length + 32 + 1 + 8 + 32;

/** @param {bigint} milliseconds */
export const timeAt = (milliseconds) => localTime(formatMilliseconds(milliseconds));

/** @param {string} kind @param {(reader: Reader, context: Context) => Child} act @returns {Describe} */
const simple = (kind, act) => (reader, context) => ({ kind, sentence: words`${context.by} ${act(reader, context)}` });

/** @param {string} verb */
const onProposal = (verb) =>
  simple("Vote", (reader, { nameProposal }) => words`${verb} ${nameProposal(hex(reader.bytes(32)))}`);

/** @param {string} verb */
const interaction = (verb) =>
  simple(
    "Trust",
    (reader) =>
      words`${verb} that an interaction with ${readFederationLink(reader)} ${reader.number(1) ? "went well" : "failed"}`,
  );

/** @param {Reader} reader */
const readKeySet = (reader) => ({ keys: readKeys(reader), threshold: reader.number(1) });

/** @param {Reader} reader @param {Child} by @param {string} verb @returns {Description} */
function settings(reader, by, verb) {
  const sentence = words`${by} ${verb} \u201c${isolated(reader.text())}\u201d`;
  const teams = reader.number(1);
  const flags = reader.number(1);
  return {
    kind: "Registry",
    sentence,
    facts: [
      ["Teams needed", String(teams)],
      ["Outside witness", flags & 1 ? "Required" : "Not required"],
      ["Key recovery", flags & 2 ? "By a vote of the council" : "None"],
    ],
  };
}

/** @type {Describe} */
function register(reader, { by }) {
  readKeySet(reader);
  readList(reader, () => [reader.text(), readKeySet(reader)]);
  return settings(reader, by, "registered as");
}

/** @param {Reader} reader */
const readGroup = (reader) => (reader.number(1) ? `team ${reader.text()}` : "admins");

/** @param {Reader} reader */
function changeKeys(reader) {
  const group = readGroup(reader);
  const { keys, threshold } = readKeySet(reader);
  const added = keys.length > 0 && words`added ${few(keys, (key) => words`the key ${keyLink(key)}`)} to its ${group}`;
  return added ? words`${added}, of whom ${threshold} must sign` : `set the threshold of its ${group} to ${threshold}`;
}

/** @param {Reader} reader @param {Context} context */
function enrol(reader, { enrolled }) {
  return words`enrolled ${few(readKeys(reader), (key) => {
    const vkey = enrolled.get(hex(key));
    return vkey ? signerLink(vkey) : words`the key ${keyLink(key)}`;
  })} to sign for it`;
}

/** @param {Reader} reader */
function revoke(reader) {
  const key = keyLink(reader.bytes(32));
  const field = reader.u64();
  const marker = field >> 48n;
  if (marker !== TERMS && marker !== TERMS_WITH_SUCCESSORS) {
    return words`retired the key ${key}${field > 0n && words`, which works until ${timeAt(field)}`}`;
  }
  const keys = words`the key ${key}${marker === TERMS_WITH_SUCCESSORS && " and its successors"}`;
  const since = BigInt.asUintN(48, field);
  if (since === 0n) return words`revoked ${keys}`;
  // A theft of unknown date is logged as one in the first second of 1970.
  return words`reported ${keys} stolen${since >= 1000n && words` since ${timeAt(since)}`}`;
}

/** @param {Reader} reader */
function establishTrust(reader) {
  const target = readFederationLink(reader);
  const relationship = RELATIONSHIPS[reader.number(1)];
  return relationship === "none" ? words`ended its trust in ${target}` : words`now trusts ${target} (${relationship})`;
}

/** @type {Describe} */
function propose(reader, { by, id }) {
  const { affected, action, description: quote, payload, expires } = readDraft(reader);
  const effect = describeAction(action, payload);
  return {
    kind: "Proposal",
    sentence: words`${by} ${id ? link(address("proposal", id), "proposed") : "proposed"} to ${effect}`,
    quote,
    facts: [
      ["Affects", affected.length > 0 && few(affected, federationLink, Infinity)],
      ["Deadline", timeAt(expires)],
    ],
  };
}

/** @param {Reader} reader */
function accuse(reader) {
  const evidence = new Reader(reader.block(2), "registry");
  // A refused accusation may hold any bytes.
  const member = optional(() => {
    evidence.bytes(ACCUSED_OFFSET);
    return isolated(memberName(evidence.number(2)));
  });
  return words`submitted evidence that ${member ?? "a member"} equivocated`;
}

/** By the operation's kind. @type {Record<number, Describe>} */
const OPERATIONS = {
  1: register,
  2: (reader, { by }) => settings(reader, by, "updated its settings, and goes by"),
  3: simple("Registry", (reader) => `added the team ${reader.text()}`),
  4: simple("Registry", (reader) => `switched its team ${reader.text()} ${reader.number(1) ? "on" : "off"}`),
  5: simple("Registry", () => "dissolved itself"),
  6: simple("Key", changeKeys),
  7: simple("Key", enrol),
  8: simple("Key", (reader) => words`replaced the key ${keyLink(reader.bytes(32))} with ${keyLink(reader.bytes(32))}`),
  9: simple("Key", revoke),
  10: simple("Trust", establishTrust),
  11: interaction("recorded"),
  12: simple(
    "Trust",
    (reader) => words`set its trust in ${readFederationLink(reader)} to ${percent(reader.number(2))}`,
  ),
  13: propose,
  14: onProposal("withdrew"),
  15: onProposal("approved"),
  16: onProposal("rejected"),
  17: onProposal("witnessed"),
  18: simple("Council", accuse),
  19: interaction("noted"),
  20: propose,
};

/** Returns the key and the vkey in a request to enrol. @param {Reader} reader @returns {[string, string]} */
function readRequest(reader) {
  const name = reader.text();
  const key = reader.bytes(32 + 64).subarray(0, 32);
  return [hex(key), writeVkey(name, LOG, key)];
}

/** @param {Reader} signed */
const readSigners = (signed) => readList(signed, () => signed.bytes(32 + 64).subarray(0, 32));

/** @param {Reader} reader */
function readTeamKeys(reader) {
  reader.text();
  return readKeySet(reader).keys;
}

/** Each function reads the keys that an operation brings in, by its kind. @type {Record<number, (reader: Reader) => Uint8Array[]>} */
const ADDED_KEYS = {
  1: (reader) => [...readKeySet(reader).keys, ...readList(reader, readTeamKeys).flat()],
  3: readTeamKeys,
  6(reader) {
    readGroup(reader);
    return readKeys(reader);
  },
  7: readKeys,
  8: (reader) => [reader.bytes(64).subarray(32)],
};

/** Returns the keys that signed an accepted operation, and those that it brought in. @param {Uint8Array} entry */
export function keysInOperation(entry) {
  const signed = new Reader(entry, "registry");
  if (signed.number(2) !== 0x0102) return undefined;
  const reader = new Reader(signed.block(4), "registry");
  const [, kind] = reader.bytes(2);
  const _federation = reader.text();
  const _sequence = reader.u64();
  return {
    signers: readSigners(signed).map((key) => hex(key)),
    added: (ADDED_KEYS[kind]?.(reader) ?? []).map((key) => hex(key)),
  };
}

/** @param {Reader} signed @param {Context["nameProposal"]} nameProposal @returns {Description} */
export function describeOperation(signed, nameProposal) {
  const body = signed.block(4);
  const signers = readSigners(signed);
  const enrolled = new Map(signed.rest.length > 0 ? readList(signed, readRequest) : []);
  const id = idOfOperation(body);

  const reader = new Reader(body, "registry");
  const [, kind] = reader.bytes(2);
  const federation = reader.text();
  // Only a key that acts for itself uses sequence 0: in its own revocation, or in a member's ballot.
  const by = reader.u64() === 0n ? actor(signers[0]) : federationLink(federation);
  const { facts = [], ...rest } = OPERATIONS[kind](reader, { by, id, enrolled, nameProposal });
  return { ...rest, facts: [...facts, ["Signing keys", few(signers, keyLink, Infinity)]] };
}

/** @param {Uint8Array} key */
function actor(key) {
  const member = memberWith(hex(key));
  return member ? words`The member ${isolated(member)}` : "A key's holder";
}
