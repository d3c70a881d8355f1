// The choice of a proxy, by the command's rules. A variable that can't be understood fails the request, since its owner
// may depend on not being seen.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { env } from "node:process";
import { unusable } from "../failure.js";
import { isAmong, isHidden, MACHINE, scopeOf } from "./hosts.js";

/** Under CGI, a stranger's header `Proxy` arrives as `HTTP_PROXY`. @param {string} name */
const isTrusted = (name) => name !== "HTTP_PROXY" || env.REQUEST_METHOD === undefined;

/** Returns the spelling in which a variable is set. @param {string} name */
const spellingOf = (name) => [name, name.toUpperCase()].filter(isTrusted).find((spelling) => env[spelling]);

/** Returns the name of the variable that has the proxy for a URL. @param {URL} url */
export function variableFor(url) {
  const exceptions = String(env[spellingOf("no_proxy") ?? "no_proxy"] ?? "").split(/[\s,]+/);
  if (scopeOf(url) === MACHINE || exceptions.includes("*") || isAmong(url, exceptions)) return undefined;
  return spellingOf(`${url.protocol.slice(0, -1)}_proxy`) ?? spellingOf("all_proxy");
}

/** Returns `null` for a direct connection. Both kinds of SOCKS5 proxy resolve names. @param {URL} url */
export function proxyFor(url) {
  const variable = variableFor(url);
  const proxy = variable ? parse(variable) : null;
  // A name server, even that of an office's proxy, must not learn such a name.
  if (isHidden(url) && proxy?.protocol !== "socks5:") {
    throw unusable("an onion or Reticulum address needs a SOCKS5 proxy; name one in ALL_PROXY");
  }
  return proxy;
}

/** @param {string} variable */
function parse(variable) {
  const text = env[variable].includes("://")
    ? env[variable].replace(/^socks5h:/i, "socks5:")
    : `http://${env[variable]}`;
  const proxy = URL.parse(text);
  const isKnown = proxy?.protocol === "socks5:" ? proxy.port : /^https?:$/.test(proxy?.protocol ?? "");
  // After an unescaped `/`, `?` or `#` in a login, its first part would be taken for the host.
  if (!proxy || !isKnown || `${proxy.pathname}${proxy.search}${proxy.hash}`.includes("@")) {
    throw unusable(`${variable}: a proxy is socks5://HOST:PORT, http://HOST:PORT or https://HOST:PORT`);
  }
  return proxy;
}
