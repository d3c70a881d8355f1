// The lists of photos and of disputed pictures that a source serves. They are unsigned, so each hit has to be proven.

import { concat, fromUtf8, hex, parseHexHash } from "./bytes.js";
import { checkLogged } from "./claim.js";
import { fingerprint, fingerprintOf, Pins, publicKey } from "./identity.js";
import { inquire } from "./inquiry.js";
import { fieldsOf, itemsOf, textOf } from "./json.js";
import { NO_SUBJECT, provenStanding } from "./lookup.js";
import { disputedPictureIn, photoIn } from "./photo.js";
import { bodyOf, objectIn, unusable } from "./source.js";
import { envelopeOf, parseAttestation } from "./statement.js";

/** @import { Genuine } from "./claim.js" */
/** @import * as api from "./index.js" */
/** @import { Ruling } from "./inquiry.js" */
/** @import { Lookup, Search } from "./lookup.js" */
/** @import { Photo } from "./photo.js" */
/** @import { Source } from "./source.js" */

/** @typedef {api.Demands & { standings?: api.Standing[] }} Demands */
/** @typedef {{ index: number, photo: Photo, claim: Genuine, ruling: Ruling }} Hit The ruling is about the original. */
/** @typedef {keyof typeof KINDS} Kind */

/** Findings have lists of their own, so that they crowd out no photo. `suffix` sets their paths apart. */
const KINDS = {
  photos: { suffix: "", pictureIn: photoIn },
  findings: { suffix: "/findings", pictureIn: disputedPictureIn },
};

const ROW_BYTES = 40;
const PAGE_ROWS = 16384;
const KEYS_AT_ONCE = 64;
const MAX_KEYS = 4096;
/** A source could otherwise fill the reader's memory. */
const MAX_ROWS = 4_000_000;
/** Maximum number of files that are read from a published copy. */
const MAX_FILES = 20_000;

/**
 * Returns the rows of all signers whom the reader searches, end to end, and whether the lists cover the whole log.
 * `rows` has the photos. A source that keeps no lists of findings gives no `findings`.
 * @param {Source} source
 * @param {Demands} demands
 */
export async function fetchRows(source, demands) {
  const hints = await hintsOf(source);
  const rows = await rowsOf(source, "photos", hints, demands);
  const findings = hints.signers.findings ? await rowsOf(source, "findings", hints, demands) : undefined;
  return { rows, findings, isWhole: hints.isWhole };
}

/** @param {Source} source @param {Kind} kind @param {Awaited<ReturnType<typeof hintsOf>>} hints @param {Demands} demands */
async function rowsOf(source, kind, hints, demands) {
  const signers = itemsOf(hints.signers[kind]);
  const keys = searchedKeys(signers, demands);
  if (keys.length > MAX_KEYS) throw unusable(`more than ${MAX_KEYS} keys have photos; pin those that you trust`);

  const arriving = hints.published ? publishedPages(source, kind, keys, signers) : nodePages(source, kind, keys);
  const pages = [];
  let rows = 0;
  for await (const page of arriving) {
    if (page.length % ROW_BYTES !== 0) throw unusable("a list of photos is damaged");
    rows += page.length / ROW_BYTES;
    if (rows > MAX_ROWS) throw unusable(`the lists have more than ${MAX_ROWS} photos; pin fewer signers`);
    pages.push(page);
  }
  return concat(...pages);
}

/** Reads a source's hints about signers. A node refuses to answer while its lists are behind. @param {Source} source */
async function hintsOf(source) {
  const read = async () => {
    const hints = await source.file("photos/signers");
    if (!hints) throw unusable("the log has no lists of photos");
    const { signers: photos, finding_signers: findings, published, log_size: covered } = objectIn(hints);
    return { signers: { photos, findings }, published, covered: Number(covered) };
  };
  const first = await read();
  if (!first.published) return { ...first, isWhole: true };

  // The size is not verified, since a source can leave photos out anyway.
  const size = Number(fromUtf8(bodyOf(await source.request("checkpoint")))?.split("\n")[1]);
  // The publisher may have finished a round between the two requests.
  const hints = first.covered >= size ? first : await read();
  return { ...hints, isWhole: hints.covered >= size };
}

/** A reader who pins nobody searches the seated and admitted federations. @param {Demands} demands */
const pinsOf = (demands) => new Pins({ ...demands, admitted: demands.admitted || new Pins(demands).isEmpty });

/** @param {unknown[]} hints @param {Demands} demands */
function searchedKeys(hints, demands) {
  const pins = pinsOf(demands);
  const { attestors = [], standings = [], federations = [] } = demands;
  const listed = federations.flatMap((pin) => (typeof pin === "string" ? [] : pin.keys));
  const pinned = [...attestors, ...standings, ...listed].map((pin) =>
    hex(publicKey(typeof pin === "string" ? pin : pin.key)),
  );

  const hinted = hints.map(fieldsOf).filter(({ federation, admitted, successors }) => {
    const isReplacedByPin = itemsOf(successors).some((key) => pinned.includes(textOf(key)));
    return isReplacedByPin || pins.ids.has(textOf(federation)) || (pins.trustsAdmitted && admitted === true);
  });
  return [...new Set([...pinned, ...hinted.map(({ key }) => textOf(key)).filter(parseHexHash)])];
}

/** @param {Source} source @param {Kind} kind @param {string[]} keys @returns {AsyncGenerator<Uint8Array>} */
async function* nodePages(source, kind, keys) {
  for (let first = 0; first < keys.length; first += KEYS_AT_ONCE) {
    const query = new URLSearchParams(keys.slice(first, first + KEYS_AT_ONCE).map((key) => ["key", key]));
    for (;;) {
      const page = bodyOf(await source.request(`api/v1/photos${KINDS[kind].suffix}?${query}`));
      yield page;
      if (page.length < PAGE_ROWS * ROW_BYTES) break;
      query.set("after", String(Number.parseInt(hex(page.subarray(-6)), 16)));
    }
  }
}

/**
 * @param {Source} source
 * @param {Kind} kind
 * @param {string[]} keys
 * @param {unknown[]} signers The hints about keys that have such a list.
 * @returns {AsyncGenerator<Uint8Array>}
 */
async function* publishedPages(source, kind, keys, signers) {
  const listed = new Set(signers.map((signer) => fieldsOf(signer).key));
  let files = 0;
  for (const key of keys) {
    const folder = `photos/${key}${KINDS[kind].suffix}`;
    // A CDN may answer 403 for a missing file. For a file that is known to exist, that is a refusal.
    const list = await source.file(`${folder}/runs`, listed.has(key) ? [404] : [403, 404]);
    const runs = new Set((list && fromUtf8(list))?.match(/^\d{1,10}$/gm));
    files += runs.size;
    if (files > MAX_FILES) throw unusable(`the lists of photos have more than ${MAX_FILES} files`);
    for (const run of runs) yield (await source.file(`${folder}/${run}`, [404])) ?? new Uint8Array();
  }
}

/**
 * Proves the entry of a row, and rules on its photo. Returns `null` if the row is false, its signer is unproven, or its
 * entry is gone or not certified yet. The source learns which photo it is.
 * @param {Lookup} lookup
 * @param {{ index: number, pdq: string, kind?: Kind }} row
 * @param {Demands} demands
 * @returns {Promise<Hit | null>}
 */
export async function checkHit(lookup, row, demands) {
  const search = await lookup.open(NO_SUBJECT);
  const index = BigInt(row.index);
  if (index >= search.checkpoint.size) return null;
  const bytes = await search.tiles.entry(index);
  const envelope = envelopeOf(bytes);
  if (!envelope) return null;

  const hashes = await search.tiles.prove(index, bytes);
  const attestation = parseAttestation(envelope);
  const photo = KINDS[row.kind ?? "photos"].pictureIn(attestation);
  if (photo?.pdq !== row.pdq || !(await isSearched(search, attestation.attestor.key, row.index, demands))) return null;

  const [{ sha256 }] = photo.files;
  const options = { ...demands, name: null };
  const claim = await checkLogged(lookup, { ...search, sha256 }, { index, envelope, attestation, hashes }, options);
  const ruling = await inquire({ sha256, claims: [claim] }, lookup, options);
  // The inquiry adds the log's answers about the signer.
  const [answered] = ruling.atHand;
  return { index: row.index, photo, claim: { ...claim, verdict: answered.verdict }, ruling };
}

/**
 * Whether a signer is one whom the reader searches. On a source's mere word, any stranger could claim a look-alike.
 * @param {Search} search
 * @param {Uint8Array} key
 * @param {number} index
 * @param {Demands} demands
 */
async function isSearched(search, key, index, demands) {
  const pins = pinsOf(demands);
  const signer = fingerprintOf(key);
  if (pins.forEver.has(signer)) return true;

  const standing = await provenStanding(search, key);
  if (!standing) return pins.trusts(signer, index);
  pins.learn(standing);
  return pins.trusts(signer, index) || Boolean(standing.successor && pins.forEver.has(fingerprint(standing.successor)));
}
