// The state of an open assignment: the student's code, its test outcomes, and the position in the run that is shown.
// Code comes only from the editor and the saved progress, and runs only at the student's request.

import { startJob } from "../app/backend.js";
import { assignmentDraft, course, saveAnswer, savedAssignment, solutionOf } from "../course/progress.js";
import { clamp } from "../model/arrays.js";

/** A run takes about a second. Only a loop that the grader cannot interrupt takes this long. */
const TIMEOUT_MS = 40_000;
const PLAYBACK_SPEED = 0.5;
const PASSED_EARLIER = /** @type {const} */ ({ verdict: "passed", summary: "", diagnosis: null, replay: null });

export const assignments = () => course.library?.assignments ?? [];

/** The assignment that combines the rules starts with the student's earlier answers. @param {AssignmentEntry} entry */
function starterOf(entry) {
  const parts = assignments().filter(
    (other) => other !== entry && Object.keys(other.rules).every((rule) => rule in entry.rules),
  );
  const sources = parts.map(({ name, starter }) => solutionOf(name) ?? savedAssignment(name) ?? starter);
  return parts.length ? sources.map((source) => `${source.trimEnd()}\n`).join("\n\n") : entry.starter;
}

export class Attempt {
  /** @type {TestOutcome[]} */ outcomes = [];
  /** @type {TestOutcome | undefined} */ shown;
  position = 0;
  time = 0;
  isPlaying = false;
  hintsShown = 0;
  /** Why grading stopped without a verdict. */
  problem = "";
  /** The code that the outcomes are for. */
  gradedSource = "";
  /** The code until there is a draft. */
  #initialSource = "";
  /** @type {(() => void) | null} */ #cancel = null;
  /** Whether the graded code may be handed in. That of an outdated tab may not. */
  #mayHandIn = Promise.resolve(true);

  /** @param {AssignmentEntry} entry @param {() => void} update */
  constructor(entry, update) {
    this.entry = entry;
    this.update = update;
    this.draft = assignmentDraft(entry.name, () => this.#onReplaced());
    this.#initialSource = savedAssignment(entry.name) ?? starterOf(entry);
    if (this.source === solutionOf(entry.name)) {
      this.gradedSource = this.source;
      this.outcomes = entry.tests.map((title) => ({ ...PASSED_EARLIER, title }));
    }
  }

  get source() {
    return this.draft.text ?? this.#initialSource;
  }

  /** Whether the code has changed since the run whose outcomes are shown. */
  get isOutdated() {
    const hasVerdict = this.outcomes.length > 0 || this.problem !== "";
    return hasVerdict && this.source !== this.gradedSource;
  }

  get isRunning() {
    return this.#cancel !== null;
  }

  get passed() {
    return this.outcomes.filter((outcome) => outcome.verdict === "passed").length;
  }

  get frames() {
    return this.shown?.replay?.frames ?? [];
  }

  /** The call at the current position. */
  get call() {
    return this.shown?.replay?.calls[this.frames[this.position].call ?? -1];
  }

  /** @param {string} source */
  edit(source) {
    this.draft.save(source);
    this.update();
  }

  reset() {
    this.draft.replace(starterOf(this.entry));
  }

  run() {
    this.stop();
    Object.assign(this, { outcomes: [], shown: undefined, problem: "", isPlaying: false, gradedSource: this.source });
    const { name } = this.entry;
    this.#mayHandIn = this.draft.mayHandIn(this.source);
    this.#handIn();
    const options = { timeoutMs: TIMEOUT_MS };
    this.#cancel = startJob("assignment", { name, source: this.source }, (message) => this.#receive(message), options);
    this.update();
  }

  /** Saves the graded code as the answer. */
  async #handIn() {
    const { entry, gradedSource } = this;
    const isSolved = this.passed === entry.tests.length;
    if (await this.#mayHandIn) saveAnswer("assignments", entry.name, gradedSource, isSolved);
    this.update();
  }

  /** A run of rejected code counts once the student chooses to keep that code. */
  async #onReplaced() {
    this.update();
    if ((await this.#mayHandIn) || this.source !== this.gradedSource) return;
    this.#mayHandIn = this.draft.mayHandIn(this.source);
    this.#handIn();
  }

  stop() {
    this.#cancel?.();
    this.#cancel = null;
    this.update();
  }

  /** @param {Json} message */
  #receive({ outcome, error, end }) {
    if (outcome) this.outcomes.push(outcome);
    if (outcome && outcome.verdict !== "passed") this.show(outcome);
    if (error) this.problem = `${error.cause} ${error.remedy}`;
    if (error || end) this.#cancel = null;
    if (end && this.passed === this.entry.tests.length) {
      this.#handIn();
      this.show(this.outcomes.findLast((one) => one.replay));
    }
    this.update();
  }

  /** Opens a test at its decisive call, or else at its last. @param {TestOutcome | undefined} outcome */
  show(outcome) {
    this.shown = outcome;
    const call = outcome?.diagnosis?.call ?? outcome?.replay?.calls.at(-1);
    this.goTo(this.frames.findIndex((frame) => frame.call === call?.index));
    requestAnimationFrame(() => document.querySelector("#tests [aria-current]")?.scrollIntoView({ block: "nearest" }));
  }

  /** @param {number} position */
  goTo(position) {
    this.position = clamp(position, 0, Math.max(0, this.frames.length - 1));
    this.time = this.frames[this.position]?.time_us ?? 0;
    this.isPlaying = false;
    this.update();
  }

  /** @param {number} time */
  seek(time) {
    this.goTo(this.frames.findLastIndex((frame) => frame.time_us <= time));
    this.time = clamp(time, this.time, this.frames.at(-1)?.time_us ?? 0);
  }

  /** @param {number} direction */
  stepCall(direction) {
    let position = this.position + direction;
    while (this.frames[position]?.call === null) position += direction;
    if (this.frames[position]) this.goTo(position);
  }

  togglePlay() {
    const isPlaying = !this.isPlaying;
    if (isPlaying && this.position === this.frames.length - 1) this.goTo(0);
    this.isPlaying = isPlaying;
    this.update();
  }

  /** @param {number} elapsedMs */
  advance(elapsedMs) {
    if (!this.isPlaying) return;
    this.seek(this.time + elapsedMs * 1000 * PLAYBACK_SPEED);
    this.isPlaying = this.position < this.frames.length - 1;
  }
}
