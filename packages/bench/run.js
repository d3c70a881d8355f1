// Measures the CPU time of the packages' calls at real nodes, beside that of an earlier release.
//
// Usage: node packages/bench/run.js REVISION [--json] [--scale FRACTION] [--language Python|Node.js]

import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { parseArgs } from "node:util";
import { Council, inProject } from "../page/test/council.js";
import { startPackage } from "./timed.js";

const LANGUAGES = ["Python", "Node.js"];
const ROUNDS = 3;
/** The number of files or events in one round. */
const WORK = { attest: 60, trusted: 60, "attest events": 5000, "trusted events": 500, "attest files": 500 };
/** That number for a release without calls for many. */
const FEW = 20;

const { values, positionals } = parseArgs({
  options: {
    json: { type: "boolean" },
    scale: { type: "string", default: "1" },
    language: { type: "string", multiple: true, default: LANGUAGES },
  },
  allowPositionals: true,
});
const [revision] = positionals;
if (!revision) throw new Error("name the revision to compare with, such as that of the last release");
if (values.language.some((each) => !LANGUAGES.includes(each))) throw new Error("a language is Python or Node.js");
const scaled = (count) => Math.ceil(count * Number(values.scale));

/** The earlier release gets today's libraries, so that only our code differs. */
function unpackRelease(root) {
  mkdirSync(root);
  const archive = execFileSync("git", ["archive", revision, "packages/js", "packages/python"], {
    cwd: inProject(""),
    maxBuffer: 1 << 28,
  });
  execFileSync("tar", ["-x", "-C", root], { input: archive });
  symlinkSync(inProject("packages/node_modules"), `${root}/node_modules`);
  return root;
}

const median = (times) => times.toSorted((one, other) => one - other)[Math.floor(times.length / 2)];

async function* rowsAt(council, members) {
  await (members === 1 ? council.startSolo() : council.start());
  const admin = members === 1 ? "council" : "council/paper";
  const vkey = council.makeKey("desk", "paper.example/desk");
  council.submit(`federation add-attestors ${vkey} --as fed:paper --key ${admin} --key desk.key`);
  const roots = [unpackRelease(council.path("release")), inProject("")];

  for (const language of values.language) {
    const clients = roots.map((root) => startPackage(language, root, council));
    try {
      for (const work of Object.keys(WORK)) {
        // The releases take turns, so that a busy machine slows both. The first round only warms them up.
        const times = [[], []];
        for (let round = 0; round <= ROUNDS; round += 1) {
          for (const [at, client] of clients.entries()) {
            times[at].push(await client.time(work, scaled(WORK[work]), scaled(FEW)));
          }
        }
        const [before, now] = times.map((all) => median(all.slice(1)));
        yield { language, members, work, before_us: before, now_us: now };
      }
    } finally {
      for (const client of clients) client.stop();
    }
  }
}

if (!values.json) {
  console.log(`| package | members | work | ${revision}, CPU µs each | now | a second | speed-up |`);
  console.log("|---|--:|---|--:|--:|--:|--:|");
}
for (const members of [1, 4]) {
  const council = new Council();
  try {
    for await (const row of rowsAt(council, members)) {
      const { language, work, before_us: before, now_us: now } = row;
      const numbers = [before, now, 1e6 / now].map(Math.round);
      const cells = [language, members, work, ...numbers, `${(before / now).toFixed(1)} ×`];
      console.log(values.json ? JSON.stringify(row) : `| ${cells.join(" | ")} |`);
    }
  } finally {
    await council.remove();
  }
}
