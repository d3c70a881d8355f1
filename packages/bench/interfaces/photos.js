// JPEG files, each of another scene.

import { execFileSync } from "node:child_process";
import { draw } from "../../page/test/drawing.js";

/** Widths in pixels. */
export const [SMALL_PHOTO, LARGE_PHOTO] = [640, 4000];
/** A larger scene takes long to draw, so its pixels are repeated, with grain. */
const DRAWN_WIDTH = 320;
const GRAIN = 12;

const heightOf = (width) => (3 * width) / 4;
export const megapixels = (width) => (width * heightOf(width)) / 1e6;

let scenes = 0;

export function photo(width) {
  scenes += 1;
  const { data } = draw(scenes, DRAWN_WIDTH, heightOf(DRAWN_WIDTH));
  const pixels = new Uint8ClampedArray(3 * width * heightOf(width));
  const drawn = (place) => Math.floor((place * DRAWN_WIDTH) / width);
  for (let y = 0, at = 0; y < heightOf(width); y += 1) {
    for (let x = 0; x < width; x += 1) {
      const from = 4 * (drawn(y) * DRAWN_WIDTH + drawn(x));
      const grain = GRAIN * (Math.random() - 0.5);
      for (let colour = 0; colour < 3; colour += 1) pixels[at++] = data[from + colour] + grain;
    }
  }
  return encode(Buffer.concat([Buffer.from(`P6 ${width} ${heightOf(width)} 255\n`), Buffer.from(pixels.buffer)]), 90);
}

/** Returns the photo as a site would compress it again. */
export const copyOf = (jpeg) => encode(convert("djpeg", [], jpeg), 70);

const convert = (program, words, input) => execFileSync(program, words, { input, maxBuffer: 1 << 28 });
const encode = (pixmap, quality) => convert("cjpeg", ["-quality", String(quality)], pixmap);
