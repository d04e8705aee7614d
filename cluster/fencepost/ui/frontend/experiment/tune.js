// "Find settings": the answer of `fencepost tune` for an experiment in which a check failed, and a button that applies it.

import { canSimulate, startJob } from "../app/backend.js";
import { dialog, openDialog } from "../app/help.js";
import { button, h, table } from "../draw/dom.js";
import { capitalize, count, listed } from "../format.js";
import { draftOf } from "./draft.js";

/** @param {TuneAnswer} answer @param {boolean} isRunning */
const answerView = ({ headline, tables, account, notes, running_notes: runningNotes, closing }, isRunning) => [
  h("p.bold", { id: "tune-answer" }, headline),
  tables.map(({ headings, rows }) => table(headings.map(capitalize), rows, { class: "tune" })),
  account.length > 0 && h("pre.card", {}, account.join("\n")),
  (isRunning ? runningNotes : notes).map((note) => h("p.soft", {}, note)),
  h("p", {}, closing),
];

/** @param {string[]} best @param {string[]} dropped */
const searchView = (best, dropped) => [
  h("p", {}, "Searching for settings with which every check holds."),
  best.length > 0 && h("p", { id: "tune-best" }, `The best so far, which is unconfirmed: ${best.join(", ")}`),
  dropped.map((reason) => h("p.soft", {}, reason)),
];

/**
 * Searches while its dialog is open.
 * @param {ExperimentDraft} draft @param {ExperimentForm} form @param {string[]} [failed] The overrides of the worst run.
 */
function openTune(draft, form, failed) {
  /** @type {{answer?: TuneAnswer, stage?: string, command?: string, start?: string[], base?: string, dropped?: string[]}} */
  let known = {};
  let isRunning = true;
  let problem = "";

  async function apply() {
    dialog().close();
    const { kept = [], settings = [] } = known.answer ?? {};
    await draft.edit({ tuned: [...kept, ...settings] });
    if (!draft.error) await draft.run(known.base);
  }

  function stop() {
    cancel();
    isRunning = false;
    render();
  }

  function render() {
    const { answer, stage = "", command, start = [], dropped = [] } = known;
    const progress = answer ? `${capitalize(stage)}: ${count(answer.runs, "run")} so far…` : "Starting…";
    const canApply = answer?.is_confirmed && answer.settings.length > 0;
    openDialog(
      "Find settings",
      h(
        "div",
        {},
        answer && (answer.is_confirmed || !isRunning)
          ? answerView(answer, isRunning)
          : isRunning
            ? searchView(answer?.settings ?? [], dropped)
            : h("p", {}, "No run had finished."),
      ),
      h("p.soft", {}, start.length > 0 && `The search starts from the worst row: ${listed(start, start.length)}.`),
      h("p.loss", { role: "alert" }, problem),
      h("p.soft", {}, command && ["In a terminal: ", h("code", {}, command)]),
      h(
        "div.row",
        {},
        h("p.grow", { role: "status" }, isRunning && progress),
        h("span", {}, isRunning && h("progress", { "aria-label": "Searching" })),
        h("span", {}, isRunning && button("Stop", stop, "outline")),
        canApply && button("Apply and run", apply, "primary"),
      ),
    );
  }

  const cancel = startJob("tune", { query: form.query, failed }, ({ end, error, ...partial }) => {
    isRunning = !end && !error;
    if (error) problem = `${error.cause} ${error.remedy}`;
    else known = end ?? partial;
    if (dialog().open) render();
  });
  dialog().addEventListener("close", cancel, { once: true });
  render();
}

/** @param {Session} session @param {Findings} findings */
export function tuneButton(session, { tone, failed_checks: failed }) {
  const hasFailed = failed ? failed.length > 0 : tone === "bad";
  const isExercise = Boolean(session.origin.answer || session.player.head.exercise);
  const draft = hasFailed && canSimulate && !isExercise ? draftOf(session) : null;
  const form = draft?.ran;
  if (!form || form.has_programs || !draft) return null;
  // Saved runs are separate scenarios, so the search has only the selected one.
  const isOneOfSeveral = session.origin.run && session.comparison && !session.comparison.experiment;
  const worst = session.comparison?.rows[session.comparison.worst_row]?.runs[0]?.source;
  return h(
    "p",
    { id: "tune" },
    button("Find settings", () => openTune(draft, form, worst?.set), "outline"),
    h("span.soft", {}, " with which every check holds", isOneOfSeveral && " in the selected run"),
  );
}
