// The same verdicts as `jurat verify`, on altered receipts and policies.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { verify, verifyProof } from "../src/index.js";

const RECEIPTS = new URL("../../receipts/", import.meta.url);
const read = (place) => JSON.parse(readFileSync(place, "utf8"));

const sources = read(new URL("sources.json", RECEIPTS));
// The sample counts beside fresh verdicts too, so that a change of the rules can't leave it stale unnoticed.
const cases = [new URL("cases.json", RECEIPTS), process.env.JURAT_CASES].filter(Boolean).flatMap(read);

/** What a case has as its file, receipt or policy; each character of a replacement is a byte. */
function content(kind, plural, { [kind]: name, edits }) {
  const edited = (bytes, [at, length, replacement]) =>
    Buffer.concat([bytes.subarray(0, at), Buffer.from(replacement, "latin1"), bytes.subarray(at + length)]);
  return (edits[kind] ?? []).reduce(edited, Buffer.from(sources[plural][name]));
}

function judge(altered) {
  const { texts, name, attestor, type } = altered;
  if (!texts) {
    const file = content("file", "files", altered);
    return verify(file, content("receipt", "receipts", altered), content("policy", "policies", altered), { name });
  }
  const bytes = Object.entries(texts).map(([kind, text]) => [kind, Buffer.from(text, "latin1")]);
  const { file, receipt, proof, policy, council, manifest } = Object.fromEntries(bytes);
  const options = { name, type, manifest, attestors: attestor && [attestor] };
  return proof ? verifyProof(file, proof, council) : verify(file, receipt, policy ?? council, options);
}

test(`${cases.length} altered receipts and policies`, async () => {
  const differences = [];
  for (const altered of cases) {
    const verdict = await judge(altered);
    const compared = Object.fromEntries(Object.keys(altered.verdict).map((member) => [member, verdict[member]]));
    try {
      assert.deepEqual(compared, altered.verdict);
    } catch {
      differences.push({ ...altered, found: { ...compared, reason: verdict.reason } });
    }
  }
  assert.deepEqual(differences.slice(0, 5), [], `${differences.length} verdicts differ`);
});
