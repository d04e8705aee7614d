// Where the lesson guide's marker can stand, so that its tip touches what it points at.

import { clamp } from "../model/arrays.js";

/** @typedef {"above" | "below" | "right" | "left"} Side */

const WIDTH = 52;
const HEIGHT = 18;
const POINTER = 8;
/** @type {Side[]} */ const SIDES = ["above", "below", "right", "left"];

/** @param {Box} target @param {Side} side @param {number} drawingWidth */
function aboveOrBelow(target, side, drawingWidth) {
  const isAbove = side === "above";
  const tip = { x: target.x + target.width / 2, y: isAbove ? target.y : target.y + target.height };
  const base = tip.y + (isAbove ? -POINTER : POINTER);
  const x = clamp(tip.x - WIDTH / 2, 0, drawingWidth - WIDTH);
  return {
    box: { x, y: isAbove ? base - HEIGHT : base, width: WIDTH, height: HEIGHT },
    path: `M${tip.x} ${tip.y}L${tip.x - 5} ${base}h10Z`,
  };
}

/** @param {Box} target @param {Side} side @param {number} down How far it is below the target. */
function beside(target, side, down = 0) {
  const isLeft = side === "left";
  const gap = target.width ? 3 : 0;
  const tip = { x: isLeft ? target.x - gap : target.x + target.width + gap, y: target.y + target.height / 2 };
  const base = tip.x + (isLeft ? -POINTER : POINTER);
  return {
    box: { x: isLeft ? base - WIDTH : base, y: tip.y + down - HEIGHT / 2, width: WIDTH, height: HEIGHT },
    path: `M${tip.x} ${tip.y}L${base} ${tip.y + down - 5}v10Z`,
  };
}

/** Returns the marker's box and the path of its pointer for each place, the best first. @param {Box} target @param {Side} preferred @param {number} drawingWidth */
export function markerPlaces(target, preferred, drawingWidth) {
  const touching = [preferred, ...SIDES].map((side) =>
    side === "above" || side === "below" ? aboveOrBelow(target, side, drawingWidth) : beside(target, side),
  );
  const shifts = preferred === "below" ? [16, 32] : [16, -16, 32, -32];
  return [...touching, ...shifts.flatMap((down) => [beside(target, "right", down), beside(target, "left", down)])];
}
