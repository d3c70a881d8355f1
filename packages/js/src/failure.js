// Why a receipt does not hold, or can't be checked.

/** A check that a receipt did not pass. */
export class Failure extends Error {
  /** @param {string} check the check's name, as `jurat verify --json` has it */
  constructor(check, reason) {
    super(reason);
    this.name = "Failure";
    this.check = check;
    /** The response with an error status that has caused it. @type {import("./index.js").Refusal | null} */
    this.refusal = null;
  }
}

/** The receipt or the policy can't be read as one, so that nothing is known about the file. */
export class Unreadable extends Failure {}

/** The log gave no response at all. */
export class Unreachable extends Unreadable {}

/** The evidence may be genuine, but it is about other content, or of another log. */
export class Unrelated extends Failure {}

/** The log gave no usable answer, which says nothing about a file. @param {string} reason */
export const unusable = (reason) => new Unreadable("registry", reason);

/** A checkpoint may only lack an outside witness. It proves nothing, and accuses nobody. */
export class Unwitnessed extends Unreadable {}

/** @param {unknown} error */
export const refusalIn = (error) => (error instanceof Failure ? error.refusal : null);

/** Whether the source is down, as opposed to giving a useless answer. @param {unknown} error */
export const isOutage = (error) => error instanceof Unreachable || (refusalIn(error)?.status ?? 0) >= 500;

/** The fields by which a verdict reports a failure. Any other error is thrown again. @param {unknown} error */
export function reportOf(error) {
  if (!(error instanceof Failure)) throw error;
  const failed = /** @type {import("./index.js").Check} */ (error.check);
  return { valid: /** @type {const} */ (false), checked: !(error instanceof Unreadable), failed, reason: error.message };
}
