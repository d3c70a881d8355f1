// What a page knows about the key behind a verdict.

import { fingerprint } from "jurat";
import { hex } from "../../js/src/bytes.js";
import { parseVkey } from "../../js/src/vkey.js";
import { localTime, sentences } from "./dom.js";
import { say } from "./language.js";
import { revocationOf } from "./revocation.js";
import { settings } from "./settings.js";

/** @import { Standing, Valid } from "jurat" */
/** @import { Key } from "./language.js" */
/** @typedef {{ id: string, name?: string, on_council?: boolean, admitted?: boolean, status?: string }} Voucher */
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
  arePinsProven: true,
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
  const index = verdict.index ?? 0;
  const { enrolled_index: from, retired_index: to } = verdict.attestor_key ?? {};
  const isLate = index >= (to ?? Infinity);
  const isOutside = index < (from ?? 0) || (isLate && !verdict.pinned);
  return {
    /** The name for a headline, if the key is pinned. */
    name: pinnedName ?? (voucher ? federationName(voucher) : say("key.known")),
    /** The name that a federation's key gives itself, if the signature covers it. */
    keyName: verdict.pinned && !pinnedName && verdict.name_signed ? nameIn(verdict.attestor) : null,
    federation,
    /** The key's federation, if the statement is from before its enrolment or after its retirement. */
    outside: isOutside ? voucher : null,
    isLate,
    standing: verdict.attestor_key,
    isNamesake: !verdict.pinned && knownNames().includes(nameIn(verdict.attestor)),
  };
}

const knownNames = () => settings.attestors.flatMap(({ label, vkey }) => [label, vkey && nameIn(vkey)]);

/** @param {string} id */
const withoutPrefix = (id) => id.replace(/^fed:/, "");

/** A federation's name for readers. Anyone can register any name, so a stranger's federation goes by its id. @param {Voucher} federation */
export function federationName(federation) {
  const isPinned = settings.federations.some(({ id }) => id === federation.id);
  return isPinned || federation.admitted ? registeredName(federation) : federation.id;
}

/** Two federations may choose the same name, so the id is added unless the page's maker pinned it. @param {Voucher} federation */
function registeredName({ id, name = id }) {
  const pinned = settings.federations.find((federation) => federation.id === id);
  const shown = withoutPrefix(pinned?.name ?? name);
  const unique = withoutPrefix(id);
  return pinned || shown.toLowerCase() === unique.toLowerCase() ? shown : `${shown} (${unique})`;
}

/** @type {Record<string, Key | undefined>} */
const STATUSES = {
  suspended: "organisation.suspended",
  quarantined: "organisation.quarantined",
  dissolved: "organisation.dissolved",
};

/** Says how a federation has ended, if it has. @param {Voucher} federation */
export function describeEnd({ status = "active" }) {
  const end = STATUSES[status];
  return end && say(end);
}

/** @param {Voucher} federation */
export function describeFederation(federation) {
  const { on_council: isSeated, admitted } = federation;
  const outsider = admitted ? "organisation.admitted" : "organisation.registered";
  return sentences(
    say(isSeated ? "organisation.keeper" : outsider, { name: registeredName(federation) }),
    describeEnd(federation),
  );
}

/** A theft of unknown date is logged as one in the first second of 1970. @param {Standing} standing */
export const dateOfTheft = ({ stolen_since: time }) => (Date.parse(time ?? "") >= 1000 ? time : null);

/** Says how a key's use ended, if it did. @param {Standing | null | undefined} standing */
export function describeRevocation(standing) {
  if (!standing?.revoked_at) return null;
  const { revoked_at: end, revoked_by: revoker, stolen_since: theft, federation } = standing;
  if (!revoker) return say("key.replaced", { time: localTime(end) });

  const name = federation ? federationName(federation) : null;
  const { time, wasRotated } = revocationOf(standing) ?? {};
  const [dated, undated] = wordsOfRevocation(standing);
  return sentences(
    Date.parse(time ?? "") !== Date.parse(end) &&
      say(wasRotated ? "key.replaced" : "key.ended", { time: localTime(end) }),
    time ? say(dated, { name, time: localTime(time) }) : say(undated, { name }),
    theft && (dateOfTheft(standing) ? say("key.stolenSince", { time: localTime(theft) }) : say("key.stolen")),
  );
}

/** Returns the sentence with a date, and that without. @param {Standing} standing @returns {[Key, Key]} */
function wordsOfRevocation({ revoked_by: revoker, stolen_since: theft, federation }) {
  if (revoker === "itself") return ["key.revokedByHolder", "key.revokedByHolder.undated"];
  if (!federation) return ["key.revoked", "key.revoked.undated"];
  return theft ? ["key.revokedBy", "key.revokedBy.undated"] : ["key.retiredBy", "key.retiredBy.undated"];
}
