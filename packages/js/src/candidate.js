// All that a writer learns about a file or an event without a request. Nothing that is refused here reaches a node.

import { randomBytes } from "@noble/hashes/utils.js";
import { hash, hex, utf8 } from "./bytes.js";
import { nameOf } from "./claim.js";
import { AuditEvent, saltSecretOf } from "./event.js";
import { withHashedName, withImageName, withoutName } from "./file-name.js";
import { fieldsOf } from "./json.js";
import { parseManifest } from "./manifest.js";
import { describePhoto } from "./photo.js";
import { digestAndWarning } from "./position.js";
import { checkedDigest } from "./verify.js";
import { writeStatement } from "./writer.js";

/** @import { Endorsed } from "./beside.js" */
/** @import * as api from "./index.js" */
/** @import { Intent } from "./intent.js" */
/** @import { Signed } from "./memory.js" */
/** @import { Subject } from "./photo.js" */
/**
 * @typedef {object} Beside What the receipts beside a file show.
 * @property {api.Notice[]} notices
 * @property {boolean} isPublished Whether the log has the file's digest.
 * @property {Endorsed[]} manifests The key's manifests that list it.
 * @property {Uint8Array[]} payloads The key's statements about it.
 * @property {Signed[]} [checkpoints] Those of the receipts, which the log must reach.
 */
/**
 * @typedef {object} Candidate
 * @property {string} sha256
 * @property {Subject[]} subjects Those of a file's statement. Its own comes first.
 * @property {Beside} beside
 * @property {string} [record]
 * @property {string} [manifest]
 */

const SALT_BYTES = 32;

/** @type {Beside} */
const NOTHING = { notices: [], isPublished: false, manifests: [], payloads: [] };

/**
 * @param {api.Content | api.AuditEvent} item
 * @param {Intent} intent
 * @param {(sha256: string) => Promise<Beside>} [lookBeside]
 * @param {string | null} [name]
 * @returns {Promise<Candidate>}
 */
export async function candidateOf(item, intent, lookBeside, name = intent.options.name) {
  if (item instanceof AuditEvent) return ofEvent(item, intent);
  const { options, naming, type, predicate } = intent;
  const file = /** @type {api.Content} */ (item);
  const own = await read(file, options.photo?.url, { ...options, name });
  let named = own.subject;
  if (fieldsOf(file).sha256) named = withImageName(named, naming === "hashed" && !options.private);
  const { sha256 } = named.digest;
  const beside = (await lookBeside?.(sha256)) ?? NOTHING;

  if (options.private) {
    const annotations = { salt: hex(randomBytes(SALT_BYTES)) };
    const listed = naming === "none" ? withoutName(named) : named;
    const manifest = writeStatement([{ ...listed, annotations }], type, predicate);
    // A manifest that readers would refuse is not logged.
    parseManifest(utf8(manifest));
    return { sha256, subjects: [named], beside, manifest };
  }

  const renditions = await readRenditions(options);
  const given = options.photo ? describePhoto(named, options.photo, renditions) : [named];
  // Not even the digest is sent for a statement that has a secret in it.
  writeStatement(given, type, predicate);
  const subjects = naming === "plain" ? given : given.map(naming === "hashed" ? withHashedName : withoutName);
  const notices = [beside, own, ...renditions].flatMap((one) => one.notices);
  return { sha256, subjects, beside: { ...beside, notices } };
}

/** @param {AuditEvent} event @param {Intent} intent @returns {Candidate} */
function ofEvent(event, intent) {
  const { options } = intent;
  if (options.private || options.photo || options.name) {
    throw new TypeError("an event is salted already, and has no name or photo; a caption or predicate would be public");
  }
  intent.saltSecret ??= saltSecretOf(intent.key);
  const record = event.recordWith(intent.saltSecret);
  const sha256 = hex(hash(utf8(record)));
  return { sha256, subjects: [], beside: NOTHING, record };
}

/**
 * Returns a file's subject, with a notice if it gets an address and has a GPS position.
 * @param {api.Content} file
 * @param {string | URL | undefined} url
 * @param {api.Options & { name?: string | null }} options
 * @returns {Promise<{ subject: Subject, notices: api.Notice[] }>}
 */
async function read(file, url, options) {
  const { sha256, warning } = await digestAndWarning(file, url, options);
  const subject = { name: nameOf(file, options) ?? undefined, digest: { sha256: await checkedDigest({ sha256 }, {}) } };
  return { subject, notices: warning ? [{ kind: "position", message: warning, sizes: [sha256] }] : [] };
}

/** @param {api.AttestOptions} options */
async function readRenditions({ renditions = [], name, signal }) {
  const described = [];
  for (const { file, ...rendition } of renditions) {
    // A rendition's name usually has that of the original in it.
    const naming = name === null ? { name, ...rendition } : rendition;
    described.push({ ...rendition, ...(await read(file, rendition.url, { ...naming, signal })) });
  }
  return described;
}
