// The Result page, which is the first page of a run, a comparison and a sweep.

import { canSimulate, embedded, includedRun, isReport, saveFile } from "../app/backend.js";
import { header, noticeOf, runLinks } from "../app/run-screen.js";
import { findingsView } from "../app/why.js";
import { button, h } from "../draw/dom.js";
import { withExperiment } from "../experiment/column.js";
import { draftOf } from "../experiment/draft.js";
import { tuneButton } from "../experiment/tune.js";
import { listed } from "../format.js";
import { chainSection } from "./chain.js";
import { causeList, heading, headingOf, replayCommands, verdict } from "./findings.js";
import { importFindings } from "./imported.js";
import { hidesSettings, incidentPage, leadingStory } from "./incident.js";
import { accountSection, FIRST_OBSTACLES, momentPicture, runButtons, runDetails, unexpectedLines } from "./run.js";
import { comparisonTable, rowName, sweepPlots } from "./table.js";
import { whatIfComparison } from "./what-if.js";

/** Why a run has no summary. @param {Session} session @returns {Headline} */
function pendingHeadline({ player: { error, end, disconnected }, waiting }) {
  if (error) return { text: error.cause, detail: error.remedy, tone: "loss" };
  if (disconnected) return { text: "The connection to Fencepost is lost.", detail: "Reconnecting…", tone: "loss" };
  return end ? { text: "There is no result.", detail: "" } : (waiting ?? { text: "Running…", detail: "" });
}

/** What follows a run's sentences. @param {Session} session @param {Player} player @param {number} width @returns {Child} */
const runFindings = (session, player, width) => [
  player.summary?.throughput.map((line) => h("p.throughput", {}, line)),
  player.summary?.obstacles.slice(0, FIRST_OBSTACLES).map((line) => h("p.obstacle", {}, line)),
  player.summary && unexpectedLines(player.summary).map((line) => h("p.loss.unexpected", {}, line)),
  player.error && h("p.loss", { role: "alert" }, `${player.error.cause} ${player.error.remedy}`),
  h(
    "div",
    {},
    momentPicture(session, player, width, { hasMeasuredHeadline: true }),
    player.end && runButtons(session, player, runLinks(session)),
  ),
];

/** A report has no column that would show them. @param {Player} player */
function libraryNote({ head }) {
  const clients = Object.entries(head.clients ?? {});
  const libraries = [...new Set(clients.map(([, client]) => client.library))].filter(Boolean);
  /** @param {string} library */
  const usersOf = (library) => clients.filter(([, client]) => client.library === library).map(([name]) => name);
  const text = libraries.map((library) => `${library} for ${listed(usersOf(library))}`).join("; ");
  return isReport && text && h("p.soft", { id: "libraries" }, `Client libraries in the run shown: ${text}.`);
}

/** What --why found, in a report. @param {Session} session */
function whySection({ source }) {
  const why = includedRun(source)?.why;
  return why && h("section", { id: "why" }, h("h2", {}, "Why"), findingsView(why));
}

/** @param {Session} session @param {number} width */
function singleRun(session, width) {
  const { player } = session;
  const { summary } = player;
  if (!summary) return heading(pendingHeadline(session));
  return [
    headingOf({ ...summary, sentences: summary.short_sentences ?? summary.sentences }),
    h("div", { id: "recovery" }, summary.recovery),
    verdict({ ...summary, closing: summary.short_closing ?? summary.closing }),
    h("div", {}, libraryNote(player), tuneButton(session, summary), chainSection(summary)),
    h("div", {}, runFindings(session, player, width)),
    whySection(session),
    runDetails(session, summary),
  ];
}

/** @param {Session} session @param {ComparedRow} row */
function seedPicker(session, { runs }) {
  /** @param {Event} event */
  const onchange = (event) => session.openRow(session.row, /** @type {HTMLSelectElement} */ (event.target).value);
  const options = runs
    .toSorted((a, b) => Number(a.source.seed) - Number(b.source.seed))
    .map(({ source: { seed }, verdict }) =>
      h("option", { value: seed, selected: seed === session.source.seed }, `seed ${seed}: ${verdict}`),
    );
  return runs.length > 1 && h("select", { "aria-label": "Run to show", onchange }, options);
}

/** Up to 0.14.0, only such a table had causes. @param {Comparison} comparison */
const hasCases = (comparison) => comparison.has_cases ?? comparison.causes !== undefined;

/** A picture explains a lost record, but only its account explains a wait. @param {Comparison} comparison @param {RunSummary | null | undefined} summary */
function leadsWithAccount(comparison, summary) {
  const isWait = ["send-wait", "read-wait"].includes(summary?.harm?.kind ?? "");
  return Boolean(summary?.accounts?.length) && (isWait || hasCases(comparison));
}

/** @param {Session} session @param {Comparison} comparison @param {number} width */
function selectedRun(session, comparison, width) {
  const { row, resultPlayer: player } = session;
  const { summary } = player;
  if (isReport && !session.other && !includedRun(session.source)) return replayCommands(comparison, row);
  // The row may come from another release or backend than this run.
  const { problem } = comparison.rows[row].runs.find(({ source }) => source.seed === session.source.seed) ?? {};
  const isUnexplained = summary?.checks.every((check) => check.is_as_expected);
  const sentences = summary ? [...summary.sentences, summary.recovery] : [player.error ? "" : "Opening this run…"];
  const account = summary && leadsWithAccount(comparison, summary) && accountSection(session, summary);
  const laterSentences = account ? sentences.splice(1) : [];
  const name = (hasCases(comparison) && player.head.variant) || rowName(comparison, row);
  return h(
    "div",
    { id: "selected-run" },
    h(
      "div.row",
      {},
      h("p.grow", { "aria-live": "polite" }, h("b", {}, `${name}: `), sentences.join(" ").trim()),
      seedPicker(session, comparison.rows[row]),
    ),
    h("div", {}, chainSection(summary), account, account && h("p.story", {}, laterSentences.join(" "))),
    problem && isUnexplained && h("p.loss", {}, `In the sweep: ${problem}`),
    comparison.rerun_note && h("p.warning", {}, `○ ${comparison.rerun_note}`),
    summary && verdict({ ...summary, closing: "" }, comparison.warnings),
    summary?.incident?.paragraphs.map(([label, text]) => h("p", {}, h("b", {}, `${label}: `), text)),
    runFindings(session, player, width),
  );
}

/** Follows the hint that all seeds tried the same moments. @param {Session} session @param {Comparison} comparison */
function jitterButton(session, { suggests_jitter: isSuggested }) {
  const add = () => draftOf(session)?.edit({ path: "step-jitter", index: 0, typed: "500ms" });
  return isSuggested && canSimulate && h("p", {}, button("Add step-jitter", add, "link"));
}

/** @param {Session} session @param {Comparison} comparison @param {number} width */
function severalRuns(session, comparison, width) {
  const { summary } = session.resultPlayer;
  /** @type {import("./table.js").OpenRow} */
  const open = (row, seed) => {
    session.openRow(row, seed);
    requestAnimationFrame(() => document.querySelector("#selected-run > .row")?.scrollIntoView({ block: "nearest" }));
  };
  const conclusion = [verdict(comparison), jitterButton(session, comparison), tuneButton(session, comparison)];
  return [
    headingOf(comparison),
    h("div", {}, session.isSweeping ? h("p.soft", {}, "These are the runs so far.") : conclusion),
    h("div", {}, libraryNote(session.resultPlayer)),
    comparisonTable(comparison, session.row, open, session.update),
    causeList(comparison),
    h(
      "div",
      {},
      session.row in comparison.rows &&
        (session.other || session.source !== session.origin) &&
        selectedRun(session, comparison, width),
    ),
    sweepPlots(comparison, open),
    whySection(session),
    summary && runDetails(session, summary, { hasAccount: !leadsWithAccount(comparison, summary) }),
  ];
}

/** What an incident's page folds away. @param {Session} session @param {RunSummary} summary */
function incidentDetails(session, summary) {
  const { player, comparison, row } = session;
  const { sentences, recovery, throughput, obstacles } = summary;
  const lines = [sentences.join(" "), recovery, ...throughput, ...obstacles.slice(0, FIRST_OBSTACLES)];
  return [
    comparison && comparisonTable(comparison, row, (chosen) => session.openRow(chosen), session.update),
    lines.map((line) => h("p", {}, line)),
    verdict(summary),
    h("div", {}, player.end && runButtons(session, player, runLinks(session), false)),
    runDetails(session, summary),
  ];
}

/** @param {Session} session @param {number} width */
function resultOf(session, width) {
  const { player, other } = session;
  const story = leadingStory(session);
  if (story && player.summary) return incidentPage(session, story, width, incidentDetails(session, player.summary));
  const comparison = other && !player.error ? whatIfComparison(session, other) : session.comparison;
  return comparison ? severalRuns(session, comparison, width) : singleRun(session, width);
}

/** @param {ScenarioFile} file */
function scenarioSection({ name, text }) {
  const save = () =>
    saveFile(
      new Blob([text]),
      name.replace(/^.*[/\\]/, "").replace(/(\.ya?ml)?$/, (end) => end || ".yaml"),
    );
  return h(
    "details.about",
    { id: "scenario" },
    h("summary", {}, `Scenario: ${name}`),
    h(
      "p",
      {},
      "The commands on this page read this file, and add their own changes. ",
      button("Save it", save, "link"),
    ),
    h("pre", {}, text),
  );
}

/** A report also has the findings of the command that wrote it, and the scenario's own texts. @param {Session} session @param {number} width */
function reportOf(session, width) {
  const { imported, scenario, about = [] } = embedded ?? {};
  const texts = about.map(([label, text]) => h("p", {}, h("b", {}, `${label}: `), text));
  return [
    imported && importFindings(imported, session.update),
    h("div", {}, resultOf(session, width)),
    leadingStory(session) && whySection(session),
    texts.length > 0 && h("details.about", {}, h("summary", {}, "About the scenario"), texts),
    scenario && scenarioSection(scenario),
  ];
}

/** @param {Session} session @param {{width: number}} space */
export function resultScreen(session, { width }) {
  const content = (isReport ? reportOf : resultOf)(session, width);
  const result = h("div", { id: "result", "aria-busy": isReport && session.isLoading }, content);
  const { main, guide } = hidesSettings(session) ? { main: result, guide: null } : withExperiment(session, result);
  return {
    header: header(session),
    main: [main, noticeOf(session)],
    guide,
    footer: null,
  };
}
