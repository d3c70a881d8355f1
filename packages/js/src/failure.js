// Why a receipt does not hold, or can't be checked.

/** A check that a receipt did not pass. */
export class Failure extends Error {
  /** @param {string} check the check's name, as `jurat verify --json` has it */
  constructor(check, reason) {
    super(reason);
    this.check = check;
  }
}

/** The receipt or the policy can't be read as one, so that nothing is known about the file. */
export class Unreadable extends Failure {}

/** The evidence may be genuine, but it is about other content, or of another log. */
export class Unrelated extends Failure {}

/** The fields by which a verdict reports a failure. Any other error is thrown again. @param {unknown} error */
export function reportOf(error) {
  if (!(error instanceof Failure)) throw error;
  const failed = /** @type {import("./index.js").Check} */ (error.check);
  return { valid: /** @type {const} */ (false), checked: !(error instanceof Unreadable), failed, reason: error.message };
}
