// Files and folders that a reader chooses or drops, and their digests.

import { digest } from "jurat";
import { takingTurns } from "../../js/src/turns.js";
import { button, element } from "./dom.js";
import { ReaderError, say } from "./language.js";
import { readEach, readStart } from "./reading.js";

/**
 * @typedef {object} Picked
 * @property {string} path It begins with the chosen folder, if there is one.
 * @property {File} file
 * @property {Uint8Array} [bytes] Its whole content, if that was kept.
 * @property {string} [host] Where the file came from, if a link named it.
 */
/** @typedef {(files: Promise<Picked[]>) => void} Receiver */

/** As many as a manifest can list. */
const MAX_FILES = 500_000;
export const MIB = 1024 * 1024;

/** @param {string} path */
export const baseName = (path) => path.slice(path.lastIndexOf("/") + 1);

/** Whether a file is hidden inside a folder, or was put there by a file manager. @param {Picked} picked */
export const isHidden = ({ path }) => /\/(\.|Thumbs\.db$|desktop\.ini$|System Volume Information\/)/.test(path);

/** The folders in which Windows and NAS systems keep deleted files and thumbnails. */
const BINS = /\/(\$RECYCLE\.BIN|\$Recycle\.Bin|RECYCLER|#recycle|@Recycle|Network Trash Folder|@eaDir|@__thumb)\//;

/** Sets aside hidden and deleted files, thumbnails, and receipts that come with other files. @param {Picked[]} picked */
export function withoutClutter(picked) {
  /** @param {Picked} one */
  const isClutter = (one) => isHidden(one) || BINS.test(one.path) || (picked.length > 1 && one.path.endsWith(".jurat"));
  return { wanted: picked.filter((one) => !isClutter(one)), skipped: picked.filter(isClutter).map(({ path }) => path) };
}

/** @param {File} file @returns {Picked} */
const pick = (file) => ({ path: file.webkitRelativePath || file.name, file });

/** @param {Picked[]} files */
function sorted(files) {
  const { compare } = new Intl.Collator(undefined, { numeric: true });
  return files.sort((one, other) => compare(one.path, other.path));
}

/**
 * Passes on the files that are chosen in a field.
 * @param {HTMLInputElement} field
 * @param {Receiver} receive
 */
export function onChoice(field, receive) {
  const pass = () => field.files?.length && receive(Promise.resolve(sorted(Array.from(field.files, pick))));

  // Chromium reports no change when the same file is chosen again, even if its content has changed.
  field.addEventListener("click", () => {
    field.value = "";
  });
  field.addEventListener("change", pass);
  // After a reload or "back", browsers refill the field without an event.
  addEventListener("pageshow", (event) => event.persisted || pass());
}

/**
 * Passes on the files and folders that are dropped on an element. Elements around it don't get them.
 * @param {HTMLElement} place
 * @param {Receiver} receive
 */
export function onDrop(place, receive) {
  /** @param {DragEvent} event */
  const claim = (event) => {
    event.preventDefault();
    event.stopPropagation();
    place.classList.toggle("dropping", event.type === "dragover");
  };

  place.addEventListener("dragover", claim);
  place.addEventListener("dragleave", claim);
  place.addEventListener("drop", (event) => {
    claim(event);
    if (event.dataTransfer?.files.length) receive(dropped(event.dataTransfer));
  });
}

/** Passes on the files that are pasted anywhere on the page, such as a screenshot. @param {Receiver} receive */
export function onPaste(receive) {
  document.addEventListener("paste", (event) => {
    const files = Array.from(event.clipboardData?.files ?? [], pick);
    // Text from an office program comes with a picture of itself.
    const isTyping = event.target instanceof Element && event.target.matches("textarea, input:not([type=file])");
    if (files.length === 0 || isTyping) return;
    event.preventDefault();
    receive(Promise.resolve(sorted(files)));
  });
}

/** @param {DataTransfer} transfer */
async function dropped(transfer) {
  // The browser empties the list of items as soon as the event's handler returns.
  const items = Array.from(transfer.items, (item) => ({ entry: item.webkitGetAsEntry(), file: item.getAsFile() }));

  /** @type {Picked[]} */
  const files = [];
  for (const { entry, file } of items) {
    if (entry?.isDirectory) await walk(entry, files);
    else if (file) files.push(pick(file));
  }
  if (files.length === 0) throw new ReaderError("folder.empty");
  return sorted(files);
}

/** Chromium refuses this to a page on a disk. @param {FileSystemEntry} entry @param {Picked[]} files */
async function walk(entry, files) {
  if (files.length >= MAX_FILES) throw new ReaderError("folder.tooLarge", { limit: MAX_FILES });
  const path = entry.fullPath.slice(1);
  /** @template T @param {(done: (value: T) => void, failed: () => void) => void} start @returns {Promise<T>} */
  const read = (start) =>
    new Promise((resolve, reject) =>
      start(resolve, () => reject(new ReaderError("folder.unreadable", { file: path }))),
    );

  if (entry.isFile) {
    const file = await read((done, failed) => /** @type {FileSystemFileEntry} */ (entry).file(done, failed));
    files.push({ path, file });
    return;
  }

  // Each call returns only a part of a large folder.
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const children = await read((done, failed) => reader.readEntries(done, failed));
    if (children.length === 0) return;
    for (const child of children) await walk(child, files);
  }
}

/** Work that reports nothing for so long says that it is waiting. */
const SLOW_MS = 4000;
/** Minimum time between two changes of the progress. Painting one costs more than checking a small file. */
const PAINT_MS = 250;

/** Work that shows its progress. The reader can stop it, and her next choice cancels it. */
export class Task {
  /** @param {HTMLElement} place @param {{ canStop?: boolean }} options */
  constructor(place, { canStop = true } = {}) {
    this.place = place;
    this.controller = new AbortController();
    /** Whether the reader has stopped the present work. Unlike cancelled work, it says how far it has come. */
    this.isStopped = false;
    this.reportedAt = 0;
    /** The latest progress, if it is not shown yet. @type {{ text: () => Node, share: number } | null} */
    this.unshown = null;
    /** It runs while the shown progress must not change. @type {number | undefined} */
    this.paintTimer = undefined;
    this.takeTurn = takingTurns();
    this.label = element("span");
    this.bar = element("progress");
    this.wait = element("p", { className: "hint" });
    this.stopButton = button("", () => {
      this.isStopped = true;
      this.controller.abort();
    });
    place.append(element("label", {}, this.label, this.bar), this.wait, canStop ? this.stopButton : "");
  }

  /**
   * Cancels earlier work and starts this one. Cancelled work shows neither its result nor its error.
   * @template T
   * @param {(signal: AbortSignal) => Promise<T>} work
   * @param {(result: T) => void} done
   * @param {(error: unknown) => void} failed
   */
  async run(work, done, failed) {
    this.controller.abort();
    this.controller = new AbortController();
    this.isStopped = false;
    this.reportedAt = Date.now();
    clearTimeout(this.paintTimer);
    this.paintTimer = undefined;
    this.label.replaceChildren();
    this.stopButton.replaceChildren(say("button.stop"));
    const { signal } = this.controller;
    const isCancelled = () => signal.aborted && !(this.isStopped && signal === this.controller.signal);
    const timer = setInterval(() => signal.aborted || this.showWait(), 1000);
    try {
      const result = await work(signal);
      if (isCancelled()) return;
      this.place.hidden = true;
      done(result);
    } catch (error) {
      if (isCancelled()) return;
      this.place.hidden = true;
      failed(signal.aborted ? new ReaderError("progress.stopped") : error);
    } finally {
      clearInterval(timer);
    }
  }

  /** Like `run`, for work that disables its own button. The progress gets the focus, so Stop is one key away. @type {Task["run"]} */
  runInSight(work, done, failed) {
    const running = this.run(work, done, failed);
    Object.assign(this.place, { hidden: false, tabIndex: -1 });
    this.place.focus({ preventScroll: true });
    this.place.scrollIntoView({ block: "center" });
    return running;
  }

  showWait() {
    const waited = Date.now() - this.reportedAt;
    if (waited < SLOW_MS) return;
    this.place.hidden = false;
    this.wait.replaceChildren(say("progress.waiting", { seconds: Math.round(waited / 1000) }));
  }

  cancel() {
    this.isStopped = false;
    this.controller.abort();
    this.place.hidden = true;
  }

  /** Shows progress, or throws if the work has ended. @param {AbortSignal} signal @param {Node} text @param {number} share */
  report(signal, text, share) {
    this.reportLazily(signal, () => text, share);
  }

  /** Like `report`, for so many texts that few of them are shown. @param {AbortSignal} signal @param {() => Node} text @param {number} share */
  reportLazily(signal, text, share) {
    if (signal.aborted) throw new Error("cancelled");
    this.place.hidden = false;
    this.reportedAt = Date.now();
    this.unshown = { text, share };
    if (this.paintTimer === undefined) this.showProgress();
  }

  showProgress() {
    const { unshown } = this;
    this.unshown = null;
    this.paintTimer = undefined;
    if (!unshown) return;
    this.wait.replaceChildren();
    this.label.replaceChildren(unshown.text());
    this.bar.value = unshown.share;
    this.paintTimer = setTimeout(() => this.showProgress(), PAINT_MS);
  }

  /**
   * Reports the next of several files, and gives the browser a turn if one is due.
   * @param {AbortSignal} signal
   * @param {import("./language.js").Key} action
   * @param {number} done
   * @param {number} total
   */
  async step(signal, action, done, total) {
    this.reportLazily(signal, () => say(action, { number: done + 1, total }), done / total);
    await this.takeTurn();
  }

  /** Hashes files. The digest of one that can't be read is `null`. @param {Picked[]} files @param {AbortSignal} signal */
  async hash(files, signal) {
    let done = 0;
    const digests = await readEach(files, async (picked) => {
      await this.step(signal, "progress.checking", done++, files.length);
      return digestIfSmall(picked).catch(() => null);
    });

    const large = [...files.entries()].filter(([at]) => digests[at] === undefined);
    const total = large.reduce((sum, [, { file }]) => sum + file.size, 0);
    let before = 0;
    /** @param {number} bytes */
    const progress = (bytes) => {
      const text = say("progress.reading", { done: Math.round((before + bytes) / MIB), total: Math.ceil(total / MIB) });
      this.report(signal, text, (before + bytes) / Math.max(total, 1));
    };
    for (const [at, { file }] of large) {
      progress(0);
      digests[at] = await digest(file, { signal, progress }).catch(() => null);
      before += file.size;
    }
    // A file that was cancelled must not pass for unreadable.
    if (signal.aborted) throw new Error("cancelled");
    return files.map((picked, at) => ({ ...picked, sha256: digests[at] ?? null }));
  }
}

/** @param {Picked} picked */
async function digestIfSmall({ file, bytes: kept }) {
  const { bytes, isWhole } = kept ? { bytes: kept, isWhole: true } : await readStart(file);
  return isWhole ? digest(bytes) : undefined;
}
