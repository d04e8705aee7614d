// An exercise: the learner edits the permitted parts of its scenario, and the server grades the result.

import { canSimulate, embedded, watch } from "../app/backend.js";
import { navigate } from "../app/url.js";
import { button, h, onSubmit } from "../draw/dom.js";
import { count } from "../format.js";
import { saveAttempt, savedAttempt } from "./progress.js";

/** @typedef {{solved: boolean, seed: number, runs: number, explains: string, unmet: string[]}} Grade */

/** It outlives the session, because the deciding run opens as a new one. */
const attempt = {
  scenario: "",
  answer: "",
  status: "",
  problem: "",
  /** @type {Grade | null} */ grade: null,
  stop: () => {},
};

/** The number of hints shown, by exercise. @type {Map<string | undefined, number>} */
const hintsShown = new Map();

export function cancelGrading() {
  attempt.stop();
  attempt.status = "";
}

/** @param {Session} session @param {Record<string, string>} parts */
function submit(session, parts) {
  const source = { scenario: session.source.scenario, answer: JSON.stringify(parts) };
  const name = source.scenario ?? "";
  attempt.stop();
  Object.assign(attempt, source, { status: "Grading…", problem: "", grade: null });
  if (!canSimulate) {
    saveAttempt(name, parts);
    attempt.status = "Saved, but not checked. To hand it in, use “Export progress” on the home page.";
    session.update();
    return;
  }
  attempt.stop = watch({ ...source, grade: "1" }, ({ progress, end, error }) => {
    if (progress) attempt.status = `Grading: ${progress.done} of ${count(progress.runs, "run")}…`;
    if (error) Object.assign(attempt, { status: "", problem: `${error.cause} ${error.remedy}` });
    if (end) {
      saveAttempt(name, parts, end.solved);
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
function feedback({ source }) {
  const { status, problem, grade } = attempt;
  if (attempt.scenario !== source.scenario) return null;
  if (status || problem) return h(problem ? "p.loss" : "p", {}, status || problem);
  if (!grade || attempt.answer !== source.answer) return null;
  if (grade.solved) return [h("p.bold", {}, `✓ Solved (${count(grade.runs, "run")}).`), h("p", {}, grade.explains)];
  return [
    h("p.bold.loss", {}, `✕ Not solved yet. This is the run with seed ${grade.seed}.`),
    grade.unmet.map((goal) => h("p", {}, `Not met: ${goal}`)),
  ];
}

/** @param {Session} session @param {string[]} hints @returns {Child} */
function hintList(session, hints) {
  const shown = hintsShown.get(session.source.scenario) ?? 0;
  const showNext = () => {
    hintsShown.set(session.source.scenario, shown + 1);
    session.update();
  };
  return [
    h(
      "div",
      { id: "hints", "aria-live": "polite" },
      hints.slice(0, shown).map((text, i) => h("p", {}, h("b", {}, `Hint ${i + 1}: `), text)),
    ),
    h("p", {}, shown < hints.length && button(shown ? "Another hint" : "Show a hint", showNext, "link")),
  ];
}

/** @param {Session} session @param {VNode} next @returns {Child} */
export function exercisePanel(session, next) {
  const { source, player } = session;
  /** @type {{task: string, conditions: string[], syntax: string[], hints: string[], commands: string[], parts: Record<string, string>, file?: string}} */
  const { task, conditions, syntax, hints, commands, parts, file } = player.head.exercise;
  const saved = source.answer ? undefined : savedAttempt(source.scenario ?? "");
  const editors = Object.entries(parts).map(([path, given]) => {
    const text = saved?.[path] ?? given;
    const rows = path === "steps" ? 5 : Math.min(10, text.split("\n").length + 1);
    return h("label", {}, h("code", {}, path), h("textarea", { name: path, rows, spellcheck: "false" }, text));
  });
  const lines = (/** @type {string[]} */ texts) => texts.map((text) => h("div", {}, text));
  return [
    h(
      "form.text",
      { id: "answer", onsubmit: onSubmit((fields) => submit(session, fields)) },
      h("p", { id: "task" }, task),
      editors,
      hintList(session, hints),
      syntax.length > 0 && h("details", {}, h("summary", {}, "How to write steps"), lines(syntax)),
      h("p.soft", {}, lines(conditions)),
      embedded &&
        !canSimulate && [
          file && h("a", { href: encodeURIComponent(file), download: file }, `Download ${file}`),
          h("p", {}, "To check an answer yourself, you need Fencepost on your machine:"),
          h("pre", {}, commands.join("\n")),
        ],
    ),
    h("div", { id: "grade", role: "status" }, feedback(session)),
    h("div.row", {}, h("button.primary", { form: "answer" }, canSimulate ? "Check answer" : "Save answer"), next),
  ];
}
