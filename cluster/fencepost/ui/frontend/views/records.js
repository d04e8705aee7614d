// Records view: what is in a topic, and who has read what? A picture for beginners, without brokers or batches.

import { shownContent } from "../console/contents.js";
import { h, partyName } from "../draw/dom.js";
import { cleanupLegend, epochStyle, textWidth } from "../draw/drawing.js";
import { capitalize, count, listed, number, shorten } from "../format.js";
import { sum } from "../model/arrays.js";
import {
  consumersOf,
  hasSeveralConsumers,
  hasSeveralProducers,
  positionsIn,
  producerNoun,
  producersOf,
  sinceText,
} from "../model/parties.js";
import { storedValue } from "../model/records.js";
import {
  absenceAt,
  compactedCount,
  contentText,
  finalEnd,
  numberOf,
  partitionOf,
  partitionsOf,
  placeIn,
  topicOf,
  unknownLogHeadline,
} from "../model/state.js";
import { topicView } from "./topic.js";

/** @typedef {{client: import("../model/parties.js").TopicConsumer, style: string, pointers: Map<string, number>}} Reader */
/** @typedef {import("../model/parties.js").TopicProducer} TopicProducer */
/** @typedef {{left: number, right: number, cell: number, height: number}} RowLayout */

const PARTITIONS_MAX = 6;
const CARDS_MAX = 4;
const CARD_WIDTH = 136;
const GAP = 48;
const PILL_HEIGHT = 28;
const SEGMENTS_HEIGHT = 24;
const STORED_HEIGHT = 30;

/** @param {Scene} scene @param {Partition[]} partitions @returns {Reader[]} */
function readersOf({ player, focus }, partitions) {
  const positions = partitions.map(({ name }) => positionsIn(player, name));
  return consumersOf(player, focus).map((client, i) => {
    const pointers = new Map();
    for (const [p, { name }] of partitions.entries())
      if (positions[p].has(client.label)) pointers.set(name, positions[p].get(client.label));
    return { client, pointers, style: !client.up ? "down" : i % 2 ? "" : "leads" };
  });
}

/** @param {string} name */
const pillWidth = (name) => textWidth(shorten(name, 11), 16) + 24;

/** A consumer's name, by the middle of its top edge. @param {Drawing} d @param {Point} at @param {Reader} reader */
function drawPill(d, { x, y }, { client, style }) {
  const width = pillWidth(client.label);
  d.rect(x - width / 2, y, width, PILL_HEIGHT, `node ${style}`, { rx: PILL_HEIGHT / 2 }, "nodes");
  d.text(x, y + 19, shorten(client.label, 11), `name ${style}`);
}

/** Pointers that would overlap are put side by side. @param {Drawing} d @param {string} partition @param {Reader[]} readers @param {OffsetAxis} axis @param {number} y @param {RowLayout} layout */
function drawPointers(d, partition, readers, axis, y, { left, right }) {
  const pointers = readers
    .filter((reader) => reader.pointers.has(partition))
    .map((reader) => ({
      reader,
      x: axis.x(reader.pointers.get(partition) ?? 0),
      width: pillWidth(reader.client.label),
    }))
    .sort((a, b) => a.x - b.x);
  let free = left - 20;
  for (const [i, { reader, x, width }] of pointers.entries()) {
    const needed = sum(pointers.slice(i).map((one) => one.width + 6));
    const sharing = sum(pointers.slice(i).map((one) => (one.x === x ? one.width + 6 : 0))) - 6;
    const middle = Math.max(free, Math.min(x - sharing / 2, right + 20 - needed)) + width / 2;
    free = middle + width / 2 + 6;
    d.path(`M${x} ${y + 2}l9 15h-18Z`, reader.style === "leads" ? "solid" : "hollow");
    d.path(`M${x} ${y + 17}L${middle} ${y + 26}`, "span");
    drawPill(d, { x: middle, y: y + 26 }, reader);
    const name = reader.client.name;
    if (!d.anchors.has(name)) d.anchors.set(name, { x: middle, y: y + 26 + PILL_HEIGHT, side: "below" });
  }
}

/** Whether a record follows the one that the result names as out of order, but was sent before it. @param {Player} player @param {Place} place */
function wasOvertaken({ summary, records }, place) {
  const harm = summary?.harm;
  if (harm?.kind !== "order" || harm.partition !== place.partition || place.offset <= harm.offset) return false;
  // A built-in producer numbers its records.
  const [own, other] = [records.at(place)?.name ?? "", harm.value].map((name) => /^(.+)-(\d+)$/.exec(name));
  if (!own || !other || own[1] !== other[1]) return false;
  return Number(own[2]) < Number(other[2]) && !records.earlierCopies(place).length;
}

/** @param {Drawing} d @param {Scene} scene @param {Partition} partition @param {number} offset @param {Box} box */
function drawRecord(d, scene, partition, offset, box) {
  const { player } = scene;
  const absence = absenceAt(partition.log, offset);
  const place = placeIn(partition, offset);
  const { key, value: decoded } = shownContent(scene, place);
  const stored = storedValue(player.records.at(place));
  const isProbe = player.records.batchAt(place)?.is_probe;
  const value = isProbe ? "probe" : (stored?.text ?? decoded);
  const isMisplaced = wasOvertaken(player, place);
  const style =
    absence ||
    (isMisplaced && "danger") ||
    `${epochStyle(place.epoch)} ${offset >= partition.hw ? "open" : isProbe ? "dim" : ""}`;
  const middle = box.x + box.width / 2;
  const isSmall = box.width < 60;
  const size = stored ? [`${stored.size} ${isSmall ? "B" : "bytes"}`] : [];
  const lines = [...(key ? [key] : []), value, ...size].map((text) =>
    shorten(text, (box.width - 4) / (isSmall ? 6.2 : 7.4)),
  );
  const isTall = box.height >= 48 + 16 * lines.length;
  const top = box.y + (box.height - (isTall ? 28 : 16) - lines.length * 16) / 2 + (isTall ? 20 : 12);
  const tone = absence && absence !== "uncertain" ? "soft" : "";
  const title = h("title", {}, `Offset ${offset}: ${key ? `${key} = ` : ""}${value}${absence && ` (${absence})`}`);
  d.add("cells", "rect", { ...box, x: box.x + 2, width: box.width - 4, rx: 3, class: `cell ${style}` }, title);
  d.text(middle, top, offset, `name ${tone} ${isTall && textWidth(String(offset), 21) < box.width - 4 ? "big" : ""}`);
  for (const [i, text] of lines.entries()) {
    const weight = key && !i ? "bold" : "";
    d.text(
      middle,
      top + (isTall ? 22 : 16) + i * 16,
      text,
      `middle inert ${weight} ${isSmall ? "small" : ""} ${tone && "soft struck"}`,
    );
  }
  if (isMisplaced) d.text(middle, box.y + box.height + 14, "out of order", "small bold loss middle");
  d.anchors.set(`${partition.name}@${offset}`, { x: middle, y: box.y + (box.height >= 100 ? 26 : 6) });
}

/** The slot for the next record is part of the active segment. @param {Drawing} d @param {Replica} log @param {OffsetAxis} axis @param {number} y */
function drawSegments(d, { segments, start, end, compacted }, axis, y) {
  const cleaned = compacted?.end ?? 0; // compaction may merge the segments below
  const bases = [...new Set([...(cleaned ? [start, cleaned] : []), ...segments.filter((base) => base >= cleaned)])];
  for (const [i, base] of bases.entries()) {
    const [left, right] = [axis.x(base), axis.x(bases[i + 1] ?? end + 1)];
    const isActive = i === bases.length - 1;
    const names = isActive ? ["active segment", "active"] : [base < cleaned ? "compacted" : "segment"];
    if (right > left && (isActive || bases[i + 1] > start))
      d.brace(left + 2, right - 2, y, names.find((text) => textWidth(text, 13) < right - left) ?? "");
  }
}

/** The stored bytes of the record that the guide points at, or else of the newest. @param {Scene} scene @param {Partition[]} partitions */
function storedBytes({ player, marker }, partitions) {
  const [name, pointed] = marker?.anchor.split("@") ?? [];
  const partition = partitions.find((one) => one.name === name) ?? partitions[0];
  if (!partition) return undefined;
  const offset = partition.name === name && pointed ? Number(pointed) : partition.log.end - 1;
  const stored = storedValue(player.records.at(placeIn(partition, offset)));
  return stored && { ...stored, offset, partition };
}

/** Returns the x at which the next record goes. @param {Drawing} d @param {Scene} scene @param {Partition} partition @param {Reader[]} readers @param {number} y @param {RowLayout} layout */
function drawPartition(d, scene, partition, readers, y, layout) {
  const { left, right } = layout;
  const { name, log, leader } = partition;
  const hasSegments = log.segments.length > 0 && layout.height >= 52 + SEGMENTS_HEIGHT;
  const height = layout.height - (hasSegments ? SEGMENTS_HEIGHT : 0);
  const positions = readers.flatMap((reader) => reader.pointers.get(name) ?? []);
  const points = [log.end + 1, ...positions.map((offset) => Math.min(offset, log.end)), log.start || log.end];
  const axis = d.axis(name, points, left, right - left, layout.cell);
  const cell = axis.size;
  const next = axis.x(log.end) + cell / 2;
  const title = `Partition ${numberOf(name)}${leader ? "" : ": offline"}`;
  const titleX = next < left + textWidth(title, 18) + 10 ? next + 14 : left; // beside the producer's arrow
  d.text(titleX, y - 9, title, `big bold ${leader ? "" : "loss"}`);
  d.anchorAtText(name, "right");
  for (const offset of axis.offsets(0, log.end))
    drawRecord(d, scene, partition, offset, { x: axis.x(offset), y, width: cell, height });
  axis.drawFolds(d, y + height / 2, log.end);
  d.rect(next - cell / 2 + 2, y, cell - 4, height, "slot", { rx: 3 });
  for (const [i, text] of (cell < 52 ? ["", "next"] : ["new", "records", "go here"]).entries())
    d.text(next, y + height / 2 - 10 + i * 14, text, "small soft middle");
  if (hasSegments) drawSegments(d, log, axis, y + height + 2);
  drawPointers(d, name, readers, axis, y + layout.height, layout);
  return next;
}

/** The middles of a column of cards, and their height. @param {number} cards @param {number} height */
function cardColumn(cards, height) {
  const pitch = Math.min(150, height / Math.max(1, cards));
  return { size: pitch - 14, middle: (/** @type {number} */ i) => height / 2 + (i - (cards - 1) / 2) * pitch };
}

/** @param {Drawing} d @param {Scene} scene @param {Client} client @param {Point} at The middle of the left edge. @param {number} size @param {string} role @param {string} figure */
function drawCard(d, { session }, client, { x, y }, size, role, figure) {
  const props = { rx: 8, ...session.target(client.name) };
  const spread = Math.min(38, size / 2 - 14);
  d.rect(x + 1, y - size / 2, CARD_WIDTH - 2, size, `node ${client.up ? "" : "down"}`, props, "cells");
  d.text(x + CARD_WIDTH / 2, y - spread + 4, role, "middle inert");
  d.text(
    x + CARD_WIDTH / 2,
    y + spread + 4,
    figure,
    `middle inert ${textWidth(figure) > CARD_WIDTH - 16 ? "small" : ""} ${client.up ? "soft" : "fault"}`,
  );
  if (!d.anchors.has(client.name)) d.anchors.set(client.name, { x: x + CARD_WIDTH / 2, y: y - size / 2 });
}

/** @param {Player} player @param {string} verb @param {number} records */
const total = (player, verb, records) =>
  player.isLive ? number(records) + sinceText(player) : `has ${verb} ${number(records)}`;

/** @param {Player} player @param {TopicProducer} producer */
function written(player, { name, up, state, acks, sent, acked, appended }) {
  if (!up) return state;
  const records = hasSeveralProducers(player, name) ? appended : acks === "0" ? sent : acked;
  return records === null ? "" : total(player, "written", records);
}

/** @param {Player} player @param {Client} client */
function read(player, { name, up, state, read, brokers, external }) {
  if (!up) return state;
  if (external && hasSeveralConsumers(player.get, name)) return "";
  return read || brokers.length ? total(player, external ? "fetched" : "read", read) : "not connected";
}

/** @param {Drawing} d @param {Scene} scene @param {TopicProducer[]} producers @param {Point[]} slots @param {number} height */
function drawProducers(d, scene, producers, slots, height) {
  const { size, middle } = cardColumn(producers.length, height);
  const trunk = CARD_WIDTH + GAP / 2;
  for (const [i, client] of producers.entries()) {
    drawCard(
      d,
      scene,
      client,
      { x: 0, y: middle(i) },
      size,
      capitalize(producerNoun(client)),
      written(scene.player, client),
    );
    d.text(CARD_WIDTH / 2, middle(i) + 6, shorten(client.label, 11), "name big");
    for (const { x, y } of slots)
      d.path(`M${CARD_WIDTH} ${middle(i)}H${trunk}V${y - 32}H${x}v20`, "link flow", "links");
  }
  for (const slot of producers.length ? slots : []) d.arrowhead({ x: slot.x, y: slot.y - 2 }, true);
}

/** @param {Drawing} d @param {Scene} scene @param {Reader[]} readers @param {number} height */
function drawConsumers(d, scene, readers, height) {
  const { size, middle } = cardColumn(readers.length, height);
  const x = d.width - CARD_WIDTH;
  for (const [i, reader] of readers.entries()) {
    const { client } = reader;
    const y = middle(i);
    const isShared = client.group && readers.some((one) => one !== reader && one.client.group === client.group);
    const role = isShared || client.owned ? `In group ${shorten(client.group, 8)}` : "Consumer";
    drawCard(d, scene, client, { x, y }, size, role, read(scene.player, client));
    drawPill(d, { x: x + CARD_WIDTH / 2, y: y - PILL_HEIGHT / 2 }, reader);
    d.path(
      `M${x - GAP} ${height / 2}h${GAP / 2 - 4}V${y}H${x - 12}`,
      `link ${client.up ? "flow" : "blocked"}`,
      "links",
    );
    d.arrowhead({ x, y });
  }
}

/** @param {Scene} scene @param {Partition[]} partitions @param {Reader[]} readers @returns {Headline} */
function headlineOf({ get, focus: topic }, partitions, readers) {
  const logs = partitions.map((partition) => partition.log);
  const unknown = unknownLogHeadline(partitions);
  if (unknown) return unknown;
  const appended = sum(logs.map((log) => log.end));
  const deleted = sum(logs.map((log) => log.start));
  const compacted = sum(logs.map(compactedCount));
  const hasPointers = readers.some((reader) => reader.pointers.size);
  const detail = [
    deleted && `The oldest ${deleted === 1 ? "record was" : `${count(deleted)} were`} deleted.`,
    compacted && `Compaction removed ${count(compacted)}.`,
    (deleted || compacted) && "The others keep their numbers.",
    !deleted && !compacted && "New records are added at the end.",
    hasPointers && "Each pointer shows how far a consumer has read.",
  ]
    .filter(Boolean)
    .join(" ");
  if (!appended) return { text: `The topic ${topic} is empty.`, detail };
  const isExact = logs.every((log) => (log.compacted?.from ?? 0) <= log.start);
  const held = contentText(get, partitions, appended - deleted - compacted, isExact);
  const where = partitions.length > 1 ? ` in ${partitions.length} partitions` : "";
  return { text: `The topic ${topic} holds ${held}${where}.`, detail };
}

/** @type {View} */
export const recordsView = {
  name: "records",
  title: "Records",
  subject: "topic",
  subjects: topicView.subjects,
  empty: topicView.empty,
  render(d, scene) {
    const { player, get, focus, narrow, session } = scene;
    const all = partitionsOf(get, focus).map((name) => partitionOf(get, name));
    const partitions = all.slice(0, PARTITIONS_MAX);
    const producers = producersOf(player, focus).filter(
      (client) => client.workload.produce || client.workload.to || client.acked || client.written?.length,
    );
    const readers = readersOf(scene, partitions);
    const from = narrow || !producers.length ? 0 : CARD_WIDTH + GAP;
    const to = narrow || !readers.length ? d.width : d.width - CARD_WIDTH - GAP;
    const legend = cleanupLegend(partitions.map((partition) => partition.log));
    const top = narrow ? 4 : 36;
    const above = narrow && session.other ? 30 : 46; // with room for the lesson's marker
    const below = readers.length ? 60 : 12;
    const stored = narrow ? undefined : storedBytes(scene, partitions);
    const available = scene.height - top - (narrow ? 30 : 40) - (stored ? STORED_HEIGHT : 0);
    const pitch = Math.max(above + 52 + below, available / Math.max(1, partitions.length));
    const longest = Math.max(1, ...partitions.map(({ name }) => finalEnd(player, name)));
    const fitting = Math.floor((to - from - 40) / (longest + 1));
    const layout = {
      left: from + 20,
      right: to - 20,
      cell: fitting >= 30 ? Math.min(fitting, 110) : narrow ? 44 : 64,
      height: Math.min(pitch - above - below, 160),
    };
    const height = top + Math.max(1, partitions.length) * pitch + 4;
    d.rect(from, 0, to - from, height, "wash", { rx: 10 }, "back");
    if (!narrow) {
      d.text(layout.left, 28, `Topic ${shorten(focus, 40)}`, "big");
      d.anchorAtText(focus, "right");
    }
    const slots = partitions.map((partition, i) => {
      const y = top + i * pitch + above + (pitch - above - below - layout.height) / 2;
      return { x: drawPartition(d, scene, partition, readers.slice(0, CARDS_MAX), y, layout), y };
    });
    if (!narrow) {
      drawProducers(d, scene, producers.slice(0, CARDS_MAX), slots, height);
      drawConsumers(d, scene, readers.slice(0, CARDS_MAX), height);
    }
    const undrawn = [
      ...producers.slice(narrow ? 0 : CARDS_MAX).map((client) => ({ client, text: written(player, client) })),
      ...readers.slice(narrow ? 0 : CARDS_MAX).map(({ client }) => ({ client, text: read(player, client) })),
    ];
    const hidden = all.slice(PARTITIONS_MAX).map((partition) => partition.name);
    return {
      height: Object.keys(legend).length ? d.legend(height + 8, legend) : height,
      headline: headlineOf(scene, all, readers),
      details: [
        stored &&
          h(
            "p",
            { id: "stored" },
            `Record ${stored.offset}${all.length > 1 ? ` of partition ${numberOf(stored.partition.name)}` : ""} is stored as `,
            h("code.bold", {}, shorten(stored.text, 100)),
            stored.isBinary && h("span.soft", {}, " (a dot is a byte that is not text)"),
          ),
        h(
          "p.row",
          {},
          undrawn.map(({ client, text }) => h("span", {}, partyName(session, client), ` ${text}`)),
        ),
        hidden.length > 0 && h("p.soft", {}, `Not shown: ${listed(hidden)}. The Topic view has all partitions.`),
      ],
    };
  },
  lanes: () => [],
  shows: (mark, focus) => mark.kind === "cleanup" && topicOf(mark.subject) === focus,
};
