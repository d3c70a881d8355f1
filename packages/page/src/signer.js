// What a page knows about the key behind a verdict.

import { fingerprint } from "jurat";
import { hex } from "../../js/src/bytes.js";
import { parseVkey } from "../../js/src/vkey.js";
import { isolated, localTime, span } from "./dom.js";
import { settings } from "./trust.js";

/** @import { Standing, Valid } from "jurat" */
/** @typedef {ReturnType<typeof signerOf>} Signer */

/** @param {string} vkey */
export const nameIn = (vkey) => vkey.split("+")[0];

/** @param {string} vkey */
export const publicKeyIn = (vkey) => hex(parseVkey(vkey)?.key ?? []);

/** Strangers can log any number of statements about a file. All are counted, but each shown one costs requests. */
const SHOWN_STATEMENTS = 10;

/** The options that tell the package whom this page trusts. Only the log knows who is admitted. @param {boolean} asksLog */
export const pins = (asksLog) => ({
  admitted: asksLog && settings.admitted,
  attestors: settings.attestors.map(({ key }) => key),
  standings: settings.attestors.flatMap(({ standing }) => standing ?? []),
  federations: settings.federations,
  limit: SHOWN_STATEMENTS,
});

/** Whether this page knows the key with this fingerprint. @param {string | null} wanted */
export const isKnown = (wanted) =>
  [...settings.attestors, ...settings.federations.flatMap(({ keys }) => keys)].some(
    ({ key }) => fingerprint(key) === wanted,
  );

/** @param {Valid} verdict */
export function signerOf(verdict) {
  const key = publicKeyIn(verdict.attestor);
  const pin = settings.attestors.find((pin) => pin.key === key);
  const federation = settings.federations.find(({ keys }) => keys.some((one) => one.key === key));

  // Anyone can resubmit a signature under another name, so a known key goes by the name in its pin.
  const pinnedName = pin?.label ?? (pin?.vkey ? nameIn(pin.vkey) : null);
  const voucher = federation ?? verdict.attestor_key?.federation;
  const federationName = voucher && (voucher.name === voucher.id ? voucher.id : `${voucher.name} (${voucher.id})`);
  const index = verdict.index ?? 0;
  const { enrolled_index: from, retired_index: to } = verdict.attestor_key ?? {};
  const isOutside = !verdict.pinned && (index < (from ?? 0) || index >= (to ?? Infinity));
  return {
    name: verdict.pinned ? (pinnedName ?? federationName ?? "a key that this page knows") : "an unknown key",
    /** The name that a federation's key gives itself, if the signature covers it. */
    keyName: verdict.pinned && !pinnedName && verdict.name_signed ? nameIn(verdict.attestor) : null,
    federation,
    /** The key's federation, if the statement is from before its enrolment or after its retirement. */
    outside: isOutside ? voucher : null,
    standing: verdict.attestor_key,
    isNamesake: !verdict.pinned && knownNames().includes(nameIn(verdict.attestor)),
  };
}

const knownNames = () => settings.attestors.flatMap(({ label, vkey }) => [label, vkey && nameIn(vkey)]);

/** @param {{ id: string, name?: string, on_council?: boolean, admitted?: boolean, status?: string }} federation */
export const describeFederation = ({ id, name = id, on_council: isSeated, admitted, status = "active" }) =>
  span(
    isolated(id),
    name !== id && span(", which calls itself \u201c", isolated(name), "\u201d,"),
    isSeated
      ? " has a seat on the council."
      : ` is registered. The council has ${admitted ? "admitted" : "not admitted"} it.`,
    status !== "active" && ` It is ${status}.`,
  );

/** A theft of unknown date is logged as one in the first second of 1970. @param {Standing} standing */
export const dateOfTheft = ({ stolen_since: time }) => (Date.parse(time ?? "") >= 1000 ? time : null);

/** Says how a key's use ended, if it did. @param {Standing | null | undefined} standing */
export function describeRevocation(standing) {
  if (!standing?.revoked_at) return null;
  const { revoked_at: time, revoked_by: revoker, stolen_since: theft, federation } = standing;
  const who = revoker === "itself" ? "The key's holder" : (federation?.id ?? "Its federation");
  return span(
    revoker
      ? `${who} ${theft || revoker === "itself" ? "revoked" : "retired"} the key on `
      : "The key was replaced on ",
    localTime(time),
    theft && span(", and claims that it was stolen", dateOfTheft(standing) && span(" since ", localTime(theft))),
    ".",
  );
}
