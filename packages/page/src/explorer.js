// The explorer of a node's page. A view is a function from cached data to elements, and runs again when data arrives.

import { byId, element, field, problem } from "./dom.js";
import { banners, contradictionBanner } from "./explorer/banners.js";
import { Pending } from "./explorer/cache.js";
import { entriesView } from "./explorer/entries.js";
import { entryView } from "./explorer/entry.js";
import { federationView } from "./explorer/federation.js";
import { chosenFiles, fileView } from "./explorer/file.js";
import { addressOfForm, filtersIn } from "./explorer/filters.js";
import { keyView } from "./explorer/key.js";
import { address } from "./explorer/links.js";
import { overviewView } from "./explorer/overview.js";
import { attempt, capitalised, heading } from "./explorer/parts.js";
import { patch } from "./explorer/patch.js";
import { proposalsView, proposalView } from "./explorer/proposals.js";
import { askMembers, registryView } from "./explorer/registry.js";
import { searchView } from "./explorer/search.js";
import { enterVisit, visit } from "./explorer/visit.js";
import { onChoice, Task } from "./files.js";
import { ask } from "./node/api.js";
import { currentRoute } from "./node/views.js";
import { conflict } from "./report.js";
import { printable } from "./text.js";

/** @import { Child } from "./dom.js" */
/** @import { Context, Problem, Status } from "./explorer/types.js" */
/** @import { Picked } from "./files.js" */
/** @typedef {(context: Context) => Child[]} View */

/** The node can't notice every proxy, so under another host the page asks for the status that is meant for visitors. */
const STATUS_PATH = /^(localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname) ? "status" : "status?public";

/** @param {View} view @returns {View} */
const atMembers = (view) => (context) => (context.status.following ? askMembers(context.status) : view(context));

/** @type {Record<string, View | undefined>} */
const VIEWS = {
  overview: overviewView,
  entries: entriesView,
  entry: entryView,
  file: fileView,
  key: keyView,
  search: searchView,
  federation: federationView,
  registry: atMembers(registryView),
  proposals: atMembers(proposalsView),
  proposal: atMembers(proposalView),
};

export class Explorer {
  /** @param {(files: Promise<Picked[]>) => void} check Opens files in the checker. */
  constructor(check) {
    this.check = check;
    this.place = byId("explorer");
    this.task = new Task(byId("search-busy"));
    /** @type {Status | undefined} */
    this.status = undefined;
    this.route = currentRoute();
    this.isDrawDue = false;

    // The browser would restore a position before the view has its height again.
    history.scrollRestoration = "manual";
    enterVisit();
    addEventListener("hashchange", () => this.navigate());
    addEventListener("scroll", () => this.notePosition());
    this.place.addEventListener("submit", (event) => {
      event.preventDefault();
      this.open(addressOfForm(/** @type {HTMLFormElement} */ (event.target), filtersIn(this.route.query)));
    });
    onChoice(field("search-file"), async (files) => this.searchFile((await files)[0]));
    byId("search").addEventListener("submit", (event) => {
      event.preventDefault();
      const term = field("search-term").value.trim();
      if (term) this.open(address("search", term));
    });
    this.draw();
  }

  /** Reads the status. It never waits for a view's requests, which hang when the node's disk does. */
  async refresh() {
    const response = await ask(STATUS_PATH).catch(() => undefined);
    const isReadable = [response?.alarms, response?.problems].every(
      (list) => Array.isArray(list) && list.every(Boolean),
    );
    const status = isReadable ? response : undefined;
    byId("lost").hidden = Boolean(status);
    this.place.classList.toggle("outdated", !status);
    if (status) this.status = { ...status, readAt: Date.now() };
    this.draw();
  }

  /** Opens the page of a file's digest. @param {Picked} picked */
  searchFile(picked) {
    // Browsers refill the field after a reload, which would repeat the search.
    field("search-file").value = "";
    this.task.run(
      async (signal) => {
        const [{ sha256 }] = await this.task.hash([picked], signal);
        if (!sha256) throw new Error(`${picked.path} can't be read.`);
        return sha256;
      },
      (sha256) => {
        chosenFiles.set(sha256, { name: picked.path, check: () => this.check(Promise.resolve([picked])) });
        location.hash = address("file", sha256);
      },
      (error) => byId("search-failure").replaceChildren(problem(error)),
    );
  }

  /** Goes to an address, or loads the present view again. @param {string} target */
  open(target) {
    if (target === location.hash) this.navigate(true);
    else location.hash = target;
  }

  notePosition() {
    // Leaving for another part of the page hides the explorer, which scrolls it.
    if (!this.place.hidden) visit.scrollY = scrollY;
  }

  navigate(isFresh = false) {
    const { place, route: previous } = this;
    this.route = currentRoute();
    this.notePosition();
    const isSamePage = previous.view === "overview" && this.route.view === "overview";
    const left = Object.assign(visit, { nodes: [...place.childNodes], focused: document.activeElement });
    const isReturn = enterVisit(isFresh);

    // Choosing the plot's period is the only move within a page.
    if (isSamePage) {
      Object.assign(visit, { responses: left.responses, checks: left.checks, contradictions: left.contradictions });
      return this.draw();
    }
    this.task.cancel();
    byId("search-failure").replaceChildren();
    place.replaceChildren(...visit.nodes);
    // The fields still have the filters that led away from this list.
    for (const form of place.querySelectorAll("form")) form.reset();
    this.draw();

    const focused = isReturn && place.contains(visit.focused) ? /** @type {HTMLElement} */ (visit.focused) : place;
    if (!document.activeElement?.closest("nav")) focused.focus({ preventScroll: true });
    scrollTo(0, visit.scrollY);
  }

  /** Draws once for all the values that arrive together. */
  drawSoon() {
    if (this.isDrawDue || document.hidden) return;
    this.isDrawDue = true;
    setTimeout(() => {
      this.isDrawDue = false;
      this.draw();
    });
  }

  draw() {
    const { status, place } = this;
    const { view, id, query } = this.route;
    const show = VIEWS[view];
    visit.reportedSize = status?.certified_size ?? 0;
    const parts = attempt(() => {
      if (!status) throw new Pending();
      return show?.({ id, query, status }) ?? [];
    });
    const drawn = element("div", {}, show && conflict(), contradictionBanner(visit.contradictions), ...parts);
    if (show && !drawn.querySelector("h1")) drawn.prepend(heading("", capitalised(view)));
    patch(place, [...drawn.childNodes]);
    if (!status) return;

    const title = (view !== "overview" && place.querySelector("h1")?.textContent) || status.name;
    document.title = printable(`${title} \u2013 ${status.origin}`);
    this.showBanners(status);
    visit.responses.refresh(`${status.log_size} ${status.certified_size}`, () => this.drawSoon());
    visit.checks.refresh(visit.prover, () => this.drawSoon());
    place.setAttribute("aria-busy", String(visit.isWaiting));
  }

  /** Readers of files see only alarms, the explorer adds failures, and its overview has everything. @param {Status} status */
  showBanners(status) {
    const { view } = this.route;
    /** @type {Problem["level"][]} */
    const levels = VIEWS[view] ? ["wrong"] : [];
    if (view === "overview") levels.push("warning", "note");
    const shown = banners(status, levels);
    patch(byId("alarms"), shown);
  }
}
