// Requests from a browser, where `fetch` decides about proxies, redirects and connections.

/** Scripts can't tell a browser's proxy. @type {(named: string, other: string) => boolean} */
export const goesAround = () => false;

/**
 * @param {URL} url
 * @param {{ method: string, headers: Record<string, string>, body?: string, signal: AbortSignal }} request
 */
export const send = (url, request) => fetch(url, { ...request, ...caching(url) });

/**
 * Keeps a browser's cache from hiding a withdrawal. Tiles are large and proven, so the server may confirm a cached one.
 * @param {URL} url
 * @returns {RequestInit}
 */
function caching({ pathname }) {
  return globalThis.location ? { cache: pathname.includes("/tile/") ? "no-cache" : "no-store" } : {};
}
