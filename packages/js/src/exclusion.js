// The patterns by which a manifest leaves paths of its folder out.

import { utf8 } from "./bytes.js";

const MAX_PATTERN_BYTES = 255;

/** @param {string} pattern */
const segmentsOf = (pattern) => pattern.replace(/^\//, "").split("/");

/** @param {unknown} pattern @returns {pattern is string} */
export const isPattern = (pattern) =>
  typeof pattern === "string" &&
  utf8(pattern).length <= MAX_PATTERN_BYTES &&
  !/[[\]\\\p{Cs}]|\*\*/u.test(pattern) &&
  !segmentsOf(pattern).includes("");

/** Returns the shortest start of a path that is excluded, or `null`. @param {string} path @param {string[]} patterns */
export function excludedPart(path, patterns) {
  const segments = path.split("/");
  const last = segments.findIndex((segment, depth) =>
    patterns.some((pattern) => {
      if (!pattern.includes("/")) return matches(pattern, segment);
      const wanted = segmentsOf(pattern);
      return wanted.length === depth + 1 && wanted.every((part, at) => matches(part, segments[at]));
    }),
  );
  return last < 0 ? null : segments.slice(0, last + 1).join("/");
}

/**
 * Only the last star is ever tried again; a regular expression would take exponential time with many stars.
 * @param {string} pattern
 * @param {string} segment
 */
function matches([...pattern], [...segment]) {
  let star = null;
  let wanted = 0;
  let at = 0;
  while (at < segment.length) {
    if (pattern[wanted] === "*") {
      wanted += 1;
      star = { wanted, at };
    } else if (pattern[wanted] === "?" || pattern[wanted] === segment[at]) {
      wanted += 1;
      at += 1;
    } else if (star) {
      star.at += 1;
      ({ wanted, at } = star);
    } else return false;
  }
  return pattern.slice(wanted).every((character) => character === "*");
}
