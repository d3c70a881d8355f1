// Reads the tables of signed lies, and compares results with them.

import { readFileSync } from "node:fs";

/** Returns the lies of a table that the JavaScript package has a check for. Texts are buffers. */
export function lies(table) {
  const { lies: rows, pieces } = JSON.parse(readFileSync(new URL(`${table}.json`, import.meta.url)));
  const bytes = (number) => {
    const piece = pieces[number];
    if (typeof piece === "string") return Buffer.from(piece);
    if (Array.isArray(piece)) return Buffer.concat(piece.map(bytes));
    return piece.repeat ? Buffer.from(piece.repeat.repeat(piece.times)) : Buffer.from(piece.base64, "base64");
  };
  const telling = ({ given, routes, expect }) => ({
    given: Object.fromEntries(Object.entries(given).map(([name, number]) => [name, bytes(number)])),
    routes: new Map(routes.map(([route, body]) => [String(bytes(route)), bytes(body)])),
    expect,
  });
  return rows
    .filter(({ only }) => only.length === 0 || only.includes("js"))
    .map(({ name, honest, lie }) => ({ name, honest: telling(honest), lie: telling(lie) }));
}

/** Returns a node's response to a path with its query, or nothing for status 404. */
export const responseTo = (routes, path) =>
  routes.get(path.replace(/&limit=\d+/, "")) ?? routes.get(path.split("?")[0]);

/** Whether a result has what a table expects. A field that is missing counts as null, or as false. */
export function fits(found, expected) {
  if (expected?.says) return expected.says.some((wording) => String(found).includes(wording));
  if (expected?.any) return expected.any.includes(found);
  if (expected?.constructor === Object)
    return Object.entries(expected).every(([name, value]) => fits(found?.[name], value));
  if (found === undefined) return expected === null || expected === false;
  return JSON.stringify(found) === JSON.stringify(expected);
}
