// Puts each page into one file. What is built is checked in, so that the program can be compiled without Node.js;
// `node build.js --check` writes nothing, and fails if what is checked in is not what the source gives.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const SOURCE = new URL("src/", import.meta.url);
const OUTPUT = new URL("../../crates/pages/assets/", import.meta.url);

/** The names of the tables of texts. English comes first, as the one that the others fall back on. */
const TABLES = new Set(["en.json", ...readdirSync(new URL("texts/", SOURCE)).sort()]);

/** The styles and the tables of each page. */
const PAGES = {
  node: { styles: ["page.css", "verdict.css", "similar.css", "node.css", "explorer.css"], tables: ["en.json"] },
  verify: { styles: ["page.css", "verdict.css", "similar.css"], tables: [...TABLES] },
};

const read = (name) => readFileSync(new URL(name, SOURCE), "utf8");

/** The licences of the libraries in the pages, which require their text in every copy. */
const LICENCE = ["@noble/curves/LICENSE", "@noble/ciphers/LICENSE", "client-zip/LICENSE.txt"]
  .map((path) => readFileSync(new URL(`../node_modules/${path}`, import.meta.url), "utf8").trim())
  .join("\n\n");

/** One script without imports, for browsers from 2021 on; licences of what is in it stay. */
async function bundle(entry, define = {}) {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL(entry, SOURCE))],
    bundle: true,
    charset: "utf8",
    define,
    format: "iife",
    legalComments: "inline",
    minify: true,
    target: "es2021",
    write: false,
  });
  return outputFiles[0].text;
}

/** The content security policy names the one script and the one style by their hashes, so nothing else runs. */
function contentSecurityPolicy(script, style) {
  const hash = (text) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  return [
    "default-src 'none'",
    `script-src ${hash(script)}`,
    `style-src ${hash(style)}`,
    "img-src blob:",
    "connect-src 'self'",
    // The worker. Safari knows `worker-src` only from version 15.5 on.
    "child-src blob:",
    "frame-src 'none'",
    "base-uri 'none'",
    "form-action 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types worker",
  ].join("; ");
}

/** A page that can't run can't choose a language either, so it has such a text in all of them. */
function inAllLanguages(tables, key) {
  const escaped = (text) => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return tables.map(({ language, direction, texts }) => `<p lang="${language}" dir="${direction}">${escaped(texts[key])}</p>`).join("");
}

const worker = await bundle("worker.js");
for (const [name, { styles, tables: files }] of Object.entries(PAGES)) {
  const tables = files.map((file) => JSON.parse(read(`texts/${file}`)));
  const texts = JSON.stringify(tables).replaceAll("<", "\\u003c");
  const script = await bundle(`${name}.js`, { WORKER_SCRIPT: JSON.stringify(worker) });
  const style = styles.map(read).join("\n");
  const parts = { script, style, texts, licence: LICENCE, footer: read("footer.html"), csp: contentSecurityPolicy(script, style) };
  const page = read(`${name}.html`).replace(/{{([\w.]+)}}/g, (_, part) => parts[part] ?? inAllLanguages(tables, part));
  const place = new URL(`${name}.html`, OUTPUT);
  if (!process.argv.includes("--check")) {
    writeFileSync(place, page);
  } else if (readFileSync(place, "utf8") !== page) {
    console.error(`${fileURLToPath(place)} is not what its source gives: run node packages/page/build.js`);
    process.exitCode = 1;
  }
}
