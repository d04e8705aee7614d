// The scenario as text, and the list of its mistakes.

import { button, byId, h } from "../draw/dom.js";
import { withLabels } from "./labels.js";

/** @param {ExperimentDraft} draft @param {ExperimentForm} form */
export function yamlEditor(draft, form) {
  const text = draft.typedText ?? form.text;
  const lines = text.split("\n");
  const wrong = new Set(form.problems.map(({ line }) => line));
  return h(
    "div.yaml",
    {},
    // The hidden copy of each line wraps as the text does, so its number and its mark stay beside it.
    h(
      "div",
      { "aria-hidden": "true" },
      lines.map((line, index) =>
        h(`pre.${wrong.has(index + 1) ? "mistaken" : ""}`, { "data-line": index + 1 }, h("span", {}, line || " ")),
      ),
    ),
    h("textarea", {
      id: "scenario-text",
      "aria-label": "Scenario",
      "aria-invalid": String(wrong.size > 0),
      "aria-describedby": "mistakes",
      "data-text": text,
      spellcheck: "false",
      /** @param {Event} event */
      oninput: ({ target }) => draft.typeText(/** @type {HTMLTextAreaElement} */ (target).value),
    }),
  );
}

/** It stays in view however long the text is. @param {ExperimentDraft} draft @param {ExperimentForm} form */
export const overridesNotice = (draft, { options }) =>
  options.length > 0 &&
  h(
    "p",
    { id: "overrides" },
    `Applied on top of this text: ${options.join("; ")}. `,
    button("Remove", () => draft.edit({ plain: true }), "link"),
  );

/** @param {number} line */
function goToLine(line) {
  const editor = /** @type {HTMLTextAreaElement} */ (byId("scenario-text"));
  const end = editor.value.split("\n").slice(0, line).join("\n").length;
  editor.setSelectionRange(end, end);
  editor.focus();
  document.querySelector(`.yaml [data-line="${line}"]`)?.scrollIntoView({ block: "center" });
}

/** @param {ExperimentDraft} draft */
export function mistakes({ error, typed, form, isYaml }) {
  const rejections = [...typed.values()].map(
    ({ name, rejection }) => rejection && `${name} is not applied: ${rejection}`,
  );
  const groups = form?.groups ?? [];
  const warnings = groups.flatMap(({ settings }) => settings.map(({ warning }) => warning));
  const remarks = [error, ...rejections, ...warnings].filter(Boolean);
  const all = [...remarks.map((text) => ({ text, line: null })), ...(form?.problems ?? [])];
  return h(
    "div.loss",
    { id: "mistakes", role: "alert", tabindex: all.length ? 0 : undefined },
    all.map(({ text, line }) =>
      isYaml
        ? h("p", {}, line !== null && [button(`Line ${line}`, () => goToLine(line), "link"), ": "], text)
        : h("p", {}, withLabels(text ?? "", groups)),
    ),
  );
}
