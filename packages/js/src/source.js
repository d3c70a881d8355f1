// Requests to a node or a published copy, bounded in time, size and number. No error quotes the URL.

import { send } from "#http";
import { fromUtf8, joined } from "./bytes.js";
import { Unreachable, Unreadable, unusable } from "./failure.js";
import { fieldsOf, parseJson, textOf } from "./json.js";
import { quoted } from "./options.js";

/** A node waits up to 30 seconds for a receipt. */
const TIMEOUT_MS = 45_000;
/** A bundle has up to 256 entries, each after its length. */
const MAX_ANSWER_BYTES = 256 * (2 + 65535);
const MAX_ATTEMPTS = 5;
const MAX_PAUSE_SECONDS = 30;
const MAX_DETAIL_CHARACTERS = 500;
export const BUSY = [408, 429, 502, 503, 504];
const OUTAGES = [...BUSY, 500];
/** The codes with which Node.js reports that the server has closed a connection, or a stream of HTTP/2. */
const BROKEN = ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET", "UND_ERR_INFO", "ERR_HTTP2_STREAM_ERROR"];
/** After this error of HTTP/2, undici has repeated the request already. */
const REFUSED_STREAM = 7;
/** A bucket that can't be listed answers 403 for a missing file. A bundle with a withheld entry gets 451. */
const MISSING = [403, 404, 451];
export const WITHHELD = 451;

export { unusable };

export const isBrowser = () => globalThis.location !== undefined;

/** A node has refused an entry. */
export class Refusal extends Unreadable {}

/** A connection has broken before the end of the response. */
class Dropped extends Unreachable {}

/** Returns each URL once, with a final slash. @param {import("./index.js").Nodes} nodes */
export function urlsOf(nodes) {
  const urls = [nodes].flat().map((url) => new Source(url).url);
  if (urls.length === 0) throw new TypeError("the list of nodes is empty");
  return [...new Set(urls)];
}

export class Source {
  /**
   * @param {string | URL} url
   * @param {AbortSignal} [signal]
   * @param {import("./responses.js").Responses} [responses] Without them, all requests are single ones.
   */
  constructor(url, signal, responses) {
    // A URL that was copied from a node's page has a fragment, which would swallow the paths.
    const base = String(url)
      .trim()
      .replace(/#[^@]*$/, "");
    this.url = base.endsWith("/") ? base : `${base}/`;
    this.signal = signal;
    /** The number of requests that got no response, or one that asks to try again. */
    this.outages = 0;
    /** The number of submissions that may have been logged although no response says so. */
    this.lostWrites = 0;
    this.responses = responses;
  }

  /** The evidence that this source has sent in bulk. */
  get prefill() {
    return this.responses?.prefillOf(this.url);
  }

  /** Returns a file, or `null` if there is none. @param {string} path @param {number[]} missing The statuses that say so. */
  async file(path, missing = MISSING) {
    const answer = await this.request(path);
    return missing.includes(answer.status) ? null : bodyOf(answer);
  }

  /** Gets a JSON object. @param {string} path */
  async json(path) {
    return objectIn(bodyOf(await this.request(path)));
  }

  /** @param {string} path @param {string} [body] @returns {Promise<Answer>} */
  async request(path, body) {
    const send = () => this.requestPatiently(path, body);
    const prefilled = body ? undefined : this.prefill?.answer(path);
    const answer =
      prefilled ?? (await this.watch(() => this.responses?.get(this.url + path, Boolean(body), send) ?? send()));
    if (OUTAGES.includes(answer.status)) this.outages += 1;
    return answer;
  }

  /**
   * Sends a request that others can replace. A busy node is not waited for, and only an unreachable one is a failure.
   * A broken connection is not one, since a proxy may drop just this route.
   * @param {string} path
   * @returns {Promise<Answer | null>}
   */
  attempt(path) {
    /** @param {unknown} error */
    function ignore(error) {
      const isReplaceable = error instanceof Unreachable ? error instanceof Dropped : error instanceof Unreadable;
      return isReplaceable ? null : Promise.reject(error);
    }
    return this.watch(() => this.requestInTime(path).catch(ignore));
  }

  /** Runs a request, and notes if it gets no response. @template T @param {() => Promise<T>} request */
  watch(request) {
    return request().catch((error) => {
      this.outages += 1;
      throw error;
    });
  }

  /** Any request can be repeated, because a log has each entry only once. @param {string} path @param {string} [body] */
  async requestPatiently(path, body) {
    for (let attempt = 1; ; attempt += 1) {
      const answer = await this.requestInTime(path, body);
      if (!BUSY.includes(answer.status) || !(await this.waitsOut(answer.retryAfter, attempt))) return answer;
    }
  }

  /** @param {string} path @param {string} [body] */
  requestInTime(path, body) {
    return this.within(TIMEOUT_MS, (signal) => {
      const ask = () => this.requestOnce(path, body, signal);
      // A server may close an idle connection just as it is used again.
      return ask().catch((error) => (isBroken(error) ? ask() : Promise.reject(error)));
    });
  }

  /** @param {string} path @param {string | undefined} body @param {AbortSignal} signal */
  async requestOnce(path, body, signal) {
    // A submission counts as lost until a response says what became of it.
    if (body) this.lostWrites += 1;
    const answer = await exchange(this.url + path, body, signal);
    if (body && (answer.status === 200 || isRefusal(answer.status))) this.lostWrites -= 1;
    return answer;
  }

  /** Pauses after a node was busy, and returns whether to try again. @param {number | null} retryAfter @param {number} attempt */
  async waitsOut(retryAfter, attempt) {
    const seconds = Math.max(attempt, retryAfter ?? 0);
    if (attempt === MAX_ATTEMPTS || seconds > MAX_PAUSE_SECONDS) return false;
    await this.within(seconds * 1000, (signal) => new Promise((done) => signal.addEventListener("abort", done)));
    return true;
  }

  /**
   * Runs an action with a signal that aborts after a time, or when the caller's does.
   * @template T
   * @param {number} milliseconds
   * @param {(signal: AbortSignal) => Promise<T>} action
   */
  async within(milliseconds, action) {
    const control = new AbortController();
    const abort = () => control.abort();
    const timer = setTimeout(abort, milliseconds);
    this.signal?.addEventListener("abort", abort);
    try {
      if (this.signal?.aborted) throw this.signal.reason;
      return await action(control.signal);
    } catch (error) {
      if (this.signal?.aborted) throw this.signal.reason ?? new DOMException("the request was stopped", "AbortError");
      if (error instanceof Unreadable) throw error;
      // Browsers report each network error as a `TypeError`, and don't tell its cause.
      const isDropped = isBroken(error) || (isBrowser() && error instanceof TypeError);
      throw new (isDropped ? Dropped : Unreachable)(
        "registry",
        certificateFault(error) ?? "the log can't be reached; check its URL, and any proxy",
      );
    } finally {
      clearTimeout(timer);
      this.signal?.removeEventListener("abort", abort);
    }
  }
}

/** @param {Uint8Array} body */
export const objectIn = (body) => fieldsOf(parseJson(fromUtf8(body)));

/** @typedef {{ status: number, retryAfter: number | null, body: Uint8Array }} Answer */

/** @param {Answer} answer @param {number[]} refusals The statuses that are final. */
export function bodyOf(answer, refusals = []) {
  if (answer.status === 200) return answer.body;
  throw failureOf(answer, refusals);
}

/** Returns the error for a response with another status than 200. @param {Answer} answer @param {number[]} refusals */
export const failureOf = ({ status, retryAfter, body }, refusals = []) =>
  failureFor(status, retryAfter, objectIn(body), refusals);

/** Whether a status says that a submission was not logged. @param {number} status */
export const isRefusal = (status) => status >= 400 && status < 500 && status !== WITHHELD;

/** @param {number} status @param {number | null} retryAfter @param {Record<string, unknown>} problem @param {number[]} refusals */
export function failureFor(status, retryAfter, problem, refusals) {
  const detail = printable(problem.detail);
  const reason = `the log answers ${status}${detail && `: ${detail}`}`;
  const error = detail && refusals.includes(status) ? new Refusal("registry", reason) : unusable(reason);
  error.refusal = { status, title: printable(problem.title) || null, retryAfter };
  return error;
}

/** @param {unknown} text */
const printable = (text) => quoted(textOf(text), MAX_DETAIL_CHARACTERS);

/** Returns the seconds that `Retry-After` asks for, as a number or a date (RFC 9110, section 10.2.3). @param {string} value */
function secondsIn(value) {
  if (/^\d+$/.test(value)) return Number(value);
  // `Date.parse` alone would also take "-1" or "1.5" for a date.
  const date = value.endsWith(" GMT") ? Date.parse(value) : Number.NaN;
  return Number.isNaN(date) ? null : Math.max(0, Math.ceil((date - Date.now()) / 1000));
}

/** @param {string} address @param {string | undefined} body @param {AbortSignal} signal */
async function exchange(address, body, signal) {
  const url = new URL(address, globalThis.location?.href);
  // An envelope has no line feed, so a body with one has several.
  /** @type {Record<string, string>} */
  const sent = body ? { "content-type": body.includes("\n") ? "application/x-ndjson" : "application/json" } : {};
  if (url.username || url.password) {
    sent.authorization = `Basic ${btoa(octetsOf(`${url.username}:${url.password}`))}`;
    Object.assign(url, { username: "", password: "" });
  }
  const response = await send(url, { method: body ? "POST" : "GET", headers: sent, body, signal });

  const pieces = [];
  let length = 0;
  for await (const piece of response.body) {
    length += piece.length;
    if (length > MAX_ANSWER_BYTES) throw unusable(`the log's answer has more than ${MAX_ANSWER_BYTES} bytes`);
    pieces.push(piece);
  }
  return { status: response.status, retryAfter: secondsIn(response.retryAfter ?? ""), body: joined(pieces) };
}

/** Unlike `decodeURIComponent`, this keeps a `%` that begins no escape. @param {string} escaped */
const octetsOf = (escaped) =>
  escaped.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));

/** @param {unknown} error */
function isBroken(error) {
  const { code, http2ErrorCode } = fieldsOf(error);
  return BROKEN.includes(textOf(code)) && http2ErrorCode !== REFUSED_STREAM;
}

/** Says why Node.js has refused a certificate. Browsers don't tell. @param {unknown} error */
function certificateFault(error) {
  const [code, message] = [fieldsOf(error).code, fieldsOf(error).message].map(textOf);
  // After a colon or a semicolon, the library names the host or its own flags.
  return /CERT|LEAF_SIGNATURE/.test(code) ? `the log's certificate is refused: ${message.split(/[:;]/)[0]}` : null;
}
