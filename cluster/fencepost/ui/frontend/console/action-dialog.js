// A dialog that changes the cluster. While it is edited, the server validates it and returns its equivalent command.

import { explain, request } from "../app/backend.js";
import { dialog } from "../app/help.js";
import { button, h, onSubmit, patch } from "../draw/dom.js";
import { problemList } from "./controls.js";
import { storeOutcome } from "./outcomes.js";

const TYPING_MS = 250;
const OBSTACLE_MS = 1500;

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} route
 * @property {string} verb The label of the button that executes it.
 * @property {boolean} [isDestructive] It can then be executed only while its preview is shown.
 * @property {boolean} [changesRecords]
 * @property {(edited: () => void, preview: Json) => Child} fields
 * @property {() => Json} body The request, or null while the form is incomplete.
 * @property {(preview: Json) => Json} [confirms] What the request repeats of the preview, so that exactly that is done.
 * @property {(response: Json) => string} done Returns what to tell the user.
 */

let opened = 0;

/** Describes the dialog's first number that is not allowed, if it has one. */
function numberProblem() {
  const numbers = /** @type {HTMLInputElement[]} */ ([...dialog().querySelectorAll("input[type=number]")]);
  const input = numbers.find(({ validity }) => !validity.valid && !validity.valueMissing);
  if (!input) return "";
  const range = input.max ? `from ${input.min} to ${input.max}` : `of at least ${input.min}`;
  return `${input.labels?.[0]?.textContent} must be a whole number ${range}.`;
}

/** @param {Brokers} brokers @param {Action} action */
export function openAction(brokers, action) {
  const { title, route, verb, isDestructive, changesRecords = false, fields, body, confirms, done } = action;
  const id = `action-${++opened}`;
  const state = { preview: /** @type {Json} */ (null), problem: "", isStale: true, isExecuting: false, edits: 0 };
  const isOpen = () => dialog().open && Boolean(document.getElementById(id));

  function draw() {
    const { preview, problem, isStale, isExecuting } = state;
    const disabled = isExecuting || !body() || Boolean(isDestructive && (isStale || !preview || preview.obstacle));
    patch(
      dialog(),
      h(
        "form.action",
        { id, oninput: () => edited(), onsubmit: onSubmit(execute) },
        h("h1", { id: "dialog-title" }, title),
        h(
          "fieldset",
          { disabled: isExecuting },
          fields(() => edited(), preview),
        ),
        problemList([problem, preview?.obstacle]),
        h(
          "div",
          {},
          preview?.command && [h("p.soft", {}, "Equivalent command"), h("pre.card", { tabindex: 0 }, preview.command)],
          preview?.note && h("p", {}, preview.note),
        ),
        h(
          "div.row.buttons",
          {},
          button(isExecuting ? "Close" : "Cancel", () => dialog().close(), "plain"),
          h(`button.primary.${isDestructive ? "destructive" : ""}`, { disabled }, isExecuting ? "Waiting…" : verb),
        ),
      ),
    );
  }

  /** @param {number} edit */
  async function loadPreview(edit) {
    const isCurrent = () => edit === state.edits && isOpen();
    if (!isCurrent()) return;
    if (numberProblem()) {
      Object.assign(state, { preview: null, problem: numberProblem(), isStale: false });
      return draw();
    }
    const outcome = await Promise.resolve(body() && request(brokers.path(route), body())).then(
      (preview) => ({ preview, problem: "" }),
      (error) => ({ preview: null, problem: explain(error) }),
    );
    if (!isCurrent()) return;
    Object.assign(state, outcome, { isStale: false });
    draw();
    if (outcome.preview?.obstacle || (isDestructive && outcome.problem)) setTimeout(loadPreview, OBSTACLE_MS, edit);
  }

  function edited(delay = TYPING_MS) {
    state.isStale = true;
    setTimeout(loadPreview, delay, ++state.edits);
    draw();
  }

  async function execute() {
    const { session } = brokers;
    Object.assign(state, { isExecuting: true, problem: "", edits: state.edits + 1 });
    draw();
    try {
      const confirmed = { ...body(), ...confirms?.(state.preview), execute: true };
      session.announce(done(await request(brokers.path(route), confirmed)));
      if (isOpen()) dialog().close();
    } catch (error) {
      const problem = /** @type {{cause?: Json}} */ (error).cause;
      if (problem?.change) {
        storeOutcome(brokers, problem.change, problem);
        if (isOpen()) dialog().close(); // its button would invite a repetition
        return;
      }
      if (confirms) await loadPreview(state.edits);
      Object.assign(state, { isExecuting: false, problem: explain(error) });
      if (isOpen()) draw();
      else session.notice = { text: state.problem, tone: "loss" };
    }
    brokers.changed({ records: changesRecords });
  }

  dialog().close();
  edited(0);
  dialog().showModal();
}
