// Proposals: what they decide, who has voted, and how to vote.

import { hex, parseHexHash } from "../../../js/src/bytes.js";
import { code, definitions, details, element, hint, isolated, localTime, paragraph } from "../dom.js";
import { notice } from "../explain.js";
import { folded } from "../statement.js";
import { effectOf } from "./actions.js";
import { optional } from "./cache.js";
import { get, PAGE_ROWS, proposal, SLOW_MS, summary } from "./data.js";
import { quotation } from "./entries.js";
import { address, federationLink, indexIn, keyLink, link, memberWith, pager, presentMembers } from "./links.js";
import {
  box,
  capitalised,
  columns,
  command,
  dotted,
  few,
  heading,
  panel,
  reportedPanel,
  table,
  tag,
  words,
} from "./parts.js";
import { nodeUrl } from "./verification.js";

/** @import { Ballot, Context, Proposal, ProposalBrief, ProposalPage, Requirements } from "./types.js" */

/** Number of the newest proposals that are searched for open ones. */
const SEARCHED_PROPOSALS = 200;
const STANCES = { approved: "Approved", rejected: "Rejected", missing: "Not voted", excluded: "Can't vote on itself" };

/** @returns {ProposalPage} */
export const recentProposals = () => get(`proposals?limit=${SEARCHED_PROPOSALS}`);

/** Splits a page of proposals. The first page also has older open ones, so that strangers can't bury a vote. @param {number} skip */
export function proposalPage(skip) {
  /** @type {ProposalPage} */
  const { proposals, next } = skip === 0 ? recentProposals() : get(`proposals?skip=${skip}&limit=${PAGE_ROWS}`);
  const { known_federations: known, waiting_votes: waiting } = summary();
  const buried = skip > 0 ? [] : waiting.filter((vote) => !proposals.some(({ id }) => id === vote.proposal));
  const all = [...proposals, ...buried.flatMap((vote) => optional(() => proposal(vote.proposal, SLOW_MS)) ?? [])];
  /** @param {ProposalBrief} one */
  const weight = ({ id, proposer }) =>
    Number(known.some((one) => one.id === proposer) || waiting.some((vote) => vote.proposal === id));
  return {
    open: all.filter(({ status }) => status === "pending").sort((one, other) => weight(other) - weight(one)),
    decided: proposals.slice(0, PAGE_ROWS).filter(({ status }) => status !== "pending"),
    hasMore: next !== null || proposals.length > PAGE_ROWS,
  };
}

/** Puts votes of the council and deals between federations into one shape. @param {Proposal} shown */
function tallyOf({ id, rejection }) {
  /** @type {Requirements} */
  const needs = get(`proposals/${id}/requirements`);
  /** @param {string} federation @returns {Ballot} */
  function ballotOf(federation) {
    if (rejection?.federation === federation) return { federation, stance: "rejected" };
    return { federation, stance: needs.approved.includes(federation) ? "approved" : "missing" };
  }
  const ballots = needs.vote?.seats ?? needs.affected.map(ballotOf);
  /** @param {Ballot["stance"]} wanted */
  const having = (wanted) => ballots.filter(({ stance }) => stance === wanted);
  const lacksWitness = needs.external_witness_needed && needs.witnesses.length === 0;
  return { ...needs, ballots, having, lacksWitness, needed: needs.vote?.needed ?? ballots.length };
}

/** @param {Ballot} ballot */
function voter({ federation, link: key = "" }) {
  if (federation) return federationLink(federation);
  const member = memberWith(key);
  return member ? isolated(member) : keyLink(key);
}

/** @param {ReturnType<typeof tallyOf>} tally */
function progress({ having, needed, lacksWitness }) {
  const approvals = having("approved").length;
  /** @param {string} title @param {Ballot[]} ballots */
  const group = (title, ballots) => ballots.length > 0 && words`${title} ${few(ballots, voter, 7)}`;
  return box(
    "tally",
    element("progress", { max: needed, value: approvals, ariaLabel: "Approvals" }),
    paragraph(element("strong", {}, `${approvals} of ${needed} needed approvals`)),
    dotted(
      group("Approved by", having("approved")),
      group("Rejected by", having("rejected")),
      group("Waiting for", having("missing")),
      lacksWitness && "Needs an outside witness",
    ),
  );
}

/** @param {ProposalBrief["status"]} status @param {Proposal["outcome"]} [outcome] */
function statusTag(status, outcome) {
  if (outcome === "void") return tag("Approved, but void");
  return status === "pending" ? tag("Open", "lively") : tag(capitalised(status));
}

/** @param {ProposalBrief} brief */
function row(brief) {
  const { id, proposer, description, status, created_at: created, expires_at: expires } = brief;
  const whole = optional(() => proposal(id, SLOW_MS));
  const isOpen = status === "pending";
  const title = capitalised(effectOf(whole ?? brief).textContent ?? "");
  return element(
    "li",
    { id: `proposal-${id}` },
    box("line", element("h3", {}, link(address("proposal", id), title)), statusTag(status, whole?.outcome)),
    quotation(description),
    isOpen && whole && optional(() => progress(tallyOf(whole))),
    hint(
      dotted(
        words`Proposed by ${federationLink(proposer)}`,
        isOpen ? words`Open until ${localTime(expires)}` : localTime(created),
      ),
    ),
  );
}

/** @param {ProposalBrief[]} proposals */
export const proposalList = (proposals, empty = "None.") =>
  proposals.length > 0 ? element("ul", { className: "proposals" }, ...proposals.map(row)) : hint(empty);

export const openProposals = (skip = 0) =>
  reportedPanel("Open proposals", () => {
    const { open } = proposalPage(skip);
    return [
      proposalList(open.slice(0, PAGE_ROWS)),
      open.length > PAGE_ROWS && hint(`${open.length - PAGE_ROWS} more are open.`),
    ];
  });

/** @param {Context} context */
export function proposalsView({ query }) {
  const skip = indexIn(query.get("skip")) ?? 0;
  const { decided, hasMore } = proposalPage(skip);
  return [
    heading("", "Proposals", hint("Votes of the council, and deals between federations")),
    openProposals(skip),
    reportedPanel("Decided proposals", () => [proposalList(decided)]),
    pager(
      ["Newest", skip > 0 && "#proposals"],
      ["Older", hasMore && address("proposals", "", { skip: skip + PAGE_ROWS })],
    ),
  ];
}

/** @param {Proposal} shown */
function votes(shown) {
  const tally = tallyOf(shown);
  const acts = [...shown.approvals, shown.rejection];
  const rows = tally.ballots.map((ballot) => {
    const time = acts.find((act) => act?.federation === ballot.federation)?.at;
    return [
      voter(ballot),
      tag(STANCES[ballot.stance], ballot.stance === "approved" ? "lively" : ""),
      time && localTime(time),
    ];
  });
  // A decided vote lists only the seats that voted.
  const present = tally.vote ? presentMembers() : [];
  const absent = present.filter(({ keys }) => !tally.ballots.some(({ link }) => link === hex(keys[0])));
  return [
    shown.status === "pending" && progress(tally),
    table("Votes", ["Voter", "Vote", "Time"], rows, "Nobody has voted."),
    absent.length > 0 &&
      hint(words`Present members that did not vote: ${few(absent, ({ name }) => isolated(name), Infinity)}`),
    tally.witnesses.length > 0 && hint(words`Witnessed by ${few(tally.witnesses, federationLink, Infinity)}`),
  ];
}

/** @param {Proposal} shown */
function instructions(shown) {
  const { vote, having, needed, lacksWitness } = tallyOf(shown);
  const node = ["--node", nodeUrl.slice(0, -1)];
  const missing = having("missing");
  /** @param {string | null | false} federation */
  const admin = (federation) => [`--as=${federation || "FEDERATION"}`, "--key", "ADMIN_KEY", ...node];
  const team = ["--team", "TEAM", "--key", "TEAM_KEY"];
  const voterOptions = vote ? ["--key", "NODE_DIR"] : admin(missing.length === 1 && missing[0].federation);
  const witness = command("proposal", "witness", shown.id, ...admin(null), ...team);
  if (lacksWitness && having("approved").length >= needed) {
    return panel(
      "How to witness",
      null,
      paragraph("It has all its approvals, and waits for an outside federation:"),
      witness,
    );
  }
  return panel(
    "How to vote",
    null,
    paragraph(
      vote
        ? "A member's operator approves with the node's directory:"
        : "An admin and a team of each affected federation approve:",
    ),
    command("proposal", "approve", shown.id, ...voterOptions, ...(vote ? [] : team)),
    details("Vote against it", command("proposal", "reject", shown.id, ...voterOptions)),
    lacksWitness && details("Witness it", witness),
    hint("A vote can't be changed. Read the proposal at your own node first."),
  );
}

/** @param {Context} context */
export function proposalView({ id }) {
  if (!parseHexHash(id)) return [heading("Proposal", "No such proposal"), hint("A proposal's id has 64 hex digits.")];
  const shown = proposal(id);
  const about = reportedPanel("Proposal", () => [
    shown.outcome === "void" && notice("The proposal passed, but could no longer be executed."),
    definitions([
      ["Outcome", shown.outcome === "done" && "Executed"],
      ["Proposed by", federationLink(shown.proposer)],
      ["Description", shown.description && folded(shown.description)],
      ["Proposed", localTime(shown.created_at)],
      ["Deadline", localTime(shown.expires_at)],
      ["Action", code(shown.action)],
      ["Id", code(id)],
    ]),
    shown.payload && details("Payload", box("raw", code(shown.payload))),
  ]);
  return [
    heading("Proposal", words`To ${effectOf(shown)}`, statusTag(shown.status, shown.outcome)),
    columns(
      [reportedPanel("Votes", () => votes(shown)), shown.status === "pending" && optional(() => instructions(shown))],
      [about],
    ),
  ];
}
