// The figures of a finished run, and which of them a change has really affected.
// analysis/report/changes.py ranks the same figures for the terminal.

import { are, count, duration, number, SECOND } from "../format.js";
import { listAt, sum } from "../model/arrays.js";
import { clientOf, names, partitionNames } from "../model/state.js";

/** @typedef {ReturnType<typeof samplesOf>} Run */
/**
 * A difference is noise unless it reaches both `least` and `share` of the larger value.
 * @typedef {object} Figure
 * @property {string} name
 * @property {(run: Run) => number | undefined} value Undefined if the run does not tell.
 * @property {(after: number, before: number, is: string, was: string) => string} says Completes "With this change, …".
 * @property {number} [least]
 * @property {number} [share]
 * @property {(value: number) => string} [format]
 * @property {(result: Result) => boolean | undefined} [isLowerBound]
 * @property {boolean} [isHarm] Any value above zero is bad news.
 * @property {boolean} [followsOutages] An outage distorts it, because records queue up.
 */

const OUTAGE = 5 * SECOND;

/** Loss is unknown if the logs could not be read back. @param {Result} result */
export const isReadBack = (result) =>
  !result.checks?.some((check) => check.id === "contract" && check.outcome === "unknown");

/** @param {{value: number}[]} samples @param {number} share @returns {number | undefined} */
const percentile = (samples, share) =>
  samples.map((one) => one.value).sort((a, b) => a - b)[
    Math.min(samples.length - 1, Math.floor(samples.length * share))
  ];

/** @param {Player} player @param {Result} result */
function samplesOf(player, result) {
  const records = [...player.records.byName.values()];
  const latencies = records.flatMap(({ sent, acked }) =>
    acked === undefined ? [] : { t: acked, value: acked - sent },
  );
  // The records that test the cluster's recovery at the end of a run are not part of the workload.
  const end = player.head.duration_s ? player.zero + player.head.duration_s * SECOND : player.length;
  const batches = partitionNames(player.latest).map(
    (name) => player.records.batches(name).filter((batch) => batch.t <= end).length,
  );
  const rebalances = player.marks.filter((mark) => mark.kind === "rebalance" && mark.t <= end);
  const readers = names(player.latest, "clients")
    .map((name) => clientOf(player, name, player.latest))
    .filter(({ reads }) => reads.length);
  const bySecond = Map.groupBy(latencies, ({ t }) => Math.floor((t - player.zero) / SECOND));
  const seconds = Array.from({ length: Math.floor((end - player.zero) / SECOND) }, (_, i) => bySecond.get(i) ?? []);
  return {
    result,
    latencies,
    longestWait: records.reduce((most, one) => Math.max(most, (one.acked ?? one.failed ?? end) - one.sent), 0),
    batches,
    readers,
    /** A group's first assignment, which can take several rounds, is not counted. */
    rebalances: sum(
      [...Map.groupBy(rebalances, (mark) => mark.subject).values()].map(
        (marks) => marks.filter((mark) => mark.t > marks[0].t + SECOND / 10).length,
      ),
    ),
    hasAcks: !Object.values(player.head.clients ?? {}).some((client) => String(client.acks) === "0"),
    /** @type {Record<string, (number | null)[]>} */
    charts: {
      "Acknowledged per second": seconds.map((samples) => samples.length),
      "Median latency (ms)": seconds.map((samples) => (samples.length ? (percentile(samples, 0.5) ?? 0) / 1000 : null)),
    },
  };
}

/** @type {WeakMap<Result, Run>} */
const measured = new WeakMap();

/** @param {Player | null} player */
export function measure(player) {
  if (!player?.end) return undefined;
  if (!measured.has(player.end)) measured.set(player.end, samplesOf(player, player.end));
  return measured.get(player.end);
}

/** @param {string} name @param {string} noun @param {string} fate @param {Figure["value"]} value @returns {Figure} */
const harm = (name, noun, fate, value) => ({
  name,
  value,
  isHarm: true,
  says: (after, before) =>
    after
      ? `${count(after, noun)} ${are(after)} ${fate}${before ? ` instead of ${number(before)}` : ""}`
      : `no ${noun} is ${fate}`,
});
/** @param {string} name @param {string} noun @param {string} fate @param {Figure["value"]} value @returns {Figure} */
const amount = (name, noun, fate, value, least = 3, share = 0.1) => ({
  ...harm(name, noun, fate, value),
  least,
  share,
  isHarm: false,
});
/** @param {Result} result */
const wasStillOffline = ({ topics }) => topics?.some((topic) => topic.unreadable_is_lower_bound);
/** @param {Result} result */
const hadWaitingSends = ({ delays }) => delays?.some((delay) => delay.kind === "producer" && delay.is_lower_bound);
/** @param {string} name @param {number} least @param {Figure["value"]} value @returns {Figure} */
const time = (name, least, value, isLowerBound = hadWaitingSends) => ({
  isLowerBound,
  name,
  value,
  least,
  share: 0.25,
  format: duration,
  says: (_after, _before, is, was) => `the ${name.toLowerCase()} is ${is} instead of ${was}`,
});

/**
 * The consumers of both runs, by the name of their row. A total would add up unrelated readers of the same records.
 * A group has one row, unless a consumer is its member in only one of the runs.
 * @param {Client[]} readers
 */
function readerRows(readers) {
  const moved = readers.filter(({ name, group }) => readers.some((twin) => twin.name === name && twin.group !== group));
  const changedGroups = new Set(moved.map(({ group }) => group));
  /** @type {Map<string, Client[]>} */ const rows = new Map();
  for (const reader of readers)
    listAt(rows, reader.group && !changedGroups.has(reader.group) ? `group ${reader.group}` : reader.name).push(reader);
  return [...rows];
}

/** Most important first. @param {boolean} hasAcks False if a producer uses acks=0. @param {[string, Client[]][]} readers @returns {Figure[]} */
function figuresFor(hasAcks, readers) {
  /** @param {"skipped" | "repeated"} outcome @returns {Figure["value"]} */
  const ofGroups = (outcome) => (run) => sum((run.result.groups ?? []).map((group) => group[outcome]));
  /** @param {"lost" | "duplicates"} field @returns {Figure["value"]} */
  const readBack = (field) => (run) => (isReadBack(run.result) ? run.result[field] : undefined);
  const delivered = hasAcks ? "acknowledged" : "delivered";
  return [
    hasAcks
      ? harm("Acknowledged records lost", "acknowledged record", "lost", readBack("lost"))
      : harm("Records lost", "record", "lost", readBack("lost")),
    harm("Records skipped", "record", "skipped", ofGroups("skipped")),
    harm("Duplicate records", "record", "duplicated", readBack("duplicates")),
    harm("Records processed twice", "record", "processed twice", ofGroups("repeated")),
    harm("Records behind an open transaction", "record", "behind an open transaction", ({ result }) =>
      sum((result.records ?? []).map((topic) => topic.blocked)),
    ),
    harm("Records not acknowledged", "record", "left unacknowledged", ({ result }) => result.failed + result.unknown),
    time("Time without a leader", SECOND, ({ result }) => result.leaderless_s * SECOND, wasStillOffline),
    time("Longest wait for a write", SECOND, (run) => run.longestWait),
    amount("Rebalances", "rebalance", "needed", (run) => run.rebalances, 2),
    amount(`Records ${delivered}`, "record", delivered, ({ result }) => result.acked),
    ...(readers.length > 1
      ? readers.map(([reader, clients]) => {
          const fate = `consumed by ${reader}`;
          return amount(`Records ${fate}`, "record", fate, (run) =>
            sum(run.readers.filter((client) => clients.includes(client)).map(({ read }) => read)),
          );
        })
      : [amount("Records consumed", "record", "consumed", ({ result }) => result.consumed)]),
    amount("Partitions written to", "partition", "written to", (run) => run.batches.filter(Boolean).length, 1),
    { ...time("Median produce latency", 5000, (run) => percentile(run.latencies, 0.5)), followsOutages: true },
    { ...amount("Batches", "batch request", "sent", (run) => sum(run.batches), 3, 0.5), followsOutages: true },
  ];
}

/** Every figure of two runs, most important first. @param {Run} a @param {Run} b */
export function compareFigures(a, b) {
  const outagesDiffer = Math.abs(a.longestWait - b.longestWait) > OUTAGE;
  const readers = readerRows([...a.readers, ...b.readers]);
  return figuresFor(a.hasAcks && b.hasAcks, readers).map((figure) => {
    const { name, value, says, least = 1, share = 0.2, format, isHarm, followsOutages } = figure;
    const [before, after] = [value(a), value(b)];
    const isKnown = before !== undefined && after !== undefined;
    const marks = [a, b].map((run) => (figure.isLowerBound?.(run.result) && value(run) ? "at least " : ""));
    const [was, is] = [before, after].map((one, i) =>
      one === undefined ? "unknown" : marks[i] + (format ?? number)(one),
    );
    return {
      name,
      before: was,
      after: is,
      differs:
        isKnown &&
        !(followsOutages && outagesDiffer) &&
        Math.abs(after - before) >= Math.max(least, share * Math.max(before, after)),
      sentence: isKnown ? says(after, before, is, was) : "",
      tone: isHarm && after ? "loss" : "",
    };
  });
}
