// The features in the pages, from the choice of a file to the result. The time is that of all of Chromium's processes.

import { statSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { goTo, launch, open, WHOLE_BROWSERS } from "../../page/test/browser.js";

/** A page's call takes much longer than the others, so fewer are enough. */
const REPEATS = 5;
/** Time for the browser to finish drawing a page that it has loaded. */
const SETTLING_MS = 300;
const TIMEOUT_MS = 600_000;
const EMPTY_PAGE = `<input type="file" onchange="this.files[0].text().then(() => document.body.append('done'))">`;

export async function startPages(council) {
  const verifyPage = council.page(`--attestor desk.pub --lookup ${council.url}`);
  const browser = await launch(WHOLE_BROWSERS);
  const session = await browser.newBrowserCDPSession();
  const { page } = await open(browser, council.url);
  page.setDefaultTimeout(TIMEOUT_MS);

  async function secondsByProcess() {
    const { processInfo } = await session.send("SystemInfo.getProcessInfo");
    return new Map(processInfo.map(({ id, cpuTime }) => [id, cpuTime]));
  }
  const each = (load, call) => async (paths) => {
    let seconds = 0;
    for (const path of paths) {
      await page.goto("about:blank");
      await load();
      await pause(SETTLING_MS);
      const before = await secondsByProcess();
      await call(council.path(path));
      for (const [id, after] of await secondsByProcess()) seconds += after - (before.get(id) ?? 0);
    }
    return (1e6 * seconds) / paths.length;
  };

  const isFolder = (path) => statSync(path).isDirectory();
  const choose = (input, paths) => page.locator(input).setInputFiles(paths);
  const see = (selector) => page.locator(selector).first().waitFor();
  const loadVerifyPage = () => page.goto(verifyPage);

  async function loadWithKey() {
    await page.goto(`${council.url}/#attest`);
    await choose("#key-file", council.path("desk.key"));
    await see("#own-key code");
  }
  async function attest(path) {
    await choose(isFolder(path) ? "#attested-folder" : "#attested", path);
    await page.locator("#submit").click();
    await see("#attested-result a[download]");
  }
  async function verifyOffline(path) {
    await (isFolder(path) ? choose("#folder", path) : choose("#document", [path, `${path}.jurat`]));
    await see("#verdict .verdict");
  }
  async function verify(path) {
    await choose(isFolder(path) ? "#folder" : "#file", path);
    await see("#found .verdict");
  }
  async function withdraw(path) {
    await verify(path);
    await page.getByText("Withdraw your").click();
    await page.getByLabel("Reason").fill("staged");
    await page.getByRole("button", { name: "Withdraw for good" }).click();
    await see("#found .verdict.withdrawn");
  }
  async function findPhoto(path) {
    await choose("#document", path);
    await page.locator(".offer button").click();
    await see(".resemblance .summary");
    await see(".match");
  }
  const readInEmptyPage = each(
    () => page.setContent(EMPTY_PAGE),
    (path) => choose("input", path).then(() => see("text=done")),
  );

  await readInEmptyPage(["desk.pub"]);
  return {
    repeats: REPEATS,
    overhead: await readInEmptyPage(Array(2 * REPEATS).fill("desk.pub")),
    calls: {
      attest: each(loadWithKey, attest),
      "verify offline": each(loadVerifyPage, verifyOffline),
      verify: each(() => page.goto(council.url), verify),
      withdraw: each(() => loadWithKey().then(() => goTo(page, "Check")), withdraw),
      "check pack": each(loadVerifyPage, (path) => verifyOffline(`${path}.unpacked`)),
      "attest photo": each(() => loadWithKey().then(() => page.locator("#is-photo").check()), attest),
      "find photo": each(loadVerifyPage, findPhoto),
    },
    stop: () => browser.close(),
  };
}
