// The parts of the page that belong to a mission: its task, goals and hint, and the list of missions in the header.

import { linkTo } from "../app/url.js";
import { isMissionSolved } from "../course/progress.js";
import { button, h } from "../draw/dom.js";
import { listed } from "../format.js";
import { nodesWith } from "../model/state.js";
import { optionText, SETTINGS } from "./settings.js";

/** @typedef {import("./session.js").PlaygroundSession} PlaygroundSession */
/** @typedef {import("./session.js").Mission} Mission */
/** @typedef {{text: string, action: string[], repairs?: boolean, blocks?: boolean}} Hint */

export const FIRST_MISSION = "spread-keys";
const PROCESS_VERBS = /** @type {Record<string, string>} */ ({ kill: "Kill", stop: "Stop", start: "Start" });

/** @param {string} name */
export const missionLink = (name) => linkTo({ playground: "mission", scenario: name });

/** Says how to perform an action. Empty if its control is not shown. @param {PlaygroundSession} session @param {Hint} hint */
function instructionOf({ editor, player }, { action: [verb, target, ...rest], repairs }) {
  if (repairs || !editor.mission) return "";
  if (verb in SETTINGS)
    return editor.shows(verb) ? `Set ${target}’s ${SETTINGS[verb].label} to “${optionText(verb, rest[0])}”.` : "";
  if (verb === "restart") return editor.shows("consumers") ? `Choose “Crash and restart” on ${target}.` : "";
  if (editor.mission.picture === "topic") return "";
  if (verb === "min-isr") return editor.shows(verb) ? `Set min.insync.replicas to “${target}”.` : "";
  if (verb === "split") return editor.shows(verb) ? `Select ${target} and choose “Cut off with ${listed(rest)}”.` : "";
  if (verb === "split-quorum") return editor.shows("split") ? `Choose ${target} beside “Split off”.` : "";
  if (verb === "write-metadata") return editor.shows("metadata") ? "Choose “Write a change”." : "";
  if (verb === "heal") return target.startsWith("split") ? "Choose “Heal the split”." : "";
  const role = /** @type {const} */ (["broker", "controller"]).find((one) =>
    nodesWith(player.get, one).includes(target),
  );
  return verb in PROCESS_VERBS && editor.shows(`${role}s`)
    ? `Select ${target} and choose “${PROCESS_VERBS[verb]}”.`
    : "";
}

/** @param {PlaygroundSession} session @param {Hint} hint */
function hintBox(session, hint) {
  const total = hint.action.length ? 2 : 1;
  const level = hint.blocks ? total : Math.min(session.hintLevel, total);
  const instruction = level === 2 && instructionOf(session, hint);
  const perform = () => session.act(...hint.action);
  const warning = hint.repairs ? "Is this what you intended?" : "This will not solve the mission";
  return h(
    "div.hint",
    { id: "hint", role: hint.blocks ? "status" : undefined },
    h("b", {}, hint.blocks ? warning : total > 1 ? `Hint ${level} of ${total}` : "Hint"),
    h("p", {}, hint.text),
    level === 2 &&
      h("p.bold", {}, instruction || button(hint.repairs ? "Repair it" : "Do it for me", perform, "outline")),
  );
}

/** The task, with its terms marked. @param {Mission} mission */
function taskOf({ task, terms }) {
  /** @type {Child[]} */ let parts = [task];
  for (const term of Object.keys(terms)) {
    const at = parts.findIndex((part) => typeof part === "string" && part.includes(term));
    if (at < 0) continue;
    const text = String(parts[at]);
    const start = text.indexOf(term);
    parts = parts.toSpliced(at, 1, text.slice(0, start), h("dfn", {}, term), text.slice(start + term.length));
  }
  return h("p", {}, parts);
}

/** @param {PlaygroundSession} session @param {Mission} mission */
export function missionGuide(session, mission) {
  const { player, source, status, hintLevel, showsEverything } = session;
  /** @type {{reached: number, hint: Hint | null, setback?: string}} */
  const { reached, hint, setback } = player.get("mission") ?? { reached: 0, hint: null };
  const isSolved = reached === mission.goals.length;
  const number = mission.all.findIndex(({ name }) => name === source.scenario);
  const next = number < 0 ? undefined : mission.all[number + 1];
  const showHint = () => {
    session.hintLevel = Math.min(2, hintLevel + 1);
    session.update();
  };
  const toggle = () => {
    session.showsEverything = !showsEverything;
    session.show("overview");
  };
  const hasMore = !hint?.blocks && (hintLevel === 0 || (hintLevel === 1 && Boolean(hint?.action.length)));
  /** @param {string} text @param {number} i */
  const goal = (text, i) =>
    h(
      `li.${i === reached ? "bold" : ""}`,
      {},
      h("span", { role: "img", "aria-label": i < reached ? "Reached:" : "Open:" }, i < reached ? "✓" : "○"),
      text,
    );
  return h(
    "div.mission",
    {},
    h("h2.mission-title", {}, mission.title),
    !isSolved && taskOf(mission),
    h("ol.goals", { id: "goals", "aria-label": "Goals" }, mission.goals.map(goal)),
    h(
      "div",
      { role: "status" },
      setback && h("p.bold.loss", { id: "setback" }, setback),
      isSolved && h("div.hint.solved", { id: "solved" }, h("b", {}, "✓ Solved"), h("p", {}, mission.why)),
    ),
    !isSolved && hint && (hintLevel > 0 || hint.blocks) && hintBox(session, hint),
    h(
      "div.row",
      {},
      isSolved
        ? h(
            "a.primary",
            next ? missionLink(next.name) : linkTo({ playground: "new" }),
            next ? "Next mission" : "Free play",
          )
        : button(hintLevel ? "Another hint" : "Show a hint", showHint, "outline", {
            id: "more",
            "aria-disabled": String(!hasMore),
          }),
      status && button("Start over", () => session.startOver(status.setup), "outline"),
    ),
    h(
      "dl.terms",
      {},
      Object.entries(mission.terms).map(([term, text]) => h("div", {}, h("dt", {}, term), h("dd", {}, text))),
    ),
    h(
      "p.soft.footnote",
      {},
      showsEverything
        ? "The brokers are simulated. "
        : "The brokers are simulated. Parts that this mission does not need are hidden. ",
      button(showsEverything ? "Show only the mission" : "Show everything", toggle, "link"),
    ),
  );
}

/** One link for each mission. @param {PlaygroundSession} session @param {Mission} mission */
export const missionList = ({ source }, { all }) =>
  h(
    "nav.missions",
    { "aria-label": "Missions" },
    all.map(({ name, title }, i) => {
      const label = `${i + 1}. ${title}${isMissionSolved(name) ? " (solved)" : ""}`;
      const props = {
        ...missionLink(name),
        title: label,
        "aria-label": label,
        "aria-current": name === source.scenario && "page",
      };
      return h(`a.${isMissionSolved(name) ? "done" : ""}`, props, isMissionSolved(name) ? "✓" : String(i + 1));
    }),
  );
