// The lesson guide: predict, watch the annotated moments, see the answer, change one thing, and go on.

import { canSimulate } from "../app/backend.js";
import { figuresTable } from "../app/compare.js";
import { linkTo } from "../app/url.js";
import { assignmentLink } from "../assignments/screen.js";
import { button, byId, h } from "../draw/dom.js";
import { SECOND } from "../format.js";
import { clamp } from "../model/arrays.js";
import { branchMenu, branchPrediction, isBranch, predictBranch } from "./branches.js";
import { exercisePanel } from "./exercise.js";
import { choiceIn, courseOrder, entryOf, finishLesson, resultOf, savePrediction } from "./progress.js";
import { answerPanel, questionOf } from "./question.js";

/** @typedef {{kind: "predict" | "moment" | "watch" | "answer" | "change" | "branches" | "finish", moment?: Moment}} Step */

/** @param {Session} session @returns {Json} */
const lessonOf = ({ source, player }) =>
  source.predict && !player.error && player.head.lesson?.teaches && !player.head.exercise ? player.head.lesson : null;
/** @param {Session} session @returns {string} */
const nameOf = ({ source }) => source.scenario ?? "";
/** @param {Session} session @returns {string | undefined} */
const variantOf = ({ player: { head } }) =>
  head.lesson.branches ? undefined : (head.lesson.change?.variant ?? Object.keys(head.changes ?? {})[0]);
/** @param {Session} session */
const predictionOf = (session) => (isBranch(session) ? branchPrediction(session) : choiceIn(nameOf(session)));

/** @param {Session} session */
function position(session) {
  const { player } = session;
  const lesson = lessonOf(session);
  const moments = player.end ? player.moments.length : (lesson.moments?.length ?? 0);
  /** @type {Step[]} */ const steps = [{ kind: "predict" }];
  for (let i = 0; i < moments; i++) steps.push({ kind: "moment", moment: player.moments[i] });
  if (!moments) steps.push({ kind: "watch" });
  steps.push({ kind: "answer" });
  if (variantOf(session)) steps.push({ kind: "change" });
  if (lesson.branches) steps.push({ kind: "branches" });
  steps.push({ kind: "finish" });
  const mustPredict = lesson.choices?.length > 0 && predictionOf(session) === undefined;
  const index = mustPredict ? 0 : clamp(Math.floor(session.guideStep), 0, steps.length - 1);
  return { steps, index, step: steps[index], mustPredict };
}

/** Sessions whose comparison has yet to move to the moment of the lesson's change. @type {WeakSet<Session>} */
const awaitingChange = new WeakSet();
/** The screen on which each session last received the keyboard focus. @type {WeakMap<Session, string>} */
const focused = new WeakMap();

/** @param {Session} session @param {number} index */
function goTo(session, index) {
  const { kind, moment } = position(session).steps[index];
  if (session.other && kind !== "finish" && kind !== "change") session.compare(null);
  session.guideStep = index;
  if (moment) {
    session.selected = "";
    session.show(moment.view, moment.focus);
    session.glideTo(moment.time_us);
  } else if (kind === "watch") {
    session.seek(session.player.start);
    session.togglePlay();
  } else if (kind === "change") awaitingChange.add(session);
  session.save();
}

/** The lesson's change, if the comparison shows exactly that and has ended. @param {Session} session */
function shownChange(session) {
  const { player, other, changed } = session;
  const change = lessonOf(session)?.change;
  if (!change || !player.end || !other?.end || changed?.variant !== change.variant) return null;
  if (changed?.set?.length || changed?.steps?.length) return null;
  const moment = other.moments.at(0);
  if (change.view && !moment) return null; // with this seed, the lesson's sentence is not true
  return { result: change.result, moment, time: (moment?.time_us ?? 0) - other.zero + player.zero };
}

/** @param {Session} session @param {{view?: string, focus?: string}} picture @param {number} time */
function present(session, { view, focus }, time) {
  if (view) session.show(view, focus);
  session.seek(time);
  session.advance(0);
}

/** An answer from the search has the picture and the controls of its lesson's last moment. @param {Session} session */
function stageAnswer(session) {
  const question = questionOf(session);
  if (!question || session.showsAllControls) return null;
  const { lesson, settings = [] } = session.player.head;
  /** @type {Moment[]} */ const moments = lesson.moments ?? [];
  return {
    isOpening: false,
    isLoading: false,
    isGuided: true,
    hasFigures: false,
    headline: undefined,
    focus: question.view === session.view.name ? question.focus : undefined,
    details: lesson.details?.concat(moments.flatMap((moment) => moment.details ?? [])),
    marker: null,
    settings,
  };
}

/**
 * Moves the run to where the current step wants it, and returns what the lesson adds to the screen.
 * @param {Session} session
 */
export function stageLesson(session) {
  const lesson = lessonOf(session);
  if (!lesson) return stageAnswer(session);
  const { player, other } = session;
  const { steps, index, step } = position(session);
  const isOpening = !index && !other;
  const opening = lesson.opening ?? { at: 0 };
  const openingTime = player.zero + opening.at;
  const hasStarted = player.isComplete || (player.zero > 0 && player.length > openingTime);
  const isElsewhere =
    player.time !== Math.min(openingTime, player.length) || (opening.view && opening.view !== session.view.name);
  if (isOpening && hasStarted && isElsewhere) present(session, opening, openingTime);
  const change = shownChange(session);
  if (change?.moment && awaitingChange.delete(session)) present(session, change.moment, change.time);

  const [shown, time] = isOpening
    ? [opening, openingTime]
    : other
      ? [change?.moment, change?.time]
      : [step.moment, step.moment?.time_us];
  const isOnScreen = shown?.view === session.view.name && time === player.time;
  const latest = shown ?? steps.slice(0, index).findLast((one) => one.moment)?.moment;
  return {
    isOpening,
    isLoading: isOpening && !hasStarted,
    /** Only the controls that the lesson needs are shown. */
    isGuided: step.kind !== "finish" && !session.showsAllControls,
    /** The guide has the comparison's figures. */
    hasFigures: step.kind === "change",
    /** @type {string | undefined} */ headline: isOpening ? hasStarted && opening.text : change?.result,
    /** @type {string | undefined} */ focus: latest?.view === session.view.name ? latest.focus : undefined,
    /** @type {string[] | undefined} */ details: session.showsAllControls
      ? undefined
      : (latest?.details ?? lesson.details),
    marker:
      isOnScreen && shown.point && step.kind !== "finish" ? { anchor: shown.point, text: `Step ${index + 1}` } : null,
    /** @type {string[]} */ settings: player.head.settings ?? [],
  };
}

/** @param {Session} session */
export function showAllControls(session) {
  session.showsAllControls = true;
  session.save();
}

/** A long setting, error name or JSON text may not fit the guide's column, so it can wrap after a separator. @returns {Child} */
const wrappable = (text = "") =>
  text
    .split(/(\S{22,})/)
    .map((part, i) => (i % 2 ? part.split(/(?<=[.,=_])/).map((piece) => [piece, h("wbr")]) : part));

/** A command wraps between words. Only a word that is wider than the column is split. @param {string} command */
const commandLine = (command) =>
  h(
    "div",
    {},
    command.split(/(\s+)/).map((part, i) => (i % 2 ? part : h("span", {}, wrappable(part)))),
  );

/** @param {Record<string, string>} terms */
const definitions = (terms = {}) =>
  Object.keys(terms).length > 0 &&
  h(
    "dl.terms",
    {},
    Object.entries(terms).map(([name, text]) => h("div", {}, h("dt", {}, name), h("dd", {}, text))),
  );

/** @param {Session} session @param {Json} lesson */
function question(session, lesson) {
  const name = nameOf(session);
  const chosen = predictionOf(session);
  /** @type {string[]} */ const choices = lesson.choices ?? [];
  /** @type {string[]} */ const sentences = (lesson.predict || lesson.teaches).split(/(?<=\.) (?=[A-Z])/);
  /** @param {string} choice */
  const choose = (choice) => {
    session.guideStep = 0;
    if (isBranch(session)) predictBranch(session, choice);
    else savePrediction(name, choice);
    session.update();
  };
  return [
    sentences.length > 1 && h("p.asked", {}, sentences.slice(0, -1).join(" ")),
    h("p.point", { id: "question" }, wrappable(sentences.at(-1))),
    h(
      "div",
      { role: "group", "aria-labelledby": "question" },
      choices.map((choice) =>
        button(choice, () => choose(choice), "choice", {
          "aria-pressed": String(choice === chosen),
          "aria-disabled": String(chosen !== undefined),
        }),
      ),
    ),
    definitions(lesson.terms),
  ];
}

/** @param {Session} session @param {Json} lesson */
function answerText(session, lesson) {
  const chosen = predictionOf(session);
  const isRight = chosen === lesson.answer;
  const entry = !isBranch(session) && entryOf(nameOf(session));
  return [
    lesson.choices?.length > 0 &&
      h("p.bold", { id: "verdict" }, isRight ? "✓ Your prediction was right." : `✕ You predicted: ${chosen}`),
    entry &&
      resultOf(entry) === !isRight &&
      h("p.soft", {}, "Your progress keeps your first answer, from an earlier visit."),
    lesson.answer && h("p.point", {}, h("b", {}, "Answer: "), wrappable(lesson.answer)),
    h("p", {}, lesson.explains || lesson.teaches),
  ];
}

/** @param {Session} session @param {Json} lesson */
function finishText(session, lesson) {
  const { metric, config } = lesson["in-production"] ?? {};
  const others = Object.keys(session.player.head.changes ?? {}).filter(
    (variant) => variant && variant !== variantOf(session) && !lesson.branches?.variants[variant],
  );
  return [
    h("p.point", {}, wrappable(lesson.teaches)),
    canSimulate &&
      lesson.assignment &&
      h("p", {}, h("a", assignmentLink(lesson.assignment), "Write this rule yourself")),
    lesson.commands && [
      h("h2", {}, "Try it on a real cluster"),
      h("pre.commands", {}, [lesson.commands].flat().map(commandLine)),
    ],
    metric && [h("h2", {}, "Metric to watch"), h("p", {}, metric)],
    config && [h("h2", {}, "Configuration"), h("p", {}, config)],
    others.length > 0 && [
      h("h2", {}, "More to compare"),
      h(
        "p.row",
        {},
        others.map((variant) => button(variant.replaceAll("-", " "), () => session.whatIf({ variant }), "link")),
      ),
    ],
    lesson.read && h("p.soft", {}, `Further reading: ${[lesson.read].flat().join("; ")}`),
  ];
}

/** @param {Session} session @param {Json} lesson @param {Step} step @returns {Child} */
function stepText(session, lesson, { kind, moment }) {
  switch (kind) {
    case "predict":
      return question(session, lesson);
    case "moment":
      return [h("p.point", {}, wrappable(moment?.text)), definitions(moment?.terms)];
    case "watch":
      return [
        h("p", {}, "Watch the run."),
        h(
          "ul",
          {},
          [lesson.observe ?? []].flat().map((text) => h("li", {}, text)),
        ),
      ];
    case "answer":
      return answerText(session, lesson);
    case "branches":
      return branchMenu(session, lesson.branches);
    case "change":
      return [
        h("h2", {}, "Change one thing"),
        h(session.other ? "p.large" : "p.point", {}, wrappable(lesson.change?.text)),
        h("pre", {}, wrappable(session.player.head.changes[variantOf(session) ?? ""])),
        figuresTable(session),
      ];
    default:
      return finishText(session, lesson);
  }
}

/** @param {Session} session */
function nextLesson(session, style = "primary") {
  const order = courseOrder();
  const index = order.findIndex((entry) => entry.name === nameOf(session));
  const next = index < 0 ? undefined : order[index + 1];
  return h(
    `a.${style}.grow`,
    linkTo(next ? { scenario: next.name, predict: "1" } : {}),
    next ? `Next ${next.kind === "exercise" ? "exercise" : "lesson"} →` : "All lessons",
  );
}

/**
 * Opening a lesson replaces the page, and a step can disable or replace the focused button.
 * @param {Session} session @param {string} screen
 */
function keepFocus(session, screen) {
  if (focused.get(session) === screen) return;
  const isFirst = !focused.has(session);
  focused.set(session, screen);
  queueMicrotask(() => {
    const active = document.activeElement;
    if (!isFirst && active !== document.body && !active?.matches(":disabled")) return;
    const next = isFirst ? null : document.querySelector("#guide .primary:not(:disabled)");
    (next instanceof HTMLElement ? next : byId("lesson-title"))?.focus();
  });
}

/** @param {Session} session @returns {Child} */
export function guide(session) {
  const { player } = session;
  const { head } = player;
  const lesson = lessonOf(session);
  const isExercise = session.source.predict && head.exercise;
  if (!lesson && !isExercise) return answerPanel(session);
  const place = [entryOf(nameOf(session))?.position, head.lesson.chapter].filter(Boolean).join(" · ");
  const title = [
    h("p.soft", {}, place),
    h(`h2.${lesson ? "lesson-title" : ""}`, { id: "lesson-title", tabindex: -1 }, head.lesson.title || head.name),
  ];
  if (isExercise) {
    keepFocus(session, "exercise");
    return [title, exercisePanel(session, nextLesson(session, "outline"))];
  }
  const { steps, index, step, mustPredict } = position(session);
  if (step.kind === "finish") finishLesson(nameOf(session));
  const variant = variantOf(session);
  const mustChange = step.kind === "change" && !session.other;
  const isReady = Boolean(player.end || steps[index + 1]?.moment);
  const share = clamp((player.length - player.zero) / SECOND / head.duration_s, 0, 0.99) || 0;
  const action = mustChange ? "Run the change →" : step.kind === "branches" ? "Finish the lesson →" : "Next →";
  const label = mustPredict ? "Choose one, then watch →" : isReady ? action : `Simulating… ${Math.floor(share * 100)}%`;
  const advance = () => {
    if (!mustChange) return goTo(session, index + 1);
    awaitingChange.add(session);
    session.whatIf({ variant });
  };
  keepFocus(session, `${index} ${isReady}`);
  return [
    title,
    h("p.bold.counter", {}, `Step ${index + 1} of ${steps.length}`),
    h(
      "div.steps",
      { "aria-hidden": "true" },
      steps.map((_, i) => h(i <= index ? "i.done" : "i")),
    ),
    h(
      "div.text",
      { "aria-live": "polite", tabindex: 0 },
      h("div", { id: `guide-step-${index}` }, stepText(session, lesson, step)),
    ),
    h(
      "div.row",
      {},
      index > 0 && button("Back", () => goTo(session, index - 1), "outline"),
      step.kind === "finish"
        ? nextLesson(session)
        : button(label, advance, "primary.grow", { id: "next", disabled: mustPredict || !isReady }),
    ),
  ];
}
