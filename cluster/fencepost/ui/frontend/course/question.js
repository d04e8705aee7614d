// A question from the search: the link to the moment that shows its answer, and the panel beside that moment.

import { linkTo } from "../app/url.js";
import { h } from "../draw/dom.js";
import { VIEWS } from "../views/index.js";

/** The run opens without the lesson's prediction, so no progress is saved. @param {import("./search.js").AnswerLink} link */
export function answerLink({ lesson, number, variant, at_s, view, focus }) {
  const fragment = new URLSearchParams({ t: String(at_s), view, question: String(number) });
  const subject = VIEWS.find(({ name }) => name === view)?.subject;
  if (subject && focus) fragment.set(subject, focus);
  return linkTo({ scenario: lesson, variant }, String(fragment));
}

/** The question that is answered beside the run, if any. @param {Session} session @returns {Json} */
export const questionOf = ({ player, question: number }) => player.head.lesson?.questions?.[number - 1];

/** @param {Session} session @returns {Child} */
export function answerPanel(session) {
  const { source } = session;
  const question = questionOf(session);
  if (!question) return null;
  return [
    h("h2.lesson-title", {}, question.ask),
    h("div.text", { tabindex: 0 }, h("p.point", {}, question.answer)),
    h("div.row", {}, h("a.outline.grow", linkTo({ scenario: source.scenario, predict: "1" }), "Take the lesson →")),
  ];
}
