// The owner API of a council's members.

import { once } from "node:events";
import { request } from "node:http";
import { createInterface } from "node:readline";

/** Returns the response as a stream. With a body, the request is a POST. */
export async function askOwner(council, member, path, body) {
  const socketPath = council.path(`council/${member}/data/owner/socket`);
  const [response] = await once(request({ socketPath, path, method: body ? "POST" : "GET" }).end(body), "response");
  if (response.statusCode >= 300) throw new Error(`${path}: status ${response.statusCode}`);
  return response;
}

/** Waits until a member has this many unread messages, and returns their ids. */
export async function unreadMessages(council, member, count) {
  const events = await askOwner(council, member, "/v1/events");
  const ids = [];
  for await (const line of createInterface(events)) {
    if (line.startsWith("data:")) ids.push(JSON.parse(line.slice("data:".length)).id);
    if (ids.length === count) break;
  }
  events.on("error", () => {}).destroy();
  return ids;
}
