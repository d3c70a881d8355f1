// JSON from outside. No error quotes the text, which may be a secret in the wrong place.

/** @param {string | null} text @returns {unknown} the value, or `undefined` if the text is not JSON */
export function parseJson(text) {
  // Many members are optional, and an exception is slow.
  if (!text) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the members of an object; other values have none. @param {unknown} value */
export const fieldsOf = (value) =>
  /** @type {Record<string, unknown>} */ (typeof value === "object" && value && !Array.isArray(value) ? value : {});

/** Returns the items of an array; other values have none. @param {unknown} value @returns {unknown[]} */
export const itemsOf = (value) => (Array.isArray(value) ? value : []);

/** Returns a string; other values are empty. @param {unknown} value */
export const textOf = (value) => (typeof value === "string" ? value : "");

/**
 * Compares a value from outside with an expected one, whose depth bounds the work. A null member is an absent one.
 * @param {unknown} value
 * @param {unknown} expected
 * @returns {boolean}
 */
export function isSame(value, expected) {
  if (typeof expected !== "object") return (value ?? undefined) === expected;
  if (Array.isArray(expected)) {
    return (
      Array.isArray(value) && value.length === expected.length && expected.every((item, at) => isSame(value[at], item))
    );
  }
  const names = Object.keys(fieldsOf(expected));
  return (
    Object.keys(fieldsOf(value)).every((name) => names.includes(name)) &&
    names.every((name) => isSame(fieldsOf(value)[name], fieldsOf(expected)[name]))
  );
}

/**
 * Yields the positions of brackets, commas and colons outside strings, in one pass even if the text is not JSON.
 * @param {string} text
 */
export function* punctuation(text) {
  let isInString = false;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === "\\" ? 1 : 0;
    else if ("[]{},:".includes(character)) yield at;
  }
}

/** Whether arrays and objects are nested more deeply. @param {string} text @param {number} levels */
export function isDeeper(text, levels) {
  let depth = 0;
  for (const at of punctuation(text)) {
    if ("[{".includes(text[at])) depth += 1;
    if ("]}".includes(text[at])) depth -= 1;
    if (depth > levels) return true;
  }
  return false;
}

/**
 * Splits a valid JSON array into the texts of its items, or an object into those of its names and values.
 * @param {string} text
 */
export function children(text) {
  const parts = [];
  let depth = 0;
  let from = 0;
  for (const at of punctuation(text)) {
    if ("[{".includes(text[at])) depth += 1;
    if (depth === 1) {
      const part = text.slice(from, at).trim();
      if (part !== "") parts.push(part);
      from = at + 1;
    }
    if ("]}".includes(text[at])) depth -= 1;
  }
  return parts;
}

/**
 * Returns the value of a valid JSON object. One with half a character, or a number beyond a double, stays text.
 * @param {string} text
 */
export function valueOrText(text) {
  let from = 0;
  for (const at of punctuation(text)) {
    const token = text.slice(from, at).trim();
    if (token.includes("\\u") ? /\p{Cs}/u.test(JSON.parse(token)) : Math.abs(Number(token)) === Infinity) return text;
    from = at + 1;
  }
  return fieldsOf(JSON.parse(text));
}
