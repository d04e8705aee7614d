// The parts of the Result page that need no run: the headline, the verdict, and the commands of a sweep's row.

import { h } from "../draw/dom.js";
import { rowName } from "./table.js";

/** @param {Headline} headline */
export const heading = ({ text, detail, tone = "" }) =>
  h(
    "div",
    { "aria-live": "polite" },
    h(`h1.${tone}`, { id: "headline", tabindex: 0, "aria-describedby": "term" }, text),
    h("p.soft", { id: "detail" }, detail),
  );

/** @param {Findings} findings */
export const headingOf = ({ sentences: [text, ...others] }) => heading({ text, detail: others.join(" ") });

/** @param {Findings} findings @param {string[]} stated The warnings that the page already has, each followed by its rows. */
export const verdict = ({ closing, expectation, tone, problems = [], warnings }, stated = []) => [
  h(`p.verdict.${["bad", "warn"].includes(tone) ? "bold.loss" : "soft"}`, {}, closing),
  expectation && h("p.soft.expectation", {}, expectation),
  problems.map((text) => h("p.loss.problem", {}, text)),
  warnings.filter((own) => !stated.some((one) => one.includes(own))).map((text) => h("p.warning", {}, `○ ${text}`)),
];

/** @param {Comparison} comparison */
export const causeList = ({ causes = [] }) =>
  causes.length > 0 &&
  h(
    "div",
    { id: "causes" },
    causes.map((cause) => h("p.finding", {}, cause)),
  );

/** Stands in for a row's run in a file that does not have it. @param {Comparison} comparison @param {number} row */
export const replayCommands = (comparison, row) =>
  h(
    "div",
    { id: "selected-run" },
    h("h2", {}, `The runs of ${rowName(comparison, row)}`),
    comparison.rows[row].runs.map(({ source, verdict: label, problem, replay }) =>
      h("p.replay", {}, `Seed ${source.seed}: ${problem || label} `, h("code", {}, replay)),
    ),
    h("p.footnote", {}, "Add --ui to a command to watch its run."),
  );
