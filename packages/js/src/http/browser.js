// Requests from a browser, where `fetch` decides about proxies, redirects and connections.

import { piecesOf } from "../streams.js";

/** Scripts can't tell a browser's proxy. @type {(named: string, other: string) => boolean} */
export const goesAround = () => false;

/** @typedef {{ method: string, headers: Record<string, string>, body?: string, signal: AbortSignal }} Request */
/** @typedef {{ status: number, retryAfter: string | null, body: AsyncIterable<Uint8Array> }} Response */

/** @param {URL} url @param {Request} request @returns {Promise<Response>} */
export async function send(url, request) {
  const { status, headers, body } = await fetch(url, { ...request, ...caching(url) });
  return { status, retryAfter: headers.get("retry-after"), body: piecesOf(body) };
}

/**
 * Keeps a browser's cache from hiding a withdrawal. Tiles are large and proven, so the server may confirm a cached one.
 * @param {URL} url
 * @returns {RequestInit}
 */
function caching({ pathname }) {
  return globalThis.location ? { cache: pathname.includes("/tile/") ? "no-cache" : "no-store" } : {};
}
