// A node's page. Its front checks files; attesting and exploring the log are separate views.

import { byId, field } from "./dom.js";
import { Explorer } from "./explorer.js";
import { onChoice, onDrop, onPaste } from "./files.js";
import { translatePage } from "./language.js";
import { choose, dropVerdicts, showAttesting } from "./node/attesting.js";
import { editorsTools } from "./node/editor.js";
import { introduce } from "./node/front.js";
import { listTopics, showTopics } from "./node/topics.js";
import { currentView, FRONT, showView } from "./node/views.js";
import { loadAnchor } from "./trust.js";
import { Checker } from "./verify/checker.js";

const REFRESH_MS = 3000;

/** One round at a time, so that a slow node gets no more requests than a fast one. */
async function keepFresh() {
  for (;;) {
    const view = currentView();
    if (!document.hidden) {
      await Promise.all([explorer.refresh(), view === "topics" && listTopics()]).catch((error) => console.error(error));
    }
    if (view !== currentView()) continue;
    await new Promise((wake) => {
      window.onhashchange = wake;
      document.onvisibilitychange = wake;
      setTimeout(wake, REFRESH_MS);
    });
  }
}

/** @param {Promise<import("./files.js").Picked[]>} files */
function check(files) {
  checker.take(files, "document", { asksLog: true });
  if (currentView() !== FRONT) location.hash = FRONT;
}

translatePage();
byId("unsupported").remove();
byId("insecure").hidden = isSecureContext;
loadAnchor();
introduce();
// What the editor publishes in one view outdates the verdicts in the other.
showAttesting(() => checker.clear());
showTopics();
showView();
addEventListener("hashchange", showView);

const explorer = new Explorer(check);
const checker = new Checker(byId("found"), (askAgain, signal) => editorsTools(askAgain, dropVerdicts, signal));
for (const id of ["file", "folder"]) onChoice(field(id), check);
onDrop(document.documentElement, async (files) => {
  if (currentView() === "attest") return choose(files);
  // The explorer searches for one file. Folders and receipts need the checker.
  const picked = currentView() === FRONT ? [] : await files.catch(() => []);
  if (picked.length === 1 && !picked[0].path.endsWith(".jurat")) return explorer.searchFile(picked[0]);
  check(files);
});
onPaste((files) => currentView() === FRONT && check(files));

keepFresh();
