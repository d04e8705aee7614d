// The Overview's headline: the most urgent fact about a topic. Loss and unavailability come first, but a loss gives way
// to whatever is done after it.

import { are, count, listed, SECOND, seconds } from "../format.js";
import { sum } from "../model/arrays.js";
import { disconnectedMembers } from "../model/parties.js";
import { recoveryText } from "../model/restarts.js";
import { isStaleLeader, topicOf } from "../model/state.js";
import { doomedCount, lostCount } from "./overview-model.js";

/** @typedef {import("./overview-model.js").Overview} Overview */
/** @typedef {(overview: Overview, partition: Partition) => Headline | undefined} Rule */

/** How long the user's last action stays in the headline of a healthy cluster. */
const ACTION_SHOWN = 4 * SECOND;
/** A consumer that is further behind is worth a headline. */
const UNREAD_NOTABLE = 5;

/** @type {Rule} */
function doomedRecords({ producers, isCutOff, isBlocked }, partition) {
  const replica = partition.replicas.find((one) => isStaleLeader(partition, one) && doomedCount(partition, one));
  if (!replica?.divergent) return undefined;
  const { node, divergent } = replica;
  const { name, elected } = partition;
  const writers = producers
    .filter((one) => one.up && one.acks === "1" && one.isAcknowledged && !isBlocked(one.name, node))
    .filter((one) => one.targets.some((target) => target.partition === name && target.broker === node))
    .map((one) => `${one.name}’s`);
  const state = isCutOff(node) ? "is cut off" : "is no longer the leader";
  const records = doomedCount(partition, replica);
  const offsets = divergent.end - divergent.first > 1 ? `offsets ${divergent.first} to` : "offset";
  return {
    text: writers.length
      ? `${node} ${state} but still acknowledges ${listed(writers)} writes: ${count(records)} will be lost.`
      : `${node} ${state}, and ${count(records)} that it acknowledged will be lost.`,
    detail: `The controllers made ${elected} the leader of ${name}. When ${node} learns of that, it will discard ${offsets} ${divergent.end - 1} and copy ${elected}’s log.`,
    tone: "loss",
  };
}

/** @type {Rule} */
function unavailable({ downState }, { leader, headline }) {
  return !leader || downState(leader) ? headline : undefined;
}

/** The ISR members other than the leader that cannot fetch from it. @param {Pick<Overview, "downState" | "isBlocked">} network @param {Pick<Partition, "isr" | "leader">} partition */
export const unreachable = ({ downState, isBlocked }, { isr, leader }) =>
  isr.filter((node) => leader && node !== leader && (downState(node) || isBlocked(node, leader)));

/** @param {Overview} overview */
const availableControllers = ({ voting, isCutOff, downState }) =>
  voting.filter((name) => !isCutOff(name) && !downState(name));
/** @param {Overview} overview */
const hasMajority = (overview) => 2 * availableControllers(overview).length > overview.voters.length;

/** @type {Rule} */
function cutOffLeader(overview, { name, leader, isr, log }) {
  const { isCutOff, downState, active } = overview;
  if (!leader || !isCutOff(leader)) return undefined;
  const alone = log.unreplicated?.acked;
  const successors = isr.filter((node) => !isCutOff(node) && !downState(node));
  const outlook = !hasMajority(overview)
    ? "No leader can be elected without a majority of the controllers."
    : !active || isCutOff(active) || downState(active)
      ? "The other controllers have to elect an active one before they can replace it."
      : successors.length
        ? `When its session expires, the controllers will elect ${successors.join(" or ")}.`
        : "No other in-sync replica could take over.";
  return {
    text: alone
      ? `${leader} is cut off, with ${count(alone, "acknowledged record")} that no other replica has.`
      : `${leader} is cut off from the controllers, but is still the leader of ${name}.`,
    detail: `${leader}’s heartbeats do not arrive. ${outlook}`,
    tone: "loss",
  };
}

/** @type {Rule} */
function underMinIsr(_, { name, leader, isr, minIsr }) {
  if (isr.length >= minIsr) return undefined;
  return {
    text: `${name} rejects acks=all writes: ${count(isr.length, "replica")} in sync, min.insync.replicas is ${minIsr}.`,
    detail: `${leader} still leads and accepts acks=1 writes, but commits nothing until more replicas are in sync.`,
    tone: "loss",
  };
}

/** @type {Rule} */
function stalled(overview, partition) {
  const absent = unreachable(overview, partition);
  if (!absent.length) return undefined;
  const state = (absent.length === 1 && overview.downState(absent[0])) || `out of ${partition.leader}’s reach`;
  return {
    text: `acks=all writes to ${partition.name} wait for ${listed(absent)}, which ${are(absent.length)} ${state === "killed" ? "down" : state}.`,
    detail: `A record is committed only when every in-sync replica has it, so nothing is committed until ${overview.active ? "the ISR shrinks" : "a controller is active and shrinks the ISR"}.`,
  };
}

/** @param {Overview} overview @returns {Headline | undefined} */
function noController(overview) {
  const { active, controllers } = overview;
  const available = availableControllers(overview);
  const hasQuorum = hasMajority(overview);
  if (!controllers.length || (hasQuorum && active && available.includes(active))) return undefined;
  return {
    text: hasQuorum
      ? "The controllers have to elect a new active controller."
      : `Only ${available.length} of ${count(overview.voters.length, "controller")} ${are(available.length)} available: there is no majority.`,
    detail:
      "Partitions keep their leaders and continue to work. Without an active controller, no leader or ISR can change.",
    tone: hasQuorum ? "" : "loss",
  };
}

/** @param {Player} player @param {string} topic @returns {Headline | undefined} */
function abandonedPartitions({ get }, topic) {
  for (const { group, partitions } of disconnectedMembers(get)) {
    const owned = partitions.filter((name) => topicOf(name) === topic);
    if (owned.length)
      return {
        text: `A member of ${group} has disconnected, but still owns ${listed(owned, 3)}.`,
        detail: "It did not leave the group, so no other member takes over until its session times out.",
      };
  }
  return undefined;
}

/** @param {Overview} overview @param {Scene} scene @returns {Headline} */
function working({ topic, brokers, controllers, producers, consumers, partitions, troubleOf }, { session, player }) {
  const everyone = [...brokers, ...controllers, ...[...producers, ...consumers].map((client) => client.name)];
  const troubled = [...Map.groupBy(new Set(everyone), troubleOf)].flatMap(([trouble, names]) =>
    trouble ? `${listed(names)} ${are(names.length)} ${trouble === "killed" ? "down" : trouble}` : [],
  );
  const lagging = partitions.find(({ isr, nodes }) => isr.length < nodes.length);
  const blocked = producers.find((producer) => producer.up && producer.waiting);
  const detail = blocked
    ? `${blocked.name} has waited more than a second for the acknowledgement of ${count(blocked.waiting)}.`
    : lagging
      ? `A record of ${lagging.name} is committed when ${listed(lagging.isr)} ${lagging.isr.length > 1 ? "have" : "has"} it.`
      : "A record is committed when every in-sync replica has it. Only then can consumers read it.";
  const action = session.editor && session.marks.findLast((mark) => mark.t <= player.time);
  if (action?.kind === "step" && player.time - action.t < ACTION_SHOWN) return { text: `You ${action.text}.`, detail };
  const abandoned = abandonedPartitions(player, topic);
  if (abandoned) return abandoned;
  const tight = partitions.find(
    ({ isr, nodes, minIsr }) => isr.length === minIsr && 1 < minIsr && minIsr < nodes.length,
  );
  if (tight)
    return {
      text: `${tight.name} has no replica to spare: ${tight.minIsr} are in sync, and min.insync.replicas is ${tight.minIsr}.`,
      detail: `${troubled.length ? `${listed(troubled, 3)}. ` : ""}If another replica fails, acks=all writes will be rejected.`,
    };
  if (troubled.length) return { text: `${listed(troubled, 3)}, but every partition of ${topic} has a leader.`, detail };
  if (lagging) {
    const behind = lagging.nodes.filter((node) => !lagging.isr.includes(node));
    return { text: `${listed(behind)} ${are(behind.length)} not in sync with the leader of ${lagging.name}.`, detail };
  }
  const slowest =
    session.editor && consumers.toSorted((a, b) => b.unread - a.unread).find(({ unread }) => unread > UNREAD_NOTABLE);
  if (slowest)
    return {
      text: `${slowest.name} is ${count(slowest.unread)} behind.`,
      detail: "The topic keeps the records, and no producer waits for a consumer.",
    };
  return {
    text: `Every partition of ${topic} has a leader, and all replicas are in sync.`,
    detail: session.editor && !action ? "Try this: select b1 and choose Kill." : detail,
  };
}

/** @param {Overview} overview @param {Scene} scene @returns {Headline} */
export function overviewHeadline(overview, scene) {
  const urgent = withCountdown(overview, mostUrgent(overview, scene));
  const recovery = recoveryText(scene, overview.brokers);
  const headline = recovery ? { ...urgent, detail: `${recovery} ${urgent.detail}` } : urgent;
  const unacknowledged = overview.producers.filter((one) => one.acks === "0").map((one) => one.name);
  if (!unacknowledged.length || headline.tone) return headline;
  return {
    ...headline,
    detail: `With acks=0, records of ${listed(unacknowledged)} can be lost unnoticed. This page counts only acknowledged records.`,
  };
}

/** @param {Overview} overview @param {Headline} headline @returns {Headline} */
function withCountdown({ brokers, fencingOf }, headline) {
  const [broker] = brokers.filter(fencingOf);
  const fencing = broker && fencingOf(broker);
  if (!fencing) return headline;
  return { ...headline, detail: `${broker} is fenced within ${seconds(fencing.left, 1)} s. ${headline.detail}` };
}

/** Whether records were lost after the last fault, repair or change. @param {Scene} scene @param {Partition[]} partitions */
export function isLossLatest({ player, session }, partitions) {
  const past = player.marks.filter((mark) => mark.index <= player.at);
  const actions = (session.editor ? session.marks : past).filter(({ kind }) =>
    ["fault", "heal", "step"].includes(kind),
  );
  const actedAt = actions.findLast((mark) => mark.t <= player.time)?.t ?? 0;
  const isOver = !["faults", undefined].includes(player.get("phase")); // the run's own healing is not an action
  return partitions
    .filter(lostCount)
    .some(
      ({ name }) =>
        isOver ||
        (player.change(`partition/${name}/lost`)?.t ?? 0) >= actedAt ||
        past.some(({ kind, subject, t }) => ["loss", "cut"].includes(kind) && subject === name && t >= actedAt),
    );
}

/** @param {Overview} overview @param {Scene} scene @returns {Headline} */
function mostUrgent(overview, scene) {
  const { partitions } = overview;
  /** @param {Rule[]} rules */
  const firstOf = (...rules) => rules.flatMap((rule) => partitions.flatMap((one) => rule(overview, one) ?? []))[0];
  const doomed = firstOf(doomedRecords);
  if (doomed) return doomed;
  const lost = sum(partitions.map(lostCount));
  const loss = `${count(lost, "acknowledged record")} ${are(lost)} lost.`;
  const urgent = firstOf(unavailable, cutOffLeader, underMinIsr, stalled) ?? noController(overview);
  if (lost && (urgent || !isLossLatest(scene, partitions))) {
    const latest = urgent ?? working(overview, scene);
    return {
      ...latest,
      detail: `${latest.detail} Earlier, ${count(lost, "acknowledged record")} ${lost > 1 ? "were" : "was"} lost.`,
    };
  }
  if (urgent) return urgent;
  const worst = partitions.find(lostCount) ?? partitions.find((one) => one.headline.tone);
  if (worst && lost > lostCount(worst)) return { ...worst.headline, text: loss };
  return worst?.headline ?? working(overview, scene);
}
