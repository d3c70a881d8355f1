// The state of the log and its council at a glance.

import { hex } from "../../../js/src/bytes.js";
import { isStale } from "../../../js/src/outcome.js";
import { Command } from "../command.js";
import { code, definitions, details, element, hint, isolated, localTime, paragraph, span } from "../dom.js";
import { notice } from "../explain.js";
import { count } from "../text.js";
import { anchor, council } from "../trust.js";
import { lacksQuorum } from "./banners.js";
import { optional } from "./cache.js";
import { councilHistory } from "./council.js";
import { entries, PAGE_ROWS, summary } from "./data.js";
import { showNote } from "./entry.js";
import { listAddress } from "./filters.js";
import { link, pager, presentMembers } from "./links.js";
import { voucherLink } from "./names.js";
import {
  attempt,
  box,
  byteSize,
  columns,
  entryCount,
  few,
  heading,
  joined,
  panel,
  reported,
  reportedPanel,
  table,
  tag,
  verifiedPanel,
  words,
} from "./parts.js";
import { plot } from "./plot.js";
import { proposalPage } from "./proposals.js";
import { askMembers } from "./registry.js";
import { entryList, entryRows } from "./rows.js";
import { nodeUrl, servedCheckpoint, standingOfKey } from "./verification.js";

/** @import { Child } from "../dom.js" */
/** @import { Context, Member, Status } from "./types.js" */

const LATEST_ROWS = 6;
const UNKNOWN = "\u2013";

/** @param {string} name @param {Child} value @param {Child} note */
const figure = (name, value, note, style = "") =>
  box(`figure ${style}`, box("kind", name), element("strong", {}, value), hint(note));

/** @param {Status} status */
function health(status) {
  const open = status.problems.filter(({ level }) => level !== "note");
  const note = open.length > 0 ? `${count(open.length, "message")} for its operator` : "No problems reported";
  if (lacksQuorum(status)) return figure("This node", "No quorum", note, "grave");
  if (open.some(({ level }) => level === "wrong")) return figure("This node", "Failing", note, "grave");
  return figure("This node", "Running", note);
}

/** @param {Status} status */
function figures(status) {
  const { log_size: size, certified_size: certified, members, quorum, following } = status;
  const connected = members.filter((member) => member.connected).length;
  const open = following ? 0 : (optional(() => proposalPage(0).open.length) ?? 0);
  return element(
    "div",
    { id: "status", className: "figures" },
    health(status),
    figure(
      "Entries",
      size.toLocaleString(),
      certified < size ? `${certified.toLocaleString()} signed so far` : "In the public record",
    ),
    following
      ? figure("Missing here", following.lag === null ? UNKNOWN : entryCount(following.lag), "Behind its sources")
      : figure(
          "Members connected",
          `${connected} of ${members.length}`,
          members.length > 1 ? `${quorum} are needed to add entries` : "One keeper alone",
        ),
    open > 0 && figure("Open proposals", open.toLocaleString(), link("#proposals", "See the votes")),
  );
}

/** @param {Member} member @param {Status} status */
function stateOf(member, status) {
  const { name, connected } = member;
  if (!connected) return tag("Unreachable", "grave");
  if (!status.members.includes(member)) return tag("Joining");
  if (status.without_vote?.includes(name)) return tag("No vote", "grave");
  if (status.not_cosigning?.includes(name)) return tag("Not cosigning", "grave");
  // A lost quorum is the fault of the absent members.
  const isFailing = status.problems.some(({ level, check }) => level === "wrong" && check !== "council");
  if (name === status.name && isFailing) return tag("Failing", "grave");
  return status.waiting_for.includes(name) ? tag("Silent", "grave") : tag("Connected", "lively");
}

/** Says since when this node hasn't heard from a member that is down. @param {Member} member @param {Status} status */
function downSince({ name, connected, silence }, { waiting_for: silent, uptime, readAt }) {
  if (connected && !(silent.includes(name) && silence)) return null;
  /** @param {number} milliseconds */
  const ago = (milliseconds) => localTime(new Date(readAt - milliseconds).toISOString());
  return hint(
    silence === null ? words`since before this node started, ${ago(uptime * 1000)}` : words`since ${ago(silence)}`,
  );
}

/** Links to the federation that holds a member's seat, whose admin is the member's link key. @param {Member} member */
function federationOf({ name }) {
  const key = presentMembers().find((one) => one.name === name)?.keys[0];
  const federation = key && optional(() => standingOfKey(key))?.federation;
  return federation?.on_council && voucherLink(federation);
}

/** @param {Status} status */
function members(status) {
  const all = [...status.members, status.learner ?? [], status.invited ?? []].flat();
  /** @param {Member} member @param {string | false} role */
  const nameOf = ({ name }, role) => span(isolated(name), " ", element("small", {}, role));
  const states = all.map((member) => [
    nameOf(member, member.name === status.name && "this node"),
    federationOf(member),
    box(
      "",
      stateOf(member, status),
      optional(() => downSince(member, status)),
    ),
  ]);
  const versions = all.map((member) => [
    nameOf(member, member.name === status.primary && "primary"),
    member.connected && member.lag !== null ? member.lag.toLocaleString() : UNKNOWN,
    code(member.version ?? UNKNOWN),
  ]);
  const view = `${status.changing_view ? "changing to view" : "view"} ${status.view}`;
  return [
    table("Members", ["Member", "Organisation", "State"], states),
    details(
      "Technical details",
      table("Versions", ["Member", "Lag", "Version"], versions),
      hint(`Epoch ${status.epoch}, ${view}. Lag is counted in batches. This node's role is ${status.role}.`),
    ),
  ];
}

/** @param {NonNullable<Status["following"]>} following @param {string} version */
function sources(following, version) {
  const rows = following.sources.map(({ source, log_size: size, last_error: error, forked }) => [
    code(source),
    forked || error ? tag(forked ? "Forked" : "Failing", "grave") : tag("Followed", "lively"),
    size?.toLocaleString() ?? UNKNOWN,
  ]);
  return [
    table("Sources", ["Source", "State", "Entries"], rows),
    details("Technical details", hint(`This node runs version ${version}.`)),
  ];
}

function checkpoint() {
  const { checkpoint, cosigners, asOf, note, signed } = servedCheckpoint();
  const { witnesses = [], fewest = 0, policy } = council.anchor ?? {};
  const known = [checkpoint.origin, ...(policy?.witnesses ?? []).map(({ name }) => name)];
  /** @type {{ name: string }[]} */
  const signatures = signed.signatures;
  const others = signatures.filter(({ name }) => !known.includes(name));
  return [
    definitions([
      ["Covers", entryCount(Number(checkpoint.size))],
      ["Signed", asOf && localTime(asOf)],
      [
        "Signed by",
        cosigners.length > 0 &&
          box("", joined(cosigners.map(isolated)), hint(`${fewest} of ${witnesses.length} needed`)),
      ],
      [
        "Not checked",
        others.length > 0 &&
          box(
            "",
            few(others, ({ name }) => isolated(name), Infinity),
            hint("This page has no keys for these signatures."),
          ),
      ],
    ]),
    asOf && isStale(asOf, Date.now()) && notice("These signatures are not recent, or this device's clock is wrong."),
    !asOf && anchor().sizeAtLastChange > 0n && notice("These signatures are from before the log's keepers changed."),
    details("The checkpoint", definitions([["Root", code(hex(checkpoint.root))]]), showNote(note)),
  ];
}

function writers() {
  const { writers, known_federations: known } = summary();
  /** @param {string} who @param {string} terms */
  const rule = (who, terms) => paragraph(element("strong", {}, who), terms);
  if (writers.mode === "open") return [rule("Anyone", " who reaches a node, without a limit.")];

  const quota = `${byteSize(writers.federations)} a day each by default`;
  const strangers = `Strangers share ${byteSize(writers.strangers)} a day${writers.free_text ? "" : ", and may log only the checksums of files"}`;
  const active = known.filter(({ status }) => status === "active");
  return [
    writers.mode === "known"
      ? rule("Only the organisations on the council or admitted by it", `, ${quota}:`)
      : rule("Anyone, within a quota", `. ${strangers}. These organisations get ${quota}:`),
    paragraph(few(active, voucherLink, 12)),
  ];
}

function pinPanel() {
  const network = council.anchor?.network;
  if (!network)
    return panel(
      "Pin this log",
      null,
      paragraph("This node follows the log by a policy. Get that file from the log's operator."),
    );
  return panel(
    "Pin this log",
    null,
    new Command("jurat use").operand(nodeUrl.slice(0, -1), "URL").option("--network", network, "ID").show(),
    hint("This page and its keys come from the node. Compare the network id with one from another source."),
  );
}

/** Shows the newest statements. Votes, keys and settings are folded, unless the log has nothing else. @param {Status} status */
function recentEntries(status) {
  const statements = entries({ kind: "statements" }, LATEST_ROWS).rows;
  const others = entries({ kind: "governance" }, LATEST_ROWS).rows;
  if (statements.length === 0) return [entryList(others.length > 0 ? others : entries({}, LATEST_ROWS).rows, status)];

  return [
    entryList(statements, status),
    others.length > 0 && details("Bookkeeping: votes, keys and settings", entryRows(others, status)),
  ];
}

/** A node can report any origin, so the title takes only one that the page's keys are for. @param {string} reported */
function pinnedOrigin(reported) {
  const origins = council.anchor?.origins ?? [reported];
  return origins.includes(reported) ? reported : origins[0];
}

/** @param {Context} context */
export function overviewView({ status, query }) {
  const { origin, name, version, following } = status;
  const latest = () => entries({}, 2 * PAGE_ROWS).rows;
  const side = [
    status.certified_size > 0 && verifiedPanel("Signatures on the log", checkpoint),
    reportedPanel("Who may write", () => (following ? askMembers(status) : writers())),
    pinPanel(),
  ];
  const history = status.epoch > 0 && councilHistory(status);
  const main = [
    following
      ? reportedPanel("Sources", () => sources(following, version))
      : reportedPanel("Who keeps the log", () => members(status)),
    status.log_size > 0 && reportedPanel("Activity", () => plot(query.get("period"), latest().slice(-1)[0]?.time)),
  ];
  const reporter = words`${isolated(name)}${following && ", a follower that keeps a copy"}`;
  return [
    heading(
      "",
      isolated(pinnedOrigin(origin)),
      hint(words`A public record of who signed which file, as reported live by ${reporter}`),
    ),
    figures(status),
    status.log_size > 0 &&
      panel(
        "Recent entries",
        reported("Listed by this node"),
        ...attempt(() => recentEntries(status)),
        pager(["All statements", listAddress({ type: "statements" })], ["All entries", "#entries"]),
      ),
    columns(main, side),
    history,
  ];
}
