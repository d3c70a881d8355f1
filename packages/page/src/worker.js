// The worker that searches and compares, so that the page stays usable meanwhile. It sends no request.

import { innerPicture } from "./photo/frames.js";
import { hasRendition } from "./photo/rendition.js";
import { startSearch } from "./photo/search.js";
import { finish } from "./photo/steps.js";

/** @import { Area } from "./photo/area.js" */
/** @import { Picture } from "./photo/picture.js" */
/** @typedef {typeof jobs} Jobs */

/** @type {import("./photo/search.js").Search} */
let search;

const jobs = {
  /** Returns false if the copy has too little detail. @param {Picture} copy @param {Area | undefined} frame */
  start(copy, frame) {
    search = finish(startSearch(copy, frame));
    return !search.plain;
  },
  /** @param {Uint8Array} rows */
  scan(rows) {
    finish(search.scan(rows));
    return search.takeCandidates();
  },
  /** @param {string} hash @param {number} shape */
  distance: (hash, shape) => finish(search.distance(hash, shape)),
  /** @param {Picture} signed */
  compare: (signed) => finish(search.compare(signed)),
  /** @param {Picture} picture */
  innerPicture: (picture) => finish(innerPicture(picture)),
  /** @param {Picture} original @param {Picture} rendition */
  hasRendition: (original, rendition) => finish(hasRendition(original, rendition)),
};

addEventListener("message", ({ data: [name, values] }) => {
  try {
    postMessage({ result: Reflect.apply(Reflect.get(jobs, name), jobs, values) });
  } catch (error) {
    postMessage({ failure: String(error) });
  }
});
