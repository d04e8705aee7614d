// The playback controls and the timeline of a graded run. Its numbered marks match the lines of the explanation.

import { playbackControls } from "../app/playback.js";
import { button } from "../draw/dom.js";
import { Drawing, textWidth } from "../draw/drawing.js";
import { SECOND, seconds } from "../format.js";
import { isAboutQuorum } from "./quorum-picture.js";

/** @typedef {import("./attempt.js").Attempt} Attempt */

const [LEFT, LANES_TOP, LANE] = [112, 28, 21];

/** Joins neighbors with the same text. @param {{t: number, text: string}[]} points @param {number} end @param {string} tone @returns {Segment[]} */
function segments(points, end, tone) {
  const changes = points.filter((point, i) => point.text !== points[i - 1]?.text);
  return changes
    .map(({ t, text }, i) => ({ from: t, to: changes[i + 1]?.t ?? end, text, tone }))
    .filter((one) => one.text);
}

/** @param {Replay} replay @param {Diagnosis | null} diagnosis @param {number} end @param {boolean} isQuorum @returns {Lane[]} */
function lanesOf({ frames, faults }, diagnosis, end, isQuorum) {
  const times = faults.flatMap((fault) => [fault.start_us, fault.end_us ?? end]).sort((a, b) => a - b);
  const newest = times.map((t) => {
    const fault = faults.findLast((one) => one.start_us <= t && t < (one.end_us ?? end));
    return { t, text: fault ? `${fault.nodes.join(", ")} ${fault.label}` : "" };
  });
  const states = frames.map(({ time_us, metadata }) => ({
    t: time_us,
    text: isQuorum ? metadata.leader : metadata.isr.join(", ") || "empty",
  }));
  const lanes = [
    { name: "Faults", segments: segments(newest, end, "fault") },
    { name: isQuorum ? "Newest leader" : "Controller’s ISR", segments: segments(states, end, "") },
  ];
  if (diagnosis?.kind !== "loss" && diagnosis?.kind !== "stall") return lanes;
  const [from, to] = [diagnosis.steps[0].time_us, diagnosis.steps.at(-1)?.time_us ?? end];
  const lost = diagnosis.records.length;
  const points = lost
    ? [
        { t: from, text: `${lost} at risk` },
        { t: to, text: `× ${lost} lost` },
      ]
    : [{ t: from, text: diagnosis.summary }];
  return [...lanes, { name: lost ? "Records" : "Progress", segments: segments(points, end, "loss") }];
}

/** Marks that are close in time are moved apart. @param {Drawing} d @param {Diagnosis["steps"]} steps @param {(time: number) => number} x */
function drawSteps(d, steps, x) {
  /** @type {number[]} */ const places = [];
  for (const step of steps) places.push(Math.max(x(step.time_us), (places.at(-1) ?? -Infinity) + 23));
  for (const [i, { kind, label }] of steps.entries()) {
    const tone = { call: "", fault: "fault", harm: "loss" }[kind];
    d.add("nodes", "circle", { cx: places[i], cy: 12, r: 10, class: `solid ${tone}` });
    d.text(places[i], 16, i + 1, "name leads small");
    const room = (places[i + 1] ?? d.width + 40) - places[i] - 26;
    if (i === 0) d.text(places[i] - 15, 16, label, "small end");
    else if (textWidth(label, 12) <= room) d.text(places[i] + 15, 16, label, `small ${tone}`);
  }
}

/** @param {Attempt} attempt @param {Replay} replay @param {number} width */
function timeline(attempt, replay, width) {
  const diagnosis = attempt.shown?.diagnosis ?? null;
  const end = Math.max(SECOND, (replay.frames.at(-1)?.time_us ?? 0) * 1.1);
  const x = (/** @type {number} */ time) => LEFT + (time / end) * (width - LEFT);
  const d = new Drawing(width);
  const lanes = lanesOf(replay, diagnosis, end, isAboutQuorum(attempt.entry));
  for (const [row, lane] of lanes.entries()) {
    const y = LANES_TOP + row * LANE;
    d.text(0, y + 12, lane.name, "small soft");
    for (const { from, to, text, tone } of lane.segments) {
      d.rect(x(from), y, x(to) - x(from) - 1, 16, `band ${tone}`);
      if (tone) d.rect(x(from), y, 2.5, 16, `solid ${tone}`);
      if (textWidth(text, 12) + 10 < x(to) - x(from))
        d.text(x(from) + 7, y + 12, text, `small ${tone && `bold ${tone}`}`);
    }
  }
  const axis = LANES_TOP + 3 * LANE + 5;
  d.path(`M${LEFT} ${axis}H${width}`, "cursor soft");
  const tick = SECOND * Math.ceil(end / SECOND / 10);
  for (let time = 0; time <= end; time += tick) {
    d.path(`M${x(time)} ${axis}v4`, "cursor soft");
    d.label(x(time), axis + 17, `${seconds(time, 0)} s`, "small soft", 0.5);
  }
  drawSteps(d, diagnosis?.steps ?? [], x);
  d.path(`M${x(attempt.time)} 22V${axis}`, "span");
  d.add("nodes", "circle", { cx: x(attempt.time), cy: axis, r: 6, class: "solid" });
  /** @param {PointerEvent} event */
  const drag = (event) => {
    const box = /** @type {Element} */ (event.currentTarget).getBoundingClientRect();
    if (event.buttons) attempt.seek(((((event.clientX - box.left) / box.width) * width - LEFT) / (width - LEFT)) * end);
  };
  return d.svg(axis + 21, { id: "call-timeline", onpointerdown: drag, onpointermove: drag, "aria-hidden": "true" });
}

/** @param {Attempt} attempt @param {Replay} replay @param {number} width */
export function playback(attempt, replay, width) {
  return [
    playbackControls(
      {
        isPlaying: attempt.isPlaying,
        togglePlay: () => attempt.togglePlay(),
        step: (direction) => attempt.goTo(attempt.position + direction),
        jump: (direction) => attempt.goTo(direction > 0 ? Infinity : 0),
        jumpNames: ["Start", "End"],
        clock: `${seconds(attempt.time)} s`,
        hint: replay.frames[attempt.position].text,
      },
      button("‹ Previous call", () => attempt.stepCall(-1)),
      button("Next call ›", () => attempt.stepCall(1)),
    ),
    timeline(attempt, replay, width),
  ];
}
