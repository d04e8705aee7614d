// The one picture of an incident and its fix.

import { h } from "../draw/dom.js";
import { causeMoment, worstMoment } from "./moment.js";
import { drawMoment, momentPicture } from "./run.js";
import { symptomChart } from "./symptom-chart.js";

/** @typedef {{story: IncidentStory, player: Player}} IncidentRun */

const GAP = 32;
const PANEL_WIDTH_MIN = 400;

/** @param {IncidentStory} story */
const lookOf = (story) =>
  story.is_fixed ? { name: "With the fix", tone: "fixed" } : { name: "The incident", tone: "loss" };

/** The same view of both runs, at the same time. @param {Session} session @param {Player} incident @param {Player} fix @param {number} width */
function comparedMoments(session, incident, fix, width) {
  const moment = causeMoment(incident) ?? worstMoment(incident);
  if (!moment) return null;
  const half = (width - GAP) / 2;
  const [columns, panelWidth] = half < PANEL_WIDTH_MIN ? [1, width] : [2, half];
  const at = Math.min(moment.at - incident.zero + fix.zero, fix.length);
  const fixed = drawMoment(session, fix, { ...moment, at }, panelWidth);
  return h(
    "div.incident-panels",
    { style: `grid-template-columns: repeat(${columns}, minmax(0, 1fr))` },
    h("div", {}, h("b.loss", {}, "The incident"), momentPicture(session, incident, panelWidth)),
    fixed &&
      h(
        "div",
        {},
        h("b.fixed", {}, "With the fix"),
        h("h2", {}, `At the same time: ${fixed.headline.text}`),
        h("div", fixed.props, fixed.picture),
      ),
  );
}

/** @param {Session} session @param {IncidentRun[]} runs The one without the fix is first. @param {number} width */
export function incidentPicture(session, runs, width) {
  const problems = new Set(runs.flatMap(({ story }) => story.chart_problem || []));
  const warnings = [...problems].map((text) => h("p.warning", {}, `○ ${text}`));
  const curves = runs.flatMap(({ story }) => (story.curve ? { ...lookOf(story), curve: story.curve } : []));
  const [first, second] = runs.map(({ player }) => player);
  if (runs[0].story.curve) return [warnings, symptomChart(curves, width)];
  if (second) return [warnings, comparedMoments(session, first, second, width)];
  return [warnings, momentPicture(session, first, width)];
}
