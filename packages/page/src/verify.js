// The page that checks the file in a link, or the files that its reader chooses.

import { byId, field } from "./dom.js";
import { onChoice, onDrop, onPaste } from "./files.js";
import { languageLinks, say, translatePage } from "./language.js";
import { hasOwnAnchor, loadAnchor } from "./trust.js";
import { Checker } from "./verify/checker.js";

byId("blocked").remove();
byId("unsupported").remove();
translatePage();
document.title = say("page.title").textContent ?? "";
byId("languages").append(...languageLinks());
byId("content").hidden = false;
loadAnchor();
byId("insecure").hidden = isSecureContext || location.protocol !== "http:";
byId("policy-file").hidden = hasOwnAnchor;

const checker = new Checker(byId("verdict"));
onChoice(field("document"), (files) => checker.take(files, "document"));
onChoice(field("folder"), (files) => checker.take(files, "document"));
onChoice(field("receipt"), (files) => checker.take(files, "receipt"));
onChoice(field("policy"), (files) => checker.take(files, "policy"));
onDrop(document.documentElement, (files) => checker.take(files, "document"));
onPaste((files) => checker.take(files, "document"));

const link = new URLSearchParams(location.search);
if (link.get("file")) checker.follow(link);
