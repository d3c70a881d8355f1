// What a proposal decides, in words. docs/formats.md has the layouts of the payloads.

import { fromBase64 } from "../../../js/src/bytes.js";
import { Reader } from "../../../js/src/reader.js";
import { code, isolated } from "../dom.js";
import { optional } from "./cache.js";
import { entryLink, keyLink } from "./links.js";
import { federationLink } from "./names.js";
import { byteSize, joined, words } from "./parts.js";

/** @import { Child } from "../dom.js" */

/** @param {string} name */
const levels = (name) => Array.from({ length: 6 }, (_, level) => `cap.${name}-${level}`);

/** The registry's parameters, by their numbers. */
const PARAMETERS = [
  ...["initial-most", "success-step", "failure-step", "least", "witness-least"].map((name) => `trust.${name}`),
  ...["level", "days", "successes"].flatMap(levels),
  ...["unknown", "successes-most"].map((name) => `reputation.${name}`),
  ...["window-days", "mutual-proposals", "proposals-least", "mutual-share"].map((name) => `collusion.${name}`),
  ...["approvals-least", "approval-high", "approval-medium", "refuse"].map((name) => `collusion.${name}`),
];

const WRITER_MODES = [
  "let anyone write without limit",
  "limit all writers by daily quotas",
  "let only seated and admitted federations write",
];

/** Reads a list that follows its count. @template T @param {Reader} reader @param {(reader: Reader) => T} readItem */
export const readList = (reader, readItem) => Array.from({ length: reader.number(1) }, () => readItem(reader));

/** @param {Reader} reader */
export const readKeys = (reader) => readList(reader, () => reader.bytes(32));

/** @param {Reader} reader */
export const readFederationLink = (reader) => federationLink(reader.text());

/** The settings for writers, by their numbers. @type {((reader: Reader) => Child)[]} */
const WRITER_SETTINGS = [
  (reader) => WRITER_MODES[reader.number(1)],
  (reader) => (reader.number(1) ? "let strangers log free text" : "let strangers log only the checksums of files"),
  (reader) => `give all strangers together ${byteSize(reader.u64())} a day`,
  (reader) => `give each known federation ${byteSize(reader.u64())} a day`,
  (reader) => words`give ${readFederationLink(reader)} ${byteSize(reader.u64())} a day`,
];

/** Each function reads a payload, and returns words that can follow "to". @type {Record<string, (reader: Reader) => HTMLElement>} */
const ACTIONS = {
  "council.add": (reader) =>
    words`give ${readFederationLink(reader)} a seat on the council, as ${isolated(reader.text())}`,
  "council.remove": (reader) => words`remove ${readFederationLink(reader)} from the council`,
  "federation.suspend": (reader) => words`suspend ${readFederationLink(reader)}`,
  "federation.reinstate": (reader) => words`reinstate ${readFederationLink(reader)}`,
  "federation.admit": (reader) => {
    const federation = readFederationLink(reader);
    return words`${reader.number(1) ? "admit" : "end the admission of"} ${federation}`;
  },
  "federation.recover": (reader) =>
    words`replace the admin keys of ${readFederationLink(reader)} with ${joined(readKeys(reader).map(keyLink))}, of which ${reader.number(1)} must sign`,
  "policy.set": (reader) =>
    words`set ${joined(readList(reader, () => words`${code(PARAMETERS[reader.number(1)])} to ${reader.number(4)}`))}`,
  "log.erase": (reader) => {
    const erased = [readTombstone(reader)];
    while (reader.rest.length > 0) erased.push(readTombstone(reader));
    return words`erase ${joined(erased)}`;
  },
  "log.writers": (reader) => joined(readList(reader, () => WRITER_SETTINGS[reader.number(1)](reader))),
  "registry.rules": (reader) => words`adopt version ${reader.number(1)} of the registry's rules`,
  "registry.adopt-rules-4": () => words`adopt version 4 of the registry's rules`,
  "bulletins.price": (reader) =>
    reader.rest.length === 4
      ? words`require ${reader.number(4)} bits of proof of work for a bulletin`
      : words`restore the founders' proof of work for bulletins`,
};

/** Returns a link to the entry that a tombstone describes. @param {Reader} reader */
function readTombstone(reader) {
  const index = reader.u64();
  reader.bytes(2 + 2 + 4 * 32);
  reader.bytes(32 * reader.number(2));
  return entryLink(index);
}

/** @param {string} action @param {Uint8Array | null} payload Null if it is unknown. */
export function describeAction(action, payload) {
  if (!Object.keys(ACTIONS).includes(action)) return words`agree on ${code(action)}`;
  const effect = payload && optional(() => ACTIONS[action](new Reader(payload, "registry")));
  return effect ?? words`decide on ${code(action)}`;
}

/** A node sends an empty payload for a withheld proposal. @param {{ action: string, payload?: string }} proposal */
export const effectOf = ({ action, payload }) => describeAction(action, payload ? fromBase64(payload) : null);
