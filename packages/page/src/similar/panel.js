// The offer to search for the signed photo behind a copy, and what the search found. The verdict stays as it is.

import { details, element, explanationOf, hint, paragraph, sentences, technical } from "../dom.js";
import { notice, stressed } from "../explain.js";
import { Task } from "../files.js";
import { signed } from "../headline.js";
import { listOf, say } from "../language.js";
import { ROW_BYTES } from "../photo/rows.js";
import { logAddresses, logHosts, settings } from "../settings.js";
import { Finder } from "./finder.js";
import { frameChooser } from "./frame.js";
import { askForFile, showLine, showMatch } from "./match.js";
import { isBadNews, shareFile, sortOut } from "./matches.js";
import { closerOf } from "./ranking.js";

/** @import { Child } from "../dom.js" */
/** @import { Result } from "../headline.js" */
/** @import { Key } from "../language.js" */
/** @import { Area } from "../photo/area.js" */
/** @import { Picture } from "../picture.js" */
/** @import { Found, List } from "./finder.js" */
/** @import { Context } from "./match.js" */
/** @import { Match } from "./matches.js" */

/** Only a node's pages trust all admitted signers. Their origin holds signing keys, so they fetch no pictures. */
const isOfNode = settings.admitted === true;

/**
 * Returns the search for a picture, unless a known key has signed this very file.
 * @param {Result} result
 * @param {AbortSignal} signal It ends the search when the reader checks other files.
 */
export function offerSearch({ picture, ruling }, signal) {
  const isSigned = ruling?.claims.some(({ verdict }) => signed(verdict)?.pinned && verdict.plain);
  return picture && !isSigned && logAddresses.length > 0 ? new Panel(picture, Boolean(ruling?.isAsked), signal) : null;
}

/** @param {Key} text @param {() => void} onclick */
const action = (text, onclick, className = "") => element("button", { type: "button", className, onclick }, say(text));

export class Panel {
  /** @param {Picture} picture @param {boolean} isAsked Whether the log was asked about its file. @param {AbortSignal} signal */
  constructor(picture, isAsked, signal) {
    this.isAsked = isAsked;
    const busy = element("div", { className: "busy", hidden: true });
    this.task = new Task(busy, { canStop: false });
    this.stopButton = action("button.stop", () => this.stop());
    busy.append(this.stopButton);
    signal.addEventListener("abort", () => this.task.cancel());

    this.finder = new Finder(picture, this.task);
    /** @type {Area | undefined} */
    this.frame = undefined;
    /** @type {Found | undefined} */
    this.found = undefined;
    /** @type {HTMLElement | undefined} */
    this.chooser = undefined;

    /** A card that only asks where the picture is from. The search's result replaces it. @type {HTMLElement | undefined} */
    this.question = undefined;
    /** The part inside the verdict's card. */
    this.offer = element(
      "div",
      { className: "offer" },
      paragraph(say(isOfNode ? "similar.noCrops" : "similar.offer")),
      action("button.search", () => this.search(undefined), "primary"),
      hint(say("similar.privacy", { hosts: listOf(logHosts) })),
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
    this.found = undefined;
    this.results.replaceChildren();
    this.section.hidden = false;
    this.offer.hidden = true;
    if (this.question) this.section.before(details(say("similar.exact"), this.question));
    this.question = undefined;
    if (this.chooser) this.chooser.hidden = true;

    this.task.run(
      async (signal) => {
        for await (const found of this.finder.search(frame, signal)) {
          if (signal.aborted) return;
          this.found = found;
          this.results.replaceChildren(element("div", {}, ...this.describe(found, false)));
        }
      },
      () => this.finish(this.found ? this.describe(this.found, true) : []),
      (error) => this.finish([summary("similar.failed", explanationOf(error), this.retryButton())]),
    );
    this.stopButton.focus({ preventScroll: true });
    this.section.scrollIntoView();
  }

  retryButton() {
    return action("button.searchAgain", () => this.search(this.frame));
  }

  stop() {
    this.task.cancel();
    this.finish([
      summary("similar.stopped", this.retryButton()),
      ...(this.found ? this.describe(this.found, false) : []),
    ]);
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

  showFrame() {
    this.chooser?.setAttribute("open", "");
    this.chooser?.querySelector("summary")?.focus();
    this.chooser?.scrollIntoView();
  }

  /** @param {Found} found @param {boolean} isFinal @returns {Child[]} */
  describe(found, isFinal) {
    const { decoded, copy } = this.finder;
    if (!decoded) return [];
    const { matches, possible, lead, guesses, refuted } = sortOut(found.candidates);
    const photos = matches.filter(({ kind }) => kind === "photos");
    /** @type {Context} */
    const context = {
      preview: decoded.preview,
      sha256: copy.sha256,
      earliest: photos.length > 1 ? Math.min(...photos.map(({ index }) => index)) : undefined,
      supply: async (file, files) => {
        const isSigned = await this.finder.supply(file, files);
        if (isSigned) this.search(this.frame);
        return isSigned;
      },
    };

    const [photo] = photos;
    const finding = matches.find(({ kind }) => kind === "findings");
    const best = matches.filter((match) => match === photo || match === finding);
    const others = matches.filter((match) => !best.includes(match));
    const cards = [
      ...best.map((match, at) => showMatch(match, context, at === 0)),
      group("others", others, context, element("h3", {}, say("similar.others"))),
      group(
        "possible",
        possible,
        context,
        element("h3", {}, say("similar.possible")),
        hint(say("similar.possible.advice")),
      ),
    ];
    if (!isFinal) return cards;

    const warnings = this.warnings(found);
    if (found.lists.every(({ photos }) => !photos)) return [summary("similar.failed", ...warnings)];

    // On a phone, these are several screens further down.
    const alarms = [...others, ...possible].filter(isBadNews).length;
    const closer = photo && finding && !shareFile(photo, finding) && closerOf(photo, finding);
    const overview = element(
      "div",
      { className: "summary" },
      foundTitle(matches.length, Boolean(closer)),
      closer && notice(sentences(say("closer.both"), stressed(closer))),
      alarms > 0 && notice(say("similar.badNews", { count: alarms })),
      ...(matches.length > 0 ? warnings : []),
    );
    return [
      matches.length > 0 && overview,
      ...cards,
      lead &&
        summary(
          "similar.lead",
          paragraph(say("similar.possible.advice")),
          askForFile(lead, context),
          !this.isAsked && hint(say("similar.unasked")),
          ...warnings,
        ),
      matches.length === 0 && !lead && this.miss(possible.length > 0, warnings),
      // Unrelated photos come this near, so these get neither a signer nor a caption.
      guesses.length > 0 &&
        details(
          say("similar.guesses", { count: guesses.length }),
          hint(say("similar.guesses.advice")),
          ...guesses.map((guess) => askForFile(guess, context)),
        ),
      details(
        say("similar.scope"),
        hint(
          sentences(...found.lists.flatMap(describeScope), refuted > 0 && say("similar.refuted", { count: refuted })),
        ),
      ),
    ];
  }

  /** @param {boolean} hasPossible @param {Child[]} warnings */
  miss(hasPossible, warnings) {
    return summary(
      hasPossible ? "similar.noneConfirmed" : "similar.none",
      paragraph(say("similar.none.advice")),
      isOfNode && notice(say("similar.noCrops")),
      paragraph(say("similar.crop")),
      action("button.crop", () => this.showFrame(), "primary"),
      !this.isAsked && hint(say("similar.unasked")),
      ...warnings,
    );
  }

  /** Says what the search has left out. @param {Found} found @returns {Child[]} */
  warnings({ lists, unproven, leftOut }) {
    const failed = lists.filter(({ photos }) => !photos);
    const behind = lists.filter(({ photos, isWhole }) => photos && !isWhole);
    const lacksFindings = failed.length < lists.length && lists.every(({ findings }) => !findings);
    const surplus = leftOut.photos + leftOut.findings;
    return [
      ...failed.map(describeFailure),
      ...behind.map(({ url }) => notice(say("similar.behind", { host: url.host }))),
      lacksFindings && notice(say("similar.noFindings")),
      unproven > 0 && notice(say("similar.unproven", { count: unproven })),
      surplus > 0 && notice(say("similar.leftOut", { count: surplus })),
      failed.length + behind.length + unproven > 0 && this.retryButton(),
    ];
  }
}

/** A box with a line for each match. @param {string} name @param {Match[]} matches @param {Context} context @param {Child[]} head */
const group = (name, matches, context, ...head) =>
  matches.length > 0 &&
  element(
    "section",
    { className: `boxed group ${name}` },
    ...head,
    ...matches.map((match) => showLine(match, context)),
  );

/** @param {List} list */
const describeScope = ({ url: { host }, photos, findings }) => [
  photos && say("similar.list", { host, count: photos.length / ROW_BYTES }),
  findings && say("similar.findings", { count: findings.length / ROW_BYTES }),
];

/** @param {Key} title @param {Child[]} children */
const summary = (title, ...children) =>
  element("div", { className: "summary boxed" }, element("h3", {}, say(title)), ...children);

/** The order alone must not say whether a copy is the fake or its source. @param {number} count @param {boolean} hasBoth */
function foundTitle(count, hasBoth) {
  const several = hasBoth ? "similar.unranked" : "similar.several";
  return element("h3", {}, say(count === 1 ? "similar.one" : several, { count }));
}

/** @param {List} list */
const describeFailure = ({ url: { host }, reason = "", outage }) =>
  element(
    "div",
    { className: "notice" },
    say(outage ? "similar.silent" : "similar.noList", { host }),
    technical(paragraph(reason)),
  );
