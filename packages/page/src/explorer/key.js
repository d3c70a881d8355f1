// A key's page: its standing, and what it has signed.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { fingerprintOf, mayBeStolen } from "../../../js/src/identity.js";
import { LOG, parseVkey, writeVkey } from "../../../js/src/vkey.js";
import { code, definitions, hint, isolated } from "../dom.js";
import { notice } from "../explain.js";
import { describeRevocation, nameIn } from "../signer.js";
import { optional } from "./cache.js";
import { entries, get, PAGE_ROWS } from "./data.js";
import { coverageHint, entryList } from "./entries.js";
import { address, entryLink, federationLink, indexIn, keyLink, nodeWith, pager, signerLink } from "./links.js";
import {
  box,
  capitalised,
  columns,
  few,
  heading,
  panel,
  provenAt,
  reportedPanel,
  tag,
  verifiedPanel,
  words,
} from "./parts.js";
import { standingTags } from "./registry.js";
import { standingOfKey } from "./verification.js";

/** @import { Standing } from "jurat" */
/** @import { Entry } from "./data.js" */
/** @import { Context, Key } from "./types.js" */

/** @param {Standing} standing */
export function keyState(standing) {
  if (mayBeStolen(standing, null)) return tag("Reported stolen", "grave");
  if (standing.revoked_at) return tag(standing.revoked_by ? "Retired" : "Replaced");
  return standing.federation ? tag("In use", "lively") : tag("Not enrolled");
}

/**
 * Returns a key's names as vkeys: the enrolled one first, then those in some entries.
 * @param {string} key In hex.
 * @param {string | null | undefined} enrolledName
 * @param {Entry[]} rows
 */
export function vkeysOf(key, enrolledName, rows = []) {
  const bytes = parseHexHash(key);
  const enrolled = enrolledName && bytes ? [writeVkey(enrolledName, LOG, bytes)] : [];
  const own = rows.flatMap(({ attestation: one }) => (one && hex(one.attestor.key) === key ? one : []));
  // Anyone can log a copy under another name, unless the signature covers the name.
  own.sort((one, other) => Number(other.statement.isNamed) - Number(one.statement.isNamed));
  return [...new Set([...enrolled, ...own.map(({ attestor }) => attestor.text)])];
}

/** @param {Standing} standing */
function showStanding(standing) {
  const { federation, role, enrolled_index: enrolled, ended_index: ended, successor } = standing;
  return [
    standing.revoked_at && notice(describeRevocation(standing)),
    definitions([
      ["State", keyState(standing)],
      [
        "Federation",
        federation
          ? box("tags", federationLink(federation.id), ...standingTags(federation))
          : "None vouches for this key",
      ],
      ["Role", role && capitalised(role)],
      ["Enrolled in", enrolled ? entryLink(enrolled) : null],
      ["Ended in", ended ? entryLink(ended) : null],
      ["Replaced by", successor && keyLink(successor)],
    ]),
  ];
}

/** @param {ReturnType<typeof entries>} page @param {Context} context */
function statements({ rows, next }, { id, query, status }) {
  return [
    entryList(rows, status, "None."),
    coverageHint(rows, next),
    pager(
      ["Newest", query.has("from") && address("key", id)],
      ["Older", next !== null && address("key", id, { from: next })],
    ),
  ];
}

/** @param {Context} context */
export function keyView(context) {
  const { id, query, status } = context;
  const given = parseVkey(id);
  const key = given?.type === LOG ? given.key : parseHexHash(id);
  if (!key) return [heading("Key", "Not a public key"), hint("A key is NAME+ID+KEY, or 64 hex digits.")];

  /** @returns {Key | undefined} */
  const registered = () => (status.following ? undefined : get(`registry/keys/${hex(key)}`));
  const page = () => entries({ start: indexIn(query.get("from")), key: hex(key), count: PAGE_ROWS });
  const enrolledName = optional(registered)?.name;
  const vkeys = vkeysOf(hex(key), enrolledName, optional(page)?.rows);
  const vkey = given ? id : vkeys[0];
  const aliases = vkeys.filter((other) => other !== vkey);
  const said = !optional(() => standingOfKey(key)) && optional(registered);
  const standing = said
    ? reportedPanel("Standing", () => showStanding(said))
    : verifiedPanel("Standing", () => {
        const proven = standingOfKey(key);
        if (!proven) throw new Error("the node proves no standing of this key");
        return [...showStanding(proven), provenAt(proven.as_of ?? null)];
      });
  // Anyone can write a link that puts any name on a trusted key.
  const enrolled = enrolledName && writeVkey(enrolledName, LOG, key);
  const identity = definitions([
    ["Fingerprint", code(fingerprintOf(key))],
    ["With its name", vkey && code(vkey)],
    ["Other names", aliases.length > 0 && few(aliases, signerLink, 10)],
    ["In hex", code(hex(key))],
    ["Held by", nodeWith(hex(key))],
  ]);
  return [
    heading(
      "Key",
      vkey ? words`\u201c${isolated(nameIn(vkey))}\u201d` : code(fingerprintOf(key)),
      hint("Anyone can put any name on a key, so compare the whole fingerprint"),
    ),
    enrolled &&
      enrolled !== vkey &&
      notice(words`This node has the key enrolled under another name: ${signerLink(enrolled)}.`),
    columns([standing], [panel("Public key", null, identity)]),
    reportedPanel("Statements", () => statements(page(), context)),
  ];
}
