// Files whose statements are erased or withheld.

import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Log } from "../../js/test/log.js";
import { expectVerdict, launch, open } from "./browser.js";

test("a missing statement is named, and only a stranger's erased one leaves a file green", async (t) => {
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
    ["sound", "good", /Signed by/, `erased by decision ${decisions[0]}`],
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

  await page.goto(log.url);
  await page.locator("#latest").getByText(`erased by decision ${decisions[2]}`).waitFor({ state: "attached" });
});
