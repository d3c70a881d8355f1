// A key's page: its standing, and what it has signed.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { fingerprintOf, mayBeStolen } from "../../../js/src/identity.js";
import { LOG, parseVkey, writeVkey } from "../../../js/src/vkey.js";
import { code, definitions, hint, isolated } from "../dom.js";
import { notice } from "../explain.js";
import { dateOfTheft, describeRevocation, nameIn } from "../signer.js";
import { count } from "../text.js";
import { isUnproven, optional } from "./cache.js";
import { get, SEARCH_MS, SLOW_MS, search } from "./data.js";
import { entryPage } from "./entries.js";
import { filtersIn, findEntries, isEmpty, keyIn, listAddress } from "./filters.js";
import { entryLink, keyLink, link, nodeWith, pager, signerLink } from "./links.js";
import { voucherLink } from "./names.js";
import { keysInOperation } from "./operations.js";
import {
  attempt,
  box,
  capitalised,
  columns,
  few,
  heading,
  panel,
  provenAt,
  reported,
  reportedPanel,
  tag,
  verifiedPanel,
  words,
} from "./parts.js";
import { standingTags } from "./registry.js";
import { entryList } from "./rows.js";
import { replacementOfKey, standingOfKey } from "./verification.js";

/** @import { Standing } from "jurat" */
/** @import { Entry } from "./data.js" */
/** @import { Context, Key, Status } from "./types.js" */

/** Maximum number of statements after a theft that are counted. */
const COUNTED_STATEMENTS = 1000;
/** Maximum number of a stolen key's operations that are listed. */
const LISTED_OPERATIONS = 100;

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

/** @param {Entry} entry */
const keysIn = ({ bytes }) => optional(() => keysInOperation(bytes));

/** Returns the operations that a key signed. @param {string} key */
function operationsOf(key) {
  /** @param {Entry[]} rows */
  const sift = (rows) => rows.filter((row) => keysIn(row)?.signers.includes(key));
  return search({ kind: "governance" }, COUNTED_STATEMENTS, { minAge: SEARCH_MS, sift });
}

/** @param {Standing} standing @param {Uint8Array | null} [replacement] */
function showStanding(standing, replacement) {
  const { federation, role, enrolled_index: enrolled, ended_index: ended } = standing;
  const successor = replacement ?? standing.successor;
  return [
    standing.revoked_at && notice(describeRevocation(standing)),
    definitions([
      ["State", keyState(standing)],
      [
        "Organisation",
        federation ? box("tags", voucherLink(federation), ...standingTags(federation)) : "None vouches for this key",
      ],
      ["Role", role && capitalised(role)],
      ["Enrolled in", enrolled ? entryLink(enrolled) : null],
      ["Ended in", ended ? entryLink(ended) : null],
      ["Replaced by", successor && keyLink(successor)],
    ]),
  ];
}

/** Shows all that a thief may have done with a key. @param {Standing} standing @param {Status} status */
function afterTheft(standing, status) {
  const { key } = standing;
  const theft = dateOfTheft(standing);
  // A follower knows only when it copied each entry.
  const from = (!status.following && theft) || undefined;
  const { rows, next } = search({ key, since: from }, COUNTED_STATEMENTS, { minAge: SLOW_MS });
  const amount = `${next === null ? "" : "at least "}${count(rows.length, "statement")}`;
  const when = from ? "since the theft" : `in all${theft ? "" : ", and no date of the theft is known"}`;

  const found = operationsOf(key);
  const signed = found.rows.filter(({ time }) => !(Date.parse(time) < Date.parse(from ?? "")));
  const added = [...new Set(signed.flatMap((row) => keysIn(row)?.added ?? []))].filter((other) => other !== key);
  const operations = `${found.next === null ? "" : "at least "}${count(signed.length, "operation")}`;
  return [
    notice(
      words`This node lists ${link(listAddress({ key, from }), amount)} by this key ${when}, and ${operations}, such as votes and changes of keys.`,
      added.length > 0 && words` The key brought in ${few(added, keyLink, Infinity)}, which a thief may hold.`,
    ),
    signed.length > 0 &&
      panel(
        "Operations that a thief may have signed",
        reported("Listed by this node"),
        entryList(signed.slice(0, LISTED_OPERATIONS), status),
        signed.length > LISTED_OPERATIONS && hint(`Only the newest ${LISTED_OPERATIONS} are shown.`),
      ),
  ];
}

/** Shows the proven standing, or else why there is none and what the node says. @param {Uint8Array} key @param {Standing | undefined} said */
function standingPanels(key, said) {
  const proven = verifiedPanel("Standing", () => {
    const standing = standingOfKey(key);
    if (!standing) throw new Error("the node gave no proof, so the key may have been revoked or stolen");
    const replacement = standing.revoked_at ? replacementOfKey(key) : null;
    return [...showStanding(standing, replacement), provenAt(standing.as_of ?? null)];
  });
  return [
    proven,
    isUnproven(() => standingOfKey(key)) && said && reportedPanel("Unproven standing", () => showStanding(said)),
  ];
}

/** @param {Context} context */
export function keyView({ id, query, status }) {
  const given = parseVkey(id);
  const key = keyIn(id);
  if (!key) return [heading("Key", "Not a public key"), hint("A key is NAME+ID+KEY, or 64 hex digits.")];

  /** @returns {Key | undefined} */
  const registered = () => (status.following ? undefined : get(`registry/keys/${hex(key)}`));
  const filters = { key: hex(key), start: filtersIn(query).start };
  const said = optional(registered);
  const enrolledName = said?.name;
  const found = optional(() => findEntries(filters));
  const vkeys = vkeysOf(hex(key), enrolledName, found?.rows);
  const vkey = given ? id : vkeys[0];
  const aliases = vkeys.filter((other) => other !== vkey);
  const standing = optional(() => standingOfKey(key));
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
    ...(standing && mayBeStolen(standing, null) ? attempt(() => afterTheft(standing, status)) : []),
    columns(standingPanels(key, said), [panel("Public key", null, identity)]),
    isEmpty(found)
      ? hint("This node lists no statements by this key.")
      : panel(
          "Statements",
          reported("Listed by this node"),
          ...attempt(() => entryPage(filters, status)),
          pager(["Filter them", listAddress({ key: hex(key) })]),
        ),
  ];
}
