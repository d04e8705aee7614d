// Cluster view: what is down, and who is affected? Brokers are rows, grouped by rack, and partitions are columns.

import { button, h, partyName, table } from "../draw/dom.js";
import { boxPath, crossPath, Drawing, diamondPath, textWidth } from "../draw/drawing.js";
import { drawSplits, sideOf, splitsOf, splitText } from "../draw/splits.js";
import { are, capitalize, count, duration, listed, naturalOrder, number, shorten } from "../format.js";
import { clamp, sum } from "../model/arrays.js";
import { isSaturated, loadOf, loadText } from "../model/load.js";
import {
  connectedProducers,
  externalMembers,
  hasSeveralConsumers,
  idleClients,
  listedClients,
  numbered,
  producerNoun,
  standaloneConsumers,
  tracedClients,
} from "../model/parties.js";
import { phaseOf } from "../model/restarts.js";
import {
  assignmentOf,
  clientOf,
  clientsOf,
  directoriesOf,
  faultsOf,
  isInternal,
  isObserver,
  isRunning,
  isUp,
  names,
  nodesWith,
  numberOf,
  partitionNames,
  rackOf,
  stateOf,
  storageOf,
  topicOf,
  unreachableHeadline,
} from "../model/state.js";
import { isHeldUp, waitingCount } from "./client-notes.js";
import { groupLagText } from "./group.js";

/** @typedef {ReturnType<typeof assignmentOf>} Assignment */
/** @typedef {ReturnType<typeof clusterOf>} Cluster */

/** Worst first. @type {Record<string, string>} */
const HEALTH = {
  offline: "offline",
  "under-min-isr": "under min ISR",
  "at-min-isr": "at min ISR",
  "under-replicated": "under-replicated",
  healthy: "healthy",
};
/** Worst first. @type {Record<string, string>} */
const REPLICAS = {
  down: "broker down",
  offline: "log directory offline",
  lagging: "out of sync",
  failover: "leader after failover",
  leader: "preferred leader",
  follower: "in-sync follower",
};

/** @param {Assignment} partition */
const rank = (partition) => Object.keys(HEALTH).indexOf(partition.health);
/** @param {Assignment[]} partitions */
const worst = (partitions) => partitions.reduce((a, b) => (rank(b) < rank(a) ? b : a));
/** @param {Assignment} partition */
const isUnavailable = ({ health }) => health === "offline" || health === "under-min-isr";

/** @param {Scene} scene */
function clusterOf({ get, player, session }) {
  const brokers = nodesWith(get, "broker");
  return {
    brokers,
    controllers: nodesWith(get, "controller"),
    splits: splitsOf(player),
    down: brokers.filter((node) => !isUp(get, node)),
    racks: [...Map.groupBy(brokers, (node) => rackOf(player, node))]
      .map(([name, nodes]) => ({ name, nodes }))
      .sort((a, b) => naturalOrder(a.name, b.name)),
    // An internal partition that cannot be written stops groups or transactions, so it is never hidden.
    partitions: partitionNames(get, true)
      .map((name) => assignmentOf(get, name))
      .filter((one) => session.internal || !isInternal(one.name) || isUnavailable(one)),
  };
}

/** @param {Get} get @param {Cluster} cluster @param {Assignment} partition @param {string} node @returns {string} */
function replicaKind(get, { down }, { name, leader, nodes, isr }, node) {
  if (down.includes(node)) return "down";
  if (storageOf(get, name, node).isOffline) return "offline";
  if (leader === node) return nodes[0] === node ? "leader" : "failover";
  return isr.includes(node) ? "follower" : "lagging";
}

/** @param {string} kind @param {number} x @param {number} y @param {number} width @param {number} height */
function glyph(kind, x, y, width, height) {
  if (kind === "down") return crossPath(x, y, Math.min(width, height) / 2.6);
  if (kind === "offline")
    return boxPath(x - width / 2, y - height / 2, width, height) + crossPath(x, y, Math.min(width, height) / 3.4);
  if (kind === "failover") return diamondPath(x, y, Math.min(width * 0.65, height / 2));
  // A check mark, because an empty box reads as "not yet".
  const arm = Math.min(width, height) / 2;
  if (kind === "follower") return `M${x - arm} ${y}l${0.7 * arm} ${0.8 * arm}l${1.3 * arm} ${-1.7 * arm}`;
  return boxPath(x - width / 2, y - height / 2, width, height) + (kind === "lagging" ? `l${width} ${height}` : "");
}

/** Worst topic first. If they do not fit, neighbouring partitions share a column. @param {Assignment[]} partitions @param {number} width */
function layOutColumns(partitions, width) {
  const topics = [...Map.groupBy(partitions, (one) => one.topic)]
    .map(([name, members]) => ({ name, members }))
    .sort((a, b) => rank(worst(a.members)) - rank(worst(b.members)));
  const most = Math.max(2, Math.floor(width / 130));
  if (topics.length > most) {
    const rest = topics.splice(most - 1);
    topics.push({ name: `${rest.length} more topics`, members: rest.flatMap((topic) => topic.members) });
  }
  /** @param {Assignment[]} members @param {number} per @param {number} size */
  const widthOf = (members, per, size) =>
    Math.max(Math.ceil(members.length / per) * size + 14, Math.min(Math.max(size * 5, 110), width / topics.length - 1));
  /** @param {number} per @param {number} size */
  const fits = (per, size) => sum(topics.map(({ members }) => widthOf(members, per, size))) <= width;
  let per = 1;
  while (!fits(per, 10) && per < partitions.length) per++;
  let size = 40;
  while (!fits(per, size) && size > 10) size--;
  return { per, size, topics: topics.map((topic) => ({ ...topic, width: widthOf(topic.members, per, size) })) };
}

/** Returns the y of each broker. @param {Drawing} d @param {Scene} scene @param {Cluster} cluster @param {number} left @param {number} right @param {number} pitch */
function drawBrokers(d, { get, session, narrow }, { racks, down, partitions, splits }, left, right, pitch) {
  /** @type {Map<string, number>} */ const rows = new Map();
  const led = Map.groupBy(partitions, (one) => one.leader);
  const preferred = Map.groupBy(partitions, (one) => one.nodes[0]);
  const most = Math.max(1, ...[...led.values()].map((list) => list.length));
  let top = 40;
  for (const { name, nodes } of racks) {
    const isDown = nodes.every((node) => down.includes(node));
    d.panel(0, top, d.width, nodes.length * pitch + 4, isDown ? "faulted" : "wash");
    if (name)
      d.text(
        8,
        top + pitch / 2 + 7,
        narrow ? shorten(name, 5) : shorten(`Rack ${name}`, 15),
        `bold small ${isDown ? "fault" : ""}`,
      );
    for (const [i, node] of nodes.entries()) {
      const y = top + 2 + (i + 0.5) * pitch;
      const up = !down.includes(node);
      const leaders = led.get(node)?.length ?? 0;
      rows.set(node, y);
      if (!up && !isDown) d.panel(left - 42, y - pitch / 2 + 1, d.width - left + 40, pitch - 2, "faulted");
      d.path(`M${left} ${y}H${right}`, "rule", "links");
      if (pitch >= 24)
        d.node({ x: left - 22, y }, Math.min(17, pitch / 2 - 1), node, up ? "" : "down", session.target(node));
      else
        d.add(
          "nodes",
          "text",
          { x: left - 8, y: y + 4, class: `small bold end ${up ? "" : "fault"}`, ...session.target(node) },
          node,
        );
      const status = !up ? stateOf(get, node) : phaseOf(get, node) || (get(`node/${node}/fenced`) ? "fenced" : "");
      const load = loadOf(get, node);
      if (load)
        d.text(
          d.width - 8,
          y + Math.min(pitch / 2 + 1, 38),
          shorten(loadText(load), (d.width - left) / 6.3),
          `small end ${isSaturated(load) ? "loss" : "soft"}`,
        );
      const { label: side, isMinor } = sideOf(splits, node);
      if (isMinor && up) d.panel(left - 42, y - pitch / 2 + 1, d.width - left + 40, pitch - 2, "faulted");
      if (!narrow) d.text(right + 10, y + 4, `${preferred.get(node)?.length ?? 0} → ${leaders}`, "small");
      if (status || side)
        d.text(
          d.width - 8,
          y + 4,
          narrow ? status || side : [side, status].filter(Boolean).join(", "),
          "small bold end fault",
        );
      else if (!narrow) d.rect(right + 76, y - 4, (leaders / most) * 70, 8, "solid");
    }
    top += nodes.length * pitch + 9;
  }
  if (!narrow) {
    d.text(right + 10, 14, "Leaders", "bold");
    d.text(right + 10, 32, "preferred → now", "small soft");
  }
  return { rows, bottom: top };
}

/** A broker's log directories with their replicas, if it has several. @param {Get} get @param {Cluster} cluster @param {string} node */
function disksOf(get, { partitions }, node) {
  const directories = directoriesOf(get, node);
  const stored = (directories.length ? partitions : [])
    .filter((one) => one.nodes.includes(node))
    .map(({ name }) => ({ name, ...storageOf(get, name, node) }));
  return directories.map(({ path, isOnline }) => ({
    path,
    isOnline,
    replicas: stored.flatMap(({ name, directory, movingTo }) =>
      directory === path ? [name] : movingTo === path ? [`${name} (being copied)`] : [],
    ),
  }));
}

/** Draws a broker's disks in the rest of its row, if they fit. @param {Drawing} d @param {ReturnType<typeof disksOf>} disks @param {Point} at @param {number} room */
function drawDisks(d, disks, at, room) {
  const width = Math.min(170, room / disks.length) - 10;
  if (width < 70) return;
  for (const [i, { path, isOnline, replicas }] of disks.entries()) {
    const [x, tone] = [at.x + i * (width + 10), isOnline ? "" : "fault"];
    const arc = `a${width / 2} 5 0 0 0`;
    const cylinder = `M${x} ${at.y - 20}v40${arc} ${width} 0v-40${arc} ${-width} 0${arc} ${width} 0`;
    d.path(cylinder, `disk ${tone}`);
    d.text(x + width / 2, at.y, shorten(isOnline ? path : `✕ ${path}`, width / 7.6), `small bold middle ${tone}`);
    d.text(x + width / 2, at.y + 16, shorten(replicas.join(", ") || "empty", width / 6.6), "small middle");
  }
}

/** @param {Drawing} d @param {Scene} scene @param {Cluster} cluster */
function drawMatrix(d, scene, cluster) {
  const { narrow, focus, session, get } = scene;
  const left = cluster.racks.some((rack) => rack.name) ? (narrow ? 88 : 156) : 52;
  const right = d.width - (narrow ? 50 : 160);
  const pitch = clamp(
    Math.floor((scene.height - 244 - 9 * cluster.racks.length - 70 * cluster.splits.length) / cluster.brokers.length),
    cluster.brokers.some((node) => loadOf(get, node)) ? 48 : cluster.brokers.length > 9 ? 13 : 24,
    110,
  );
  const { rows, bottom } = drawBrokers(d, scene, cluster, left, right, pitch);
  const { per, size, topics } = layOutColumns(cluster.partitions, right - left);
  const paths = Object.fromEntries(Object.keys(REPLICAS).map((kind) => [kind, ""]));
  let start = left;
  for (const { name, members, width } of topics) {
    const space = (name === topics.at(-1)?.name ? right - start : width) - 6;
    const first = worst(members);
    const affected = members.filter((one) => one.health === first.health).length;
    const tone = isUnavailable(first) ? "loss bold" : "";
    d.text(start, 13, shorten(name, space / 7.6), `bold ${tone}`);
    d.text(start, bottom + 32, shorten(`${affected} ${HEALTH[first.health]}`, space / 6.3), `small ${tone || "soft"}`);
    for (let column = 0; column * per < members.length; column++) {
      const shared = members.slice(column * per, (column + 1) * per);
      const shown = worst(shared);
      const x = start + (column + 0.5) * size;
      for (const [node, y] of rows) {
        const kinds = shared
          .filter((one) => one.nodes.includes(node))
          .map((one) => replicaKind(get, cluster, one, node));
        const kind = Object.keys(REPLICAS).find((one) => kinds.includes(one));
        if (kind)
          paths[kind] += glyph(
            kind,
            x,
            y,
            Math.min(pitch > 60 ? 26 : 14, size - 4),
            Math.min(pitch > 60 ? 38 : 20, pitch * 0.62),
          );
      }
      if (shown.topic === name && (size > 20 || column % 6 === 0))
        d.text(x, 33, numberOf(shared[0].name), "small soft middle");
      if (isUnavailable(shown)) d.rect(x - size / 2 + 0.5, bottom - 2, size - 1, 18, "solid loss");
      d.text(
        x,
        bottom + 11,
        shown.leader ? shown.isr.length : "✕",
        `small middle ${isUnavailable(shown) ? "name leads" : ""}`,
      );
      const isSelected = shared.some((one) => one.name === focus);
      d.rect(
        x - size / 2,
        22,
        size,
        bottom - 5,
        `column ${isSelected ? "selected" : ""}`,
        { rx: 3, onclick: () => session.show("cluster", shown.name) },
        "top",
      );
      d.anchors.set(shown.name, { x, y: 24 });
    }
    start += width;
  }
  if (pitch >= 52)
    for (const [node, y] of rows) drawDisks(d, disksOf(get, cluster, node), { x: start, y }, right - start);
  if (topics.length) d.text(left - 8, bottom + 11, left > 100 ? "In-sync replicas" : "ISR", "small bold end");

  let x = 0;
  let y = bottom + 54;
  /** @param {number} width */
  const advance = (width) => {
    if (x + width > d.width) {
      x = 0;
      y += 26;
    }
    x += width;
    return x - width;
  };
  for (const [kind, text] of Object.entries(REPLICAS).reverse()) {
    if (!paths[kind]) continue;
    const at = advance(textWidth(text, 12) + 30);
    d.path(paths[kind] + glyph(kind, at + 7, y, 10, 14), `replica-${kind}`);
    d.text(at + 19, y + 4, text, "small soft");
  }
  if (per > 1) d.text(advance(290), y + 4, `Each column shows the worst of ${per} partitions.`, "small soft");
  x = Math.max(x, d.width - 84 - cluster.controllers.length * 104);
  if (x + 84 + cluster.controllers.length * 104 > d.width) x = d.width;
  d.text(advance(84), y + 4, "Controllers", "small bold");
  for (const node of cluster.controllers) {
    const at = advance(104);
    const up = isUp(get, node);
    const isActive = up && get("controller") === node;
    d.node({ x: at + 12, y }, 12, node, isActive ? "leads" : up ? "" : "down", session.target(node));
    d.text(
      at + 29,
      y + 4,
      isActive ? "active" : up ? (isObserver(get, node) ? "observer" : "standby") : stateOf(get, node),
      up ? "small soft" : "small fault",
    );
  }
  return drawSplits(d, cluster.splits, y + 16);
}

/** The most serious failure of a node, if any. @param {Get} get @param {Cluster} cluster */
function causeOf(get, { brokers, controllers, down, racks, splits }) {
  const state = down.every((node) => stateOf(get, node) === "paused") ? "paused" : "down";
  const rack = racks.find(({ name, nodes }) => name && nodes.length > 1 && nodes.join() === down.join());
  if (rack) return `Rack ${rack.name} is ${state}`;
  if (down.length > 3) return `${down.length} of ${brokers.length} brokers are ${state}`;
  if (down.length) return `${listed(down)} ${are(down.length)} ${state}`;
  if (splits.length) return splitText(splits[0]);
  if (controllers.length && !get("controller")) return "There is no active controller";
  const recovering = brokers.filter((node) => phaseOf(get, node) === "recovering");
  if (recovering.length) return `${listed(recovering)} ${are(recovering.length)} recovering after an unclean shutdown`;
  const fenced = brokers.filter((node) => get(`node/${node}/fenced`));
  if (fenced.length) return `${listed(fenced)} ${are(fenced.length)} fenced`;
  const failed = brokers.flatMap((node) =>
    directoriesOf(get, node).flatMap(({ path, isOnline }) => (isOnline ? [] : [`${shorten(path, 40)} of ${node}`])),
  );
  if (failed.length)
    return `${failed.length > 2 ? `${failed.length} log directories` : listed(failed)} ${are(failed.length)} offline`;
  const saturated = brokers.filter((node) => isSaturated(loadOf(get, node)));
  if (saturated.length) return `${listed(saturated)} ${are(saturated.length)} at full capacity`;
  const voters = controllers.filter((node) => !isUp(get, node));
  return voters.length ? `${listed(voters)} ${are(voters.length)} down` : "";
}

/** @param {Scene} scene @param {Cluster} cluster @returns {Headline} */
function headlineOf({ get, player }, cluster) {
  const { brokers, controllers, down, partitions } = cluster;
  const unreachable = unreachableHeadline(get, [...new Set([...brokers, ...controllers])]);
  if (unreachable) return unreachable;
  const faults = faultsOf(get);
  if (
    !brokers.length ||
    (!down.length && !faults.length && !partitions.length && !brokers.every((node) => get(`node/${node}/ready`)))
  ) {
    return { text: "The cluster is starting.", detail: "" };
  }
  const offline = partitions.filter((one) => one.health === "offline").length;
  const blocked = partitions.filter((one) => one.health === "under-min-isr").length;
  const under = partitions.filter((one) => one.leader && one.isr.length < one.nodes.length).length;
  const hasNoController = controllers.length > 0 && !get("controller");
  const cause = causeOf(get, cluster);
  const effects = [
    offline && `${count(offline, "partition")} ${are(offline)} offline`,
    blocked && `${count(blocked, "partition")} ${blocked === 1 ? "rejects" : "reject"} acks=all writes`,
    under > blocked && `${count(under, "partition")} ${are(under)} under-replicated`,
  ]
    .filter(Boolean)
    .slice(0, 2)
    .join(", and ");
  const active = faults.length
    ? `Active ${faults.length === 1 ? "fault" : "faults"}: ${shorten(faults.map((fault) => fault.text).join("; "), 160)}.`
    : "";
  if (cause || effects) {
    const undetected = down.filter((node) => !get(`node/${node}/fenced`));
    const reason = hasNoController
      ? "Without an active controller, leaders and ISRs cannot change."
      : undetected.length
        ? `The controller has not fenced ${listed(undetected)} yet.`
        : offline || !partitions.length
          ? ""
          : "Every partition has a leader.";
    return {
      text: `${[cause, effects].filter(Boolean).join(": ")}.`,
      detail: `${reason} ${active}`.trim(),
      tone: "loss",
    };
  }
  const failing = clientsOf(player).find((client) => client.currentError && (client.error?.count ?? 0) > 1);
  if (failing?.error)
    return {
      text: `${failing.name} is getting ${failing.error.name}.`,
      detail: `All brokers are running, but its ${failing.error.api} requests fail. ${active}`,
      tone: "loss",
    };
  const running = brokers.length === 1 ? "The broker is running" : `All ${brokers.length} brokers are running`;
  if (active) return { text: `${running}, with ${count(faults.length, "active fault")}.`, detail: active };
  if (!partitions.length)
    return {
      text: "The cluster is ready. It has no topics yet.",
      detail: player.isLive ? `Connect a client to ${player.head.bootstrap}.` : "",
    };
  const moved = partitions.filter((one) => one.leader !== one.nodes[0]).length;
  if (moved)
    return {
      text: `${running}, but ${count(moved, "partition")} ${are(moved)} not on the preferred leader.`,
      detail: "Every replica is in sync. A preferred leader election moves leadership back.",
    };
  return {
    text: `${running}, and every replica is in sync.`,
    detail: `${count(partitions.length, "partition")} in ${count(new Set(partitions.map((one) => one.topic)).size, "topic")}.`,
  };
}

/**
 * One row for each producer and member that has a client ID, or one for the ID if it is a single client.
 * `counters` are the keys that count its records, and null if brokers cannot tell them from those of others.
 * @param {Player} player
 */
function clientRows(player) {
  const { get } = player;
  const producers = Map.groupBy(connectedProducers(player, names(get, "partitions")), (one) => one.name);
  const members = Map.groupBy(externalMembers(player, names(get, "groups")), (one) => one.name);
  const standalone = Map.groupBy(standaloneConsumers(player), (consumer) => consumer.name);
  const idle = Map.groupBy(idleClients(player), (client) => client.name);
  const traced = new Set(tracedClients(player).map(({ name }) => name));
  const rows = [...new Set([...listedClients(player), ...members.keys()])].flatMap((id) => {
    const client = clientOf(player, id);
    const { name, external, acks, writes, reads } = client;
    const group = external ? "" : client.group;
    const [written, read] = [acks === "0" ? "sent" : "acked", "read"].map((key) => `client/${name}/${key}`);
    const writing = (producers.get(name) ?? []).map((one, _, all) => ({
      ...one,
      group,
      role: `${producerNoun(one)}, acks=${one.acks}`,
      topics: one.written.map(topicOf),
      ...(all.length > 1 ? { brokers: one.leaders } : { counters: [written] }),
    }));
    const reading = [...(members.get(name) ?? []), ...(standalone.get(name) ?? [])].map((one) => ({
      ...one,
      role: one.group ? `consumer in ${one.group}` : "consumer, no group",
      topics: one.owned.map(topicOf),
      counters: hasSeveralConsumers(get, name) ? null : [read],
    }));
    const topics = [...(writing.length ? [] : writes), ...(reading.length ? [] : reads)];
    const roles = [
      !writing.length && writes.length && `producer, acks=${acks}`,
      !reading.length && (group ? `consumer in ${group}` : reads.length && "consumer"),
    ].filter(Boolean);
    const isWriting = roles.length > 1 ? player.rate(written) > player.rate(read) : !writing.length && writes.length;
    const rest = { ...client, group, role: roles.join("; "), topics, counters: [isWriting ? written : read] };
    const unused = (idle.get(name) ?? []).map((one) => ({
      ...one,
      group,
      role: "connected",
      topics: [],
      counters: [],
    }));
    const known = [...writing, ...reading, ...unused];
    return traced.has(name) && (roles.length || !known.length) ? [...known, rest] : known;
  });
  return numbered(rows);
}

/** @param {Scene} scene @param {ReturnType<typeof clientRows>[number]} client */
function clientStatus({ player }, client) {
  const { name, label, error, group, counters } = client;
  const scope = label === name ? "" : " for this client ID";
  if (!client.up) return h("b.fault", {}, capitalize(client.state));
  if (client.problem) return h("b.loss", {}, client.problem);
  if (error && client.currentError) return h("b.loss", {}, `✕ ${error.name} (${error.api}, ${error.count}×${scope})`);
  const rate = sum((counters ?? [`client/${name}/read`]).map((key) => player.rate(key)));
  const waiting = waitingCount(client);
  const activity =
    rate > 0
      ? `${number(rate)} records/s${counters ? "" : scope}`
      : waiting
        ? `${count(waiting)} waiting`
        : client.external && !client.brokers.length
          ? "disconnected"
          : "idle";
  const showsPastError = error && !player.head.lesson?.teaches; // a learner would take it for the cause
  return [
    activity,
    rate > 0 && isHeldUp(player, client) && `, ${number(waiting)} waiting`,
    group && `, group lag ${groupLagText(player, group, number) || "–"}`,
    showsPastError && h("span.soft", {}, ` · ${error.name}${scope} ${duration(player.time - error.t)} ago`),
  ];
}

/** @param {Scene} scene */
function clientTable(scene) {
  const { player, session } = scene;
  /** @param {Client} client */
  const urgency = (client) => (client.currentError || !client.up ? 2 : Number(client.brokers.length > 0));
  const clients = clientRows(player)
    .filter((one) => !one.external || urgency(one) || one.role)
    .sort((a, b) => urgency(b) - urgency(a));
  if (!clients.length) return h("p.soft", {}, "No client is connected.");
  const rows = clients
    .slice(0, 40)
    .map((client) => [
      [
        partyName(session, client),
        client.software && h("span.soft", { title: client.software }, ` ${client.software.split(" ")[0]}`),
        scene.marker?.anchor === client.name && h("span.step-marker", {}, scene.marker.text),
      ],
      client.role,
      listed([...new Set(client.topics)], 3),
      client.brokers.length > 6 ? String(client.brokers.length) : client.brokers.join(" "),
      clientStatus(scene, client),
    ]);
  return [
    table(["Client", "Role", "Topics", "Brokers", "Status"], rows, { class: "clients" }),
    clients.length > rows.length && `${clients.length - rows.length} more clients`,
  ];
}

/** Whether a broker or one of its log directories fails at any time of a run. @param {Player} player @param {string} node */
const everFails = (player, node) =>
  player.history(`node/${node}/state`).some(({ value }) => !isRunning(value)) ||
  player
    .history(`node/${node}/directories`)
    .some(({ index }) => directoriesOf(player.stateAt(index), node).some((disk) => !disk.isOnline));

/**
 * The log directories of the brokers that have several. A lesson or comparison lists only the brokers that fail, if any do.
 * @param {Scene} scene @param {Cluster} cluster
 */
function directoryTable({ get, player, session }, cluster) {
  const lacksRoom = session.other || session.source.predict;
  const failing = lacksRoom ? cluster.brokers.filter((node) => everFails(player, node)) : [];
  const brokers = failing.length ? failing : cluster.brokers;
  const rows = brokers.flatMap((node) =>
    disksOf(get, cluster, node).map(({ path, isOnline, replicas }, i) => [
      i === 0 && h("b", {}, node),
      path,
      cluster.down.includes(node) ? "broker down" : isOnline ? "online" : h("b.fault", {}, "offline until a restart"),
      listed(replicas, 6),
    ]),
  );
  return rows.length > 0 && table(["Broker", "Log directory", "State", "Replicas"], rows, { class: "directories" });
}

/** @param {Scene} scene */
function selection({ get, focus, session }) {
  const { leader, epoch, nodes, isr, minIsr, health } = assignmentOf(get, focus);
  return [
    nodes.length > 0 && [
      h("h2", {}, focus, h("span.soft", {}, ` ${HEALTH[health]}`)),
      h("p", {}, `Leader ${leader ?? "none"}, leader epoch ${epoch}. Replicas ${nodes.join(", ")}`),
      h("p", {}, `ISR ${isr.join(", ") || "empty"} (min.insync.replicas=${minIsr})`),
      h(
        "p",
        {},
        button("Open in Partition view", () => session.show("partition", focus), "link"),
      ),
    ],
    button(`${session.internal ? "Hide" : "Show"} internal topics`, () => session.toggleInternal(), "link.soft"),
  ];
}

/** The matrix changes only with the metadata, so it is not rebuilt in every frame. @type {WeakMap<Player, {key: string, cluster: Cluster, height: number, group: VNode, anchors: Drawing["anchors"]}>} */
const cache = new WeakMap();

/** @type {View} */
export const clusterView = {
  name: "cluster",
  title: "Cluster",
  subject: "partition",
  subjects: (player, internal) => partitionNames(player.latest, internal),
  render(d, scene) {
    const { player, get, width, focus, session } = scene;
    const key = [
      get("topology"),
      player.change("controller")?.index,
      player.change("faults")?.index,
      width,
      scene.height,
      focus,
      session.internal,
    ].join();
    let drawn = cache.get(player);
    if (drawn?.key !== key) {
      const matrix = new Drawing(width);
      const cluster = clusterOf(scene);
      drawn = {
        key,
        cluster,
        height: drawMatrix(matrix, scene, cluster),
        group: matrix.group(),
        anchors: matrix.anchors,
      };
      cache.set(player, drawn);
    }
    d.layers.back.push(drawn.group);
    d.anchors = drawn.anchors;
    return {
      height: drawn.height,
      headline: headlineOf(scene, drawn.cluster),
      details: h(
        "div.columns",
        {},
        h("section.wide", {}, clientTable(scene), directoryTable(scene, drawn.cluster)),
        !session.other && h("section", {}, selection(scene)),
      ),
    };
  },
  lanes: ({ player }) => [
    {
      name: "Availability",
      segments: player.segments(["health", "internal-health"], (get) => {
        for (const [key, kind] of [
          ["health", ""],
          ["internal-health", "internal "],
        ]) {
          const { offline, "under-min-isr": blocked } = get(key) ?? {};
          if (offline || blocked)
            return { text: offline ? `${offline} ${kind}offline` : `${blocked} ${kind}under min ISR`, tone: "loss" };
        }
        return { text: "all partitions writable" };
      }),
    },
    {
      name: "Replication",
      segments: player.segments(["health"], (get) => {
        const { offline, healthy: _, ...degraded } = get("health");
        const under = sum(Object.values(degraded));
        return under
          ? { text: `${under} under-replicated`, tone: "loss" }
          : offline
            ? null
            : { text: "all replicas in sync" };
      }),
    },
  ],
  shows: (mark) => ["controller", "loss", "fenced"].includes(mark.kind),
};
