// Changes of the council: the requests in the log, and those that its verified history shows to have taken effect.

import { equal, hex } from "../../../js/src/bytes.js";
import { details, element, hint, isolated, localTime, paragraph } from "../dom.js";
import { optional } from "./cache.js";
import { listAddress } from "./filters.js";
import { epochs, link, memberName, proposalLink } from "./links.js";
import { dotted, joined, verifiedPanel, words } from "./parts.js";
import { dateOfEntry, epochsUpTo } from "./verification.js";

/** @import { Member } from "../../../js/src/genesis.js" */
/** @import { Reader } from "../../../js/src/reader.js" */
/** @import { Epoch } from "../../../js/src/step.js" */
/** @import { Child } from "../dom.js" */
/** @import { Description } from "./sentences.js" */

const SHOWN_EPOCHS = 5;

/** Returns a newcomer's name. @param {Reader} reader */
function readNewcomer(reader) {
  const name = reader.text();
  // Four keys, two addresses and four signatures follow the name.
  reader.bytes(4 * 32);
  reader.text();
  reader.text();
  reader.bytes(4 * 64);
  return name;
}

/** @param {string[]} names */
const listed = (...names) => joined(names.map(isolated));

/** A change takes effect only if it is the first allowed one of its epoch, so it reads as a request. @param {Reader} reader @returns {Description} */
export function describeChange(reader) {
  const epoch = reader.u64();
  const member = () => memberName(reader.number(2));
  const newcomer = () => readNewcomer(reader);
  /** @param {Child} request */
  const asked = (request) => words`The council was asked to ${request}`;

  function replace() {
    const [old, fresh] = [member(), newcomer()];
    return asked(
      old === fresh ? words`give ${listed(old)} new keys` : words`replace ${listed(old)} with ${listed(fresh)}`,
    );
  }
  function rejoin() {
    const name = listed(member());
    if (epochs()[Number(epoch)]?.members.length === 1) return words`${name} recorded that it restored its solo log`;
    // The name, four keys and a nonce come before the flag.
    reader.text();
    reader.bytes(5 * 32);
    const cause = reader.number(1) ? "a disaster, in which too few members kept their data" : "a loss of data";
    return asked(words`let ${name} rejoin after ${cause}`);
  }
  function invite() {
    reader.u64();
    return asked(words`add ${listed(newcomer(), newcomer(), newcomer())}`);
  }
  /** @type {Record<number, () => Child>} */
  const requests = {
    1: () => asked(words`add ${listed(newcomer())}`),
    2: () => asked(words`remove ${listed(member())}`),
    3: replace,
    4: rejoin,
    5: invite,
  };
  return { kind: "Council", sentence: requests[reader.number(1)](), facts: [["Epoch", String(epoch)]] };
}

/** @param {Member[]} members */
const namesOf = (members) => listed(...members.map(({ name }) => name));

/** Compares by the voting key, which every kind of change replaces. @param {Epoch} epoch @param {Epoch} other */
const onlyIn = (epoch, other) =>
  epoch.members.filter(({ keys }) => !other.members.some((one) => equal(one.keys[1], keys[1])));

/** @param {Epoch} epoch @param {Epoch} [previous] */
function describeEpoch(epoch, previous) {
  if (!previous) return words`${namesOf(epoch.members)} founded the log`;
  const [gone, added] = [onlyIn(previous, epoch), onlyIn(epoch, previous)];
  if (gone.length === 0) return words`${namesOf(added)} joined`;
  if (added.length === 0) return words`${namesOf(gone)} left`;
  if (gone[0].id === added[0].id) return words`${namesOf(added)} rejoined with a new voting key`;
  if (gone[0].name === added[0].name) return words`${namesOf(added)} got new keys`;
  return words`${namesOf(added)} replaced ${namesOf(gone)}`;
}

/** Says who allowed the change that began an epoch. @param {Epoch} epoch */
function describeApproval({ signers = [], proposal }) {
  if (proposal) return words`approved by ${proposalLink(hex(proposal))}`;
  return signers.length > 0 && words`signed by ${namesOf(signers)}`;
}

/** Lists epochs, the newest first. @param {Epoch[]} all */
function showEpochs(all) {
  const items = all.map((epoch, at) => {
    const last = Number(epoch.size) - 1;
    const { time, isLoose } = (at > 0 && optional(() => dateOfEntry(last))) || {};
    const start = at > 0 && link(listAddress({ type: "governance", start: last }), `After entry ${last}`);
    const facts = dotted(
      start,
      time && words`by ${localTime(time)}${isLoose && ", maybe much earlier"}`,
      describeApproval(epoch),
    );
    return element("li", {}, paragraph(describeEpoch(epoch, all[at - 1])), facts.hasChildNodes() && hint(facts));
  });
  /** @param {HTMLElement[]} part */
  const timeline = (part) => element("ol", { className: "timeline" }, ...part.reverse());
  return [
    timeline(items.slice(-SHOWN_EPOCHS)),
    items.length > SHOWN_EPOCHS && details("Earlier changes", timeline(items.slice(0, -SHOWN_EPOCHS))),
    details(
      "Technical details",
      hint(`Each change begins an epoch. The council was founded in epoch 0, and is in epoch ${all.length - 1}.`),
    ),
  ];
}

/** @param {import("./types.js").Status} status */
export const councilHistory = ({ epoch }) =>
  epochs().length > 0 && verifiedPanel("History of the council", () => showEpochs(epochsUpTo(epoch)));
