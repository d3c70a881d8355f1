// Telling the reader whom the page trusts.

import { fingerprint } from "jurat";
import { code, definitions, element, hint, isolated, localTime, paragraph, span } from "../dom.js";
import { named } from "../explain.js";
import { describeFederation, describeRevocation, nameIn } from "../signer.js";
import { count } from "../text.js";
import { council, settings } from "../trust.js";

/** @import { Anchor } from "jurat" */
/** @import { Pin, Settings } from "../trust.js" */

const NO_SIGNERS = "None. The page shows each signer's fingerprint for you to compare.";
const ADMITTED = "The attestors of every federation that has a seat on the council, or that the council has admitted.";
const NO_POLICY = "None yet. Get a policy or council.json from the council, not from whoever sent the file.";

export function describeTrust() {
  const { anchor, flaw } = council;
  const signers = [...settings.attestors.map(describePin), ...settings.federations.map(describeKeys)];
  if (settings.admitted) signers.push(paragraph(ADMITTED));
  return definitions([
    ["Known signers", signers.length > 0 ? element("div", { className: "signers" }, ...signers) : NO_SIGNERS],
    ["Record", anchor ? describeCouncil(anchor) : (flaw ?? NO_POLICY)],
    ["Network", anchor?.network && code(anchor.network)],
    ["Page made", settings.made && localTime(settings.made)],
  ]);
}

/** @param {Pin} pin */
const describePin = ({ key, vkey, label, standing }) =>
  paragraph(
    named(label ?? nameIn(vkey ?? "A key")),
    element("br"),
    code(fingerprint(key)),
    " ",
    describeRevocation(standing),
  );

/** @param {Settings["federations"][number]} federation */
function describeKeys(federation) {
  const revoked = federation.keys.filter((key) => key.revoked_by).length;
  const time = federation.as_of ?? settings.made;
  return paragraph(
    describeFederation(federation),
    ` This page has its ${count(federation.keys.length, "key")}${revoked > 0 ? ` (${revoked} revoked)` : ""} as of `,
    time ? localTime(time) : "its making",
    ", and learns of later changes only from the log.",
  );
}

/** @param {Anchor} anchor */
const describeCouncil = ({ fewest, witnesses, epoch }) =>
  span(
    `One that at least ${fewest} of these have confirmed: `,
    ...witnesses.flatMap((name, at) => [at > 0 && ", ", isolated(name)]),
    epoch !== null &&
      hint(
        `These are the members of epoch ${epoch}. If enough of them have left since, their old keys could deceive this page.`,
      ),
  );
