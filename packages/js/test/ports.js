// Addresses for the further nodes of a test.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

/** The ports that this process has handed out. @type {Set<number>} */
const given = new Set();

/**
 * Returns an unused address. Its port is below those that the system gives to outgoing connections, one of which could
 * take it before the node listens.
 * @returns {Promise<string>}
 */
export async function freeAddress() {
  // `jurat init` and the suites in Rust take higher ports, and `fetch` refuses some lower ones.
  const port = randomInt(7_000, 10_000);
  if (given.has(port)) return freeAddress();
  given.add(port);

  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    if (error.code === "EADDRINUSE") return freeAddress();
    throw error;
  }
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}
