// The picture beside a verdict. It is made of the bytes that were checked, and never loaded a second time.

import { element } from "./dom.js";
import { MIB } from "./files.js";
import { TONES } from "./headline.js";
import { say } from "./language.js";

/** @import { Picked } from "./files.js" */
/** @import { Tone } from "./headline.js" */
/** @typedef {{ content: Blob, host?: string }} Picture */

const MAX_PICTURE_BYTES = 64 * MIB;

/** The first bytes of raster formats. An SVG file can look different to each reader, and can hold scripts. */
const RASTER_FORMATS = {
  "image/jpeg": /^\xff\xd8\xff/,
  "image/png": /^\x89PNG\r\n/,
  "image/gif": /^GIF8[79]a/,
  "image/webp": /^RIFF.{4}WEBP/s,
  "image/avif": /^\0.{3}ftypavi[fs]/s,
};

/**
 * Only the content decides whether a file is a picture, whatever its name or a server says.
 * @param {Picked} picked
 * @param {Uint8Array} beginning
 * @returns {Picture | undefined}
 */
export function pictureOf({ file, host }, beginning) {
  const start = String.fromCharCode(...beginning.subarray(0, 12));
  const [type] = Object.entries(RASTER_FORMATS).find(([, pattern]) => pattern.test(start)) ?? [];
  return type && file.size <= MAX_PICTURE_BYTES ? { content: file.slice(0, file.size, type), host } : undefined;
}

/** Puts a picture after a card's headline. @param {HTMLElement} card @param {Picture} picture @param {Tone} tone */
export function showPicture(card, { content, host }, tone) {
  const image = element("img", {
    src: URL.createObjectURL(content),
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

  image.onload = () => URL.revokeObjectURL(image.src);
  image.onerror = () => {
    URL.revokeObjectURL(image.src);
    delete card.dataset.pictured;
    frame.remove();
  };
}
