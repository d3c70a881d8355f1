// Requests from Node.js, by the command's rules. A server may move, but it may not use that to weaken or misdirect a request.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { env } from "node:process";
// @ts-expect-error: the package is checked without the types of Node.js
import { pipeline } from "node:stream";
// @ts-expect-error: the package is checked without the types of Node.js
import { createGunzip } from "node:zlib";
import { unusable } from "../failure.js";
import { isHidden, MACHINE, scopeOf } from "./hosts.js";
import { proxyFor, variableFor } from "./proxy.js";

/** Some firewalls refuse the default name of a library. */
const HEADERS = { "user-agent": "jurat-js", "accept-encoding": "gzip" };
const MAX_REDIRECTS = 5;
const REDIRECTS = [301, 302, 303, 307, 308];
/** Only these repeat a request with its body. */
const EXACT_REDIRECTS = [307, 308];

/** The connections through each proxy. @type {Map<string, Promise<import("undici").Dispatcher>>} */
const agents = new Map();
/** @type {typeof import("undici")} */
let undici;

/** Whether a client that is told to ask one URL would leave its proxy by asking another. @param {string} named @param {string} other */
export function goesAround(named, other) {
  /** @param {string} url */
  const isProxied = (url) => URL.canParse(url) && variableFor(new URL(url)) !== undefined;
  return isProxied(named) && !isProxied(other);
}

/** @type {typeof import("./browser.js").send} */
export async function send(first, request) {
  const headers = Object.assign({ ...HEADERS }, request.headers);
  if (headers.authorization && !isEncrypted(first) && scopeOf(first) !== MACHINE && env.JURAT_INSECURE_HTTP !== "1") {
    throw unusable("the log's password would travel unencrypted; use https://, or set JURAT_INSECURE_HTTP=1");
  }

  for (let url = first, redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
    const response = await sendOnce(url, { ...request, headers });
    const to = targetOf(url, response);
    if (!to) return decoded(response);
    await response.body.dump();

    const objection = objectionTo(url, to, request.body === undefined || EXACT_REDIRECTS.includes(response.statusCode));
    if (objection) throw unusable(`the log redirects to an address that ${objection}`);
    if (!keepsPassword(url, to)) delete headers.authorization;
    url = to;
  }
  throw unusable(`the log redirects more than ${MAX_REDIRECTS} times`);
}

/**
 * A request by `fetch` takes three times the CPU time.
 * @param {URL} url
 * @param {import("./browser.js").Request} request
 */
async function sendOnce(url, request) {
  // A program that works offline never has to load the library.
  undici ??= await import("undici");
  const proxy = proxyFor(url);
  if (proxy && !agents.has(proxy.href)) agents.set(proxy.href, agentFor(proxy));
  return undici.request(url, { ...request, dispatcher: proxy ? await agents.get(proxy.href) : undefined });
}

/** @param {URL} proxy */
async function agentFor(proxy) {
  if (proxy.protocol !== "socks5:") return new undici.ProxyAgent(proxy.href);
  const { socksAgent } = await import("./socks.js");
  return socksAgent(proxy, decodeURIComponent(proxy.username), decodeURIComponent(proxy.password));
}

/** @param {import("undici").Dispatcher.ResponseData} response @returns {import("./browser.js").Response} */
function decoded({ statusCode, headers, body }) {
  // The stream that is read reports any error.
  const pieces = /^(x-)?gzip$/i.test(String(headers["content-encoding"]))
    ? pipeline(body, createGunzip(), () => {})
    : body;
  return { status: statusCode, retryAfter: headers["retry-after"]?.toString() ?? null, body: pieces };
}

/** @param {URL} from @param {import("undici").Dispatcher.ResponseData} response */
function targetOf(from, { statusCode, headers: { location } }) {
  const to = REDIRECTS.includes(statusCode) && location !== undefined ? URL.parse(String(location), from) : null;
  return to && /^https?:$/.test(to.protocol) ? Object.assign(to, { username: "", password: "" }) : null;
}

/** @param {URL} url */
const isEncrypted = (url) => url.protocol === "https:" || isHidden(url);

/** @param {URL} from @param {URL} to @param {boolean} isRepeatable */
function objectionTo(from, to, isRepeatable) {
  if (isEncrypted(from) && !isEncrypted(to)) return "is not encrypted";
  if (scopeOf(to) < scopeOf(from)) return "is internal";
  if (!isRepeatable) return "gets a submission only if you name it, or by a redirect with status 307 or 308";
  return goesAround(from.href, to.href) ? "would go around the proxy" : null;
}

/** Whether both URLs name one server, or the second is the first with TLS. @param {URL} from @param {URL} to */
function keepsPassword(from, to) {
  const [before, after] = [from, to].map(({ port, protocol }) => Number(port || (protocol === "https:" ? 443 : 80)));
  return from.hostname === to.hostname && (before === after || (before === 80 && after === 443));
}
