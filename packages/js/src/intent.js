// What a writer asks for, whatever the file.

import { fieldsOf } from "./json.js";
import { PLAIN_TYPE } from "./nature.js";

/** @import * as api from "./index.js" */
/** @import { Naming } from "./revision.js" */
/** @import { Submission } from "./submission.js" */

export class Intent {
  /** @param {api.Key} key @param {api.AttestOptions} options */
  constructor(key, options) {
    this.key = key;
    this.options = options;
    this.type = options.type ?? PLAIN_TYPE;
    this.predicate = predicateOf(options);
    this.naming = namingOf(options);
    if (options.renditions && !options.photo) throw new TypeError("renditions need the option photo");
    if (options.photo && options.private) {
      throw new TypeError("a photo's hash reveals its outlines, so it can't be private");
    }
    /** The first event sets this for all. @type {Uint8Array | undefined} */
    this.saltSecret = undefined;
    /** The first event sets this for all. @type {((sha256: string) => Submission) | undefined} */
    this.signRecord = undefined;
  }
}

/** A file's address shows its name anyway. @param {api.AttestOptions} options @returns {Naming} */
function namingOf({ names, photo, renditions = [] }) {
  const hasAddress = [photo, ...renditions].some((file) => file?.url !== undefined);
  if (names === false && hasAddress) throw new TypeError("an address shows the file's name, so names can't be false");
  if (names === false) return "none";
  return names || hasAddress ? "plain" : "hashed";
}

/** @param {api.AttestOptions} options @returns {Record<string, unknown>} */
function predicateOf({ predicate = {}, caption, finding, private: isPrivate }) {
  if (fieldsOf(predicate) !== predicate) throw new TypeError("a predicate is an object");
  // A form sends an empty caption if there is none. But leaving out an empty finding would endorse the file.
  if (finding === "" || finding === null) throw new TypeError("the finding is empty");
  if ("finding" in predicate) {
    throw new TypeError("a predicate's member finding would dispute the file; rename it, or give the option finding");
  }
  if (finding !== undefined && isPrivate) {
    throw new TypeError("no reader would find a finding in a manifest, so it can't be private");
  }

  const whole = { ...predicate };
  for (const [name, text] of Object.entries({ caption, finding })) {
    if (text === undefined || text === null || text === "") continue;
    if (typeof text !== "string") throw new TypeError(`a ${name} is a string`);
    if (name in predicate) throw new TypeError(`the predicate has a ${name} too; give only one`);
    whole[name] = text;
  }
  return whole;
}
