// A small internet in a network namespace: web servers in front of a node, and proxies in front of those.

import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect, createServer as createTcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const PUBLIC = "192.0.2.1";
const PRIVATE = "10.0.0.1";
const NAMES = ["log.example", "www.log.example", "other.example", "log.onion"];
/** Each proxy connects from an address of its own, so that a web server can tell the way of a request. */
const WAYS = { http: "127.0.0.2", socks: "127.0.0.3" };

/** Runs this process again in a new namespace, unless it is in one. No request or look-up of a name can leave that. */
export function enterNamespace() {
  if (process.env.JURAT_NETWORK) return;
  const folder = mkdtempSync(join(tmpdir(), "jurat-"));
  writeFileSync(join(folder, "hosts"), `127.0.0.1 localhost\n${PUBLIC} ${NAMES.join(" ")}\n`);
  const openssl = (line) =>
    execFileSync("openssl", `req -x509 -newkey rsa:2048 -nodes -days 1 ${line}`.split(" "), {
      cwd: folder,
      stdio: "pipe",
    });
  openssl("-keyout root.key -out root.pem -subj /CN=root -addext keyUsage=keyCertSign");
  const names = "-addext subjectAltName=DNS:log.example -addext basicConstraints=CA:FALSE";
  openssl(`-CA root.pem -CAkey root.key -keyout site.key -out site.pem -subj /CN=site ${names}`);

  const script = [
    "ip link set lo up",
    ...[PUBLIC, PRIVATE].map((address) => `ip address add ${address} dev lo`),
    'mount --bind "$JURAT_NETWORK/hosts" /etc/hosts',
    'exec "$0" "$@"',
  ].join(" && ");
  const words = ["--map-root-user", "--net", "--mount", "sh", "-c", script, process.execPath];
  const env = { ...process.env, JURAT_NETWORK: folder };
  const { status } = spawnSync("unshare", [...words, ...process.execArgv, process.argv[1]], { env, stdio: "inherit" });
  rmSync(folder, { recursive: true });
  process.exit(status ?? 1);
}

export class Network {
  /** The requests that have reached a web server. */
  requests = [];
  /** What the proxies were told: a host, and any login. */
  proxied = [];
  /** Returns a web server's own response, or nothing to pass a request on. `fetchBody` asks the node. */
  answer = () => undefined;
  /** Milliseconds that the SOCKS5 proxy needs for its next connection. */
  socksDelay = 0;
  roots = join(process.env.JURAT_NETWORK, "root.pem");

  /** @param {string} node */
  async start(node) {
    const [key, cert] = ["key", "pem"].map((kind) => readFileSync(join(process.env.JURAT_NETWORK, `site.${kind}`)));
    const serve = (request, response) => this.serve(node, request, response).catch(() => response.destroy());
    const proxy = createServer((request, response) => this.forward(request, response));
    proxy.on("connect", (request, socket) => this.tunnel(request, socket));
    const servers = {
      80: createServer(serve),
      8080: createServer(serve),
      443: createTlsServer({ key, cert }, serve),
      3128: proxy,
      1080: createTcpServer((socket) => this.socks(socket).catch(() => socket.destroy())),
    };
    this.servers = Object.values(servers);
    for (const [port, server] of Object.entries(servers)) await once(server.listen(port, "0.0.0.0"), "listening");
  }

  stop() {
    for (const server of this.servers) server.close().closeAllConnections?.();
  }

  async serve(node, request, response) {
    const { method, url, headers, socket } = request;
    const body = method === "POST" ? await buffer(request) : undefined;
    const way = Object.keys(WAYS).find((name) => WAYS[name] === socket.remoteAddress) ?? "direct";
    const path = url.replace(/^\/moved/, "");
    const seen = { method, path, isMoved: path !== url, headers, way, socket, port: socket.localPort };
    this.requests.push(seen);

    async function fromNode() {
      const answer = await fetch(node + path, { method, body, headers: { "content-type": "application/json" } });
      return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) };
    }
    const answer = (await this.answer(seen, fromNode)) ?? (await fromNode());
    response.writeHead(answer.status, answer.headers).end(answer.body);
  }

  noteProxied(host, headers) {
    const login = headers["proxy-authorization"]?.replace("Basic ", "");
    this.proxied.push({ host, login: login && atob(login) });
  }

  forward(request, response) {
    const { hostname, port, pathname, search } = new URL(request.url);
    this.noteProxied(hostname, request.headers);
    const { method, headers } = request;
    const to = { host: "127.0.0.1", port, path: pathname + search, method, headers, localAddress: WAYS.http };
    const sent = httpRequest(to, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)));
    pipeline(request, sent, () => {});
  }

  tunnel({ url, headers }, socket) {
    const [host, port] = url.split(":");
    this.noteProxied(host, headers);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    relay(socket, Number(port), WAYS.http);
  }

  /** RFC 1928 and 1929, for names only: a client that resolves one itself gets no connection. */
  async socks(socket) {
    async function take(length) {
      for (;;) {
        const bytes = socket.read(length);
        if (bytes?.length === length) return bytes;
        await once(socket, "readable");
        if (socket.readableLength === 0) throw new Error("the client has left");
      }
    }
    const takeField = async () => take((await take(1))[0]);

    await take(1);
    const hasLogin = (await takeField()).includes(2);
    socket.write(Buffer.of(5, hasLogin ? 2 : 0));
    let login;
    if (hasLogin) {
      await take(1);
      login = `${await takeField()}:${await takeField()}`;
      socket.write(Buffer.of(1, 0));
    }
    if ((await take(4))[3] !== 3) throw new Error("the request has an address");
    this.proxied.push({ host: String(await takeField()), login });
    const port = (await take(2)).readUInt16BE();
    await sleep(this.socksDelay);
    this.socksDelay = 0;
    socket.write(Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
    relay(socket, port, WAYS.socks);
  }
}

function relay(socket, port, localAddress) {
  pipeline(socket, connect({ host: "127.0.0.1", port, localAddress }), socket, () => {});
}
