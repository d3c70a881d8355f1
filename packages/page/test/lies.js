// The lies that a relay can tell about one response of a node.

import { createHash } from "node:crypto";
import { hash, hex, prefixed } from "../../js/src/bytes.js";

export const FORGED = "FORGED";
export const FALSE_TIME = "2019-05-01T10:00:00.000Z";

/** Replaces a word that every caption, reason and description of the test's log has. The length stays. */
const forge = (text) => text.replaceAll("honest", FORGED);

/** Returns another value of the same form. */
function altered(value) {
  if (typeof value === "boolean") return !value;
  if (typeof value === "number") return value + 1;
  if (typeof value !== "string") return FORGED;
  if (/^\d{4}-\d\d-\d\dT/.test(value)) return FALSE_TIME;
  if (/^[0-9a-f]{64}$/.test(value)) return (value[0] === "0" ? "1" : "0") + value.slice(1);
  // In a checkpoint or a subject proof, a root or a sibling changes.
  if (value.includes("\n\n")) return value.replace(/\S(?=\S{42}=\n)/, (first) => (first === "A" ? "B" : "A"));
  if (!/^[\w+/]{40,}=*$/.test(value)) return FORGED;

  const bytes = Buffer.from(value, "base64");
  const forged = Buffer.from(forge(bytes.toString("latin1")), "latin1");
  if (forged.equals(bytes)) forged[forged.length - 1] ^= 1;
  return forged.toString("base64");
}

/** Returns the paths of all values in some JSON. The items of a list share the step `*`. */
function pathsIn(value, path = []) {
  if (value === null || typeof value !== "object") return [path];
  const steps = Object.entries(value).map(([name, part]) => [Array.isArray(value) ? "*" : name, part]);
  return [path, ...steps.flatMap(([step, part]) => pathsIn(part, [...path, step]))];
}

function edited(value, [step, ...rest], edit) {
  if (step === undefined) return edit(value);
  if (step === "*") return Array.isArray(value) ? value.map((item) => edited(item, rest, edit)) : value;
  return value && step in value ? { ...value, [step]: edited(value[step], rest, edit) } : value;
}

/** Returns the lies about the fields of a body. Each has a name, and a function from the body to a false one. */
export function liesAbout(body) {
  if (!body.startsWith("{")) return [{ name: "alter the text", tell: altered }];
  const paths = new Set(pathsIn(JSON.parse(body)).map((path) => path.join(".")));
  paths.delete("");

  const edits = {
    alter: (value) => (Array.isArray(value) ? value.slice(1) : altered(value)),
    omit: () => undefined,
  };
  return [...paths].flatMap((path) =>
    Object.entries(edits).map(([verb, edit]) => ({
      name: `${verb} ${path}`,
      tell: (text) => JSON.stringify(edited(JSON.parse(text), path.split("."), edit)),
    })),
  );
}

/** Returns the lie that dates each entry by a later checkpoint. All its proofs hold. */
export const postdating = (checkpoint) => ({
  name: "postdate",
  tell(text) {
    const json = JSON.parse(text);
    for (const entry of json.entries) {
      Object.assign(entry, { first_checkpoint: checkpoint, first_hashes: entry.hashes, consistency: [] });
    }
    return JSON.stringify(json);
  },
});

/** Returns a value without the items of its lists. */
function withoutItems(value) {
  if (Array.isArray(value)) return [];
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withoutItems(part)]));
}

/** These lies have the status 200, but tell nothing. */
export const EMPTYING = [
  { name: "empty the body", tell: (text) => (text.startsWith("{") ? "{}" : "") },
  {
    name: "empty the lists",
    tell: (text) => (text.startsWith("{") ? JSON.stringify(withoutItems(JSON.parse(text))) : text),
  },
];

/** Sorts items by a seed and their names. Ids, keys and times differ in each run, so a name must have none. */
export function shuffled(items, seed, nameOf) {
  const rank = (item) =>
    createHash("sha256")
      .update(`${seed} ${nameOf(item)}`)
      .digest()
      .readUInt32BE();
  return [...items].sort((one, other) => rank(one) - rank(other));
}

/** Returns a request's path without its ids and values. */
export const routeOf = (path) => path.replace(/=[^&]*|[0-9a-f]{64}/g, "");

/** Returns the pairs of lies about different responses: the first few that a seed picks, or many for the seed "all". */
export function pairsOf(lies, seed, count) {
  const pairs = lies.flatMap((one, at) =>
    lies.slice(0, at).flatMap((other) => (one.kind === other.kind ? [] : [[other, one]])),
  );
  const nameOf = (pair) => pair.map(({ kind, name }) => `${routeOf(kind)} ${name}`).join();
  return shuffled(pairs, seed, nameOf).slice(0, seed === "all" ? 20 * count : count);
}

/** Returns the id of the proposal in an entry. */
function proposalIdOf(entry, network) {
  const body = entry.subarray(6, 6 + entry.readUInt32BE(2));
  return hex(hash(prefixed("jurat/v1/registry/operation"), Buffer.from(network, "hex"), body));
}

/**
 * Invents a proposal from a real one's entry. Its text has its id, and the node lists it at `index`.
 * Returns the id, and a function from a request's path and the honest node to the response.
 */
export function inventedProposal(entry, network, index) {
  const forged = Buffer.from(forge(entry.toString("latin1")), "latin1");
  const [trueId, id] = [entry, forged].map((one) => proposalIdOf(one, network));
  async function respond(path, honest) {
    const response = await honest(path.replace(id, trueId));
    if (path.startsWith("/api/v1/proposals")) return { ...response, body: forge(response.body.replaceAll(trueId, id)) };
    if (!/kind=governance.*since=/.test(path)) return response;
    const page = JSON.parse(response.body);
    const newest = { ...page.newest, positions: [{ ...page.newest.positions[0], index }], next: null };
    return { ...response, body: JSON.stringify({ ...page, records: [forged.toString("base64")], newest }) };
  }
  return { id, respond };
}
