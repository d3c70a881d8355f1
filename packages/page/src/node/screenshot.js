// The warning before a screenshot is disputed in place of the picture in it, and the offer to crop it.

import { Background } from "../background.js";
import { cropToPng } from "../decoding.js";
import { element, isolated } from "../dom.js";
import { notice } from "../explain.js";
import { frameChooser } from "../similar/frame.js";

/** @import { Decoded } from "../decoding.js" */
/** @import { Picked } from "../files.js" */
/** @import { Area } from "../photo/area.js" */
/** @typedef {{ preview: HTMLCanvasElement, frame: Area }} Screenshot */

/** The cropped files. They exist only in this page until the checker saves them. @type {WeakSet<Blob>} */
const crops = new WeakSet();

/** @param {Picked} picked */
export const isCropped = ({ file }) => crops.has(file);

/** The screenshots that were cropped. Their hashes would match other screenshots of the same app. @type {WeakSet<Blob>} */
const sources = new WeakSet();

/** @param {Picked} picked */
export const hasCrop = ({ file }) => sources.has(file);

/** @param {Decoded} decoded @param {AbortSignal} signal @returns {Promise<Screenshot | null>} */
export async function screenshotIn({ picture, preview }, signal) {
  const worker = new Background(signal);
  const frame = await worker.run("innerPicture", picture).finally(() => worker.close());
  return frame ? { preview, frame } : null;
}

/** @param {Picked} picked @param {Screenshot} screenshot @param {(cropped: Promise<Picked>) => void} add */
export function offerCrop(picked, { preview, frame }, add) {
  const warning = notice(
    isolated(picked.path),
    " may be a screenshot. Crop it to the disputed picture. Otherwise readers who have only that picture won't find" +
      " your finding, and other screenshots of the same app may match it. Your finding then covers both files.",
  );
  const options = { frame, title: "Crop the screenshot", action: "Use this part" };
  return element(
    "div",
    {},
    warning,
    frameChooser(preview, (area) => add(crop(picked, area)), options),
  );
}

/** @param {Picked} picked @param {Area} area @returns {Promise<Picked>} */
async function crop(picked, area) {
  const path = `${picked.path.replace(/\.[^./]*$/, "")}-cropped.png`;
  const file = new File([await cropToPng(picked.file, area)], path);
  crops.add(file);
  sources.add(picked.file);
  return { path, file };
}
