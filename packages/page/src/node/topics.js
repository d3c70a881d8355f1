// Bulletins of a topic, the newest first, and new ones as they come.

import { digest } from "jurat";
import { byId, element, fill, hint, lines, localTime } from "../dom.js";
import { ask } from "./api.js";

const SHOWN = 100;
/** A proxy may hold back the start of a stream. */
const STREAM_PATIENCE_MS = 3000;
const CUT_SHORT = "Only the newest bulletins are shown. The command jurat topic query lists all.";

/** Names that somebody typed here, by the topics' ids: a node knows only those. */
const names = new Map();

let stream = null;

export function showTopics() {
  byId("topic-form").addEventListener("submit", async (event) => {
    event.preventDefault();
    const name = byId("topic").value.trim();
    const isId = /^[0-9a-f]{64}$/.test(name);
    const topic = isId ? name : await digest(name);
    if (!isId) names.set(topic, name);
    show(topic);
  });
}

/** Lists the topics that have bulletins. */
export async function listTopics() {
  const { topics, next } = await ask("api/v1/topics?limit=100").catch(() => ({ topics: [] }));
  const known = topics.map(({ topic, bulletins }) => [topic, `${names.get(topic) ?? `${topic.slice(0, 12)}\u2026`} (${bulletins})`]);
  const button = ([topic, text]) => {
    const made = element("button", { type: "button", title: topic }, text);
    made.addEventListener("click", () => show(topic));
    return element("li", {}, made);
  };
  const more = next ? [element("li", {}, `Only the first ${known.length} topics are listed. Enter another one by name.`)] : [];
  byId("known-topics-title").hidden = known.length === 0;
  fill(byId("known-topics"), [known, next], () => [...known.map(button), ...more]);
}

function show(topic) {
  read(topic).catch((error) => byId("bulletins").replaceChildren(element("li", {}, error.message)));
}

/** Shows a topic's bulletins, and goes on with new ones. */
async function read(topic) {
  stream?.close();
  const seen = new Set();
  const place = byId("bulletins");
  const add = (bulletin) => {
    if (seen.has(bulletin.content_id)) return;
    seen.add(bulletin.content_id);
    // A bulletin from another node may arrive after a newer one.
    const older = [...place.children].find((row) => row.querySelector("time")?.dateTime <= bulletin.time);
    place.insertBefore(element("li", {}, hint(localTime(bulletin.time)), element("p", {}, lines(text(bulletin.content)))), older ?? null);
    if (seen.size === 1) byId("bulletins-scope").textContent = "";
    if (place.childElementCount <= SHOWN) return;
    place.lastElementChild.remove();
    byId("bulletins-scope").textContent = CUT_SHORT;
  };
  place.replaceChildren();
  byId("bulletins-scope").textContent = "";
  const own = new EventSource(`api/v1/events?topic=${topic}`);
  stream = own;
  // Those that come before the list are newer than what is in it.
  let early = [];
  own.addEventListener("bulletin", ({ data }) => (early ? early.push(JSON.parse(data)) : add(JSON.parse(data))));
  // A bulletin that arrives between the list and the start of the stream would be in neither.
  await new Promise((resolve) => {
    own.onopen = own.onerror = resolve;
    setTimeout(resolve, STREAM_PATIENCE_MS);
  });
  const { bulletins, next } = await ask(`api/v1/topics/${topic}?order=newest&limit=${SHOWN}`);
  // Somebody may have chosen another topic meanwhile.
  if (stream !== own) return;
  bulletins.reverse().concat(early).forEach(add);
  early = null;
  if (seen.size === 0) byId("bulletins-scope").textContent = "This topic has no bulletins yet.";
  if (next) byId("bulletins-scope").textContent = CUT_SHORT;
}

/** What a bulletin says, if it is text. */
function text(base64) {
  const bytes = Uint8Array.from(atob(base64), (octet) => octet.charCodeAt(0));
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return `${bytes.length} bytes that are not text`;
  }
}
