// The signed lies that all verifiers share. Each is refused or ignored, and its honest twin is believed.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, describe, test } from "node:test";
import { fits, lies, responseTo } from "../../receipts/lies/table.js";
import { Failure, reportOf } from "../src/failure.js";
import {
  attest,
  digest,
  fetchFederation,
  judge,
  readAnchor,
  readKey,
  requireWitnesses,
  updateAnchor,
  verify,
  verifyProof,
} from "../src/index.js";
import { Listing, Lookup, MAX_LISTED_ENTRIES, provenStanding } from "../src/lookup.js";
import { Source } from "../src/source.js";

let served = new Map();
const server = createServer((request, response) => {
  const body = responseTo(served, request.url.slice(1));
  response.writeHead(body ? 200 : 404).end(body);
});
// A long computation would let the server close an idle connection just as the client uses it again.
server.keepAliveTimeout = 0;
await once(server.listen(0, "127.0.0.1"), "listening");
after(() => server.close().closeAllConnections());
const node = `http://127.0.0.1:${server.address().port}`;

const anchorOf = ({ anchor, witnesses }) => (witnesses ? requireWitnesses(anchor, witnesses) : readAnchor(anchor));

const VERIFIERS = {
  histories: ({ known, history }) => ({ epoch: (known ? updateAnchor(known, history) : readAnchor(history)).epoch }),
  async receipts(given) {
    const verdict = await verify(given.file, given.receipt, anchorOf(given));
    return { ...verdict, valid: verdict.receipt_valid };
  },
  proofs: (given) => verifyProof(given.file, given.proof, anchorOf(given), { now: 1000 * given.now }),

  async nodes(given, federations = given.federation && [String(given.federation)]) {
    const { decisive, ...ruling } = await judge(
      given.file,
      given.receipt ? [{ receipt: given.receipt }] : [],
      anchorOf(given),
      {
        node,
        now: 1000 * given.now,
        attestors: [String(given.attestor)],
        federations,
      },
    );
    return { ...decisive, ...ruling };
  },

  async writers({ file, key, anchor, finding }) {
    try {
      await attest(file, await readKey(key), node, anchor, { finding: String(finding), name: null });
      return { accepted: true };
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return { accepted: false, reason: error.message };
    }
  },
};

for (const [table, verifier] of Object.entries(VERIFIERS)) {
  describe(table, () => {
    for (const { name, honest, lie } of lies(table)) {
      test(name, async () => {
        for (const [twin, { given, routes, expect }] of Object.entries({ honest, lie })) {
          served = routes;
          const found = await (async () => verifier(given))().catch(reportOf);
          // Only the command moves receipts aside that a node disowns.
          const { disowned: _, ...expected } = expect;
          const shown = [...Object.keys(expected), "reason", "outcome_reason"].map((field) => [field, found[field]]);
          assert.ok(fits(found, expected), `${twin}: ${JSON.stringify(Object.fromEntries(shown))}`);
        }
      });
    }
  });
}

const named = (table, wanted) => lies(table).find(({ name }) => name === wanted);

async function search({ given, routes }, target) {
  served = routes;
  const lookup = new Lookup(new Source(node), anchorOf(given), target);
  return [lookup, await lookup.open(await digest(given.file))];
}

async function count(items) {
  let total = 0;
  for await (const _ of items) total += 1;
  return total;
}

test("a withdrawal that doesn't count gives no reason", async () => {
  for (const name of ["a forged reason", "a stranger's reason", "a reason of another type"]) {
    const { honest, lie } = named("nodes", `${name} after a true withdrawal`);
    const reasons = [];
    for (const { given, routes } of [honest, lie]) {
      served = routes;
      reasons.push((await VERIFIERS.nodes(given)).account.authors[0].withdrawals.map(({ reason }) => reason));
    }
    assert.deepEqual(reasons, [["a second reason", null], [null]], name);
  }
});

test("a node's word does not undo the theft in a pinned list", async () => {
  const { honest, lie } = named("nodes", "no record of the start");
  served = honest.routes;
  const stolen = (await VERIFIERS.nodes(honest.given)).attestor_key;
  const federations = [null, { ...stolen.federation, id: "fed:rival" }].map((federation) => ({ federation }));
  for (const denial of [{}, { revoked_by: null }, { stolen_since: null }, ...federations]) {
    served = new Map(lie.routes).set(`api/v1/registry/keys/${stolen.key}`, JSON.stringify({ ...stolen, ...denial }));
    const { outcome, attestor_key: key } = await VERIFIERS.nodes(lie.given, [{ id: "fed:paper", keys: [stolen] }]);
    assert.deepEqual([outcome, key.revoked_by, key.federation], ["stolen", "federation", stolen.federation]);
  }
});

describe("the limits of a search", () => {
  const { honest, lie: copy } = named("nodes", "a source without proofs of absence");

  test("no list is complete below the size that another node has shown", async () => {
    for (const target of [1n, 2n]) {
      const listing = new Listing(...(await search(honest, target)));
      assert.deepEqual([await count(listing), listing.isComplete], [1, target === 1n]);
    }
  });

  test("a reader stops at the limit of a list", async () => {
    for (const room of [1, 0]) {
      const listing = new Listing(...(await search(honest)));
      listing.indexes = Array(MAX_LISTED_ENTRIES - room).fill(0n);
      assert.deepEqual([await count(listing), listing.isCutShort], [room, room === 0]);
    }
  });

  test("a search ends even if a node always has another page", async () => {
    const [lookup, opened] = await search(honest);
    let pages = 0;
    lookup.source = { json: async () => ({ attestations: [], next: pages < 2000 ? pages++ : undefined }) };
    assert.deepEqual([await count(lookup.listed(opened, { text: "a key" })), pages], [0, 1001]);
  });

  test("a copy without look-up files is scanned for 1024 bundles", async () => {
    const [lookup, { sha256 }] = await search(copy);
    const scan = (size) => count(lookup.scanned({ sha256, checkpoint: { size } }));
    assert.equal(await scan(1024n * 256n), 1024 * 256);
    await assert.rejects(scan(1024n * 256n + 1n), /too large to search/);
  });
});

test("the records of a false subject map are not kept for the true one", async () => {
  const { honest, lie } = named("nodes", "an old quorum's false map of the true tree");
  const { file, receipt, anchor } = honest.given;
  const { attestor } = await verify(file, receipt, anchor);
  const key = Buffer.from(attestor.split("+").slice(2).join("+"), "base64").subarray(1);

  const lookup = new Lookup(new Source(node), readAnchor(anchor));
  const revokers = [];
  for (const { routes } of [lie, honest]) {
    served = routes;
    revokers.push((await provenStanding(await lookup.open(await digest(file)), key)).revoked_by);
  }
  assert.deepEqual(revokers, [null, "federation"]);
});

test("a policy is neither updated nor taken for an update", () => {
  const [history, policy] = ["history", "policy"].map(
    (kind) => lies("receipts").find(({ name }) => name.endsWith(`of 4, under a ${kind}`)).honest.given.anchor,
  );
  assert.throws(() => updateAnchor(policy, history), /only a council's history/);
  assert.throws(() => updateAnchor(history, policy), /not the history of the network/);
});

test("required witnesses outlast an update, and are not replaced by others", async () => {
  const { given } = named("receipts", "one required witness too few").lie;
  const longer = named("histories", "a change for another epoch").honest.given.history;
  const updated = updateAnchor(anchorOf(given), longer);
  assert.deepEqual([updated.epoch, (await verify(given.file, given.receipt, updated)).failed], [1, "quorum"]);
  assert.throws(() => requireWitnesses(updated, given.witnesses), /one history and one policy/);
});

test("an answer is read up to the size of the largest bundle", async () => {
  const limit = 256 * (2 + 65535);
  served = new Map([limit, limit + 1].map((size) => [`${size}`, Buffer.alloc(size)]));
  assert.equal((await new Source(node).file(`${limit}`)).length, limit);
  await assert.rejects(new Source(node).file(`${limit + 1}`), /answer has more than/);
});

describe("the list of a federation's keys", () => {
  const route = "api/v1/federations/fed%3Apaper/attestors";
  const federation = { id: "fed:paper", status: "active" };
  const key = { key: "ab".repeat(32), standing: "in-use" };
  const page = (changes) => JSON.stringify({ federation, attestors: [key], ...changes });

  async function listed(routes, urls = node) {
    served = new Map(routes);
    return (await fetchFederation("fed:paper", urls)).keys.length;
  }

  test("is refused for another federation, an ended one, or a malformed standing", async () => {
    assert.equal(await listed([[route, page()]]), 1);
    for (const [changes, reason] of [
      [{ federation: { ...federation, id: "fed:rival" } }, /not about this federation/],
      [{ federation: { ...federation, status: "dissolved" } }, /has ended/],
      [{ attestors: [{ ...key, standing: "fine" }] }, /not a key's standing/],
      [{ attestors: [{ ...key, key: "ab" }] }, /not a key's standing/],
    ]) {
      await assert.rejects(listed([[route, page(changes)]]), reason);
    }
  });

  test("has at most 1000 pages", async () => {
    const pages = (total) => [
      [route, page({ next: 1 })],
      [`${route}?skip=${total - 1}`, page()],
    ];
    assert.equal(await listed(pages(1000)), 1000);
    await assert.rejects(listed(pages(1001)), /more than 1000 pages/);
  });

  test("is taken from several nodes only if one shows a history", async () => {
    const { given, routes } = named("nodes", "an earlier record as the last").honest;
    const showing = (history) =>
      listed([...routes, [route, page()], ["api/v1/council", history]], [`${node}/empty`, node]);
    assert.equal(await showing(given.anchor), 1);
    await assert.rejects(showing("{}"), /no node shows its council's history/);
  });
});
