// Proposals: what they decide, who has voted, and how to vote.

import { equal, fromBase64, hex, parseHexHash, toBase64 } from "../../../js/src/bytes.js";
import { Command } from "../command.js";
import { code, definitions, details, element, hint, isolated, localTime, paragraph } from "../dom.js";
import { notice } from "../explain.js";
import { folded } from "../statement.js";
import { describeAction, effectOf } from "./actions.js";
import { optional } from "./cache.js";
import { entries, get, PAGE_ROWS, proposal, SLOW_MS, summary } from "./data.js";
import { loggedProposal } from "./drafts.js";
import { address, entryLink, epochs, indexIn, keyLink, link, memberWith, pager } from "./links.js";
import { federationLink } from "./names.js";
import { timeAt } from "./operations.js";
import {
  box,
  capitalised,
  columns,
  dotted,
  few,
  heading,
  panel,
  reported,
  reportedPanel,
  table,
  tag,
  verifiedPanel,
  words,
} from "./parts.js";
import { foldedWords, quotation } from "./rows.js";
import { checkInclusion, epochsUpTo, nodeUrl } from "./verification.js";
import { visit } from "./visit.js";

/** @import { Ballot, Context, Proposal, ProposalBrief, ProposalPage, Requirements, Status } from "./types.js" */
/** @typedef {ReturnType<typeof loggedProposal>} Draft */

/** Number of the newest proposals that are searched for open ones. */
const SEARCHED_PROPOSALS = 200;
const STAGE = "Due, says this node";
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
  const isKnown = optional(summary)?.known_federations.some((one) => one.id === proposer);
  const isOpen = status === "pending";
  const title = capitalised(effectOf(whole ?? brief).textContent ?? "");
  return element(
    "li",
    { id: `proposal-${id}` },
    box("line", element("h3", {}, link(address("proposal", id), title)), statusTag(status, whole?.outcome)),
    description && (isKnown ? quotation(description) : foldedWords("The organisation's words", description)),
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
export const proposalList = (proposals) =>
  proposals.length > 0 && element("ul", { className: "proposals" }, ...proposals.map(row));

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
  const { open, decided, hasMore } = proposalPage(skip);
  return [
    heading("", "Proposals", hint("Votes of the council, and deals between organisations")),
    open.length + decided.length === 0 && paragraph("This node lists no proposals."),
    openProposals(skip),
    reportedPanel("Decided proposals", () => [proposalList(decided)]),
    pager(
      ["Newest", skip > 0 && "#proposals"],
      ["Older", hasMore && address("proposals", "", { skip: skip + PAGE_ROWS })],
    ),
  ];
}

/** Returns the council at the time when a vote ended. @param {Proposal} shown @param {Ballot[]} ballots @param {Status} status */
function councilOfVote(shown, ballots, status) {
  const all = status.epoch > 0 ? epochsUpTo(status.epoch) : epochs();
  if (all.length === 1) return all[0];
  const acts = [...shown.approvals, shown.rejection ?? []].flat().map(({ at }) => at);
  // An approval that comes after the decision is recorded, but is no ballot.
  const counted = acts.slice(0, ballots.length);
  const ended = shown.status === "expired" ? shown.expires_at : [shown.created_at, ...counted].sort().pop();
  const until = new Date(Date.parse(ended ?? "") + 1).toISOString();
  const index = entries({ until }, 1, SLOW_MS).rows[0]?.index ?? 0;

  const first = all.filter(({ size }) => size <= index).length - 1;
  // The ballot of a member without a federation has no time, and may be from a later epoch.
  const hasAll = (/** @type {(typeof all)[0]} */ { members }) =>
    ballots.every(({ link }) => members.some(({ keys }) => hex(keys[0]) === link));
  return all.slice(first).find(hasAll) ?? all[first];
}

/** @param {Proposal} shown @param {Status} status */
function votes(shown, status) {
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
  const council = tally.vote && shown.status !== "pending" ? councilOfVote(shown, tally.ballots, status) : undefined;
  const absent = (council?.members ?? []).filter(
    ({ keys }) => !tally.ballots.some(({ link }) => link === hex(keys[0])),
  );
  return [
    shown.status === "pending" && progress(tally),
    table("Votes", ["Voter", "Vote", "Time"], rows) ?? hint("Nobody has voted."),
    council && hint(words`The council then: ${few(council.members, ({ name }) => isolated(name), Infinity)}`),
    absent.length > 0 && hint(words`Members that did not vote: ${few(absent, ({ name }) => isolated(name), Infinity)}`),
    tally.witnesses.length > 0 && hint(words`Witnessed by ${few(tally.witnesses, federationLink, Infinity)}`),
    council && details("Technical details", hint(`The vote ended in epoch ${council.number}.`)),
  ];
}

/** The commands name only what the logged text proves. Which of them is due rests on the node's word. @param {Proposal} shown @param {Draft} draft */
function instructions(shown, { proposer, affected }) {
  const { vote, having, needed, lacksWitness } = tallyOf(shown);
  const partners = affected.filter((id) => id !== proposer);
  const partner = partners.length === 1 ? partners[0] : undefined;
  /** @param {Command} command */
  const asAdmin = (command, federation = "FEDERATION") =>
    command
      .option("--as", federation, "FEDERATION")
      .flag("--key ADMIN_KEY")
      .option("--node", nodeUrl.slice(0, -1), "URL");
  /** @param {Command} command */
  const asVoter = (command) => (vote ? command.flag("--key NODE_DIR") : asAdmin(command, partner));
  const team = "--team TEAM --key TEAM_KEY";
  const approval = asVoter(new Command("jurat proposal approve").operand(shown.id, "ID"));
  const rejection = asVoter(new Command("jurat proposal reject").operand(shown.id, "ID"));
  const witness = asAdmin(new Command("jurat proposal witness").operand(shown.id, "ID")).flag(team).show();
  if (lacksWitness && having("approved").length >= needed) {
    return panel(
      "How to witness",
      reported(STAGE),
      paragraph("It has all its approvals, and waits for an outside federation:"),
      witness,
    );
  }
  return panel(
    "How to vote",
    reported(STAGE),
    paragraph(
      vote
        ? "A member's operator approves with the node's directory:"
        : "An admin and a team of each affected federation approve:",
    ),
    (vote ? approval : approval.flag(team)).show(),
    details("Vote against it", rejection.show()),
    lacksWitness && details("Witness it", witness),
    hint("A vote can't be changed. Read the proposal at your own node first."),
  );
}

/** Whether the registry's response tells the same as the logged text. @param {Proposal} shown @param {Draft} draft */
const agrees = (shown, draft) =>
  shown.proposer === draft.proposer &&
  shown.action === draft.action &&
  shown.description === draft.description &&
  equal(fromBase64(shown.payload) ?? [], draft.payload);

/** Anyone can compute the id of a text that nobody signed, so only its place in the log makes it a proposal. @param {string} id */
function provenProposal(id) {
  const draft = loggedProposal(id, 0);
  checkInclusion(draft.entry);
  return draft;
}

/** @param {string} id */
function provenText(id) {
  const { entry, proposer, description, action, payload, expires } = provenProposal(id);
  return [
    definitions([
      ["Proposed by", federationLink(proposer)],
      ["Logged in", entryLink(entry.index)],
      ["Description", description && folded(description)],
      ["Deadline", timeAt(expires)],
      ["Action", code(action)],
      ["Id", code(id)],
    ]),
    payload.length > 0 && details("Payload", box("raw", code(toBase64(payload)))),
  ];
}

/** @param {Context} context */
export function proposalView({ id, status }) {
  if (!parseHexHash(id)) return [heading("Proposal", "No such proposal"), hint("A proposal's id has 64 hex digits.")];
  const said = proposal(id);
  const shown = { ...said, id };
  const draft = optional(() => provenProposal(id));
  const isFalse = said.id !== id || (draft !== undefined && !agrees(shown, draft));
  if (isFalse) visit.contradictions.add("its text of this proposal doesn't have the proposal's id");

  const progress = reportedPanel("Votes", () => [
    shown.outcome === "void" && notice("The proposal passed, but could no longer be executed."),
    ...votes(shown, status),
    hint(dotted(words`Proposed ${localTime(shown.created_at)}`, shown.outcome === "done" && "Executed")),
  ]);
  const title = draft ? words`To ${describeAction(draft.action, draft.payload)}` : "Unchecked proposal";
  const mayVote = shown.status === "pending" && draft && !isFalse;
  return [
    heading("Proposal", title, box("tags", statusTag(shown.status, shown.outcome), reported())),
    columns(
      [progress, mayVote && optional(() => instructions(shown, draft))],
      [verifiedPanel("Text", () => provenText(id))],
    ),
  ];
}
