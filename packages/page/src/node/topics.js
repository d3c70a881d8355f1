// Bulletins of a topic, the newest first, and new ones as they come.

import { digest } from "jurat";
import { byId, element, fill, localTime } from "../dom.js";
import { ask } from "./api.js";

const SHOWN = 100;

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
  const { topics } = await ask("api/v1/topics?limit=100").catch(() => ({ topics: [] }));
  const known = topics.map(({ topic, bulletins }) => [topic, `${names.get(topic) ?? `${topic.slice(0, 12)}\u2026`} (${bulletins})`]);
  const button = ([topic, text]) => {
    const made = element("button", { type: "button", title: topic }, text);
    made.addEventListener("click", () => show(topic));
    return element("li", {}, made);
  };
  fill(byId("known-topics"), known, () => known.map(button));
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
    place.prepend(element("li", {}, localTime(bulletin.time), element("p", { textContent: text(bulletin.content) })));
    if (place.childElementCount > SHOWN) place.lastElementChild.remove();
  };
  place.replaceChildren();
  const own = new EventSource(`api/v1/events?topic=${topic}`);
  stream = own;
  // Those that come before the list are newer than what is in it.
  let early = [];
  own.addEventListener("bulletin", ({ data }) => (early ? early.push(JSON.parse(data)) : add(JSON.parse(data))));
  const { bulletins } = await ask(`api/v1/topics/${topic}?limit=${SHOWN}`);
  // Somebody may have chosen another topic meanwhile.
  if (stream !== own) return;
  bulletins.concat(early).forEach(add);
  early = null;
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
