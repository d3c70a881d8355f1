// A drawing of who trusts whom.

import { brief } from "../statement.js";
import { svg } from "./parts.js";

/** @import { Trust, Voucher } from "./types.js" */

const WIDTH = 420;
const HEIGHT = 300;
const LABEL_CHARACTERS = 16;
/** Distance between an arrow's end and the centre of its dot. */
const GAP = 14;

/** Places the federations on an ellipse, with an arrow to each one that they trust. @param {Voucher[]} federations @param {Trust[]} trust */
export function drawTrust(federations, trust) {
  const linked = federations.filter(({ id }) => trust.some(({ source, target }) => id === source || id === target));
  /** @param {string} id */
  function placeOf(id) {
    const angle = (2 * Math.PI * linked.findIndex((one) => one.id === id)) / linked.length;
    return { x: WIDTH * (0.5 + 0.34 * Math.sin(angle)), y: HEIGHT * (0.5 - 0.38 * Math.cos(angle)) };
  }
  const arrows = trust.map(({ source, target, score, flagged }) => {
    const from = placeOf(source);
    const to = placeOf(target);
    const share = GAP / (Math.hypot(to.x - from.x, to.y - from.y) || 1);
    const dx = (to.x - from.x) * share;
    const dy = (to.y - from.y) * share;
    const ends = { x1: from.x + dx, y1: from.y + dy, x2: to.x - dx, y2: to.y - dy };
    return svg("line", {
      ...ends,
      "stroke-width": 1 + score / 5000,
      class: flagged ? "flagged" : "",
      "marker-end": "url(#arrow)",
    });
  });
  const dots = linked.flatMap(({ id, on_council: isSeated }) => {
    const { x, y } = placeOf(id);
    const label = svg(
      "text",
      { x, y: y < HEIGHT / 2 ? y - 15 : y + 25, "text-anchor": "middle" },
      brief(id, LABEL_CHARACTERS),
    );
    return [svg("circle", { cx: x, cy: y, r: 8, class: isSeated ? "council" : "" }), label];
  });
  const size = { markerWidth: 10, markerHeight: 10, markerUnits: "userSpaceOnUse" };
  const tip = svg(
    "marker",
    { id: "arrow", refX: 8, refY: 5, orient: "auto", ...size },
    svg("path", { d: "M0 0 10 5 0 10z" }),
  );
  const frame = {
    class: "graph",
    viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
    role: "img",
    "aria-label": "Who trusts whom. Each federation's page lists the same.",
  };
  return svg("svg", frame, svg("defs", {}, tip), ...arrows, ...dots);
}
