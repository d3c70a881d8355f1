// The state of the log and its council at a glance.

import { hex } from "../../../js/src/bytes.js";
import { isStale } from "../../../js/src/outcome.js";
import { code, definitions, element, hint, isolated, localTime, paragraph, span } from "../dom.js";
import { notice } from "../explain.js";
import { count } from "../text.js";
import { council } from "../trust.js";
import { lacksQuorum } from "./banners.js";
import { optional } from "./cache.js";
import { councilHistory } from "./council.js";
import { entries, PAGE_ROWS, summary } from "./data.js";
import { showNote } from "./entry.js";
import { federationLink, link, pager } from "./links.js";
import {
  attempt,
  box,
  byteSize,
  columns,
  command,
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
import { entryList } from "./rows.js";
import { describeEntry } from "./sentences.js";
import { nodeUrl, servedCheckpoint } from "./verification.js";

/** @import { Child } from "../dom.js" */
/** @import { Context, Member, Status } from "./types.js" */

const LATEST_ROWS = 5;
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
  const open = !following && optional(() => proposalPage(0).open.length.toLocaleString());
  return element(
    "div",
    { id: "status", className: "figures" },
    health(status),
    figure("Entries", size.toLocaleString(), `${certified.toLocaleString()} cosigned`),
    following
      ? figure("Lag", following.lag === null ? UNKNOWN : entryCount(following.lag), "Behind its sources")
      : figure(
          "Members connected",
          `${connected} of ${members.length}`,
          members.length > 1 ? `A quorum is ${quorum}` : "A solo log",
        ),
    !following && figure("Open proposals", open || UNKNOWN, link("#proposals", "See the votes")),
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

/** @param {Status} status */
function members(status) {
  const all = [...status.members, status.learner ?? [], status.invited ?? []].flat();
  const rows = all.map((member) => {
    const roles = [member.name === status.primary && "primary", member.name === status.name && "this node"];
    return [
      span(isolated(member.name), " ", element("small", {}, joined(roles))),
      box(
        "",
        stateOf(member, status),
        optional(() => downSince(member, status)),
      ),
      member.connected && member.lag !== null ? member.lag.toLocaleString() : UNKNOWN,
      code(member.version ?? UNKNOWN),
    ];
  });
  const view = `${status.changing_view ? "changing to view" : "view"} ${status.view}`;
  return [
    table("Members", ["Member", "State", "Lag", "Version"], rows),
    hint(`Epoch ${status.epoch}, ${view}. Lag is counted in batches.`),
  ];
}

/** @param {NonNullable<Status["following"]>} following */
function sources(following) {
  const rows = following.sources.map(({ source, log_size: size, last_error: error, forked }) => [
    code(source),
    forked || error ? tag(forked ? "Forked" : "Failing", "grave") : tag("Followed", "lively"),
    size?.toLocaleString() ?? UNKNOWN,
  ]);
  return [table("Sources", ["Source", "State", "Entries"], rows)];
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
      ["Size", entryCount(Number(checkpoint.size))],
      ["Root", code(hex(checkpoint.root))],
      ["Signed", asOf && localTime(asOf)],
      [
        "Cosigners",
        cosigners.length > 0 &&
          box("", joined(cosigners.map(isolated)), hint(`${fewest} of ${witnesses.length} needed`)),
      ],
      [
        "Unverified",
        others.length > 0 &&
          box(
            "",
            few(others, ({ name }) => isolated(name), Infinity),
            hint("This page has no keys for these signatures."),
          ),
      ],
    ]),
    asOf && isStale(asOf, Date.now()) && notice("This checkpoint is not recent, or this device's clock is wrong."),
    showNote(note),
  ];
}

function writers() {
  const { writers, known_federations: known } = summary();
  /** @param {string} who @param {string} terms */
  const rule = (who, terms) => paragraph(element("strong", {}, who), terms);
  if (writers.mode === "open") return [rule("Anyone", " who reaches a node, without a limit.")];

  const quota = `${byteSize(writers.federations)} a day each by default`;
  const strangers = `Strangers share ${byteSize(writers.strangers)} a day${writers.free_text ? "" : ", and may log only digests"}`;
  const active = known.filter(({ status }) => status === "active");
  return [
    writers.mode === "known"
      ? rule("Only seated and admitted federations", `, ${quota}:`)
      : rule("Anyone, within a quota", `. ${strangers}. These federations get ${quota}:`),
    paragraph(few(active, ({ id }) => federationLink(id), 12)),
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
    command("use", nodeUrl.slice(0, -1), "--network", network),
    hint("This page and its keys come from the node. Compare the network id with one from another source."),
  );
}

/** @param {Context} context */
export function overviewView({ status, query }) {
  const { origin, name, role, version, following } = status;
  const latest = () => entries({}, 2 * PAGE_ROWS).rows;
  const side = [
    status.certified_size > 0
      ? verifiedPanel("Checkpoint", checkpoint)
      : panel("Checkpoint", null, hint("Nothing is cosigned yet.")),
    reportedPanel("Who may write", () => (following ? askMembers(status) : writers())),
    pinPanel(),
  ];
  const history = status.epoch > 0 && councilHistory(status);
  const main = [
    following ? reportedPanel("Sources", () => sources(following)) : reportedPanel("Council", () => members(status)),
    reportedPanel("Activity", () => plot(query.get("period"), latest().slice(-1)[0]?.time)),
  ];
  return [
    heading(
      "",
      isolated(origin),
      hint(words`A transparency log, as reported live by ${isolated(name)} (${role}, version ${version})`),
    ),
    figures(status),
    panel(
      "Recent entries",
      reported("Listed by this node"),
      ...attempt(() => {
        const notable = latest().filter((entry) => !describeEntry(entry).isMinor);
        return [entryList((notable.length > 0 ? notable : latest()).slice(0, LATEST_ROWS), status)];
      }),
      pager(["See all", "#entries"]),
    ),
    columns(main, side),
    history,
  ];
}
