// A real Chromium with a page in it, for the tests.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { chromium } from "playwright-core";
import { EVIDENCE, isEvidence, retold } from "../../stories/evidence.js";

/** The browsers that people use. */
export const WHOLE_BROWSERS = ["/usr/bin/chromium", "/usr/bin/google-chrome"];
/** The same engine, which builds no windows and so opens a page with less work. */
const SHELL = "/usr/bin/chromium-headless-shell";
/** Browsers trust plain HTTP from 127.0.0.1, but not from another name for it. */
const HOSTS = "MAP node.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1";

export async function launch(places = [SHELL, ...WHOLE_BROWSERS]) {
  const executablePath = [process.env.CHROMIUM, ...places].find((place) => place && existsSync(place));
  return chromium.launch({ executablePath, args: ["--no-sandbox", `--host-resolver-rules=${HOSTS}`, "--no-proxy-server"] });
}

/** Opens a page, and gathers whatever should not happen: requests, errors, dialogs, broken policies. */
export async function open(browser, url, options = {}) {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(120_000);
  const surprises = [];
  // Playwright catches the choice of files only as long as somebody listens, and takes a moment to begin.
  page.on("filechooser", () => {});
  page.on("console", (message) => message.type() === "error" && surprises.push(message.text()));
  page.on("pageerror", (error) => surprises.push(String(error)));
  page.on("dialog", (dialog) => surprises.push(dialog.message()) && dialog.dismiss());
  page.on("request", (request) => {
    if (request.url().startsWith("blob:")) return;
    if (new URL(request.url()).origin !== new URL(url).origin) surprises.push(request.url());
  });
  await page.goto(url);
  return { page, surprises };
}

/**
 * Changes a node's responses, and the parts of its evidence. Each lie is a pattern of paths, with a function from the
 * honest JSON to other JSON or a status. Of those that match a path, the last is told.
 */
export function tellLies(page, ...lies) {
  const lieAbout = (route) => lies.findLast(([paths]) => paths.test(route))?.[1];
  async function respond(route, honest) {
    const answer = await honest();
    const change = lieAbout(route);
    if (!change) return answer;
    const changed = change(String(answer.body).startsWith("{") ? JSON.parse(answer.body) : null);
    return typeof changed === "number" ? { status: changed } : { status: 200, body: JSON.stringify(changed) };
  }
  const routeOf = ({ pathname, search }) => pathname + search;
  return page.route(
    (url) => isEvidence(url.pathname) || Boolean(lieAbout(routeOf(url))),
    async (request) => {
      const url = new URL(request.request().url());
      async function forward(route) {
        const answer = await fetch(url.origin + route, { headers: { connection: "close" } });
        return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) };
      }
      const route = routeOf(url);
      const isSplit = isEvidence(route) && !lieAbout(EVIDENCE);
      await request.fulfill(await (isSplit ? retold(route, forward, respond) : respond(route, () => forward(route))));
    },
  );
}

/** Answers the page's next question, and returns its text. */
export async function answer(page, agrees) {
  const usual = page.listeners("dialog");
  const asked = page.waitForEvent("dialog");
  for (const listener of usual) page.off("dialog", listener);
  const dialog = await asked;
  for (const listener of usual) page.on("dialog", listener);
  await (agrees ? dialog.accept() : dialog.dismiss());
  return dialog.message();
}

/** Goes to a view of a node's page. */
export async function goTo(page, name) {
  await page.getByRole("link", { name, exact: true }).click();
  await page.locator("[aria-current=page]", { hasText: name }).waitFor();
}

/** Drops files on the page as a person would. */
export async function drop(page, files, place = "body") {
  const transfer = await page.evaluateHandle((files) => {
    const transfer = new DataTransfer();
    for (const [name, text] of files) transfer.items.add(new File([text], name));
    return transfer;
  }, files);
  await page.dispatchEvent(place, "drop", { dataTransfer: transfer });
}

/** Drops files and folders from the disk. */
export async function dropPaths(page, files) {
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files, dragOperationsMask: 1 };
  for (const type of ["dragEnter", "dragOver", "drop"]) {
    await session.send("Input.dispatchDragEvent", { type, x: 100, y: 100, data });
  }
}

/** Waits for the leading verdict, asserts its colour and words, and returns its text. */
export async function expectVerdict(page, tone, ...patterns) {
  const card = page.locator(".verdict").first();
  const text = await card.innerText();
  assert.equal(await card.getAttribute("class"), `verdict ${tone}`, text);
  for (const pattern of patterns) assert.match(text, pattern);
  return text;
}

/** Asserts the technical words that the leading verdict keeps in "Details". */
export async function expectDetails(page, pattern) {
  assert.match((await page.locator(".verdict").first().locator(".technical").allTextContents()).join(" "), pattern);
}

/** Clicks on something that downloads a file, and saves that. */
export async function save(control, path) {
  const [download] = await Promise.all([control.page().waitForEvent("download"), control.click()]);
  await download.saveAs(path);
}

/** Counts the words that are in sight, without folded ones. */
export const countWords = async (place) => (await place.innerText()).trim().split(/\s+/).length;

export const closePages = (browser) => Promise.all(browser.contexts().map((context) => context.close()));

/** Keeps a picture for people to look at, if a folder for them is named. */
export async function picture(page, name, fullPage = true) {
  const folder = process.env.JURAT_PICTURES;
  if (folder) await page.screenshot({ path: `${folder}/${name}.png`, fullPage });
}
