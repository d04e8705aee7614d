// A partition's replicas in the brokers' rows, on one offset axis. The Overview has such a column for each partition.
// The Partition view and the HTML report have one, as a close-up with more notes.

import { crossPath, diamondPath, epochStyle, textWidth } from "../draw/drawing.js";
import { drawChanges } from "../draw/motion.js";
import { offsetAxis } from "../draw/offset-axis.js";
import { count, listed, number, shorten, shortenStart } from "../format.js";
import { clamp } from "../model/arrays.js";
import { firstLost } from "../model/history.js";
import { placeKey } from "../model/records.js";
import { absenceAt, epochAt, hasLostPower, isStaleLeader } from "../model/state.js";
import { doomedCount, isLost, lostCount } from "./overview-model.js";
import { fullRole, Labels, plainRole, removalText, roleTexts, storageText, tailOf } from "./replica-notes.js";

/** @typedef {import("./overview-layout.js").Layout["columns"][number]} Column */

/**
 * @typedef {object} CloseUp
 * @property {number[]} [keep] More offsets to keep in view.
 * @property {boolean} [isCompared] It has half the width, so its records are narrower.
 * @property {Offsets} [whole] Offsets to show without a fold, if they fit.
 * @property {number} [finalEnd] A log that stays short gets wider records.
 * @property {number} [captionLength] Of the longest caption of a record.
 * @property {(place: Place) => {style: string, caption: string, props: Props}} [decorate]
 * @property {boolean} [knowsWriteback] Whether `durable` includes what the operating system has written back.
 */

/**
 * @typedef {object} Look
 * @property {Shows} shows
 * @property {{name: string, position: number, broker: string | null}[]} readers
 * @property {CloseUp} [closeUp]
 * @property {boolean} [isPlain]
 * @property {boolean} [isBanded]
 */

/** One replica's log, and the box of its records. @typedef {Look & Box & {d: Drawing, partition: Partition, replica: Replica, axis: OffsetAxis, labels: Labels}} Log */

const MARGIN = 18;
const CELL_MAX = 40;
const NAME_MAX = 8;
const LOST_COUNT_WIDTH = 56;

/** The first text that fits a width, or else the last. @param {number} width @param {string[]} texts */
export const fitted = (width, ...texts) => texts.find((text) => textWidth(text, 12) <= width) ?? texts.at(-1) ?? "";

/** Records have one color until a lesson has introduced leader epochs. @param {Shows} shows @param {number} epoch */
export const colorOf = (shows, epoch) => epochStyle(shows("epochs") ? epoch : 0);

/** The acknowledged records whose only copy is on a broker that is down. @param {Replica} replica */
const atRisk = ({ up, divergent, unreplicated }) => (up || divergent ? null : unreplicated);

/** A follower's log end as of its last fetch that reached the leader. @param {Partition} partition @param {Replica} replica @returns {number | undefined} */
const knownEnd = ({ leader, log }, { node }) => (leader ? log.followers[node] : undefined);

/** Whether a follower that may be elected has not learned what is committed. @param {Partition} partition @param {Replica} replica */
const hasOldWatermark = ({ leader, hw }, replica) => !leader && replica.up && replica.hw < Math.min(hw, replica.end);

/** @param {Log} log @param {number} offset */
function cellStyle({ partition, replica, shows, closeUp }, offset) {
  if (offset >= replica.end) return "removed";
  const absence = absenceAt(replica, offset);
  if (absence) return absence;
  const epoch = epochAt(replica, offset);
  const color = colorOf(shows, epoch);
  if (closeUp && shows("page-cache") && hasLostPower(replica) && offset >= replica.durable) return "hatched";
  if (isLost(partition, offset, epoch)) return `${color} danger`;
  if (offset >= (atRisk(replica)?.first ?? Infinity)) return `${color} danger at-risk`;
  const isCommitted = offset < Math.min(partition.hw, replica.divergent?.first ?? Infinity);
  return `${color} ${isCommitted ? (replica.up ? "" : "dim") : "open"}`;
}

/** Returns where it ends. @param {Log} log */
function drawTitle({ d, partition, replica, x, y, width, shows, closeUp, isPlain, isBanded }) {
  const isLeader = replica.node === partition.elected;
  // None of these signs is a box, which would look like a record.
  if (isLeader) d.path(diamondPath(x + 6, y - 12.5, 5.5), "solid");
  else if (partition.isr.includes(replica.node)) d.path(`M${x + 1} ${y - 12.5}l3.5 4l6 -8.5`, "span soft");
  else d.path(crossPath(x + 6, y - 12.5, 3.5), "span soft");
  const roles = isPlain ? [plainRole(partition, replica)] : roleTexts(partition, replica, shows);
  if (closeUp) roles.unshift(fullRole(partition, replica, shows));
  const titles = isBanded ? roles.map((role) => `${partition.name} ${role}`) : roles;
  const title = fitted(width - 22, ...titles);
  d.text(x + 16, y - 8, title, `small ${isLeader ? "bold" : "soft"}`);
  return x + 16 + textWidth(title, isLeader ? 13 : 12);
}

/** Writes the log's end and its page cache after its title, or below the log if they do not fit. @param {Log} log @param {number} titleEnd */
function drawFigures({ d, partition, replica, labels, x, y, width, shows, closeUp }, titleEnd) {
  const { start, end, durable } = replica;
  const state = hasLostPower(replica) ? "may be lost" : closeUp?.knowsWriteback ? "in page cache" : "not flushed";
  const cache = durable < end ? `${number(end - Math.max(start, durable))} ${state}` : "all on disk";
  const texts = [shows("page-cache") && end > start ? cache : "", shows("log-end") ? `log end ${end}` : ""];
  let right = x + width - 12;
  for (const text of texts.filter(Boolean)) {
    if (right - textWidth(text, 12) < titleEnd) labels.write("", text, x + width);
    else d.text(right, y - 8, text, "small end");
    if (text === cache && replica === partition.log) d.anchorAtText("page-cache", "left");
    right -= textWidth(text, 12) + 12;
  }
}

/** Returns the styles of the records. @param {Log} log */
function drawRecords(log) {
  const { d, partition, replica, axis, x, y, height, closeUp } = log;
  const [first, end] = closeUp ? [0, replica.removed?.end ?? replica.end] : [replica.start, replica.end];
  axis.drawFolds(d, y + height / 2 + 3, end);
  if (Math.min(axis.windows[0].first, end) > replica.start) d.text(x - 2, y + height / 2 + 3, "…", "small soft end");
  return [...axis.offsets(first, end)].map((offset) => {
    const epoch = offset < replica.end ? epochAt(replica, offset) : replica.removed?.epoch;
    const extra = absenceAt(replica, offset) ? null : closeUp?.decorate?.({ partition: partition.name, offset, epoch });
    const style = `${cellStyle(log, offset)} ${extra?.style ?? ""}`;
    d.cell(
      { x: axis.x(offset), y, width: axis.size, height },
      style,
      extra?.caption ? "" : String(offset),
      extra?.props,
    );
    if (extra?.caption) {
      d.text(axis.x(offset) + axis.size / 2, y + height / 2 - 2, offset, "cell-label");
      d.text(axis.x(offset) + axis.size / 2, y + height / 2 + 11, extra.caption, "cell-label bold");
    }
    return style;
  });
}

/** @param {Log} log */
function drawLoss({ partition, replica, axis, labels, x, width }) {
  const doomed = doomedCount(partition, replica);
  const risk = atRisk(replica);
  if (!doomed && !risk) return;
  const hasWatermark = replica.node === partition.elected || isStaleLeader(partition, replica);
  const end = Math.max(axis.x(replica.end), hasWatermark ? axis.x(replica.hw) + 220 : x + 100);
  const text = risk ? `${number(risk.acked)} only here` : `${number(doomed)} will be lost`;
  labels.offer("bold loss", [{ text, x: Math.min(x + width - 6, end), align: 1 }]);
}

/** @param {Log} log */
function drawReaders({ d, replica, axis, labels, readers, y, height, closeUp }) {
  for (const { name, position } of readers) {
    const at = axis.x(position);
    d.path(`M${at - 6} ${y + height + 4}l6 10h-12Z`, "solid");
    const text = shorten(name, NAME_MAX);
    const right = at < axis.x(replica.hw) - 60 ? [{ text, x: at + 4 }] : [];
    const isNamed = labels.offer("bold", [{ text: `${text}\u2003`, x: at - 3, align: 1 }, ...right]);
    if (!isNamed && closeUp) labels.offer("bold", [{ text, x: at }], 1);
  }
}

/** @param {Log} log */
function drawWatermark({ d, partition, replica, axis, labels, readers, y, height, closeUp }) {
  const isMain = replica.node === (closeUp ? partition.log.node : partition.elected);
  const hasOwn =
    isStaleLeader(partition, replica) || (closeUp && (readers.length > 0 || hasOldWatermark(partition, replica)));
  if (!isMain && !hasOwn) return;
  const at = axis.x(replica.hw);
  d.path(`M${at} ${y - 3}V${y + height + 17}`, "watermark");
  if (isMain) d.anchors.set("high-watermark", { x: at, y: y + height + 19, side: "below" });
  const name = `${closeUp && !isMain ? "its own " : ""}high watermark ${replica.hw}`;
  const lefts = readers.map((reader) => axis.x(reader.position) - textWidth(shorten(reader.name, NAME_MAX)) - 18);
  const before = Math.min(at, ...lefts.filter((left) => left > at - 220));
  /** @param {string} text */
  const beside = (text) => [
    { text, x: at + 6 },
    { text, x: before - 6, align: 1 },
  ];
  if (!closeUp) {
    labels.offer("", [name, `HW ${replica.hw}`].flatMap(beside));
    return;
  }
  labels.reserve(at, at);
  const isWaiting = isMain && partition.leader && partition.waitsFor.length > 0;
  const text = isWaiting ? `${name}, waiting for ${listed(partition.waitsFor)}` : name;
  if (!labels.offer("", beside(text))) labels.write("", text, at);
}

/** Returns the styles of its marks. @param {Log} log */
function drawPageCache({ d, replica, axis, y, height }) {
  const { start, end } = replica;
  if (end <= start) return [];
  const durable = Math.max(start, replica.durable);
  for (const window of axis.windows) {
    const [from, to] = [Math.max(start, window.first), Math.min(durable, window.end)];
    if (to > from) d.path(`M${axis.x(from) + 1} ${y + height - 2}H${axis.x(to) - 1}`, "synced");
  }
  return durable > start ? ["synced"] : [];
}

/** What only a close-up has room for. @param {Log} log */
function drawNotes({ d, partition, replica, axis, labels, x, y, height, shows }) {
  const known = knownEnd(partition, replica);
  if (known !== undefined && shows("follower-progress")) {
    const [at, text] = [axis.x(known), `leader knows of ${known || "none"}`];
    d.path(`M${at} ${y - 3}V${y + height + 17}`, "span dashed");
    d.anchors.set(`known-${replica.node}`, { x: at, y: y + height + 19, side: "below" });
    labels.reserve(at, at);
    if (
      !labels.offer("", [
        { text, x: at + 6 },
        { text, x: at - 6, align: 1 },
      ])
    )
      labels.write("", text, at);
  }
  const tail = tailOf(partition, replica);
  if (tail) labels.write(tail.isLoss ? "bold loss" : "bold", tail.text, (axis.x(tail.first) + axis.x(tail.end)) / 2);
  if (tail && replica === partition.log) d.anchorAtText("unreplicated", "left");
  const earlier = !replica.removed && replica.lastRemoval;
  if (earlier) labels.write("loss", `earlier: ${removalText(earlier)}`, axis.x(earlier.first));
  if (replica.storage.directory)
    labels.write(replica.storage.isOffline ? "bold fault" : "soft", storageText(replica), x);
  if (replica !== partition.log) return;
  d.anchors.set("log-start", { x: axis.x(replica.start), y });
  if (replica.start) labels.write("", `log start ${replica.start}`, axis.x(replica.start));
  if (partition.lastStable < partition.hw) {
    const at = axis.x(partition.lastStable);
    d.path(`M${at} ${y - 3}V${y + height + 3}`, "watermark dashed");
    d.anchors.set("last-stable-offset", { x: at, y });
    labels.write("", `last stable offset ${partition.lastStable}`, at);
  }
}

/** Returns the styles of what it drew. @param {Drawing} d @param {Column} column @param {Box} row @param {Replica} replica @param {OffsetAxis} axis @param {Look} look */
function drawReplica(d, { partition, x, width }, row, replica, axis, look) {
  const { closeUp, shows, isPlain } = look;
  const height = row.height < 78 ? 22 : clamp(row.height - 72, closeUp ? 30 : 26, 56);
  const y = row.y + (row.height - height) / 2 + (closeUp ? -5 : 1);
  const readers = look.readers.filter(
    ({ broker, position }) =>
      broker === replica.node && axis.windows.some(({ first, end }) => first <= position && position <= end),
  );
  const labels = new Labels(d, x - 14, x + width - 4, y + height + 15);
  const log = { ...look, d, partition, replica, axis, readers, labels, x, y, width, height };
  const titleEnd = drawTitle(log);
  if (replica.isUnknown) {
    d.text(x, y + height / 2 + 4, "log unknown", "small soft");
    return [];
  }
  const styles = drawRecords(log);
  if (!closeUp) drawLoss(log);
  drawReaders(log);
  if (!isPlain && shows("high-watermark")) drawWatermark(log);
  if (!closeUp) return styles;
  drawNotes(log);
  drawFigures(log, titleEnd);
  return shows("page-cache") ? [...styles, ...drawPageCache(log)] : styles;
}

/** The offsets that the notes of a close-up refer to. @param {Partition} partition @param {Shows} shows */
function notedOffsets(partition, shows) {
  const { replicas, log, lastStable } = partition;
  const landmarks = [
    log.start,
    log.compacted?.end,
    shows("page-cache") && log.durable,
    ...replicas.map((replica) => replica.lastRemoval?.first),
    shows("epochs") && log.epochs.at(-1)?.first,
  ];
  return [
    ...replicas.flatMap((replica) => (hasOldWatermark(partition, replica) ? replica.hw : [])),
    ...replicas.flatMap((replica) => tailOf(partition, replica) ?? []).flatMap(({ first, end }) => [first, end]),
    ...(shows("follower-progress") ? replicas.flatMap((replica) => knownEnd(partition, replica) ?? []) : []),
    lastStable,
    ...landmarks.flatMap((offset) => offset || []),
  ];
}

/** Returns the axis, and the styles of what it drew. @param {Drawing} d @param {Column} column @param {Look} look */
export function drawLogs(d, column, look) {
  const { partition, x, width, rows } = column;
  const { name, replicas, hw, log } = partition;
  const { closeUp, shows, readers, isPlain } = look;
  const points = [
    hw,
    log.end,
    ...(closeUp?.keep ?? []),
    ...replicas.flatMap(({ divergent }) => (divergent ? [divergent.end, divergent.first] : [])),
    ...replicas.map((replica) => replica.end),
    ...(closeUp ? notedOffsets(partition, shows) : []),
    ...readers.map((reader) => reader.position),
  ];
  const characters = Math.max(String(Math.max(...points)).length, closeUp?.captionLength ?? 0);
  const least = isPlain || (closeUp && width > 500) ? 28 : 21;
  const roomy = Math.min(CELL_MAX, Math.floor((width - MARGIN) / ((closeUp?.finalEnd ?? Infinity) + 1)));
  const whole = d.shared(`${name} whole`, closeUp?.whole ? [closeUp.whole.first, closeUp.whole.end] : []);
  const padding = closeUp?.isCompared ? 6 : 8;
  const size = Math.max(least, roomy, Math.ceil(textWidth("0", 12) * characters) + padding);
  // The panels of a comparison share the axis, so its cells must fit the labels of both.
  const sharedSize = Math.max(...d.shared(`${name} size`, [size]));
  const ends = d.shared(`${name} end`, [log.end]).map((end) => ({ first: Math.max(0, end - 1), end }));
  const required = whole.length ? [{ first: Math.min(...whole), end: Math.max(...whole) }, ...ends] : [];
  const axis = offsetAxis(d.shared(name, points), x, width - MARGIN, sharedSize, required);
  const styles = rows.flatMap((row) => {
    const replica = replicas.find((one) => one.node === row.name);
    return replica ? drawReplica(d, column, row, replica, axis, look) : [];
  });
  return { axis, styles };
}

/** Opens the first of some partitions that has lost records, and follows its first one. @param {Scene} scene @param {string[]} partitions */
export function showLostRecords({ session, player, get }, partitions) {
  const lost = firstLost(get, partitions);
  if (!lost) return;
  session.show("partition", lost.partition);
  session.select(player.records.at(lost)?.name ?? placeKey(lost));
}

/** Returns the styles of the records that it drew. @param {import("./overview.js").Picture} picture @param {Column} column */
export function drawColumn({ d, scene, overview, layout, closeUp }, column) {
  const { consumers, isPlain, shows } = overview;
  const { columns, headingY, isEditable, isBanded } = layout;
  const { partition, x, width, rows } = column;
  const { name, replicas } = partition;
  const readers = consumers.flatMap((consumer) =>
    consumer.sources.flatMap(({ partition: source, position, broker }) =>
      source === name && position !== undefined ? [{ name: consumer.label, position, broker }] : [],
    ),
  );
  const lost = lostCount(partition);
  const hasHeading = !isPlain && !isBanded && !closeUp;
  const heading = shortenStart(name, (width - MARGIN - (lost ? LOST_COUNT_WIDTH : 0)) / textWidth("0", 13));
  if (hasHeading) d.text(x, headingY, heading, "small bold");
  d.anchors.set(name, { x: x + 30, y: headingY - 12 });
  if (hasHeading && lost && !replicas.some((replica) => doomedCount(partition, replica))) {
    const room = width - textWidth(heading, 13) - 20;
    const text = fitted(room, `${count(lost, "acknowledged record")} lost`, `${number(lost)} lost`);
    const place = { x: x + textWidth(heading, 13) + 8, y: headingY };
    const onclick = () => showLostRecords(scene, [name]);
    d.add("text", "text", { ...place, class: "small bold loss lost-count", onclick }, text);
  }
  const { axis, styles } = drawLogs(d, column, { shows, readers, closeUp, isPlain, isBanded });
  const source = rows.find((one) => one.name === partition.leader);
  for (const row of rows) {
    if (x > columns[0].x) d.path(`M${x - 14} ${row.y + 10}v${row.height - 20}`, "rule");
    const replica = replicas.find((one) => one.node === row.name);
    if (!replica && !isEditable)
      d.text(x, row.y + row.height / 2 + 4, fitted(width - MARGIN, "no replica here", "none"), "small soft");
    if (source && source !== row && replica?.role === "follower" && !overview.isBlocked(source.name, row.name)) {
      const at = axis.x(replica.end - 1) + axis.size / 2;
      const arrow = { from: { x: at, y: source.y + source.height / 2 }, to: { x: at, y: row.y + row.height / 2 } };
      drawChanges(d, scene, arrow, `replica/${name}/${row.name}/end`, colorOf(shows, partition.epoch));
    }
  }
  return styles;
}

/** The legend for the styles that `drawLogs` returned. @param {Partition[]} partitions @param {string[]} styles @param {Shows} shows @returns {Record<string, string>} */
export function legendOf(partitions, styles, shows) {
  const drawn = new Set([...new Set(styles)].flatMap((style) => style.split(" ")));
  const all = partitions.flatMap(({ replicas }) => replicas.flatMap((replica) => replica.epochs));
  const newest = [...new Set(all.map((run) => run.epoch))].sort((a, b) => a - b).slice(-6);
  const colored = new Set(styles.filter((style) => !style.includes("danger")).map((style) => style.split(" ")[0]));
  const epochs = newest.filter((epoch) => colored.has(epochStyle(epoch))).slice(-4);
  const open = `${colorOf(shows, epochs.at(-1) ?? 0)} open`;
  const marks = {
    [drawn.has("at-risk") ? "acknowledged, at risk" : "acknowledged, will be lost"]: "danger",
    "kept here, lost in the other run": "saved",
    "sent with acks=0, lost": "unnoticed",
    "just removed": "removed",
    "duplicate (same #)": "duplicate",
    "not flushed, no power": "hatched",
    "on disk": "synced",
    "deleted from the start": "deleted",
    "removed by compaction": "compacted",
    "possibly removed": "uncertain",
  };
  return {
    ...(shows("epochs")
      ? Object.fromEntries(epochs.map((epoch) => [`leader epoch ${epoch}`, epochStyle(epoch)]))
      : { "a record, with its offset": "e0" }),
    ...(shows("high-watermark")
      ? { "above the high watermark": open }
      : drawn.has("open") && { "not readable yet": open }),
    ...Object.fromEntries(Object.entries(marks).filter(([, style]) => drawn.has(style))),
  };
}
