// The explorer's addresses, and links to them.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { fingerprintOf } from "../../../js/src/identity.js";
import { code, element, isolated } from "../dom.js";
import { nameIn } from "../signer.js";
import { brief } from "../statement.js";
import { council } from "../trust.js";
import { box, words } from "./parts.js";

/** @import { Child } from "../dom.js" */

/** @param {string} view @param {string | number | bigint} id @param {Record<string, string | number | undefined>} fields */
export function address(view, id = "", fields = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) if (value !== undefined) query.set(name, String(value));
  const path = id === "" ? view : `${view}/${encodeURIComponent(String(id)).replaceAll("%3A", ":")}`;
  return String(query) ? `#${path}?${query}` : `#${path}`;
}

/** Reads an index from an address or a search. @param {string | null} text */
export const indexIn = (text) => (/^\d{1,15}$/.test(text ?? "") ? Number(text) : undefined);

/** @param {string} href @param {Child[]} children */
export const link = (href, ...children) => element("a", { href }, ...children);

/** @param {string} digits */
export const shortHex = (digits) => code(`${digits.slice(0, 8)}\u2026`);

/** @param {number | bigint} index */
export const entryLink = (index, text = `entry ${index}`) => link(address("entry", index), text);

/** @param {string} id */
export const proposalLink = (id) => link(address("proposal", id), "proposal ", shortHex(id));

/** Each key chooses its own name, so the name is quoted. @param {string} vkey */
export const signerLink = (vkey) => words`\u201c${link(address("key", vkey), isolated(brief(nameIn(vkey))))}\u201d`;

/** Links to a key by the start of its fingerprint. @param {Uint8Array | string} key Bytes or hex digits. */
export function keyLink(key) {
  const bytes = typeof key === "string" ? (parseHexHash(key) ?? new Uint8Array()) : key;
  const href = address("key", hex(bytes));
  return element("a", { href, className: "unbroken" }, code(`${fingerprintOf(bytes).slice(0, 14)}\u2026`));
}

/** @param {{ name: string | null, sha256: string | null }} subject */
export function fileLink({ name, sha256 }) {
  const text = name?.trim()
    ? isolated(brief(name))
    : words`file ${sha256 ? shortHex(sha256) : "without a SHA-256 checksum"}`;
  return sha256 ? link(address("file", sha256), text) : text;
}

/** Returns the council's verified epochs. A follower that has only a policy knows none. */
export const epochs = () => council.anchor?.history?.epochs ?? [];

/** Returns the present and former members of the council. */
const allMembers = () => epochs().flatMap(({ members }) => members);

export const presentMembers = () => epochs().slice(-1)[0]?.members ?? [];

/** @param {number} id */
export const memberName = (id) => allMembers().find((one) => one.id === id)?.name ?? `member ${id}`;

/** Returns the name of the member with this link key. @param {string} [key] In hex. */
export const memberWith = (key) => allMembers().find(({ keys }) => hex(keys[0]) === key)?.name;

/** Names the node with this link key. A replacement may have taken over its name. @param {string} key In hex. */
export function nodeWith(key) {
  const name = memberWith(key);
  const isPresent = presentMembers().some(({ keys }) => hex(keys[0]) === key);
  return name && `the ${isPresent ? "" : "former "}node ${name}`;
}

/** A row of links to other pages of a list. @param {[string, string | false][]} pages */
export function pager(...pages) {
  const links = pages.map(([text, href]) => href && element("a", { href, className: "button" }, text));
  return links.some(Boolean) && box("pager", ...links);
}

/** Links of which one is chosen. @param {[text: string, href: string, isChosen: boolean][]} options */
export function choice(options) {
  const links = options.map(([text, href, isChosen]) => {
    const made = link(href, text);
    made.setAttribute("aria-current", String(isChosen));
    return made;
  });
  return box("choice", ...links);
}
