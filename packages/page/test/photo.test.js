// The pages' twin of crates/photo, on the cases that the crate's tests have too.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { WHOLE } from "../src/photo/area.js";
import { inspect } from "../src/photo/file.js";
import { bitsOf, textOf } from "../src/photo/hash.js";
import { pictureOf } from "../src/photo/picture.js";
import { hasRendition } from "../src/photo/rendition.js";
import { rowAt, rowBytes, shapeOf } from "../src/photo/rows.js";
import { MAX_DISTANCE, startSearch } from "../src/photo/search.js";
import { finish } from "../src/photo/steps.js";
import { crop, draw, mirror, paint, paste, turn } from "./drawing.js";

const sample = (name) => readFileSync(new URL(`../../../crates/photo/samples/${name}`, import.meta.url));
const cases = JSON.parse(sample("cases.json"));

const area = ([left, top, right, bottom]) => ({ left, top, right, bottom });
const picture = (image) => finish(pictureOf(image));
const small = (seed) => draw(seed, 360, 240);
const photos = [1, 2, 3].map((seed) => picture(draw(seed, 480, 320)));
const indexes = ({ kept }) => kept.map(({ row }) => row.index);

function scan(search, rows) {
  finish(search.scan(Buffer.concat(rows.map(({ hash, shape }, index) => rowBytes({ hash, shape, index })))));
  return search.takeCandidates();
}

function assertNear(found, edges) {
  const isNear = Object.entries(area(edges)).every(([edge, at]) => Math.abs(found[edge] - at) < 0.05);
  assert.ok(isNear, `${JSON.stringify(found)} is not ${edges}`);
}

/** Flips `count` bits, which depend on `seed`. */
function flipped(bits, count, seed) {
  const result = bits.slice();
  for (let n = 0; n < count; n++) {
    const bit = (seed + n * (2 * seed + 1)) % 256;
    result[bit >> 5] ^= 1 << (bit & 31);
  }
  return textOf(result);
}

test("hashes are those of the reference implementation, and of Rust", () => {
  for (const { seed, width, height, pdq, quality } of cases.hashes) {
    const hashed = picture(draw(seed, width, height));
    assert.deepEqual([hashed.hash, hashed.quality], [pdq, quality]);
  }
});

test("transparent parts are white", () => {
  const { width, height, data } = draw(1, 90, 60);
  const hash = (value) => picture({ width, height, data: data.map((_, n) => value(data[n & ~3], n % 4 === 3)) }).hash;
  assert.equal(
    hash((level, isOpacity) => (isOpacity ? 255 - level : 0)),
    hash((level, isOpacity) => (isOpacity ? 255 : level)),
  );
});

test("a row has the documented layout", () => {
  const row = { hash: "f0".repeat(32), shape: shapeOf(3000, 2000), index: 0x010203040506 };
  assert.equal(Buffer.from(rowBytes(row)).toString("hex"), `${row.hash}9999010203040506`);
  assert.deepEqual(rowAt(rowBytes(row), 0), row);
});

const STEPS = {
  crop,
  mirror,
  turn,
  paint: (image, place) => paint(image, place, [200, 30, 30]),
  screenshot: (image, place) => paste(paint(draw(0, 450, 600), WHOLE, [250, 250, 250]), place, image),
};

for (const { name, steps, mirrored, turns, cutOff, notCompared, shown, mark } of cases.copies) {
  test(`a copy is found and compared: ${name}`, () => {
    const copy = steps.reduce((image, [step, edges]) => STEPS[step](image, edges && area(edges)), small(2));
    const search = finish(startSearch(picture(copy)));
    assert.deepEqual(indexes(scan(search, photos)), [1]);

    const found = finish(search.compare(photos[1]));
    assert.deepEqual([found.confirmed, found.recoloured], [true, false]);
    assert.deepEqual([found.mirrored, found.quarterTurns], [mirrored, turns]);
    assert.deepEqual([found.cutOff.length, found.notCompared.length], [cutOff, notCompared]);
    assertNear(found.shared.signed, shown);
    assert.equal(found.marks.length, mark ? 1 : 0);
    for (const { signed, copy } of found.marks) {
      assertNear(signed, mark.signed);
      assertNear(copy, mark.copy);
    }
  });
}

test("a rendition may be cropped, and another photo is never confirmed", () => {
  const cropped = (seed) => picture(crop(small(seed), area([0.5, 0.2, 0.9, 0.7])));
  assert.ok(finish(hasRendition(photos[0], cropped(1))));
  assert.ok(finish(hasRendition(photos[0], picture(draw(1, 30, 20)))));
  assert.ok(!finish(hasRendition(photos[0], cropped(2))));
  assert.ok(!finish(finish(startSearch(photos[1])).compare(photos[0])).confirmed);
});

test("plain pictures match nothing", () => {
  const plain = [paint(small(1), WHOLE, [90, 90, 90]), draw(1, 1, 1), draw(1, 3000, 1)].map(picture);
  const ordinary = finish(startSearch(photos[0]));
  for (const copy of plain) {
    const search = finish(startSearch(copy));
    assert.ok(copy.plain && search.plain);
    assert.deepEqual(indexes(scan(search, plain)), []);
    assert.ok(!finish(ordinary.compare(copy)).confirmed);
  }
});

test("later and nearer look-alikes don't crowd out the earliest", () => {
  const { hash, shape } = photos[0];
  const burst = Array.from({ length: 5000 }, (_, n) => ({ hash: flipped(bitsOf(hash), n ? n % 3 : 30, n), shape }));
  const candidates = scan(finish(startSearch(photos[0])), burst);
  assert.deepEqual(indexes(candidates), [3, 6, 9, 12, 15, 18, 21, 24, 1, 4, 2, 0]);
  assert.equal(candidates.leftOut, 5000 - 12);
});

test("the sieve loses hardly any hit at the limit, and admits none beyond it", () => {
  const { shape } = photos[0];
  const search = finish(startSearch(photos[0]));
  const { guesses } = finish(search.sieve(shape));
  const distances = (flips) => guesses.map(({ bits }, n) => finish(search.distance(flipped(bits, flips, n), shape)));
  assert.ok(distances(20).every((distance) => distance !== null && distance <= 20));
  assert.ok(distances(73).every((distance) => distance === null || distance <= MAX_DISTANCE));
  assert.ok(guesses.length > 500 && distances(72).filter((distance) => distance === null).length * 20 < guesses.length);
});

test("a file's headers give its size, orientation and position, and an incomplete file is refused", () => {
  for (const { name, position, orientation } of cases.files) {
    const file = sample(name);
    const found = inspect(file);
    assert.deepEqual(
      [found.width * found.height, found.hasPosition, found.orientation],
      [96 * 64, position, orientation],
    );
    for (let length = 12; length < file.length - 4; length += 53) {
      assert.throws(() => inspect(file.subarray(0, length)), { code: "damaged" }, `${name}, ${length}`);
    }
  }
});

test("huge and unsupported files are refused by name", () => {
  const huge = sample("palette.png");
  huge.set([0, 0, 63, 0, 0, 0, 63, 0], 16);
  assert.throws(() => inspect(huge), { code: "too-large", width: 16_128, height: 16_128 });
  assert.throws(() => inspect(Buffer.from("\0\0\0\x18ftypheic\0\0\0\0mif1heic")), {
    code: "unsupported",
    format: "HEIC",
  });
  assert.throws(() => inspect(Buffer.from("%PDF-1.7")), { code: "not-a-picture" });
});
