// A relay in front of a story's log that has no key. It spoils chosen responses, and logs nothing.

import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { utf8 } from "../js/src/bytes.js";
import { parseCheckpoint } from "../js/src/checkpoint.js";
import { receiptFromTiles } from "../js/src/lookup.js";
import { parseNote } from "../js/src/note.js";
import { readReceipt } from "../js/src/receipt.js";
import { Source } from "../js/src/source.js";
import { Tiles } from "../js/src/tiles.js";
import { EVIDENCE, isEvidence, LIES_ABOUT_PARTS, retold } from "./evidence.js";

/** @import { TestContext } from "node:test" */
/** @typedef {{ status: number, body: Buffer | string }} Reply */
/** @typedef {{ size: number, checkpoint: string }} State The log after one event. */
/** @typedef {{ route: string, how: keyof typeof SPOILERS, state?: State }} Lie */

/** @param {string} url @returns {Promise<Reply>} */
async function reply(url) {
  const response = await fetch(url, { headers: { connection: "close" } });
  return { status: response.status, body: Buffer.from(await response.arrayBuffer()) };
}

/** Returns a genuine receipt of the same entry under the log's latest checkpoint. @param {string} url @param {string} receipt */
export async function laterReceipt(url, receipt) {
  const note = String((await reply(`${url}/checkpoint`)).body);
  const tiles = new Tiles(new Source(url), parseCheckpoint(parseNote(note).text));
  const { index, extra: envelope } = readReceipt(utf8(receipt));
  const hashes = await tiles.prove(index, await tiles.entry(index));
  return receiptFromTiles({ note }, { index, envelope, hashes });
}

/** @param {Reply} honest @param {(index: number) => boolean} isKept */
function withRows({ body }, isKept) {
  const list = JSON.parse(body);
  const kept = (rows) => rows?.filter(({ index }) => isKept(index));
  return JSON.stringify({ ...list, attestations: kept(list.attestations), redacted: kept(list.redacted) });
}

const LIST = /\/attestations\?/;
const WHOLE = new RegExp(`^${EVIDENCE}$`);

/**
 * The ways to spoil a response, each with the routes to which it applies.
 * @type {Record<string, { routes: RegExp, spoil: (honest: Reply, lie: Lie, url: string) => Promise<Partial<Reply>> }>}
 */
const SPOILERS = {
  "is refused with 404": { routes: /./, spoil: async () => ({ status: 404, body: "" }) },
  "is refused with 500": { routes: /./, spoil: async () => ({ status: 500, body: "" }) },
  "is empty": { routes: /./, spoil: async () => ({ body: "" }) },
  "lists nothing": { routes: LIST, spoil: async (honest) => ({ body: withRows(honest, () => false) }) },
  "lacks its first row": {
    routes: LIST,
    async spoil(honest) {
      const [first] = JSON.parse(honest.body).attestations;
      return { body: withRows(honest, (index) => index !== first?.index) };
    },
  },
  "is of an earlier size": {
    routes: /\/checkpoint|\/proof|\/attestations\?/,
    async spoil(honest, { route, state }, url) {
      if (LIST.test(route)) return { body: withRows(honest, (index) => index < state.size) };
      if (route.includes("/checkpoint")) return { body: state.checkpoint };
      return reply(`${url}${route.split("?")[0]}?size=${state.size}`);
    },
  },
  "has a later receipt": {
    routes: /\/receipts\//,
    async spoil({ body }, _, url) {
      const answer = JSON.parse(body);
      return { body: JSON.stringify({ ...answer, receipt: await laterReceipt(url, answer.receipt) }) };
    },
  },
  "is refused with 503": { routes: WHOLE, spoil: async () => ({ status: 503, body: "" }) },
  ...Object.fromEntries(
    Object.entries(LIES_ABOUT_PARTS).map(([how, change]) => [
      how,
      { routes: WHOLE, spoil: async ({ body }) => ({ body: change(body) }) },
    ]),
  ),
};

/**
 * A reader that misses a proof in its evidence may ask again without a size. An earlier proof would then show the whole log
 * as it was, which is another lie.
 * @param {Lie} lie
 * @param {string} route
 */
const isAbout = (lie, route) => lie.route === route || (!lie.state && lie.route.startsWith(`${route}?size=`));

/** Returns all single lies about a route. @param {string} route @param {State} [state] @returns {Lie[]} */
export const liesAbout = (route, state) =>
  Object.keys(SPOILERS)
    .filter((how) => SPOILERS[how].routes.test(route))
    .flatMap((how) => (how.includes("earlier") ? (state ? { route, how, state } : []) : { route, how }));

/** @param {Lie} lie */
export const describeLie = ({ route, how, state }) => `${route} ${how}${state ? ` (${state.size})` : ""}`;

export class Liar {
  /** @type {Lie[]} */
  lies = [];
  /** The routes that were requested since the lies were set. @type {Set<string>} */
  routes = new Set();
  /** The envelopes that were submitted since then. @type {string[]} */
  submitted = [];
  /** The node's responses since its last entry. @type {Map<string, Reply>} */
  replies = new Map();
  /** Clients remember a URL that has refused the evidence route, so the relay then moves to another. */
  moves = 0;

  get url() {
    return this.moves === 0 ? this.origin : `${this.origin}/moved-${this.moves}`;
  }

  /** @param {TestContext} t @param {string} node */
  async start(t, node) {
    this.node = node;
    const server = createServer(async (request, response) => {
      const { status, body } = await this.answer(request);
      response.writeHead(status).end(body);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    this.origin = `http://127.0.0.1:${server.address().port}`;
    return this;
  }

  /** @param {Lie[]} lies */
  tell(lies) {
    Object.assign(this, { lies, routes: new Set(), submitted: [] });
  }

  /** @param {import("node:http").IncomingMessage} request @returns {Promise<Reply>} */
  async answer(request) {
    if (request.method === "POST") {
      this.submitted.push(String(await buffer(request)));
      return { status: 403, body: '{"title":"refused","detail":"this relay logs nothing"}' };
    }
    const route = request.url.replace(/^\/moved-\d+/, "");
    if (!isEvidence(route)) return this.respond(route);

    const evidence = await retold(
      route,
      (asked) => this.honest(asked),
      (part) => this.respond(part),
    );
    const told = await this.spoiled(EVIDENCE, evidence);
    if (told.status !== evidence.status) this.moves += 1;
    return told;
  }

  /** Returns the response to a single request, or the body of a part. @param {string} route @returns {Promise<Reply>} */
  async respond(route) {
    return this.spoiled(route, await this.honest(route));
  }

  /** @param {string} route */
  async honest(route) {
    const honest = this.replies.get(route) ?? (await reply(this.node + route));
    this.replies.set(route, honest);
    return honest;
  }

  /** @param {string} route @param {Reply} honest */
  async spoiled(route, honest) {
    this.routes.add(route);
    const lie = this.lies.find((one) => isAbout(one, route));
    if (!lie || honest.status !== 200) return honest;
    return { ...honest, ...(await SPOILERS[lie.how].spoil(honest, lie, this.node)) };
  }
}
