// The course and the learner's progress. The server shares progress with `fencepost learn`; an export has only the browser's.

import { embedded, explain, request } from "../app/backend.js";

const STORE = embedded ? "fencepost-course" : "fencepost-lessons";

export const course = { /** @type {Library | undefined} */ library: embedded?.library, problem: "" };

/** The first choice in each lesson. @type {Record<string, string>} */
const choices = Object.create(null);
try {
  Object.assign(choices, JSON.parse(localStorage.getItem(STORE) ?? "{}"));
} catch {
  // Browsers may deny storage to local files. Progress then lasts for this visit.
}

export async function loadLibrary() {
  if (embedded) return;
  try {
    Object.assign(course, { library: await request("api/library"), problem: "" });
  } catch (error) {
    course.problem = explain(error);
  }
}

/** @param {string} name */
export const entryOf = (name) => course.library?.scenarios.find((entry) => entry.name === name);
/** Lessons and exercises in the order of the course. */
export const courseOrder = () =>
  (course.library?.chapters ?? []).flatMap((chapter) => chapter.lessons).flatMap((name) => entryOf(name) ?? []);
/** The saved choice, in its current wording. @param {string} name @returns {string | undefined} */
export const choiceIn = (name) => entryOf(name)?.former[choices[name]] ?? choices[name];

/** Whether the first answer was right; undefined before there is one. @param {LibraryEntry} entry */
export const resultOf = ({ name, answer }) =>
  course.library?.progress?.[name] ?? (name in choices ? choiceIn(name) === answer : undefined);
/** @param {LibraryEntry} entry */
export const isDone = (entry) => (entry.kind === "exercise" ? resultOf(entry) === true : resultOf(entry) !== undefined);

/** Only the first answer counts. @param {string} name @param {string} choice */
export async function recordChoice(name, choice) {
  if (name in choices) return;
  choices[name] = choice;
  try {
    localStorage.setItem(STORE, JSON.stringify(choices));
  } catch {
    // See above.
  }
  if (!embedded) await request("api/progress", { lesson: name, choice });
}
