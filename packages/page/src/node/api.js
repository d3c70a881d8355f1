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

/** A flag, a route, a command or a package's option. */
const FOR_PROGRAMS = /(^|[\s('`])(--\w|\/\w|jurat \w|the option )/;

/** Drops the parts of a message that are meant for programs and terminals, but keeps the cause before them. @param {string} message */
export const forVisitors = (message) =>
  message
    .replace(/ \([^()]*\)/g, (aside) => (FOR_PROGRAMS.test(aside) ? "" : aside))
    .split(/; |\n| {4,}/)
    .map((part) => part.split(": ").filter((clause) => !FOR_PROGRAMS.test(clause)).join(": "))
    .filter(Boolean)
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
