// The picture of the first missions: a producer, a topic's partitions and its consumers, without brokers.

import { epochStyle } from "../draw/drawing.js";
import { drawChanges, drawRequests } from "../draw/motion.js";
import { count, listed, number, SECOND, seconds, shorten } from "../format.js";
import { clamp, sum } from "../model/arrays.js";
import { epochAt, numberOf, placeIn } from "../model/state.js";
import { overviewView } from "../views/overview.js";
import { overviewOf } from "../views/overview-model.js";
import { SETTINGS } from "./settings.js";

/** @typedef {import("../views/overview-model.js").Overview} Overview */
/** @typedef {import("../views/overview-model.js").Consumer} Consumer */
/** @typedef {{d: Drawing, scene: Scene, overview: Overview, editor: import("./editor.js").Editor}} Picture */

const STACKED_BELOW = 620;
/** The width and height that the stacked picture needs. */
const STACKED = { width: 380, height: 560 };
/** In a narrower window, mission.css makes the picture as high as it is drawn, so there is no height to fill. */
const hasFixedHeight = () => innerWidth > 780;
const CELL = 44;
const ROW = 32;
const GAP = 46;
/** The most that a consumer needs, with its arrow. */
const CONSUMER_HEIGHT = 146;
const MEMORY_HEIGHT = 32;
const AUTO_COMMIT_INTERVAL = 5 * SECOND;

/** @param {Consumer} consumer */
const isCopier = ({ workload }) => Boolean(workload.to);
/** @param {Consumer} consumer */
const memoryHeight = (consumer) => (isCopier(consumer) ? MEMORY_HEIGHT : 0);

/** Draws a client with one row for each of its settings that is shown. Returns its box. @param {Picture} picture @param {Client} client @param {string} role @param {string[]} verbs @param {Point & {width: number}} place */
function drawCard({ d, overview, editor }, client, role, verbs, { x, y, width }, spare = 0) {
  const shown = verbs.filter((verb) => editor.shows(verb));
  const height = 38 + shown.length * ROW + spare;
  const trouble = overview.troubleOf(client.name);
  d.rect(x, y, width, height, trouble ? "faulted" : "frame", { rx: 8 }, "back");
  d.text(x + 12, y + 22, shorten(client.name, 6), "bold");
  d.text(
    x + 22 + 9 * Math.min(6, client.name.length),
    y + 22,
    trouble || role,
    `small ${trouble ? "bold fault" : "soft"}`,
  );
  for (const [i, verb] of shown.entries()) {
    const indent = SETTINGS[verb].label.length * 6 + 22;
    d.text(x + 12, y + 49 + i * ROW, SETTINGS[verb].label, "small soft");
    editor.drawSetting(d, { x: x + indent, y: y + 32 + i * ROW, width: width - indent - 10, height: 26 }, client, verb);
  }
  return { x, y, width, height };
}

/** @param {Picture} picture @param {Consumer} consumer @param {string} partition */
const committedOf = ({ scene }, { group }, partition) => Number(scene.get(`committed/${partition}/${group}`) ?? 0);

/** Draws one log, and the marks of its consumer. Returns where that consumer reads. @param {Picture} picture @param {Partition} partition @param {Point & {width: number}} place @param {Consumer} [consumer] */
function drawLog(picture, partition, { x, y, width }, consumer = undefined) {
  const { d, scene, editor } = picture;
  const { name, log } = partition;
  const position =
    consumer?.sources.find((source) => source.partition === name)?.position ??
    scene.get(`position/${name}/${consumer?.name}`);
  const committed = consumer && editor.shows("commit") ? committedOf(picture, consumer, name) : undefined;
  const size = width < 400 ? 38 : CELL;
  const axis = d.axis(name, [log.end + 1, position ?? log.end, committed ?? log.end], x, width, size);
  for (const offset of axis.offsets(log.start, log.end)) {
    const key = scene.player.records.at(placeIn(partition, offset))?.key;
    const style = `cell ${epochStyle(epochAt(log, offset))} ${offset < (committed ?? 0) ? "dim" : ""}`;
    d.rect(axis.x(offset) + 2, y, size - 4, 40, style, { rx: 5 });
    d.text(axis.x(offset) + size / 2, y + (key ? 17 : 25), offset, "bold middle");
    if (key) d.text(axis.x(offset) + size / 2, y + 32, shorten(key, 6), "small middle");
  }
  axis.drawFolds(d, y + 24, log.end);
  d.rect(axis.x(log.end) + 2, y, size - 4, 40, "slot", { rx: 5 });
  if (!consumer || position === undefined) return undefined;
  const at = axis.x(position) + size / 2;
  d.pointer(at, y + 44);
  if (committed !== undefined) {
    const flag = axis.x(committed);
    d.path(`M${flag} ${y + 44}V${y - 24}`, "span");
    d.path(`M${flag} ${y - 24}h15l-4 6l4 6h-15Z`, "solid");
    const isLeft = flag + 150 > x + width;
    d.text(flag + (isLeft ? -6 : 20), y - 13, `committed offset ${committed}`, `small bold ${isLeft ? "end" : ""}`);
    if (position > committed) {
      const tone = isCopier(consumer) ? "soft" : "loss"; // a copier's danger is on the other side of the flag
      d.path(`M${flag + 3} ${y + 45}v5H${axis.x(position) - 2}v-5`, `brace ${tone}`);
      d.text(Math.max(at - 10, x + 160), y + 68, "processed, not committed", `small bold ${tone} end halo`);
    }
  } else if (log.end > position) {
    d.path(`M${axis.x(position) + 3} ${y - 5}v-5H${axis.x(log.end) - 2}v5`, "brace");
    d.text(
      (axis.x(position) + axis.x(log.end)) / 2,
      y - 15,
      `${number(log.end - position)} behind`,
      "small bold middle",
    );
  }
  return { x: at, y: y + 57 };
}

/** The offsets that a consumer of one partition processed last, and whether each was a repetition. @param {Player} player @param {string} client @param {string} partition @param {number} most */
function lastProcessed(player, client, partition, most) {
  const reads = player.history(`client/${client}/read`);
  const end = reads.findLastIndex(({ index }) => index <= player.at) + 1;
  /** @type {{offset: number, isRepeated: boolean}[]} */ const processed = [];
  let highest = -1;
  for (let i = Math.max(0, end - 2 * most); i < end; i++) {
    const position = player.change(`position/${partition}/${client}`, reads[i].index)?.value ?? 0;
    for (let offset = position - (reads[i].value - (reads[i - 1]?.value ?? 0)); offset < position; offset++) {
      processed.push({ offset, isRepeated: offset <= highest });
      highest = Math.max(highest, offset);
    }
  }
  return processed.slice(-most);
}

/** The number of records that a consumer's group has processed again. @param {Picture} picture @param {Consumer} consumer */
const repeatedOf = ({ scene, overview }, { group }) =>
  sum(overview.partitions.map(({ name }) => scene.get(`repeated/${name}/${group}`)?.total ?? 0));

/** The application's side effect. @param {Picture} picture @param {Consumer} consumer @param {Box} box */
function drawProcessed(picture, consumer, { x, y, width, height }) {
  const { d, scene, overview } = picture;
  const repeated = repeatedOf(picture, consumer);
  d.rect(x, y, width, height, "hollow outlined", { rx: 8 }, "back");
  d.text(x + 12, y + 22, "Processed so far", "bold");
  d.text(x + width - 12, y + 22, `${number(repeated)} twice`, `small end ${repeated ? "bold loss" : "soft"}`);
  const cells = lastProcessed(scene.player, consumer.name, overview.partitions[0].name, Math.floor((width - 20) / 32));
  for (const [i, { offset, isRepeated }] of cells.entries())
    d.cell(
      { x: x + 10 + i * 32, y: y + 34, width: 32, height: 32 },
      isRepeated ? "danger" : "deleted done",
      String(offset),
    );
}

/** The offsets of a copier's latest input, each with the outcome of its copy. See course/mission_copies.py. @param {Picture} picture @param {Consumer} consumer @returns {[number, string][]} */
const copiesOf = ({ scene }, { name }) => scene.get(`copies/${name}`) ?? [];

/** The copies that exist only in a copier's memory. @param {Picture} picture @param {Consumer} consumer */
function heldCopies(picture, consumer) {
  const committed = committedOf(picture, consumer, picture.overview.partitions[0].name);
  return copiesOf(picture, consumer)
    .filter(([, outcome]) => outcome === "held")
    .map(([offset]) => ({ offset, isAtRisk: offset < committed }));
}

/** @param {Picture} picture @param {Consumer} consumer @param {Point & {width: number}} place */
function drawMemory(picture, consumer, { x, y, width }) {
  const { d } = picture;
  const held = heldCopies(picture, consumer);
  d.text(x, y + 18, "in memory", "small soft");
  if (!held.length) d.text(x + 70, y + 18, "nothing", "small soft");
  const size = Math.min(28, (width - 68) / Math.max(1, held.length));
  for (const [i, { offset, isAtRisk }] of held.entries())
    d.cell({ x: x + 68 + i * size, y, width: size, height: 28 }, isAtRisk ? "danger" : "e0 open", String(offset));
}

/** A copier's output, labeled with the offsets of its input. @param {Picture} picture @param {Consumer} consumer @param {Box} box */
function drawOutput(picture, consumer, { x, y, width, height }) {
  const { d } = picture;
  const settled = copiesOf(picture, consumer).filter(([, outcome]) => outcome !== "held");
  const cells = settled.slice(-Math.floor((width - 20) / 32));
  d.panel(x, y, width, height);
  d.text(x + 12, y + 22, `Topic ${shorten(consumer.workload.to, 20)}`, "bold");
  if (!cells.length) d.text(x + 12, y + 54, "empty", "small soft");
  if (cells.some(([, outcome]) => outcome === "lost"))
    d.text(x + width - 12, y + 22, "red: never written", "small bold loss end");
  for (const [i, [offset, outcome]] of cells.entries())
    d.cell(
      { x: x + 10 + i * 32, y: y + 34, width: 32, height: 32 },
      outcome === "lost" ? "danger struck" : "e0",
      String(offset),
    );
}

/** @param {Picture} picture @param {Consumer} consumer @returns {Headline} */
function copierHeadline(picture, consumer) {
  const { name } = consumer;
  const latest = copiesOf(picture, consumer).filter(([, outcome]) => outcome !== "held");
  const held = heldCopies(picture, consumer);
  const atRisk = held.filter(({ isAtRisk }) => isAtRisk).length;
  const lost = latest.length - 1 - latest.findLastIndex(([, outcome]) => outcome !== "lost");
  if (lost && !atRisk)
    return {
      text: `The output of ${count(lost, "order")} is lost.`,
      detail: `${name} continued from its committed offset, which is beyond ${lost === 1 ? "it" : "them"}.`,
      tone: "loss",
    };
  if (atRisk)
    return {
      text: `${name} has committed ${count(atRisk, "order")} whose output it has not sent.`,
      detail: "That output is only in its memory.",
    };
  if (picture.editor.settingsOf(consumer).commit === "after")
    return { text: `${name} commits an order once its output is stored.`, detail: "It sends at once, and waits." };
  const left = untilCommit(picture, consumer);
  return {
    text: `${name} holds ${held.length ? `the output of ${count(held.length, "order")}` : "no output"} in memory.`,
    detail: left ? `Its next automatic commit is in about ${seconds(left, 1)} s.` : "",
  };
}

/** The time until a consumer's next automatic commit, once it has made one. @param {Picture} picture @param {Consumer} consumer */
function untilCommit({ scene: { player }, overview, editor }, consumer) {
  const keys = [
    `client/${consumer.name}/state`,
    ...overview.partitions.map(({ name }) => `committed/${name}/${consumer.group}`),
  ];
  const since = Math.max(player.zero, ...keys.map((key) => player.change(key)?.t ?? 0));
  const left = since + AUTO_COMMIT_INTERVAL - player.time;
  const isDefault = !("auto.commit.interval.ms" in consumer.config);
  return consumer.up && isDefault && editor.settingsOf(consumer).commit === "auto" && left > 0 ? left : 0;
}

/** Returns its box. @param {Picture} picture @param {Consumer} consumer @param {Point & {width: number}} place */
function drawConsumer(picture, consumer, place) {
  const { d, editor } = picture;
  const { name, up, state, group } = consumer;
  const hasFaults = editor.shows("consumers");
  const buttonsHeight = hasFaults ? 42 : 0;
  const box = drawCard(
    picture,
    consumer,
    `${isCopier(consumer) ? "service" : "consumer"} in group ${shorten(group, 12)}`,
    ["speed", "commit"],
    place,
    buttonsHeight + memoryHeight(consumer),
  );
  const memoryY = box.y + box.height - buttonsHeight - MEMORY_HEIGHT - 4;
  if (isCopier(consumer)) drawMemory(picture, consumer, { x: box.x + 12, y: memoryY, width: box.width - 22 });
  const left = editor.shows("commit") && untilCommit(picture, consumer);
  if (left) {
    const [cx, cy] = [box.x + box.width - 20, box.y + 17];
    const dashes = { pathLength: AUTO_COMMIT_INTERVAL, "stroke-dasharray": `${left} ${AUTO_COMMIT_INTERVAL}` };
    d.add("marks", "circle", { cx, cy, r: 8, class: "timer", transform: `rotate(-90 ${cx} ${cy})`, ...dashes });
    d.text(cx - 15, cy + 5, `${seconds(left, 1)} s`, "small soft end");
  }
  const first = { x: box.x + 10, y: box.y + box.height - 42, width: box.width / 2 - 14, height: 32 };
  if (hasFaults && up) {
    editor.drawAction(d, first, "Crash and restart", ["restart", name], "fault filled");
    editor.drawAction(d, { ...first, x: first.x + first.width + 8 }, "Stop cleanly", ["stop", name], "fault");
  } else if (hasFaults) editor.drawAction(d, first, "Start", [state === "paused" ? "resume" : "start", name]);
  return box;
}

/** @param {Picture} picture @returns {Headline} */
function headlineOf(picture) {
  const { scene, overview, editor } = picture;
  const { partitions, consumers, producers, brokers, troubleOf } = overview;
  const [consumer] = consumers;
  const troubled = [...brokers, ...[...producers, ...consumers].map(({ name }) => name)].find(troubleOf);
  if (troubled) return { text: `${troubled} is ${troubleOf(troubled).replace(/killed|crashed/, "down")}.`, detail: "" };
  if (!consumer) {
    const used = partitions.filter(({ log }) => log.end).map(({ name }) => String(numberOf(name)));
    const keys = producers[0]?.keys;
    return {
      text: used.length
        ? `Orders have gone to partition${used.length > 1 ? "s" : ""} ${listed(used)}.`
        : "There are no orders yet.",
      detail: keys
        ? `${producers[0].name} uses ${count(keys, "key")}. Each order shows its key.`
        : "Without keys, the orders take turns.",
    };
  }
  if (isCopier(consumer)) return copierHeadline(picture, consumer);
  const { name, unread, sources } = consumer;
  if (!editor.shows("commit")) {
    const { speed } = editor.settingsOf(consumer);
    return {
      text: unread > 1 ? `${name} is ${count(unread, "order")} behind.` : `${name} keeps up with the orders.`,
      detail: `The topic gets ${count(sum(producers.map(({ rate }) => rate)), "order")} a second, and ${name} can process ${speed === "full" ? "any number" : speed}.`,
    };
  }
  const repeated = repeatedOf(picture, consumer);
  const repeatedAt = Math.max(
    ...partitions.map((one) => scene.player.change(`repeated/${one.name}/${consumer.group}`)?.t ?? 0),
  );
  if (repeated && scene.player.time - repeatedAt < 2 * AUTO_COMMIT_INTERVAL)
    return {
      text: `${name} has processed ${count(repeated, "order")} twice.`,
      detail: "It continued from its committed offset.",
      tone: "loss",
    };
  const open = sum(
    sources.map(({ partition, position = 0 }) => Math.max(0, position - committedOf(picture, consumer, partition))),
  );
  const left = untilCommit(picture, consumer);
  return {
    text: open
      ? `${name} has processed ${count(open, "order")} that it has not committed.`
      : `${name} has committed every order that it has processed.`,
    detail: left ? `Its next automatic commit is in about ${seconds(left, 1)} s.` : "",
  };
}

/** Returns the panel's box, and the place in each log where its consumer reads. @param {Picture} picture @param {Point & {width: number}} place */
function drawTopic(picture, { x, y, width }) {
  const { d, scene, overview, editor } = picture;
  const { topic, partitions, consumers } = overview;
  const least = consumers.length ? 116 : 76;
  const isStacked = d.width < STACKED_BELOW;
  const effectHeight = isStacked && editor.shows("commit") ? 88 : 0;
  const below = sum(consumers.map((consumer) => CONSUMER_HEIGHT + memoryHeight(consumer) + effectHeight));
  const free = isStacked && !hasFixedHeight() ? 0 : (scene.height - y - 43 - below) / partitions.length;
  const pitch = clamp(free, least, least + 90);
  const box = { x, y, width, height: 34 + partitions.length * pitch };
  d.panel(x, y, width, box.height);
  d.text(x + 14, y + 24, `Topic ${shorten(topic, 20)}`, "bold");
  d.text(x + width - 14, y + 24, count(partitions.length, "partition"), "small soft end");
  const readers = partitions.map((partition, i) => {
    const top = y + (consumers.length ? 66 : 56) + (pitch - least) / 2 + i * pitch;
    if (!consumers.length) d.text(x + 16, top - 6, `Partition ${numberOf(partition.name)}`, "small soft");
    const owner = consumers.find(({ sources }) => sources.some((source) => source.partition === partition.name));
    const consumer = owner ?? consumers[0];
    const at = drawLog(picture, partition, { x: x + 14, y: top, width: width - 28 }, consumer);
    return { partition, consumer, at, entry: { x, y: top + 20 } };
  });
  return { box, readers };
}

/** @param {Drawing} d @param {Point} from @param {Point} to */
function drawArrow(d, from, to) {
  const isDown = Math.abs(to.x - from.x) < 1;
  d.curve(from, isDown ? { ...to, y: to.y - 9 } : { ...to, x: to.x - 9 }, "flow");
  d.path(isDown ? `M${to.x} ${to.y}l-5 -10h10Z` : `M${to.x} ${to.y}l-10 -5v10Z`, "solid");
  return { from, to };
}

/** @type {View} */
export const topicPicture = {
  ...overviewView,
  zoom({ width, height }) {
    const needed = width < STACKED_BELOW && hasFixedHeight() ? STACKED : { width: 700, height: 350 };
    return clamp(Math.min(width / needed.width, height / needed.height), 1, 2);
  },
  lanes: () => [],
  render(d, scene) {
    const overview = overviewOf(scene);
    const editor = /** @type {Picture["editor"]} */ (scene.session.editor);
    const picture = { d, scene, overview, editor };
    const isStacked = d.width < STACKED_BELOW;
    const verbs = ["keys", "rate", "acks"];
    const cardWidth = isStacked ? d.width - 2 : verbs.some((verb) => editor.shows(verb)) ? 200 : 130;
    let y = isStacked ? 1 : scene.height * (overview.consumers.length ? 0.2 : 0.4);
    const cards = overview.producers.map((producer) => {
      const box = drawCard(picture, producer, "producer", verbs, { x: 1, y, width: cardWidth });
      y += box.height + 8;
      return { producer, box };
    });
    const left = isStacked ? 1 : cardWidth + GAP + 14;
    const topic = drawTopic(picture, { x: left, y: isStacked ? y + 22 : 1, width: d.width - left - 1 });
    /** @type {Map<string, import("../draw/motion.js").Arrow & {style: string}>} */ const arrows = new Map();
    for (const { producer, box } of cards)
      for (const { partition, entry } of topic.readers) {
        const arrow = isStacked
          ? drawArrow(d, { x: d.width / 2, y: y - 8 }, { x: d.width / 2, y: topic.box.y })
          : drawArrow(d, { x: box.x + box.width, y: box.y + box.height / 2 }, entry);
        arrows.set(`${producer.name} ${partition.elected}`, { ...arrow, style: epochStyle(partition.epoch) });
      }
    y = Math.max(y, topic.box.y + topic.box.height);
    for (const consumer of overview.consumers) {
      const width = isStacked ? d.width - 2 : 340;
      const box = drawConsumer(picture, consumer, { x: d.width - width - 1, y: y + 34, width });
      y = box.y + box.height;
      for (const { partition, at } of topic.readers.filter((reader) => reader.consumer === consumer)) {
        if (!at || !consumer.up) continue;
        const to = { x: clamp(at.x, box.x + 20, box.x + width - 20), y: box.y };
        d.path(`M${at.x} ${at.y}C${at.x} ${to.y - 14} ${to.x} ${at.y + 14} ${to.x} ${to.y - 9}`, "link flow", "links");
        d.path(`M${to.x} ${to.y}l-5 -10h10Z`, "solid");
        const arrow = { from: at, to, isDown: true, style: epochStyle(partition.epoch) };
        arrows.set(`${consumer.name} ${partition.elected}`, arrow);
        drawChanges(d, scene, arrow, `position/${partition.name}/${consumer.name}`, arrow.style);
      }
      if (!editor.shows("commit") || overview.partitions.length > 1) continue;
      const effect = isStacked
        ? { x: 1, y: y + 10, width }
        : { x: 1, y: box.y + (box.height - 78) / 2, width: box.x - GAP };
      (isCopier(consumer) ? drawOutput : drawProcessed)(picture, consumer, { ...effect, height: 78 });
      if (isStacked) y += 88;
      else d.path(`M${box.x} ${effect.y + 39}h${-GAP + 10}m0 -5l-9 5l9 5Z`, "span solid");
    }
    drawRequests(d, scene, (client, broker) => arrows.get(`${client} ${broker}`));
    return { height: y + 2, headline: headlineOf(picture) };
  },
};
