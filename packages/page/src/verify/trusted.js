// Telling the reader whom the page trusts.

import { fingerprint } from "jurat";
import { code, definitions, element, hint, localTime, paragraph, sentences, technical } from "../dom.js";
import { named } from "../explain.js";
import { say } from "../language.js";
import { keepers } from "../notes.js";
import { logAddresses, settings } from "../settings.js";
import { describeFederation, describeRevocation, nameIn } from "../signer.js";
import { council } from "../trust.js";

/** @import { Pin, Settings } from "../settings.js" */

export function describeTrust() {
  const { anchor, flaw } = council;
  const signers = [...settings.attestors.map(describePin), ...settings.federations.map(describeKeys)];
  if (settings.admitted) signers.push(paragraph(say("trust.admitted")));
  if (signers.length === 0) signers.push(paragraph(say("trust.noSigners")));

  const facts = definitions([
    ["Network", anchor?.network && code(anchor.network)],
    ["Epoch", anchor?.network && String(anchor.epoch)],
    ["Federations", settings.federations.map(({ id }) => id).join(", ")],
    ["Policy", flaw],
  ]);
  return element(
    "div",
    {},
    definitions([
      [say("trust.signers"), element("div", { className: "signers" }, ...signers)],
      [say("trust.log"), anchor ? describeKeepers() : say(flaw ? "policy.unreliable" : "trust.noPolicy")],
      [
        say("trust.servers"),
        logAddresses.length > 0 &&
          element("div", {}, ...logAddresses.map(({ host }) => element("div", {}, code(host)))),
      ],
      [say("trust.made"), settings.made && localTime(settings.made)],
    ]),
    facts.hasChildNodes() && technical(facts),
  );
}

const describeKeepers = () =>
  element("div", {}, keepers(), council.anchor?.network && hint(say("trust.formerKeepers")));

/** @param {Pin} pin */
function describePin({ key, vkey, label, standing }) {
  const name = label ?? (vkey && nameIn(vkey));
  return paragraph(
    name && named(name),
    name && element("br"),
    code(fingerprint(key)),
    " ",
    describeRevocation(standing),
  );
}

/** @param {Settings["federations"][number]} federation */
function describeKeys(federation) {
  const revoked = federation.keys.filter((key) => key.revoked_by).length;
  const time = federation.as_of ?? settings.made;
  return paragraph(
    sentences(
      describeFederation(federation),
      say("trust.keys", { count: federation.keys.length, revoked }),
      time && say("organisation.keysAsOf", { time: localTime(time) }),
      say("trust.laterKeys"),
    ),
  );
}
