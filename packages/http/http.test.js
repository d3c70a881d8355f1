// Puts the command and both packages through one table of HTTP situations.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Log } from "../js/test/log.js";
import { enterNamespace, Network } from "./network.js";
import { situations } from "./situations.js";

enterNamespace();
const log = new Log();
const network = new Network();
after(async () => {
  network.stop();
  await log.remove();
});
await log.start();
await network.start(log.url);
log.write("council.json", log.anchor);
log.write("report", "a report");
const { vkey } = log.run("keygen --name desk.example -o desk.key");
log.run(`federation add-attestors ${vkey} --as fed:lab --key log --key desk.key --node ${log.url}`);
log.run(`attest report --key desk.key --node ${log.url}`);

const beside = (path) => fileURLToPath(new URL(path, import.meta.url));
const { JURAT_BIN, JURAT_PYTHON = "python3", PATH } = process.env;
const CLIENTS = {
  command: (action, file, url, isInsecure) => [
    ...[JURAT_BIN, action, file, "--node", url, "--council", "council.json"],
    ...(action === "attest" ? ["--key", "desk.key"] : ["--strict", "--attestor", vkey]),
    ...(isInsecure ? ["--insecure-http"] : []),
  ],
  JavaScript: (action, file, url) => [process.execPath, beside("client.js"), action, file, url],
  Python: (action, file, url) => [JURAT_PYTHON, beside("http_client.py"), action, file, url],
};

/** Runs a client without the settings of whoever runs the test, and without a memory of earlier rows. */
function run([program, ...words], home, variables) {
  const roots = { SSL_CERT_FILE: network.roots, NODE_EXTRA_CA_CERTS: network.roots };
  const env = { PATH, HOME: log.path(home), PYTHONPATH: beside("../python/src"), ...roots, ...variables };
  return new Promise((done) =>
    execFile(program, words, { cwd: log.folder, env }, (error, ...output) => done({ error, said: output.join("") })),
  );
}

for (const [client, lineOf] of Object.entries(CLIENTS)) {
  for (const [number, [name, row]] of Object.entries(situations()).entries()) {
    test(`${client}: ${name}`, async () => {
      const { url = "https://log.example", env, writes, isInsecure, way = "direct", socksDelay = 0, fails } = row;
      Object.assign(network, {
        requests: [],
        proxied: [],
        socksDelay,
        answer: (...request) => row.answer?.(...request),
      });
      const own = `${client}-${number}`;
      log.write(`${own}.txt`, own);
      const line = writes ? lineOf("attest", `${own}.txt`, url) : lineOf("verify", "report", url, isInsecure);
      const { error, said } = await run(line, own, { ...env, ...(isInsecure && { JURAT_INSECURE_HTTP: "1" }) });

      assert.equal(Boolean(error), Boolean(fails), said);
      if (fails) assert.match(said, fails);
      assert.doesNotMatch(said, /secret|Traceback/);
      assert.deepEqual([...new Set(network.requests.map((request) => request.way))], way ? [way] : []);
      row.check?.(network);
    });
  }
}
