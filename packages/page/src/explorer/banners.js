// The node's alarms and problems.

import { element, hint, paragraph } from "../dom.js";
import { box, capitalised } from "./parts.js";

/** @import { Problem, Status } from "./types.js" */

const LEVELS = {
  wrong: { title: "Problem", style: "bad" },
  warning: { title: "Warning", style: "" },
  note: { title: "Note", style: "calm" },
};

/** @param {string} style @param {string} title @param {string} text @param {string} [advice] */
const banner = (style, title, text, advice) =>
  box(
    `notice banner ${style}`,
    paragraph(element("strong", {}, `${title}: `), text),
    advice && hint(capitalised(advice)),
  );

/** Followers, newcomers and former members never have a quorum of their own. @param {Status} status */
export const lacksQuorum = ({ role, has_quorum: hasQuorum }) => !hasQuorum && ["member", "solo"].includes(role);

/** @param {Status} status @param {Problem["level"][]} levels The problems to show. Alarms are always shown. */
export function banners(status, levels) {
  const { alarms, problems, quorum } = status;
  const others = problems.filter(({ found }) => !alarms.includes(found));
  const stalled = `this node can't add entries until ${quorum} members work together again. Existing receipts stay valid.`;
  return [
    ...(levels.length > 0 && lacksQuorum(status) ? [banner("bad", "No quorum", stalled)] : []),
    ...alarms.map((alarm) => banner("bad", "Alarm", alarm)),
    ...levels
      .flatMap((level) => others.filter((problem) => problem.level === level))
      .map(({ level, check, found, advice }) =>
        banner(LEVELS[level].style, `${LEVELS[level].title} (${check})`, found, advice),
      ),
  ];
}
