// The history of one record: the frames that concern it, and its outcome at the end of the run.

import { listed } from "../format.js";
import { clientOf, holds, partitionNames, partitionOf } from "./state.js";

const OUTCOMES = {
  unstored: "No replica is known to have stored it.",
  lost: "Acknowledged, then lost: the leader does not have it.",
  unnoticed: "Sent with acks=0, then lost: it is no longer in the leader's log, and its producer cannot know.",
  deleted: "Deleted from the start of the log.",
  discarded: "Not confirmed by a broker, and no longer in the leader's log.",
  duplicated: "Stored more than once.",
  committed: "Committed: every in-sync replica has it.",
  pending: "Not committed yet.",
};

/** With acks=0 no broker acknowledges a record, so a partition's count of lost records omits it. @param {Player} player @param {Place} place */
function isSentWithoutAcks(player, place) {
  const client = player.records.batchAt(place)?.client;
  return Boolean(client) && clientOf(player, client ?? "", player.latest).acks === "0";
}

/** Whether the leader lacks a record that its producer counts as sent. @param {Player} player @param {Partition} partition @param {Place} place */
export function isLostUnnoticed(player, { log }, place) {
  const isMissing = log.up && log.role === "leader" && place.offset >= log.start && !holds(log, place);
  return isMissing && isSentWithoutAcks(player, place);
}

/** @param {Player} player @param {Place[]} places @returns {keyof OUTCOMES} */
function outcomeOf(player, places) {
  if (!places.length) return "unstored";
  const { name, log, hw, lost } = partitionOf(player.latest, places[0].partition);
  const kept = places.filter((place) => place.partition === name && holds(log, place));
  if (kept.length > 1) return "duplicated";
  if (kept.length) return kept[0].offset < hw ? "committed" : "pending";
  if (
    places.some(({ offset, epoch }) =>
      lost.some((one) => one.epoch === epoch && one.first <= offset && offset < one.end),
    )
  )
    return "lost";
  if (places.some((place) => place.offset < log.start)) return "deleted";
  return isSentWithoutAcks(player, places[0]) ? "unnoticed" : "discarded";
}

/** @param {Player} player @param {string} selection */
export function recordHistory(player, selection) {
  const { record, places } = player.records.find(selection);
  const touches = places.flatMap((place) => player.records.touches(place));
  const stores = touches.filter((touch) => touch.action === "store");
  const own = [...(record?.frames ?? []), ...touches.map((touch) => touch.index)];
  const last = Math.max(...own);
  const faults = player.marks.filter(
    (mark) => mark.index <= last && stores.some((store) => store.node === mark.node && store.index < mark.index),
  );
  const holders = [...new Set(stores.map((store) => store.node))];
  const outcome = outcomeOf(player, places);
  return {
    places,
    outcome,
    frames: [...new Set([...own, ...faults.map((mark) => mark.index)])].sort((a, b) => a - b),
    summary: OUTCOMES[outcome] + (holders.length ? ` Written to ${listed(holders)}.` : ""),
  };
}

/** The places in a partition's log that repeat an earlier record. Aborted records are not duplicates. @param {Player} player @param {string} name */
export function duplicatesIn({ records, get }, name) {
  const { log } = partitionOf(get, name);
  /** @param {Place} place */
  const isVisible = (place) =>
    holds(place.partition === name ? log : partitionOf(get, place.partition).log, place) &&
    get(`span/${place.partition}/${records.batchAt(place)?.span}`)?.outcome !== "aborted";
  return records.repeated(name).filter((place) => isVisible(place) && records.earlierCopies(place).some(isVisible));
}

/** The place of the first lost record. @param {Get} get @returns {Place | undefined} */
export function firstLost(get, partitions = partitionNames(get)) {
  const partition = partitions.find((name) => get(`partition/${name}/lost`)?.length);
  if (!partition) return undefined;
  const [{ first, epoch }] = partitionOf(get, partition).lost;
  return { partition, offset: first, epoch };
}
