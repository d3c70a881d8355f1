// Rectangles in a picture, and affine maps between pictures.

/** @typedef {{ left: number, top: number, right: number, bottom: number }} Area In fractions of an upright picture. */
/** @typedef {number[]} Affine `[a, b, c, d, e, f]` takes (x, y) to (ax + by + c, dx + ey + f). */

/** @type {Area} */
export const WHOLE = Object.freeze({ left: 0, top: 0, right: 1, bottom: 1 });
export const SAME = [1, 0, 0, 0, 1, 0];

/** @type {(value: number, least: number, most: number) => number} */
export const clamp = (value, least, most) => Math.max(least, Math.min(most, value));

/** @param {Area} area */
export const widthOf = (area) => area.right - area.left;
/** @param {Area} area */
export const heightOf = (area) => area.bottom - area.top;
/** @param {Area} area */
export const sizeOf = (area) => widthOf(area) * heightOf(area);

/**
 * The part that lies in `other`, which may be empty.
 * @type {(area: Area, other: Area) => Area}
 */
export const within = (area, other) => ({
  left: clamp(area.left, other.left, other.right),
  top: clamp(area.top, other.top, other.bottom),
  right: clamp(area.right, other.left, other.right),
  bottom: clamp(area.bottom, other.top, other.bottom),
});

/**
 * The smallest rectangle that contains both.
 * @type {(area: Area, other: Area) => Area}
 */
export const joined = (area, other) => ({
  left: Math.min(area.left, other.left),
  top: Math.min(area.top, other.top),
  right: Math.max(area.right, other.right),
  bottom: Math.max(area.bottom, other.bottom),
});

/**
 * The strips of `outer` above, below, left and right of a rectangle. They may be empty.
 * @type {(area: Area, outer: Area) => Area[]}
 */
export const surroundings = (area, outer) => [
  { ...outer, bottom: area.top },
  { ...outer, top: area.bottom },
  { ...area, left: outer.left, right: area.left },
  { ...area, left: area.right, right: outer.right },
];

/**
 * Takes the whole picture to an area.
 * @param {Area} area
 */
export const onto = (area) => [widthOf(area), 0, area.left, 0, heightOf(area), area.top];

/**
 * Applies maps one after the other.
 * @param {Affine[]} maps
 */
export const chain = (...maps) =>
  maps.reduce(([a, b, c, d, e, f], [g, h, i, j, k, l]) => [
    g * a + h * d,
    g * b + h * e,
    g * c + h * f + i,
    j * a + k * d,
    j * b + k * e,
    j * c + k * f + l,
  ]);

/**
 * The factor by which areas grow. It is negative if the map mirrors.
 * @param {Affine} map
 */
export const determinant = ([a, b, , d, e]) => a * e - b * d;

/** @param {Affine} map */
export function inverse(map) {
  const [a, b, c, d, e, f] = map;
  return [e, -b, b * f - c * e, -d, a, c * d - a * f].map((value) => value / determinant(map));
}

/**
 * The smallest rectangle that contains the image of an area.
 * @param {Affine} map
 * @param {Area} area
 * @returns {Area}
 */
export function bounds([a, b, c, d, e, f], area) {
  const corners = [area.left, area.right].flatMap((x) => [area.top, area.bottom].map((y) => ({ x, y })));
  const xs = corners.map(({ x, y }) => a * x + b * y + c);
  const ys = corners.map(({ x, y }) => d * x + e * y + f);
  return { left: Math.min(...xs), top: Math.min(...ys), right: Math.max(...xs), bottom: Math.max(...ys) };
}
