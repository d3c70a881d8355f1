// The part of both pages that takes files and shows their verdicts.

import { readAnchor } from "../../../js/src/anchor.js";
import { MAX_HISTORY_BYTES } from "../../../js/src/history.js";
import { byId, element, hint, messageOf, paragraph, problem } from "../dom.js";
import { card, named, notice } from "../explain.js";
import { Task } from "../files.js";
import { unchecked } from "../headline.js";
import { logFailure, report } from "../report.js";
import { council, extendHistory, hasOwnAnchor, refreshHistory, settings } from "../trust.js";
import { checkAll } from "./checks.js";
import { loadLinked } from "./link.js";
import { beginning, classify, extend } from "./selection.js";
import { describeTrust } from "./trusted.js";

/** @import { Child } from "../dom.js" */
/** @import { Picked } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Chosen } from "./selection.js" */

const ANCHOR_NAME = /(policy|council\.json)$/i;

export class Checker {
  /**
   * @param {HTMLElement} place
   * @param {(results: Result[], askAgain: () => void) => Child} [offer] Makes a form to show below the log's answer.
   */
  constructor(place, offer) {
    this.place = place;
    this.offer = offer;
    this.task = new Task(byId("busy"));
    this.log = logAddress();
    /** Choices are applied in their order, however long each takes to read. @type {Promise<Chosen[]>} */
    this.selection = Promise.resolve([]);
    byId("trusted").replaceChildren(describeTrust());
  }

  /** Checks files from the reader's device. @param {Promise<Picked[]>} picked @param {Chosen["kind"]} expected */
  take(picked, expected, { asksLog = false } = {}) {
    const earlier = this.selection;
    const taken = Promise.all([earlier, picked]).then(async ([chosen, files]) => {
      const added = [];
      for (const file of files) added.push(await classify(file, expected));
      return { refusals: await adoptAnchors(added), chosen: extend(chosen, added) };
    });
    this.selection = taken.then(
      ({ chosen }) => chosen,
      () => earlier,
    );

    this.show(async (signal) => {
      const { refusals, chosen } = await taken;
      return [...refusals, ...(await this.check(chosen, signal, asksLog))];
    });
  }

  /** Checks the file that a link names. It is public, so the log is asked at once. @param {URLSearchParams} link */
  follow(link) {
    this.show(async (signal) => {
      const { chosen, remark } = await loadLinked(link, this.task, signal);
      this.task.report(signal, "Checking", 0);
      this.selection = Promise.resolve(chosen);
      return [...(await this.check(chosen, signal, true)), remark && notice(remark)];
    });
  }

  ask() {
    this.show(async (signal) => this.check(await this.selection, signal, true));
  }

  /** @param {Chosen[]} chosen @param {AbortSignal} signal @param {boolean} asksLog @returns {Promise<Child[]>} */
  async check(chosen, signal, asksLog) {
    if (!council.anchor && !hasOwnAnchor) return [notice("Now choose the policy.")];

    const node = asksLog ? this.log?.href : undefined;
    if (node) {
      this.task.report(signal, "Asking the log", 0);
      await refreshHistory(node, signal);
    }
    const { results, skipped } = await checkAll(chosen, this.task, { signal, node });
    if (results.length === 0) return [report(results, skipped), notice("Now choose the files to check.")];
    if (!node) return [element("div", { className: "unasked" }, report(results, skipped, this.unasked(results)))];

    const failed = results.map(({ ruling }) => ruling?.list).find((list) => list?.checked === false);
    const retry = failed && reservation(paragraph(logFailure(failed.reason)), this.askButton("Ask again"));
    return [report(results, skipped, retry), this.offer?.(results, () => this.ask())];
  }

  /** @param {Result[]} results */
  unasked(results) {
    const news = results.some(({ ruling }) => ruling?.decisive) ? "a withdrawal or a correction" : "a receipt";
    const words = paragraph(named("The log wasn't asked."), ` It may have ${news}.`);
    if (!this.log) return reservation(words, hint("This page has no log to ask. Any node's page has."));

    const privacy = hint(`${this.log.host} learns what you ask about, but gets no file.`);
    return reservation(words, this.askButton("Ask the log"), privacy);
  }

  /** @param {string} text */
  askButton(text) {
    return element("button", { type: "button", id: "ask", className: "primary", onclick: () => this.ask() }, text);
  }

  /** @param {(signal: AbortSignal) => Promise<Child[]>} work */
  show(work) {
    const { place } = this;
    const hadFocus = place.contains(document.activeElement);
    document.body.classList.add("checking");
    place.hidden = true;
    place.replaceChildren();

    /** @param {Child[]} parts */
    const done = (parts) => {
      byId("trusted").replaceChildren(describeTrust());
      place.replaceChildren(element("div", {}, ...parts));
      place.hidden = false;
      if (place.offsetParent) scrollTo(0, 0);
      if (hadFocus) place.focus({ preventScroll: true });
    };
    this.task.run(work, done, (error) => done([card(unchecked("Nothing was checked"), paragraph(messageOf(error)))]));
  }
}

/** @param {Child[]} children */
const reservation = (...children) => element("div", { className: "reservation" }, ...children);

/** A page that was saved to a disk has no log beside it. */
function logAddress() {
  const url = settings.log ? new URL(settings.log, location.href) : null;
  return url?.protocol.startsWith("http") ? url : null;
}

/** Uses the policies and histories among the files, and says why if it can't. @param {Chosen[]} added */
async function adoptAnchors(added) {
  const refusals = [];
  for (const chosen of added.filter(({ kind }) => kind === "policy" || kind === "history")) {
    const { kind, path, file } = chosen;
    try {
      const bytes = await beginning(file, MAX_HISTORY_BYTES + 1);
      const isBundled = council.anchor && added.length > 1;
      if (kind === "history" && council.anchor?.network) extendHistory(bytes);
      else if (hasOwnAnchor || isBundled) throw new Error("this page already has a policy");
      else council.anchor = readAnchor(bytes);
    } catch (error) {
      chosen.isDisguised = !ANCHOR_NAME.test(path);
      refusals.push(problem(`${path} was not used as a policy: ${messageOf(error)}.`));
    }
  }
  return refusals;
}
