// Federations, who trusts whom, and what waits for whom.

import { byId, element, fill, isolated, localTime, span } from "../dom.js";
import { printable } from "../text.js";
import { ask } from "./api.js";

const MOST_DRAWN = 24;
const MOST_PROPOSALS = 10;
const SIZE = 640;
const LONGEST_LABEL = 16;

const percent = (points) => `${Math.round(points / 100)} %`;

/** An id that wraps at its hyphen reads as another id. @param {string} id */
const unbroken = (id) => element("span", { className: "unbroken" }, id);

export async function showRegistry() {
  const graph = await ask("api/v1/trust/graph").catch((error) => error);
  if (graph instanceof Error) {
    const text = `This node can't show the registry: ${graph.message}`;
    fill(byId("trust"), text, () => [element("p", {}, text)]);
    return;
  }
  const isDrawn = graph.federations.length <= MOST_DRAWN && graph.trust.length > 0;
  fill(byId("trust"), graph, () => (isDrawn ? [draw(graph), table(graph)] : [table(graph)]));
  await showProposals();
}

/** Federations with those that they trust: what the picture shows, for everybody. */
function table({ federations, trust }) {
  const head = ["Federation", "Standing", "Reputation", "Trusts"].map((title) => element("th", { scope: "col" }, title));
  const rows = federations.map(({ id, name, status, on_council: onCouncil, reputation }) => {
    const trusted = trust.filter(({ source }) => source === id).flatMap(({ target, score }, at) => [at > 0 && ", ", unbroken(target), ` (${percent(score)})`]);
    const cells = [onCouncil ? `${status}, on the council` : status, percent(reputation), trusted.length > 0 ? span(...trusted) : "\u2013"];
    const title = element("th", { scope: "row" }, name === id ? unbroken(id) : isolated(name), name !== id && element("div", {}, element("code", {}, unbroken(id))));
    return element("tr", {}, title, ...cells.map((cell) => element("td", {}, cell)));
  });
  return element(
    "div",
    { className: "scroll", tabIndex: 0, role: "region", ariaLabel: "Federations" },
    element("table", {}, element("thead", {}, element("tr", {}, ...head)), element("tbody", {}, ...rows)),
  );
}

function svg(name, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [attribute, value] of Object.entries(attributes)) made.setAttribute(attribute, value);
  made.append(...children);
  return made;
}

/** A name as far as the picture has room for it. */
function label(name) {
  const characters = [...printable(name)];
  return characters.length > LONGEST_LABEL ? `${characters.slice(0, LONGEST_LABEL - 1).join("")}\u2026` : characters.join("");
}

/** The federations on a circle, with an arrow from each to those that it trusts. */
function draw({ federations, trust }) {
  const [centre, radius] = [SIZE / 2, SIZE / 2 - 90];
  const places = new Map(
    federations.map(({ id }, at) => {
      const angle = (2 * Math.PI * at) / federations.length - Math.PI / 2;
      return [id, [centre + radius * Math.cos(angle), centre + radius * Math.sin(angle)]];
    }),
  );
  const arrows = trust.map(({ source, target, score, flagged }) => {
    const [[x1, y1], [x2, y2]] = [places.get(source), places.get(target)];
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [((x2 - x1) / length) * 16, ((y2 - y1) / length) * 16];
    const width = 1 + (3 * score) / 10000;
    const ends = { x1: x1 + dx, y1: y1 + dy, x2: x2 - dx, y2: y2 - dy };
    return svg("line", { ...ends, "stroke-width": width, class: flagged ? "flagged" : "", "marker-end": "url(#arrow)" });
  });
  const dots = federations.flatMap(({ id, name, on_council: onCouncil }) => {
    const [x, y] = places.get(id);
    const text = svg("text", { x, y: y < centre ? y - 18 : y + 30, "text-anchor": "middle" }, label(name));
    return [svg("circle", { cx: x, cy: y, r: 10, class: onCouncil ? "council" : "" }), text];
  });
  const tip = svg("marker", { id: "arrow", viewBox: "0 0 10 10", refX: 9, refY: 5, markerWidth: 12, markerHeight: 12, markerUnits: "userSpaceOnUse", orient: "auto" }, svg("path", { d: "M0 0 10 5 0 10z" }));
  const description = `Who trusts whom among ${federations.length} federations; the table below says the same`;
  return svg("svg", { viewBox: `0 0 ${SIZE} ${SIZE}`, role: "img", "aria-label": description }, svg("defs", {}, tip), ...arrows, ...dots);
}

const votesOf = ({ needed, seats }) => `${needed} approvals of the council, and has ${seats.filter(({ stance }) => stance === "approved").length}`;

async function showProposals() {
  const { proposals = [], next, error } = await ask("api/v1/proposals?limit=100").catch((error) => ({ error }));
  if (error) return byId("proposals").replaceChildren(element("li", {}, `The proposals can't be shown: ${error.message}`));
  const pending = proposals.filter(({ status }) => status === "pending");
  const shown = await Promise.all(
    pending.slice(0, MOST_PROPOSALS).map(async ({ id, proposer, action, description, expires_at: expires }) => {
      const needs = await ask(`api/v1/proposals/${id}/requirements`).catch(() => ({ missing: [] }));
      const witness = needs.external_witness_needed && !needs.external_witness_present ? ["a witness"] : [];
      const waits = needs.vote ? votesOf(needs.vote) : [...needs.missing, ...witness].join(", ") || "nobody";
      return element("li", {}, element("strong", {}, action), ` by ${proposer}: `, isolated(description), `. Waits for ${waits}. Open until `, localTime(expires));
    }),
  );
  const notes = [
    pending.length === 0 && !next && "No proposal is pending.",
    pending.length > shown.length && `${pending.length - shown.length} more are pending, and not shown.`,
    next && `Only the newest ${proposals.length} proposals were searched for pending ones.`,
  ];
  byId("proposals").replaceChildren(...shown, ...notes.filter(Boolean).map((note) => element("li", {}, note)));
}
