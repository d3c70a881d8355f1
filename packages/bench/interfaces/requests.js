// Plain requests to a council's first node.

import { execFileSync } from "node:child_process";
import { JURAT } from "../../page/test/council.js";

export async function ask(council, path, options) {
  const response = await fetch(`${council.url}/${path}`, options);
  const body = await response.text();
  if (!response.ok) throw new Error(`${path}: ${body}`);
  return body;
}

export const sizeOf = (checkpoint) => Number(checkpoint.split("\n")[1] ?? 0);
export const logSize = async (council) => sizeOf(await ask(council, "checkpoint"));

/** Has the command sign files or digests, and submits the envelopes in one request. */
export async function submit(council, key, files) {
  const body = execFileSync(JURAT, ["attest", "--print-dsse", "--key", key, ...files], {
    cwd: council.folder,
    maxBuffer: 1 << 28,
  });
  const headers = { "content-type": "application/x-ndjson" };
  const receipts = await ask(council, "api/v1/attestations?wait=receipt", { method: "POST", headers, body });
  if (receipts.match(/"receipt":/g)?.length !== files.length) throw new Error(`no receipt: ${receipts.slice(0, 600)}`);
}
