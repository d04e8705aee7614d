// The playground's actions for the faults of a node or client. Their names and texts are those of app/choices.js.

import { describeFault, hasElectionTimer } from "../app/choices.js";
import { listed } from "../format.js";
import { names, nodesWith } from "../model/state.js";
import { networkOf } from "../views/overview-model.js";

/** @typedef {import("./session.js").PlaygroundSession} PlaygroundSession */
/** @typedef {{text: string, hint: string, act: string[], isRepair?: boolean}} Choice */

/** @param {string} verb @param {string} name @returns {Choice} */
const choice = (verb, name) => ({ ...describeFault(verb), act: [verb, name] });

/** @param {PlaygroundSession} session @param {string} name @returns {Choice[]} */
function processChoices({ editor, player: { get } }, name) {
  const state = networkOf(get).downState(name);
  // The faults of one process take turns, so a kill would wait for the shutdown, which can take minutes.
  if (editor.isStopping(name)) return [{ ...choice("start", name), hint: "once it has shut down" }];
  const powerOff = names(get, "nodes").includes(name) && state !== "powered off" ? ["power-off"] : [];
  const verbs = !state ? ["kill", "stop", "pause"] : state === "paused" ? ["resume", "kill"] : ["start"];
  return [...verbs, ...powerOff].map((verb) => choice(verb, name));
}

/** @param {string} text @param {string} hint @param {string[]} act @returns {Choice} */
const repair = (text, hint, act) => ({ text, hint, act, isRepair: true });

/** @param {Player} player */
const producerNames = ({ head: { clients } }) => Object.keys(clients).filter((client) => clients[client].produce);

/** @param {string} fault */
const healSplit = (fault) => repair("Heal the split", "reconnect the network", ["heal", fault]);

/**
 * A leader that is cut off alone gets no records, and so loses none.
 * @param {string} broker @param {string[]} producers @param {string[]} side Those that stay cut off.
 * @returns {Choice}
 */
const cutOffWith = (broker, producers, side = []) => ({
  text: `Cut off with ${listed(producers)}`,
  hint: side.length ? `they join ${listed(side)}` : "they reach only each other",
  act: ["split", ...side, broker, ...producers],
});

/** @param {Player} player @param {string} name @returns {Choice} */
function splitChoice(player, name) {
  const { split } = networkOf(player.get);
  const side = split?.sides[0] ?? [];
  const others = side.filter((member) => member !== name);
  const isBroker = nodesWith(player.get, "broker").includes(name);
  const companions = isBroker ? producerNames(player).slice(0, 1) : [];
  const rest = others.filter((member) => !companions.includes(member));
  if (split && side.includes(name))
    return rest.length ? repair("Rejoin", "back across the split", ["split", ...others]) : healSplit(split.id);
  if (companions.length) return cutOffWith(name, companions, rest);
  return { ...describeFault("partition"), act: ["split", ...side, name] };
}

/** @param {PlaygroundSession} session @param {string} name @returns {Choice[]} */
function networkChoices({ player }, name) {
  const { faults, slowFault } = networkOf(player.get);
  const slow = slowFault(name);
  const isolation = faults.find(({ verb, targets }) => verb === "isolate" && targets.includes(name));
  return [
    slow ? repair("Speed up", "end the delay", ["heal", slow.id]) : choice("slow", name),
    isolation ? repair("Reconnect", "end the isolation", ["heal", isolation.id]) : choice("isolate", name),
    splitChoice(player, name),
  ];
}

/** The faults of a node or client. A mission offers those of its `controls`. @param {PlaygroundSession} session @param {string} name @returns {Choice[]} */
export function faultActions(session, name) {
  const { editor, player } = session;
  const timer = editor.shows("timers") && hasElectionTimer(player.get, name) ? [choice("expire-timer", name)] : [];
  if (!editor.mission) return [...processChoices(session, name), ...networkChoices(session, name), ...timer];
  const role = /** @type {const} */ (["broker", "controller"]).find((one) => nodesWith(player.get, one).includes(name));
  const isConsumer = Boolean(player.head.clients[name]?.consume);
  const hasProcessFaults = role ? editor.shows(`${role}s`) : isConsumer && editor.shows("consumers");
  const choices = hasProcessFaults ? processChoices(session, name) : [];
  const { split, downState } = networkOf(player.get);
  if (role === "broker" && editor.shows("split") && !downState(name))
    choices.unshift(split?.sides[0].includes(name) ? healSplit(split.id) : cutOffWith(name, producerNames(player)));
  return [...choices, ...timer].filter(({ act: [verb] }) => verb !== "power-off" && verb !== "pause");
}
