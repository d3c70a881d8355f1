// The offer to search for the signed photo behind a copy, and what the search found. The verdict stays as it is.

import { details, element, explanationOf, hint, paragraph, sentences, technical } from "../dom.js";
import { notice } from "../explain.js";
import { Task } from "../files.js";
import { signed } from "../headline.js";
import { listOf, say } from "../language.js";
import { isSilence } from "../notes.js";
import { ROW_BYTES } from "../photo/rows.js";
import { logAddresses } from "../settings.js";
import { Finder } from "./finder.js";
import { frameChooser } from "./frame.js";
import { askForFile, matchesOf, showMatch } from "./match.js";

/** @import { Child } from "../dom.js" */
/** @import { Result } from "../headline.js" */
/** @import { Key } from "../language.js" */
/** @import { Area } from "../photo/area.js" */
/** @import { Picture } from "../picture.js" */
/** @import { Findings, List } from "./finder.js" */
/** @import { Context } from "./match.js" */

/**
 * Returns the search for a picture, unless a known key has signed this very file.
 * @param {Result} result
 * @param {AbortSignal} signal It ends the search when the reader checks other files.
 */
export function offerSearch({ picture, ruling }, signal) {
  const isSigned = ruling?.claims.some(({ verdict }) => signed(verdict)?.pinned && verdict.plain);
  return picture && !isSigned && logAddresses.length > 0 ? new Panel(picture, signal) : null;
}

/** @param {Key} text @param {() => void} onclick */
const action = (text, onclick, className = "") => element("button", { type: "button", className, onclick }, say(text));

export class Panel {
  /** @param {Picture} picture @param {AbortSignal} signal */
  constructor(picture, signal) {
    const busy = element("div", { className: "busy", hidden: true });
    this.task = new Task(busy);
    this.stopButton = action("button.stop", () => this.stop());
    busy.append(this.stopButton);
    signal.addEventListener("abort", () => this.task.cancel());

    this.finder = new Finder(picture, this.task);
    /** @type {Area | undefined} */
    this.frame = undefined;
    /** @type {Findings | undefined} */
    this.findings = undefined;
    /** @type {HTMLElement | undefined} */
    this.chooser = undefined;

    /** The part inside the verdict's card. */
    this.offer = element(
      "div",
      { className: "offer" },
      element("h3", {}, say("similar.title")),
      paragraph(say("similar.offer")),
      action("button.search", () => this.search(undefined), "primary"),
      hint(say("similar.privacy", { hosts: listOf([...new Set(logAddresses.map(({ host }) => host))]) })),
    );
    this.results = element("div", { tabIndex: -1 });
    /** The part below it. */
    this.section = element("section", { className: "resemblance", hidden: true }, busy, this.results);
    // The verdict's region would read out each step. The focus leads to the results instead.
    this.section.setAttribute("aria-live", "off");
  }

  /** @param {Area | undefined} frame */
  search(frame) {
    this.frame = frame;
    this.findings = undefined;
    this.results.replaceChildren();
    this.section.hidden = false;
    if (this.chooser) this.chooser.hidden = true;

    this.task.run(
      async (signal) => {
        for await (const findings of this.finder.search(frame, signal)) {
          if (signal.aborted) return;
          this.findings = findings;
          this.results.replaceChildren(element("div", {}, ...this.describe(findings, false)));
        }
      },
      () => this.finish(this.findings ? this.describe(this.findings, true) : []),
      (error) => this.finish([summary("similar.failed", explanationOf(error))]),
    );
    this.stopButton.focus({ preventScroll: true });
    this.section.scrollIntoView();
  }

  stop() {
    this.task.cancel();
    const again = action("button.searchAgain", () => this.search(this.frame));
    this.finish([summary("similar.stopped", again), ...(this.findings ? this.describe(this.findings, false) : [])]);
  }

  /** @param {Child[]} parts */
  finish(parts) {
    const isWaiting = [this.stopButton, document.body].some((one) => one === document.activeElement);
    this.results.replaceChildren(element("div", {}, ...parts));

    const { decoded } = this.finder;
    if (decoded) {
      this.chooser ??= this.section.appendChild(frameChooser(decoded.preview, (frame) => this.search(frame)));
      this.chooser.hidden = false;
    }
    if (isWaiting) this.results.focus({ preventScroll: true });
  }

  /** @param {Findings} findings @param {boolean} isFinal @returns {Child[]} */
  describe({ lists, candidates, unproven, leftOut }, isFinal) {
    const { decoded, copy } = this.finder;
    if (!decoded) return [];
    /** @type {Context} */
    const context = {
      preview: decoded.preview,
      sha256: copy.sha256,
      supply: async (file, files) => {
        const isSigned = await this.finder.supply(file, files);
        if (isSigned) this.search(this.frame);
        return isSigned;
      },
    };

    const all = matchesOf(candidates);
    const open = all.filter(({ confirmed, isRefuted }) => confirmed || !isRefuted);
    const matches = open.filter(({ confirmed, isClose }) => confirmed || isClose);
    const guesses = open.filter((match) => !matches.includes(match));
    const cards = matches.map((match) => showMatch(match, context));
    if (!isFinal) return cards;

    const failed = lists.filter(({ rows }) => !rows);
    const behind = lists.filter(({ rows, isWhole }) => rows && !isWhole);
    const warnings = [
      ...failed.map(describeFailure),
      ...behind.map(({ url }) => notice(say("similar.behind", { host: url.host }))),
      unproven > 0 && notice(say("similar.unproven", { count: unproven })),
      leftOut > 0 && notice(say("similar.leftOut", { count: leftOut })),
      failed.length + behind.length + unproven > 0 && action("button.searchAgain", () => this.search(this.frame)),
    ];
    if (failed.length === lists.length) return [summary("similar.failed", ...warnings)];

    const refuted = all.length - open.length;
    const scope = sentences(
      ...lists.map(({ url, rows }) => rows && say("similar.list", { host: url.host, count: rows.length / ROW_BYTES })),
      refuted > 0 && say("similar.refuted", { count: refuted }),
    );
    return [
      matches.length === 0
        ? summary("similar.none", paragraph(say("similar.none.advice")), ...warnings)
        : element("div", { className: "summary" }, foundTitle(matches.length), ...warnings),
      ...cards,
      // Unrelated photos come this near, so these get neither a signer nor a caption.
      guesses.length > 0 &&
        details(
          say("similar.guesses", { count: guesses.length }),
          hint(say("similar.guesses.advice")),
          ...guesses.map((guess) => askForFile(guess, context)),
        ),
      hint(scope),
    ];
  }
}

/** @param {Key} title @param {Child[]} children */
const summary = (title, ...children) =>
  element("div", { className: "summary boxed" }, element("h3", {}, say(title)), ...children);

/** @param {number} count */
const foundTitle = (count) => element("h3", {}, say(count === 1 ? "similar.one" : "similar.several", { count }));

/** @param {List} list */
const describeFailure = ({ url: { host }, reason = "" }) =>
  element(
    "div",
    { className: "notice" },
    say(isSilence(reason) ? "similar.silent" : "similar.noList", { host }),
    technical(paragraph(reason)),
  );
