// The picture beside a verdict. It is made of the bytes that were checked, and never loaded a second time.

import { element } from "./dom.js";
import { MIB } from "./files.js";
import { TONES } from "./headline.js";
import { say } from "./language.js";
import { formatOf, MAX_PIXELS } from "./photo/file.js";

/** @import { Picked } from "./files.js" */
/** @import { Tone } from "./headline.js" */
/** @typedef {{ content: Blob, type?: string, host?: string, sha256?: string }} Picture */

const MAX_PICTURE_BYTES = 64 * MIB;

/**
 * The raster formats that all browsers show. An SVG file can look different to each reader, and can hold scripts.
 * @type {Record<string, string | undefined>}
 */
const SHOWN_TYPES = { JPEG: "image/jpeg", PNG: "image/png", GIF: "image/gif", WebP: "image/webp", AVIF: "image/avif" };

/**
 * Only the content decides whether a file is a picture, whatever its name or a server says.
 * @param {Picked} picked
 * @param {Uint8Array} beginning
 * @returns {Picture | undefined}
 */
export function pictureOf({ file, host }, beginning) {
  const format = formatOf(beginning);
  return format ? { content: file, type: SHOWN_TYPES[format], host } : undefined;
}

/** Puts a picture after a card's headline. @param {HTMLElement} card @param {Picture} picture @param {Tone} tone */
export function showPicture(card, { content, type, host }, tone) {
  if (!type || content.size > MAX_PICTURE_BYTES) return;
  const image = element("img", {
    src: URL.createObjectURL(content.slice(0, content.size, type)),
    alt: say("picture.alt").textContent ?? "",
    draggable: false,
  });
  const { stamp } = TONES[tone];
  const frame = element(
    "aside",
    { className: "picture" },
    image,
    stamp && element("strong", { className: tone }, say(stamp)),
    // Anyone can put a genuine link under another picture.
    host && element("small", {}, say("picture.from", { host })),
  );
  card.dataset.pictured = "";
  card.firstElementChild?.after(frame);

  // Until an image is visible, the browser reads only its header. A small file can claim gigabytes of pixels.
  image.style.visibility = "hidden";
  image.onload = image.onerror = () => {
    URL.revokeObjectURL(image.src);
    const pixels = image.naturalWidth * image.naturalHeight;
    if (pixels > 0 && pixels <= MAX_PIXELS) return image.style.removeProperty("visibility");
    delete card.dataset.pictured;
    frame.remove();
  };
}
