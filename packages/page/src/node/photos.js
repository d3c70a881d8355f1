// Preparing photos for the Attest view: their hashes, their other sizes and their addresses.

import { Background } from "../background.js";
import { decode, Unsupported } from "../decoding.js";
import { code, copy, element, longList, messageOf, span } from "../dom.js";
import { baseName } from "../files.js";
import { ReaderError } from "../language.js";
import { parseAddress } from "../verify/link.js";
import { hasCrop, isCropped, screenshotIn } from "./screenshot.js";

/** @import { Decoded } from "../decoding.js" */
/** @import { Child } from "../dom.js" */
/** @import { Picked, Task } from "../files.js" */

/** @typedef {Picked & { sha256: string }} Hashed */
/** @typedef {Hashed & { width?: number, height?: number, hasPosition?: boolean, mayHavePosition?: boolean }} Size Unknown for some formats. */
/** @typedef {{ pdq: string, width: number, height: number, isPlain: boolean, original: Size, renditions: Size[] }} Photo */
/**
 * @typedef {object} Publicity
 * @property {boolean} withNames
 * @property {string} prefix
 * @property {string} root The chosen folder, with a final slash, whose address the prefix is.
 * @property {boolean} servesOriginal
 */

const MAX_RENDITIONS = 16;

/**
 * Hashes each photo. Throws if one can't be hashed, or if a rendition shows another picture.
 * @param {Hashed[]} files
 * @param {Hashed[]} renditions Of the only file.
 * @param {Task} task
 * @param {AbortSignal} signal
 * @param {boolean} isDisputed Whether to look for screenshots.
 */
export async function readPhotos(files, renditions, task, signal, isDisputed) {
  const photos = [];
  const total = files.length + renditions.length;
  let done = 0;
  /** @param {Hashed} hashed @param {boolean} mayBorrow Whether another size can give the hash. */
  const read = async ({ path, file }, mayBorrow = false) => {
    await task.step(signal, "progress.checking", done++, total);
    return decode(file, signal, { isExact: true }).catch((error) => {
      if (error instanceof (mayBorrow ? ReaderError : Unsupported)) return null;
      throw new Error(`${path}: ${messageOf(error)}`);
    });
  };

  for (const file of files) {
    if (isDisputed && hasCrop(file)) {
      photos.push(file);
      continue;
    }
    const others = renditions.filter(
      ({ sha256 }, at) => sha256 !== file.sha256 && renditions.findIndex((one) => one.sha256 === sha256) === at,
    );
    if (others.length > MAX_RENDITIONS) throw new Error(`A photo can have at most ${MAX_RENDITIONS} other sizes.`);
    const original = await read(file, others.length > 0);
    const sizes = [];
    for (const other of others) sizes.push({ hashed: other, decoded: await read(other) });
    const screenshot = isDisputed && original && !isCropped(file) ? await screenshotIn(original, signal) : null;
    photos.push({ ...file, screenshot, photo: await photoOf(file, original, sizes, signal) });
  }
  return photos;
}

/**
 * @param {Hashed} file
 * @param {Decoded | null} original
 * @param {{ hashed: Hashed, decoded: Decoded | null }[]} sizes
 * @param {AbortSignal} signal
 * @returns {Promise<Photo>}
 */
async function photoOf(file, original, sizes, signal) {
  const pictures = sizes.flatMap(({ decoded }) => decoded?.picture ?? []);
  const [largest] = pictures.sort((one, other) => other.width * other.height - one.width * one.height);
  const model = original?.picture ?? largest;
  if (!model)
    throw new Error(`${file.path} is not a JPEG, PNG or WebP picture. Choose it alone, and add another size that is.`);

  for (const { hashed, decoded } of sizes) {
    if (!decoded || decoded.picture === model) continue;
    const worker = new Background(signal);
    const isRendition = await worker.run("hasRendition", model, decoded.picture).finally(() => worker.close());
    if (!isRendition) {
      throw new Error(`${hashed.path} shows another picture than ${file.path}. Choose the other sizes again.`);
    }
  }

  const renditions = sizes.map(({ hashed, decoded }) => sizeOf(hashed, decoded));
  const { hash: pdq, width, height, plain: isPlain } = model;
  return { pdq, width, height, isPlain, original: sizeOf(file, original), renditions };
}

/** @param {Hashed} hashed @param {Decoded | null} decoded @returns {Size} */
const sizeOf = (hashed, decoded) => ({
  ...hashed,
  width: decoded?.picture.width,
  height: decoded?.picture.height,
  hasPosition: decoded?.hasPosition,
  mayHavePosition: decoded?.mayHavePosition,
});

/** Says why a text can't begin public addresses, or nothing if it can. @param {string} prefix */
export function flawOf(prefix) {
  const isSound = prefix === "" || (/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/.test(prefix) && parseAddress(prefix));
  return isSound ? "" : "Give an address such as https://images.paper.example/2026/, without a password or a query.";
}

/** Returns the chosen folder, if all files are from one. @param {Picked[]} files */
export function rootOf(files) {
  const root = files[0]?.path.slice(0, files[0].path.indexOf("/") + 1) ?? "";
  return files.every(({ path }) => path.startsWith(root)) ? root : "";
}

/** @param {Size} size @param {Publicity} publicity */
function addressOf({ path }, { prefix, root }) {
  if (!prefix || flawOf(prefix)) return undefined;
  const below = path.startsWith(root) ? path.slice(root.length) : path;
  return `${prefix.replace(/\/?$/, "/")}${below.split("/").map(encodeURIComponent).join("/")}`;
}

/** Returns a photo's files with their addresses, the original first. @param {Photo} photo @param {Publicity} publicity */
function published({ original, renditions }, publicity) {
  const isServed = publicity.servesOriginal || renditions.length === 0;
  return [
    { ...original, url: isServed ? addressOf(original, publicity) : undefined },
    ...renditions.map((rendition) => ({ ...rendition, url: addressOf(rendition, publicity) })),
  ];
}

/** Says which address two files would share, or nothing. @param {Photo[]} photos @param {Publicity} publicity */
export function clashAmong(photos, publicity) {
  const files = photos.flatMap((photo) => published(photo, publicity));
  const last = new Map(files.map(({ url, sha256 }) => [url, sha256]));
  const clash = files.find(({ url, sha256 }) => url && last.get(url) !== sha256);
  return clash ? `Two files would get the address ${clash.url}. Choose the folder that holds both, or each alone.` : "";
}

/** The options that make the package log a photo. @param {Photo} photo @param {Publicity} publicity */
export function photoOptions(photo, publicity) {
  const { pdq, width, height } = photo;
  const [{ url }, ...renditions] = published(photo, publicity);
  // With any address, the package publishes all names, but no address reveals that of an original that isn't served.
  const isNameless = !url && !publicity.withNames && renditions.some((size) => size.url);
  return {
    ...(isNameless && { name: null }),
    photo: { pdq, width, height, url },
    renditions: renditions.map(({ path, sha256, url, width, height }) => {
      return { file: { sha256 }, name: baseName(path), url, width, height };
    }),
  };
}

/** Rows for the list of what becomes public. @param {Photo[]} photos @param {Publicity} publicity @returns {[Child, Child][]} */
export function describePhotos(photos, publicity) {
  const hashes = photos.map(({ pdq, width, height }) => span(`${width} \u00d7 ${height} `, code(pdq)));
  const addresses = photos.flatMap((photo) => published(photo, publicity)).flatMap(({ url }) => (url ? code(url) : []));
  /** @param {Node[]} items */
  const list = (items) => items.length > 0 && element("div", { className: "digests" }, longList(items, copy, 20));
  return [
    ["Each photo's size and hash, which reveals its outlines", list(hashes)],
    ["Addresses", list(addresses)],
  ];
}

/** @param {Photo} photo @param {Publicity} publicity */
export function warningsAbout(photo, publicity) {
  const warnings = published(photo, publicity).flatMap(({ path, url, width, hasPosition, mayHavePosition }) => {
    if (url && hasPosition)
      return `${path} has a GPS position, and gets a public address. Anyone who loads it learns where it was taken.`;
    if (url && mayHavePosition)
      return `${path} gets a public address, and has metadata that this page can't read. Make sure that it has no GPS position.`;
    return width ? [] : `This page can't read ${path}. Make sure that it shows this photo, and has no GPS position.`;
  });
  if (photo.isPlain) warnings.push(`${photo.original.path} has too little detail for readers to find it from a copy.`);
  return warnings;
}
