// The values of a setting. Each is a field, and one more field adds another.

import { h } from "../draw/dom.js";

/** An index beyond a setting's values, at which an edit adds one. */
const AFTER_LAST = 1e6;

/** @param {string} path @param {number | string} index */
export const fieldId = (path, index) => `value-${encodeURIComponent(path)}-${index}`;

/**
 * A field that sends its text on Enter, or when it is left.
 * @param {ExperimentDraft} draft @param {(typed: string) => Json} editOf
 * @param {{id: string, name: string, value: string, help: string, placeholder?: string, style?: string, warning?: string}} options
 */
export function field(draft, editOf, { id, name, value, help, placeholder = "", style = "", warning = "" }) {
  const typed = draft.typed.get(id);
  const text = typed?.text ?? value;
  const isNamed = style !== "more" && draft.form?.mistaken.includes(editOf(text).path ?? id);
  const isMistaken = Boolean(typed?.rejection || warning || isNamed);
  return h(`input.value.${style}`, {
    id,
    "aria-label": name,
    "aria-description": help,
    "aria-invalid": String(isMistaken),
    "aria-errormessage": isMistaken ? "mistakes" : undefined,
    "data-text": text,
    placeholder,
    autocomplete: "off",
    spellcheck: "false",
    style: `--length: ${(text || placeholder).length}`,
    onblur: () => draft.sendField(id),
    /** @param {FocusEvent} event */
    onfocus({ target }) {
      if (!draft.typed.has(id)) /** @type {HTMLInputElement} */ (target).select();
      draft.update();
    },
    /** @param {Event} event */
    oninput({ target }) {
      const { value: text } = /** @type {HTMLInputElement} */ (target);
      draft.typeField(id, { name, text, edit: editOf(text) });
    },
    /** @param {KeyboardEvent} event */
    onkeydown({ key }) {
      if (key === "Enter") draft.sendField(id);
      if (key === "Escape") draft.typeField(id, null);
    },
  });
}

/** @param {string} label @param {Child[]} controls */
export const labelled = (label, ...controls) =>
  h("div.setting", {}, h("span", {}, label), h("span.fields", {}, controls));

/** @param {string} path @param {number} index */
const editAt = (path, index) => (/** @type {string} */ typed) => ({ path, index, typed });

/** @param {ExperimentDraft} draft @param {SettingGroup} group @param {Setting} setting */
export function valueFields(draft, { title }, { path, label, values, help, placeholder, warning }) {
  const isVaried = values.length > 1;
  const shown = values.length ? [...values] : [""];
  // A wrong text stays in view when an earlier value is removed.
  for (const { edit } of draft.typed.values())
    if (edit.path === path && edit.index !== AFTER_LAST) while (shown.length <= edit.index) shown.push("");
  return shown.map((value, index) =>
    field(draft, editAt(path, index), {
      id: fieldId(path, index),
      name: `${title}: ${label}${index ? `, value ${index + 1}` : ""}`,
      value,
      help: isVaried ? `Clear a value to remove it. ${help}` : help,
      placeholder: isVaried ? "" : placeholder,
      style: isVaried ? "varied" : "",
      warning,
    }),
  );
}

/** @param {ExperimentDraft} draft @param {SettingGroup} group @param {Setting} setting */
function settingRow(draft, group, setting) {
  const { path, label, help } = setting;
  const another = field(draft, editAt(path, AFTER_LAST), {
    id: fieldId(path, "more"),
    name: `${group.title}: ${label}, another value`,
    value: "",
    help: `Type a value to compare with. ${help}`,
    placeholder: "+",
    style: "more",
  });
  const values = h("span.values", {}, valueFields(draft, group, setting));
  return path.startsWith("expect/") ? labelled(label, h("span.alone", {}, values)) : labelled(label, values, another);
}

/** @param {ExperimentDraft} draft @param {SettingGroup} group */
export const settingRows = (draft, group, settings = group.settings) =>
  settings
    .filter(({ path, is_shown }) => is_shown || draft.pinned.has(path))
    .map((setting) => settingRow(draft, group, setting));
