// How the node and its council do.

import { byId, element, fill, isolated, localTime } from "../dom.js";
import { printable } from "../text.js";
import { ask, get } from "./api.js";

/** Shows the status and returns it; nothing if the node doesn't answer. */
export async function showStatus() {
  const [status, note] = await Promise.all([
    ask("status").catch(() => null),
    get("checkpoint", (response) => (response.ok ? response.text() : "")).catch(() => ""),
  ]);
  byId("lost").hidden = status !== null;
  if (!status) return null;
  document.title = printable(`${status.name} \u2013 ${status.origin}`);
  showAlarms(status.alarms);
  const [, , , time] = /^jurat\.batch (\d+) (\d+) (\d+)$/m.exec(note) ?? [];
  const facts = [
    ["Node", `${status.name}, ${status.role}`],
    ["Entries", status.log_size.toLocaleString()],
    ["Last batch", time ? localTime(new Date(Number(time)).toISOString()) : "none yet"],
    ["Council", council(status)],
  ];
  byId("status").replaceChildren(
    ...facts.filter(([, value]) => value).map(([term, value]) => element("div", {}, element("dt", {}, term), element("dd", {}, value))),
  );
  const members = status.members.map((one) => ({ ...one, votes: !status.without_vote?.includes(one.name) }));
  fill(byId("members"), members, () => members.map(member));
  return status;
}

function council({ members, has_quorum: hasQuorum, quorum, waiting_for: waitingFor }) {
  if (members.length < 2) return null;
  const missing = waitingFor.length > 0 ? `; waiting for ${waitingFor.join(", ")}` : "";
  return hasQuorum ? `at work${missing}` : `stands still: ${quorum} members must be connected${missing}`;
}

function member({ name, connected, votes }) {
  const state = votes ? "up" : "without a vote";
  return element("li", { className: connected && votes ? "up" : "down" }, isolated(name), " ", element("span", {}, connected ? state : "down"));
}

const showAlarms = (alarms) =>
  fill(byId("alarms"), alarms, () =>
    alarms.map((alarm) => element("p", { className: "notice bad" }, element("strong", {}, "Alarm: "), alarm)),
  );
