// The page shows one view at a time. The address names it, so that links and the back button work.

import { byId } from "../dom.js";

export const FRONT = "who";
/** These views have sections of their own. The explorer draws all others. */
const SECTIONS = [FRONT, "attest", "topics"];
/** The explorer's tabs, each with the views below it. */
const TABS = {
  overview: [],
  entries: ["entry", "file", "search"],
  registry: ["federation", "key"],
  proposals: ["proposal"],
  topics: [],
};

/** Parses an address of the form `#view/id?query`. */
export function currentRoute() {
  const [, name, id = "", query] = /^#([a-z]+)(?:\/([^?]*))?(?:\?(.*))?$/.exec(location.hash) ?? [];
  // Bookmarks of the status use `#node`.
  const view = name === "node" ? "overview" : name;
  const [tab] = Object.entries(TABS).find((views) => views.flat().includes(view)) ?? [];
  return {
    view: tab || SECTIONS.includes(view) ? view : FRONT,
    tab,
    id: unescaped(id),
    query: new URLSearchParams(query),
  };
}

/** @param {string} text */
function unescaped(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export const currentView = () => currentRoute().view;

export function showView() {
  const { view, tab } = currentRoute();
  for (const section of SECTIONS) byId(section).hidden = section !== view;
  byId("explorer").hidden = SECTIONS.includes(view);
  byId("browse").hidden = !tab;

  for (const link of document.querySelectorAll("nav a")) {
    const target = link.getAttribute("href")?.split("?")[0];
    const isCurrent = link.id === "browse-link" ? tab : target === `#${tab ?? view}`;
    link.setAttribute("aria-current", isCurrent ? "page" : "false");
  }
}
