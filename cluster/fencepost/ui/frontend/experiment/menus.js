// The column's menus, which add a fault or a check, or find a setting.

import { describeFault } from "../app/choices.js";
import { itemList, showMenu } from "../app/menu.js";
import { button, byId, h } from "../draw/dom.js";
import { capitalize } from "../format.js";
import { fieldId } from "./fields.js";

const FIRST_FAULTS = ["kill", "stop", "pause", "power-off", "slow", "isolate"];
const MATCHES_MAX = 8;

/** @param {ExperimentDraft} draft @param {MouseEvent | null} event */
export function openFaults(draft, event, chosen = 0, showsAll = false) {
  const targets = draft.form?.targets ?? [];
  if (!targets.length) return showMenu(event, "Add a fault", h("p", {}, "Correct the experiment's mistake first."));
  const { target, faults } = targets[chosen];
  /** @param {string} verb */
  const item = (verb) => ({
    ...(showsAll ? { text: capitalize(verb), hint: faults[verb] } : describeFault(verb)),
    ...(verb === "slow" && { hint: "delay its messages" }),
    style: "fault",
    run() {
      draft.wantedFocus = "add-fault";
      draft.edit({ verb, target });
    },
  });
  showMenu(
    event,
    "Add a fault",
    h(
      "div.row.targets",
      {},
      targets.map(({ title }, index) =>
        button(title, () => openFaults(draft, null, index, showsAll), "tab", {
          "aria-pressed": String(index === chosen),
        }),
      ),
    ),
    itemList((showsAll ? Object.keys(faults) : FIRST_FAULTS.filter((verb) => verb in faults)).map(item)),
    !showsAll &&
      h(
        "p",
        {},
        button("More faults", () => openFaults(draft, null, chosen, true), "link"),
      ),
  );
}

/** @param {ExperimentDraft} draft @param {MouseEvent} event */
export function openChecks(draft, event) {
  const checks = draft.form?.checks;
  if (!checks) return showMenu(event, "Add a check", h("p", {}, "Correct the experiment's mistake first."));
  const items = checks.map(({ text, hint, check }) => ({ text, hint, run: () => draft.addCheck({ check }) }));
  const footnote = h("p.soft", {}, "Edit as YAML covers the other checks.");
  showMenu(event, "Add a check", h("div.long-items", {}, itemList(items)), footnote);
}

/** @param {ExperimentDraft} draft @param {MouseEvent} event */
export function openServices(draft, event) {
  const services = draft.form?.services;
  if (!services) return showMenu(event, "Add a service", h("p", {}, "Correct the experiment's mistake first."));
  /** @param {Json} edit */
  const add = async (edit) => {
    await draft.edit(edit);
    draft.wantedFocus = "add-service";
    draft.update();
  };
  const items = services.map(({ text, hint, edit }) => ({ text, hint, run: () => add(edit) }));
  showMenu(event, "Add a service", itemList(items));
}

/** The settings that have every word, those with the closest names first. @param {SettingGroup[]} groups @param {string} typed */
function matchingSettings(groups, typed) {
  const words = typed.toLowerCase().match(/[^\s/-]+/g) ?? [];
  /** @param {Setting} setting */
  const wordsInName = ({ label }) => words.filter((word) => label.includes(word)).length;
  /** @param {Setting} setting */
  const exactness = ({ label }) => Number(label === words.join(" "));
  return groups
    .flatMap(({ title, settings }) => settings.map((setting) => ({ title, ...setting })))
    .filter(({ title, path, help }) => words.every((word) => `${title} ${path} ${help}`.toLowerCase().includes(word)))
    .sort((a, b) => exactness(b) - exactness(a) || wordsInName(b) - wordsInName(a) || a.label.length - b.label.length);
}

/** @param {ExperimentDraft} draft @param {MouseEvent | null} event */
export function openSettingSearch(draft, event, typed = "") {
  const matches = typed.trim() ? matchingSettings(draft.form?.groups ?? [], typed) : [];
  const items = matches.slice(0, MATCHES_MAX).map(({ title, label, path }) => ({
    text: label,
    hint: title,
    run() {
      draft.pinned.add(path);
      draft.wantedFocus = fieldId(path, 0);
      draft.update();
    },
  }));
  const more = matches.length - items.length;
  showMenu(
    event,
    "Find a setting",
    h("input", {
      id: "setting-search",
      type: "search",
      "aria-label": "Name of a setting",
      placeholder: "batch.size, retries, timeout…",
      autocomplete: "off",
      /** @param {Event} event */
      oninput: ({ target }) => openSettingSearch(draft, null, /** @type {HTMLInputElement} */ (target).value),
      /** @param {KeyboardEvent} event */
      onkeydown(event) {
        const first = /** @type {HTMLElement | null} */ (byId("menu").querySelector("[role=menuitem]"));
        if (event.key !== "Enter" && event.key !== "ArrowDown") return;
        event.preventDefault();
        if (event.key === "Enter") first?.click();
        else first?.focus();
      },
    }),
    itemList(items),
    more > 0 && h("p.soft", {}, `${more} more. Add a word to narrow the search.`),
    typed.trim() && !items.length && h("p.soft", { role: "status" }, "None matches. Edit as YAML covers the rest."),
  );
  byId("setting-search").focus();
}
