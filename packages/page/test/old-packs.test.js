// The packs that earlier releases wrote have the same outcomes in the page as in the command.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { assertPageAgrees, outcomesIn } from "../../stories/packed-page.js";
import { inProject, JURAT } from "./council.js";

const BLOCK = 512;

/** Returns the files at the top of an archive, whose format is in tests/suites/compat/archive.rs. */
function topOf(name) {
  const bytes = gunzipSync(readFileSync(inProject(`tests/compat/${name}`)));
  const end = bytes.indexOf("\n");
  const listed = JSON.parse(bytes.subarray(0, end));
  const blocksIn = (length) => Math.ceil(length / BLOCK);
  const blocks = bytes.subarray(end + 1 + 4 * listed.reduce((sum, [, , length]) => sum + blocksIn(length), 0));

  const files = new Map();
  let place = end + 1;
  for (const [path, , length] of listed) {
    const block = (_, at) => blocks.subarray(BLOCK * bytes.readUInt32BE(place + 4 * at)).subarray(0, BLOCK);
    if (!path.includes("/")) files.set(path, Buffer.concat(Array.from({ length: blocksIn(length) }, block), length));
    place += 4 * blocksIn(length);
  }
  return files;
}

test("the packs of earlier releases keep their outcomes", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "jurat-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const env = { XDG_CONFIG_HOME: folder, XDG_STATE_HOME: folder };
  const reached = new Set();

  for (const name of readdirSync(inProject("tests/compat")).filter((name) => name.endsWith(".gz"))) {
    const files = topOf(name);
    if (!files.has("evidence.zip")) continue;
    for (const file of ["evidence.zip", "council.json"]) writeFileSync(join(folder, file), files.get(file));
    const keys = [...files].filter(([file]) => file.endsWith(".pub")).map(([, key]) => String(key).trim());

    for (const attestors of [undefined, keys]) {
      const pins = attestors?.flatMap((key) => ["--attestor", key]) ?? [];
      const words = ["--json", "verify", "--pack", "evidence.zip", "--council", "council.json", ...pins];
      const { stdout } = spawnSync(JURAT, words, { cwd: folder, env, encoding: "utf8" });
      const lines = stdout.trim().split("\n").map(JSON.parse);
      await t.test(`${name} ${attestors ? "with" : "without"} pins`, () =>
        assertPageAgrees(join(folder, "evidence.zip"), String(files.get("council.json")), { attestors }, lines),
      );
      for (const outcome of Object.values(outcomesIn(lines))) reached.add(outcome);
    }
  }
  assert.deepEqual([...reached].sort(), ["disputed", "stolen", "trusted", "unchecked", "unknown-signer", "withdrawn"]);
});
