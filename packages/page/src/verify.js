// The page that checks files against their receipts.

import { readAnchor } from "../../js/src/anchor.js";
import { MAX_HISTORY_BYTES } from "../../js/src/history.js";
import { button, byId, element, field, hint, messageOf, paragraph, problem, reveal } from "./dom.js";
import { onChoice, onDrop, Task } from "./files.js";
import { report } from "./report.js";
import { council, extendHistory, hasOwnAnchor, loadAnchor, refreshHistory, settings } from "./trust.js";
import { checkAll } from "./verify/checks.js";
import { beginning, classify, extend } from "./verify/selection.js";
import { describeTrust } from "./verify/trusted.js";

/** @import { Picked } from "./files.js" */
/** @import { Chosen } from "./verify/selection.js" */

const ANCHOR_NAME = /(policy|council\.json)$/i;

const task = new Task(byId("busy"));
const log = logAddress();

/** Choices are applied in their order, however long each takes to read. @type {Promise<Chosen[]>} */
let selection = Promise.resolve([]);

/** A page that was saved to a disk has no log beside it. */
function logAddress() {
  const url = settings.log ? new URL(settings.log, location.href) : null;
  return url?.protocol.startsWith("http") ? url : null;
}

/** @param {Promise<Picked[]>} picked @param {Chosen["kind"]} expected */
function take(picked, expected) {
  const earlier = selection;
  const taken = Promise.all([earlier, picked]).then(async ([chosen, files]) => {
    const added = [];
    for (const file of files) added.push(await classify(file, expected));
    return { refusals: await adoptAnchors(added), chosen: extend(chosen, added) };
  });
  selection = taken.then(
    ({ chosen }) => chosen,
    () => earlier,
  );

  show(async (signal) => {
    const { refusals, chosen } = await taken;
    return [...refusals, ...(await check(chosen, signal))];
  });
}

/** Uses the policies and histories among the files, and says why if it can't. @param {Chosen[]} added */
async function adoptAnchors(added) {
  const refusals = [];
  for (const chosen of added.filter(({ kind }) => kind === "policy" || kind === "history")) {
    const { kind, path, file } = chosen;
    try {
      const bytes = await beginning(file, MAX_HISTORY_BYTES + 1);
      const isBundled = council.anchor && added.length > 1;
      if (kind === "history" && council.anchor?.network) extendHistory(bytes);
      else if (hasOwnAnchor || isBundled) throw new Error("this page already has a policy");
      else council.anchor = readAnchor(bytes);
    } catch (error) {
      chosen.isDisguised = !ANCHOR_NAME.test(path);
      refusals.push(problem(`${path} was not used as a policy: ${messageOf(error)}.`));
    }
  }
  return refusals;
}

/** @param {Chosen[]} chosen @param {AbortSignal} signal @param {string} [node] */
async function check(chosen, signal, node) {
  if (!council.anchor && !hasOwnAnchor) return [paragraph("Now choose the policy.")];

  const { results, skipped } = await checkAll(chosen, task, { signal, node });
  if (results.length === 0) return [report(results, skipped), paragraph("Now choose the files to check.")];
  return [report(results, skipped), ...(log ? [offerLookup(log)] : [])];
}

/** @param {URL} url */
function offerLookup(url) {
  const ask = () =>
    show(async (signal) => {
      task.report(signal, "Asking the log", 0);
      await refreshHistory(url.href, signal);
      return check(await selection, signal, url.href);
    });
  return element(
    "div",
    {},
    Object.assign(button("Ask the log", ask), { id: "ask", className: "primary" }),
    hint(
      `Finds receipts, withdrawals and revoked keys. ${url.host} learns which files you ask about, but doesn't get them.`,
    ),
  );
}

/** @param {(signal: AbortSignal) => Promise<Node[]>} work */
function show(work) {
  const place = byId("verdict");
  const hadFocus = place.contains(document.activeElement);
  place.hidden = true;
  place.replaceChildren();

  /** @param {Node[]} parts */
  const done = (parts) => {
    byId("trusted").replaceChildren(describeTrust());
    reveal(place, ...parts);
    if (hadFocus) place.focus({ preventScroll: true });
  };
  task.run(work, done, (error) => done([problem(error)]));
}

function start() {
  loadAnchor();
  byId("unsupported").hidden = true;
  byId("insecure").hidden = isSecureContext || location.protocol !== "http:";
  byId("form").hidden = false;
  byId("policy-file").hidden = hasOwnAnchor;
  byId("trusted").replaceChildren(describeTrust());

  onChoice(field("document"), (files) => take(files, "document"));
  onChoice(field("folder"), (files) => take(files, "document"));
  onChoice(field("receipt"), (files) => take(files, "receipt"));
  onChoice(field("policy"), (files) => take(files, "policy"));
  onDrop(document.documentElement, (files) => take(files, "document"));
}

start();
