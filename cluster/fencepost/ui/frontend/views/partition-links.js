// What the Partition view adds to the Overview's arrows: the followers' links, and the messages that are really in
// flight. Each of them opens the faults of its link.

import { crossPath } from "../draw/drawing.js";
import { SHAPES, travelTime } from "../draw/motion.js";
import { SECOND } from "../format.js";
import { degradingFault } from "../model/state.js";
import { colorOf } from "./overview-logs.js";

/** @typedef {import("./overview.js").Picture} Picture */

/** @type {Record<string, {label: string, api: string, shape: string}>} */
const MESSAGES = {
  record: { label: "Produce", api: "Produce", shape: SHAPES.record },
  ack: { label: "ack", api: "Produce", shape: SHAPES.ack },
  fetch: { label: "Fetch", api: "Fetch", shape: "M-5 -6L7 0L-5 6Z" },
  records: { label: "records", api: "Fetch", shape: SHAPES.record },
  read: { label: "records", api: "Fetch", shape: SHAPES.record },
};
const MESSAGES_MAX = 60;

/** Whether a message of a millisecond can be seen. @param {Scene} scene */
export const isSlowMotion = ({ rate }) => rate < 0.02;

/** The curve of `Drawing.curve`. Between brokers, it bends to the left, further if they are further apart. @param {Point} a @param {Point} b */
function linkBetween(a, b) {
  const bend = a.x === b.x ? a.x - Math.min(56, 24 + Math.abs(b.y - a.y) / 8) : (a.x + b.x) / 2;
  return {
    path: `M${a.x} ${a.y}C${bend} ${a.y} ${bend} ${b.y} ${b.x} ${b.y}`,
    /** @param {number} t */
    at: (t) => ({
      x: (1 - t) ** 3 * a.x + 3 * (1 - t) * t * bend + t ** 3 * b.x,
      y: a.y + (b.y - a.y) * t * t * (3 - 2 * t),
    }),
  };
}

/** Joins each follower to the broker that it fetches from. @param {Picture} picture @param {Partition} partition */
function drawFollowerLinks({ d, overview, ports, links }, { replicas, elected }) {
  for (const { node, up, role, believedLeader, storage } of replicas) {
    const leader = up && role === "follower" && believedLeader ? believedLeader : elected;
    const [from, to] = [ports.get(node), ports.get(leader)];
    if (!from || !to || leader === node) continue;
    const { path, at } = linkBetween(from, to);
    const isBlocked = !up || storage.isOffline || overview.downState(leader) || overview.isBlocked(node, leader);
    const isDegraded = degradingFault(overview.faults, node, leader);
    d.path(path, `link ${isBlocked ? "blocked" : isDegraded ? "degraded" : "strong"}`, "links");
    if (isBlocked) d.path(crossPath(at(0.35).x, at(0.35).y, 4), "cross fault");
    links.set(`${node} -> ${leader}`, { from, to });
  }
}

/** The curve from a message's sender to its recipient, if both are drawn. @param {Picture} picture @param {Message} message */
function routeOf({ links, ports }, { from, to }) {
  const [request, response] = [links.get(`${from} -> ${to}`), links.get(`${to} -> ${from}`)];
  const a = request?.from ?? response?.to ?? ports.get(from);
  const b = request?.to ?? response?.from ?? ports.get(to);
  return a && b && linkBetween(a, b);
}

/**
 * A traced response has no content, and may be empty or an error. Only its effect shows that it brought records or an
 * acknowledgement.
 * @param {Player} player @param {string} partition @param {Message} message
 */
function isPlainResponse(player, partition, { kind, to, arrived }) {
  if (kind !== "records" && kind !== "ack") return false;
  const effects =
    kind === "ack" ? [`client/${to}/acked`] : [`replica/${partition}/${to}/end`, `position/${partition}/${to}`];
  const [before, after] = [arrived - 1, arrived].map((time) => player.stateAt(player.indexAt(time)));
  return !effects.some((key) => after(key) > (before(key) ?? 0));
}

/** @param {Picture} picture @param {Partition} partition */
function drawMessages(picture, partition) {
  const { d, scene, overview } = picture;
  const { player, session, rate } = scene;
  // A paused node's messages wait in its socket. They are lost only later, if it never resumes.
  const dropped = player
    .justDropped(20_000 + SECOND * rate)
    .filter(({ to, arrived }) => arrived <= player.time || overview.downState(to) !== "paused");
  const visible = player
    .inFlight()
    .filter(({ left, arrived }) => isSlowMotion(scene) || arrived - left >= travelTime(scene));
  /** @type {Point[]} */ const shapes = [];
  /** The first message of each kind. @type {Map<string, {at: Point, isDropped: boolean}>} */
  const labelled = new Map();
  for (const message of [...visible.slice(0, MESSAGES_MAX), ...dropped]) {
    const { from, to, kind, left, arrived, epoch } = message;
    const link = routeOf(picture, message);
    if (!link || !MESSAGES[kind]) continue;
    const isDropped = dropped.includes(message);
    const isPlain = isPlainResponse(player, partition.name, message);
    const share = isDropped ? 0.5 : 0.3 + (0.4 * (player.time - left)) / Math.max(1, arrived - left);
    const { x, y } = link.at(share);
    const next = link.at(share + 0.01);
    const angle = kind === "fetch" ? (Math.atan2(next.y - y, next.x - x) * 180) / Math.PI : 0;
    d.add("messages", "path", {
      d: isPlain ? SHAPES.ack : MESSAGES[kind].shape,
      class: `message ${kind} ${isPlain ? "plain" : colorOf(overview.shows, epoch < 0 ? partition.epoch : epoch)}`,
      transform: `translate(${x} ${y}) rotate(${angle})`,
      ...session.target(`${from} -> ${to}`, MESSAGES[kind].api),
    });
    if (isDropped) d.path(crossPath(x, y, 8), "cross loss", "top");
    const label = (isPlain ? "response" : MESSAGES[kind].label) + (isDropped ? " dropped" : "");
    shapes.push({ x, y });
    if (!labelled.has(label) && (isDropped || isSlowMotion(scene))) labelled.set(label, { at: { x, y }, isDropped });
  }
  for (const [label, { at, isDropped }] of labelled)
    d.labelNear(at, label, `small halo inert ${isDropped ? "loss" : ""}`, shapes);
}

/** @param {Picture} picture @param {Partition} partition */
export function drawLinks(picture, partition) {
  const { d, scene, links } = picture;
  drawFollowerLinks(picture, partition);
  for (const [target, { from, to }] of links)
    d.add("links", "path", { d: linkBetween(from, to).path, class: "hit", ...scene.session.target(target) });
  if (!scene.isStill || isSlowMotion(scene)) drawMessages(picture, partition);
}
