// Makes a relay tell the lies of its single responses inside the responses of the evidence route too.

import { Tiles } from "../js/src/tiles.js";

/** @typedef {{ status: number, body?: Buffer | string }} Reply */
/** @typedef {{ path: string, body: Buffer }} Part */

export const EVIDENCE = "/api/v1/evidence";
/** Matches all other routes, and so each part of the evidence. */
export const SINGLE_ROUTES = new RegExp(`^(?!${EVIDENCE})`);

/** @param {string} route */
export const isEvidence = (route) => route.split("?")[0] === EVIDENCE;

/** This is not the package's parser, so that a bug there doesn't hide itself. @param {Buffer} body @returns {Part[]} */
export function split(body) {
  const parts = [];
  for (let at = 0; at < body.length;) {
    const start = body.indexOf("\n", at) + 1;
    const [length, path] = body.toString("latin1", at, start - 1).split(" ");
    at = start + Number(length);
    parts.push({ path, body: body.subarray(start, at) });
  }
  return parts;
}

/** @param {Part[]} parts */
export const join = (parts) =>
  Buffer.concat(parts.flatMap(({ path, body }) => [Buffer.from(`${body.length} ${path}\n`), body]));

/** Changes one bit near the middle. @param {Buffer} body */
function flipped(body) {
  const copy = Buffer.from(body);
  copy[copy.length >> 1] ^= 1;
  return copy;
}

/** @param {Part} part */
const forged = ({ path, body }) => ({ path, body: flipped(body) });

/** @param {(parts: Part[]) => Part[]} change @returns {(body: Buffer) => Buffer} */
const withParts = (change) => (body) => join(change(split(body)));

/** @param {RegExp} paths */
const forging = (paths) => withParts((parts) => parts.map((part) => (paths.test(part.path) ? forged(part) : part)));

/** The lies that have no counterpart among single responses. @type {Record<string, (body: Buffer) => Buffer>} */
export const LIES_ABOUT_PARTS = {
  "lacks its first part": withParts((parts) => parts.slice(1)),
  "has only its first part": withParts((parts) => parts.slice(0, 1)),
  "lacks every other part": withParts((parts) => parts.filter((_, at) => at % 2 === 0)),
  "lacks its entries": withParts((parts) => parts.filter(({ path }) => !path.startsWith("entry/"))),
  "has its parts backwards": withParts((parts) => parts.toReversed()),
  "has each part twice": withParts((parts) => parts.flatMap((part) => [part, part])),
  "has forged twins first": withParts((parts) => parts.flatMap((part) => [forged(part), part])),
  "has forged twins last": withParts((parts) => parts.flatMap((part) => [part, forged(part)])),
  "has forged entries": forging(/^entry\//),
  "has forged proofs": forging(/\/proof/),
  "has a forged checkpoint": forging(/^checkpoint/),
  "has its entries swapped": withParts((parts) => {
    const bodies = parts.filter(({ path }) => path.startsWith("entry/")).map(({ body }) => body);
    return parts.map((part) => (part.path.startsWith("entry/") ? { ...part, body: bodies.pop() } : part));
  }),
  "has each part cut short": withParts((parts) =>
    parts.map(({ path, body }) => ({ path, body: body.subarray(0, body.length >> 1) })),
  ),
  "is cut short": (body) => body.subarray(0, body.length >> 1),
};

/** @param {Part} [checkpoint] */
const sizeIn = (checkpoint) => String(checkpoint?.body).split("\n")[1];

/**
 * Returns a relay's response to a request for evidence. Each part is what the relay answers for its path, and is missing
 * if it refuses that.
 * @param {string} route
 * @param {(route: string) => Promise<Reply>} honest Asks the node.
 * @param {(route: string, honest: () => Promise<Reply>) => Promise<Reply>} respond Gives the relay's single responses.
 * @returns {Promise<Reply>}
 */
export async function retold(route, honest, respond) {
  const whole = await honest(route);
  if (whole.status !== 200) return whole;

  /** A relay with state sees each path once. @type {Map<string, Buffer | null>} */
  const told = new Map();
  /** @param {string} path @param {Buffer} [body] */
  async function tell(path, body) {
    if (!told.has(path)) {
      const reply = await respond(`/${path}`, async () => (body ? { status: 200, body } : honest(`/${path}`)));
      told.set(path, reply.status === 200 ? Buffer.from(reply.body ?? "") : null);
    }
    return told.get(path);
  }
  /** @param {Part[]} parts */
  async function tellAll(parts) {
    const result = [];
    for (const { path, body } of parts) {
      const lie = await (path.startsWith("entry/") ? entryFromTiles(path, body, tell) : tell(path, body));
      if (lie) result.push({ path, body: lie });
    }
    return result;
  }

  const parts = split(whole.body);
  const isHead = ({ path }) => /^checkpoint|^api\/v1\/council/.test(path);
  const head = await tellAll(parts.filter(isHead));
  let rest = parts.filter((part) => !isHead(part));

  // A relay that shows another checkpoint shows the evidence under it.
  const [size, shown] = [parts, head].map((some) => sizeIn(some.find(({ path }) => path.startsWith("checkpoint"))));
  if (Number(shown) > 0 && shown !== size) {
    const query = new URLSearchParams(route.split("?")[1]);
    query.set("size", shown);
    query.set("trees", query.get("trees") || shown);
    const earlier = await honest(`${EVIDENCE}?${query}`);
    if (earlier.status === 200) rest = split(earlier.body);
  }
  return { ...whole, body: join([...head, ...(await tellAll(rest))]) };
}

/**
 * An entry's part has no route of its own, so it is made from the relay's bundle and tiles. Returns `null` if those
 * don't have it.
 * @param {string} path
 * @param {Buffer} genuine
 * @param {(path: string) => Promise<Buffer | null>} file
 */
async function entryFromTiles(path, genuine, file) {
  const [index, size] = path.match(/\d+/g).map(BigInt);
  const tiles = new Tiles({ file }, { size });
  try {
    const hashes = await tiles.siblingsOf(index);
    return Buffer.concat([genuine.subarray(0, 1), ...hashes, await tiles.entry(index)]);
  } catch (error) {
    if (error.check) return null;
    throw error;
  }
}
