// Form controls that write to a field of an object, and the texts that several parts of the Messages view share.

import { button, h } from "../draw/dom.js";

/** @type {Record<string, string>} */
export const FORMATS = { avro: "Avro", protobuf: "Protobuf", json: "JSON Schema" };

const CLOCK = /** @type {const} */ ({ hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
const thisYear = new Intl.DateTimeFormat("en", { month: "short", day: "numeric", ...CLOCK });
const anyYear = new Intl.DateTimeFormat("en", { year: "numeric", month: "short", day: "numeric", ...CLOCK });

/** A record's timestamp in local time or, if `isExact`, in UTC with milliseconds. @param {number} milliseconds */
export function timeText(milliseconds, isExact = false) {
  const date = new Date(milliseconds);
  if (milliseconds === -1) return "no timestamp";
  if (Number.isNaN(date.getTime())) return String(milliseconds);
  if (isExact) return date.toISOString();
  return (date.getFullYear() === new Date().getFullYear() ? thisYear : anyYear).format(date);
}

/** @param {Event} event */
export const typed = (event) => /** @type {HTMLInputElement} */ (event.target).value;

/** @param {Json} form @param {string} name */
export const writeTo = (form, name) => (/** @type {Event} */ event) => {
  form[name] = typed(event);
};

/** @param {Json} form @param {string} name @param {Props} props */
export const input = (form, name, props = {}) =>
  h("input", { value: form[name], autocomplete: "off", spellcheck: "false", oninput: writeTo(form, name), ...props });

/** @param {Json} form @param {string} name @param {string[][]} options Values and their labels. @param {Props} props */
export const select = (form, name, options, props = {}) =>
  h(
    "select",
    { oninput: writeTo(form, name), ...props },
    options.map(([value, label = value]) => h("option", { value, selected: value === form[name] }, label)),
  );

/** @param {string} text @param {VNode} control */
export function labelled(text, control) {
  const id = control.props.id ?? `field-${text.replaceAll(" ", "-")}`;
  return h("div.labelled", {}, h("label", { for: id }, text), { ...control, props: { ...control.props, id } });
}

/** @param {number} count @param {string} none The label for no particular one. */
export const partitionOptions = (count, none) => [
  ["", none],
  ...Array.from({ length: count }, (_, i) => [String(i), `Partition ${i}`]),
];

/** @param {string} text */
export const numberOrNull = (text) => (text === "" ? null : Number(text));

/** The input for a form's `offset` or `time`, if `kind` is one of them. @param {Json} form @param {string} kind */
export function positionInput(form, kind, prefix = "") {
  const props = { id: prefix + kind, required: true };
  if (kind === "offset") return input(form, kind, { ...props, type: "number", min: 0, "aria-label": "Offset" });
  return kind === "time" && input(form, kind, { ...props, type: "datetime-local", step: 1, "aria-label": "Time" });
}

/** @param {Json} form @param {string} kind */
export const positionOf = (form, kind) =>
  kind === "offset" ? Number(form.offset) : kind === "time" ? Math.max(0, new Date(form.time).getTime() || 0) : 0;

/** An hour ago, as the value of a time input. */
export const anHourAgo = () =>
  new Date(Date.now() - (60 + new Date().getTimezoneOffset()) * 60_000).toISOString().slice(0, 19);

/** Browsers offer the clipboard only on localhost and over HTTPS. @param {Session} session @param {string} text */
export const copyButton = (session, text, style = "plain") =>
  navigator.clipboard && button("Copy", () => session.report("Copying…", navigator.clipboard.writeText(text)), style);

/** @param {(string | undefined | false)[]} problems */
export const problemList = (problems) =>
  h(
    "div.loss",
    { role: "alert" },
    problems.slice(0, 4).map((text) => text && h("p", {}, text)),
    problems.length > 4 && h("p", {}, `…and ${problems.length - 4} more.`),
  );
