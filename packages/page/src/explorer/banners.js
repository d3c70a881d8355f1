// Warnings above a view: the node's alarms and problems, and its false responses.

import { withCommands } from "../command.js";
import { details, element, hint, paragraph } from "../dom.js";
import { count } from "../text.js";
import { box, capitalised, few, words } from "./parts.js";

/** @import { Problem, Status } from "./types.js" */

const LEVELS = {
  wrong: { title: "Problem", style: "bad" },
  warning: { title: "Warning", style: "" },
  note: { title: "Note", style: "calm" },
};

/** Followers, newcomers and former members never have a quorum of their own. @param {Status} status */
export const lacksQuorum = ({ role, has_quorum: hasQuorum }) => !hasQuorum && ["member", "solo"].includes(role);

/** @param {Status} status @param {Problem["level"][]} levels The problems to show. Alarms are always shown. */
export function banners(status, levels) {
  const { alarms, problems, quorum } = status;
  const advised = problems.map(({ advice }) => advice);
  /** @param {string} style @param {string} title @param {string} text @param {string} [advice] */
  const banner = (style, title, text, advice) =>
    box(
      `notice banner ${style}`,
      ...withCommands(text, advised, (line, at) => paragraph(at === 0 && element("strong", {}, `${title}: `), line)),
      ...(advice ? withCommands(capitalised(advice), advised, (line) => hint(line)) : []),
    );

  const others = problems.filter(({ found }) => !alarms.includes(found));
  const stalled = `this node can't add entries until ${quorum} members work together again. Existing receipts stay valid.`;
  const folded = levels
    .flatMap((level) => others.filter((problem) => problem.level === level))
    .map(({ level, check, found, advice }) =>
      banner(LEVELS[level].style, `${LEVELS[level].title} (${check})`, found, advice),
    );
  return [
    ...(levels.length > 0 && lacksQuorum(status) ? [banner("bad", "No quorum", stalled)] : []),
    ...alarms.map((alarm) => banner("bad", "Alarm", alarm)),
    ...(folded.length > 0 ? [details(`For this node's operator: ${count(folded.length, "message")}`, ...folded)] : []),
  ];
}

/** @param {Set<string>} contradictions */
export function contradictionBanner(contradictions) {
  if (contradictions.size === 0) return null;
  const title = element("strong", {}, "Warning: this node's responses contradict the log's proofs. ");
  return element(
    "div",
    { id: "contradictions", className: "notice banner bad", role: "alert" },
    paragraph(title, "Don't rely on this page. Ask another node."),
    hint(words`In detail, ${few([...contradictions], String)}.`),
  );
}
