// What the spelling of a host tells about it. No name is resolved.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { BlockList, isIP } from "node:net";
import { Recent } from "../recent.js";

/** The parts of the network from which a host can be reached, the narrowest first. */
export const [LINK, MACHINE, SITE, WORLD] = [0, 1, 2, 3];
const RANGES = [
  ["169.254.0.0/16", "fe80::/10"],
  ["127.0.0.0/8", "0.0.0.0", "::1", "::"],
  ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"],
];

/** @type {Recent<number>} */
const scopes = new Recent(256);

/** @param {URL} url */
const hostOf = ({ hostname }) => hostname.replace(/^\[|\]$|\.+$/g, "");

/** Whether a host is an onion service or a Reticulum destination, to which the way is encrypted. @param {URL} url */
export const isHidden = (url) => /\.(onion|rns)$/.test(hostOf(url));

/** @param {URL} url */
export const scopeOf = (url) => scopes.get(url.hostname, () => findScope(url));

/** @param {URL} url */
function findScope(url) {
  if (isAmong(url, ["localhost"])) return MACHINE;
  const scope = RANGES.findIndex((ranges) => isAmong(url, ranges));
  return scope < 0 ? WORLD : scope;
}

/** @param {URL} url @param {string[]} patterns Domains, which cover their subdomains, addresses, and ranges of them. */
export function isAmong(url, patterns) {
  const host = hostOf(url);
  /** @param {string} pattern */
  const isInDomain = (pattern) => `.${host}`.endsWith(`.${pattern.replace(/^\./, "").toLowerCase()}`);
  return patterns.some(isIP(host) ? (pattern) => isInRange(host, pattern) : isInDomain);
}

/** @param {string} address @param {string} range */
function isInRange(address, range) {
  const [first, bits] = range.split("/");
  const width = isIP(first) === 4 ? 32 : 128;
  if (!isIP(first) || (bits !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= width))) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(bits ?? width), `ipv${isIP(first)}`);
  return list.check(address, `ipv${isIP(address)}`);
}
