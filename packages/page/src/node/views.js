// The page shows one view at a time. The address names it, so that links and the back button work.

import { byId } from "../dom.js";

export const FRONT = "who";
const BROWSING = ["entries", "registry", "topics", "node"];
const VIEWS = [FRONT, "attest", ...BROWSING];

export const currentView = () => VIEWS.find((view) => location.hash === `#${view}`) ?? FRONT;

export function showView() {
  const current = currentView();
  const isBrowsing = BROWSING.includes(current);
  for (const view of VIEWS) byId(view).hidden = view !== current;
  byId("browse").hidden = !isBrowsing;

  for (const link of document.querySelectorAll("nav a")) {
    const isCurrent = link.id === "browse-link" ? isBrowsing : link.getAttribute("href") === `#${current}`;
    link.setAttribute("aria-current", isCurrent ? "page" : "false");
  }
}
