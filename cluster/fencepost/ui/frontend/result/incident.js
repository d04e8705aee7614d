// The Result page of an incident: its symptom, one picture with and without the fix, the cause and the fix.

import { canSimulate, embedded, isRecorded } from "../app/backend.js";
import { button, h } from "../draw/dom.js";
import { isEdited } from "../experiment/draft.js";
import { count } from "../format.js";
import { incidentPicture } from "./incident-picture.js";

/** In the units of a drawing. result.css has the same limit. */
const WIDTH_MAX = 1008;

/** The incident whose settings were opened. They stay open while it is changed and run again. @type {string | undefined} */
let edited;

/** The story, if it heads the page. A comparison that the user asked for starts with its table. @param {Session} session */
export function leadingStory({ player, other, comparison, origin }) {
  if (other || player.error) return null;
  if (!comparison) return player.summary?.incident;
  const isSavedFolder = Boolean(origin.run) && !comparison.experiment;
  const isAsExpected = !["bad", "warn"].includes(comparison.tone);
  return isSavedFolder && isAsExpected ? player.summary?.incident : null;
}

/** @param {Session} session */
export function hidesSettings(session) {
  const { player, other, comparison } = session;
  const isRunningAlone = !player.isComplete && !other && !comparison;
  const isIncident = leadingStory(session) || (isRunningAlone && player.head.is_incident);
  if (isIncident && isEdited(session)) edited = session.name;
  return Boolean(isIncident) && edited !== session.name;
}

/** The run with the fix, or the one without it if this has it. @param {Session} session @param {IncidentStory} story @returns {Source | null} */
function counterpartSource({ source, player: { head }, isChangeable }, story) {
  if (embedded?.counterpart) return embedded.counterpart;
  if (!isChangeable && !isRecorded({ ...source, variant: "fix" })) return null;
  if (story.is_fixed) return source.variant === "fix" ? { ...source, variant: "" } : null;
  if (!source.run && "fix" in (head.changes ?? {})) return { ...source, variant: "fix" };
  return story.fix_scenario ? { scenario: story.fix_scenario, seed: String(head.seed), variant: "fix" } : null;
}

/** The source of the second run in the picture of an incident. @param {Session} session */
export function drawnCounterpart(session) {
  const story = !session.comparison && leadingStory(session);
  return story ? counterpartSource(session, story) : null;
}

/** It starts only when the first run has ended, because both need the same CPU. @param {Session} session @param {IncidentStory} story */
function counterpartOf(session, story) {
  const { player, comparison, row } = session;
  if (!player.end) return null;
  if (!comparison) {
    const source = counterpartSource(session, story);
    return source && session.backgroundRun(source);
  }
  const saved = comparison.rows.flatMap(({ runs }, i) => (i === row ? [] : session.backgroundRun(runs[0].source)));
  return saved.find(
    ({ head, summary }) => head.target === player.head.target && summary?.incident?.is_fixed === !story.is_fixed,
  );
}

/** Why the other run is not in the picture. @param {Player} other @param {IncidentStory} story */
function counterpartStatus({ error, end, summary, disconnected }, story) {
  const which = story.is_fixed ? "without the fix" : "with the fix";
  if (error) return h("span.loss", {}, `The run ${which} failed. ${error.cause} ${error.remedy}`);
  if (disconnected) return h("span.loss", {}, "The connection to Fencepost is lost. Reconnecting…");
  if (!end || !summary) return `Running it ${which}…`;
  if (summary.incident?.is_fixed === !story.is_fixed) return null;
  return h("span.bold.loss", {}, `The run ${which} is not as described here, and is not drawn. ${summary.closing}`);
}

/** @param {string} label @param {string} text @param {string[]} [settings] */
function paragraph(label, text, settings = []) {
  const lines = settings.map((setting) => h("div.fix-setting", {}, h("code", {}, setting)));
  return h("div", {}, h("h2", {}, label), h("p", {}, text), lines);
}

/** @param {Session} session @param {IncidentStory} story @param {number} width @param {Child} details */
export function incidentPage(session, story, width, details) {
  const { player } = session;
  const [[symptomLabel, symptom], cause, fix] = story.paragraphs;
  const other = counterpartOf(session, story);
  const status = other && counterpartStatus(other, story);
  const runs = [{ story, player }];
  if (other?.summary?.incident && !status) runs.push({ story: other.summary.incident, player: other });
  if (story.is_fixed) runs.reverse();
  const source = drawnCounterpart(session);
  const command = !source && !session.comparison && story.fix_command;
  const canCompare = source && canSimulate && !story.is_fixed;
  const notes = player.summary?.warnings.length;
  const openSettings = () => {
    edited = session.name;
    session.update();
  };
  return h(
    "div",
    { id: "incident" },
    h(
      "h1",
      { id: "headline", tabindex: 0, "aria-describedby": "term" },
      symptomLabel === "Symptom" ? symptom : `${symptomLabel}: ${symptom}`,
    ),
    h("div.incident-picture", {}, incidentPicture(session, runs, Math.min(width, WIDTH_MAX))),
    h(
      "p.soft",
      { id: "fix-status", role: "status" },
      status,
      command && ["Compare with the fix: ", h("code", {}, command)],
    ),
    h("div.cause-and-fix", {}, paragraph(...cause), paragraph(...fix, story.fix_settings)),
    h(
      "div.row.next-steps",
      {},
      player.end &&
        player.frames.length > 0 &&
        button("Watch it happen", () => session.watch(), "primary", { id: "watch" }),
      canSimulate && hidesSettings(session) && button("Change the experiment", openSettings, "outline"),
    ),
    h(
      "details",
      {},
      h(
        "summary.soft",
        {},
        notes ? `Details: checks, figures and ${count(notes, "note")}` : "Details: checks and figures",
      ),
      details,
      canCompare && button("Compare all figures with the fix", () => session.compare(source), "link"),
    ),
  );
}
