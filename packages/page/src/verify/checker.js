// The part of both pages that takes files and shows their verdicts.

import { readAnchor } from "../../../js/src/anchor.js";
import { MAX_HISTORY_BYTES } from "../../../js/src/history.js";
import { byId, element, explanationOf, hint, paragraph, sentences } from "../dom.js";
import { card, notice, stressed } from "../explain.js";
import { Task } from "../files.js";
import { isUnknownPicture, unchecked } from "../headline.js";
import { listOf, ReaderError, say } from "../language.js";
import { reservationNote } from "../notes.js";
import { readEach } from "../reading.js";
import { logFailure, report } from "../report.js";
import { logAddresses, logHosts } from "../settings.js";
import { offerSearch } from "../similar/panel.js";
import { council, extendHistory, hasOwnAnchor, joinAnchor } from "../trust.js";
import { checkAll } from "./checks.js";
import { reportWithoutFile } from "./gone.js";
import { loadLinked } from "./link.js";
import { beginning, classify, extend } from "./selection.js";
import { Sources } from "./sources.js";
import { describeTrust } from "./trusted.js";

/** @import { Child } from "../dom.js" */
/** @import { Picked } from "../files.js" */
/** @import { Result } from "../headline.js" */
/** @import { Chosen } from "./selection.js" */
/** @typedef {{ forFile: (result: Result) => Child, forAll: (results: Result[]) => Child | Promise<Child> }} Tools */

const ANCHOR_NAME = /(policy|council\.json)$/i;

export class Checker {
  /**
   * @param {HTMLElement} place
   * @param {(askAgain: (remarks: Child[]) => void, signal: AbortSignal) => Promise<Tools>} [offer] Makes the forms to show with the log's answer.
   */
  constructor(place, offer) {
    this.place = place;
    this.offer = offer;
    this.task = new Task(byId("busy"));
    /** Whether the site's content security policy has stopped a request to the log. */
    this.isBlocked = false;
    /** Says why the log gave no answer. The browser may report a blocked request only after the verdict is shown. */
    this.cause = paragraph();
    document.addEventListener("securitypolicyviolation", ({ blockedURI }) => {
      this.isBlocked ||= logAddresses.some(({ origin }) => `${blockedURI}/`.startsWith(`${origin}/`));
      if (this.isBlocked) this.cause.replaceChildren(say("log.blocked"));
    });
    /** Choices are applied in their order, however long each takes to read. @type {Promise<Chosen[]>} */
    this.selection = Promise.resolve([]);
    /** The link that the selection is from, until the reader adds to it. @type {URLSearchParams | undefined} */
    this.link = undefined;
    /** Shows the present state again. */
    this.repeat = () => byId("trusted").replaceChildren(describeTrust());
    this.repeat();
  }

  /** Checks files from the reader's device. @param {Promise<Picked[]>} picked @param {Chosen["kind"]} expected */
  take(picked, expected, { asksLog = false } = {}) {
    this.link = undefined;
    const earlier = this.selection;
    const taken = Promise.all([earlier, picked]).then(async ([chosen, files]) => {
      const added = await readEach(files, (file) => classify(file, expected));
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
    this.link = link;
    this.show(async (signal) => {
      const { chosen, remark, absence, meant } = await loadLinked(link, this.task, signal);
      if (absence) {
        const news = await this.newsOf(meant, sentences(absence.said, say("link.onlyReceipt")), signal);
        if (!news) throw absence;
        return [news];
      }

      this.selection = Promise.resolve(chosen);
      const verdict = await this.check(chosen, signal, true);
      const news = await this.newsOf(meant, say("link.otherFile"), signal);
      // The outcome that scripts read is that of the loaded file.
      news?.removeAttribute("data-outcome");
      return [...verdict, news, remark && notice(remark)];
    });
  }

  /** Returns the bad news about a file that only a receipt names. @param {Chosen[] | null} meant @param {Node} absence @param {AbortSignal} signal */
  async newsOf(meant, absence, signal) {
    if (!meant || !council.anchor) return null;
    const { results } = await checkAll(meant, this.task, { signal, sources: sourcesFor(signal), asksLog: true });
    return results.length > 0 ? reportWithoutFile(results[0], absence) : null;
  }

  /** Removes the verdicts. */
  clear() {
    this.task.cancel();
    document.body.classList.remove("checking");
    this.place.hidden = true;
    this.place.replaceChildren();
  }

  /** @param {Child[]} remarks They stand above the answer. */
  ask(remarks = []) {
    if (this.link) return this.follow(this.link);
    const notices = remarks.map((remark) => (typeof remark === "string" ? notice(remark) : remark));
    this.show(async (signal) => [...notices, ...(await this.check(await this.selection, signal, true))]);
  }

  /** @param {Chosen[]} chosen @param {AbortSignal} signal @param {boolean} asksLog @returns {Promise<Child[]>} */
  async check(chosen, signal, asksLog) {
    if (!council.anchor && !hasOwnAnchor) return [notice(say("form.nextPolicy"))];

    const sources = sourcesFor(signal);
    const checked = await checkAll(chosen, this.task, { signal, sources, asksLog });
    const { results, skipped, isAsked } = checked;
    for (const result of results) result.offerSearch = () => offerSearch(result, signal);
    if (results.length === 0) return [report(results, skipped), notice(say("form.nextFiles"))];
    if (!isAsked) return [element("div", { className: "unasked" }, report(results, skipped, this.unasked(checked)))];

    const failed = results.map(({ ruling }) => ruling?.list).find((list) => list?.checked === false);
    this.cause = paragraph(this.isBlocked ? say("log.blocked") : logFailure(failed?.outage));
    const retry = failed && reservationNote(this.cause, this.askButton(say("button.askAgain")));
    const tools = await this.offer?.((remarks) => this.ask(remarks), signal);
    for (const result of results) result.offerTools = () => tools?.forFile(result);
    return [report(results, skipped, retry), await tools?.forAll(results)];
  }

  /** @param {Awaited<ReturnType<typeof checkAll>>} checked */
  unasked({ results, packs, arePacked }) {
    // No answer of the log repairs a pack.
    if (arePacked && packs.length === 0) return null;
    if (!arePacked && results.length === 1 && isUnknownPicture(results[0])) {
      const privacy = hint(say("log.privacyOfPicture", { hosts: listOf(logHosts) }));
      const ask = this.askButton(say("button.ask"), "");
      return element("div", { className: "reservation second" }, paragraph(say("log.mayKnowPicture")), ask, privacy);
    }

    const hasReceipt = results.some(({ ruling }) => ruling?.decisive);
    const unasked = sentences(stressed("log.unasked"), say(hasReceipt ? "log.mayHaveNews" : "log.mayHaveReceipt"));
    const scopes = packs.flatMap((pack) => pack.describe(!arePacked || packs.length > 1));
    const words =
      packs.length > 0 ? element("div", {}, ...scopes, !arePacked && paragraph(unasked)) : paragraph(unasked);
    if (logAddresses.length === 0) return reservationNote(words, hint(say("log.none")));

    const [{ host }, ...spares] = logAddresses;
    const privacy = hint(say(spares.length > 0 ? "log.privacyOfSeveral" : "log.privacy", { host }));
    return reservationNote(words, this.askButton(say("button.ask")), privacy);
  }

  /** @param {Node} text */
  askButton(text, className = "primary") {
    return element("button", { type: "button", id: "ask", className, onclick: () => this.ask() }, text);
  }

  /** @param {(signal: AbortSignal) => Promise<Child[]>} work */
  show(work) {
    this.repeat = () => this.show(work);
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
      if (hadFocus || this.task.isStopped) place.focus({ preventScroll: true });
    };
    /** @param {unknown} error */
    const failed = (error) => {
      const retry = element("button", { type: "button", onclick: this.repeat }, say("button.askAgain"));
      done([card(unchecked("page.failed"), explanationOf(error), this.task.isStopped && retry)]);
    };
    this.task.run(work, done, failed);
  }
}

/** @param {AbortSignal} signal */
const sourcesFor = (signal) => (logAddresses.length > 0 ? new Sources(logAddresses, signal) : undefined);

/** Uses the policies and histories among the files, and says why if it can't. @param {Chosen[]} added */
async function adoptAnchors(added) {
  const refusals = [];
  // A forger could send a policy along with the receipt, to name witnesses of their own.
  const mayJoin = !hasOwnAnchor && (!council.anchor || added.length === 1);
  for (const chosen of added.filter(({ kind }) => kind === "policy" || kind === "history")) {
    const { kind, path, file } = chosen;
    try {
      const bytes = await beginning(file, MAX_HISTORY_BYTES + 1);
      const isBundled = council.anchor && added.length > 1;
      if (kind === "history" && council.anchor?.network) extendHistory(bytes);
      else if (mayJoin && joinAnchor(bytes)) continue;
      else if (hasOwnAnchor || isBundled) throw new ReaderError("policy.present");
      else Object.assign(council, { anchor: readAnchor(bytes), provenSize: 0n });
    } catch (error) {
      chosen.isDisguised = !ANCHOR_NAME.test(path);
      refusals.push(
        element("div", { className: "notice" }, say("policy.unused", { file: path }), explanationOf(error)),
      );
    }
  }
  return refusals;
}
