// Metrics view: what would my dashboards show? Kafka's metrics, client latency and consumer lag on the run's time axis.

import { drawChart, valueAt } from "../draw/chart.js";
import { h } from "../draw/dom.js";
import { number } from "../format.js";
import { clamp } from "../model/arrays.js";

/** @typedef {{name: string, unit: string, text: string, normal: number | null, scope?: string}} Metric */

const OVERVIEW = "Overview";
const CHARTS_MAX = 12;

/** Most important first. @param {Player} player @returns {Metric[]} */
const metricsOf = (player) => player.latest("metrics") ?? [];
/** @param {Player} player @param {Metric} metric @returns {Series} */
const seriesOf = (player, { name }) => ({ name: "", points: player.history(`metric/${name}`) });
/** The part of a count of partitions that is due to internal topics. @param {Player} player @param {Metric} metric @returns {Series} */
const internalOf = (player, { name }) => ({
  name: "of which internal",
  style: "soft dashed",
  points: player.history(`internal/${name}`).map(({ t, value }) => ({ t, value: value ?? 0 })),
});
/** @param {Metric} metric @param {number | null} value */
const isAbnormal = ({ normal }, value) => normal !== null && value !== normal;

/** @param {Player} player @param {Metric[]} metrics @param {Metric | undefined} chosen @returns {Headline} */
function headlineOf(player, metrics, chosen) {
  const metric = chosen ?? metrics.find((one) => isAbnormal(one, valueAt(seriesOf(player, one), player.time)));
  if (!metric)
    return {
      text: "No health metric is outside its normal range.",
      detail: "Shaded periods are faults. Metrics can look healthy until the controller detects a failure.",
    };
  const value = valueAt(seriesOf(player, metric), player.time);
  const internal = valueAt(internalOf(player, metric), player.time);
  const parts =
    value && internal ? `: ${number(value - internal)} in your topics, ${number(internal)} in internal topics` : "";
  return {
    text:
      value === null
        ? `${metric.name} has no value at this time.`
        : `${metric.name} is ${number(value)}${parts || (metric.unit && ` (${metric.unit})`)}.`,
    detail: metric.text,
    tone: isAbnormal(metric, value) ? "loss" : "",
  };
}

/** @type {View} */
export const metricsView = {
  name: "metrics",
  title: "Metrics",
  subject: "metric",
  subjects: (player) => (metricsOf(player).length ? [OVERVIEW, ...metricsOf(player).map((metric) => metric.name)] : []),
  empty: { text: "There are no metrics yet.", detail: "" },
  render(d, { player, session, focus, height, isExcerpt }) {
    const metrics = metricsOf(player);
    const chosen = metrics.find((metric) => metric.name === focus);
    const isLesson = Boolean(session.source.predict);
    /** @param {Metric} metric */
    const changes = (metric) =>
      [session.player, session.other].some((run) => run && (seriesOf(run, metric).points.at(-1)?.t ?? 0) > run.start);
    // The quorum's offsets would be mistaken for a partition's, so they appear only beside each other.
    const others = metrics.filter((metric) => metric !== chosen && metric.scope === chosen?.scope);
    const charted = [...others.filter(changes), ...others.filter((metric) => !changes(metric))].slice(
      0,
      session.other || isLesson || isExcerpt ? (chosen ? 0 : session.other ? 3 : 6) : CHARTS_MAX,
    );
    const columns = clamp(Math.floor(d.width / 330), 1, 3);
    const pitch = (d.width + 24) / columns;
    const top = !chosen ? 0 : charted.length || isExcerpt ? clamp(height * 0.55, 150, 240) : Math.max(150, height - 50);
    /** @param {Metric} metric @param {Box} box */
    const chart = (metric, box) => {
      const series = seriesOf(player, metric);
      const internal = internalOf(player, metric);
      const style = isAbnormal(metric, valueAt(series, player.time)) ? "loss" : "";
      d.anchors.set(
        metric.name,
        drawChart(
          d,
          player,
          box,
          `${metric.scope ? `${metric.scope}: ` : ""}${metric.name}${metric.unit && ` (${metric.unit})`}`,
          [
            { ...series, style },
            ...(internal.points.length ? [{ ...internal, name: box.width < 480 ? "internal" : internal.name }] : []),
          ],
        ),
      );
      d.rect(
        box.x,
        box.y,
        box.width,
        box.height,
        "column",
        { onclick: () => session.show("metrics", metric === chosen ? OVERVIEW : metric.name) },
        "top",
      );
    };
    if (chosen) chart(chosen, { x: 0, y: 0, width: d.width, height: top - 8 });
    for (const [i, metric] of charted.entries())
      chart(metric, {
        x: (i % columns) * pitch,
        y: top + Math.floor(i / columns) * 120,
        width: pitch - 24,
        height: 112,
      });
    return {
      height: top + Math.ceil(charted.length / columns) * 120,
      headline: headlineOf(player, metrics, chosen),
      details:
        !session.other && !isLesson && h("p.soft", {}, `The list in the header has all ${metrics.length} metrics.`),
    };
  },
  lanes: () => [],
  shows: (mark) => ["controller", "loss", "fenced"].includes(mark.kind),
};
