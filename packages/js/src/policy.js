// Trust policies (C2SP tlog-policy): which logs and witnesses count, and how many of them.

import { equal, fromOctets, fromUtf8, parseDecimal, toOctets } from "./bytes.js";
import { Unreadable } from "./failure.js";
import { parseSaved } from "./saved.js";
import { COSIGNER, LOG, ML_DSA_COSIGNER, parseVkey } from "./vkey.js";

const MAX_POLICY_BYTES = 512 * 1024;
const MAX_ITEMS = 256;

/**
 * @typedef {import("./vkey.js").Vkey & { label: string }} Witness
 * @typedef {{ logs: import("./vkey.js").Vkey[], witnesses: Witness[], named: Map<string, any> }} Policy
 */

/** Reads a policy file as people have it. @returns {Policy} */
export function readPolicy(bytes) {
  if (bytes.length > MAX_POLICY_BYTES) throw new Unreadable("policy", "the policy is too long");
  return parseSaved(bytes, parsePolicy);
}

/**
 * Parses a policy: `logs` and `witnesses` are keys, `groups` refer to witnesses and earlier groups.
 *
 * Names are octets, kept as one character each.
 */
function parsePolicy(bytes) {
  const lines = toOctets(bytes).split("\n");
  if (lines.pop() !== "") {
    throw new Unreadable("policy", "the policy's last line has no line feed; the file may be cut off");
  }
  const policy = { logs: [], witnesses: [], groups: [], named: new Map(), quorum: undefined };
  for (const [at, line] of lines.entries()) {
    const problem = parseLine(line, policy);
    if (problem) throw new Unreadable("policy", `line ${at + 1} of the policy: ${problem}`);
  }
  if (policy.quorum === undefined) throw new Unreadable("policy", "the policy has no quorum line");
  return policy;
}

/** Adds what a line says to the policy, or returns what is wrong with it. The line may be a secret, so it is not quoted. */
function parseLine(line, policy) {
  if (/[\x00-\x08\x0a-\x1f\x7f]/.test(line)) return "a control character is not allowed";
  const [keyword, ...words] = line.split(/[ \t]+/).filter((word) => word !== "");
  if (keyword === undefined || keyword.startsWith("#")) return null;
  const add = KEYWORDS.get(keyword);
  return add ? add(policy, words) : "it does not begin with log, witness, group or quorum";
}

const KEYWORDS = new Map([
  ["log", addLog],
  ["witness", addWitness],
  ["group", addGroup],
  ["quorum", setQuorum],
]);

function addLog({ logs }, words) {
  if (words.length < 1 || words.length > 2) return "expected `log <vkey> [<url>]`";
  const key = readVkey(words[0]);
  return key ? addKey(logs, key, "logs") : "the log's key is not a vkey";
}

function addWitness({ witnesses, named }, words) {
  if (words.length < 2 || words.length > 3) return "expected `witness <name> <vkey> [<url>]`";
  const [name, vkey] = words;
  const key = readVkey(vkey);
  if (!key || ![COSIGNER, ML_DSA_COSIGNER].includes(key.type)) return "the witness's key is not a cosigner's vkey";
  if (isTaken(named, name)) return "the name is taken";
  const witness = { ...key, label: display(name) };
  named.set(name, witness);
  return addKey(witnesses, witness, "witnesses");
}

function addKey(keys, key, what) {
  if (keys.length === MAX_ITEMS) return `a policy has at most ${MAX_ITEMS} ${what}`;
  if (keys.some((other) => equal(other.key, key.key))) return "a public key is listed twice";
  keys.push(key);
  return null;
}

function addGroup({ groups, named }, words) {
  if (words.length < 2) return "expected `group <name> all|any|<k> <member>...`";
  const [name, word, ...names] = words;
  if (groups.length === MAX_ITEMS) return `a policy has at most ${MAX_ITEMS} groups`;
  if (isTaken(named, name)) return "the name is taken";
  const threshold = word === "all" ? names.length : word === "any" ? 1 : Number(parseDecimal(word) ?? 0);
  if (threshold < 1 || threshold > names.length) return `the threshold is not between 1 and ${names.length}`;
  const group = { threshold, members: [] };
  for (const member of names) {
    const found = named.get(member);
    if (!found) return "a member is not a witness or group defined before";
    if ([...groups, group].some(({ members }) => members.includes(found))) {
      return "a member is in a group already";
    }
    group.members.push(found);
  }
  groups.push(group);
  named.set(name, group);
  return null;
}

function setQuorum(policy, words) {
  if (words.length !== 1) return "expected `quorum <name>|none`";
  if (policy.quorum !== undefined) return "the quorum is defined a second time";
  const [name] = words;
  policy.quorum = name === "none" ? null : policy.named.get(name);
  return policy.quorum === undefined ? "the quorum is not a witness or group defined before" : null;
}

const isTaken = (named, name) => name === "none" || named.has(name);
const display = (word) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(fromOctets(word));

function readVkey(word) {
  const text = fromUtf8(fromOctets(word));
  return text === null ? null : parseVkey(text);
}

/** How many more witnesses have to cosign, at least. */
export const missing = (policy, cosigned) =>
  sumOfLeast(policy, (witness) => (cosigned.has(witness) ? 0 : 1), ({ threshold }) => threshold);

/** How many witnesses of the quorum have cosigned. */
export const counted = (policy, cosigned) =>
  sumOfLeast(policy, (witness) => (cosigned.has(witness) ? 1 : 0), ({ members }) => members.length);

/** How many witnesses any two quorums have in common, at least. */
const overlap = (policy) =>
  sumOfLeast(policy, () => 1, ({ threshold, members }) => Math.max(0, 2 * threshold - members.length));

/** Gives each witness a value and each group the sum of its least members' values, as many as it takes. */
function sumOfLeast({ groups, quorum }, valueOf, taken) {
  const values = new Map();
  const value = (member) => values.get(member) ?? valueOf(member);
  for (const group of groups) {
    const least = group.members.map(value).sort((one, other) => one - other).slice(0, taken(group));
    values.set(group, least.reduce((sum, each) => sum + each, 0));
  }
  return quorum === null ? 0 : value(quorum);
}

/** How many of `members` may be faulty, and how many a council of them needs to decide. */
export const faults = (members) => Math.floor((members - 1) / 3);
export const councilQuorum = (members) => Math.ceil((members + faults(members) + 1) / 2);

/** How many members the log of this origin has, as far as the policy lists keys of them: each has one of a kind. */
function logMembers({ logs }, origin) {
  const isMlDsa = logs.filter(({ name }) => name === origin).map(({ type }) => type === ML_DSA_COSIGNER);
  return Math.max(isMlDsa.filter((is) => is).length, isMlDsa.filter((is) => !is).length);
}

/** @param {string} origin @param {Witness} witness */
export const isMemberOf = (origin, { name }) => name.startsWith(`${origin}/`) && /^[^/]+$/.test(name.slice(origin.length + 1));

/** How many members a log has, by its log keys or its cosigning keys. @param {Policy} policy @param {string} origin */
export function countMembers(policy, origin) {
  const names = policy.witnesses.filter((witness) => isMemberOf(origin, witness)).map(({ name }) => name);
  return Math.max(logMembers(policy, origin), new Set(names).size);
}

/**
 * Whether a quorum of the log's own members has signed a checkpoint's whole text, whichever way most of them did: as
 * the log or as cosigners, both with Ed25519. Only then do its extension lines prove anything.
 *
 * One log key may be that of any member. So where the policy names a single member, the lines are believed only if its
 * cosignatures are all that the policy asks for.
 */
export function membersAgree(policy, origin, signedLogs, cosigned) {
  const isMember = (witness) => isMemberOf(origin, witness);
  const signed = signedLogs.filter(({ name, type }) => name === origin && type !== ML_DSA_COSIGNER).length;
  const names = (witnesses) => new Set(witnesses.filter(isMember).map(({ name }) => name)).size;
  const cosigners = names([...cosigned.keys()].filter(({ type }) => type === COSIGNER));
  const members = countMembers(policy, origin);
  if (members === 1) return cosigners === 1 && missing(policy, new Set([...cosigned.keys()].filter(isMember))) === 0;
  return Math.max(cosigners, signed) >= councilQuorum(members);
}

/**
 * Why a minority of a council could make a fork pass, or `null`.
 *
 * Several keys of one origin are taken for the members of a council.
 */
export function weakness(policy) {
  const fewest = missing(policy, new Set());
  if (fewest === 0) return "the policy says `quorum none`: without cosigners a log can show everyone another root";
  for (const { name } of policy.logs) {
    const members = logMembers(policy, name);
    if (members === 1) continue;
    const needed = councilQuorum(members);
    if (fewest < needed) {
      return `the policy lists ${members} keys of ${name} and is content with ${fewest} cosignatures; a council of ${members} needs ${needed}`;
    }
    if (overlap(policy) <= faults(members)) {
      return `the policy has quorums with only ${overlap(policy)} cosigners in common, and ${faults(members)} members of ${name} may be faulty`;
    }
  }
  return null;
}
