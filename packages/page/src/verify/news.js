// The files against which the log has had news during this visit. A receipt alone would show them in a better light.

/** @import { Ruling } from "../../../js/src/inquiry.js" */
/** @import { Result } from "../headline.js" */
/** @typedef {{ sha256?: string | null, contents?: { sha256?: string | null }[] }} Content That of a file, or of a folder. */

const BAD_OUTCOMES = ["withdrawn", "disputed", "stolen"];

/** @param {Content} match */
const contentOf = ({ sha256, contents = [] }) => sha256 ?? contents.map((file) => file.sha256).join();

/** @param {Result} result */
function hasNews({ ruling, objections = [] }) {
  const authors = ruling?.account?.authors ?? [];
  return (
    objections.length > 0 ||
    BAD_OUTCOMES.includes(ruling?.outcome ?? "") ||
    ["voided-finding", "erased"].includes(ruling?.doubt ?? "") ||
    (ruling?.doubt === "incomplete" && ruling.list?.checked !== false) ||
    authors.some((one) => one.replaced.length > 0 || one.replaced_by || one.doubtful_correction)
  );
}

/** The log has been asked about these files, so asking again reveals nothing. */
export class BadNews {
  /** @type {Set<string>} */
  contents = new Set();

  /** The log's last proven rulings, where they were bad. @type {Map<string, Ruling>} */
  rulings = new Map();

  /** Records the log's answer, and returns the result to show. @param {Content} match @param {Result} result @returns {Result} */
  note(match, result) {
    const content = contentOf(match);
    const { ruling } = result;
    if (ruling?.list?.checked === false && ruling.outcome === "unchecked") {
      // A log that has fallen silent has taken nothing back.
      const earlier = this.rulings.get(content);
      if (earlier) return { ...result, ruling: { ...earlier, list: ruling.list } };
    }
    if (ruling && BAD_OUTCOMES.includes(ruling.outcome)) this.rulings.set(content, ruling);
    else if (ruling?.outcome === "trusted") this.rulings.delete(content);

    if (hasNews(result)) {
      this.contents.add(content);
      const sizes = ruling?.account?.authors.flatMap((author) => author.sizes) ?? [];
      for (const { sha256 } of sizes) this.contents.add(sha256);
    }
    return result;
  }

  /** @param {Content} match */
  concerns = (match) => this.contents.has(contentOf(match));
}
