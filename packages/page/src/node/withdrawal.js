// Withdrawing your own statements about the files that you looked up.

import { fingerprint, withdraw, withdrawAll } from "jurat";
import { photoIn } from "../../../js/src/photo.js";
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
  const photos = new Set(
    own.flatMap(({ sha256, signed, verdict }) =>
      sha256 && signed && verdict.plain && photoIn(signed.attestation) ? sha256 : [],
    ),
  );

  const reason = element("input", { type: "text", required: true, dir: "auto" });
  const submit = element("button", {}, "Withdraw for good");
  const message = element("div");
  const form = element("form", {}, element("label", {}, "Reason, which becomes public", reason), submit, message);

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    const text = reason.value;
    try {
      // This also reaches the key's earlier statements about a photo's other sizes.
      for (const sha256 of photos) await withdrawAll({ sha256 }, text, key, ".", anchor());
      for (const { receipt } of own) await withdraw(receipt, text, key, ".", anchor());
      done();
    } catch (error) {
      message.replaceChildren(problem(error));
      submit.disabled = false;
    }
  });
  return details(`Withdraw your ${count(own.length, "statement")}`, form);
}
