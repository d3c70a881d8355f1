// Withdrawing your own statements about the files that you looked up.

import { fingerprint, withdraw } from "jurat";
import { details, element, problem } from "../dom.js";
import { signed } from "../headline.js";
import { count } from "../text.js";
import { anchor } from "../trust.js";
import { ownKey } from "./key.js";

/**
 * Returns a form if the reader's key has statements among the results.
 * @param {import("../headline.js").Result[]} results
 * @param {() => void} done
 */
export function offerWithdrawal(results, done) {
  const key = ownKey();
  if (!key) return null;
  const own = results
    .flatMap(({ ruling }) => ruling?.claims ?? [])
    .filter(({ verdict }) => signed(verdict)?.fingerprint === fingerprint(key.vkey) && verdict.failed !== "withdrawn");
  if (own.length === 0) return null;

  const reason = element("input", { type: "text", required: true, dir: "auto" });
  const submit = element("button", {}, "Withdraw for good");
  const message = element("div");
  const form = element("form", {}, element("label", {}, "Reason, which becomes public", reason), submit, message);

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    const text = reason.value;
    try {
      for (const { receipt } of own) await withdraw(receipt, text, key, ".", anchor());
      done();
    } catch (error) {
      message.replaceChildren(problem(error));
      submit.disabled = false;
    }
  });
  return details(`Withdraw your ${count(own.length, "statement")}`, form);
}
