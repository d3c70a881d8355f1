// The features as plain requests. Signing and checking are the caller's business, so only the nodes' time counts.

import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { JURAT } from "../../page/test/council.js";
import { askOwner, unreadMessages } from "./owner.js";

const MAX_SUBJECTS = 64;
const BUNDLE_ENTRIES = 256;

export function startHttp(council) {
  async function ask(path, options) {
    const response = await fetch(`${council.url}/${path}`, options);
    const body = await response.text();
    if (!response.ok) throw new Error(`${path}: ${body}`);
    return body;
  }
  const filesAt = (path) =>
    statSync(council.path(path)).isDirectory()
      ? readdirSync(council.path(path)).flatMap((name) => (name.endsWith(".jurat") ? [] : `${path}/${name}`))
      : [path];
  const digestOf = (file) => hash("sha256", council.read(file));

  async function attest(path) {
    const files = filesAt(path);
    const body = execFileSync(JURAT, ["attest", "--print-dsse", "--key", "desk.key", ...files], {
      cwd: council.folder,
    });
    const headers = { "content-type": "application/x-ndjson" };
    const receipts = await ask("api/v1/attestations?wait=receipt", { method: "POST", headers, body });
    if (receipts.match(/"receipt":/g)?.length !== files.length) throw new Error(`${path} lacks receipts`);
  }

  async function verify(path) {
    const digests = filesAt(path).map(digestOf);
    while (digests.length > 0) await ask(`api/v1/evidence?subjects=${digests.splice(0, MAX_SUBJECTS)}`);
  }

  async function watch() {
    const size = Number((await ask("checkpoint")).split("\n")[1]);
    for (let bundle = 0; bundle * BUNDLE_ENTRIES < size; bundle += 1) {
      const left = size - bundle * BUNDLE_ENTRIES;
      await ask(`tile/entries/${String(bundle).padStart(3, "0")}${left < BUNDLE_ENTRIES ? `.p/${left}` : ""}`);
    }
  }

  async function message(paths) {
    const owner = async (...request) => buffer(await askOwner(council, ...request));
    for (const path of paths) await owner("paper", `/v1/messages?to=archive&file=${path}`, council.read(path));
    for (const id of await unreadMessages(council, "archive", paths.length)) {
      await owner("archive", `/v1/messages/${id}/content`);
      await owner("archive", `/v1/messages/${id}/read`, Buffer.alloc(0));
    }
    return 0;
  }

  const each = (call) => async (paths) => {
    for (const path of paths) await call(path);
    return 0;
  };
  return {
    hasNoClient: true,
    calls: {
      attest: each(attest),
      verify: each(verify),
      find: each((path) => ask(`api/v1/attestations?subject=${digestOf(path)}&limit=1000`)),
      watch: each(watch),
      message,
    },
  };
}
