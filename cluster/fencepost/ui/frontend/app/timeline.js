// The timeline: marks, and the lanes that the current view supplies.

import { h } from "../draw/dom.js";
import { crossPath, Drawing, diamondPath } from "../draw/drawing.js";
import { SECOND, seconds, shorten, shortenStart } from "../format.js";
import { faultsOf } from "../model/state.js";
import { overtimeOf, timeAxis } from "../model/time-axis.js";

/** @typedef {{start: number, end: number}} Period */

const LANE = 17;
const SHORTENED_LENGTH_MIN = 20;
const TOOLTIP_LINES_MAX = 8;
/** The other kinds of mark are changes of state. */
const ACTIONS = ["fault", "heal", "step"];
const CIRCLE = "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0";
/** Most important first. @type {Record<string, string>} */
const SIGNS = {
  loss: crossPath(0, 0, 4),
  fault: "M1 -8L-5 1H-1L-2 8L5 -2H1Z",
  cut: crossPath(0, 0, 4),
  election: diamondPath(0, 0, 5),
  controller: diamondPath(0, 0, 5),
  rebalance: diamondPath(0, 0, 5),
  heal: "M0 -5V5M-5 0H5",
  abort: CIRCLE,
  fenced: CIRCLE,
  isr: CIRCLE,
  cleanup: CIRCLE,
  step: CIRCLE,
};

/** @param {Player} player @returns {Lane} */
function faultLane(player) {
  return {
    name: "Faults",
    segments: player.segments(["faults"], (get) => {
      const text = faultsOf(get)
        .map((fault) => fault.text)
        .reverse()
        .join("; ");
      return text ? { text, tone: "fault" } : null;
    }),
  };
}

/** @param {Scene[]} scenes One, or two in a comparison. */
function lanesOf(scenes) {
  const [{ session }] = scenes;
  const schedules = scenes.map(({ player }) =>
    faultLane(player)
      .segments.map(({ text, from }) => `${text} ${seconds(from - player.zero, 1)}`)
      .join(),
  );
  const hasSameFaults = new Set(schedules).size === 1;
  return scenes.flatMap((scene, i) => {
    const own = session.view.lanes(scene).filter((lane) => lane.segments.length);
    const faults = [faultLane(scene.player)].filter((lane) => lane.segments.length && !(i && hasSameFaults));
    if (scenes.length === 1) return [...faults, ...own];
    const shift = session.player.zero - scene.player.zero;
    return [...faults, ...own.slice(0, 1)].map((lane) => ({
      name: `${hasSameFaults && faults.includes(lane) ? "A, B" : "AB"[i]} ${lane.name}`,
      segments: lane.segments.map((one) => ({ ...one, from: one.from + shift, to: one.to + shift })),
    }));
  });
}

/** A stale leader loses one record after another. Their marks become one, with the latest count. @param {Mark[]} marks */
export function withLossTotals(marks) {
  const hasSeveralPartitions = new Set(marks.filter(({ kind }) => kind === "loss").map((one) => one.subject)).size > 1;
  /** @type {Map<string, Mark>} */ const growing = new Map();
  return marks.flatMap((mark) => {
    if (mark.kind === "election") growing.delete(mark.subject);
    if (mark.kind !== "loss") return mark;
    const isFirst = !growing.has(mark.subject);
    const total = growing.get(mark.subject) ?? { ...mark };
    total.text = hasSeveralPartitions ? `${mark.subject}: ${mark.text}` : mark.text;
    growing.set(mark.subject, total);
    return isFirst ? total : [];
  });
}

/** A label that is cut short keeps whole words, and enough of them to be understood. Otherwise it is empty. @param {string} text @param {number} characters */
export function fittingLabel(text, characters) {
  if (text.length <= characters) return text;
  const words = text.slice(0, Math.max(0, text.lastIndexOf(" ", characters - 1))).replace(/[,;:]$/, "");
  return words.length >= SHORTENED_LENGTH_MIN ? `${words}…` : "";
}

/**
 * Marks that would overlap form a row, with one of each kind: the first action, or the last state.
 * @param {Mark[]} marks @param {(t: number) => number} x
 */
export function markGroups(marks, x) {
  /** @type {{x: number, marks: (Mark & {texts: string[]})[]}[]} */ const groups = [];
  for (const one of marks) {
    const [group, mark] = [groups.at(-1), { ...one, texts: [one.text] }];
    const earlier = group?.marks.find((other) => other.kind === mark.kind);
    if (!group || x(mark.t) - group.x >= 14 * group.marks.length) groups.push({ x: x(mark.t), marks: [mark] });
    else if (!earlier) group.marks.push(mark);
    else Object.assign(earlier, ACTIONS.includes(mark.kind) ? {} : one, { texts: [...earlier.texts, one.text] });
  }
  return groups;
}

/** @param {Drawing} d @param {Session} session @param {(t: number) => number} x @param {Period} range */
function drawMarks(d, session, x, { start, end }) {
  const shown = withLossTotals(session.marks).filter(({ t }) => start <= t && t <= end);
  const groups = markGroups(shown, x);
  const order = Object.keys(SIGNS);
  for (const [g, group] of groups.entries()) {
    for (const [i, { kind, texts, index }] of group.marks.entries()) {
      const props = {
        class: `sign ${kind}`,
        transform: `translate(${Math.min(d.width - 6, group.x + i * 14)} 9)`,
        onclick: () => session.seekFrame(index),
      };
      d.add(
        "nodes",
        "g",
        props,
        h("title", {}, texts.slice(-TOOLTIP_LINES_MAX).join("\n")),
        h("rect", { x: -7, y: -9, width: 14, height: 18 }),
        h("path", { d: SIGNS[kind] }),
      );
    }
    const [main] = group.marks.toSorted((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
    const from = group.x + group.marks.length * 14 - 4;
    const space = (groups[g + 1]?.x ?? d.width) - from - 8;
    const label = fittingLabel(main.text, space / 6.4);
    if (label) d.text(from, 13, label, `small ${["loss", "fault"].includes(main.kind) ? main.kind : "soft"}`);
  }
}

/** The labels of the time axis. While it follows a live cluster, they count back from the present. @param {Session} session @param {Period} range @param {number} width */
function ticksOf({ player, following }, { start, end }, width) {
  const axis = timeAxis(start, end, overtimeOf(player)?.from);
  const span = axis.span / SECOND;
  const every = [0.5, 1, 2, 5, 10, 20, 60, 120, 600, 3600].find((step) => span / step < width / 90) ?? 86_400;
  const isRelative = player.isLive && following;
  const origin = isRelative ? end : player.zero;
  const earliest = isRelative ? start : Math.max(start, player.start);
  const ticks = [];
  for (let s = Math.ceil((earliest - origin) / SECOND / every) * every; origin + s * SECOND <= end; s += every)
    ticks.push({ t: origin + s * SECOND, text: !isRelative ? `${s} s` : s ? `${-s} s ago` : "now" });
  if (axis.compression === 1) return ticks;
  return [
    ...ticks.filter(({ t }) => t + (every * SECOND) / 2 < axis.from),
    ...[axis.from, end].map((t) => ({ t, text: `${Number(seconds(t - origin, 1))} s` })),
  ];
}

/** @param {Drawing} d @param {Scene[]} scenes @param {(t: number) => number} x @param {Period} range @param {number} y */
function drawOvertime(d, scenes, x, { start, end }, y) {
  const [{ player }] = scenes;
  const overtime = overtimeOf(player);
  if (!overtime) return;
  const stop = x(overtime.loadUntil);
  d.text(0, y + 11, scenes.length > 1 ? "A Load" : "Load", "small soft");
  d.text(stop - 5, y + 11, `stopped at ${seconds(overtime.loadUntil - player.zero, 1)} s`, "small soft end");
  d.path(`M${stop} 17V${y + LANE + 4}`, "load-stop");
  if (timeAxis(start, end, overtime.from).compression === 1) return;
  const [left, right] = [x(overtime.from), x(end)];
  d.rect(left, y + LANE - 1, right - left, 5, "band hatched");
  if (right - left > 180) d.label((left + right) / 2, y + LANE + 20, "time compressed", "small soft", 0.5);
}

/** @param {Scene[]} scenes @param {number} width @param {(t: number) => number} x @param {Period} range @param {string} marksName */
function drawTracks(scenes, width, x, range, marksName) {
  const [{ session, player }] = scenes;
  const d = new Drawing(width);
  drawMarks(d, session, x, range);
  d.text(0, 13, marksName, "small soft");
  let y = 20;
  for (const { name, segments } of marksName ? session.view.lanes(scenes[0]) : lanesOf(scenes)) {
    const isNumbered = /\d$/.test(name);
    d.text(0, y + 11, (isNumbered ? shortenStart : shorten)(name, x(-Infinity) / 6.7), "small soft");
    let drawn = 0;
    for (const { from, to, text, short = text, tone = "" } of segments) {
      const size = x(to) - x(from);
      const least = tone === "tick" || tone === "hatched" ? 0 : 0.5;
      if (to < Math.max(player.start, range.start) || from > range.end || size < least || x(to) < drawn + 2) continue;
      drawn = x(to);
      const box = { x: x(from), y, width: Math.max(1.5, size - 1), height: LANE - 3 };
      const room = (size - 6) / 6.5;
      const label = fittingLabel(text.length > room ? short : text, room);
      d.add("cells", "rect", { ...box, class: `band ${tone}` }, ...(label === text ? [] : [h("title", {}, text)]));
      if (label) d.text(x(from) + 4, y + 11, label, `small inert ${tone}`);
    }
    y += LANE;
  }
  drawOvertime(d, scenes, x, range, y);
  y += overtimeOf(player) ? LANE + 4 : 4;
  d.path(`M${x(-Infinity)} ${y}H${x(Infinity)}`, "link strong");
  for (const { t, text } of ticksOf(session, range, width)) d.label(x(t), y + 16, text, "small soft", 0.5);
  return { group: d.group(), axis: y };
}

/** The tracks change only when the run grows or the view changes. @type {WeakMap<Player, ReturnType<typeof drawTracks> & {key: string}>} */
const cache = new WeakMap();

/** @param {Scene[]} scenes @param {number} width */
export function slider(scenes, width) {
  const [{ session, player }] = scenes;
  const { length, zero, time } = player;
  const range = session.timelineRange;
  const { start, end } = range;
  /** In the playground, the marks stand for the faults, which then get no lane. */
  const marksName = session.editor ? "Your actions" : "";
  const left = width < 600 ? 82 : 104;
  const extent = width - left - 6;
  const axis = timeAxis(start, end, overtimeOf(player)?.from);
  /** @param {number} t */
  const x = (t) => left + axis.share(t) * extent;
  const key = JSON.stringify([
    width,
    session.view.name,
    session.changed,
    player.isLive && [session.following, session.liveSpan, Math.floor((2 * end) / SECOND)],
    marksName && session.marks.length,
    scenes.map((scene) => [scene.focus, scene.player.isComplete, Math.floor((2 * scene.player.length) / SECOND)]),
  ]);
  let tracks = cache.get(player);
  if (tracks?.key !== key) {
    tracks = { key, ...drawTracks(scenes, width, x, range, marksName) };
    cache.set(player, tracks);
  }
  /** @param {PointerEvent} event */
  const scrub = (event) => {
    const svg = /** @type {Element} */ (event.currentTarget);
    if (event.type === "pointerdown" && !(event.target instanceof Element && event.target.closest(".sign")))
      svg.setPointerCapture(event.pointerId);
    if (!svg.hasPointerCapture(event.pointerId)) return;
    const box = svg.getBoundingClientRect();
    session.pause();
    player.seek(axis.timeAt((((event.clientX - box.left) / box.width) * width - left) / extent));
    if (event.type === "pointerup") session.save();
    else session.update();
  };
  return h(
    "svg.drawing",
    {
      id: "timeline",
      viewBox: `0 0 ${width} ${tracks.axis + 20}`,
      role: "slider",
      tabindex: 0,
      "aria-label": "Time",
      "aria-valuemin": 0,
      "aria-valuemax": seconds(length - zero),
      "aria-valuenow": seconds(time - zero),
      onpointerdown: scrub,
      onpointermove: scrub,
      onpointerup: scrub,
    },
    tracks.group,
    h("path.watermark", { d: `M${x(time)} 17V${tracks.axis}` }),
    h("circle.solid", { cx: x(time), cy: tracks.axis, r: 6 }),
  );
}
