// The lesson guide: predict, watch the annotated moments, see the answer, change one thing, and go on.

import { linkTo } from "../app/url.js";
import { button, h } from "../draw/dom.js";
import { SECOND } from "../format.js";
import { clamp } from "../model/arrays.js";
import { exercisePanel } from "./exercise.js";
import { choiceIn, courseOrder, entryOf, recordChoice, resultOf } from "./progress.js";

/** @typedef {{kind: "predict" | "moment" | "watch" | "answer" | "change" | "finish", moment?: Moment}} Step */

/** @param {Session} session @returns {Json} */
const lessonOf = ({ source, player }) =>
  source.predict && !player.error && player.head.lesson?.teaches && !player.head.exercise ? player.head.lesson : null;
/** @param {Session} session @returns {string} */
const nameOf = ({ source }) => source.scenario ?? "";
/** @param {Session} session @returns {string | undefined} */
const variantOf = ({ player: { head } }) => head.lesson.change?.variant ?? Object.keys(head.changes ?? {})[0];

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
  steps.push({ kind: "finish" });
  const mustPredict = lesson.choices?.length > 0 && choiceIn(nameOf(session)) === undefined;
  const index = mustPredict ? 0 : clamp(Math.floor(session.guideStep), 0, steps.length - 1);
  return { steps, index, step: steps[index], mustPredict };
}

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
  } else if (kind === "predict") session.seek(session.player.start);
  session.save();
}

/** Where the current step points, while its moment is on screen. @param {Session} session */
export function pointer(session) {
  if (!lessonOf(session) || session.other) return null;
  const {
    index,
    step: { moment },
  } = position(session);
  if (moment?.view !== session.view.name || moment.time_us !== session.player.time) return null;
  return { anchor: moment.point || moment.focus, text: `Step ${index + 1}` };
}

/** @param {[string, string][]} entries */
const definitions = (entries) =>
  entries.length > 0 &&
  h(
    "dl.terms",
    {},
    entries.map(([name, text]) => h("div", {}, h("dt", {}, name), h("dd", {}, text))),
  );

/** The question replaces the run, which would give the answer away. @param {Session} session */
export function question(session) {
  const lesson = lessonOf(session);
  if (!lesson || position(session).index) return null;
  const name = nameOf(session);
  const chosen = choiceIn(name);
  /** @type {string[]} */ const choices = lesson.choices ?? [];
  /** @param {string} choice */
  const choose = (choice) => {
    session.guideStep = 0;
    session.report("Saving…", recordChoice(name, choice));
  };
  return h(
    "section.question",
    {},
    definitions(Object.entries(lesson.terms ?? {})),
    h("h1", {}, lesson.predict || lesson.teaches),
    choices.map((choice) =>
      button(choice, () => choose(choice), "choice", {
        "aria-pressed": String(choice === chosen),
        "aria-disabled": String(chosen !== undefined),
      }),
    ),
  );
}

/** @param {Session} session @param {Json} lesson */
function answerText(session, lesson) {
  const chosen = choiceIn(nameOf(session));
  const isRight = chosen === lesson.answer;
  const entry = entryOf(nameOf(session));
  return [
    lesson.choices?.length > 0 &&
      h("p.bold", { id: "verdict" }, isRight ? "✓ Your prediction was right." : `✕ You predicted: ${chosen}`),
    entry &&
      resultOf(entry) === !isRight &&
      h("p.soft", {}, "Your progress keeps your first answer, from an earlier visit."),
    lesson.answer && h("p", {}, h("b", {}, "Answer: "), lesson.answer),
    h("p", {}, lesson.explains || lesson.teaches),
  ];
}

/** @param {Session} session @param {Json} lesson */
function finishText(session, lesson) {
  const { metric, config } = lesson["in-production"] ?? {};
  const others = Object.keys(session.player.head.changes ?? {}).filter((variant) => variant !== variantOf(session));
  return [
    h("p.bold", {}, lesson.teaches),
    lesson.commands && [h("h2", {}, "Try it on a real cluster"), h("pre", {}, [lesson.commands].flat().join("\n"))],
    metric && [h("h2", {}, "Metric to watch"), h("p", {}, metric)],
    config && [h("h2", {}, "Configuration"), h("p", {}, config)],
    others.length > 0 && [
      h("h2", {}, "More to compare"),
      h(
        "p.row",
        {},
        others.map((variant) => button(variant, () => session.whatIf({ variant }), "link")),
      ),
    ],
    lesson.read && h("p.soft", {}, `Further reading: ${[lesson.read].flat().join("; ")}`),
  ];
}

/** @param {Session} session @param {Json} lesson @param {Step} step @returns {Child} */
function stepText(session, lesson, { kind, moment }) {
  const { player, other, changed } = session;
  const variant = variantOf(session) ?? "";
  switch (kind) {
    case "predict":
      return h(
        "p.large",
        {},
        position(session).mustPredict
          ? "Predict what will happen. Only your first answer counts."
          : "Now watch the run. It pauses at the moments that matter.",
      );
    case "moment": {
      const used = Object.entries(lesson.terms ?? {}).filter(([name]) =>
        moment?.text.toLowerCase().includes(name.toLowerCase()),
      );
      return [h("p.large", {}, moment?.text), definitions(used.slice(-1))];
    }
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
    case "change": {
      const isExact = other?.end && changed?.variant === variant && !changed.set?.length && !changed.steps?.length;
      return [
        h("h2", {}, "Change one thing"),
        h("p", {}, lesson.change?.text),
        h("pre", {}, player.head.changes[variant]),
        isExact && h("p.large", {}, lesson.change?.result),
      ];
    }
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

/** @param {Session} session @returns {Child} */
export function guide(session) {
  const { player } = session;
  const { head } = player;
  const title = [h("p.soft", {}, head.lesson?.chapter), h("h2", {}, head.lesson?.title || head.name)];
  if (session.source.predict && head.exercise) return [title, exercisePanel(session, nextLesson(session, "outline"))];
  const lesson = lessonOf(session);
  if (!lesson) return null;
  const { steps, index, step, mustPredict } = position(session);
  const variant = variantOf(session);
  const mustChange = step.kind === "change" && !session.other;
  const share = clamp((player.length - player.zero) / SECOND / head.duration_s, 0, 0.99) || 0;
  const label = !player.end ? `Simulating… ${Math.floor(share * 100)}%` : mustChange ? "Run the change →" : "Next →";
  return [
    title,
    h("p.bold.counter", {}, `Step ${index + 1} of ${steps.length}`),
    h(
      "div.steps",
      { "aria-hidden": "true" },
      steps.map((_, i) => h(i <= index ? "i.done" : "i")),
    ),
    h("div.text", { "aria-live": "polite" }, h("div", { id: `guide-step-${index}` }, stepText(session, lesson, step))),
    h(
      "div.row",
      {},
      button("Back", () => goTo(session, index - 1), "outline", { disabled: !index || !player.end }),
      step.kind === "finish"
        ? nextLesson(session)
        : button(label, () => (mustChange ? session.whatIf({ variant }) : goTo(session, index + 1)), "primary.grow", {
            id: "next",
            disabled: mustPredict || !player.end,
          }),
    ),
  ];
}
