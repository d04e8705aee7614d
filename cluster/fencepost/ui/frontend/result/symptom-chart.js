// An incident's symptom over time, with and without the fix. scenario/run/phases/incident_chart.py measures the curves.

import { h } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { number, shorten } from "../format.js";
import { clamp } from "../model/arrays.js";

/** @typedef {{name: string, tone: string, curve: SymptomCurve}} NamedCurve */
/** @typedef {{x: (seconds: number) => number, y: (value: number) => number, lengthS: number, top: number}} Axes */

const LEFT = 56;
const BOTTOM = 270;
const NAMES_WIDTH = 150;
const LINE_HEIGHT = 19;
const NAME_HEIGHT = 44;
const STEPS_MAX = 5;
/** A chart that is narrower has the names of its curves below it. */
const NARROW = 560;

/** Round numbers from 0 to at least `peak`. @param {number} peak @param {number} leastStep */
function ticksTo(peak, leastStep) {
  const rough = Math.max(peak / 5, leastStep);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10);
  return Array.from({ length: Math.max(1, Math.ceil(peak / step)) + 1 }, (_, i) => i * step);
}

/** The first run's steps are shaded. One that only the fix has is a line in its color. @param {NamedCurve[]} runs */
function markedSteps([first, second]) {
  const shared = first.curve.steps.map((step) => ({ ...step, tone: "fault" }));
  const added = (second?.curve.steps ?? []).filter(({ name }) => !shared.some((step) => step.name === name));
  return [...shared, ...added.map((step) => ({ ...step, tone: "fixed" }))];
}

/** @param {Drawing} d @param {Axes} axes @param {ReturnType<typeof markedSteps>} steps */
function drawSteps(d, { x, top }, steps) {
  for (const [row, { text, periods, tone }] of steps.slice(0, STEPS_MAX).entries()) {
    const y = row * LINE_HEIGHT;
    for (const [i, [from, to]] of periods.entries()) {
      if (tone === "fault") d.rect(x(from), top, x(to) - x(from), BOTTOM - top, "band fault", {}, "back");
      const lineTop = i === 0 ? y + 2 : top; // a later line would cross the label
      d.verticalLine(x(from), lineTop, BOTTOM, `cursor dashed ${tone}`);
    }
    d.label(x(periods[0][0]) + 7, y + 14, shorten(text, d.width / 8), tone);
  }
  if (steps.length > STEPS_MAX) d.text(d.width, top - 4, `and ${steps.length - STEPS_MAX} more`, "small soft end");
}

/** @param {Drawing} d @param {Axes} axes @param {number[]} levels @param {boolean} isDuration */
function drawAxes(d, { x, y, lengthS }, levels, isDuration) {
  /** @param {number} level */
  const labelOf = (level) => {
    if (isDuration) return levels[1] < 0.1 ? `${number(level * 1000)} ms` : `${number(level)} s`;
    return level.toLocaleString("en", { notation: "compact" });
  };
  for (const level of levels) {
    d.path(`M${LEFT} ${y(level)}H${x(lengthS)}`, "rule", "links");
    d.text(LEFT - 10, y(level) + 4, labelOf(level), "small soft end");
  }
  for (const time of ticksTo(lengthS, 0.1).filter((tick) => tick <= lengthS))
    d.text(x(time), BOTTOM + 20, `${number(time)} s`, "small soft middle");
}

/** It has a gap wherever the value was unknown. @param {Axes} axes @param {SymptomCurve} curve */
function pathOf({ x, y }, { points }) {
  let path = "";
  let isDrawing = false;
  for (const [time, value] of points) {
    if (value !== null) path += `${isDrawing ? "L" : "M"}${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    isDrawing = value !== null;
  }
  return path;
}

/** Each name is level with the end of its curve, as far as the other leaves room. @param {Axes} axes @param {NamedCurve[]} runs */
function nameLevels({ y, top }, runs) {
  const levels = runs.map(({ curve }) => Math.min(y(curve.points.at(-1)?.[1] ?? 0), BOTTOM - LINE_HEIGHT));
  if (levels.length < 2) return levels;
  const [upper, lower] = levels[0] <= levels[1] ? [0, 1] : [1, 0];
  levels[lower] = Math.max(levels[lower], top + NAME_HEIGHT);
  levels[upper] = Math.min(levels[upper], levels[lower] - NAME_HEIGHT);
  return levels;
}

/** @param {NamedCurve[]} runs The one without the fix is first. @param {number} width */
export function symptomChart(runs, width) {
  const { title, is_duration: isDuration } = runs[0].curve;
  const values = runs.flatMap(({ curve }) => curve.points.map(([, value]) => value ?? 0));
  const levels = ticksTo(Math.max(...values), values.every(Number.isInteger) ? 1 : 0.001);
  const lengthS = Math.max(...runs.map(({ curve }) => curve.length_s));
  const steps = markedSteps(runs);
  const isNarrow = width < NARROW;
  const right = width - (isNarrow ? 16 : NAMES_WIDTH);
  const top = 10 + Math.min(steps.length, STEPS_MAX) * LINE_HEIGHT;
  /** @type {Axes} */
  const axes = {
    x: (seconds) => LEFT + clamp(seconds / lengthS, 0, 1) * (right - LEFT),
    y: (value) => BOTTOM - (value / Math.max(...levels)) * (BOTTOM - top),
    lengthS,
    top,
  };
  const d = new Drawing(width);
  drawAxes(d, axes, levels, isDuration);
  drawSteps(d, axes, steps);
  const namesY = nameLevels(axes, runs);
  for (const [i, { name, tone, curve }] of runs.entries()) {
    const [x, y] = isNarrow ? [(i * width) / 2, BOTTOM + NAME_HEIGHT] : [right + 14, namesY[i] + 4];
    d.path(pathOf(axes, curve), `series symptom ${tone}`, "nodes");
    d.text(x, y, name, `bold ${tone}`);
    d.text(x, y + LINE_HEIGHT, curve.figure, tone);
  }
  const description = runs.map(({ name, curve }) => `${name}: ${curve.figure}.`).join(" ");
  const height = BOTTOM + 28 + (isNarrow ? NAME_HEIGHT : 0);
  return [h("h2", {}, title), d.svg(height, { role: "img", "aria-label": `${title}. ${description}` })];
}
