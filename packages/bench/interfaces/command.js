// The features through the command, with one process for each call.

import { statSync } from "node:fs";
import { JURAT } from "../../page/test/council.js";
import { unreadMessages } from "./owner.js";
import { microsOfPrograms } from "./shell.js";

const EMPTY_CALLS = 100;

export async function startCommand(council) {
  const env = { JURAT, JURAT_CONFIG: council.path("config.toml"), XDG_STATE_HOME: council.path("state") };
  const run = (lines) =>
    microsOfPrograms(
      lines.map((line) => `"$JURAT" ${line}`),
      { cwd: council.folder, env },
    );
  const each = (line) => async (paths) => (await run(paths.map(line))) / paths.length;
  const tree = (path) => (statSync(council.path(path)).isDirectory() ? `-r ${path}` : path);
  await run([`use ${council.url} --key desk.key`]);

  async function message(paths) {
    const sending = await run(paths.map((path) => `dm send council/paper --to archive --file ${path}`));
    await unreadMessages(council, "archive", paths.length);
    return (sending + (await run(["dm inbox council/archive --save inbox"]))) / paths.length;
  }

  return {
    overhead: (await microsOfPrograms(Array(EMPTY_CALLS).fill("/bin/true"))) / EMPTY_CALLS,
    calls: {
      attest: each((path) => `attest ${tree(path)}`),
      "verify offline": each((path) => `verify ${tree(path)} --strict --offline`),
      verify: each((path) => `verify ${tree(path)} --strict`),
      find: each((path) => `find ${path}`),
      withdraw: each((path) => `withdraw ${path} --reason staged --yes`),
      pack: each((path) => `pack ${path} -o ${path}.zip`),
      "check pack": each((path) => `verify --pack ${path}.zip --offline`),
      "attest photo": each((path) => `attest --photo ${path}`),
      "find photo": each((path) => `find --similar ${path}`),
      // `--follow` reads the log in the same way, but never ends.
      watch: each((key) => `find ${key}`),
      message,
    },
  };
}
