// Who attested a file. Files are hashed here, and each of the node's answers is checked here.

import { inquire } from "../../../js/src/inquiry.js";
import { byId, element, field, problem, reveal } from "../dom.js";
import { onChoice, onDrop, Task, withoutClutter } from "../files.js";
import { NOT_LOOKED_UP, UNREADABLE } from "../headline.js";
import { isNamedAsManifest, privacyOf } from "../privacy.js";
import { report } from "../report.js";
import { pins } from "../signer.js";
import { lookupAt, refreshHistory } from "../trust.js";
import { offerWithdrawal } from "./withdrawal.js";

/** @import { Picked } from "../files.js" */

const task = new Task(byId("busy"));

export function showSearch() {
  onChoice(field("file"), search);
  onChoice(field("folder"), search);
  onDrop(document.documentElement, search);
}

/** @param {Promise<Picked[]>} picked */
function search(picked) {
  const place = byId("found");
  place.replaceChildren();
  task.run(
    async (signal) => lookUp(await picked, signal),
    (shown) => reveal(place, shown),
    (error) => reveal(place, problem(error)),
  );
}

/** @param {Picked[]} picked @param {AbortSignal} signal */
async function lookUp(picked, signal) {
  const { wanted, skipped } = withoutClutter(picked);
  const files = await task.hash(wanted, signal);
  const isPrivate = await privacyOf(picked.filter(isNamedAsManifest));
  await refreshHistory(".", signal);

  const lookup = lookupAt(".", signal);
  const results = [];
  for (const { path, sha256 } of files) {
    await task.step(signal, "Looking up", results.length, files.length);
    if (isPrivate({ path, sha256 })) {
      results.push({ path, instead: NOT_LOOKED_UP });
      continue;
    }
    const ruling = sha256 && (await inquire({ sha256, claims: [] }, lookup, { ...pins(), name: path }));
    results.push(ruling ? { path, ruling } : { path, instead: UNREADABLE });
  }
  const withdrawal = offerWithdrawal(results, () => search(Promise.resolve(picked)));
  return element("div", {}, report(results, skipped), withdrawal);
}
