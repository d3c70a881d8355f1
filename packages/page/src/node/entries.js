// Attestations as the log has them.

import { fingerprint } from "jurat";
import { WITHDRAWAL_TYPE } from "../../../js/src/withdrawal.js";
import { byId, code, element, fill, hint, isolated, localTime, prose, receiptLink } from "../dom.js";
import { outsideTerm, withdrawal } from "../explain.js";
import { nameIn, signerOf } from "../signer.js";
import { gist, showStatement, statementOf } from "../statement.js";
import { ask } from "./api.js";
import { checkEntries, keyLabel, marks } from "./entry-checks.js";

const SHOWN = 20;
const MAX_SEARCHED = 200;

/** Reads backwards, since the registry's entries may fill the end of the log. @param {number} size */
async function latest(size) {
  const rows = new Map();
  let end = size;
  for (; end > Math.max(0, size - MAX_SEARCHED) && rows.size < SHOWN; end -= SHOWN) {
    const after = end > SHOWN ? `&after=${end - SHOWN - 1}` : "";
    const { attestations, redacted = [] } = await ask(`api/v1/attestations?limit=${SHOWN}${after}`);
    for (const row of [...attestations, ...redacted]) rows.set(row.index, row);
  }
  const newest = [...rows.values()].sort((one, other) => other.index - one.index).slice(0, SHOWN);
  return { rows: newest, isAll: end <= 0 && rows.size <= SHOWN };
}

/** Shows the last entries of a log of this size that are attestations. Those that are there stay, as somebody may read them. */
export async function showEntries(size) {
  const place = byId("latest");
  const say = (text) => place.childElementCount === 0 && place.append(element("li", { className: "none" }, text));
  const { rows, isAll } = await latest(size).catch((error) => {
    say(`The entries can't be shown: ${error.message}`);
    throw error;
  });
  for (const row of rows.filter(({ attestor }) => !attestor)) byId(`entry-${row.index}`)?.replaceChildren(...gap(row).childNodes);
  const added = rows.filter(({ index }) => !byId(`entry-${index}`));
  const withdrawn = added.filter((row) => row.predicate_type === WITHDRAWAL_TYPE).flatMap(({ subjects }) => subjects.map(({ sha256 }) => sha256));
  // A listed statement is checked again only if its check failed, or if a new withdrawal names it.
  const due = rows.filter(({ index, attestor }) => {
    const id = byId(`entry-${index}`)?.dataset.statement;
    return attestor && (!id || withdrawn.includes(id));
  });
  const checked = await checkEntries(due);
  place.querySelector(".none")?.remove();
  place.prepend(...added.map((row) => Object.assign(row.attestor ? element("li") : gap(row), { id: `entry-${row.index}` })));
  for (const [at, row] of due.entries()) {
    const item = byId(`entry-${row.index}`);
    item.dataset.statement = checked[at].id ?? "";
    fill(item, checked[at].verdict, (verdict) => [entry(row, verdict, item.firstElementChild?.open)]);
  }
  while (place.childElementCount > SHOWN) place.lastElementChild.remove();
  const scope = isAll ? "" : `The log has ${size.toLocaleString()} entries of all kinds. Only the latest attestations are shown. `;
  byId("latest-scope").textContent = `${scope}This list is the node's word, and each key chooses its own name.`;
  say("No attestations among the latest entries.");
}

/** An entry that the node does not serve. @param {{ index: number, decision: number | null, reason: string }} row */
const gap = ({ index, decision, reason }) => element("li", {}, `Entry ${index} is ${decision === null ? "withheld: " : ""}`, isolated(reason));

/**
 * One attestation: who, what and when, with its receipt to save.
 * @param {Record<string, any>} attestation
 * @param {import("jurat").Valid | null} verdict
 */
function entry(attestation, verdict, open = false) {
  const { index, attestor, batch_time: time, subjects, predicate_type: kind } = attestation;
  const title = subjects.length === 1 ? (subjects[0].name ?? "A file") : `${subjects.length} files`;
  const files = subjects.map(({ name, sha256 }) =>
    element("li", {}, isolated(name ?? "a file without a name"), " ", element("code", {}, sha256 ?? "without SHA-256")),
  );
  const said = verdict && statementOf(verdict);
  return element(
    "details",
    { open },
    element(
      "summary",
      {},
      ...marks(verdict),
      element("strong", {}, kind === WITHDRAWAL_TYPE ? "A withdrawal" : isolated(title)),
      said?.fields.length > 0 && element("p", {}, "\u201c", prose(gist(said)), "\u201d"),
      hint(`${keyLabel(verdict)} that calls itself `, isolated(nameIn(attestor))),
      hint(`Entry ${index} \u00b7 `, localTime(time), ", on this node's word"),
      hint(code(fingerprint(attestor))),
    ),
    verdict && withdrawal(verdict),
    verdict && outsideTerm(signerOf(verdict)),
    said && showStatement(said, `The key's ${verdict.finding ? "finding" : "words"}`),
    element("ul", {}, ...files),
    element("p", {}, "Key: ", element("code", {}, attestor)),
    !said && element("p", {}, "Kind of statement: ", element("code", {}, kind)),
    saveReceipt(attestation),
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
