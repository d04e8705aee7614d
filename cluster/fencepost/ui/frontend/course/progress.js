// The course and the learner's progress. The server stores progress; an exported site stores it in the browser.

import { embedded, explain, request } from "../app/backend.js";
import { load, remove, store } from "./browser-storage.js";
import { browserDrafts, Draft, setAside } from "./drafts.js";
import { inTurn, outbox, send, sendUnsent, showProblem, unsentAnswer, unsentAnswers } from "./outbox.js";

const STORE = embedded ? "fencepost-course" : "fencepost-lessons";
const SECTIONS = /** @type {const} */ ([
  "lessons",
  "exercises",
  "assignments",
  "drafts",
  "solved",
  "passed",
  "unfinished",
]);
/** The section that lists the correct answers of another. @type {Record<string, "solved" | "passed" | undefined>} */
const CORRECT = { exercises: "solved", assignments: "passed" };

export const course = {
  /** @type {Library | undefined} */ library: embedded?.library,
  problem: "",
  /** Called when the library or the progress has changed. */ onChanged() {},
};

/** The number of requests for the library that have no response yet. */
let loadingCount = 0;

/** Whether the progress is up to date. A screen that keeps state of its own must not start before that. */
export const isCourseReady = () => loadingCount === 0 && course.library !== undefined;

/** @param {string} section */
const keyOf = (section) => (section === "lessons" ? STORE : `${STORE}-${section}`);
/** A user's own file is opened by its path, and graded by its name. @param {string} path */
const stemOf = (path) => path.replace(/^.*\/|\.ya?ml$/g, "");

/** The server's sections, with the answers that it has yet to receive. @type {Record<string, Json>} */
const served = Object.fromEntries(SECTIONS.map((section) => [section, Object.create(null)]));
/** The version of each draft in `served`. @type {Map<string, number>} */
const draftVersions = new Map();

/** Storage is read each time, because another tab may have changed it. @param {string} section @returns {Json} */
const sectionOf = (section) => (embedded ? load(keyOf(section)) : served[section]);
/** @param {string} section @param {string} name @returns {Json} */
const saved = (section, name) => sectionOf(section)[embedded ? name : stemOf(name)];

/** @param {string} section @param {string} name @param {unknown} value */
function put(section, name, value) {
  const values = sectionOf(section);
  values[name] = value;
  if (embedded) store(keyOf(section), values);
}

/** Keeps an answer, unless it follows a first prediction or would replace a correct answer. @param {SavedAnswer} given */
function keep({ section, name, answer, is_solved, is_finished = true, time_ms }) {
  const correct = CORRECT[section];
  if (section === "lessons") {
    const isRepeated = saved(section, name) !== undefined;
    const isNew = !isRepeated && course.library?.progress?.results[name] === undefined;
    const finishes = is_finished && Boolean(saved("unfinished", name));
    if (finishes) put("unfinished", name, undefined);
    else if (isNew && !is_finished) put("unfinished", name, true);
    if (isRepeated) return finishes;
  }
  if (correct && !is_solved && saved(correct, name)) return false;
  put(section, name, answer);
  if (section === "drafts") draftVersions.set(name, time_ms);
  if (correct && is_solved) put(correct, name, true);
  return true;
}

/** The time of the latest answer. It never decreases, even if the clock does. */
let latestMs = 0;

function nextTimeMs() {
  latestMs = Math.max(Date.now(), latestMs + 1);
  return latestMs;
}

/** @param {"lessons" | "exercises" | "assignments"} section @param {string} name @param {unknown} answer */
export function saveAnswer(section, name, answer, isSolved = false, details = {}) {
  const stored = embedded ? name : stemOf(name);
  const given = { section, name: stored, answer, is_solved: isSolved, time_ms: nextTimeMs(), ...details };
  for (const unsent of unsentAnswers()) if (!embedded && unsent.section === "lessons") keep(unsent); // another tab's
  if (keep(given) && !embedded) send(given);
}

/** @param {string} name @param {string} choice */
export const savePrediction = (name, choice) => saveAnswer("lessons", name, choice, false, { is_finished: false });

/** Completes a lesson that has a prediction. @param {string} name */
export function finishLesson(name) {
  if (saved("unfinished", name)) saveAnswer("lessons", name, saved("lessons", name), false, { is_finished: true });
}

/** The server's drafts. A version is the time of a save. @type {import("./drafts.js").DraftStore} */
const serverDrafts = {
  read(name) {
    const { answer, time_ms } = unsentAnswer("drafts", name);
    if (typeof answer === "string") return { text: answer, version: time_ms };
    return { text: served.drafts[name], version: draftVersions.get(name) };
  },
  write(name, answer, version) {
    // The save that this one replaces may not have arrived, so the server may still have an earlier version.
    const { replaces: earlier = [] } = unsentAnswer("drafts", name);
    const replaces = typeof version === "number" ? [...earlier, version] : [];
    /** @type {SavedAnswer} */
    const given = { section: "drafts", name, answer, is_solved: false, time_ms: nextTimeMs(), replaces };
    keep(given);
    send(given);
  },
  refresh: fetchLibrary,
};

const drafts = embedded ? browserDrafts(keyOf("drafts")) : serverDrafts;

/** @param {string} name @param {() => void} update */
export const assignmentDraft = (name, update) => new Draft(drafts, name, update);
/** Its text is the JSON of the exercise's parts. @param {string} path @param {() => void} update */
export const exerciseDraft = (path, update) => new Draft(drafts, `exercise ${stemOf(path)}`, update);

outbox.onRejected = ({ section, name, answer }) => {
  if (section === "drafts") setAside(name, answer);
  fetchLibrary();
};

/** Moves what an earlier release stored in this browser to the server. Any answer that the server has is later. */
function takeOverBrowserAnswers() {
  for (const section of /** @type {const} */ (["lessons", "exercises", "assignments", "drafts"])) {
    const correct = CORRECT[section];
    for (const [path, answer] of Object.entries(load(keyOf(section)))) {
      const isSolved = Boolean(correct && load(keyOf(correct))[path]);
      send({ section, name: stemOf(path), answer, is_solved: isSolved, time_ms: 0 });
    }
  }
  for (const section of SECTIONS) remove(keyOf(section));
}

/** @param {Library} library */
function useProgressOf({ progress }) {
  for (const section of SECTIONS) {
    const values = progress?.[section] ?? {};
    const byName = Array.isArray(values) ? Object.fromEntries(values.map((name) => [name, true])) : values;
    served[section] = Object.assign(Object.create(null), byName);
  }
  const timesMs = progress?.times_ms ?? {};
  latestMs = Math.max(latestMs, ...Object.values(timesMs));
  draftVersions.clear();
  for (const name in served.drafts) draftVersions.set(name, timesMs[`drafts/${name}`] ?? 0);
  for (const given of unsentAnswers()) {
    if (given.time_ms >= (timesMs[`${given.section}/${given.name}`] ?? 0)) keep(given);
  }
}

export async function loadLibrary() {
  if (embedded) return;
  takeOverBrowserAnswers();
  sendUnsent();
  loadingCount++;
  await fetchLibrary();
  loadingCount--;
  course.onChanged();
}

async function fetchLibrary() {
  try {
    // No answer is sent meanwhile, so each is either in the response or still unsent.
    await inTurn(async () => {
      /** @type {Library} */ const library = await request("api/library");
      Object.assign(course, { library, problem: "" });
      useProgressOf(library);
      if (library.progress_problem) showProblem(library.progress_problem);
    });
  } catch (error) {
    course.problem = explain(error);
  }
  course.onChanged();
}

/** @param {string} name */
export const entryOf = (name) => course.library?.scenarios.find((entry) => entry.name === name);
/** Lessons and exercises in the order of the course. */
export const courseOrder = () =>
  (course.library?.chapters ?? []).flatMap((chapter) => chapter.lessons).flatMap((name) => entryOf(name) ?? []);
/** The saved choice, in its current wording. @param {string} name @returns {string | undefined} */
export const choiceIn = (name) => entryOf(name)?.former[saved("lessons", name)] ?? saved("lessons", name);

/** Whether the first answer was right; undefined before there is one. @param {LibraryEntry} entry */
export const resultOf = ({ name, answer }) =>
  saved("solved", name) ??
  course.library?.progress?.results[name] ??
  (choiceIn(name) === undefined ? undefined : choiceIn(name) === answer);
/** @param {LibraryEntry} entry */
export const isDone = (entry) =>
  entry.kind === "exercise"
    ? resultOf(entry) === true
    : resultOf(entry) !== undefined && !saved("unfinished", entry.name);

/** @param {string} name @param {Record<string, string>} parts */
export const saveAttempt = (name, parts, isSolved = false) => saveAnswer("exercises", name, parts, isSolved);

/** @param {string} name */
export const isMissionSolved = (name) => Boolean(saved("solved", name) ?? course.library?.progress?.results[name]);

/** @param {string} name @returns {Record<string, string> | undefined} */
export const savedAttempt = (name) => saved("exercises", name);

/** The answer that solved an exercise. @param {string} name */
export const solvingAttempt = (name) => (saved("solved", name) ? savedAttempt(name) : undefined);

/** @param {string} name @returns {string | undefined} */
export const savedAssignment = (name) => saved("drafts", name) ?? saved("assignments", name);
/** The code that passed every test. @param {string} name @returns {string | undefined} */
export const solutionOf = (name) => (saved("passed", name) ? saved("assignments", name) : undefined);

/** @param {string} section */
const byName = (section) =>
  Object.fromEntries(Object.entries(sectionOf(section)).map(([path, value]) => [stemOf(path), value]));

/** The progress file that `fencepost grade` reads. It includes answers that the server could not save. @param {string} student */
export async function submission(student) {
  await loadLibrary();
  const problem = course.problem || course.library?.progress_problem;
  if (problem) throw new Error(problem);
  const [lessons, exercises, assignments] = ["lessons", "exercises", "assignments"].map(byName);
  const attempted = Object.keys(course.library?.progress?.results ?? {});
  const unverified = attempted.filter((name) => !(name in lessons || name in exercises));
  return { format: "fencepost-progress", version: 1, student, lessons, exercises, assignments, unverified };
}
