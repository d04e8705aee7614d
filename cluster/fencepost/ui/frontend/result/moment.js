// Finds the time and the view that show a run's worst harm, which analysis/report/worst_harm.py chooses.

import { SECOND } from "../format.js";
import { clamp } from "../model/arrays.js";
import { firstLost, recordHistory } from "../model/history.js";
import { names, partitionNames, topicOf } from "../model/state.js";

/** The harm `began`, and is plainest `at` a later time. @typedef {{view: string, focus: string, began: number, at: number, lost?: Place, hasSkipsOrRepeats?: boolean, caption?: string}} WorstMoment */

const LEAD = 0.5 * SECOND;

/** The record is in danger from its append on, and lost once a leader lacks it. @param {Player} player @param {string[]} partitions @param {string} name */
function ofLoss(player, partitions, name) {
  // With acks=0, no broker acknowledged it, so only the result counts it as lost.
  const { places, outcome } = recordHistory(player, name);
  const lost =
    firstLost(player.latest, partitions) ?? (["unnoticed", "discarded"].includes(outcome) ? places[0] : undefined);
  if (!lost) return null;
  const { partition } = lost;
  const appended = player.records.batchAt(lost)?.t;
  const change =
    player.history(`partition/${partition}/lost`).findLast(({ value }) => value?.length) ??
    player.records.batches(partition).find(({ epoch }) => epoch > lost.epoch);
  return change && { view: "partition", focus: partition, began: appended ?? change.t, at: change.t, lost };
}

/** @param {Player} player @param {string[]} partitions */
function ofDuplicate({ records }, partitions) {
  const copy = partitions.flatMap((name) => records.repeated(name)).find((one) => records.earlierCopies(one).length);
  const [first, second] = copy ? [records.earlierCopies(copy)[0], copy].map((place) => records.batchAt(place)) : [];
  return copy && first && second ? { view: "partition", focus: copy.partition, began: first.t, at: second.t } : null;
}

/** From a group's first skipped or repeated record until its last. @param {Player} player @param {string} group */
function ofSkipsOrRepeats(player, group) {
  for (const outcome of ["skipped", "repeated"]) {
    const times = names(player.latest, `group/${group}/partitions`)
      .flatMap((partition) => player.history(`${outcome}/${partition}/${group}`))
      .flatMap(({ t, value }) => (value?.total ? t : []))
      .sort((a, b) => a - b);
    if (times.length)
      return { view: "group", focus: group, began: times[0], at: times[times.length - 1], hasSkipsOrRepeats: true };
  }
  return null;
}

/** @param {Player} player @param {Harm} harm @returns {WorstMoment} */
function ofHarm(player, { kind, group, partition, value, topics, start_s: startS, end_s: endS }) {
  const [began, ended] = [startS, endS].map((seconds) => player.zero + Math.round(seconds * SECOND));
  const partitions = partition
    ? [partition]
    : partitionNames(player.latest).filter((name) => !topics.length || topics.includes(topicOf(name)));
  const ofRecords =
    kind === "write"
      ? (ofLoss(player, partitions, value) ?? ofDuplicate(player, partitions))
      : kind === "read" && ofSkipsOrRepeats(player, group);
  if (ofRecords) return { ...ofRecords, began: endS ? Math.min(began, ofRecords.began) : ofRecords.began };
  // At the end of a wait or an outage, its cause is already gone.
  const at = ["write", "order", "read", "final-state"].includes(kind) ? ended : Math.round((began + ended) / 2);
  if (kind === "quorum-outage") return { view: "quorum", focus: "", began, at };
  if (group) return { view: "group", focus: group, began, at };
  if (partitions.length === 1) return { view: "partition", focus: partitions[0], began, at };
  return { view: "overview", focus: topics[0] ?? "", began, at };
}

/** Null until the run has ended, and if it had no harm. @param {Player} player */
export const worstMoment = (player) =>
  player.end && player.summary?.harm ? ofHarm(player, player.summary.harm) : null;

/** The picture that an incident's file names for its cause. @param {Player} player @returns {WorstMoment | null} */
export function causeMoment({ end, summary, zero, length }) {
  if (!end || !summary?.incident?.picture) return null;
  const [view, focus, atUs, caption] = summary.incident.picture;
  const at = Math.min(zero + atUs, length);
  return { view, focus, began: at, at, caption };
}

/** Just before the harm, or else before the first fault. @param {Player} player */
export function watchTime(player) {
  const began =
    worstMoment(player)?.began ??
    player.marks.find((mark) => mark.t >= player.start && ["fault", "step"].includes(mark.kind))?.t ??
    0;
  return clamp(began - LEAD, player.start, player.length);
}
