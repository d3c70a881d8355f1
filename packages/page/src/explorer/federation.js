// A federation's page: its standing, keys, trust and proposals.

import { definitions, hint, isolated, localTime, paragraph } from "../dom.js";
import { notice } from "../explain.js";
import { isUnproven, optional } from "./cache.js";
import { attestors, entries, get, MAX_LISTED, PAGE_ROWS, federation as registered, rings, SLOW_MS } from "./data.js";
import { listAddress } from "./filters.js";
import { keyState, vkeysOf } from "./key.js";
import { address, indexIn, keyLink, nodeWith, pager, signerLink } from "./links.js";
import { federationLabel, federationLink, provenRecord } from "./names.js";
import {
  attempt,
  box,
  capitalised,
  columns,
  few,
  heading,
  percent,
  provenAt,
  reportedPanel,
  table,
  tag,
  verifiedPanel,
  words,
} from "./parts.js";
import { proposalList } from "./proposals.js";
import { askMembers, standingTags } from "./registry.js";
import { standingOfFederation } from "./verification.js";

/** @import { Context, Federation, ProposalPage, Trust, Voucher } from "./types.js" */

/** Number of recent statements that are searched for the names of keys. */
const NAMING_STATEMENTS = 200;
/** The federation's lists of entries, with their types. @type {[string, string | undefined][]} */
const LISTS = [
  ["All statements", undefined],
  ["Corrections", "correction"],
  ["Withdrawals", "withdrawal"],
  ["Findings against its files", "against"],
  ["Findings by it", "finding"],
];

/** @param {Voucher} federation */
const standing = (federation) => [
  box("tags", ...standingTags(federation)),
  paragraph(
    federation.admitted
      ? `It is ${federation.status}.`
      : words`It calls itself \u201c${isolated(federation.name)}\u201d, and is ${federation.status}.`,
  ),
  !federation.admitted &&
    hint("Anyone can register an organisation under any name. The council has not admitted this one."),
];

/** @param {string} id */
function provenStanding(id) {
  const proven = standingOfFederation(id);
  if (!proven) throw new Error("the node proves no record of this federation");
  return [...standing(proven), provenAt(proven.as_of)];
}

/** @param {string} id @param {number} skip */
function attestorTable(id, skip) {
  const { attestors: keys, next } = attestors(id, skip);
  // A key that was enrolled without a name has one in its statements.
  const unnamed = keys.flatMap(({ key, name }) => (name ? [] : key)).slice(0, MAX_LISTED);
  const signed =
    unnamed.length > 0 ? optional(() => entries({ key: unnamed.join() }, NAMING_STATEMENTS, SLOW_MS).rows) : [];
  const rows = keys.map((key) => {
    const [vkey] = vkeysOf(key.key, key.name, signed);
    return [box("", vkey && signerLink(vkey), " ", keyLink(key.key)), keyState(key)];
  });
  return [
    table("Attestors", ["Key", "State"], rows),
    pager(
      ["First", skip > 0 && address("federation", id)],
      ["More", next !== null && address("federation", id, { skip: next })],
    ),
  ];
}

/** @param {Federation} federation */
function groupTable({ admin_keys: admins, threshold, teams, retired_keys: retired }) {
  /** @param {string} key */
  const show = (key) => box("", keyLink(key), nodeWith(key) && ` (${nodeWith(key)})`);
  /** @param {string} name @param {string[]} keys @param {number} needed */
  const group = (name, keys, needed) => [name, box("", ...keys.map(show)), `${needed} of ${keys.length}`];
  return table(
    "Admins and teams",
    ["Group", "Keys", "Must sign"],
    [
      group("Admins", admins, threshold),
      ...teams.map((team) => group(`Team ${team.id}${team.active ? "" : " (inactive)"}`, team.keys, team.threshold)),
      ...retired.map(({ key, team }) => [team ? `Team ${team}` : "Admins", show(key), tag("Revoked or replaced")]),
    ],
  );
}

/** Returns nothing if there is no such relation. @param {string} id @param {"source" | "target"} side The federation's own side. */
function trustTable(id, side) {
  /** @type {{ trust: Trust[], next: number | null }} */
  const { trust, next } = get(`trust?${side}=${encodeURIComponent(id)}`);
  const title = side === "source" ? "Trusts" : "Trusted by";
  const rows = trust
    .filter(({ relationship }) => relationship !== "none")
    .map((one) => [
      federationLink(side === "source" ? one.target : one.source),
      capitalised(one.relationship),
      percent(one.score),
    ]);
  if (rows.length === 0) return [];
  return [
    table(title, [title, "Relationship", "Score"], rows),
    next !== null && hint("The command jurat trust show lists the rest."),
  ];
}

/** @param {string} id */
const partnersOf = (id) =>
  rings()
    .filter((pair) => pair.includes(id))
    .map(([one, other]) => (one === id ? other : one));

/** @param {string} id */
function proposalPanel(id) {
  /** @type {ProposalPage} */
  const { proposals, next } = get(`proposals?by=${encodeURIComponent(id)}&limit=${PAGE_ROWS}`);
  if (proposals.length === 0) return null;
  return reportedPanel("Its proposals", () => [
    proposalList(proposals),
    next !== null && hint("Only the newest are shown."),
  ]);
}

/** @param {Context} context */
export function federationView({ id, query, status }) {
  const title = heading("Organisation", federationLabel(provenRecord(id)));
  const proven = verifiedPanel("Standing", () => provenStanding(id));
  if (status.following) return [title, proven, ...askMembers(status)];

  const body = attempt(() => {
    const federation = registered(id);
    const skip = indexIn(query.get("skip")) ?? 0;
    const partners = optional(() => partnersOf(id)) ?? [];
    // Trust and reputation are about deals between federations, which most newsrooms never make.
    const trust = [optional(() => trustTable(id, "source")), optional(() => trustTable(id, "target"))]
      .flat()
      .filter(Boolean);
    const hasDeals = partners.length > 0 || trust.length > 0;
    const facts = definitions([
      ["Registered", Date.parse(federation.created_at) > 0 ? localTime(federation.created_at) : "With the log"],
      ["Reputation", hasDeals && percent(federation.reputation)],
      ["Key recovery", federation.recoverable ? "By a vote of the council" : "None"],
    ]);
    return [
      partners[0] &&
        notice(
          words`This node flags it for collusion with ${few(partners, federationLink)}: they mostly approve each other's deals.`,
        ),
      columns(
        [
          proven,
          isUnproven(() => standingOfFederation(id)) &&
            reportedPanel("Unproven standing", () => standing(attestors(id, skip).federation)),
          reportedPanel("Keys that sign files", () => attestorTable(id, skip)),
          reportedPanel("Admins and teams", () => [groupTable(federation)]),
          ...attempt(() => [proposalPanel(id)]),
        ],
        [reportedPanel("Details", () => [facts]), trust.length > 0 && reportedPanel("Trust", () => trust)],
      ),
    ];
  });
  const lists = pager(
    ...LISTS.map(([text, type]) => /** @type {[string, string]} */ ([text, listAddress({ federation: id, type })])),
  );
  return [box("line", title, lists), ...body];
}
