// The processor time in which a page scans 100 000 photos, for `cargo xtask bench photos`.
// Each line has a name, a figure and a unit, between tabs.

import { randomBytes } from "node:crypto";
import { pictureOf } from "../src/photo/picture.js";
import { ROW_BYTES, shapeOf } from "../src/photo/rows.js";
import { startSearch } from "../src/photo/search.js";
import { finish } from "../src/photo/steps.js";
import { draw } from "./drawing.js";

const ROWS = 100_000;
const copy = finish(pictureOf(draw(1, 1080, 720)));
const SHAPES = {
  "the copy's shape": () => copy.shape,
  "all shapes": (/** @type {number} */ index) => shapeOf(400 + ((index * 7919) % 2000), 1000),
};

for (const [name, shapeAt] of Object.entries(SHAPES)) {
  const list = randomBytes(ROWS * ROW_BYTES);
  for (let index = 0; index < ROWS; index++) list.writeUInt16BE(shapeAt(index), index * ROW_BYTES + 32);
  const search = finish(startSearch(copy));
  const start = process.cpuUsage();
  finish(search.scan(list));
  const { user, system } = process.cpuUsage(start);
  console.log(`scanning 100 000 photos of ${name} in JavaScript\t${((user + system) / 1e6).toFixed(3)}\ts`);
}
