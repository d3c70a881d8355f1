// The calls for many files or events in both packages, with results in one form. An item is `{ id, event }`,
// `{ id, hex }`, `{ sha256 }` or `{ path }`, and results name it by its place in the input.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { AuditEvent, attestMany, NotAllLogged, NotAllTrusted, readKey, trustedMany } from "../js/src/index.js";
import { attestFiles, saveReceipt } from "../js/src/node.js";

function itemOf({ id, event, hex, sha256, path }) {
  if (id !== undefined) return new AuditEvent(id, hex === undefined ? event : Buffer.from(hex, "hex"));
  return path ?? { sha256 };
}

const js = {
  async attest({ items, key, node, anchor, options }) {
    const places = new Map();
    const kept = [];
    function* take() {
      for (const given of items) {
        if (given.raises) throw new RangeError(given.raises);
        const item = itemOf(given);
        places.set(item, places.size);
        yield item;
      }
    }
    async function keep(logged) {
      const { item, no_later_than: _, notices: __, ...fields } = logged;
      if (typeof item === "string") await saveReceipt(item, logged);
      kept.push({ at: places.get(item), taken: places.size, ...fields });
    }

    const call = items[0]?.path ? attestFiles : attestMany;
    try {
      return { kept, count: await call(take(), await readKey(readFileSync(key)), node, anchor, keep, options) };
    } catch (error) {
      if (error instanceof RangeError) return { kept, thrown: error.message };
      if (!(error instanceof NotAllLogged)) throw error;
      const unlogged = error.unlogged.map(({ item, error, mayBeLogged, manifest = null }) => {
        return { at: places.get(item), check: error.check ?? null, mayBeLogged, manifest };
      });
      const { logged, isStopped, refusal, message: said } = error;
      return { kept, unlogged, taken: places.size, said, logged, isStopped, refusal };
    }
  },

  async trust({ files, anchor, options }) {
    const entriesOf = (folder) => readdirSync(folder).map((path) => ({ path, file: readFileSync(join(folder, path)) }));
    const pairs = files.map(([file, evidence]) => [file.path ? { folder: entriesOf(file.path) } : file, evidence]);
    const indexes = [];
    try {
      const each = (_, { verdict }) => indexes.push(verdict.index);
      return { indexes, count: await trustedMany(pairs, anchor, { ...options, each }) };
    } catch (error) {
      if (!(error instanceof NotAllTrusted)) throw error;
      const untrusted = error.untrusted.map(({ position, error }) => [position, error.outcome ?? null]);
      return { indexes, trusted: error.trusted, untrusted, isStopped: error.isStopped };
    }
  },
};

/** @param {import("./python.js").Python} python */
export const clientsWith = (python) => ({
  js,
  python: { attest: (call) => python.call("attest_many", call), trust: (call) => python.call("trusted_many", call) },
});
