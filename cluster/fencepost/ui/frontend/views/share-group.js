// The Group view of a share group: which member has a lock on which record, and which records are finished?

import { epochStyle, textWidth } from "../draw/drawing.js";
import { are, count, listed, number, shorten } from "../format.js";
import { clamp, sum } from "../model/arrays.js";
import { hasSeveralConsumers, sinceText } from "../model/parties.js";
import { epochAt, finalEnd, names, partitionOf } from "../model/state.js";
import { drawingHeight } from "./events.js";

/** @typedef {ReturnType<typeof rowOf>} Row */

const LOGS_MAX = 6;
const MEMBERS_MAX = 8;
/** @type {Record<string, string>} */
const STYLES = {
  new: "e0 open",
  acquired: "pending",
  released: "pending open",
  acknowledged: "e0",
  rejected: "danger",
  archived: "danger",
  gap: "marker",
  passed: "deleted",
  unknown: "uncertain",
};

/** The records that a share group has not finished. @param {Get} get @param {string} group @param {string} name */
export function shareLag(get, group, name) {
  const { hw } = partitionOf(get, name);
  const { start = hw, finished = 0 } = get(`share/${name}/${group}`) ?? {};
  return Math.max(0, hw - start - finished);
}

/** A live page may have opened while no broker could report a group's progress. @param {Player} player @param {string} group @param {string} name */
export const isShareKnown = ({ get, isLive }, group, name) =>
  !isLive || Boolean(get(`share/${name}/${group}`)) || !partitionOf(get, name).hw;

/** @param {Scene} scene @param {string} name */
function rowOf({ player, get, focus }, name) {
  const { hw, log } = partitionOf(get, name);
  const isKnown = isShareKnown(player, focus, name);
  /** @type {{start?: number, unknown_below?: number}} */
  const { start = isKnown ? hw : 0, unknown_below: unknownBelow = isKnown ? 0 : hw } =
    get(`share/${name}/${focus}`) ?? {};
  const states = player.records.shareStates(name, focus, player.at, player.time, Math.max(0, start - 200));
  const locked = [...states].filter(([offset, { state }]) => offset >= start && state === "acquired");
  return { name, hw, log, start, states, locked, isKnown, unknownBelow, lag: shareLag(get, focus, name) };
}

/** @param {Drawing} d @param {Scene} scene @param {Row} row @param {Box} box @param {Member[]} members */
function drawLog(d, { player }, row, { x: left, y, width, height }, members) {
  const { name, hw, log, start, states, locked, lag, isKnown, unknownBelow } = row;
  const fitting = Math.floor(width / (finalEnd(player, name) + 1));
  const size = clamp(fitting, Math.max(30, textWidth(String(hw), 12) + 8), 64);
  const newest = Math.max(start, ...locked.map(([offset]) => offset + 1));
  const axis = d.axis(name, [start, newest, hw], left, width, size);
  const title = `${name} · ${isKnown ? `${number(lag)} in the backlog` : "progress unknown"}`;
  d.text(left, y - 8, title, "bold");
  d.anchorAtText(name, "right");
  for (const offset of axis.offsets(0, hw)) {
    const unseen = offset < start ? "passed" : offset < unknownBelow ? "unknown" : "new";
    const { state = unseen, member: client = "", member_id: id, deliveries = 0 } = states.get(offset) ?? {};
    const label = members.find((one) => one.id === id)?.label ?? client;
    const member = label !== client && label.length > axis.size / 7 ? `#${label.split(" ").at(-1)}` : label;
    const middle = axis.x(offset) + axis.size / 2;
    const sign = { acknowledged: "✓", rejected: "✕", archived: "✕" }[state] ?? "";
    d.cell(
      { x: axis.x(offset), y, width: axis.size, height },
      STYLES[state].replace("e0", epochStyle(epochAt(log, offset))),
    );
    d.text(middle, y + 15, offset, "small middle inert");
    if (state !== "released") d.text(middle, y + height / 2 + 6, shorten(member, axis.size / 7), "name small");
    d.text(middle, y + height - 6, `${sign}${deliveries > 1 ? ` ${deliveries}×` : ""}`, "name small");
    d.anchors.set(`${name}@${offset}`, { x: middle, y: y + height, side: "below" });
  }
  axis.drawFolds(d, y + height / 2, hw);
  if (!isKnown) return;
  d.pointer(axis.x(start), y + height + 1);
  d.label(axis.x(start) + 10, y + height + 13, `start offset ${start}`, "small halo");
}

/** @param {string} group @param {Row[]} rows @param {Member[]} members @returns {Headline} */
function headlineOf(group, rows, members) {
  const lag = sum(rows.map((row) => row.lag));
  const backlog = `${rows.every((row) => row.isKnown) ? "" : "At least "}${count(lag)} ${are(lag)} in the backlog.`;
  const locks = rows.flatMap((row) => row.locked.map(([, lock]) => lock));
  const absent = members.find(({ problem, id }) => problem && locks.some((lock) => lock.member_id === id));
  if (absent)
    return {
      text: `${absent.label} ${absent.problem === "killed" ? "was" : "is"} ${absent.problem}, and still has ${count(locks.filter((lock) => lock.member_id === absent.id).length, "lock")}.`,
      detail: "When a lock expires, its record is delivered again. The other members continue with later records.",
    };
  if (!members.length) return { text: `${group} has no members.`, detail: backlog };
  const labels = members.map((member) => member.label);
  return {
    text: `${listed(labels)} ${members.length > 1 ? "share" : "reads"} ${count(rows.length, "partition")}, with ${count(locks.length)} locked.`,
    detail: `A member locks each record that it gets, and then accepts, releases or rejects it. ${backlog}`,
  };
}

/** @param {Drawing} d @param {Scene} scene @param {Member[]} members @param {number} top */
export function renderShareGroup(d, scene, members, top) {
  const { get, focus, narrow, session, player } = scene;
  const rows = names(get, `group/${focus}/partitions`).map((name) => rowOf(scene, name));
  const drawn = rows.slice(0, LOGS_MAX);
  const cards = members.slice(0, MEMBERS_MAX);
  const pitch = clamp((drawingHeight(scene) - top) / Math.max(1, drawn.length), 98, 380);
  const extent = Math.max(drawn.length * pitch, cards.length * 52);
  const left = narrow ? 100 : 230;
  const height = Math.min(pitch - 48, 150);
  /** @param {number} i */
  const middleOf = (i) => top + ((i + 0.5) * extent) / drawn.length;
  for (const [i, row] of drawn.entries())
    drawLog(d, scene, row, { x: left, y: middleOf(i) - height / 2, width: d.width - left, height }, members);
  for (const [i, { id, label, problem, client }] of cards.entries()) {
    const y = top + ((i + 0.4) * extent) / cards.length;
    const width = d.client({ x: 0, y }, label, !problem, session.target(client.name), narrow ? 6 : 14);
    const locks = sum(rows.map((row) => row.locked.filter(([, lock]) => lock.member_id === id).length));
    const delivered =
      narrow || hasSeveralConsumers(get, client.name) ? "" : `, ${number(client.read)} received${sinceText(player)}`;
    d.text(0, y + 29, problem || `${locks} locked${delivered}`, `small halo ${problem ? "bold fault" : "soft"}`);
    /** @type {string[] | undefined} */ const assigned = get(`group/${focus}/owned`)?.[id];
    for (const [r, row] of drawn.entries())
      if (assigned?.includes(row.name))
        d.curve({ x: width, y }, { x: left - 4, y: middleOf(r) }, problem ? "blocked" : "strong");
  }
  const legend = {
    "not delivered yet": STYLES.new,
    locked: STYLES.acquired,
    "available again": STYLES.released,
    "✓ accepted": STYLES.acknowledged,
    "✕ rejected, or delivered too often": STYLES.archived,
    ...(player.isLive && { "before the start offset": STYLES.passed }),
    ...(drawn.some((row) => row.unknownBelow) && { unknown: STYLES.unknown }),
  };
  const hidden = [
    rows.length > drawn.length && count(rows.length - drawn.length, "more partition"),
    members.length > cards.length && count(members.length - cards.length, "more member"),
  ].filter(Boolean);
  if (hidden.length) d.text(d.width, 14, `Not drawn: ${hidden.join(", ")}`, "small soft end");
  return { height: d.legend(top + extent + 4, legend), headline: headlineOf(focus, rows, members) };
}
