// Asking the node.

import { Unreachable } from "../../../js/src/failure.js";

/** A node that says nothing for so many milliseconds is taken for one that doesn't answer. */
const PATIENCE = 20000;

/** The node has answered with an error status. */
export class Declined extends Error {
  /** @param {number} status @param {string} reason */
  constructor(status, reason) {
    super(reason);
    this.status = status;
  }
}

/** Drops the parts of a message that are meant for programs and terminals. @param {string} message */
export const forVisitors = (message) =>
  message
    .split(/; |\n| {4,}/)
    .filter((part) => part && !/(^|[\s('`])(--\w|\/\w|jurat \w|the option )/.test(part))
    .join("; ");

/** Returns an answer's JSON. An error has the node's own explanation. @param {string} path @param {AbortSignal} [signal] */
export async function ask(path, signal) {
  const given = new AbortController();
  const abort = () => given.abort();
  const timer = setTimeout(abort, PATIENCE);
  signal?.addEventListener("abort", abort);
  try {
    const response = await fetch(path, { cache: "no-store", signal: given.signal });
    const answer = await response.json().catch((error) => (given.signal.aborted ? Promise.reject(error) : {}));
    if (response.ok) return answer;
    const { status } = response;
    throw new Declined(status, forVisitors(String(answer.detail ?? "")) || `the node answers ${status}`);
  } catch (error) {
    throw error instanceof Declined ? error : new Unreachable("registry", "the node doesn't answer");
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
}
