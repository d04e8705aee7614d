// The experiment while it is edited. The URL names the one that was run. Python applies each edit, in order.

import { embedded, explain, fromQuery, jobResult, toQuery } from "../app/backend.js";
import { reopen } from "../app/url.js";
import { browserDrafts, Draft } from "../course/drafts.js";
import { isSweep, sweep } from "./sweep.js";

const VALIDATE_AFTER_MS = 400;

/** Experiments are no part of a learner's progress, so the server does not store their drafts. */
const drafts = browserDrafts("fencepost-experiments");

/** @param {string} query */
const keyOf = (query) => `experiment ${query}`;

/** @param {Session} session */
export function experimentQuery({ origin, source, changed, comparison }) {
  // A folder of variants has no scenario of its own, but each of its runs has.
  const saved = comparison?.experiment ? { ...origin, ...comparison.experiment } : source;
  return String(toQuery(changed ?? (origin.run ? saved : origin)));
}

/** Whether the experiment has changes that have not run, perhaps from before a reload. @param {Session} session */
export const isEdited = (session) => drafts.read(keyOf(experimentQuery(session))).text !== undefined;

/** A field's text, the edit that would apply it, and why that failed. @typedef {{name: string, text: string, edit: Json, rejection?: string}} Typed */

export class ExperimentDraft {
  /** The experiment whose result is shown. @type {ExperimentForm | null} */ ran = null;
  /** @type {ExperimentForm | null} */ form = null;
  /** Why the last action failed. */ error = "";
  /** What the user has typed, by the ID of its field, until the form has it. @type {Map<string, Typed>} */
  typed = new Map();
  /** The editor's text, until the form has it. @type {string | null} */ typedText = null;
  /** The settings that are shown because the user found or changed them. @type {Set<string>} */ pinned = new Set();
  isYaml = false;
  /** The ID of the control that gets the focus once it is drawn. */ wantedFocus = "";
  pendingCount = 0;
  /** @type {Promise<unknown>} */ #queue = Promise.resolve();
  /** @type {Set<Typed>} */ #inFlight = new Set();
  /** The edits that the form does not have yet, in order. @type {Set<Json>} */ #unapplied = new Set();
  #failures = 0;
  #timer = 0;

  /** @param {string} query @param {Session} session */
  constructor(query, session) {
    /** The session that shows `ran`. After Run, it is the next one. @type {Session | null} */
    this.session = session;
    this.query = query;
    this.update = session.update;
    this.stored = this.#openStored();
    this.#restore();
  }

  #openStored() {
    return new Draft(drafts, keyOf(this.query), () => this.#restore());
  }

  /** Shows the stored edits, or else the experiment that ran. */
  #restore() {
    const earlier = JSON.parse(this.stored.text ?? "{}");
    this.form = null; // nothing is edited or stored until it has loaded
    this.#enqueue(async () => {
      /** @type {ExperimentForm} */ const ran = this.ran ?? (await jobResult("experiment", { query: this.query }));
      this.ran = ran;
      this.typedText = earlier.text ?? null;
      this.typed = new Map(earlier.typed);
      this.pinned = new Set(earlier.pinned);
      this.isYaml = !ran.groups.length || Boolean(earlier.isYaml);
      try {
        if (earlier.query) this.form = await jobResult("experiment", { query: earlier.query });
      } finally {
        this.form ??= ran;
      }
      for (const edit of earlier.unapplied ?? []) this.edit(edit);
      this.#sendText();
    });
  }

  /** Whether the result on the page may be that of another experiment. */
  get isChanged() {
    const isEditing = this.pendingCount > 0 || this.typed.size > 0 || this.typedText !== null;
    return this.form !== null && (isEditing || this.form.identity !== this.ran?.identity);
  }

  /** @param {() => Promise<unknown>} work */
  #enqueue(work) {
    this.pendingCount++;
    this.error = "";
    this.#queue = this.#queue
      .then(work)
      .catch((error) => {
        this.#failures++;
        this.error = explain(error);
      })
      .then(() => {
        this.pendingCount--;
        this.#changed();
      });
    this.update();
    return this.#queue;
  }

  #changed() {
    const { typedText: text, isYaml } = this;
    const fields = { typed: [...this.typed], pinned: [...this.pinned] };
    const edits = { query: this.form?.query, unapplied: [...this.#unapplied], text, isYaml, ...fields };
    if (this.form) this.stored.save(this.isChanged ? JSON.stringify(edits) : undefined);
    this.update();
  }

  /** Applies an edit of ui/experiment/edits.py. @param {Json} edit */
  edit(edit) {
    this.#unapplied.add(edit);
    const applied = this.#enqueue(() => this.#apply(edit).finally(() => this.#unapplied.delete(edit)));
    this.#changed();
    return applied;
  }

  /** Scrolls to the new check, which is the last. @param {Json} edit */
  async addCheck(edit) {
    await this.edit(edit);
    this.wantedFocus = "add-check";
    this.update();
  }

  /** @param {Json} edit */
  async #apply(edit) {
    /** @type {ExperimentForm} */ const form = await jobResult("experiment", { query: this.form?.query, edit });
    this.form = form;
    if (edit.text === this.typedText) this.typedText = null;
    // A step's fields go with it, and their text could no longer be corrected.
    for (const [id, typed] of this.typed) if (typed.edit.path?.startsWith(`${edit.remove}/`)) this.typed.delete(id);
  }

  /** Keeps a field's text until it is applied, or drops it. @param {string} id @param {Typed | null} typed */
  typeField(id, typed) {
    if (typed) this.typed.set(id, typed);
    else this.typed.delete(id);
    if (typed?.edit.path) this.pinned.add(typed.edit.path);
    this.#changed();
  }

  /** Applies a field's text. It stays in the field if that fails. @param {string} id */
  sendField(id) {
    const typed = this.typed.get(id);
    if (!typed || this.#inFlight.has(typed)) return;
    this.#inFlight.add(typed);
    this.#enqueue(async () => {
      try {
        await this.#apply(typed.edit);
        if (this.typed.get(id) === typed) this.typed.delete(id);
      } catch (error) {
        this.#failures++;
        typed.rejection = explain(error);
      }
      this.#inFlight.delete(typed);
    });
  }

  /** @param {string} text */
  typeText(text) {
    this.typedText = text;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#sendText(), VALIDATE_AFTER_MS);
    this.#changed();
  }

  #sendText() {
    clearTimeout(this.#timer);
    if (this.typedText !== null) this.edit({ text: this.typedText });
  }

  /** Returns the form once it has every edit so far, or null if one of them failed. */
  async settled() {
    const failures = this.#failures;
    this.#sendText();
    for (const id of this.typed.keys()) this.sendField(id);
    while (this.pendingCount) await this.#queue;
    return failures === this.#failures ? this.form : null;
  }

  async toggleYaml() {
    const form = await this.settled();
    if (form?.groups.length) this.isYaml = !this.isYaml;
    else if (form && this.isYaml) this.error = "The form cannot show this text. Correct its mistake first.";
    else if (form) this.isYaml = true;
    this.#changed();
  }

  async discardChanges() {
    this.typed.clear();
    await this.settled();
    const cleared = { typedText: null, error: "" };
    Object.assign(this, { form: this.ran, ...cleared, wantedFocus: "run-experiment" });
    this.#changed();
  }

  /** @param {string} against The query of an experiment to compare it with. */
  async run(against = "") {
    if (!(await this.settled())) return;
    this.edit({ since: this.ran?.query }); // this also reads the user's file again, which may have changed
    const form = await this.settled();
    const source = form && !form.problems.length && fromQuery(new URLSearchParams(form.query));
    if (!source) return;
    this.stored.save(undefined);
    this.ran = form;
    this.query = sweep.askedQuery = String(toQuery(source));
    sweep.against = against;
    this.stored = this.#openStored();
    this.session = null;
    reopen(source);
    if (this.stored.text === undefined) this.update();
    else this.#restore(); // the experiment that runs now has a draft of its own
  }
}

/** @type {ExperimentDraft | null} */ let current = null;

/** The draft of the open result, once that can be known. @param {Session} session */
export function draftOf(session) {
  const { origin, comparison, player } = session;
  const query = experimentQuery(session);
  if (current) current.session ??= session;
  if (current?.query === query && current.session === session) return current;
  const isRunning = isSweep(origin) ? Boolean(sweep.cancel) : !comparison && !player.isComplete;
  // A saved sweep names its values in its result. An exported site would load a second simulator for the column.
  // A draft is stored under its query, so that must be final.
  const mustWait = (isRunning && (origin.run || embedded)) || session.mayOpenOnTable;
  current = mustWait ? null : new ExperimentDraft(query, session);
  return current;
}
