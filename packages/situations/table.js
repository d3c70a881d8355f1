// The table of situations, with its defaults filled in, and a server that gives the recorded answers.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { gunzipSync } from "node:zlib";

/** @typedef {string | { base64: string } | number} Answer A text, bytes, or the status of an empty answer. */
/**
 * @typedef {object} Recorded
 * @property {Record<string, string>} keys
 * @property {Record<string, string>} files
 * @property {Record<string, import("../js/src/index.js").Federation>} federations
 * @property {Record<string, { base?: string, time: number, answers: Record<string, Answer> }>} sources
 */

/** @param {string} name */
const read = (name) => readFileSync(new URL(name, import.meta.url));

/** @type {Recorded} */
export const recorded = JSON.parse(gunzipSync(read("recorded.json.gz")));

export const situations = JSON.parse(read("situations.json")).map((row) => ({
  check: "photo.jpg",
  doubt: null,
  ...row,
  files: Object.fromEntries(Object.entries(row.files).map(([path, name]) => [path, recorded.files[name]])),
  anchor: recorded.files[row.anchor ?? "council.json"],
  attestors: row.attestors?.map((name) => recorded.keys[name]),
  federations: row.federations?.map((id) => (row.source ? id : recorded.federations[id])),
  now: new Date(1000 * (recorded.sources[row.source ?? "node"].time + (row.age ?? 60))),
}));

/** @param {string | undefined} source @param {string} route @returns {Answer} */
export function answerTo(source, route) {
  if (!source) return 404;
  const { answers, base } = recorded.sources[source];
  return answers[route] ?? answerTo(base, route);
}

/** Only the proofs at earlier sizes are recorded with theirs. @param {string} source @param {string} route */
function withSize(source, route, size) {
  const earlier = `${route}?size=${size}`;
  return source in recorded.sources && answerTo(source, earlier) !== 404 ? earlier : route;
}

/**
 * Serves `/SOURCE/ROUTE` on the loopback interface.
 * @param {typeof answerTo} answerFor
 * @param {(name: string) => string} sourceNamed Returns the source that a name in a URL stands for.
 */
export async function serve(answerFor = answerTo, sourceNamed = (name) => name) {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://127.0.0.1");
    const [, name, ...path] = pathname.split("/");
    const source = sourceNamed(name);
    const query = ["subject", "after"]
      .filter((name) => searchParams.has(name))
      .map((name) => `${name}=${searchParams.get(name)}`);
    const route = `/${path.join("/")}${query.length > 0 ? "?" : ""}${query.join("&")}`;

    const answer = path.length > 0 ? answerFor(source, withSize(source, route, searchParams.get("size"))) : 404;
    if (typeof answer === "number") response.writeHead(answer).end();
    else response.end(typeof answer === "string" ? answer : Buffer.from(answer.base64, "base64"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, close: () => server.close().closeAllConnections() };
}
