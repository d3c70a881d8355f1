// Photo statements: one photo in all its sizes, with the hash by which its copies are found (docs/formats.md).

import { fromUtf8, parseHexHash } from "./bytes.js";
import { fieldsOf, itemsOf, parseJson, textOf } from "./json.js";
import { natureOf } from "./nature.js";

/** @import * as api from "./index.js" */
/** @import { Attestation } from "./statement.js" */

/**
 * @typedef {object} PhotoFile
 * @property {string} sha256
 * @property {string | null} name
 * @property {string | null} url The signer chose it, so it may lead anywhere.
 * @property {number | null} width
 * @property {number | null} height
 */
/** @typedef {{ pdq: string, width: number, height: number, files: PhotoFile[] }} Photo The first file is the original. */
/** @typedef {{ name?: string, digest: { sha256: string }, downloadLocation?: string, annotations?: object }} Subject */

export const MAX_RENDITIONS = 16;
const MAX_SIDE_PIXELS = 2 ** 32 - 1;
/** A file with this many pixels on its longer side has all the detail that a comparison uses. */
const AMPLE_PIXELS = 640;

/** @param {unknown} value */
const sideIn = (value) =>
  typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= MAX_SIDE_PIXELS ? value : null;

/** @param {unknown} value */
const urlIn = (value) => (/^https?:\/\//.test(textOf(value)) ? textOf(value) : null);

/** Returns the subjects of a statement with all their members. @param {Attestation} attestation */
export const subjectsIn = ({ payload }) =>
  /** @type {Subject[]} */ (itemsOf(fieldsOf(parseJson(fromUtf8(payload))).subject));

/** Returns `null` for any other kind of statement. @param {Attestation} attestation @returns {Photo | null} */
export const photoIn = (attestation) => (isFinding(attestation) ? null : pictureIn(attestation));

/** Returns the picture that a finding disputes, if it has its hash. It links no sizes. @param {Attestation} attestation */
export const disputedPictureIn = (attestation) => (isFinding(attestation) ? pictureIn(attestation) : null);

/** @param {Attestation} attestation */
const isFinding = ({ statement }) => natureOf(statement.predicateType, statement.predicate).finding;

/** @param {Attestation} attestation @returns {Photo | null} */
function pictureIn(attestation) {
  const { subjects } = attestation.statement;
  if (subjects.length > 1 + MAX_RENDITIONS || subjects.some(({ sha256 }) => sha256 === null)) return null;

  const written = subjectsIn(attestation);
  const files = subjects.map(({ sha256, name }, at) => {
    const { width, height } = fieldsOf(written[at].annotations);
    const url = urlIn(written[at].downloadLocation);
    return { sha256: String(sha256), name, url, width: sideIn(width), height: sideIn(height) };
  });
  const pdq = textOf(fieldsOf(written[0].annotations).pdq);
  const [{ width, height }] = files;
  if (!parseHexHash(pdq) || !width || !height) return null;
  return { pdq, width, height, files };
}

/** Counts a photo's files. Further names of one file don't count. @param {{ sha256: string | null }[]} files */
export const countSizes = (files) => new Set(files.map(({ sha256 }) => sha256)).size;

/** Returns the digests of a photo's files; any other statement has none. @param {Attestation} attestation */
export const digestsOfPhoto = (attestation) => photoIn(attestation)?.files.map(({ sha256 }) => sha256) ?? [];

/**
 * Returns the files that have an address. The smallest with ample detail is first, and crops are last.
 * @param {Photo} photo
 */
export function filesToCompare(photo) {
  /** @param {PhotoFile} file */
  const rank = ({ width, height }) => {
    if (!width || !height) return [2, 0, 0];
    const isCropped = Math.abs((width * photo.height) / (height * photo.width) - 1) > 0.02;
    const side = Math.max(width, height);
    return [Number(isCropped), Number(side < AMPLE_PIXELS), Math.abs(side - AMPLE_PIXELS)];
  };
  return photo.files
    .filter(({ url }) => url)
    .map((file) => ({ file, order: rank(file) }))
    .sort(({ order: one }, { order: other }) => one[0] - other[0] || one[1] - other[1] || one[2] - other[2])
    .map(({ file }) => file);
}

/**
 * Returns the subjects of a new photo statement.
 * @param {Subject} original
 * @param {api.Photo} photo
 * @param {(Omit<api.Rendition, "file"> & { subject: Subject })[]} renditions
 * @returns {Subject[]}
 */
export function describePhoto(original, photo, renditions) {
  const pdq = textOf(photo.pdq).toLowerCase();
  if (!parseHexHash(pdq)) throw new TypeError("a photo's PDQ hash has 64 hex digits");
  if (renditions.length > MAX_RENDITIONS) throw new TypeError(`a photo has at most ${MAX_RENDITIONS} renditions`);

  const others = renditions.map(({ subject, url, width, height }) => ({
    ...subject,
    downloadLocation: checkedUrl(url),
    annotations: width === undefined && height === undefined ? undefined : checkedSize(width, height),
  }));
  const annotations = { pdq, ...checkedSize(photo.width, photo.height) };
  return [{ ...original, downloadLocation: checkedUrl(photo.url), annotations }, ...others];
}

/** @param {unknown} width @param {unknown} height */
function checkedSize(width, height) {
  if (!sideIn(width) || !sideIn(height)) throw new TypeError("a picture's width and height are whole numbers above 0");
  return { width, height };
}

/** The address is not quoted, because it may have a password. @param {string | URL} [url] */
function checkedUrl(url) {
  if (url === undefined) return undefined;
  if (!/^https?:\/\/[^\s/?#@]+(\/\S*)?$/.test(String(url))) {
    throw new TypeError("a file's address is an http or https URL without spaces or a password");
  }
  return String(url);
}
