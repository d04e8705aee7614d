// The faults and settings that the menu offers for a node, client, link, message or partition.

import { capitalize, count } from "../format.js";
import { assignmentOf, clientOf, isUp, names, nodesWith, partitionNames, rackOf, votersOf } from "../model/state.js";

/** @typedef {{text: string, hint?: string, verb: string, target: string, options?: Record<string, Json>, isInstant?: boolean, isRepair?: boolean}} FaultChoice */
/** @typedef {{text: string, set: string}} SettingChoice */

/** @type {Record<string, string[]>} */
const COMMON_FAULTS = {
  kill: ["Kill", "the process dies"],
  stop: ["Stop", "a clean shutdown"],
  pause: ["Pause", "frozen until resumed"],
  "power-off": ["Power off", "unflushed data is lost"],
  slow: ["Slow", "add latency of 1 s"],
  isolate: ["Isolate", "no network"],
  partition: ["Split off", "a network partition"],
  "expire-timer": ["Time out", "expire its election timer"],
  start: ["Start", "run the process again"],
  resume: ["Resume", "continue where it froze"],
};

/** The name and explanation of a common fault, which are the same on every screen. @param {string} verb */
export function describeFault(verb) {
  const [text, hint] = COMMON_FAULTS[verb];
  return { text, hint, isRepair: verb === "start" || verb === "resume" };
}

/** @param {string} target @param {string[]} verbs @returns {FaultChoice[]} */
const common = (target, ...verbs) =>
  verbs.map((verb) => ({
    ...describeFault(verb),
    verb,
    target,
    isInstant: describeFault(verb).isRepair,
    ...(verb === "slow" && { target: `${target} -> rest`, options: { latency: "1s", direction: "both" } }),
  }));

/** Whether a node is a running voter that does not lead. @param {Get} get @param {string} name */
export const hasElectionTimer = (get, name) =>
  votersOf(get).includes(name) && isUp(get, name) && get(`controller/${name}/role`) !== "leader";

/** @param {string} target @param {string} state */
const revive = (target, state) => common(target, state === "paused" ? "resume" : "start");

/** @param {Player} player @param {string} target @param {string} api @returns {FaultChoice[]} */
function linkFaults(player, target, api) {
  const [from, to] = target.split(" -> ");
  const nodes = names(player.get, "nodes");
  const scope = api ? { apis: [api], for: "2s" } : {};
  /** @type {FaultChoice[]} */
  const choices = [
    { text: `Drop ${api || "all"} messages`, verb: "drop", target, options: { rate: "100%", ...scope } },
    { text: "Add latency", verb: "slow", target, options: { latency: "300ms", ...scope } },
    { text: "Hold messages, then deliver them", verb: "hold", target, options: scope },
  ];
  if (api && !nodes.includes(from))
    choices.unshift({
      text: "Reject the next request",
      verb: "fail",
      target: to,
      options: { error: "NOT_LEADER_OR_FOLLOWER", apis: [api], clients: [from], count: 1 },
    });
  if (api && !nodes.includes(to))
    choices.unshift({
      text: "Drop the next response",
      verb: "lose-reply",
      target: from,
      options: { apis: [api], clients: [to], count: 1 },
    });
  if (api === "Deliver")
    choices.push(
      { text: "Deliver messages twice", verb: "duplicate", target, options: { rate: "100%", ...scope } },
      { text: "Reorder messages", verb: "reorder", target, options: { rate: "50%", ...scope } },
    );
  return choices;
}

/** A selector for each rack. @param {Player} player */
export const rackTargets = (player) =>
  [...new Set(nodesWith(player.get, "broker").map((node) => rackOf(player, node)))]
    .filter(Boolean)
    .map((rack) => `rack(${rack})`);

/** Whether the cluster's nodes accept a fault. Those of an attached cluster may not. @param {Player} player @param {string} verb */
export const isSupported = (player, verb) => !player.head.unsupported_faults?.includes(verb);

/** The faults of the catalogue that can have an effect on a target. @param {Player} player @param {string} target @param {Json[]} catalogue @returns {FaultChoice[]} */
export function catalogueChoices(player, target, catalogue) {
  const { get } = player;
  const ends = target.split(" -> ");
  const isLink = ends.length > 1;
  const hosted = partitionNames(get).find((name) => assignmentOf(get, name).nodes.includes(target));
  const isBetween = (/** @type {string[]} */ nodes) => ends.every((end) => nodes.includes(end));
  /** @type {Record<string, boolean>} */
  const isPossible = {
    start: false,
    resume: false,
    ring: false, // needs four nodes, and the target is one
    "expire-certificate": false, // needs TLS, which the trace does not show
    "expire-timer": hasElectionTimer(get, target),
    duplicate: isBetween(nodesWith(get, "controller")),
    reorder: isBetween(nodesWith(get, "controller")),
  };
  return catalogue
    .filter(({ takes, on }) => takes === (isLink ? "link" : "nodes") && on.includes(player.isLive ? "local" : "sim"))
    .filter(({ verb }) => isPossible[verb] ?? true)
    .filter(({ verb }) => isSupported(player, verb))
    .filter(({ group }) => group !== "requests" || isBetween(nodesWith(get, "broker")))
    .filter(({ defaults }) => !defaults.files || hosted)
    .map(({ text, verb, defaults, lasts }) => ({
      text: capitalize(text),
      verb,
      target,
      options: { ...defaults, ...(defaults.files && { files: [`${hosted}/*.log`] }) },
      isInstant: !lasts,
    }));
}

/** The most instructive faults. The menu offers the rest of the catalogue on request. @param {Player} player @param {string} target @param {string} api @returns {FaultChoice[]} */
export function faultChoices(player, target, api, isSample = false) {
  const { get } = player;
  if (target.includes(" -> ")) return linkFaults(player, target, api);
  if (!target || names(get, "partitions").includes(target)) return [];
  const lifecycle = ["kill", "stop", "pause"];
  const supported = (/** @type {FaultChoice[]} */ choices) => choices.filter(({ verb }) => isSupported(player, verb));
  if (rackTargets(player).includes(target)) return supported(common(target, "kill", "power-off", "partition"));
  if (names(get, "nodes").includes(target))
    return isUp(get, target)
      ? supported(common(target, ...lifecycle, "power-off", "slow", "isolate", "partition"))
      : supported(revive(target, get(`node/${target}/state`)));
  const client = clientOf(player, target);
  if (!client.up) return revive(target, client.state);
  return [
    ...common(target, ...(player.isLive && !isSample ? [] : lifecycle)),
    { ...describeFault("slow"), verb: "slow", target: `${target} -> brokers`, options: { latency: "1s" } },
    ...common(target, "isolate"),
    {
      text: "Drop",
      hint: "the next response to it",
      verb: "lose-reply",
      target: "brokers",
      options: { clients: [target], count: 1 },
    },
  ];
}

/** Settings that a simulated run can be repeated with. @param {Player} player @param {string} target @returns {SettingChoice[]} */
export function settingChoices(player, target) {
  if (player.isLive) return [];
  const { workload, config, acks, isolation, isJava } = clientOf(player, target);
  /** @param {string} path @param {unknown} current @param {Record<string, string>} texts */
  const alternatives = (path, current, texts) =>
    Object.entries(texts)
      .filter(([value]) => value !== String(current))
      .map(([value, text]) => ({ text, set: `${path}=${value}` }));
  /** @param {string} name @param {unknown} fallback @param {Record<string, string>} texts */
  const configs = (name, fallback, texts) =>
    alternatives(`clients/${target}/config/${name}`, config[name] ?? fallback, texts);
  const isTransactional = "transactional-id" in workload;
  const lingerName = "queue.buffering.max.ms" in config ? "queue.buffering.max.ms" : "linger.ms";
  const defaultBatchSize = workload.library === "librdkafka" ? 1_000_000 : 16384;
  if (workload["share-group"]) return [];
  if (workload.produce)
    return [
      // Idempotence needs acks=all, and transactions need idempotence.
      ...(isTransactional || String(config["enable.idempotence"]) === "true"
        ? []
        : alternatives(`clients/${target}/acks`, acks, {
            0: "Wait for no response",
            1: "Wait for the leader only",
            all: "Wait for all in-sync replicas",
          }).reverse()),
      ...(isTransactional || acks !== "all"
        ? []
        : configs("enable.idempotence", isJava, { true: "Enable idempotence", false: "Disable idempotence" })),
      ...configs(lingerName, isJava ? 5 : 0, { 0: "Send each batch at once", 500: "Collect records for 500 ms" }),
      ...configs("batch.size", 16384, { 256: "Use small batches", [defaultBatchSize]: "Use the default batch size" }),
    ];
  if (workload.consume)
    return [
      ...configs("isolation.level", isolation, {
        read_committed: "Read committed transactions only",
        read_uncommitted: "Read open and aborted transactions too",
      }),
      ...(workload.consume && workload.group && String(config["enable.auto.commit"]) !== "true"
        ? alternatives(
            `clients/${target}/commit`,
            workload.commit ?? (workload.library === "aiokafka" ? "after" : ""),
            {
              before: "Commit before processing",
              after: "Commit after processing",
            },
          )
        : []),
    ];
  const { nodes, minIsr, topic } = assignmentOf(player.get, target);
  return alternatives(
    `cluster/topics/${topic}/config/min.insync.replicas`,
    minIsr,
    Object.fromEntries(nodes.map((_, i) => [i + 1, `Require ${count(i + 1, "in-sync replica")} for acks=all`])),
  );
}
