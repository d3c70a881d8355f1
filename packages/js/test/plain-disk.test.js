// Saving a receipt on a file system without modes or hard links, such as exFAT.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { attest, generateKey } from "../src/index.js";
import { Log, skip } from "./log.js";

const PLAIN_DISK = fileURLToPath(new URL("../../../tests/preload/plain_disk.rs", import.meta.url));
const SAVE = `
  import { readFileSync } from "node:fs";
  import { saveReceipt } from "${new URL("../src/node.js", import.meta.url)}";
  await saveReceipt("photo", { receipt: readFileSync("receipt") });`;

test("a disk without modes or links costs no receipt", { skip: skip || process.platform !== "linux" }, async (t) => {
  const log = new Log();
  t.after(() => log.remove());
  await log.start();
  const { receipt } = await attest("a photo", generateKey("paper.example/desk"), log.url, log.anchor);
  log.write("receipt", receipt);

  const library = log.path("plain_disk.so");
  const flags = ["--edition=2024", "--crate-type=cdylib", "-Cpanic=abort", "-Copt-level=2"];
  execFileSync("rustc", [...flags, "-o", library, PLAIN_DISK]);
  const env = { ...process.env, LD_PRELOAD: library, UV_USE_IO_URING: "0" };
  execFileSync(process.execPath, ["--input-type=module", "-e", SAVE], { cwd: log.folder, env });

  assert.deepEqual(log.read("photo.jurat"), log.read("receipt"));
  assert.ok(!readdirSync(log.folder).some((name) => name.startsWith(".jurat-")));
});
