// The list of federations, with the seated and admitted ones first.

import { hint, isolated, paragraph } from "../dom.js";
import { optional } from "./cache.js";
import { get, rings, summary } from "./data.js";
import { drawTrust } from "./graph.js";
import { address, link, pager } from "./links.js";
import { voucherLink } from "./names.js";
import { box, capitalised, columns, heading, joined, reportedPanel, table, tag, words } from "./parts.js";
import { openProposals } from "./proposals.js";
import { roleOf } from "./sentences.js";

/** @import { Context, FederationPage, Status, Voucher } from "./types.js" */

const PAGE_FEDERATIONS = 50;
/** A drawing of more federations can't be read. */
const MAX_DRAWN = 24;

/** Sends the reader of a follower's page to the same view at its sources. @param {Status} status */
export function askMembers({ following }) {
  const links = (following?.sources ?? [])
    .filter(({ source, forked }) => !forked && /^https?:\/\//.test(source))
    .map(({ source }) => link(source.replace(/\/?$/, "/") + location.hash, source));
  return [
    paragraph("This node is a follower, and keeps no registry. Ask a member of the council."),
    links.length > 0 && hint(words`It copies the log from ${joined(links)}.`),
  ];
}

/** @param {Voucher} federation */
export const standingTags = (federation) => [
  (federation.admitted !== undefined || federation.status === "active") &&
    tag(capitalised(roleOf(federation)), federation.admitted ? "lively" : ""),
  federation.status !== "active" && tag(capitalised(federation.status), "grave"),
];

/** @param {string} name @param {Voucher[]} federations */
export function federationTable(name, federations) {
  const flagged = optional(rings)?.flat() ?? [];
  const rows = federations.map((one) => [
    box(
      "",
      voucherLink(one),
      !one.admitted && one.name !== one.id && hint(words`Calls itself \u201c${isolated(one.name)}\u201d`),
    ),
    box("tags", ...standingTags(one), flagged.includes(one.id) && tag("Flagged for collusion", "grave")),
  ]);
  return table(name, ["Organisation", "Standing"], rows);
}

/** @param {string | null} after @param {Voucher[]} known */
function strangers(after, known) {
  /** @type {FederationPage} */
  const { federations, next } = get(
    `federations?limit=${PAGE_FEDERATIONS}${after ? `&after=${encodeURIComponent(after)}` : ""}`,
  );
  const others = federations.filter(({ id }) => !known.some((one) => one.id === id));
  return [
    others.length > 0 && hint("Anyone can register an organisation, under any name."),
    federationTable("Other organisations", others),
    pager(
      ["First", after !== null && "#registry"],
      ["More", next !== null && address("registry", "", { after: next })],
    ),
  ];
}

function trustGraph() {
  const { federations, trust } = get("trust/graph");
  return [
    drawTrust(federations, trust),
    hint(
      "An arrow points to the trusted federation. Blue ones have a seat, and a dashed pair is flagged for collusion.",
    ),
  ];
}

/** @param {Context} context */
export function registryView({ query }) {
  const { known_federations: known, federations, trusts } = summary();
  const after = query.get("after");
  const seatedFirst = [...known].sort((one, other) => Number(other.on_council) - Number(one.on_council));
  return [
    heading(
      "",
      "Registry",
      hint("The organisations that vouch for their people's keys. The manual calls them federations."),
    ),
    columns(
      [
        after === null &&
          reportedPanel("On the council, or admitted by it", () => [
            federationTable("Known organisations", seatedFirst),
          ]),
        reportedPanel("Other organisations", () => strangers(after, known)),
      ],
      [openProposals(), trusts > 0 && federations <= MAX_DRAWN && reportedPanel("Who trusts whom", trustGraph)],
    ),
  ];
}
