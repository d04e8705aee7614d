// The steps, partitions and clients of a whole run on one time axis, as in the terminal and the report.

import { h } from "../draw/dom.js";
import { count, number } from "../format.js";

/** A caption that would start beyond this percentage ends there instead. */
const CAPTION_LEFT_MAX = 60;

/** @param {LaneChart["boxes"][number]} row */
function periodLane({ name, boxes, caption, longest }) {
  const start = boxes[0]?.left ?? 0;
  const style =
    start > CAPTION_LEFT_MAX ? `margin-right: ${100 - start}%; text-align: right` : `margin-left: ${start}%`;
  return [
    h(`p.${caption ? "fault" : ""}`, {}, name),
    h(
      "div.periods",
      {},
      boxes.map(({ left, width, tone, text }) =>
        h(`i.is-${tone}`, { style: `left: ${left}%; width: ${width}%`, title: text }, text),
      ),
      caption && h("p.fault", { style }, caption),
    ),
    h("p", {}, longest),
  ];
}

/** @param {LaneChart["clients"][number]} row */
function clientLane({ name, verb, note, height_px: height, curves: [curve] }) {
  const tone = curve.is_harm ? "loss" : "soft";
  const hasFailed = !["", "0"].includes(curve.failed);
  const figures = [
    curve.longest,
    hasFailed && `${curve.failed} failed`,
    curve.unknown > 0 && `${number(curve.unknown)} unknown`,
  ];
  const viewBox = `0 ${1 - height} 100 ${height}`;
  return [
    h("p", {}, h("b", {}, name), h("span.soft", {}, ` ${verb}`)),
    h(
      `div.${tone}`,
      {},
      note && h("p.soft", {}, note),
      h(
        "svg",
        { viewBox, height: height / 2, preserveAspectRatio: "none", "aria-hidden": "true" },
        h("g", { transform: "scale(1 -1)" }, h("path", { d: curve.waits }), h("path.failures", { d: curve.failures })),
      ),
    ),
    h(`p.${tone}`, {}, figures.filter(Boolean).join(", ")),
  ];
}

/** @param {LaneChart} chart */
export function lanes({ ticks, boxes, clients, hidden, is_compressed: isCompressed }) {
  if (!boxes.length && !clients.length) return null;
  const labels = ticks.map(({ place, label }) => h("span", { style: `left: ${place}%` }, label));
  const hasFailures = clients.some(({ curves }) => curves[0].failures);
  return h(
    "section",
    {},
    h("h2", {}, "The whole run"),
    h(
      `div.run-lanes${isCompressed ? ".is-compressed" : ""}`,
      { id: "timeline" },
      boxes.map(periodLane),
      clients.map(clientLane),
      [h("p"), h("div.times.soft", { "aria-hidden": "true" }, labels), h("p.soft", {}, "longest")],
    ),
    h(
      "p.footnote",
      {},
      clients.length > 0 && "A curve is the age of the oldest record that was still waiting. ",
      hasFailures && "A tick is a send that failed, or whose outcome is unknown. ",
      isCompressed && `Time is compressed in the striped part, after ${ticks.at(-2)?.label}. `,
      hidden > 0 && `Not shown: ${count(hidden, "lane")}.`,
    ),
  );
}
