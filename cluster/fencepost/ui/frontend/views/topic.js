// Topic view: where does my record go? From left to right: key, batch, broker, log.

import { newestRecords } from "../console/message-table.js";
import { button, h } from "../draw/dom.js";
import { boxPath, cleanupLegend, epochStyle, textWidth } from "../draw/drawing.js";
import { capitalize, count, duration, listed, naturalOrder, number, shorten } from "../format.js";
import { bisect, clamp, sum } from "../model/arrays.js";
import { consumersOf, positionsIn } from "../model/parties.js";
import { placeKey } from "../model/records.js";
import {
  absenceAt,
  clientsOf,
  compactedCount,
  contentText,
  deletionTime,
  finalEnd,
  names,
  numberOf,
  partitionNames,
  partitionOf,
  partitionsOf,
  placeIn,
  topicOf,
  unknownLogHeadline,
} from "../model/state.js";
import { inspector, isReplaced, recordSearch } from "./inspector.js";

/** @typedef {ReturnType<typeof rowOf>} Row */

const BATCH_HEADER_BYTES = 61;
/** The length, attributes, deltas and field lengths of a small record. */
const RECORD_OVERHEAD_BYTES = 7;
const KEYS_MAX = 8;
const PAGE = 12;
/** The room between the producer and the brokers, and the least that a broker needs beside it. */
const [LINK_WIDTH, BROKER_WIDTH_MIN] = [150, 230];
const STACKED_BATCH_HEIGHT = 46;

/** The producer that is drawn, and the page of partitions. */
const shown = { producer: "", page: 0 };

/** A target that its visible text names. @param {Session} session @param {string} name */
const textTarget = (session, name) => ({ ...session.target(name), "aria-label": undefined });

/** @param {Client} producer */
const lingerOf = ({ config, isJava }) => Number(config["linger.ms"] ?? (isJava ? 5 : 0));

/** @param {Scene} scene @param {string} name @param {Client | undefined} producer */
function rowOf({ player, get }, name, producer) {
  const { records, time } = player;
  const all = records.sentBy(producer?.name ?? "", name);
  const end = bisect(all, (record) => record.sent <= time);
  /** @param {SentRecord} record */
  const batchOf = ({ places: [place] }) => place && records.batchAt(place);
  /** @param {SentRecord} record */
  const hasLeft = (record) =>
    Math.min(batchOf(record)?.t ?? Infinity, record.acked ?? Infinity, record.failed ?? Infinity) <= time;
  let first = end;
  while (first > 0 && !hasLeft(all[first - 1])) first--;
  const pending = all.slice(first, end);
  const next = pending[0] && batchOf(pending[0]);
  const partition = partitionOf(get, name);
  const isInFlight =
    next &&
    player
      .inFlight()
      .some(
        (one) =>
          one.kind === "record" &&
          one.from === producer?.name &&
          one.to === partition.leader &&
          Math.abs(one.arrived - next.t) < 1000,
      );
  const batches = records.batches(name);
  const appended = bisect(batches, (batch) => batch.t <= time);
  const deleted = deletionTime(player, name);
  const recentBatches = batches
    .slice(Math.max(0, appended - 50), appended)
    .filter((batch) => batch.t > deleted || time < deleted);
  return {
    partition,
    pending,
    recentBatches,
    isInFlight,
    recent: all.slice(Math.max(0, end - 60), end),
    open: isInFlight ? pending.filter((record) => batchOf(record) !== next) : pending,
    batch: isInFlight ? next : recentBatches.findLast((batch) => !producer || batch.client === producer.name),
  };
}

/** Each recent key with its partitions, and a letter that stands for it. @param {Scene} scene @param {Row[]} rows @param {Client | undefined} producer */
function keysOf({ player }, rows, producer) {
  const sample = rows.flatMap((row) => player.records.sentBy(producer?.name ?? "", row.partition.name).slice(0, 100));
  const keys = [...new Set(sample.flatMap((record) => record.key || []))].sort(naturalOrder).slice(0, 26);
  const hasInitials = new Set(keys.map((key) => key[0].toUpperCase())).size === keys.length;
  return new Map(
    keys.map((key, i) => [
      key,
      {
        letter: hasInitials ? key[0].toUpperCase() : String.fromCharCode(65 + i),
        rows: rows.filter((row) => row.recent.some((record) => record.key === key)),
      },
    ]),
  );
}

/** @param {Drawing} d @param {Point} at @param {string[]} labels @param {string} style */
function drawBatch(d, { x, y }, labels, style) {
  d.panel(x, y - 17, 116, 34, style);
  for (const [i, label] of labels.slice(0, labels.length > 5 ? 3 : 5).entries())
    d.cell({ x: x + 3 + i * 22, y: y - 13, width: 22, height: 26 }, "e0 open", label);
  if (labels.length > 5) d.text(x + 74, y + 5, `+${labels.length - 3}`, "small bold");
}

/** @param {Drawing} d @param {Scene} scene @param {Client} producer @param {Row} row @param {Point} at @param {(record?: SentRecord) => string} labelOf */
function drawOpenBatch(d, { player }, producer, { open }, { x, y }, labelOf) {
  const limit = Number(producer.config["batch.size"] ?? 16384);
  const linger = lingerOf(producer);
  const bytes =
    open.length &&
    BATCH_HEADER_BYTES +
      sum(
        open.map(
          (one) =>
            (one.size || one.name.length + (one.key ?? "").length) +
            (one.headers ?? []).join().length +
            RECORD_OVERHEAD_BYTES,
        ),
      );
  const waited = open.length && Math.round((player.time - open[0].sent) / 1000);
  drawBatch(d, { x, y }, open.map(labelOf), "wash outlined");
  d.text(x + 126, y - 12, `${bytes ? "≈" : ""}${bytes} of ${limit} bytes`, "small");
  d.meter(x + 126, y - 8, 116, bytes / limit);
  d.text(
    x + 126,
    y + 11,
    waited > linger ? `waiting for ${duration(waited * 1000)}` : `${waited} of ${linger} ms`,
    "small",
  );
  d.meter(x + 126, y + 15, 116, waited / Math.max(1, linger));
}

/** Consumers at the same position share a pointer. @param {Drawing} d @param {Map<string, number>} positions @param {OffsetAxis} axis @param {number} y */
function drawConsumers(d, positions, axis, y) {
  let free = 0;
  const byPlace = Map.groupBy(positions.keys(), (name) => axis.x(positions.get(name) ?? 0));
  for (const [x, consumers] of [...byPlace].sort(([a], [b]) => a - b)) {
    const label = shorten(listed(consumers, 3), 26);
    const width = textWidth(label, 13) + 14;
    const left = Math.max(free, Math.min(x - width / 2, d.width - width));
    free = left + width + 4;
    d.pointer(x, y);
    d.path(`M${x} ${y + 10}L${left + width / 2} ${y + 17}`, "span");
    d.rect(left, y + 17, width, 19, "node leads", { rx: 9 }, "nodes");
    d.text(left + width / 2, y + 31, label, "name leads small");
    for (const name of consumers.filter((one) => !d.anchors.has(one)))
      d.anchors.set(name, { x: left + width / 2, y: y + 36, side: "below" });
  }
}

/** @param {Drawing} d @param {Scene} scene @param {Row} row @param {Box} box The place of the first record. @param {Place | undefined} selected @param {(record?: SentRecord) => string} labelOf */
function drawLog(d, { player, session }, { partition, recentBatches }, box, selected, labelOf) {
  const { name, log, hw } = partition;
  const { x: left, y, height } = box;
  const isHeld = selected?.partition === name && placeKey(placeIn(partition, selected.offset)) === placeKey(selected);
  const selectedOffset = isHeld ? Math.min(selected.offset, log.end) : null;
  const positions = positionsIn(player, name);
  const points = [log.end, selectedOffset ?? log.end, ...positions.values(), log.start || log.end];
  const newest = player.records.at(placeIn(partition, log.end - 1));
  const characters = Math.max(String(log.end).length, newest?.key ? 1 : player.records.labelLength);
  const wanted = textWidth("0".repeat(characters), 12) + 9;
  const axis = d.axis(name, points, left, d.width - left - 8, clamp(wanted, box.width, 96));
  const { size } = axis;
  const bottom = y + height;
  d.text(left, y - 5, `Partition ${numberOf(name)}`, "small bold");
  const bounds = `${log.start ? `log start ${log.start}, ` : ""}next offset ${log.isUnknown ? "unknown" : log.end}`;
  d.text(left + 82, y - 5, bounds, "small soft");
  d.anchorAtText(name, "right");
  for (const offset of axis.offsets(0, log.end)) {
    const place = placeIn(partition, offset);
    const record = player.records.at(place);
    const isProbe = player.records.batchAt(place)?.is_probe;
    const style =
      absenceAt(log, offset) || `${epochStyle(place.epoch)} ${offset >= hw ? "open" : isProbe ? "dim" : ""}`;
    d.cell(
      { x: axis.x(offset), y, width: size, height },
      `${style} ${offset === selectedOffset ? "selected" : ""}`,
      isProbe ? "probe" : labelOf(record),
      { onclick: () => session.select(record?.name ?? placeKey(place)) },
    );
    d.text(axis.x(offset) + size / 2, bottom + 15, offset, "small soft middle");
    d.anchors.set(`${name}@${offset}`, { x: axis.x(offset) + size / 2, y });
  }
  axis.drawFolds(d, y + height / 2 + 3, log.end);
  const batches = recentBatches.filter(({ first, end }) => end <= log.end && axis.x(end) - axis.x(first) >= size);
  d.path(batches.map(({ first, end }) => `M${axis.x(first) + 2} ${bottom}v3H${axis.x(end) - 2}v-3`).join(""), "brace");
  for (const { first, end } of height > 60 ? batches.filter((batch) => batch.end - batch.first > 1) : [])
    d.path(boxPath(axis.x(first), y, axis.x(end) - axis.x(first), height), "span");
  drawConsumers(d, positions, axis, bottom + 2);
}

/** One box for each broker, around the partitions that it leads. @param {Drawing} d @param {Scene} scene @param {Row[]} rows @param {number} x @param {number} top @param {number} pitch */
function drawBrokers(d, { session }, rows, x, top, pitch) {
  for (const [name, led] of Map.groupBy(rows, (row) => row.partition.elected)) {
    const y = top + rows.indexOf(led[0]) * pitch;
    const height = led.length * pitch - 4;
    const style = led[0].partition.leader ? "leads" : "down";
    d.panel(x, y, d.width - x, height);
    d.node({ x: x + 23, y: y + height / 2 }, 17, name ?? "–", style, name ? session.target(name) : {});
  }
}

/** @param {Scene} scene @param {Row[]} rows @param {Client | undefined} producer @param {ReturnType<typeof keysOf>} keys @returns {Headline} */
function headlineOf({ get, focus }, rows, producer, keys) {
  const all = partitionsOf(get, focus).map((name) => partitionOf(get, name));
  const offline = all.filter((one) => !one.leader).map((one) => one.name);
  if (offline.length)
    return {
      text: `${listed(offline)} ${offline.length === 1 ? "has" : "have"} no leader.`,
      detail: "Records for a partition without a leader wait in the producer.",
      tone: "loss",
    };
  const unknown = unknownLogHeadline(all);
  if (unknown) return unknown;
  const deleted = sum(all.map(({ log }) => log.start));
  const compacted = sum(all.map(({ log }) => compactedCount(log)));
  if (compacted)
    return {
      text: `Compaction has removed ${all.some(({ log }) => (log.compacted?.from ?? 0) > log.start) ? "at least " : ""}${count(compacted)} from ${focus}.`,
      detail: "The newest record of each key remains, at its original offset.",
    };
  if (deleted)
    return {
      text: `${count(deleted)} ${deleted === 1 ? "has" : "have"} been deleted from the start of ${focus}.`,
      detail: "The remaining records keep their offsets. Deletion does not wait for consumers.",
    };
  const linger = Number(producer?.config["linger.ms"] ?? 0);
  const [fullest] = rows.toSorted((a, b) => b.pending.length - a.pending.length);
  if (producer && linger && fullest) {
    const detail = `The producer fills one batch per partition, and sends it when it is full or has waited ${linger} ms.`;
    const { batch, open, isInFlight, partition } = fullest;
    if (open.length && !isInFlight)
      return {
        text: `${producer.name} is holding ${count(open.length)} for partition ${numberOf(partition.name)}.`,
        detail,
      };
    if (batch)
      return {
        text: `A batch of ${count(batch.end - batch.first)} ${isInFlight ? "is on its way" : "was appended"} to partition ${numberOf(partition.name)}.`,
        detail,
      };
  }
  const used = [...keys].filter(([, key]) => key.rows.length);
  if (used.length && all.length > 1) {
    const [moved] = used.find(([, key]) => key.rows.length > 1) ?? [];
    if (moved)
      return {
        text: `Key ${shorten(moved, 30)} has gone to more than one partition.`,
        detail: "Kafka keeps records in order within one partition only.",
      };
    const [
      [
        ,
        {
          rows: [row],
        },
      ],
    ] = used;
    const together = used.filter(([, key]) => key.rows[0] === row).map(([key]) => shorten(key, 16));
    return {
      text: `${together.length > 1 ? "Keys" : "Key"} ${listed(together)} ${together.length > 1 ? "map" : "maps"} to partition ${numberOf(row.partition.name)}.`,
      detail: "Records with the same key go to the same partition, where they stay in order.",
    };
  }
  const total = sum(all.map(({ log }) => log.end));
  return {
    text: `${capitalize(contentText(get, all, total))} ${total === 1 ? "has" : "have"} been appended to ${all.length > 1 ? `the ${all.length} partitions of ` : ""}${focus}.`,
    detail: "Each partition is a separate log with its own offsets. A bracket joins the records of one batch.",
  };
}

/** @param {Drawing} d @param {ReturnType<typeof keysOf>} keys @param {(row: Row) => number} yOf @param {number} bottom */
function drawKeys(d, keys, yOf, bottom) {
  const used = [...keys]
    .filter(([, key]) => key.rows.length)
    .slice(0, Math.min(KEYS_MAX, Math.floor((bottom - 40) / 22)));
  for (const [i, [key, { letter, rows }]] of used.entries()) {
    const y = 34 + ((i + 0.5) * (bottom - 40)) / used.length;
    d.cell({ x: 12, y: y - 11, width: 22, height: 22 }, "e0 open", letter);
    d.text(39, y + 4, shorten(key, 10), "small");
    for (const row of rows) d.curve({ x: 104, y }, { x: 166, y: yOf(row) }, "strong");
  }
}

/** @param {Drawing} d @param {Scene} scene */
function consumers(d, { player, session, focus, marker }) {
  const reading = consumersOf(player, focus);
  return h(
    "p.row",
    {},
    reading
      .slice(0, 6)
      .map(({ name, label, group, owned, read, external }) =>
        h(
          "span.consumer",
          {},
          h("b", textTarget(session, name), `Consumer ${label}`),
          owned ? ` in ${group}` : ` has ${external ? "fetched" : "read"} ${count(read)}`,
          marker?.anchor === name && !d.anchors.has(name) && h("span.step-marker", {}, marker.text),
        ),
      ),
  );
}

/** @type {View} */
export const topicView = {
  name: "topic",
  title: "Topic",
  subject: "topic",
  subjects: (player, internal) => [...new Set(partitionNames(player.latest, internal).map(topicOf))],
  empty: { text: "There are no topics yet.", detail: "Create one with the command “topic create”." },
  render(d, scene) {
    const { player, session, get, focus } = scene;
    const producers = clientsOf(player).filter((client) => client.writes.includes(focus) && !client.external);
    const [producer] = [scene.marker?.anchor, shown.producer]
      .flatMap((name) => producers.filter((client) => client.name === name))
      .concat(producers);
    const partitions = partitionsOf(get, focus);
    const pages = Math.max(1, Math.ceil(partitions.length / PAGE));
    const rows = partitions
      .slice((shown.page % pages) * PAGE)
      .slice(0, PAGE)
      .map((name) => rowOf(scene, name, producer))
      .sort((a, b) => naturalOrder(a.partition.elected ?? "", b.partition.elected ?? ""));
    const keys = keysOf(scene, rows, producer);
    /** @param {SentRecord} [record] */
    const labelOf = (record) => (record ? (keys.get(record.key ?? "")?.letter ?? player.records.labelOf(record)) : "");
    const showsBatches = Boolean(producer && ["linger.ms", "batch.size"].some((name) => name in producer.config));
    const producerWidth = producer ? (keys.size ? 200 : 130) + (showsBatches ? 240 : 0) : 0;
    const isWide = d.width >= Math.max(720, producerWidth + LINK_WIDTH + BROKER_WIDTH_MIN);
    /** The producer is above the brokers. */
    const isStacked = showsBatches && !isWide;
    const below = rows.some((row) => positionsIn(player, row.partition.name).size) ? 46 : 24;
    const top = isStacked ? 40 + rows.length * STACKED_BATCH_HEIGHT : producer && isWide ? 28 : 4;
    const compared = scene.isGuided ? 40 : 150; // a lesson's guide hides the inspector
    const reserved = player.isLive ? 300 : session.other ? compared : session.source.predict ? 130 : 180;
    const spare = scene.height - top - reserved;
    const least = 48 + below;
    const pitch = clamp(spare / Math.max(1, rows.length), least, least + 300);
    const cellHeight = clamp(pitch - least + 18, 28, 110);
    const bottom = top + rows.length * pitch;
    /** @param {Row} row */
    const yOf = (row) => top + rows.indexOf(row) * pitch + (pitch - least) / 2 + 34;
    const edge = isWide ? producerWidth : isStacked ? d.width - 2 : 0;
    const brokers = isWide ? edge + LINK_WIDTH : 0;
    const [newest] = rows.filter((row) => row.partition.log.end).sort((a, b) => (b.batch?.t ?? 0) - (a.batch?.t ?? 0));
    const chosen = player.records.find(session.selected).places.findLast((place) => topicOf(place.partition) === focus);
    const selected =
      chosen ??
      (newest && !player.isLive
        ? placeIn(newest.partition, Math.min(newest.partition.log.end, newest.batch?.end ?? Infinity) - 1)
        : undefined);
    // Drawn first: elements are reused by position, and the logs change less often than the batches.
    drawBrokers(d, scene, rows, brokers, top, pitch);
    const longest = Math.max(...rows.map((row) => finalEnd(player, row.partition.name)));
    const fitting = clamp(Math.floor((d.width - brokers - 58) / (longest + 1)), 28, 60);
    for (const row of rows) {
      const box = {
        x: brokers + 50,
        y: yOf(row) - cellHeight / 2,
        width: Math.min(cellHeight, fitting),
        height: cellHeight,
      };
      drawLog(d, scene, row, box, selected, labelOf);
    }
    /** @param {Row} row */
    const batchAt = (row) =>
      isWide ? { x: edge - 252, y: yOf(row) } : { x: 82, y: 52 + rows.indexOf(row) * STACKED_BATCH_HEIGHT };
    if (producer && (isWide || isStacked)) {
      d.panel(1, 1, edge, isWide ? bottom - 5 : top - 10, "frame");
      d.add(
        "nodes",
        "text",
        { x: 12, y: 21, class: "bold", ...textTarget(session, producer.name) },
        `Producer ${shorten(producer.name, 8)}`,
      );
      if (showsBatches)
        d.add(
          "nodes",
          "text",
          { x: edge - 10, y: 21, class: "small end", ...textTarget(session, producer.name) },
          `batch.size ${producer.config["batch.size"] ?? 16384}, linger.ms ${lingerOf(producer)} ▾`,
        );
      else if (!keys.size) d.text(12, 42, `${number(producer.sent)} sent`, "soft");
      if (isWide) drawKeys(d, keys, yOf, bottom);
      const isBatching = showsBatches && rows.some((row) => row.open.length);
      d.anchors.set(
        producer.name,
        isBatching ? { x: batchAt(rows[0]).x + 56, y: batchAt(rows[0]).y - 16 } : { x: 60, y: 26, side: "below" },
      );
    }
    for (const row of rows) {
      const y = yOf(row);
      const { batch, partition, isInFlight } = row;
      if (producer && showsBatches) drawOpenBatch(d, scene, producer, row, batchAt(row), labelOf);
      if (isStacked) d.text(12, batchAt(row).y + 5, `partition ${numberOf(partition.name)}`, "small soft");
      if (!isWide) continue;
      if (producer && (showsBatches || keys.size))
        d.text(
          edge - (showsBatches ? 260 : 20),
          y + 5,
          keys.size ? numberOf(partition.name) : "open batch",
          keys.size ? "bold end" : "small soft end",
        );
      d.path(`M${edge} ${y}h${LINK_WIDTH}m-7 -4l7 4l-7 4`, "link", "back");
      if (!batch) continue;
      const size = batch.end - batch.first;
      if (isInFlight) drawBatch(d, { x: edge + 14, y }, row.pending.slice(0, size).map(labelOf), "frame");
      else
        d.text(
          edge + 74,
          y - 7,
          producer || !batch.client ? "last batch sent" : shorten(`from ${batch.client}`, 24),
          "small soft middle",
        );
      d.text(
        edge + 74,
        y + (isInFlight ? 30 : 16),
        `${count(size)}, ${number(batch.bytes ?? 0)} bytes`,
        "small middle",
      );
    }
    /** @param {Partial<typeof shown>} change */
    const show = (change) => {
      Object.assign(shown, change);
      session.update();
    };
    const isLost = chosen && isReplaced(player, chosen);
    const details = [
      h(
        "p.row",
        {},
        pages > 1 &&
          button(
            `More partitions (page ${(shown.page % pages) + 1} of ${pages})`,
            () => show({ page: shown.page + 1 }),
            "link",
          ),
        producers.length > 1 && [
          "Producer:",
          producers.map(({ name }) =>
            button(name, () => show({ producer: name }), "tab", { "aria-pressed": String(name === producer?.name) }),
          ),
        ],
      ),
      consumers(d, scene),
      // The offset of a lost record holds another record now, so only the trace can show it.
      selected && (!player.isLive || isLost) && inspector(scene, selected, partitions.length),
      player.isLive ? newestRecords(scene, isLost ? undefined : chosen) : recordSearch(scene, partitions),
    ];
    const legend = cleanupLegend(rows.map((row) => row.partition.log));
    const height = Object.keys(legend).length ? d.legend(bottom + 2, legend) : bottom;
    return { height, headline: headlineOf(scene, rows, producer, keys), details };
  },
  lanes: ({ player, focus }) =>
    partitionsOf(player.latest, focus)
      .slice(0, 3)
      .map((partition) => ({
        name: `Partition ${numberOf(partition)}`,
        segments: player.records
          .batches(partition)
          .filter(({ client = "" }) => names(player.latest, "clients").includes(client))
          .map(({ t, first, end, epoch }) => {
            const from = player.records.at({ partition, offset: first, epoch })?.sent ?? t;
            return { from, to: t, text: `${count(end - first)}, waited ${duration(t - from)}`, tone: "tick" };
          }),
      })),
  shows: (mark, focus) => ["loss", "cleanup"].includes(mark.kind) && topicOf(mark.subject) === focus,
};
