// Federations by name. Anyone can register any name, so only a seated or admitted one gets its own, and never without its id.

import { element, isolated, span } from "../dom.js";
import { brief } from "../statement.js";
import { optional } from "./cache.js";
import { address } from "./links.js";
import { standingOfFederation } from "./verification.js";

/** @typedef {{ id: string, name?: string, admitted?: boolean }} Named */

/** Returns the name that a federation goes by, unless that only repeats its id. @param {Named} federation */
function shownName({ id, name, admitted }) {
  const isId = name === id || `fed:${name}` === id;
  return admitted && name?.trim() && !isId ? brief(name) : undefined;
}

/** Names a federation where only plain text fits. @param {Named} federation */
export function nameAndId(federation) {
  const name = shownName(federation);
  return name ? `${name} (${federation.id})` : federation.id;
}

/** An id that wraps at its hyphen reads as another id. @param {Named} federation */
export function federationLabel(federation) {
  const name = shownName(federation);
  const id = element("bdi", { className: "unbroken" }, federation.id);
  return name ? span(isolated(name), " ", element("span", { className: "id" }, "(", id, ")")) : id;
}

/** Links to a federation whose record the caller has, with or without a proof. @param {Named} federation */
export const voucherLink = (federation) =>
  element("a", { href: address("federation", federation.id), className: "federation" }, federationLabel(federation));

/** Returns a federation's proven record, or else only its id, so that a node can't rename it. @param {string} id @returns {Named} */
export const provenRecord = (id) => optional(() => standingOfFederation(id)) || { id };

/** @param {string} id */
export const federationLink = (id) => voucherLink(provenRecord(id));
