// Draws a topic's headline, which the server decides. The page adds only what runs on its own clock, and hints.

import { listed, SECOND, seconds } from "../format.js";
import { recoveryText } from "../model/restarts.js";
import { headlineFrom, isObserver, votersOf } from "../model/state.js";

/** @typedef {import("./overview-model.js").Overview} Overview */

const ACTION_SHOWN = 4 * SECOND;

/** @param {Overview} overview */
function countdownText({ brokers, fencingOf, isPlain }) {
  const broker = brokers.find(fencingOf);
  const fencing = broker && fencingOf(broker);
  if (!fencing) return "";
  const left = seconds(fencing.left, 1);
  return isPlain ? `If ${broker} stays silent, it is out within ${left} s.` : `${broker} is fenced within ${left} s.`;
}

/** Who replaced the active controller, and with whose votes. The next fault removes the text. @param {Player} player */
function electionText(player) {
  const elected = player.change("controller");
  if (!elected?.value) return "";
  const hasPredecessor = player.history("controller").some(({ index, value }) => value && index < elected.index);
  const lastFault = player.marks.findLast(({ kind, index }) => kind === "fault" && index <= player.at);
  if (!hasPredecessor || (lastFault && lastFault.index > elected.index)) return "";
  const [winner, then] = [elected.value, player.stateAt(elected.index)];
  const term = then(`controller/${winner}/term`);
  /** @param {string} name */
  const hasVoted = (name) => then(`controller/${name}/term`) === term && then(`controller/${name}/vote`) === winner;
  const voters = votersOf(then);
  const supporters = voters.filter((name) => !isObserver(then, name) && hasVoted(name));
  const result = `${winner} won the controller election`;
  if (2 * supporters.length <= voters.length) return `${result}.`; // the trace lacks some votes
  return `${result} with ${voters.length === 1 ? "its own vote" : `the votes of ${listed(supporters)}`}.`;
}

/** What replaces the explanation of a healthy topic. @param {Overview} overview @param {Scene} scene */
function hintOf({ producers }, { session, player }) {
  const unacknowledged = producers.filter((one) => one.acks === "0").map((one) => one.name);
  if (unacknowledged.length)
    return `With acks=0, records of ${listed(unacknowledged)} can be lost unnoticed. This page counts only acknowledged records.`;
  if (!session.editor) return "";
  const action = session.marks.findLast((mark) => mark.t <= player.time);
  if (!action) return "Try this: select b1 and choose Kill.";
  return action.kind === "step" && player.time - action.t < ACTION_SHOWN ? `You ${action.text}.` : "";
}

/** @param {Overview} overview @param {Scene} scene @returns {Headline} */
export function overviewHeadline(overview, scene) {
  const { topic, isPlain, brokers } = overview;
  const headline = headlineFrom(scene.get(`topic/${topic}/${isPlain ? "plain-headline" : "headline"}`), topic);
  const hint = !isPlain && scene.get(`topic/${topic}/calm`) && hintOf(overview, scene);
  const sentences = [
    electionText(scene.player),
    recoveryText(scene, brokers),
    countdownText(overview),
    hint || headline.detail,
  ];
  return { ...headline, detail: sentences.filter(Boolean).join(" ") };
}
