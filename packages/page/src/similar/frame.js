// A frame that the reader puts around the photo inside a screenshot or a collage.

import { details, element, hint } from "../dom.js";
import { say } from "../language.js";
import { WHOLE } from "../photo/area.js";
import { cover, plate } from "./pair.js";

/** @import { Key } from "../language.js" */
/** @import { Area } from "../photo/area.js" */
/** @typedef {keyof Area} Edge */

/** The least width and height of a frame, as a share of the picture's. */
const MIN_SIDE = 0.05;
/** A drag that begins within this many pixels of a corner moves that corner. A finger needs as much. */
const GRIP_PIXELS = 28;

/** @type {[Edge, Key][]} */
const EDGES = [
  ["left", "frame.left"],
  ["right", "frame.right"],
  ["top", "frame.top"],
  ["bottom", "frame.bottom"],
];

/** @param {Area} area */
const isUsable = ({ left, top, right, bottom }) => right - left >= MIN_SIDE && bottom - top >= MIN_SIDE;

/**
 * @param {HTMLCanvasElement} preview
 * @param {(frame: Area) => void} accept
 * @param {{ frame?: Area, title?: string, action?: string }} options The first frame, and words for another use than a search.
 */
export function frameChooser(preview, accept, options = {}) {
  let frame = options.frame ?? WHOLE;
  const box = element("span", { className: "frame" });
  const picture = plate(preview, "compare.copy", box);
  const sliders = EDGES.map(([edge, name]) => {
    const input = element("input", { type: "range", min: "0", max: "100" });
    input.addEventListener("input", () => move({ ...frame, [edge]: input.valueAsNumber / 100 }));
    return { edge, input, label: element("label", {}, say(name), input) };
  });

  /** @param {Area} wanted */
  function move(wanted) {
    if (isUsable(wanted)) frame = wanted;
    cover(box, frame);
    for (const { edge, input } of sliders) input.valueAsNumber = Math.round(100 * frame[edge]);
  }
  move(frame);
  onDrag(picture, () => frame, move);

  const chooser = details(
    options.title ?? say("frame.title"),
    hint(say("frame.hint")),
    picture,
    element("div", { className: "edges", dir: "ltr" }, ...sliders.map(({ label }) => label)),
    element(
      "button",
      { type: "button", className: "primary", onclick: () => accept(frame) },
      options.action ?? say("button.searchFrame"),
    ),
  );
  chooser.classList.add("framing");
  return chooser;
}

/** Lets a finger, pen or mouse move a corner, or draw a new frame. @param {HTMLElement} picture @param {() => Area} current @param {(frame: Area) => void} move */
function onDrag(picture, current, move) {
  /** @param {PointerEvent} event */
  function pointOf({ clientX, clientY }) {
    const { left, top, width, height } = picture.getBoundingClientRect();
    const inside = (/** @type {number} */ share) => Math.max(0, Math.min(1, share));
    return { x: inside((clientX - left) / width), y: inside((clientY - top) / height) };
  }

  picture.onpointerdown = (down) => {
    const start = pointOf(down);
    const { left, top, right, bottom } = current();
    const x = oppositeEdge(start.x, left, right, picture.clientWidth);
    const y = oppositeEdge(start.y, top, bottom, picture.clientHeight);
    const fixed = x !== null && y !== null ? { x, y } : start;

    down.preventDefault();
    picture.setPointerCapture(down.pointerId);
    picture.onpointermove = (event) => {
      if (event.pointerId !== down.pointerId) return;
      const { x, y } = pointOf(event);
      move({
        left: Math.min(x, fixed.x),
        top: Math.min(y, fixed.y),
        right: Math.max(x, fixed.x),
        bottom: Math.max(y, fixed.y),
      });
    };
  };
  picture.addEventListener("lostpointercapture", () => {
    picture.onpointermove = null;
  });
}

/** Returns the other edge if a place grips one of two. @param {number} place @param {number} low @param {number} high @param {number} pixels */
function oppositeEdge(place, low, high, pixels) {
  const [near, far] = place - low < high - place ? [low, high] : [high, low];
  return Math.abs(place - near) * pixels <= GRIP_PIXELS ? far : null;
}
