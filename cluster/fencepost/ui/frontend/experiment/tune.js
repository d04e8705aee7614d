// "Find settings": the answer of `fencepost tune` for an experiment in which a check failed, and a button that applies it.

import { canSimulate, startJob } from "../app/backend.js";
import { dialog, openDialog } from "../app/help.js";
import { button, h, table } from "../draw/dom.js";
import { capitalize, count } from "../format.js";
import { draftOf } from "./draft.js";

/** @param {TuneAnswer} answer */
const answerView = ({ headline, tables, account, notes, closing }) => [
  h("p.bold", { id: "tune-answer" }, headline),
  tables.map(({ headings, rows }) => table(headings.map(capitalize), rows, { class: "tune" })),
  account.length > 0 && h("pre.card", {}, account.join("\n")),
  notes.map((note) => h("p.soft", {}, note)),
  h("p", {}, closing),
];

/** Searches while its dialog is open. @param {ExperimentDraft} draft @param {ExperimentForm} form */
function openTune(draft, form) {
  /** @type {{answer?: TuneAnswer, stage?: string, command?: string}} */ let known = {};
  let isRunning = true;
  let problem = "";

  async function apply() {
    dialog().close();
    await draft.edit({ tuned: known.answer?.settings });
    if (!draft.error) await draft.run();
  }

  function stop() {
    cancel();
    isRunning = false;
    render();
  }

  function render() {
    const { answer, stage = "", command } = known;
    const progress = answer ? `${capitalize(stage)}: ${count(answer.runs, "run")} so far…` : "Starting…";
    const canApply = answer?.is_confirmed && answer.settings.length > 0;
    openDialog(
      "Find settings",
      h(
        "div",
        {},
        answer && (answer.is_confirmed || !isRunning)
          ? answerView(answer)
          : h("p", {}, isRunning ? "Searching for settings with which every check holds." : "No run had finished."),
      ),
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

  const cancel = startJob("tune", { query: form.query }, ({ end, error, ...partial }) => {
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
  return h(
    "p",
    { id: "tune" },
    button("Find settings", () => openTune(draft, form), "outline"),
    h("span.soft", {}, " with which every check holds", isOneOfSeveral && " in the selected run"),
  );
}
