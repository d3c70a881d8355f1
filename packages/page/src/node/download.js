// One download for everything that was attested.

import { downloadZip } from "client-zip";
import { receiptLink, saveLink } from "../dom.js";
import { count } from "../text.js";
import { isCropped } from "./screenshot.js";

/** @typedef {import("../files.js").Picked & { receipt: string }} Attested */

/** The archive is built in memory, which a phone has little of. */
const MAX_PACKED_BYTES = 256 * 1024 * 1024;

/** @param {Attested[]} attested */
export async function download(attested) {
  const [first] = attested;
  const link =
    attested.length === 1 && !isCropped(first) ? receiptLink(first.receipt, first.path) : await archiveLink(attested);
  link.classList.add("primary");
  return link;
}

/** The files go in too if possible: a phone converts photos for a page, so its own copies may differ. @param {Attested[]} attested */
async function archiveLink(attested) {
  const names = distinct(attested.map(({ path }) => path));
  const receipts = attested.map(({ receipt }, at) => ({ name: `${names[at]}.jurat`, input: receipt }));
  const files = attested.map(({ file }, at) => ({ name: names[at], input: file }));

  const fits = attested.reduce((sum, { file }) => sum + file.size, 0) <= MAX_PACKED_BYTES;
  const whole =
    fits &&
    (await downloadZip([...files, ...receipts])
      .blob()
      .catch(() => null));
  if (whole)
    return saveLink(
      whole,
      "attested.zip",
      `Save ${count(files.length, "file")} with ${files.length > 1 ? "their receipts" : "its receipt"}`,
    );
  return saveLink(await downloadZip(receipts).blob(), "receipts.zip", `Save ${count(receipts.length, "receipt")}`);
}

/** Puts files of the same name into numbered folders. Some phones call every photo image.jpg. @param {string[]} paths */
function distinct(paths) {
  const taken = new Set();
  return paths.map((path, at) => {
    let name = path;
    while (taken.has(name.toLowerCase())) name = `${at + 1}/${name}`;
    taken.add(name.toLowerCase());
    return name;
  });
}
