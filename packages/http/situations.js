// What the command and both packages do behind other servers. packages/README.md explains the fields.

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { isEvidence } from "../stories/evidence.js";

const HTTP = "http://127.0.0.1:3128";
const SOCKS = "socks5://127.0.0.1:1080";
const DOWN = "http://127.0.0.1:3129";
const PLAIN = "http://log.example";

/** Redirects each request once, or only those that `isMeant` picks. */
const moved =
  (site, status = 302, isMeant = () => true) =>
  (request) =>
    request.isMoved || !isMeant(request)
      ? undefined
      : { status, headers: { location: `${site}/moved${request.path}` } };

const isSubmission = ({ path }) => path.includes("wait=receipt");
/** With the evidence route, a verdict takes only one request. */
const withoutEvidence = ({ path }) => (isEvidence(path) ? { status: 404 } : undefined);
const none = (isWrong) => (network) =>
  assert.deepEqual(
    network.requests.filter(isWrong).map(({ path }) => path),
    [],
  );
const notFollowed = none(({ isMoved }) => isMoved);
const gzipped = (status, body) => ({ status, body: gzipSync(body), headers: { "content-encoding": "gzip" } });

/** @param {string} host @param {string} [login] */
const proxyLearns = (host, login) => (network) =>
  assert.deepEqual(new Set(network.proxied.map(JSON.stringify)), new Set([JSON.stringify({ host, login })]));

/** Refuses every request for three or four seconds from the first, and expects none to come twice in that time. */
function busy(spell) {
  let end;
  const early = [];
  return {
    answer({ path }) {
      end ??= 1000 * Math.ceil(Date.now() / 1000) + 3000;
      if (Date.now() >= end - 100) return undefined;
      early.push(path);
      return { status: 429, headers: { "retry-after": spell(end) } };
    },
    check: () => assert.deepEqual(early, [...new Set(early)]),
  };
}

/** Each client gets a new table, since some rows have state. */
export const situations = () => ({
  "ALL_PROXY names an HTTP proxy": { url: PLAIN, env: { ALL_PROXY: HTTP }, way: "http" },
  "an HTTP proxy tunnels TLS, with its login": {
    env: { https_proxy: "ana:p%2Fw@127.0.0.1:3128" },
    way: "http",
    check: proxyLearns("log.example", "ana:p/w"),
  },
  "a SOCKS5 proxy resolves names, with its login": {
    env: { ALL_PROXY: "socks5://ana:p%2Fw@127.0.0.1:1080" },
    way: "socks",
    check: proxyLearns("log.example", "ana:p/w"),
  },
  "a SOCKS5 proxy is as slow as Tor": { env: { ALL_PROXY: SOCKS }, socksDelay: 6000, way: "socks" },
  "a certificate behind SOCKS5 is for another name": {
    url: "https://other.example",
    env: { ALL_PROXY: SOCKS },
    way: null,
    fails: /certificate/,
  },
  "a scheme's variable comes before ALL_PROXY": { env: { HTTPS_PROXY: HTTP, all_proxy: SOCKS }, way: "http" },
  "lower case comes first": { env: { all_proxy: SOCKS, ALL_PROXY: DOWN }, way: "socks" },
  "an empty variable hides no other": { env: { all_proxy: "", ALL_PROXY: HTTP }, way: "http" },
  "HTTP_PROXY doesn't cover TLS": { env: { HTTP_PROXY: DOWN } },
  "HTTP_PROXY is a stranger's under CGI": { url: PLAIN, env: { HTTP_PROXY: DOWN, REQUEST_METHOD: "GET" } },
  "the proxy is down": { env: { ALL_PROXY: DOWN }, way: null, fails: /reach/ },
  "a writer's proxy is down": {
    writes: true,
    env: { ALL_PROXY: DOWN },
    way: null,
    fails: /reach/,
  },
  "the proxy is of an unknown kind": { env: { ALL_PROXY: "socks4://127.0.0.1:1080" }, way: null, fails: /ALL_PROXY/ },
  "NO_PROXY covers subdomains": { url: "http://www.log.example", env: { ALL_PROXY: DOWN, NO_PROXY: "a, log.example" } },
  "NO_PROXY covers no other suffix": { env: { ALL_PROXY: HTTP, NO_PROXY: "g.example" }, way: "http" },
  "NO_PROXY has a range": { url: "http://10.0.0.1", env: { ALL_PROXY: DOWN, no_proxy: "10.0.0.0/8" } },
  "NO_PROXY covers everything": { env: { ALL_PROXY: DOWN, NO_PROXY: "*" } },
  "loopback needs no exception": { url: "http://127.0.0.9", env: { ALL_PROXY: DOWN } },
  "an onion address goes to SOCKS5, with a password": {
    url: "http://ana:secret@log.onion",
    env: { ALL_PROXY: "socks5h://127.0.0.1:1080" },
    way: "socks",
  },
  "an onion address has no proxy": { url: "http://log.onion", way: null, fails: /onion/ },
  "an onion address has an HTTP proxy": {
    url: "http://log.onion",
    env: { ALL_PROXY: HTTP },
    way: null,
    fails: /onion/,
  },

  "a URL is copied from a node's page": { url: "HTTPS://Log.Example:443/#check" },
  "a certificate is for another name": { url: "https://other.example", way: null, fails: /certificate/ },
  "a password would travel unencrypted": { url: "http://ana:secret@log.example", way: null, fails: /password/ },
  "a password may travel unencrypted": { url: "http://ana:secret@log.example", isInsecure: true },
  "a password stays with its server": {
    url: "https://ana:secret@log.example",
    answer: moved(""),
    check: none(({ headers }) => headers.authorization !== `Basic ${btoa("ana:secret")}`),
  },
  "a password has an accent and a percent sign": {
    url: "https://ana:sécret%x@log.example",
    check: none(({ headers }) => headers.authorization !== `Basic ${Buffer.from("ana:sécret%x").toString("base64")}`),
  },
  "a password doesn't follow to another server": {
    url: "http://ana:secret@localhost",
    answer: moved("http://localhost:8080"),
    check: none(({ isMoved, headers }) => isMoved === Boolean(headers.authorization)),
  },

  "a redirect adds TLS": { url: PLAIN, answer: moved("https://log.example", 301) },
  "a redirect drops TLS": { answer: moved(PLAIN), fails: /not encrypted/, check: notFollowed },
  "a redirect leads to loopback": { url: PLAIN, answer: moved("http://0x7f.1"), fails: /internal/, check: notFollowed },
  "a redirect leads to a private address": {
    url: PLAIN,
    answer: moved("http://10.0.0.1"),
    fails: /internal/,
    check: notFollowed,
  },
  "a redirect leaves the proxy": {
    url: PLAIN,
    env: { ALL_PROXY: HTTP, NO_PROXY: "other.example" },
    answer: moved("http://other.example"),
    way: "http",
    fails: /around the proxy/,
  },
  "redirects never end": { answer: ({ path }) => ({ status: 302, headers: { location: path } }), fails: /more than 5/ },
  "a submission follows status 308": {
    writes: true,
    answer: moved("", 308, isSubmission),
    check: ({ requests }) => assert.ok(requests.some(({ isMoved, method }) => isMoved && method === "POST")),
  },
  "a submission doesn't follow status 302": {
    writes: true,
    answer: moved("", 302, isSubmission),
    fails: /307/,
    check: notFollowed,
  },

  "a firewall refuses the names of libraries": {
    answer: ({ headers }) => (headers["user-agent"]?.startsWith("jurat") ? undefined : { status: 403 }),
  },
  "a server compresses for those who ask": {
    async answer({ headers }, fromNode) {
      const { status, body } = await fromNode();
      return headers["accept-encoding"]?.includes("gzip") ? gzipped(status, body) : { status, body };
    },
  },
  "a compressed response is too large": { answer: () => gzipped(200, Buffer.alloc(20 << 20)), fails: /./ },
  "Retry-After has seconds": busy((end) => Math.ceil((end - Date.now()) / 1000)),
  "Retry-After has a date": busy((end) => new Date(end).toUTCString()),
  "a connection is used again": {
    answer: withoutEvidence,
    check: ({ requests }) => assert.ok(new Set(requests.map(({ socket }) => socket)).size < requests.length),
  },
  "a server closes a connection as it is used again": {
    answer(request) {
      const { socket } = request;
      if (socket.wasUsed && !this.hasClosed) this.hasClosed = socket.destroy();
      socket.wasUsed = true;
      return withoutEvidence(request);
    },
  },
  "a node is too busy for evidence": { answer: ({ path }) => (isEvidence(path) ? { status: 503 } : undefined) },
  "a firewall refuses the evidence route": { answer: ({ path }) => (isEvidence(path) ? { status: 403 } : undefined) },
});
