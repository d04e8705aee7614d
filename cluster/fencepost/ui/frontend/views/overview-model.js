// What the Overview shows of one topic at one instant: its partitions, the nodes and clients, and who is cut off.

import { sum } from "../model/arrays.js";
import { consumersOf, fetchPosition, hasSeveralProducers, idleClients, producersOf } from "../model/parties.js";
import {
  blockingFault,
  brokerOf,
  brokerWrittenBy,
  faultsOf,
  isObserver,
  isRunning,
  names,
  nodesWith,
  numberOf,
  partitionOf,
  partitionsOf,
  votersOf,
} from "../model/state.js";
import { isHeldUp, waitingCount } from "./client-notes.js";

/** @typedef {ReturnType<typeof overviewOf>} Overview */
/** @typedef {Overview["producers"][number]} Producer */
/** @typedef {Overview["consumers"][number]} Consumer */
/** @typedef {import("../model/parties.js").TopicConsumer} TopicConsumer */

/** As in Kafka, the controller looks for expired sessions only periodically. */
const CHECKS_PER_SESSION = 8;

/** @param {Partition} partition */
export const lostCount = (partition) => sum(partition.lost.map((range) => range.records));

/** Whether a replica's record was acknowledged, but is not on the leader. @param {Partition} partition @param {number} offset @param {number} epoch */
export const isLost = ({ lost }, offset, epoch) =>
  lost.some((range) => range.epoch === epoch && range.first <= offset && offset < range.end);

/** How many lost records a replica still has. @param {Partition} partition @param {Replica} replica */
export function doomedCount({ lost }, { divergent, epochs, end }) {
  if (!divergent) return 0;
  return sum(
    lost.map((range) => {
      const run = epochs.findIndex(({ epoch }) => epoch === range.epoch);
      if (run < 0) return 0;
      const last = Math.min(range.end, epochs[run + 1]?.first ?? end);
      return Math.max(0, last - Math.max(range.first, divergent.first, epochs[run].first));
    }),
  );
}

/** @param {Player} player @param {ReturnType<typeof producersOf>[number]} client @param {Partition[]} partitions @param {Json} settings */
function producerOf(player, client, partitions, settings) {
  const { name } = client;
  const { acks = client.acks, partition = "all", rate } = settings;
  /** @param {Partition} one @returns {string | undefined} */
  const route = (one) => player.get(`route/${one.name}/${name}`);
  const targets = partitions.filter((one) =>
    client.written
      ? client.written.includes(one.name)
      : partition === "all" || numberOf(one.name) === Number(partition),
  );

  const waiting = isHeldUp(player, client) ? waitingCount(client) : 0;
  return {
    ...client,
    acks: String(acks),
    partition: String(partition),
    /** How many keys it uses, as configured in the playground. */
    keys: Number(settings.keys ?? 0),
    /** Records per second: as configured in the playground, and measured elsewhere. */
    rate: Number(rate ?? sum(client.counters.map((key) => player.rate(key)))),
    targets: targets.map((one) => ({
      partition: one.name,
      broker: (waiting && route(one)) || brokerWrittenBy(player, client, one),
    })),
    /** Zero while every record gets its outcome quickly. */
    waiting,
    isUnconnected: waiting > 0 && player.get(`client/${name}/brokers`)?.length === 0,
  };
}

/** @param {Player} player @param {TopicConsumer} client @param {Partition[]} partitions @param {TopicConsumer[]} all */
function consumerOf(player, client, partitions, all) {
  const { get } = player;
  const { name, group, workload } = client;
  const sources = partitions.flatMap((one) => {
    const position = fetchPosition(get, all, client, one.name);
    /** @type {number | undefined} */ const committed = get(`committed/${one.name}/${group}`) ?? undefined;
    const isAssigned =
      client.owned?.includes(one.name) ??
      (group
        ? get(`owner/${one.name}/${group}`)?.client === name
        : position !== undefined ||
          (!client.external && (workload.partition ?? numberOf(one.name)) === numberOf(one.name)));

    // A consumer that has not fetched the new leader's records is still waiting for the old one.
    const route = position !== undefined && position < one.hw && get(`route/${one.name}/${name}`);
    /** @type {string | null} */ const broker = route || brokerOf(player, name, one);
    return isAssigned
      ? [
          {
            partition: one.name,
            position,
            committed,
            broker,
            unread: Math.max(0, one.hw - (position ?? committed ?? one.hw)),
            lag: committed === undefined ? null : Math.max(0, one.hw - committed),
          },
        ]
      : [];
  });
  const lags = sources.flatMap(({ lag }) => lag ?? []);
  return {
    ...client,
    sources,
    unread: sum(sources.map((source) => source.unread)),
    /** Counts from the committed offsets, and is null without one. */
    lag: lags.length ? sum(lags) : null,
  };
}

/** The effects of the injected faults at one instant. @param {Get} get */
export function networkOf(get) {
  const controllers = nodesWith(get, "controller");
  const voters = votersOf(get);
  const voting = controllers.filter((name) => !isObserver(get, name));
  const faults = faultsOf(get);
  /** @param {string} a @param {string} b */
  const isBlocked = (a, b) => Boolean(blockingFault(faults, a, b));
  /** Whether the network keeps it from a majority of the controllers. @param {string} name */
  const isCutOff = (name) =>
    voters.length > 0 && 2 * voters.filter((one) => isBlocked(name, one)).length >= voters.length;
  /** @param {string} name */
  const slowFault = (name) =>
    faults.find(({ verb, sides: [from = []] }) => verb === "slow" && from.length === 1 && from[0] === name);
  /** Why a node or client is not running; empty if it is. @param {string} name @returns {string} */
  const downState = (name) => {
    const state = get(`node/${name}/state`) ?? get(`client/${name}/state`);
    return isRunning(state) ? "" : state.replace("-", " ");
  };
  return {
    controllers,
    voters,
    /** The controllers that can vote with their current disk. */
    voting,
    faults,
    isBlocked,
    isCutOff,
    slowFault,
    downState,
    split: faults.findLast((fault) => fault.verb === "partition"),
    /** The fault that affects a node or client, in a word or two. @param {string} name */
    troubleOf: (name) => downState(name) || (isCutOff(name) ? "cut off" : slowFault(name) ? "slow" : ""),
  };
}

/**
 * The longest time until a silent broker is fenced, from now and from its last heartbeat. Null if no controller counts.
 * @param {Player} player @param {ReturnType<typeof networkOf>} network @param {string} broker
 */
function fencingOf(player, { voters, voting, downState, isCutOff }, broker) {
  const active = player.change("controller");
  const available = voting.filter((name) => !downState(name) && !isCutOff(name));
  const isCounting = available.includes(active?.value) && 2 * available.length > voters.length;
  const isSilent = downState(broker) || isCutOff(broker);
  const heartbeat = player.lastHeartbeat(broker);
  if (!active || !isCounting || !isSilent || heartbeat === undefined || player.get(`node/${broker}/fenced`))
    return null;
  const timeout = player.get(`controller/${active.value}/session-timeout`) * (1 + 1 / CHECKS_PER_SESSION);
  // A newly active controller gives every broker a full session.
  const left = Math.max(heartbeat, active.t) + timeout - player.time;
  return left > 0 ? { left, timeout } : null;
}

/** The state keys that a picture of a topic shows. @param {Player} player @param {string} topic */
export function pictureKeys({ latest }, topic) {
  const [nodes, clients, groups] = ["nodes", "clients", "groups"].map((key) => names(latest, key));
  return [
    "faults",
    "controller",
    "connected",
    ...nodes.flatMap((node) => [`node/${node}/state`, `node/${node}/fenced`, `node/${node}/phase`]),
    ...clients.flatMap((client) => [`client/${client}/state`, `client/${client}/sent`]),
    ...partitionsOf(latest, topic).flatMap((name) => [
      ...["elected", "isr", "replicas", "lost"].map((key) => `partition/${name}/${key}`),
      ...nodes.flatMap((node) => [`replica/${name}/${node}/end`, `replica/${name}/${node}/role`]),
      ...clients.map((client) => `position/${name}/${client}`),
      ...groups.flatMap((group) => [`owner/${name}/${group}`, `committed/${name}/${group}`]),
    ]),
  ];
}

/** @param {Pick<Scene, "lessonDetails">} scene @returns {Shows} */
export const detailsShown =
  ({ lessonDetails }) =>
  (detail) =>
    lessonDetails?.includes(detail) ?? true;

/** With `only`, it has that partition, its brokers and its clients, and no controls. @param {Scene} scene @param {Partition} [only] */
export function overviewOf({ session, player, get, focus: topic, lessonDetails }, only) {
  const partitions = only ? [only] : partitionsOf(get, topic).map((name) => partitionOf(get, name));
  const editor = only ? null : session.editor;
  /** @param {Client} client */
  const settingsOf = (client) => session.editor?.settingsOf(client) ?? { partition: client.workload.partition };
  const network = networkOf(get);
  return {
    ...network,
    /** @param {string} broker */
    fencingOf: (broker) => fencingOf(player, network, broker),
    /** Whether a mission hides the terms and parts that it does not need. */
    isPlain: Boolean(editor?.mission),
    isCloseUp: Boolean(only),
    editor,
    shows: detailsShown({ lessonDetails }),
    topic,
    partitions,
    brokers: only?.nodes ?? nodesWith(get, "broker"),
    /** @type {string | null} */ active: get("controller") ?? null,
    /** @type {Record<string, string>} */ configs: get(`topic/${topic}/configs`) ?? {},
    idle: idleClients(player),
    producers: producersOf(player, topic, only && [only.name])
      .filter((one) => !only || one.written?.length !== 0 || !hasSeveralProducers(player, one.name))
      .map((client) => producerOf(player, client, partitions, settingsOf(client))),
    consumers: consumersOf(player, topic)
      .map((client, _, all) => consumerOf(player, client, partitions, all))
      .filter((one) => !only || one.sources.length > 0),
  };
}
