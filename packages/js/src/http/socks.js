// Connections through a SOCKS5 proxy. undici's `Socks5ProxyAgent` prints an experimental warning, can't use TLS with an
// IP address, and waits for its whole timeout when the proxy closes the connection.

import { SocksClient } from "socks";
import { Agent, buildConnector } from "undici";

/** The limit of a whole request. */
const TIMEOUT_MS = 45_000;

/** Returns a client whose proxy also resolves names. @param {URL} proxy @param {string} userId @param {string} password */
export function socksAgent({ hostname, port }, userId, password) {
  const proxy = { type: /** @type {const} */ (5), host: unbracketed(hostname), port: Number(port), userId, password };
  const addTls = buildConnector({ timeout: TIMEOUT_MS });

  return new Agent({
    /** @param {buildConnector.Options} server @param {buildConnector.Callback} done */
    connect(server, done) {
      const isSecure = server.protocol === "https:";
      const destination = { host: unbracketed(server.hostname), port: Number(server.port) || (isSecure ? 443 : 80) };
      SocksClient.createConnection({ command: "connect", proxy, destination, timeout: TIMEOUT_MS })
        .then(({ socket }) => (isSecure ? addTls({ ...server, httpSocket: socket }, done) : done(null, socket)))
        .catch((error) => done(error, null));
    },
  });
}

/** @param {string} host */
const unbracketed = (host) => host.replace(/^\[|\]$/g, "");
