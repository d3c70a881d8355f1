// The CPU time of programs.

import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Runs lines of a shell, and returns the CPU µs of the programs that they start. */
export async function microsOfPrograms(lines, options) {
  const script = `set -e; { ${lines.join("\n")}; } >/dev/null; times`;
  // Bash takes a socket on its input for a remote login, and the programs in its startup files would count.
  const { stdout } = await promisify(execFile)("bash", ["--norc", "-c", script], {
    ...options,
    env: { ...process.env, BASH_ENV: "", LC_ALL: "C", ...options?.env },
  });
  const [, ofChildren] = stdout.split("\n");
  const times = [...ofChildren.matchAll(/(\d+)m([\d.]+)s/g)];
  return 1e6 * times.reduce((sum, [, minutes, seconds]) => sum + 60 * minutes + Number(seconds), 0);
}
