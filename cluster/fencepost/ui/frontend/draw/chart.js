// A step chart on the run's time axis, with the faults shaded and the value at the playhead.

import { number, seconds, shorten } from "../format.js";
import { bisect } from "../model/arrays.js";
import { faultsOf } from "../model/state.js";
import { overtimeOf, timeAxis } from "../model/time-axis.js";
import { textWidth } from "./drawing.js";

/** @param {Series} series @param {number} time */
export const valueAt = ({ points }, time) => points[bisect(points, (point) => point.t <= time) - 1]?.value ?? null;

/** @param {Drawing} d @param {Player} player @param {Box} box @param {string} title @param {Series[]} series */
export function drawChart(d, player, box, title, series) {
  const { start, zero, time } = player;
  const length = zero + Math.max(...d.shared("length", [player.length - zero]));
  const overtime = overtimeOf(player);
  const duration = Math.max(...d.shared("duration", [(overtime?.from ?? player.length) - zero]));
  const axis = timeAxis(start, length, zero + duration);
  const left = box.x + 42;
  const right = box.x + box.width;
  const top = box.y + 24;
  const bottom = box.y + box.height - 20;
  /** @param {number} t */
  const x = (t) => Math.round(left + axis.share(t) * (right - left));
  const visible = series.map(({ points }) =>
    points.slice(Math.max(0, bisect(points, (point) => point.t <= start) - 1)),
  );
  const own = visible.flat().reduce((most, point) => Math.max(most, point.value ?? 0), 1);
  const peak = Math.ceil(Math.max(...d.shared(`peak of ${title}`, [own])));
  for (const { from, to } of player.segments(["faults"], (get) => (faultsOf(get).length ? { text: "" } : null))) {
    d.rect(x(from), top, Math.max(1, x(to) - x(from)), bottom - top, "band fault", {}, "back");
  }
  d.path(`M${left} ${top}H${right}M${left} ${bottom}H${right}`, "rule", "links");
  d.text(left - 5, top + 4, peak < 1e4 ? number(peak) : `${Math.round(peak / 1000)}k`, "small soft end");
  d.text(left - 5, bottom + 3, 0, "small soft end");
  d.text(left, bottom + 13, `${seconds(start - zero, 0)} s`, "small soft");
  d.text(right, bottom + 13, `${seconds(length - zero, 0)} s`, "small soft end");
  if (overtime) d.path(`M${x(overtime.loadUntil)} ${top}V${bottom}`, "load-stop");
  if (axis.compression > 1) {
    d.rect(x(axis.from), bottom, right - x(axis.from), 3, "band hatched");
    d.text(x(axis.from), bottom + 13, `${seconds(duration, 0)} s`, "small soft end");
  }
  let edge = right;
  for (const [i, one] of [...series.entries()].reverse()) {
    let path = "";
    let isDrawing = false;
    for (const { t, value } of visible[i]) {
      const y = (bottom - ((value ?? 0) / peak) * (bottom - top)).toFixed(1);
      if (isDrawing) path += `H${x(t)}`;
      if (value !== null) path += isDrawing ? `V${y}` : `M${x(t)} ${y}`;
      isDrawing = value !== null;
    }
    d.path(isDrawing ? `${path}H${x(player.length)}` : path, `series ${one.style ?? ""}`);
    const value = valueAt(one, time);
    const label = `${one.name} ${value === null ? "–" : number(value)}`.trim();
    d.text(edge, box.y + 14, label, `small bold end ${one.style ?? ""}`);
    edge -= textWidth(label, 13) + 10;
  }
  d.text(box.x, box.y + 14, shorten(title, (edge - box.x) / 6.8), "small bold");
  d.path(`M${x(time)} ${top - 3}V${bottom + 3}`, "cursor");
  return { x: x(time), y: (top + bottom) / 2 };
}
