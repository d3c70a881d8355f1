// The CPU time that nodes spend on a piece of work.

import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { logSize, sizeOf } from "./requests.js";

const read = (path) => {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    // A thread may have ended, and a new log has no checkpoint yet.
    if (["ENOENT", "ESRCH"].includes(error.code)) return "";
    throw error;
  }
};

/** The total of a process comes in ticks of 10 ms, but that of each thread in nanoseconds. */
function nanosByThread({ nodes }) {
  const threads = nodes.flatMap(({ pid }) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`));
  return new Map(threads.map((thread) => [thread, Number(read(`${thread}/schedstat`).split(" ")[0])]));
}

/** A solo log stores its entries seconds after their receipts. */
async function untilStored(council) {
  if (council.nodes.length > 1) return;
  const size = await logSize(council);
  while (sizeOf(read(council.path("council/data/log/checkpoint"))) < size) await pause(20);
}

/** Returns the nodes' CPU µs during the work, and until they have stored its entries. */
export async function microsOfNodes(council, work) {
  await untilStored(council);
  const before = nanosByThread(council);
  let latest = before;
  // A thread that ends takes its count along. Those of a pool first idle for longer than this.
  const update = () => {
    latest = new Map([...latest, ...[...nanosByThread(council)].filter(([, nanos]) => nanos > 0)]);
  };
  const timer = setInterval(update, 1000);
  try {
    await work();
    await untilStored(council);
  } finally {
    clearInterval(timer);
  }
  update();
  return [...latest].reduce((sum, [thread, nanos]) => sum + nanos - (before.get(thread) ?? 0), 0) / 1000;
}
