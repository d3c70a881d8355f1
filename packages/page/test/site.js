// A publisher's website or image server, which serves a council's folder.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:http";

/** As an object store does, it lets browsers keep its files, and sends its CORS header only if a request has an origin. */
export async function startSite(council) {
  const server = createServer(({ url, headers }, response) => {
    const { pathname } = new URL(url, "http://site");
    if (headers.origin) response.setHeader("access-control-allow-origin", "*");
    if (pathname.endsWith(".html")) response.setHeader("content-type", "text/html");
    else response.setHeader("cache-control", "max-age=86400");
    if (pathname === "/verify.html") response.setHeader("content-security-policy", council.header);
    if (existsSync(council.path(pathname))) response.end(council.read(pathname));
    // A bucket that can't be listed doesn't admit that a file is missing.
    else response.writeHead(403).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, close: () => server.close().closeAllConnections() };
}
