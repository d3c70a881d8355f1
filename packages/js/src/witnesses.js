// A reader's demand for outside witnesses, on top of a council's history.

import { Failure, Unreadable, Unwitnessed } from "./failure.js";
import { policyOf } from "./history.js";
import { signers } from "./note.js";
import { counted, missing } from "./policy.js";

/** @import { History } from "./history.js" */
/** @import { Policy, Witness } from "./policy.js" */
/** @import { Note } from "./anchor.js" */

const OTHER_COUNCIL =
  "the policy doesn't fit the history: it must have the log lines and the group `council` of one of the history's " +
  "epochs, or no log lines. If the council has changed since the history, get a newer one";

/** @param {{ text?: string }[]} ours @param {{ text?: string }[]} theirs */
const areSameKeys = (ours, theirs) =>
  ours.length === theirs.length && theirs.every(({ text }) => ours.some((key) => key.text === text));

/** The part of a policy that remains once the council has signed. It is the same in every epoch. */
export class Witnesses {
  /** Refuses a policy of any other council. @param {Policy} policy @param {History} history */
  constructor(policy, history) {
    const council = policy.logs.length > 0 ? policy.named.get("council") : null;
    /** @type {Witness[]} These count as having signed, since the history checks the members of each epoch. */
    this.members = council?.members ?? [];
    const isCouncilOf = (/** @type {Policy} */ epoch) =>
      areSameKeys(policy.logs, epoch.logs) &&
      areSameKeys(this.members, epoch.witnesses) &&
      council.threshold === missing(epoch, new Set());
    if (policy.logs.length > 0 && !history.epochs.some((_, epoch) => isCouncilOf(policyOf(history, epoch)))) {
      throw new Unreadable("policy", OTHER_COUNCIL);
    }

    this.policy = policy;
    this.keys = policy.witnesses.filter((witness) => !this.members.includes(witness));
    this.fewest = missing(policy, new Set(this.members));
  }

  /**
   * Returns the witnesses that have cosigned a note, with their times. Fails unless they suffice.
   * @param {Note} note
   * @param {string} origin
   * @returns {Map<Witness, bigint>}
   */
  check(note, origin) {
    const outside = this.keys.filter(({ name }) => !name.startsWith(`${origin}/`));
    const refusal = (/** @type {{ text: string }} */ { text }) =>
      new Failure("quorum", `the signature in the name of ${text} does not verify`);
    const cosigned = signers(note, this.keys, refusal, outside);

    const have = counted(this.policy, cosigned);
    const more = missing(this.policy, new Set([...this.members, ...cosigned.keys()]));
    if (more > 0) {
      const given = `${have} of the ${have + more} needed cosignatures`;
      throw new Unwitnessed("quorum", `the council has signed, but your witnesses have given ${given}`);
    }
    return cosigned;
  }
}
