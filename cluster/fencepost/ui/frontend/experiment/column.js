// The column beside a result: the experiment's settings and faults, and the button that runs it again.

import { canSimulate, embedded } from "../app/backend.js";
import { conflictNotice } from "../course/drafts.js";
import { button, h } from "../draw/dom.js";
import { count, listed } from "../format.js";
import { draftOf, isEdited } from "./draft.js";
import { addFailuresButton, failuresItem, showLimitsOnce } from "./failures.js";
import { field, labelled, settingRows, valueFields } from "./fields.js";
import { openChecks, openFaults, openServices, openSettingSearch } from "./menus.js";
import { sharing } from "./sharing.js";
import { sweep } from "./sweep.js";
import { mistakes, overridesNotice, yamlEditor } from "./yaml-editor.js";

const USUAL_HELP = "To compare values, type several, such as 0, 1, all. A range such as 1..12 finds those that pass.";

/** A step or a check. @param {ExperimentDraft} draft @param {SettingGroup} group */
function removable(draft, group) {
  const remove = () => {
    draft.wantedFocus = group.path.startsWith("expect/") ? "add-check" : "add-fault";
    draft.edit({ remove: group.path });
  };
  const inline = ["at", "for", "limit"].map((key) => group.settings.find(({ label }) => label === key));
  const [at, duration, limit] = inline;
  const others = group.settings.filter((setting) => !inline.includes(setting));
  return h(
    "li",
    {},
    h(
      "div.setting",
      {},
      at && valueFields(draft, group, at),
      h("span.grow", {}, group.title),
      h(
        "span.fields",
        {},
        duration &&
          h(
            "span.values",
            {},
            h("span.soft", {}, duration.values.length > 0 && "for"),
            valueFields(draft, group, duration),
          ),
        limit && valueFields(draft, group, limit),
        button("×", remove, "remove", { "aria-label": `Remove ${group.title}` }),
      ),
    ),
    h("div.options", {}, settingRows(draft, group, others)),
  );
}

/** @param {ExperimentDraft} draft @param {SettingGroup} group @param {boolean} isRemovable */
function groupHeading(draft, { path, title }, isRemovable) {
  const remove = () => {
    draft.wantedFocus = "add-service";
    draft.edit({ remove: path });
  };
  const props = { "aria-label": `Remove ${title}` };
  return h("div.owner", {}, h("h3.grow", {}, title), isRemovable && button("×", remove, "remove", props));
}

/** @param {ExperimentDraft} draft @param {ExperimentForm} form */
function variantRow(draft, { variants, known_variants }) {
  const all = ["", ...known_variants];
  const choices = new Set([...all.map((name) => [name]), all, variants].map((names) => JSON.stringify(names)));
  /** @param {string[]} names */
  const textOf = (names) =>
    names.length === all.length ? "compare all" : names.map((name) => name || "as written").join(", ");
  /** @param {Event} event */
  const onchange = ({ target }) =>
    draft.edit({ variants: JSON.parse(/** @type {HTMLSelectElement} */ (target).value) });
  const options = [...choices].map((value) =>
    h("option", { value, selected: value === JSON.stringify(variants) }, textOf(JSON.parse(value))),
  );
  return [
    choices.size > 1 &&
      labelled("variant", h("select.value.alone", { id: "variant", "aria-label": "Variant", onchange }, options)),
    variants.length > 1 && h("p.soft", {}, "Each variant changes some of the values below."),
  ];
}

/** @param {ExperimentDraft} draft @param {ExperimentForm} form */
function settingsForm(draft, form) {
  /** @param {string[]} sections */
  const groupsOf = (...sections) => form.groups.filter(({ path }) => sections.includes(path.split("/")[0]));
  /** @param {string} section */
  const items = (section) =>
    h(
      "ul",
      {},
      groupsOf(section).map((group) => removable(draft, group)),
    );
  const seeds = field(draft, (typed) => ({ seeds: typed }), {
    id: "seeds",
    name: "seeds",
    value: String(form.seeds),
    help: "How often to repeat each combination. Each seed makes other random choices.",
    style: "alone",
  });
  const useStated = () => {
    draft.wantedFocus = "run-experiment";
    draft.edit({ stated: true });
  };
  // A broker's config and a topic's may have the same name.
  const showsBrokerConfig = groupsOf("cluster")[0]?.settings.some(
    ({ path, is_shown }) => path.startsWith("cluster/config/") && (is_shown || draft.pinned.has(path)),
  );
  const stated = form.stated.map((name) => name.split("/").at(-1) ?? "");
  return [
    h(
      "div",
      {},
      variantRow(draft, form),
      stated.length > 0 && button(`Compare its values of ${listed(stated, 4)}`, useStated, "link"),
    ),
    groupsOf("cluster", "clients").map((group) => {
      const rows = settingRows(draft, group);
      const isOnlyTopic = group.path.startsWith("cluster/") && groupsOf("cluster").length === 2;
      const isRemovable = groupsOf("cluster").length > 2 && group.path !== "cluster";
      return h("div", {}, (!isOnlyTopic || showsBrokerConfig) && groupHeading(draft, group, isRemovable), rows);
    }),
    h(
      "div.row",
      {},
      button("+ Setting", (event) => openSettingSearch(draft, event), "add", { id: "add-setting" }),
      button("+ Service", (event) => openServices(draft, event), "add", { id: "add-service" }),
    ),
    h("h3", {}, "Faults"),
    h("div", {}, failuresItem(draft, form)),
    items("steps"),
    h(
      "div.row",
      {},
      button("+ Fault", (event) => openFaults(draft, event), "add", { id: "add-fault" }),
      addFailuresButton(draft, form),
    ),
    h("h3", {}, "Checks"),
    items("expect"),
    button("+ Check", (event) => openChecks(draft, event), "add", { id: "add-check" }),
    h(
      "div",
      {},
      h("h3", {}, "Run"),
      groupsOf("").map((group) => settingRows(draft, group)),
      labelled("seeds", seeds),
    ),
  ];
}

/** @param {ExperimentDraft | null} draft */
function runButton(draft) {
  const props = { id: "run-experiment" };
  // The second half of a double click on Run must not cancel it.
  if (sweep.cancel) return button("Cancel", ({ detail }) => detail < 2 && sweep.cancel?.(), "outline", props);
  if (!draft?.form) return null;
  const { combinations, seeds, problems, has_range: hasRange } = draft.form;
  const size = [
    combinations > 1 && count(combinations, draft.form.failures ? "row" : "combination"),
    seeds > 1 && count(seeds, "seed"),
  ];
  const label = hasRange ? "Find the threshold" : `Run ${size.filter(Boolean).join(" × ")}`.trim();
  const isBlocked = problems.length > 0 && !draft.pendingCount && !draft.typed.size && draft.typedText === null;
  return button(label, () => draft.run(), "primary", { ...props, "aria-disabled": String(isBlocked) });
}

/** A sweep's progress, or else what the focused field means. @param {Session} session @param {ExperimentDraft | null} draft */
function statusLine({ changed, comparison, origin, player }, draft) {
  const { done = 0, total = 0 } = sweep.progress ?? {};
  const finished = `${done} of ${count(total, "run")} finished.`;
  if (sweep.cancel)
    return [
      total ? finished : "Starting…",
      sweep.isCatchingUp && " Repeating them after a lost connection…",
      h("progress", { value: done, max: total || 1, "aria-label": "Finished runs" }),
    ];
  const help = document.querySelector("#experiment :focus")?.getAttribute("aria-description");
  if (help) return help;
  if (done < total) return `Stopped: ${finished}`;
  if (changed) return "This is the experiment of the changed run.";
  if (origin.run && (comparison?.backend ?? player.head.target) !== "sim")
    return "Run and the command below use the simulator.";
  if (comparison && !comparison.experiment) return "This is the experiment of the selected row.";
  if (draft?.form?.needs_file) return "The command below needs this scenario: download it first.";
  return draft?.isYaml ? "Ctrl+Enter runs it." : USUAL_HELP;
}

/** A redraw sets attributes, which an edited field ignores, and may replace the focused control. @param {ExperimentDraft} draft */
function restoreFields(draft) {
  const focused = document.querySelector("#experiment :focus")?.id ?? "";
  queueMicrotask(() => {
    for (const input of /** @type {NodeListOf<HTMLInputElement>} */ (
      document.querySelectorAll("#experiment [data-text]")
    ))
      if (input.value !== input.dataset.text) input.value = input.dataset.text ?? "";
    const id = draft.wantedFocus || focused;
    draft.wantedFocus = "";
    if (id) (document.getElementById(id) ?? document.getElementById(id.replace(/\d+$/, "more")))?.focus();
  });
}

/** @param {Session} session @param {ExperimentDraft | null} draft */
function column(session, draft) {
  const form = draft?.form;
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) draft?.run();
  };
  if (draft) restoreFields(draft);
  if (draft && session.waiting) showLimitsOnce(draft);
  return h(
    "section",
    { id: "experiment", "aria-label": "Experiment", "aria-busy": String(!draft || draft.pendingCount > 0), onkeydown },
    h(
      "div.row",
      {},
      h("h2.grow", {}, "Experiment"),
      form && button(draft.isYaml ? "Edit as a form" : "Edit as YAML", () => draft.toggleYaml(), "add"),
    ),
    h(
      "div.scrolled",
      { id: draft?.isYaml ? "as-yaml" : "as-form" },
      form && (draft.isYaml ? yamlEditor(draft, form) : settingsForm(draft, form)),
    ),
    form && draft.isYaml && overridesNotice(draft, form),
    draft && conflictNotice(draft.stored),
    draft && mistakes(draft),
    h("p.soft", { id: "experiment-status" }, statusLine(session, draft)),
    runButton(draft),
    form && sharing(session, draft, form),
  );
}

/** A site without the simulator can only compare the runs that it has recorded. @param {Session} session */
function recordedVariants(session) {
  /** @type {[string, string][]} */ const variants = Object.entries(session.player.head.changes ?? {});
  const items = variants.map(([variant, change]) =>
    h(
      "p",
      {},
      button(variant || "as written", () => session.whatIf({ variant }), "link"),
      h("span.soft", {}, ` ${change}`),
    ),
  );
  return embedded?.library && items.length > 0 && [h("h2", {}, "Compare with a variant"), h("div.text", {}, items)];
}

/** The other tabs have no column, but still show the run from before its changes. @param {Session} session */
export const outdatedNotice = (session) =>
  isEdited(session) &&
  h(
    "div.row",
    { id: "outdated" },
    h("b.grow", {}, "This run is from before your changes."),
    button("Back to the experiment", () => session.showResult(), "link"),
  );

/** Puts the column beside a result, which is greyed out while they differ. @param {Session} session @param {Child} result */
export function withExperiment(session, result) {
  if (!canSimulate) return { main: result, guide: recordedVariants(session) };
  if (session.origin.answer) return { main: result, guide: null };
  const draft = draftOf(session);
  if (session.origin.run && draft?.ran?.has_programs) return { main: result, guide: null }; // it cannot run here
  const guide = column(session, draft);
  if (!draft?.isChanged || (session.waiting && draft.form?.failures)) return { main: result, guide };
  const banner = h(
    "div.row",
    { id: "outdated" },
    h("h1.grow", {}, "This result is from before your changes. Select Run to update it."),
    button("Discard the changes", () => draft.discardChanges(), "link"),
  );
  return { main: [banner, h("div.outdated", { inert: true }, result)], guide };
}
