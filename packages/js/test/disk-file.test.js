import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { contentAt } from "../src/disk-file.js";
import { digest } from "../src/index.js";

const MIB = 1024 * 1024;
const folder = mkdtempSync(join(tmpdir(), "jurat-disk-"));
const path = join(folder, "file");
after(() => rmSync(folder, { recursive: true }));

test("a file of any size has the digest of its content, each time", async () => {
  for (const size of [0, 1, MIB, 2 * MIB + 1]) {
    const bytes = Buffer.alloc(size, "abcdefg");
    writeFileSync(path, bytes);
    const content = await contentAt(path);
    assert.deepEqual([await digest(content), await digest(content)], Array(2).fill(await digest(bytes)));
  }
});

test("a file that changes while it is read gets no digest", async () => {
  for (const change of [() => appendFileSync(path, "more"), () => truncateSync(path, 1)]) {
    writeFileSync(path, Buffer.alloc(2 * MIB));
    await assert.rejects(digest(await contentAt(path), { progress: change }), /has changed/);
  }
});
