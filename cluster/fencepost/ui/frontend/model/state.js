// Named access to the flat state that the server's folds produce.

import { count, listed, naturalOrder } from "../format.js";
import { sum } from "./arrays.js";

/** @param {string} partition */
export const topicOf = (partition) => partition.slice(0, partition.lastIndexOf("-"));
/** @param {string} partition */
export const numberOf = (partition) => Number(partition.slice(partition.lastIndexOf("-") + 1));
/** Whether a topic or partition is one of the coordinators'. @param {string} name */
export const isInternal = (name) => /^__(consumer_offsets|transaction_state|share_group_state)(-\d+)?$/.test(name);
/** @param {string | undefined} state */
export const isRunning = (state) => !state || ["running", "started", "resumed"].includes(state);
/** @param {Get} get @param {string} node */
export const isUp = (get, node) => isRunning(get(`node/${node}/state`));
/** @param {Get} get @param {string} node @returns {string} */
export const stateOf = (get, node) => (get(`node/${node}/state`) ?? "starting").replace("-", " ");

/** @type {WeakMap<string[], string[]>} */
const sortedLists = new WeakMap();

/** A list of names, in natural order. @param {Get} get @param {string} key */
export function names(get, key) {
  /** @type {string[]} */ const list = get(key) ?? [];
  const sorted = sortedLists.get(list) ?? list.toSorted(naturalOrder);
  sortedLists.set(list, sorted);
  return sorted;
}

/** Users' partitions, followed by the internal ones if requested. @param {Get} get */
export function partitionNames(get, internal = false) {
  const all = names(get, "partitions");
  return [...all.filter((name) => !isInternal(name)), ...(internal ? all.filter(isInternal) : [])];
}

/** @param {Get} get @param {string} topic */
export const partitionsOf = (get, topic) => partitionNames(get, true).filter((name) => topicOf(name) === topic);

/** When a partition's topic was last deleted, or -Infinity. It may exist again. @param {Player} player @param {string} partition */
export function deletionTime(player, partition) {
  const lists = player.history("partitions");
  const removal = lists.findLast(
    ({ value }, i) => !value?.includes(partition) && lists[i - 1]?.value?.includes(partition),
  );
  return removal?.t ?? -Infinity;
}

/** @param {Get} get @param {"broker" | "controller"} role */
export const nodesWith = (get, role) => names(get, "nodes").filter((node) => get(`node/${node}/roles`)?.includes(role));

/** The controllers that a majority is counted from. In a static quorum, that is all of them. @param {Get} get @returns {string[]} */
export const votersOf = (get) => get("voters") ?? nodesWith(get, "controller");

/** Whether a controller cannot vote. One with a new disk is still among the voters. @param {Get} get @param {string} node */
export const isObserver = (get, node) => names(get, "observers").includes(node);

/** @param {Player} player @param {string} node @returns {string} */
export const rackOf = (player, node) => player.get(`node/${node}/rack`) ?? player.head.racks?.[node] ?? "";

/** @param {number[][] | undefined} runs */
export const epochsOf = (runs) => (runs ?? []).map(([first, epoch]) => ({ first, epoch }));
/** @param {{epochs: {first: number, epoch: number}[]}} log @param {number} offset */
export const epochAt = (log, offset) => log.epochs.findLast((run) => run.first <= offset)?.epoch ?? 0;
/** @param {Replica} replica @param {Place} place */
export const holds = (replica, { offset, epoch }) =>
  replica.start <= offset && offset < replica.end && epochAt(replica, offset) === epoch;

/**
 * Why a log has no record at an offset below its end: "deleted" from its start, or "compacted". "uncertain" is in a
 * compacted range whose remaining records were not traced. Empty if the record exists.
 * @param {Replica} replica @param {number} offset
 */
export function absenceAt({ start, compacted }, offset) {
  if (offset < start) return "deleted";
  if (!compacted || offset >= compacted.end) return "";
  if (offset < compacted.from) return "uncertain";
  return compacted.kept.some(([first, end]) => first <= offset && offset < end) ? "" : "compacted";
}

/** How many records compaction removed from a log, as far as that is known. @param {Replica} replica */
export function compactedCount({ start, compacted }) {
  if (!compacted) return 0;
  const from = Math.max(start, compacted.from);
  const kept = compacted.kept.map(([first, end]) => Math.max(0, Math.min(end, compacted.end) - Math.max(first, from)));
  return Math.max(0, compacted.end - from - sum(kept));
}

/** Where a live page's knowledge of a log begins, if not at its start. Infinity if the log could not be read. @param {Get} get @param {Partition} partition */
export function knownFrom(get, { name, log }) {
  const first = get(`partition/${name}/known-from`) ?? 0;
  return first < 0 ? Infinity : first > log.start ? Number(first) : 0;
}

/** @param {Partition[]} partitions @returns {Headline | undefined} */
export function unknownLogHeadline(partitions) {
  const unknown = partitions.filter(({ log }) => log.isUnknown).map(({ name }) => name);
  if (!unknown.length) return undefined;
  return { text: `The records of ${listed(unknown)} are unknown.`, detail: "No broker with a replica responds." };
}

/** A node that the watcher cannot reach may still be running. @param {Get} get @param {string[]} nodes @returns {Headline | undefined} */
export function unreachableHeadline(get, nodes) {
  const unreachable = nodes.filter((node) => stateOf(get, node) === "unreachable");
  if (!unreachable.length) return undefined;
  const isAll = unreachable.length === names(get, "nodes").length;
  return {
    text: isAll ? "No node can be reached." : `${listed(unreachable)} cannot be reached.`,
    detail: "The cluster may still work. The last known state is shown.",
  };
}

/** What some of the partitions' offsets hold, such as "3 records and 1 transaction marker". @param {Get} get @param {Partition[]} partitions @param {number} offsets */
export function contentText(get, partitions, offsets, isExact = true) {
  const markers = partitions.flatMap(({ name, log }) =>
    Array.from({ length: get(`spans/${name}`) ?? 0 }, (_, i) => get(`span/${name}/${i}`)?.marker ?? -1).filter(
      (offset) => offset < log.end && !absenceAt(log, offset),
    ),
  ).length;
  const mayHaveMore = (markers || get("transactions")) && partitions.some((one) => knownFrom(get, one));
  const wasUnreadable = partitions.some((one) => knownFrom(get, one) === Infinity);
  if (mayHaveMore || wasUnreadable || !isExact) return `at most ${count(offsets - markers)}`;
  return `${count(offsets - markers)}${markers ? ` and ${count(markers, "transaction marker")}` : ""}`;
}

/** @param {Pick<Replica, "state">} replica */
export const hasLostPower = ({ state }) => state === "powered off";

/** A broker's log directories, if it has several. @param {Get} get @param {string} node */
export function directoriesOf(get, node) {
  /** @type {[string, boolean][]} */ const known = get(`node/${node}/directories`) ?? [];
  return known.map(([path, isOnline]) => ({ path, isOnline }));
}

/** Where a replica is stored. The paths are empty on a broker with one log directory. @param {Get} get @param {string} partition @param {string} node */
export function storageOf(get, partition, node) {
  const directory = String(get(`replica/${partition}/${node}/directory`) ?? "");
  return {
    directory,
    movingTo: String(get(`replica/${partition}/${node}/moving-to`) ?? ""),
    isOffline: directoriesOf(get, node).some(({ path, isOnline }) => path === directory && !isOnline),
  };
}

/** @param {Get} get @param {string} partition @param {string} node */
function replicaOf(get, partition, node) {
  /** @type {Get} */ const field = (key) => get(`replica/${partition}/${node}/${key}`);
  const [onlyFirst, onlyEnd, acked] = field("only") ?? [];
  const [divergentFirst, divergentEnd] = field("doomed") ?? [];
  const [cutFirst, cutEnd, cutEpoch, cause] = field("cut") ?? [];
  const [believedLeader] = field("sees") ?? [];
  const end = Number(field("end") ?? 0);
  const lastRemoval = cutEnd ? { first: cutFirst, end: cutEnd, epoch: cutEpoch, byDisk: cause === "disk" } : null;
  return {
    node,
    end,
    believedLeader,
    /** Its broker has been down since before the trace began, so the offsets here mean nothing. */
    isUnknown: field("end") === undefined && (!isUp(get, node) || get(`partition/${partition}/known-from`) === -1),
    storage: storageOf(get, partition, node),
    up: isUp(get, node),
    state: stateOf(get, node),
    role: String(field("role")),
    epoch: Number(field("epoch")),
    start: Number(field("start") ?? 0),
    hw: Number(field("hw") ?? 0),
    /** The records below it survive a power loss. */
    durable: Number(field("durable") ?? 0),
    epochs: epochsOf(field("epochs")),
    /** A leader's view of its followers' log ends. @type {Record<string, number>} */
    followers: field("followers") ?? {},
    /** @type {{from: number, end: number, kept: number[][]} | null} */ compacted: field("compacted") ?? null,
    /** The base offsets of the newest segments, once one has rolled. @type {number[]} */
    segments: field("segments") ?? [],
    /** Acknowledged records that no other replica has. */
    unreplicated: acked ? { first: onlyFirst, end: onlyEnd, acked } : null,
    /** Records that the leader does not have. */
    divergent: divergentEnd ? { first: divergentFirst, end: divergentEnd } : null,
    /** Records that were just removed, until new ones take their offsets. */
    removed: end <= cutFirst ? lastRemoval : null,
    lastRemoval,
  };
}

/** @param {string[] | undefined} row @param {string} subject @returns {Headline} */
export function headlineFrom(row, subject) {
  const [text = `${subject} does not exist at this time.`, detail = "", tone = "", earlier = ""] = row ?? [];
  return { text, detail, tone, earlier };
}

/** A partition's metadata, without its logs. @param {Get} get @param {string} name */
export function assignmentOf(get, name) {
  /** @type {Get} */ const field = (key) => get(`partition/${name}/${key}`);
  return {
    name,
    topic: topicOf(name),
    /** The elected leader, if its process exists. @type {string | null} */ leader: field("leader") ?? null,
    /** @type {string | null} */ elected: field("elected") ?? null,
    /** @type {string[]} */ nodes: field("replicas") ?? [],
    /** @type {string[]} */ isr: field("isr") ?? [],
    /** @type {string[]} */ elr: field("elr") ?? [],
    epoch: Number(field("epoch") ?? 0),
    minIsr: Number(field("min-isr") ?? 1),
    health: String(field("health") ?? "healthy"),
  };
}

/** @param {Get} get @param {string} name */
export function partitionOf(get, name) {
  /** @type {Get} */ const field = (key) => get(`partition/${name}/${key}`);
  const assignment = assignmentOf(get, name);
  const replicas = assignment.nodes.map((node) => replicaOf(get, name, node));
  const log =
    replicas.find((one) => one.node === (field("main") ?? assignment.elected)) ??
    replicas[0] ??
    replicaOf(get, name, "");
  /** @type {number[][]} */ const lost = field("lost") ?? [];
  return {
    ...assignment,
    replicas,
    /** The leader's replica or, without a leader, the one with the highest high watermark. */
    log,
    hw: log.hw,
    lastStable: Math.min(log.hw, field("unstable") ?? log.hw),
    /** @type {string[]} */ waitsFor: field("waits") ?? [],
    lost: lost.map(([first, end, epoch, records]) => ({ first, end, epoch, records })),
    headline: headlineFrom(field("headline"), name),
    /** Lower is worse. */
    condition: Number(field("condition") ?? 0),
  };
}

/**
 * The length that a log reaches before the run heals, which sets the size of its records, so that they do not shrink
 * while it grows.
 * @param {Player} player @param {string} name
 */
export function finalEnd(player, name) {
  const healing = player.history("phase").find((change) => ["heal", "recover"].includes(change.value));
  return Math.max(
    ...[healing ? player.stateAt(healing.index) : player.latest, player.get].map(
      (get) => partitionOf(get, name).log.end,
    ),
  );
}

/** @param {Partition} partition @param {number} offset @returns {Place} */
export const placeIn = (partition, offset) => ({
  partition: partition.name,
  offset,
  epoch: epochAt(partition.log, offset),
});

/** The stated configs, with those of librdkafka's defaults that the views would mistake. @param {Json} workload @returns {Record<string, Json>} */
function configOf({ library, config = {} }) {
  if (library !== "librdkafka") return config;
  const linger = config["queue.buffering.max.ms"] ?? 5;
  return { "linger.ms": linger, "batch.size": 1_000_000, "isolation.level": "read_committed", ...config };
}

/** A client as the brokers observed it, with its settings from the scenario. @param {Player} player @param {string} name */
export function clientOf(player, name, get = player.get) {
  /** @type {Get} */ const field = (key) => get(`client/${name}/${key}`);
  const workload = player.head.clients?.[name] ?? {};
  const config = configOf(workload);
  return {
    name,
    workload,
    config,
    up: isRunning(field("state")),
    state: String(field("state") ?? "running"),
    /** An external client that has no connection left, which is all that brokers see of a killed process. */
    isGone: Boolean(field("external")) && field("brokers")?.length === 0,
    /** Its library, and what is wrong with its connections. Only a live cluster's list of clients has these. */
    software: "",
    problem: "",
    /** Whether it models Kafka's Java client, and so has its defaults. */
    isJava: workload.library === "java",
    /** Only the brokers report on it, so what it processed is unknown. */
    external: Boolean(field("external")),
    /** @type {string[]} */ writes: field("writes") ?? [workload.produce ?? workload.to].filter(Boolean),
    /** @type {string[]} */ reads: field("reads") ?? [workload.consume ?? workload.transact].flat().filter(Boolean),
    /** @type {string[]} */ brokers: field("brokers") ?? [],
    /** @type {string} */ group: field("group") ?? workload.group ?? workload["share-group"] ?? "",
    acks: String(field("acks") ?? workload.acks ?? "all"),
    isolation: String(field("isolation") ?? config["isolation.level"] ?? "read_uncommitted"),
    sent: Number(field("sent") ?? 0),
    acked: Number(field("acked") ?? 0),
    failed: Number(field("failed") ?? 0),
    unknown: Number(field("unknown") ?? 0),
    read: Number(field("read") ?? 0),
    /** @type {{name: string, api: string, count: number, t: number} | undefined} */ error: field("error"),
    /** The name of that error, until the client gets past it. @type {string} */
    currentError: field("failing") ? field("error").name : "",
  };
}

/** @param {Player} player */
export function clientsOf(player) {
  const workloads = Object.keys(player.head.clients ?? {}).filter((name) => !player.head.clients[name]["joins-later"]);
  return [...new Set([...workloads, ...names(player.get, "clients")])].map((name) => clientOf(player, name));
}

/** @param {Partition} partition @param {Replica} replica */
export const isStaleLeader = ({ elected }, { node, role, up }) => up && role === "leader" && node !== elected;

/**
 * The broker that a client uses for a partition. Only records reveal that, so after an election this is the new leader,
 * unless the client can still reach a broker that acts as the old one.
 * @param {Player} player @param {string} client @param {Partition} partition @returns {string | null}
 */
export function brokerOf(player, client, partition) {
  const route = player.change(`route/${partition.name}/${client}`);
  const replica = partition.replicas.find((one) => one.node === route?.value);
  if (!route || !replica) return partition.elected;
  const isCurrent = route.index > (player.change(`partition/${partition.name}/elected`)?.index ?? 0);
  const isMisled = isStaleLeader(partition, replica) && !blockingFault(faultsOf(player.get), client, replica.node);
  return isCurrent || isMisled ? replica.node : partition.elected;
}

/**
 * The broker that a producer last wrote a partition to. Null if that one has stepped down, because only the producer's
 * next record shows that it has found the new leader. `counters` tell producers with the same client ID apart.
 * @param {Player} player @param {{name: string, counters?: string[]}} producer @param {Partition} partition
 * @returns {string | null}
 */
export function brokerWrittenBy(player, { name, counters = [] }, partition) {
  const connections = counters.filter((key) => key.startsWith(`produced/${partition.name}/`));
  const [newest] = connections
    .filter((key) => player.get(key))
    .toSorted((a, b) => (player.change(b)?.index ?? 0) - (player.change(a)?.index ?? 0));
  // A producer that has been stuck since before the page opened has only its connections.
  const connected = connections.map((key) => key.split("/")[2]);
  const earlier = connected.find((node) => node === partition.elected) ?? connected[0] ?? partition.elected;
  const broker = newest?.split("/")[2] ?? player.get(`route/${partition.name}/${name}`) ?? earlier;
  const actsAsLeader = partition.replicas.some(({ node, role }) => node === broker && role === "leader");
  return broker === partition.elected || actsAsLeader ? broker : null;
}

/**
 * What to call the offset that some consumers have reached. Kafka's position moves with each poll, so it is ahead of a
 * consumer that takes time to process its records.
 * @param {Client[]} clients
 */
export const progressName = (clients) =>
  clients.some((client) => client.workload.work) ? "next to process" : "position";

/** @type {WeakMap<Player, Map<string, string>>} */
const busiest = new WeakMap();

/**
 * The topic, partition or group that a view opens on: the preferred one unless it is nearly idle, or else the busiest.
 * On a live cluster, those with a producer come first, because a long log may be idle.
 * The choice is final once there is enough activity, so that the view does not switch while it is watched.
 * @param {Player} player @param {string[]} subjects @param {string[]} preferred
 */
export function busySubject(player, subjects, preferred) {
  const chosen = busiest.get(player) ?? busiest.set(player, new Map()).get(player);
  const known = chosen?.get(subjects[0]);
  if (known && subjects.includes(known)) return known;
  /** @type {Map<string, number>} */ const activity = new Map();
  for (const name of partitionNames(player.latest)) {
    const end = player.latest(`replica/${name}/${player.latest(`partition/${name}/elected`)}/end`) ?? 0;
    activity.set(name, end).set(topicOf(name), (activity.get(topicOf(name)) ?? 0) + end);
  }
  /** @param {string} name @returns {number} */
  const score = (name) =>
    activity.get(name) ?? (player.latest(`group/${name}/members`)?.length && player.isLive ? 1 : 0);
  /** @type {import("./parties.js").Connected[] | undefined} */ const connected = player.latest("connected");
  const producers = connected?.filter(({ role }) => role === "producer") ?? [];
  const written = new Set(producers.flatMap(({ partitions }) => [...partitions, ...partitions.map(topicOf)]));
  const withProducer = subjects.filter((name) => written.has(name));
  const candidates = withProducer.length ? withProducer : subjects;
  const most = candidates.reduce((high, name) => Math.max(high, score(name)), 0);
  const best =
    preferred.find((name) => candidates.includes(name) && score(name) * 4 >= most) ??
    candidates.find((name) => score(name) * (player.isLive ? 1 : 4) >= most) ??
    "";
  if (most >= (player.isLive ? 1 : 10) || player.isComplete) chosen?.set(subjects[0], best);
  return best;
}

/** The active faults. @param {Get} get */
export function faultsOf(get) {
  /** @type {[string, string, string[], number, string[][], string[][][], string][]} */
  const rows = get("faults") ?? [];
  /** Whether one end of a cut has a name. `**` is everyone, and `*` any client. @param {string[]} end @param {string[]} spared @param {string} name */
  const has = (end, spared, name) =>
    end.includes(name) ||
    end.includes("**") ||
    (end.includes("*") && !spared.includes(name) && !names(get, "nodes").includes(name));
  return rows.map(([id, verb, targets, since, sides, cuts, text]) => {
    /** @param {string} a @param {string} b */
    const blocks = (a, b) => cuts.some(([from, to, spared]) => has(from, spared, a) && has(to, spared, b));
    /** Whether it cuts any link of a node or client. @param {string} name */
    const affects = (name) => cuts.some(([from, to, spared]) => has(from, spared, name) || has(to, spared, name));
    return { id, verb, targets, since, sides, text, blocks, affects, isCut: cuts.length > 0 };
  });
}

/** The fault that blocks all calls between two nodes or clients. @param {Fault[]} faults @param {string} a @param {string} b */
export function blockingFault(faults, a, b) {
  return faults.find(({ blocks }) => a !== b && (blocks(a, b) || blocks(b, a)));
}

/** A fault that delays or drops some traffic on a link. @param {Fault[]} faults @param {string} a @param {string} b */
export function degradingFault(faults, a, b) {
  return faults.find(
    ({ isCut, sides: [from = [], to = []] }) =>
      !isCut && ((from.includes(a) && to.includes(b)) || (from.includes(b) && to.includes(a))),
  );
}
