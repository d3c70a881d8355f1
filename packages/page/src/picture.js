// The picture beside a verdict. It is made of the bytes that were checked, and never loaded a second time.

import { element } from "./dom.js";
import { MIB } from "./files.js";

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

/** These words lie on the picture, so that it doesn't look endorsed at a glance. @type {Record<Tone, string | null>} */
const STAMPS = {
  bad: "Not verified",
  disputed: "Disputed",
  revoked: "Revoked key",
  withdrawn: "Withdrawn",
  unsure: "Unknown signer",
  unchecked: "Not confirmed",
  stated: "Read the statement",
  good: null,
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
    alt: "The picture that was checked",
    draggable: false,
  });
  const frame = element(
    "aside",
    { className: "picture" },
    image,
    STAMPS[tone] && element("strong", {}, STAMPS[tone]),
    // Anyone can put a genuine link under another picture.
    host && element("small", {}, `From ${host}. Is this the picture that you saw?`),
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
