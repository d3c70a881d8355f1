// Measures the CPU time of each feature through each interface, beside a baseline of the same run.
//
// Usage: node packages/bench/interfaces.js [START OF A ROW'S OR AN INTERFACE'S NAME]...
// A line of output has a name, a figure and its unit, and may have a baseline, between tabs.

import { Council } from "../page/test/council.js";
import { measureCosts } from "./interfaces/baseline.js";
import { startCommand } from "./interfaces/command.js";
import { startHttp } from "./interfaces/http.js";
import { startLibrary, startRust } from "./interfaces/libraries.js";
import { microsOfNodes } from "./interfaces/nodes.js";
import { startPages } from "./interfaces/pages.js";
import { fileRows, messageRows } from "./interfaces/rows.js";

/**
 * An interface has `calls` by feature. Each takes paths, works on one after the other, and returns the client's CPU µs
 * for one. Its `overhead` is the cost of a call that does nothing.
 */
const INTERFACES = {
  command: startCommand,
  Rust: startRust,
  JavaScript: (council) => startLibrary("Node.js", council),
  Python: (council) => startLibrary("Python", council),
  HTTP: startHttp,
  pages: startPages,
};

/** Returns the items that the arguments name, or all if they name none. */
function chosen(items, nameOf) {
  const named = items.filter((item) => process.argv.slice(2).some((word) => nameOf(item).startsWith(word)));
  return named.length > 0 ? named : items;
}

async function measure(row, name, { calls, overhead = 0, hasNoClient, repeats = Infinity }, council) {
  const count = Math.min(row.repeats, repeats);
  // The first call opens connections and compiles code. A large input comes after a small one, which has done that.
  if (count > 1) await calls[row.feature](await row.input(1));
  const paths = await row.input(count);
  let client;
  const nodes = await microsOfNodes(council, async () => {
    client = await calls[row.feature](paths);
  });
  const baseline = row.nodes + (hasNoClient ? 0 : row.client + overhead);
  console.log([`${row.name}, ${name}`, (client + nodes / count) / 1000, "ms", baseline / 1000].join("\t"));
}

async function measureAll(rows, council, wanted) {
  const started = new Map();
  try {
    for (const [name, start] of wanted) started.set(name, await start(council));
    for (const row of rows) {
      console.log([`${row.name}, baseline`, (row.client + row.nodes) / 1000, "ms"].join("\t"));
      for (const [name, it] of started) {
        if (it.calls[row.feature] && !row.lacking?.includes(name)) await measure(row, name, it, council);
      }
    }
  } finally {
    for (const it of started.values()) await it.stop?.();
  }
}

const [solo, four] = [new Council({ publishesNames: false }), new Council()];
try {
  const costs = await measureCosts(solo.folder);
  for (const [name, micros] of Object.entries(costs)) console.log([name, micros, "µs"].join("\t"));
  const rows = chosen([...fileRows(solo, costs), ...messageRows(four, costs)], (row) => row.name);
  const wanted = chosen(Object.entries(INTERFACES), ([name]) => name);

  await solo.startSolo();
  solo.submit(`federation add-attestors ${solo.makeKey("desk", "desk")} --as fed:paper --key council --key desk.key`);
  await measureAll(
    rows.filter((row) => row.feature !== "message"),
    solo,
    wanted,
  );

  await four.start();
  four.makeKey("desk", "desk");
  await measureAll(
    rows.filter((row) => row.feature === "message"),
    four,
    wanted.filter(([name]) => ["command", "HTTP"].includes(name)),
  );
} finally {
  await Promise.all([solo.remove(), four.remove()]);
}
