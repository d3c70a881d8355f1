// The choice of a language, and tables of one's own.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { closePages, drop, expectVerdict, launch, open } from "./browser.js";
import { Council, inProject } from "./council.js";

const read = (path) => JSON.parse(readFileSync(inProject(path)));
const { files, receipts, policies } = read("packages/receipts/sources.json");

/** Only its folder and its program are used. */
const council = new Council();
let browser;
before(async () => {
  council.write("policy", policies.council);
  browser = await launch();
});
afterEach(() => closePages(browser));
after(async () => {
  await browser?.close();
  await council.remove();
});

const shown = (page) =>
  page.evaluate(() => [document.documentElement.lang, document.documentElement.dir, document.title].join(" "));

test("the link chooses the language, or else the page's maker, or else the browser", async () => {
  const url = council.page("", "policy");
  const { page, surprises } = await open(browser, url, { locale: "de-AT" });
  assert.equal(await shown(page), "de ltr Wer hat diese Datei signiert?");
  await page.getByRole("link", { name: "العربية" }).click();
  await page.waitForURL(/lang=ar/);
  assert.equal(await shown(page), "ar rtl من وقّع هذا الملف؟");

  council.page("--language es", "policy");
  for (const [query, language] of Object.entries({ "": "es", "?lang=fr-CA": "fr", "?lang=<nonsense>": "es" })) {
    await page.goto(url + query);
    assert.equal(await page.locator("html").getAttribute("lang"), language, query);
  }
  assert.deepEqual(surprises, []);
});

test("a table adds a language or mends a text, and what it lacks comes from its language or from English", async () => {
  const tables = {
    fa: {
      language: "fa",
      name: "فارسی",
      direction: "rtl",
      texts: { "stranger.signed": "کلید\u200cناشناس\u200f</script>" },
    },
    es: { language: "es", texts: { "stranger.signed": "Firma desconocida" } },
  };
  for (const [name, table] of Object.entries(tables)) council.write(name, JSON.stringify(table));
  const url = council.page("--texts fa --texts es", "policy");

  const { page, surprises } = await open(browser, url, { locale: "fa-IR" });
  const check = () => drop(page, Object.entries({ "report.txt": files.one, "report.txt.jurat": receipts.one }));
  await check();
  await expectVerdict(page, "unsure", /کلید\u200cناشناس\u200f<\/script>/, /can't tell who is behind it/);
  assert.equal(await page.locator("html").getAttribute("dir"), "rtl");
  assert.equal(await page.locator(".verdict header p [lang=en]").first().getAttribute("dir"), "ltr");

  await page.goto(`${url}?lang=es`);
  await check();
  await expectVerdict(page, "unsure", /Firma desconocida/, /quién está detrás/);
  assert.deepEqual(await page.locator("#languages a").allInnerTexts(), [
    "English",
    "العربية",
    "Deutsch",
    "Français",
    "فارسی",
  ]);
  assert.deepEqual(surprises, []);
});
