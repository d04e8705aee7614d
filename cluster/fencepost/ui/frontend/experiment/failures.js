// The standard failures in the column, beside the experiment's own faults.

import { button, h } from "../draw/dom.js";

const HELP = "Crashed, silent, paused and slow nodes, lost zones and deployments, each in a run of its own.";

/** @param {ExperimentDraft} draft @param {boolean} failures */
const choose = (draft, failures) => () => {
  draft.wantedFocus = failures ? "remove-failures" : "add-failures";
  draft.edit({ failures });
};

/** @type {WeakSet<ExperimentDraft>} */ const scrolled = new WeakSet();

/** Before the first run the user sets the limits, which are at the end of the column. @param {ExperimentDraft} draft */
export function showLimitsOnce(draft) {
  if (!draft.form?.failures || scrolled.has(draft)) return;
  scrolled.add(draft);
  requestAnimationFrame(() => document.getElementById("add-check")?.scrollIntoView({ block: "nearest" }));
}

/** @param {ExperimentDraft} draft @param {ExperimentForm} form */
export const failuresItem = (draft, { failures }) =>
  failures &&
  h(
    "div.setting",
    { id: "failures", title: HELP },
    h("span.grow", {}, failures),
    button("×", choose(draft, false), "remove", { id: "remove-failures", "aria-label": `Remove ${failures}` }),
  );

/** @param {ExperimentDraft} draft @param {ExperimentForm} form */
export const addFailuresButton = (draft, { failures }) =>
  !failures &&
  button("+ All standard failures", choose(draft, true), "add", { id: "add-failures", "aria-description": HELP });
