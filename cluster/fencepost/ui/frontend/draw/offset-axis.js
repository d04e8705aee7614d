// An axis of offsets that keeps the interesting ones in view and folds the ranges between them, as a diff does.

import { number } from "../format.js";
import { clamp, sum } from "../model/arrays.js";

/** The width of a fold, in cells. */
const FOLD = 1;

/** @param {Offsets[]} windows */
const cost = (windows) => sum(windows.map(({ first, end }) => end - first + FOLD)) - FOLD;

/** @param {Offsets[]} windows */
function merge(windows) {
  /** @type {Offsets[]} */ const merged = [];
  for (const window of windows.toSorted((a, b) => a.first - b.first)) {
    const last = merged.at(-1);
    if (last && window.first <= last.end + FOLD) last.end = Math.max(last.end, window.end);
    else merged.push({ ...window });
  }
  return merged;
}

/**
 * Chooses the ranges to draw in `cells` cells.
 * @param {number[]} points Most important first. @param {number} cells
 * @param {Offsets[]} required These come before the points, if all of them fit.
 */
export function offsetWindows(points, cells, required = []) {
  const high = Math.max(...points);
  const low = Math.max(0, Math.min(Math.min(...points) - 2, ...required.map(({ first }) => first)));
  if (high - low <= cells) {
    // Turn pages instead of scrolling, so that records stand still while the log grows.
    const page = Math.ceil(cells / 4);
    const first = clamp(Math.ceil((high - cells) / page) * page, 0, low);
    return [{ first, end: first + cells }];
  }
  let windows = cost(merge(required)) <= cells ? merge(required) : [];
  /** @param {number} first @param {number} end */
  const include = (first, end) => {
    const wider = merge([...windows, { first: Math.max(0, first), end: Math.min(high, end) }]);
    if (cost(wider) <= cells || !windows.length) windows = wider;
  };
  for (const point of points) include(point - 2, point + 1);
  const gaps = windows.slice(1).map((window, i) => ({ first: windows[i].end, end: window.first }));
  for (const gap of gaps.sort((a, b) => cost([a]) - cost([b]))) include(gap.first, gap.end);
  for (let turn = 0; turn < cells && cost(windows) < cells; turn++) {
    for (const { first, end } of windows) {
      include(first, end + 1);
      include(first - 1, end);
    }
  }
  return windows;
}

/** @param {number[]} points @param {number} left @param {number} width @param {number} size The width of a cell. @param {Offsets[]} required */
export function offsetAxis(points, left, width, size, required = []) {
  let next = left;
  const windows = offsetWindows(points, Math.max(4, Math.floor(width / size)), required).map((window) => {
    const x = next;
    next += (window.end - window.first + FOLD) * size;
    return { ...window, x };
  });
  return {
    size,
    windows,
    /** The left edge of an offset. A folded offset maps to its fold. @param {number} offset */
    x(offset) {
      const window = windows.findLast((one) => one.first <= offset);
      return window ? window.x + (Math.min(offset, window.end + FOLD / 2) - window.first) * size : left;
    },
    /** The visible offsets of a range. @param {number} first @param {number} end */
    *offsets(first, end) {
      for (const window of windows) {
        for (let offset = Math.max(first, window.first); offset < Math.min(end, window.end); offset++) yield offset;
      }
    },
    /** Marks the folds in a log that ends at `end`. @param {Drawing} d @param {number} y @param {number} end */
    drawFolds(d, y, end) {
      for (const [i, window] of windows.slice(1).entries()) {
        if (end <= windows[i].end) break;
        const title = {
          tag: "title",
          props: {},
          children: [`${number(window.first - windows[i].end)} offsets not shown`],
        };
        d.add("text", "text", { x: window.x - (FOLD * size) / 2, y, class: "soft middle" }, "…", title);
      }
    },
  };
}
