// The figures of several runs, as a table with bars and as plots. A row or a point opens its run.

import { button, h } from "../draw/dom.js";
import { capitalize, count } from "../format.js";

/** @typedef {(row: number, seed?: string) => void} OpenRow */

const BARS_BESIDE_MAX = 4;
const ROOMY_ROWS_MAX = 6;
const DASHES = ["none", "4 3", "1 3", "9 3 2 3", "12 5"];
const SERIES_COLORS = 6;
let showsMinor = false;

/** Such as "acks=1, linger.ms=5". @param {Comparison} comparison @param {number} row */
export const rowName = ({ headings, rows }, row) =>
  rows[row].labels
    .map((label, i) => (["variant", "failure"].includes(headings[i]) ? label : `${headings[i]}=${label}`))
    .join(", ");

/** @param {ComparedRow["cells"][number]} cell @param {Props} props */
function figureCell({ text, share, limit_share: limit, is_harm: isHarm }, props = {}) {
  const bar = h(`i.amount.${isHarm ? "is-harm" : ""}.${share ? "" : "is-zero"}`, { style: `--share: ${share}` });
  return h("td", props, limit ? h("span.limited", { style: `--limit: ${limit}` }, bar) : bar, text);
}

/** @param {Comparison["columns"][number]} column */
const figureHeading = ({ title, sentence, limit }) =>
  h("th", { scope: "col", title: sentence }, capitalize(title), limit && h("div.limit", {}, limit));

/** @param {Comparison} comparison @param {number} index @param {number} selected */
const openerProps = (comparison, index, selected) => ({
  type: "button",
  disabled: !comparison.rows[index].runs.length,
  "aria-label": rowName(comparison, index),
  "aria-pressed": String(index === selected),
});

/** @param {ComparedRow} row */
const verdictTone = (row) => (row.needs_attention ? "loss" : "soft");

/** @param {Comparison} comparison @param {number[]} shown @param {number} selected @param {OpenRow} open */
function sideBySide(comparison, shown, selected, open) {
  const { columns, rows } = comparison;
  const { headings = [], groups = [], lines = [] } = comparison.side_by_side ?? {};
  const names = [
    headings.map((heading) => h("th", { scope: "col", rowspan: 2 }, heading)),
    groups.map((group) => h("th", { scope: "colgroup", colspan: shown.length + 1 }, group)),
  ];
  const titles = groups.map(() => [
    h("th.group-start", { scope: "col" }, "Verdict"),
    shown.map((i) => figureHeading(columns[i])),
  ]);
  /** @param {number} index */
  const group = (index) => {
    const row = rows[index];
    const props = { onclick: () => row.runs.length && open(index) };
    const label = `${rowName(comparison, index)}: ${row.verdict}`;
    const opener = h("button", { ...openerProps(comparison, index, selected), "aria-label": label }, row.verdict);
    return [h(`td.group-start.${verdictTone(row)}`, props, opener), shown.map((i) => figureCell(row.cells[i], props))];
  };
  const body = lines.map((line) =>
    h(
      "tr",
      {},
      line.labels.map((label) => h("th", { scope: "row" }, label)),
      line.rows.map(group),
    ),
  );
  return [h("thead", {}, h("tr", {}, names), h("tr", {}, titles)), h("tbody", {}, body)];
}

/** @param {Comparison} comparison @param {number[]} shown @param {number} selected @param {OpenRow} open */
function rowByRow(comparison, shown, selected, open) {
  const { headings, columns, rows } = comparison;
  const titles = [
    headings.map((heading) => h("th", { scope: "col" }, heading)),
    shown.map((i) => figureHeading(columns[i])),
    h("th", { scope: "col" }, "Verdict"),
  ];
  const body = rows.map(({ labels: [first, ...others], cells, verdict, runs }, index) => {
    const opener = openerProps(comparison, index, selected);
    return h(
      "tr",
      { onclick: () => runs.length && open(index) },
      [h("button", opener, first), ...others].map((label) => h("th", { scope: "row" }, label)),
      shown.map((i) => figureCell(cells[i])),
      h(`td.${verdictTone(rows[index])}`, {}, verdict),
    );
  });
  return [h("thead", {}, h("tr", {}, titles)), h("tbody", {}, body)];
}

/** @param {Comparison} comparison @param {number} selected @param {OpenRow} open @param {() => void} update */
export function comparisonTable(comparison, selected, open, update) {
  const { headings, columns, rows, legend, short_legend: shortLegend = "", notes = [] } = comparison;
  const minor = columns.filter((column) => column.is_minor).length;
  const shown = [...columns.keys()].filter((i) => showsMinor || !columns[i].is_minor);
  const layout = comparison.side_by_side ? sideBySide : rowByRow;
  const toggle = () => {
    showsMinor = !showsMinor;
    update();
  };
  const style = `${shown.length + headings.length - 1 > BARS_BESIDE_MAX ? "many-columns" : ""}.${rows.length > ROOMY_ROWS_MAX ? "many-rows" : ""}`;
  return [
    h(
      `div.compared-runs.${style}.${comparison.side_by_side ? "side-by-side" : ""}`,
      { tabindex: 0, role: "group", "aria-label": "Figures" },
      h("table", { id: "results" }, layout(comparison, shown, selected, open)),
    ),
    h(
      "p.footnote",
      {},
      notes.map((note) => `${capitalize(note)}. `),
      `${showsMinor || !minor ? legend : shortLegend} `,
      minor > 0 && button(showsMinor ? "Fewer figures" : `Show ${count(minor, "more figure")}`, toggle, "link"),
    ),
  ];
}

/** @param {PlotPoint} point @param {number} radius @param {number} top @param {OpenRow} open */
function plotPoint(
  { row, seed, x, heights, has_unknown: hasUnknown, is_lower_bound: isLowerBound, text },
  radius,
  top,
  open,
) {
  const [low, median, high] = heights ?? [];
  return h(
    "g",
    { role: "button", "aria-label": text, onclick: () => open(row, seed) },
    h("title", {}, text),
    heights && [h("path", { d: `M${x} ${low}V${high}` }), h("circle", { cx: x, cy: median, r: radius })],
    heights && isLowerBound && h("text.end.bold", { x: x - radius - 3, y: high - 5 }, "≥"),
    hasUnknown && h("text.middle.bold", { x, y: top - 14 }, "?"),
  );
}

/** @param {Plot} plot @param {OpenRow} open */
function plotFigure({ title, x_title: xTitle, x_ticks: xTicks, y_ticks: yTicks, thresholds = [], series, area }, open) {
  const { left, right, top, bottom } = area;
  /** @param {number} i @param {string} d @param {Child} points */
  const line = (i, d, points = null) =>
    h(
      `g.sweep-series.e${i % SERIES_COLORS}`,
      {},
      h("path", { d, "stroke-dasharray": DASHES[i % DASHES.length] }),
      points,
    );
  // Later series have smaller points, so that equal values stay visible.
  const radii = series.map((_, i) => 6 + (6 * (series.length - 1 - i)) / series.length);
  return h(
    "figure",
    {},
    h("h2", {}, title),
    h(
      "svg.soft",
      { viewBox: `-20 ${top - 32} ${right + left} ${bottom - top + 90}`, role: "group", "aria-label": title },
      yTicks.map(([y, label]) => [
        h("path.level", { d: `M${left - 20} ${y}H${right + 20}` }),
        h("text.end", { x: left - 26, y: y + 6 }, label),
      ]),
      xTicks.map(([x, label]) => h("text.middle", { x, y: bottom + 28 }, label)),
      h("text.middle", { x: (left + right) / 2, y: bottom + 52 }, xTitle),
      thresholds.map(([x, label]) => [
        h("path.threshold", { d: `M${x} ${top - 8}V${bottom + 8}` }),
        h("text.middle.bold", { x, y: top - 14 }, thresholds.length > 1 ? label : `threshold ${label}`),
      ]),
      series.map(({ path, points }, i) =>
        line(
          i,
          path,
          points.map((point) => plotPoint(point, radii[i], top, open)),
        ),
      ),
    ),
    h(
      "figcaption.row.footnote",
      {},
      series.map(
        ({ label }, i) =>
          label && h("span", {}, h("svg", { width: 30, height: 8, "aria-hidden": "true" }, line(i, "M0 4H26")), label),
      ),
    ),
  );
}

/** @param {Comparison} comparison @param {OpenRow} open */
export const sweepPlots = ({ plots = [], rows }, open) =>
  plots.length > 0 &&
  rows.length > 1 &&
  h(
    "section",
    {},
    h(
      "div.sweep-plots",
      {},
      plots.map((plot) => plotFigure(plot, open)),
    ),
    h("p.footnote", {}, "A point is the median of its seeds, and a bar their range. Select one to open its run."),
  );
