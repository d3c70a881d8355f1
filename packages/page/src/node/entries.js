// Attestations as the log has them.

import { fingerprint } from "jurat";
import { WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { byId, code, element, hint, isolated, localTime, receiptLink } from "../dom.js";
import { nameIn, publicKeyIn } from "../signer.js";
import { ask } from "./api.js";

const SHOWN = 20;
const MAX_SEARCHED = 200;

/** Reads backwards, since the registry's entries may fill the end of the log. @param {number} size */
async function latest(size) {
  const rows = new Map();
  for (let end = size; end > Math.max(0, size - MAX_SEARCHED) && rows.size < SHOWN; end -= SHOWN) {
    const after = end > SHOWN ? `&after=${end - SHOWN - 1}` : "";
    const { attestations, redacted = [] } = await ask(`api/v1/attestations?limit=${SHOWN}${after}`);
    for (const row of [...attestations, ...redacted]) rows.set(row.index, row);
  }
  return [...rows.values()].sort((one, other) => other.index - one.index).slice(0, SHOWN);
}

/** Shows the last entries of a log of this size that are attestations. Those that are there stay, as somebody may read them. */
export async function showEntries(size) {
  const place = byId("latest");
  const say = (text) => place.childElementCount === 0 && place.append(element("li", { className: "none" }, text));
  const rows = await latest(size).catch((error) => {
    say(`The entries can't be shown: ${error.message}`);
    throw error;
  });
  for (const row of rows.filter(({ attestor }) => !attestor)) byId(`entry-${row.index}`)?.replaceChildren(...gap(row).childNodes);
  const added = rows.filter(({ index }) => !byId(`entry-${index}`));
  const federations = await federationsOf(added);
  place.querySelector(".none")?.remove();
  place.prepend(...added.map((row) => Object.assign(row.attestor ? entry(row, federations.get(row.attestor)) : gap(row), { id: `entry-${row.index}` })));
  while (place.childElementCount > SHOWN) place.lastElementChild.remove();
  const scope = size > SHOWN ? `Only the latest of ${size.toLocaleString()} entries are shown. ` : "";
  byId("latest-scope").textContent = `${scope}This list is the node's word, and each key chooses its own name.`;
  say("No attestations among the latest entries.");
}

/** Returns the seated or admitted federation in which each signer is at present. @param {{ attestor?: string }[]} rows */
async function federationsOf(rows) {
  const found = new Map();
  for (const vkey of new Set(rows.flatMap(({ attestor }) => attestor ?? []))) {
    const { federation, standing } = await ask(`api/v1/registry/keys/${publicKeyIn(vkey)}`).catch(() => ({}));
    if (standing === "in-use" && (federation?.on_council || federation?.admitted)) found.set(vkey, federation.id);
  }
  return found;
}

/** An entry that the node does not serve. @param {{ index: number, decision: number | null, reason: string }} row */
const gap = ({ index, decision, reason }) => element("li", {}, `Entry ${index} is ${decision === null ? "withheld: " : ""}`, isolated(reason));

/** One attestation: who, what and when, with its receipt to save. */
function entry(attestation, federation) {
  const { index, attestor, batch_time: time, subjects, predicate_type: kind } = attestation;
  const title = subjects.length === 1 ? (subjects[0].name ?? "A file") : `${subjects.length} files`;
  const files = subjects.map(({ name, sha256 }) =>
    element("li", {}, isolated(name ?? "a file without a name"), " ", element("code", {}, sha256 ?? "without SHA-256")),
  );
  return element(
    "li",
    {},
    element(
      "details",
      {},
      element(
        "summary",
        {},
        element("strong", {}, kind === WITHDRAWAL_TYPE ? "A withdrawal" : isolated(title)),
        hint(federation ? `A key of ${federation} that calls itself ` : "A key that calls itself ", isolated(nameIn(attestor))),
        hint(`Entry ${index} \u00b7 `, localTime(time)),
        hint(code(fingerprint(attestor))),
      ),
      element("ul", {}, ...files),
      element("p", {}, "Key: ", element("code", {}, attestor)),
      element("p", {}, "Kind of statement: ", element("code", {}, kind)),
      saveReceipt(attestation),
    ),
  );
}

function saveReceipt({ leaf_hash: leaf, index, subjects }) {
  const button = element("button", { type: "button" }, "Save the receipt");
  button.addEventListener("click", async () => {
    try {
      const { receipt } = await ask(`api/v1/receipts/${leaf}`);
      const link = receiptLink(receipt, subjects[0]?.name ?? `entry-${index}`);
      button.replaceWith(link);
      link.click();
    } catch (error) {
      button.after(element("p", { role: "alert" }, error.message));
    }
  });
  return button;
}
