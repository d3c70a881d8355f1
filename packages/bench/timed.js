// Clients of the packages that time their own calls.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { inProject } from "../page/test/council.js";

/**
 * Starts the client for a package of the checkout at `root`. It stays one process, as in a service, and answers each
 * line with the microseconds that one item took.
 */
export function startPackage(language, root, council) {
  const [program, script] =
    language === "Python"
      ? [process.env.JURAT_PYTHON ?? "python3", "timed_client.py"]
      : [process.execPath, "client.js"];
  const client = spawn(program, [inProject(`packages/bench/${script}`), root, council.url], {
    cwd: council.folder,
    env: { ...process.env, PYTHONPATH: `${root}/packages/python/src` },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
  return {
    async time(work, ...input) {
      client.stdin.write(`${JSON.stringify([work, ...input])}\n`);
      const { value } = await lines.next();
      if (!value) throw new Error(`the client for ${language} has failed`);
      return Number(value);
    },
    stop: () => client.stdin.end(),
  };
}
