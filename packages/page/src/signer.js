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

/** The options that make a verdict say whether this page knows the signer. @returns {import("jurat").Demands} */
export const pins = () => ({
  attestors: settings.attestors.map(({ key }) => key),
  federations: settings.federations,
  strangers: "accept",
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

  // A node can't take back a revocation that the page was built with.
  const reports = [verdict.attestor_key, pin?.standing, federation?.keys.find((one) => one.key === key)];
  const standing =
    reports.find((one) => one?.revoked_by) ?? reports.find((one) => one?.revoked_at) ?? reports.find(Boolean);
  const end = standing?.grace_until ?? standing?.revoked_at;

  // Anyone can resubmit a signature under another name, so a known key goes by the name in its pin.
  const pinnedName = pin?.label ?? (pin?.vkey ? nameIn(pin.vkey) : null);
  const federationName = federation && `${federation.name} (${federation.id})`;
  return {
    name: verdict.pinned ? (pinnedName ?? federationName ?? "a key that this page knows") : "an unknown key",
    federation,
    standing,
    isRevoked: Boolean(standing?.revoked_by || (end && !isSignedBefore(verdict, end))),
    isNamesake: !verdict.pinned && knownNames().includes(nameIn(verdict.attestor)),
  };
}

const knownNames = () => settings.attestors.flatMap(({ label, vkey }) => [label, vkey && nameIn(vkey)]);

/** Whether a statement is proven to be older than a time. @param {Valid} verdict @param {string} time */
export const isSignedBefore = (verdict, time) => Date.parse(verdict.no_later_than ?? "") <= Date.parse(time);

/** @param {{ id: string, name?: string, admitted?: boolean, status?: string }} federation */
export const describeFederation = ({ id, name = id, admitted, status = "active" }) =>
  span(
    isolated(id),
    ", which calls itself \u201c",
    isolated(name),
    `\u201d. The council has ${admitted ? "admitted" : "not admitted"} it.`,
    status !== "active" && ` It is ${status}.`,
  );

/** Says how a key's use ended, if it did. @param {Standing | null | undefined} standing */
export function describeRevocation(standing) {
  if (!standing?.revoked_at) return null;
  const { revoked_at: time, revoked_by: revoker, stolen_since: theft, federation } = standing;
  const who = revoker === "itself" ? "The key's holder" : (federation?.id ?? "Its federation");
  return span(
    revoker ? `${who} revoked the key on ` : "The key was replaced on ",
    localTime(time),
    theft && span(", and claims that it was stolen since ", localTime(theft)),
    ".",
  );
}
