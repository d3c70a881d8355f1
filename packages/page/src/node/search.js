// Who attested a file. The file is hashed here, and each receipt is checked here.

import { byId, element, onChoice, onDrop, readDigest } from "../dom.js";
import { showVerdict } from "../explain.js";
import { builtIn, check } from "../policies.js";
import { ask } from "./api.js";
import { entry, receiptLink } from "./entries.js";

/** Receipts that are fetched and checked; more are only listed. */
const MOST_CHECKED = 10;

let running = new AbortController();

export function showSearch() {
  onChoice(byId("file"), () => byId("file").files[0] && search(byId("file").files[0]));
  onDrop(([file]) => {
    if (!file) return;
    location.hash = "who";
    search(file);
  });
}

async function search(file) {
  running.abort();
  running = new AbortController();
  const { signal } = running;
  byId("found").replaceChildren();
  try {
    const sha256 = await readDigest(file, byId("busy"), signal);
    const { attestations } = await ask(`api/v1/attestations?subject=${sha256}`);
    const shown = await Promise.all(attestations.map((attestation, at) => found(file, sha256, attestation, at)));
    if (!signal.aborted) byId("found").replaceChildren(...(shown.length > 0 ? shown : [nobody(file, sha256)]));
  } catch (error) {
    if (!signal.aborted) byId("found").replaceChildren(element("p", { className: "verdict unsure" }, error.message));
  }
}

const nobody = (file, sha256) =>
  element(
    "div",
    { className: "verdict unsure" },
    element("p", {}, "This log has nothing about ", element("strong", {}, file.name), "."),
    element("p", {}, "SHA-256: ", element("code", {}, sha256)),
  );

/** The verdict on an attestation's receipt, or what the node says of one without a receipt or among too many. */
async function found(file, sha256, attestation, at) {
  const answer = at < MOST_CHECKED ? await ask(`api/v1/receipts/${attestation.leaf_hash}`).catch(() => null) : null;
  if (!answer) return element("ul", { className: "entries" }, entry(attestation));
  const place = element("div");
  const { receipt } = answer;
  showVerdict(place, await check({ sha256 }, receipt, builtIn), file.name);
  place.append(receiptLink(receipt, file.name));
  return place;
}
