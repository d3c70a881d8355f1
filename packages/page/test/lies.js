// The lies that a relay can tell about one response of a node.

export const FORGED = "FORGED";
export const FALSE_TIME = "2019-05-01T10:00:00.000Z";

/** Replaces a word that every caption, reason and description of the test's log has. The length stays. */
const forge = (text) => text.replaceAll("honest", FORGED);

/** Returns another value of the same form. */
function altered(value) {
  if (typeof value === "boolean") return !value;
  if (typeof value === "number") return value + 1;
  if (typeof value !== "string") return FORGED;
  if (/^\d{4}-\d\d-\d\dT/.test(value)) return FALSE_TIME;
  if (/^[0-9a-f]{64}$/.test(value)) return (value[0] === "0" ? "1" : "0") + value.slice(1);
  // In a checkpoint or a subject proof, a root or a sibling changes.
  if (value.includes("\n\n")) return value.replace(/\S(?=\S{42}=\n)/, (first) => (first === "A" ? "B" : "A"));
  if (!/^[\w+/]{40,}=*$/.test(value)) return FORGED;

  const bytes = Buffer.from(value, "base64");
  const forged = Buffer.from(forge(bytes.toString("latin1")), "latin1");
  if (forged.equals(bytes)) forged[forged.length - 1] ^= 1;
  return forged.toString("base64");
}

/** Returns the paths of all values in some JSON. The items of a list share the step `*`. */
function pathsIn(value, path = []) {
  if (value === null || typeof value !== "object") return [path];
  const steps = Object.entries(value).map(([name, part]) => [Array.isArray(value) ? "*" : name, part]);
  return [path, ...steps.flatMap(([step, part]) => pathsIn(part, [...path, step]))];
}

function edited(value, [step, ...rest], edit) {
  if (step === undefined) return edit(value);
  if (step === "*") return Array.isArray(value) ? value.map((item) => edited(item, rest, edit)) : value;
  return value && step in value ? { ...value, [step]: edited(value[step], rest, edit) } : value;
}

/** Returns the lies about the fields of a body. Each has a name, and a function from the body to a false one. */
export function liesAbout(body) {
  if (!body.startsWith("{")) return [{ name: "alter the text", tell: altered }];
  const paths = new Set(pathsIn(JSON.parse(body)).map((path) => path.join(".")));
  paths.delete("");

  const edits = {
    alter: (value) => (Array.isArray(value) ? value.slice(1) : altered(value)),
    omit: () => undefined,
  };
  return [...paths].flatMap((path) =>
    Object.entries(edits).map(([verb, edit]) => ({
      name: `${verb} ${path}`,
      tell: (text) => JSON.stringify(edited(JSON.parse(text), path.split("."), edit)),
    })),
  );
}

/** Returns the lie that dates each entry by a later checkpoint. All its proofs hold. */
export const postdating = (checkpoint) => ({
  name: "postdate",
  tell(text) {
    const json = JSON.parse(text);
    for (const entry of json.entries) {
      Object.assign(entry, { first_checkpoint: checkpoint, first_hashes: entry.hashes, consistency: [] });
    }
    return JSON.stringify(json);
  },
});
