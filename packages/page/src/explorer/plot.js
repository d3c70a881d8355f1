// A bar chart of the log's recent growth.

import { hint, span } from "../dom.js";
import { entries } from "./data.js";
import { listAddress } from "./filters.js";
import { address, choice } from "./links.js";
import { box, capitalised, entryCount, svg } from "./parts.js";

const PERIODS = [
  { id: "minutes", name: "5 minutes", unit: "5 seconds", interval: 5, bars: 60 },
  { id: "hour", name: "hour", unit: "minute", interval: 60, bars: 60 },
  { id: "day", name: "24 hours", unit: "half hour", interval: 1800, bars: 48 },
  { id: "month", name: "30 days", unit: "day", interval: 86_400, bars: 30 },
];
const HEIGHT = 100;

/** @param {string | null} chosen The id of a period. @param {string} [since] A time that the default period should include. */
export function plot(chosen, since) {
  const age = since ? (Date.now() - Date.parse(since)) / 1000 : 0;
  const fitting = PERIODS.find(({ interval, bars }) => age < interval * (bars - 1)) ?? PERIODS[PERIODS.length - 1];
  const period = PERIODS.find(({ id }) => id === chosen) ?? fitting;
  const { name, unit, interval, bars } = period;
  const { growth } = entries({ interval }, 1);
  if (!growth) return [];

  const sizes = growth.sizes.slice(-bars - 1);
  const counts = sizes.slice(1).map((size, at) => size - sizes[at]);
  const top = 2 * Math.ceil(Math.max(1, ...counts) / 2);
  /** @type {Intl.DateTimeFormatOptions} */
  const format =
    unit === "day"
      ? { month: "short", day: "numeric", timeZone: "UTC" }
      : { timeStyle: interval < 60 ? "medium" : "short" };
  const formatter = new Intl.DateTimeFormat("en", format);
  /** @param {number} bar */
  const timeOf = (bar) => new Date(Date.parse(growth.until) - (bars - bar) * interval * 1000);
  /** @param {number} bar */
  const startOf = (bar) => formatter.format(timeOf(bar));

  const shapes = counts.map((count, at) => {
    // A single entry must stay visible beside a burst.
    const height = count > 0 ? Math.max(3, (HEIGHT * count) / top) : 1.5;
    const place = { x: at + 0.15, y: HEIGHT - height, width: 0.7, height, class: count > 0 ? "" : "idle" };
    if (count === 0) return svg("rect", place);

    const href = listAddress({ from: timeOf(at).toISOString(), to: timeOf(at + 1).toISOString() });
    const column = svg("rect", { x: at, y: 0, width: 1, height: HEIGHT, class: "column" });
    return svg("a", { href }, svg("title", {}, `${startOf(at)}: ${entryCount(count)}`), column, svg("rect", place));
  });
  const total = `${entryCount(sizes[bars] - sizes[0])} in the last ${name}, shown per ${unit}`;
  const frame = { viewBox: `0 0 ${bars} ${HEIGHT}`, preserveAspectRatio: "none", role: "group", "aria-label": total };
  return [
    box(
      "line",
      hint(total),
      choice(PERIODS.map(({ id }) => [capitalised(id), address("overview", "", { period: id }), id === period.id])),
    ),
    box(
      "plot",
      box("scale", ...[top, top / 2, 0].map((count) => span(count.toLocaleString()))),
      svg("svg", frame, ...shapes),
      box("times", span(startOf(0)), span(startOf(bars / 2)), span("Now")),
    ),
  ];
}
