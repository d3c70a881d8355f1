// The features as plain requests. Signing and checking are the caller's business, so only the nodes' time counts.

import { hash } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { askOwner, unreadMessages } from "./owner.js";
import { ask, logSize, submit } from "./requests.js";

const MAX_SUBJECTS = 64;
const BUNDLE_ENTRIES = 256;

export function startHttp(council) {
  const filesAt = (path) =>
    statSync(council.path(path)).isDirectory()
      ? readdirSync(council.path(path)).flatMap((name) => (name.endsWith(".jurat") ? [] : `${path}/${name}`))
      : [path];
  const digestOf = (file) => hash("sha256", council.read(file));

  async function verify(path) {
    const digests = filesAt(path).map(digestOf);
    while (digests.length > 0) await ask(council, `api/v1/evidence?subjects=${digests.splice(0, MAX_SUBJECTS)}`);
  }

  async function watch() {
    const size = await logSize(council);
    for (let bundle = 0; bundle * BUNDLE_ENTRIES < size; bundle += 1) {
      const left = size - bundle * BUNDLE_ENTRIES;
      await ask(council, `tile/entries/${String(bundle).padStart(3, "0")}${left < BUNDLE_ENTRIES ? `.p/${left}` : ""}`);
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
      attest: each((path) => submit(council, "desk.key", filesAt(path))),
      verify: each(verify),
      find: each((path) => ask(council, `api/v1/attestations?subject=${digestOf(path)}&limit=1000`)),
      watch: each(watch),
      message,
    },
  };
}
