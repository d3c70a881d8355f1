// The features through the libraries, with one process for many calls.

import { inProject } from "../../page/test/council.js";
import { startPackage } from "../timed.js";
import { microsOfPrograms } from "./shell.js";

const PACKAGE_FEATURES = ["attest", "verify offline", "verify", "find", "withdraw"];
const RUST_FEATURES = [...PACKAGE_FEATURES, "pack", "check pack", "attest photo", "find photo", "watch"];
const EMPTY_RUNS = 20;

const callsOf = (features, call) => Object.fromEntries(features.map((name) => [name, (paths) => call(name, paths)]));

export function startLibrary(language, council) {
  const client = startPackage(language, inProject(""), council);
  return {
    calls: callsOf(PACKAGE_FEATURES, (feature, paths) => client.time(`${feature} paths`, paths)),
    stop: client.stop,
  };
}

/** The example `calls` can't time itself, so the time of its start is subtracted. */
export async function startRust(council) {
  const env = { CALLS: process.env.JURAT_CALLS ?? inProject("target/release/examples/calls") };
  const line = (feature, paths) => `"$CALLS" ${council.url} '${feature}' ${paths.join(" ")}`;
  const run = (lines) => microsOfPrograms(lines, { cwd: council.folder, env });
  const start = (await run(Array(EMPTY_RUNS).fill(line("attest", [])))) / EMPTY_RUNS;
  return {
    calls: callsOf(
      RUST_FEATURES,
      async (feature, paths) => ((await run([line(feature, paths)])) - start) / paths.length,
    ),
  };
}
