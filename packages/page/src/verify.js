// The page that checks the file in a link, or the files that its reader chooses.

import { byId, field } from "./dom.js";
import { onChoice, onDrop, onPaste } from "./files.js";
import { chooseLanguage, languageLinks, say, translatePage } from "./language.js";
import { hasOwnAnchor, loadAnchor } from "./trust.js";
import { Checker } from "./verify/checker.js";

/** @import { Picked } from "./files.js" */
/** @import { Chosen } from "./verify/selection.js" */

function translate() {
  translatePage();
  document.title = say("page.title").textContent ?? "";
  byId("languages").replaceChildren(...languageLinks(switchLanguage));
}

/** Loading the page again would lose the reader's files. @param {URL} address */
function switchLanguage(address) {
  history.replaceState(null, "", address);
  chooseLanguage(address.searchParams.get("lang"));
  translate();
  checker.repeat();
}

/** @param {Chosen["kind"]} kind @returns {(files: Promise<Picked[]>) => void} */
const take = (kind) => (files) => {
  // A reload must not put the linked file's verdict in place of that on the reader's own.
  const address = new URL(location.href);
  if (kind === "document" && address.searchParams.has("file")) {
    for (const name of ["file", "receipt"]) address.searchParams.delete(name);
    history.replaceState(null, "", address);
    translate();
  }
  checker.take(files, kind);
};

byId("blocked").remove();
byId("unsupported").remove();
translate();
byId("content").hidden = false;
loadAnchor();
byId("insecure").hidden = isSecureContext || location.protocol !== "http:";
byId("policy-file").hidden = hasOwnAnchor;

const checker = new Checker(byId("verdict"));
for (const id of ["document", "folder"]) onChoice(field(id), take("document"));
onChoice(field("receipt"), take("receipt"));
onChoice(field("policy"), take("policy"));
onDrop(document.documentElement, take("document"));
onPaste(take("document"));

const link = new URLSearchParams(location.search);
if (link.get("file")) checker.follow(link);
