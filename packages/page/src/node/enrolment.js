// The file with which a key asks to join a federation. Its layout is in docs/formats.md.

import { hexToBytes } from "@noble/hashes/utils.js";
import { concat, prefixed, toBase64 } from "../../../js/src/bytes.js";
import { readStanding } from "../../../js/src/identity.js";
import { Command } from "../command.js";
import { byId, element, field, messageOf, paragraph, problem, saveLink } from "../dom.js";
import { notice } from "../explain.js";
import { publicKeyIn } from "../signer.js";
import { printable } from "../text.js";
import { council } from "../trust.js";
import { ask, Declined } from "./api.js";

/** @import { Key, Standing } from "jurat" */

const DOMAIN = "jurat/v1/registry/enrolment";

/** A follower keeps no registry, and says so with one of these. */
const NOT_SERVED = [403, 404, 501];

/**
 * Returns the node's word on a key, if it keeps any. Throws if it fails: an admin must not be taken for a stranger.
 * @param {Key} key
 * @param {AbortSignal} [signal]
 */
export const standingOf = ({ vkey }, signal) =>
  ask(`api/v1/registry/keys/${publicKeyIn(vkey)}`, signal).then(readStanding, (error) => {
    if (error instanceof Declined && NOT_SERVED.includes(error.status)) return undefined;
    throw error;
  });

/** Says why readers won't take a key's words for an organisation's, if they won't. @param {Standing} [standing] */
export function enrolmentNotice(standing) {
  if (!standing) return null;
  const { federation, role } = standing;
  const effect = "Readers won't take its words for your organisation's, and it can't correct a colleague's caption.";
  if (standing.revoked_at)
    return notice("Your key was retired or revoked. Make a new one, and have your admin enrol it.");
  if (!federation) return notice(`Your key is not enrolled. ${effect} You can ask to enrol in step 1 of Attest.`);
  if (role !== "attestor") return notice(`Your key is not an attestor's, but has the role "${role}". ${effect}`);
  return federation.status === "active" ? null : notice(`Your key's federation is ${federation.status}. ${effect}`);
}

/** A follower that has only a policy doesn't know its network, and so offers nothing. @param {Key} [key] */
export function offerEnrolment(key) {
  const network = council.anchor?.network;
  const message = byId("enrol-message");
  message.replaceChildren();
  byId("enrolment").hidden = !key || !network;
  byId("enrolment").ontoggle = suggestFederations;
  byId("enrol-form").onsubmit = async (event) => {
    event.preventDefault();
    if (key && network)
      message.replaceChildren(await save(key, network, field("federation").value.trim()).catch(problem));
  };
}

/** Anyone can register a federation, so only those with a seat are suggested. */
async function suggestFederations() {
  /** @type {{ federations: { id: string, name: string, on_council: boolean }[] }} */
  const { federations } = await ask("api/v1/federations?limit=500").catch(() => ({ federations: [] }));
  const seated = federations.filter(({ on_council }) => on_council);
  byId("federations").replaceChildren(
    ...seated.map(({ id, name }) => element("option", { value: id, label: printable(name) })),
  );
}

/** @param {Key} key @param {string} network @param {string} federation */
async function save(key, network, federation) {
  await ask(`api/v1/federations/${encodeURIComponent(federation)}`).catch((error) => {
    throw new Error(`No request was saved: ${messageOf(error)}.`);
  });

  const signed = concat(
    prefixed(DOMAIN),
    hexToBytes(network),
    prefixed(federation),
    prefixed(key.name),
    hexToBytes(publicKeyIn(key.vkey)),
  );
  const request = { network, federation, attestor: key.vkey, signature: toBase64(key.sign(signed)) };
  const name = `${key.name.replace(/[^\p{L}\p{N}]+/gu, "_")}.enrol`;
  saveLink(`${JSON.stringify(request, null, 2)}\n`, name).click();

  return element(
    "div",
    {},
    paragraph(
      `Send ${name} to your admin, and tell them your fingerprint in person. The file holds no secret. They run:`,
    ),
    new Command("jurat federation add-attestors")
      .operand(name, "FILE")
      .option("--as", federation, "FEDERATION")
      .flag("--key KEY")
      .show(),
    paragraph("Attest only after that: earlier statements don't count as your organisation's."),
  );
}
