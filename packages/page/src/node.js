// A node's page. Its front checks files; attesting and browsing the log are separate views.

import { byId, field } from "./dom.js";
import { onChoice, onDrop, onPaste } from "./files.js";
import { translatePage } from "./language.js";
import { choose, showAttesting } from "./node/attesting.js";
import { editorsTools } from "./node/editor.js";
import { showEntries } from "./node/entries.js";
import { introduce } from "./node/front.js";
import { showRegistry } from "./node/registry.js";
import { showStatus } from "./node/status.js";
import { listTopics, showTopics } from "./node/topics.js";
import { currentView, FRONT, showView } from "./node/views.js";
import { loadAnchor } from "./trust.js";
import { Checker } from "./verify/checker.js";

const REFRESH_MS = 5000;

/** The log's size when each view was filled, so that only a log that has grown is read again. @type {Map<string, number>} */
const shownSizes = new Map();

/** Reads the status, which has the alarms, and what the open view shows. @param {string} view */
async function refresh(view) {
  const [status] = await Promise.all([showStatus(), view === "topics" && listTopics()]);
  if (!status || status.log_size === shownSizes.get(view)) return;
  if (view === "entries") await showEntries(status.log_size);
  if (view === "registry") await showRegistry();
  shownSizes.set(view, status.log_size);
}

/** One round at a time, so that a slow node gets no more requests than a fast one. */
async function keepFresh() {
  for (;;) {
    const view = currentView();
    if (!document.hidden) await refresh(view).catch((error) => console.error(error));
    if (view !== currentView()) continue;
    await new Promise((wake) => {
      window.onhashchange = wake;
      setTimeout(wake, REFRESH_MS);
    });
  }
}

translatePage();
byId("unsupported").remove();
byId("insecure").hidden = isSecureContext;
loadAnchor();
introduce();
showAttesting();
showTopics();
showView();
addEventListener("hashchange", showView);

const checker = new Checker(byId("found"), editorsTools);
for (const id of ["file", "folder"]) onChoice(field(id), (files) => checker.take(files, "document", { asksLog: true }));
onDrop(document.documentElement, (files) => {
  if (currentView() === "attest") return choose(files);
  // Only the front says that dropping a file asks the node.
  checker.take(files, "document", { asksLog: currentView() === FRONT });
  location.hash = FRONT;
});
onPaste((files) => currentView() === FRONT && checker.take(files, "document", { asksLog: true }));

keepFresh();
