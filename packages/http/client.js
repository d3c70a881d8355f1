// One call of the JavaScript package: ACTION FILE URL. A refusal ends it with its reason.

import { readFileSync } from "node:fs";
import { attest, readKey, trusted } from "../js/src/index.js";

const [action, path, node] = process.argv.slice(2);
const [file, council, key] = [
  readFileSync(path),
  readFileSync("council.json"),
  await readKey(readFileSync("desk.key")),
];
try {
  if (action === "attest") await attest(file, key, node, council);
  else await trusted(file, readFileSync(`${path}.jurat`), council, { attestors: [key.vkey], node });
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
