// The files against which the log has had news during this visit. A receipt alone would show them in a better light.

/** @import { Result } from "../headline.js" */
/** @import { Match } from "./matching.js" */

/** @param {Match} match */
const contentOf = ({ sha256, contents = [] }) => sha256 ?? contents.map((file) => file.sha256).join();

/** @param {Result} result */
function hasNews({ ruling, objections = [] }) {
  const authors = ruling?.account?.authors ?? [];
  return (
    objections.length > 0 ||
    ["withdrawn", "disputed", "stolen"].includes(ruling?.outcome ?? "") ||
    ["voided-finding", "erased"].includes(ruling?.doubt ?? "") ||
    authors.some((one) => one.replaced.length > 0 || one.replaced_by || one.doubtful_correction)
  );
}

/** The log has been asked about these files, so asking again reveals nothing. */
export class BadNews {
  /** @type {Set<string>} */
  contents = new Set();

  /** @param {Match} match @param {Result} result */
  note(match, result) {
    if (!hasNews(result)) return;
    this.contents.add(contentOf(match));
    const sizes = result.ruling?.account?.authors.flatMap((author) => author.sizes) ?? [];
    for (const { sha256 } of sizes) this.contents.add(sha256);
  }

  /** @param {Match} match */
  concerns = (match) => this.contents.has(contentOf(match));
}
