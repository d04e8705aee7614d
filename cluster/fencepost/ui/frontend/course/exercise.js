// An exercise: the learner edits the permitted parts of its scenario, and the server grades the result.

import { canSimulate, embedded, watch } from "../app/backend.js";
import { navigate, queryOf } from "../app/url.js";
import { button, h, onSubmit } from "../draw/dom.js";
import { count } from "../format.js";
import { conflictNotice } from "./drafts.js";
import { exerciseDraft, saveAttempt, savedAttempt, solvingAttempt } from "./progress.js";

/** @typedef {{solved: boolean, seed: number, at_s: number, runs: number, explains: string, unmet: string[]}} Grade */

/** It outlives the session, because the deciding run opens as a new one. */
const attempt = {
  scenario: "",
  answer: "",
  status: "",
  problem: "",
  /** The answer being graded is from an earlier visit, or from the URL. */ isReopened: false,
  /** @type {Grade | null} */ grade: null,
  /** The session in which it was graded. @type {Session | null} */ session: null,
  stop: () => {},
};

/** The number of hints shown, by exercise. @type {Map<string | undefined, number>} */
const hintsShown = new Map();

export function cancelGrading() {
  attempt.stop();
  attempt.status = "";
}

/** @type {WeakMap<Session, import("./drafts.js").Draft>} */
const drafts = new WeakMap();

/** @param {Session} session */
function draftOf(session) {
  const draft = drafts.get(session) ?? exerciseDraft(session.source.scenario ?? "", session.update);
  drafts.set(session, draft);
  return draft;
}

/** Whether the editors have an answer's text. @param {Record<string, string>} shown @param {Record<string, string>} answer */
const isShown = (shown, answer) => Object.entries(answer).every(([path, text]) => shown[path] === text);

/** Opens the run that decided a grade. @param {Session} session @param {Grade} grade */
function openRun(session, { seed, at_s }) {
  const source = { scenario: attempt.scenario, answer: attempt.answer, seed: String(seed), predict: "1" };
  const { fragment } = session;
  fragment.set("t", String(at_s));
  fragment.delete("step");
  if (!attempt.isReopened) navigate(source, null, String(fragment));
  else if (!session.source.answer) {
    history.replaceState(null, "", `?${queryOf(source)}#${fragment}`);
    dispatchEvent(new PopStateEvent("popstate"));
  }
}

/** @param {Session} session @param {string} answer The parts, as JSON. */
function gradeAnswer(session, answer, isReopened = false) {
  const { scenario = "" } = session.source;
  const draft = draftOf(session);
  const textBefore = draft.text;
  const mayHandIn = !isReopened && draft.mayHandIn(answer);
  attempt.stop();
  Object.assign(attempt, { session, scenario, answer, isReopened });
  Object.assign(attempt, { status: "Grading your answer…", problem: "", grade: null });
  session.update();
  attempt.stop = watch({ scenario, answer, grade: "1" }, async ({ progress, end, error }) => {
    if (progress) attempt.status = `Grading your answer: ${progress.done} of ${count(progress.runs, "run")}…`;
    if (error) Object.assign(attempt, { status: "", problem: `${error.cause} ${error.remedy}` });
    if (end) {
      if (await mayHandIn) saveAttempt(scenario, JSON.parse(answer), end.solved);
      Object.assign(attempt, { status: "", grade: end });
      // Opening the run would take the keyboard from a learner who is typing, and replace a rejected text.
      if (draft.text === textBefore && !draft.isRejected) openRun(session, end);
    }
    session.update();
  });
}

/** Grades are not stored, so the answer in the editors is graded again. @param {Session} session @param {string} answer */
function reopen(session, answer) {
  const { source } = session;
  const hasGrade = attempt.grade && attempt.scenario === source.scenario && attempt.answer === source.answer;
  if (!hasGrade && attempt.session !== session) gradeAnswer(session, answer, true);
}

/** @param {Session} session @param {Record<string, string>} shown The text in the editors. @returns {Child} */
function feedback(session, shown) {
  const { source } = session;
  const { status, problem, grade } = attempt;
  const hasItsRun = attempt.scenario === source.scenario && attempt.answer === source.answer;
  if (attempt.session !== session && !hasItsRun) return null;
  const isCurrent = isShown(shown, JSON.parse(attempt.answer));
  if (status) return h("p", {}, status);
  if (problem) return h("p.loss", {}, !isCurrent && "Before your changes: ", problem);
  if (!grade) return null;
  const unmet = grade.unmet.map((goal) => h("p", {}, goal));
  const showRun = () => {
    attempt.isReopened = false;
    openRun(session, grade);
  };
  const runLink = !hasItsRun && h("p", {}, button("Show its run", showRun, "link"));
  if (!isCurrent) {
    const outcome = grade.solved ? "solved" : "did not solve";
    const solution = solvingAttempt(source.scenario ?? "");
    const since = solution && isShown(shown, solution) ? "The one above solves it." : "You have changed it since.";
    return [h("p.bold", {}, `Your earlier answer ${outcome} it.`), unmet, h("p", {}, since), runLink];
  }
  if (grade.solved)
    return [h("p.bold", {}, `✓ Solved (${count(grade.runs, "run")}).`), h("p", {}, grade.explains), runLink];
  const seed = hasItsRun ? ` This is the run with seed ${grade.seed}.` : "";
  return [h("p.bold.loss", {}, `✕ Not solved yet.${seed}`), unmet, runLink];
}

/** Without a simulator, an answer is only saved. @param {Session} session @param {Record<string, string>} parts */
async function saveUnchecked(session, parts) {
  if (await draftOf(session).mayHandIn(JSON.stringify(parts))) saveAttempt(session.source.scenario ?? "", parts);
  session.update();
}

/** A draft outlasts a reload, but only the saved answer is handed in. @param {Session} session @param {Record<string, string>} shown */
function savedNotice({ source }, shown) {
  const saved = savedAttempt(source.scenario ?? "");
  if (!saved) return null;
  if (!isShown(shown, saved))
    return h("p.bold", {}, "Your saved answer is an earlier one. To hand in this one, select Save answer.");
  return h(
    "p",
    {},
    "Saved, but not checked: the run shown is the original. To hand it in, use “Export progress” on the home page.",
  );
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
  const answer = source.answer ?? (saved && JSON.stringify(saved));
  if (answer && canSimulate) reopen(session, answer);
  const onsubmit = onSubmit((fields) =>
    canSimulate ? gradeAnswer(session, JSON.stringify(fields)) : saveUnchecked(session, fields),
  );
  const draft = draftOf(session);
  /** @type {Record<string, string>} */ const shown = { ...parts, ...JSON.parse(draft.text ?? answer ?? "{}") };
  /** @param {Event} event */
  const oninput = ({ currentTarget }) => {
    draft.save(JSON.stringify(Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (currentTarget)))));
    session.update();
  };
  const editors = Object.keys(parts).map((path) => {
    const rows = path === "steps" ? 5 : Math.min(10, shown[path].split("\n").length + 1);
    // An edited textarea ignores its content, so a new ID replaces it.
    const props = { id: `${path}-${draft.revision}`, name: path, rows, spellcheck: "false" };
    return h("label", {}, h("code", {}, path), h("textarea", props, shown[path]));
  });
  const solution = solvingAttempt(source.scenario ?? "") ?? shown;
  const restore = () => draft.replace(JSON.stringify(solution));
  const lines = (/** @type {string[]} */ texts) => texts.map((text) => h("div", {}, text));
  return [
    h(
      "form.text",
      { id: "answer", onsubmit, oninput },
      h("p", { id: "task" }, task),
      editors,
      conflictNotice(draft),
      !isShown(shown, solution) && h("p", {}, button("Restore my solution", restore, "link")),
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
    h("div", { id: "grade", role: "status" }, canSimulate ? feedback(session, shown) : savedNotice(session, shown)),
    h("div.row", {}, h("button.primary", { form: "answer" }, canSimulate ? "Check answer" : "Save answer"), next),
  ];
}
