// A real Chromium with a page in it, for the tests.

import { existsSync } from "node:fs";
import { chromium } from "playwright-core";

const PLACES = [process.env.CHROMIUM, "/usr/bin/chromium", "/usr/bin/google-chrome"];

export async function launch() {
  const executablePath = PLACES.find((place) => place && existsSync(place));
  return chromium.launch({ executablePath, args: ["--no-sandbox"] });
}

/** Opens a page, and gathers whatever should not happen: requests, errors, dialogs, broken policies. */
export async function open(browser, url, options = {}) {
  const page = await browser.newPage(options);
  const surprises = [];
  // Playwright catches the choice of files only as long as somebody listens, and takes a moment to begin.
  page.on("filechooser", () => {});
  page.on("console", (message) => message.type() === "error" && surprises.push(message.text()));
  page.on("pageerror", (error) => surprises.push(String(error)));
  page.on("dialog", (dialog) => surprises.push(dialog.message()) && dialog.dismiss());
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) surprises.push(request.url());
  });
  await page.goto(url);
  return { page, surprises };
}

/** Drops files on the page as a person would. */
export async function drop(page, files) {
  const transfer = await page.evaluateHandle((files) => {
    const transfer = new DataTransfer();
    for (const [name, text] of files) transfer.items.add(new File([text], name));
    return transfer;
  }, files);
  await page.dispatchEvent("body", "drop", { dataTransfer: transfer });
}

/** Keeps a picture for people to look at, if a folder for them is named. */
export async function picture(page, name) {
  const folder = process.env.JURAT_PICTURES;
  if (folder) await page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
}
