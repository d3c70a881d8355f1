// Files whose statements are erased or withheld.

import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Log } from "../../js/test/log.js";
import { expectVerdict, launch, open } from "./browser.js";

test("a missing statement is named, and only a stranger's erased one raises no doubt", async (t) => {
  const log = new Log();
  await log.start();
  t.after(() => log.remove());
  const [desk] = ["desk", "eve"].map((name) => log.run(`keygen --name ${name} -o ${name}.key`).vkey);
  function attest(file, key, note = "") {
    log.write(file, file);
    return log.run(
      `attest ${file} --key ${key}.key --node ${log.url}${note && ` --predicate {"note":"${note}"} -o ${note}`}`,
    ).index;
  }
  for (const file of ["sound", "corrected", "disputed"]) attest(file, "desk");
  log.run(`log withhold log ${attest("disputed", "eve", "a")} --reason order`);
  const decisions = await log.erase([
    attest("sound", "eve", "b"),
    attest("corrected", "desk", "c"),
    attest("gone", "desk"),
  ]);
  log.write("council.json", log.anchor);
  log.run(`page --council council.json --attestor ${desk} --lookup ${log.url} -o verify.html`);

  const browser = await launch();
  t.after(() => browser.close());
  const { page } = await open(browser, pathToFileURL(log.path("verify.html")).href);
  for (const [file, tone, headline, words] of [
    ["sound", "good", /Signed by desk/, `erased by decision ${decisions[0]}`],
    ["corrected", "unchecked", /what else was said/, `erased by decision ${decisions[1]}`],
    ["gone", "unchecked", /a statement was erased/, `erased by decision ${decisions[2]}`],
    ["disputed", "unchecked", /what else was said/, "withheld: order"],
  ]) {
    await page.reload();
    await page.getByLabel("Choose files").setInputFiles(log.path(file));
    await page.getByRole("button", { name: "Ask the log" }).click();
    await page.getByText(words).waitFor();
    await expectVerdict(page, tone, headline);
  }

  // The files of an unpacked pack must raise the same doubts without a node.
  attest("regretted", "desk");
  const { index } = log.run(`withdraw regretted --reason wrong --key desk.key --node ${log.url}`);
  log.run(`log withhold log ${index} --reason order`);
  for (const file of ["regretted", "disputed", "corrected", "sound"]) {
    log.run(`pack ${file} --node ${log.url} -o ${file}.zip`, ["regretted", "disputed"].includes(file) ? 3 : 0);
    execFileSync("python3", ["-m", "zipfile", "-e", `${file}.zip`, `${file}.d`], { cwd: log.folder });
    const names = readdirSync(log.path(`${file}.d`), { recursive: true });
    const packed = names.filter((name) => /(receipts|redacted).\d/.test(name)).map((name) => `${file}.d/${name}`);
    await page.reload();
    await page.getByLabel("Choose files").setInputFiles([file, ...packed].map(log.path));
    await page
      .getByText(file === "sound" ? "1 signed and unchanged" : "All 2 files not confirmed")
      .first()
      .waitFor();
  }

  await page.goto(`${log.url}/#entries`);
  await page.locator("#latest").getByText(`erased by decision ${decisions[2]}`).waitFor({ state: "attached" });
});
