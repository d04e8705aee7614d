// An exercise: the learner edits the permitted parts of its scenario, and the server grades the result.

import { embedded, watch } from "../app/backend.js";
import { navigate } from "../app/url.js";
import { h, onSubmit } from "../draw/dom.js";
import { count } from "../format.js";

/** @typedef {{solved: boolean, seed: number, runs: number, explains: string}} Grade */

/** It outlives the session, because the deciding run opens as a new one. */
const attempt = {
  scenario: "",
  answer: "",
  status: "",
  problem: "",
  /** @type {Grade | null} */ grade: null,
  stop: () => {},
};

export function cancelGrading() {
  attempt.stop();
  attempt.status = "";
}

/** @param {Session} session @param {Record<string, string>} parts */
function submit(session, parts) {
  const source = { scenario: session.source.scenario, answer: JSON.stringify(parts) };
  attempt.stop();
  Object.assign(attempt, source, { status: "Grading…", problem: "", grade: null });
  attempt.stop = watch({ ...source, grade: "1" }, ({ progress, end, error }) => {
    if (progress) attempt.status = `Grading: ${progress.done} of ${count(progress.runs, "run")}…`;
    if (error) Object.assign(attempt, { status: "", problem: `${error.cause} ${error.remedy}` });
    if (end) {
      Object.assign(attempt, { status: "", grade: end });
      navigate(
        { ...source, seed: String(end.seed), predict: "1" },
        null,
        `t=${session.player.head.duration_s}&view=${session.view.name}`,
      );
    }
    session.update();
  });
  session.update();
}

/** @param {Session} session @returns {Child} */
function feedback({ source, player }) {
  const { status, problem, grade } = attempt;
  if (attempt.scenario !== source.scenario) return null;
  if (status || problem) return h(problem ? "p.loss" : "p", {}, status || problem);
  if (!grade || attempt.answer !== source.answer) return null;
  if (grade.solved) return [h("p.bold", {}, `✓ Solved (${count(grade.runs, "run")}).`), h("p", {}, grade.explains)];
  const unmet = player.end?.checks?.filter((check) => ![check.outcome, "any"].includes(check.expected)) ?? [];
  return [
    h("p.bold.loss", {}, `✕ Not solved yet. This is the run with seed ${grade.seed}.`),
    unmet.map((check) => h("p", {}, `${check.id}: ${check.detail || check.statement}`)),
  ];
}

/** @param {Session} session @param {VNode} next @returns {Child} */
export function exercisePanel(session, next) {
  /** @type {{task: string, conditions: string[], commands: string[], parts: Record<string, string>, file?: string}} */
  const { task, conditions, commands, parts, file } = session.player.head.exercise;
  const description = [
    h("p", { id: "task" }, task),
    h(
      "p.soft",
      {},
      conditions.map((text) => h("div", {}, text)),
    ),
  ];
  if (embedded)
    return [
      h(
        "div.text",
        {},
        description,
        file && h("a", { href: encodeURIComponent(file), download: file }, `Download ${file}`),
        h("p", {}, "Grading runs the simulator, so it needs Fencepost on your machine:"),
        h("pre", {}, commands.join("\n")),
      ),
      h("div.row", {}, next),
    ];
  const editors = Object.entries(parts).map(([path, text]) =>
    h(
      "label",
      {},
      h("code", {}, path),
      h("textarea", { name: path, rows: Math.min(10, text.split("\n").length + 1), spellcheck: "false" }, text),
    ),
  );
  return [
    h("form.text", { id: "answer", onsubmit: onSubmit((fields) => submit(session, fields)) }, description, editors),
    h("div", { id: "grade", role: "status" }, feedback(session)),
    h("div.row", {}, h("button.primary", { form: "answer" }, "Check answer"), next),
  ];
}
