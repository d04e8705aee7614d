// The Overview: producers, brokers with the replicas of one topic, controllers and consumers in one picture.
// In the playground, the session's editor draws controls where this view otherwise writes settings.
// The Partition view is the same picture as a close-up of one partition.

import { drawLiveControls, drawSampleControls } from "../console/live-controls.js";
import { crossPath, epochStyle, textWidth } from "../draw/drawing.js";
import { drawChanges, drawRequests } from "../draw/motion.js";
import { count, duration, listed, number, seconds, shorten } from "../format.js";
import { clamp } from "../model/arrays.js";
import { producerNoun } from "../model/parties.js";
import { phaseOf } from "../model/restarts.js";
import {
  degradingFault,
  isStaleLeader,
  partitionNames,
  partitionsOf,
  progressName,
  rackOf,
  topicOf,
} from "../model/state.js";
import { problemOf, producerFigures, wrapped } from "./client-notes.js";
import { REBALANCING } from "./group.js";
import { overviewHeadline } from "./overview-headline.js";
import { bottomOf, layoutOf, zoomOf } from "./overview-layout.js";
import { colorOf, drawColumn, fitted, legendOf } from "./overview-logs.js";
import { overviewOf, pictureKeys } from "./overview-model.js";

/** @typedef {import("./overview-model.js").Overview} Overview */
/** @typedef {import("./overview-layout.js").Layout} Layout */
/** @typedef {import("../draw/motion.js").Arrow} Arrow */
/** @typedef {ReturnType<typeof pictureOf>} Picture */

const LANES_MAX = 4;
const SLOW_LINK = "slow link";
const LINE = 14;

/** @param {Drawing} d @param {Scene} scene @param {Overview} overview @param {import("./overview-logs.js").CloseUp} [closeUp] */
export const pictureOf = (d, scene, overview, closeUp) => ({
  d,
  scene,
  overview,
  closeUp,
  layout: layoutOf(overview, scene),
  /** The arrows that records can move along, by client and broker. @type {Map<string, Arrow & {style: string}>} */
  arrows: new Map(),
  /** All links, such as `p1 -> b1`, in the direction of their requests. @type {Map<string, Arrow>} */
  links: new Map(),
  /** Where the links between brokers meet each of them. @type {Map<string, Point>} */
  ports: new Map(),
});

/** @param {string[]} partitions @param {Overview} overview */
export const partitionsText = (partitions, overview) =>
  partitions.length === 1
    ? partitions[0]
    : partitions.length === overview.partitions.length
      ? "all partitions"
      : count(partitions.length, "partition");

/** The properties that open the faults of a node or client. @param {Picture} picture @param {string} name */
const targetOf = ({ scene }, name, kind = "") => ({ id: `target-${kind}${name}`, ...scene.session.target(name) });

/** @param {Picture} picture @param {{name: string, label: string}} client @param {Box} box */
function drawClientBox(picture, { name, label }, { x, y, width, height }, characters = 9) {
  const { d, overview } = picture;
  const trouble = overview.troubleOf(name);
  const style = trouble && !isAboveLine(picture, name) ? "faulted" : "frame";
  d.rect(
    x,
    y,
    width,
    height,
    `target ${style}`,
    { rx: 7, ...targetOf(picture, name, label === name ? `${x}-` : `${x}-${y}-`) },
    "back",
  );
  d.text(x + 11, y + (height < 78 ? 18 : 21), shorten(label, characters), "bold inert");
  d.anchors.set(name, { x: x + width - 34, y });
  return trouble;
}

/** Whether the line of a split is all that affects a node or client. @param {Picture} picture @param {string} name */
const isAboveLine = ({ overview, layout }, name) =>
  layout.splitRow > 0 &&
  !overview.downState(name) &&
  Boolean(overview.split?.sides.find((side) => side.includes(name))?.includes(overview.brokers[0]));

/** @param {Picture} picture @param {string} client @param {string} broker @param {Point} from @param {Point} to */
function drawArrow({ d, overview, layout, arrows, links }, client, broker, from, to) {
  const isUnconnected = overview.producers.some((producer) => producer.name === client && producer.isUnconnected);
  const isBlocked = isUnconnected || overview.isBlocked(client, broker) || Boolean(overview.downState(broker));
  const isSlow = overview.isCloseUp
    ? degradingFault(overview.faults, client, broker)
    : overview.slowFault(client) || overview.slowFault(broker);
  const isToConsumer = from.x >= layout.right;
  links.set(`${client} -> ${broker}`, isToConsumer ? { from: to, to: from } : { from, to });
  const look = isBlocked ? "blocked" : isSlow ? "degraded" : "flow";
  const x = to.x - layout.margin + 6;
  if (layout.margin)
    d.path(`M${from.x} ${from.y}H${x + 8}q-8 0 -8 8V${to.y - 8}q0 8 8 8H${to.x - 8}`, `link ${look}`, "links");
  else d.curve(from, { x: to.x - 8, y: to.y }, look);
  const track = layout.margin ? { from: { x, y: from.y }, to: { x, y: to.y }, isDown: true } : { from, to };
  const led = overview.partitions.find(({ elected }) => elected === broker);
  if (!isBlocked) arrows.set(`${client} ${broker}`, { ...track, style: colorOf(overview.shows, led?.epoch ?? 0) });
  if (isBlocked) d.path(crossPath(to.x - 8, to.y, 4), "cross fault");
  else d.path(`M${to.x - 1} ${to.y}l-9 -5v10Z`, `solid ${isSlow ? "fault" : ""}`);
}

/** The distinct rows of some brokers. @param {Layout} layout @param {{broker: string | null}[]} links */
const rowsOf = ({ rows }, links) => rows.filter((row) => links.some(({ broker }) => broker === row.name));

/** Where an arrow meets a row: level with the client if it can be, and otherwise on the side that faces it. @param {Box} row @param {number} y */
const portY = (row, y) => clamp(y, row.y + 20, row.y + row.height - 20);

/** Writes a client's error, or another problem, in its box from a line on. @param {Drawing} d @param {Box} box @param {number} y @param {string} text */
function drawProblem(d, { x, width }, y, text, tone = "loss") {
  for (const [i, line] of wrapped(text, width / 8).entries()) d.text(x + 11, y + i * LINE, line, `small inert ${tone}`);
}

/** A close-up shows what became of a producer's records. @param {Picture} picture @param {Overview["producers"][number]} producer @param {Box} box */
function drawOutcomes({ d, scene }, producer, box) {
  const { x, y, width } = box;
  const setting = `${producer.atLeast > 1 ? `${producerNoun(producer)}, ` : ""}acks=${producer.acks}`;
  const isBesideName = textWidth(producer.label + setting) < width - 28;
  if (isBesideName) d.text(x + width - 10, y + 21, setting, "small end inert");
  const lines = wrapped(`${isBesideName ? "" : `${setting}, `}${producerFigures(scene, producer)}`, width / 7);
  for (const [i, line] of lines.entries()) d.text(x + 11, y + 39 + i * LINE, line, "small inert");
  const problem = problemOf(producer) || (producer.isUnconnected ? "no connection" : "");
  drawProblem(d, box, y + 39 + lines.length * LINE, problem, producer.up ? "loss" : "fault");
}

/** @param {Picture} picture */
function drawProducers(picture) {
  const { d, overview, layout } = picture;
  d.text(layout.margin, 18, "Producers", "heading");
  if (!layout.producers.length && !layout.isLive) d.text(0, 42, "none", "small soft");
  for (const { producer, box } of layout.producers) {
    const { name, targets, waiting, up } = producer;
    const { x, y, width, height } = box;
    const trouble = drawClientBox(picture, producer, box, overview.editor ? 4 : 19);
    const from = { x: layout.margin ? x : x + width, y: y + height / 2 };
    for (const row of up && (layout.margin || !layout.isStacked) ? rowsOf(layout, targets) : [])
      drawArrow(picture, name, row.name, from, { x: row.x, y: portY(row, from.y) });
    if (overview.isCloseUp) {
      drawOutcomes(picture, producer, box);
      continue;
    }
    const status =
      overview.downState(name) ||
      producer.problem ||
      (waiting ? `${number(waiting)} waiting` : isAboveLine(picture, name) ? "" : trouble);
    if (overview.editor) {
      if (layout.isPlain && height > 70)
        d.text(x + 11, y + height - 11, status, `small bold inert ${trouble ? "fault" : "loss"}`);
      else if (!layout.isStacked)
        d.text(x + width + 4, y + 14, shorten(status, layout.gutter / 5.9), `small halo ${trouble ? "fault" : "loss"}`);
      continue;
    }
    const rate = `${count(Math.round(producer.rate))}/s`;
    if (layout.isLive && drawSampleControls(picture, producer, box)) {
      d.text(
        x + 11,
        y + height - 11,
        status || rate,
        `small inert ${!status ? "" : trouble ? "bold fault" : "bold loss"}`,
      );
      continue;
    }
    const names = targets.map((target) => target.partition);
    d.text(x + 11, y + height * 0.46, `acks=${producer.acks}, ${rate}`, "small inert");
    d.text(
      x + 11,
      y + height * 0.67,
      shorten(`writes to ${names.length ? partitionsText(names, overview) : overview.topic}`, width / 6.8),
      "small soft inert",
    );
    const kind = producer.atLeast > 1 ? producerNoun(producer) : producer.software.split(" ")[0];
    if (!status) d.text(x + 11, y + height * 0.88, shorten(kind, width / 6.8), "small soft inert");
    d.text(x + 11, y + height * 0.88, status, `small bold inert ${trouble ? "fault" : "loss"}`);
  }
}

/** A ring around a silent broker that runs out when it is fenced. @param {Drawing} d @param {Point} at @param {{left: number, timeout: number}} fencing */
function drawCountdown(d, { x, y }, { left, timeout }) {
  const dashes = { pathLength: timeout, "stroke-dasharray": `${left} ${timeout}`, transform: `rotate(-90 ${x} ${y})` };
  d.add("nodes", "circle", { cx: x, cy: y, r: 22, class: "timer fault", ...dashes });
}

/** A close-up names a slow link at its follower, whichever direction is slow. @param {Overview} overview @param {string} name */
function brokerTrouble({ isCloseUp, partitions, faults, troubleOf, downState, isCutOff, slowFault }, name) {
  const isSlowToMany = (slowFault(name)?.sides[1]?.length ?? 0) > 1;
  if (!isCloseUp || downState(name) || isCutOff(name) || isSlowToMany) return troubleOf(name);
  if (faults.some(({ verb, targets }) => verb === "disk-slow" && targets.includes(name))) return "slow disk";
  const { elected } = partitions[0];
  return elected && elected !== name && degradingFault(faults, name, elected)?.verb === "slow" ? SLOW_LINK : "";
}

/** A lesson names the delay, because its variant may make that negligible. @param {Picture} picture @param {string} name */
function slowLinkText({ scene, overview: { faults, partitions } }, name) {
  const fault = degradingFault(faults, name, partitions[0].elected ?? "");
  const latency = fault && scene.player.head.latencies?.[fault.id];
  return typeof latency === "string" ? `link +${latency}` : SLOW_LINK;
}

/** Only in a close-up does a broker have a single role. @param {Overview} overview @param {string} name */
function brokerLook({ isCloseUp, partitions: [partition], downState, isCutOff }, name) {
  if (downState(name)) return "down";
  if (!isCloseUp) return isCutOff(name) ? "" : "leads";
  if (partition.leader === name) return "leads";
  return partition.replicas.some((one) => one.node === name && isStaleLeader(partition, one)) ? "stale" : "";
}

/** Returns the styles of the records that it drew. @param {Picture} picture */
function drawBrokers(picture) {
  const { d, scene, overview, layout } = picture;
  const { topic, partitions } = overview;
  const namesFencing = !overview.isPlain && overview.shows("isr");
  d.text(layout.left, layout.titleY, "Brokers", "heading");
  if (!overview.editor && partitions.length) {
    const { length } = layout.columns;
    const facts = [
      overview.isCloseUp ? shorten(partitions[0].name, 24) : `Topic ${shorten(topic, 24)}`,
      length < partitions.length
        ? `${length} of ${partitions.length} partitions`
        : !overview.isCloseUp && count(partitions[0].nodes.length, "replica"),
      overview.shows("min-isr") && `min.insync.replicas ${partitions[0].minIsr}`,
    ];
    d.text(layout.right, layout.settingsY, facts.filter(Boolean).join(" · "), "small soft end");
  }
  for (const { name, x, y, width, height } of layout.rows) {
    const trouble = brokerTrouble(overview, name) || (overview.editor?.isStopping(name) ? "stopping" : "");
    const { onclick } = scene.session.target(name);
    const style = isAboveLine(picture, name)
      ? "hollow outlined thin"
      : trouble && trouble !== SLOW_LINK
        ? "faulted"
        : "wash";
    d.rect(x, y, width, height, `${style} ${onclick ? "target" : ""}`, { rx: 7, onclick }, "back");
    const isFenced = scene.get(`node/${name}/fenced`);
    const fencing = overview.fencingOf(name);
    const troubleText = trouble === SLOW_LINK ? slowLinkText(picture, name) : trouble;
    const state = troubleText || phaseOf(scene.get, name) || (isFenced && namesFencing ? "fenced" : "");
    const countdown = fencing && `${namesFencing ? "fenced" : "out"} in ≤${Math.ceil(Number(seconds(fencing.left)))} s`;
    const rack = overview.isCloseUp && overview.shows("racks") ? rackOf(scene.player, name) : "";
    const captions = [state || (rack && `rack ${shorten(rack, 6)}`), countdown || ""]
      .filter(Boolean)
      .slice(height < 84 ? -1 : 0);
    const at = { x: x + layout.indent + 36, y: y + height / 2 - 7 * captions.length };
    d.node(at, 18, name, brokerLook(overview, name), targetOf(picture, name));
    picture.ports.set(name, { x: at.x - 18, y: at.y });
    if (partitions[0]?.elected === name) d.anchors.set("leader", { x: at.x, y: at.y - 18 });
    if (fencing) drawCountdown(d, at, fencing);
    for (const [i, caption] of captions.entries()) {
      const style = `${caption.length > 8 ? "small" : "small bold"} middle ${trouble ? "fault" : "soft"}`;
      d.text(at.x, at.y + 36 + 13 * i, caption, style);
    }
  }
  return layout.columns.flatMap((column) => drawColumn(picture, column));
}

/** @param {Picture} picture */
function drawControllers(picture) {
  const { d, scene, overview, layout } = picture;
  const { panel, controllers } = layout.side;
  const { active, brokers, isCutOff, downState } = overview;
  if (!controllers.length || !layout.showsControllers || !overview.shows("controllers")) return;
  const silent = brokers.filter((name) => isCutOff(name) || downState(name));
  const status = !active
    ? ["none is active"]
    : silent.length
      ? [`no heartbeat from ${listed(silent, 4, "or")}`, `no heartbeat from ${silent.length} brokers`]
      : ["they elect partition leaders"];
  d.text(panel.x, panel.y - 36, "Controllers", "heading");
  d.text(panel.x, panel.y - 12, fitted(panel.width + 10, ...status), `small ${active ? "soft" : "loss"}`);
  d.panel(panel.x, panel.y, panel.width, panel.height);
  for (const { name, x, y } of controllers) {
    const trouble = overview.troubleOf(name);
    const idle = overview.voting.includes(name) ? "standby" : "observer";
    const role = name === active ? "active" : scene.get(`controller/${name}/role`) === "candidate" ? "candidate" : idle;
    d.node(
      { x, y },
      18,
      name,
      downState(name) ? "down" : name === active ? "leads" : "",
      targetOf(picture, name, "controller-"),
    );
    const style = trouble ? "bold fault" : name === active ? "bold" : "soft";
    d.text(x, y + 35, trouble.replace("powered ", "") || role, `small middle ${style}`);
  }
}

/** @param {Picture} picture */
function drawConsumers(picture) {
  const { d, overview, layout } = picture;
  for (const { name: group, box: panel, members } of layout.side.groups) {
    d.text(
      panel.x,
      panel.y - 9,
      group ? `Group ${shorten(group, 15)}` : layout.isLive ? "Without a group" : "Consumers",
      "heading",
    );
    d.panel(panel.x, panel.y, panel.width, panel.height);
    for (const { consumer, box } of members) {
      const { name, sources, external, lag } = consumer;
      const up = consumer.up && !consumer.problem;
      const { x, y, width, height } = box;
      const names = sources.map((source) => source.partition);
      const reads = names.length ? partitionsText(names, overview) : "no partition";
      const trouble = drawClientBox(picture, consumer, box, (width - 20) / 8.5);
      const room = width - 30 - textWidth(consumer.label);
      d.text(
        x + width - 9,
        y + 18,
        fitted(room, names.length ? `reads ${reads}` : reads, reads, ""),
        "small soft end inert",
      );
      const isRebalancing = up && group && REBALANCING.includes(picture.scene.get(`group/${group}/state`));
      const isCommitted = sources.some(({ position, committed }) => position === undefined && committed !== undefined);
      const positions = sources.flatMap((source) => (isCommitted ? source.committed : source.position) ?? []);
      const status = positions.length
        ? `${isCommitted ? "committed" : external ? "fetches" : progressName([consumer])} ${positions.join(", ")}`
        : names.length
          ? consumer.owned
            ? ""
            : "waits for records"
          : isRebalancing
            ? "joins the group"
            : "";
      if (isCommitted) d.path(`M${x + 12} ${y + 42}v-12l11 4l-9.5 4v4Z`, "solid");
      else if (positions.length) d.path(`M${x + 17} ${y + 31}l6 10h-12Z`, "solid");
      const remark = trouble || consumer.problem || (lag === null ? "" : `lag ${number(lag)}`);
      const free = width - 38 - (remark ? textWidth(remark, 13) + 2 : 0);
      d.text(
        x + (positions.length ? 29 : 11),
        y + 41,
        shorten(fitted(free, status, positions.join(", ") || status), free / 6.2),
        "small inert",
      );
      d.text(
        x + width - 9,
        y + 41,
        remark,
        `small end inert ${trouble ? "bold fault" : consumer.problem ? "bold loss" : consumer.unread > 2 ? "bold" : "soft"}`,
      );
      if (overview.isCloseUp && up) drawProblem(d, box, y + 57, consumer.currentError);
      const middle = y + height / 2;
      for (const row of up && !layout.isStacked ? rowsOf(layout, sources) : [])
        drawArrow(picture, name, row.name, { x: row.x + row.width, y: portY(row, middle) }, { x, y: middle });
      for (const { partition, broker } of sources) {
        const arrow = picture.arrows.get(`${name} ${broker}`);
        if (arrow) drawChanges(d, picture.scene, arrow, `position/${partition}/${name}`, arrow.style);
      }
    }
  }
}

/** @param {Picture} picture */
function drawSplit({ d, overview, layout }) {
  if (!layout.splitRow) return;
  const top = layout.rows[0].y - 7;
  const [x, y] = [layout.right + (layout.isPlain ? 8 : layout.gutter * 0.4), layout.lineY(layout.splitRow)];
  const line = `M-10 ${y}H${x - 20}q20 0 20 -20V${top}`;
  d.layers.back.unshift({ tag: "path", props: { d: `${line}H-10Z`, class: "split-side" }, children: [] });
  d.path(line, "split-line");
  const crossing = layout.side.panel.y + 30;
  if (!layout.isPlain && overview.shows("controllers") && crossing < y - 20 && crossing > top) {
    d.path(`M${layout.right} ${crossing}H${layout.side.panel.x}`, "link blocked", "links");
    d.path(crossPath(x, crossing, 5), "cross fault");
  }
  if (!overview.editor)
    d.text((layout.left + layout.right) / 2, y + 4, "Network split", "small bold fault middle halo");
}

/** The legend for the records in the picture. Returns the y below it. @param {Picture} picture @param {string[]} styles @param {number} free */
function drawLegend({ d, scene, overview, layout }, styles, free) {
  const lines = Object.entries(legendOf(overview.partitions, styles, overview.shows));
  const producersBottom = bottomOf(
    layout.producers.map(({ box }) => box),
    42,
  );
  const isLeft = overview.isCloseUp && producersBottom < free;
  const x = isLeft ? 0 : layout.side.panel.x;
  const top = Math.max(
    (isLeft ? producersBottom : free) + 10,
    layout.isStacked
      ? 0
      : Math.min(layout.rowsBottom + (overview.isCloseUp ? 6 : 30), scene.height) - lines.length * 22,
  );
  for (const [row, [text, style]] of lines.entries()) {
    d.sample({ x: x + 1, y: top + row * 22, width: 11, height: 14 }, style);
    d.text(x + 19, top + row * 22 + 11, text, "small soft");
  }
  return top + lines.length * 22 - 6;
}

/** A mission's legend. Returns the y below it. @param {Picture} picture @param {string[]} styles @param {number} top */
function drawPlainLegend({ d }, styles, top) {
  const drawn = new Set(styles.flatMap((style) => style.split(" ")));
  const later = [1, 2, 3, 4, 5].map(epochStyle).find((style) => drawn.has(style));
  return d.legend(top + 10, {
    "an order": "e0",
    ...(later && { "written by a later leader": later }),
    "not copied yet": "e0 open",
    ...(drawn.has("danger") && {
      [drawn.has("at-risk") ? "acknowledged, at risk" : "acknowledged, but lost"]: "danger",
    }),
  });
}

/** Returns its height. @param {Picture} picture */
export function drawPicture(picture) {
  const { d, scene, overview, layout } = picture;
  const { editor, partitions, shows } = overview;
  if (!layout.isCompact) drawProducers(picture);
  const styles = drawBrokers(picture);
  if (layout.isCompact) return d.legend(layout.rowsBottom + 6, legendOf(partitions, styles, shows));
  drawControllers(picture);
  drawConsumers(picture);
  drawSplit(picture);
  drawRequests(d, scene, (client, broker) => picture.arrows.get(`${client} ${broker}`));
  const edited = editor?.draw(picture) ?? (layout.isLive ? drawLiveControls(picture) : 0);
  const sideBottom = layout.showsControllers || overview.consumers.length ? layout.side.bottom : 0;
  const legend = overview.isPlain
    ? drawPlainLegend(picture, styles, Math.max(edited, sideBottom))
    : drawLegend(picture, styles, sideBottom + (editor?.canAdd("consumers") || editor?.canAdd("auditors") ? 34 : 0));
  return Math.max(bottomOf(layout.producers.map(({ box }) => box)), layout.rowsBottom, sideBottom, legend, edited) + 2;
}

/** @param {Scene} scene @param {string} name @returns {Lane} */
function partitionLane({ player }, name) {
  const key = `partition/${name}/band`;
  const segments = player.segments([key], (get) => {
    const [text, tone] = get(key) ?? [];
    return text ? { text, tone } : null;
  });
  return {
    name,
    segments: segments.map((segment) =>
      segment.text === "no leader"
        ? { ...segment, text: `no leader for ${duration(segment.to - segment.from)}`, short: segment.text }
        : segment,
    ),
  };
}

/** @type {View} */
export const overviewView = {
  name: "overview",
  title: "Overview",
  subject: "topic",
  subjects: (player, internal) => [...new Set(partitionNames(player.latest, internal).map(topicOf))],
  empty: { text: "There is no topic yet.", detail: "The overview shows the producers, replicas and consumers of one." },
  render(d, scene) {
    const overview = overviewOf(scene);
    return { height: drawPicture(pictureOf(d, scene, overview)), headline: overviewHeadline(overview, scene) };
  },
  zoom: zoomOf,
  pictureKeys,
  lanes: (scene) =>
    partitionsOf(scene.player.latest, scene.focus)
      .slice(0, scene.session.editor?.mission ? 0 : LANES_MAX)
      .map((name) => partitionLane(scene, name)),
  shows: (mark, focus) => topicOf(mark.subject) === focus && ["election", "cut", "loss"].includes(mark.kind),
};
