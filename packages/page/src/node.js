// A node's page: how its council does, who attested a file, and what is in the log.

import { showAttesting } from "./node/attesting.js";
import { showEntries } from "./node/entries.js";
import { showRegistry } from "./node/registry.js";
import { showSearch } from "./node/search.js";
import { showStatus } from "./node/status.js";
import { listTopics, showTopics } from "./node/topics.js";
import { byId } from "./dom.js";
import { loadAnchor } from "./trust.js";

/** How often what changes is asked for again, while somebody looks. */
const REFRESH = 5000;

byId("unsupported").hidden = true;
byId("insecure").hidden = isSecureContext;
loadAnchor();
showSearch();
showAttesting();
showTopics();

/** What the page showed last, so that only a log that has grown is read again. */
let shownSize = -1;

async function refresh() {
  const [status] = await Promise.all([showStatus(), listTopics()]);
  if (status && status.log_size !== shownSize) {
    await Promise.all([showEntries(status.log_size), showRegistry()]);
    shownSize = status.log_size;
  }
}

/** One round at a time, so that a slow node gets no more requests than a fast one. */
async function keepFresh() {
  if (!document.hidden) await refresh().catch((error) => console.error(error));
  setTimeout(keepFresh, REFRESH);
}

keepFresh();
