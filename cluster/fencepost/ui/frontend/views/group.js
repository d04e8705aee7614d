// Group view: which member reads which partition, and what will be repeated or skipped?

import { resetButton } from "../console/groups.js";
import { h, table } from "../draw/dom.js";
import { cleanupLegend, crossPath, textWidth } from "../draw/drawing.js";
import {
  are,
  capitalize,
  count,
  duration,
  listed,
  naturalOrder,
  number,
  seconds,
  shorten,
  shortenStart,
} from "../format.js";
import { clamp, sum } from "../model/arrays.js";
import { disconnectedAt, formerPosition, isMemberDisconnected, memberPosition, sinceText } from "../model/parties.js";
import {
  absenceAt,
  blockingFault,
  clientOf,
  clientsOf,
  faultsOf,
  finalEnd,
  isRunning,
  isUp,
  names,
  numberOf,
  partitionOf,
  progressName,
} from "../model/state.js";
import { drawingHeight, recentEvents } from "./events.js";
import { isShareKnown, renderShareGroup, shareLag } from "./share-group.js";

/** @typedef {ReturnType<typeof groupOf>} Group */
/** @typedef {Group["rows"][number]} Row */

export const REBALANCING = ["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"];
/** More partitions than this are listed in a table. */
const LOGS_MAX = 12;
const CARDS_TOP = 58;
/** The room for the lesson guide's marker above a card. */
const MARKER_HEIGHT = 22;

/** A fetch names no group, so it is not known whose it is if two owners have one client ID. @param {Get} get @param {string} group @param {string} name @returns {number | null} */
function positionOf(get, group, name) {
  const cursor = get(`cursor/${name}/${group}`) ?? null;
  const { id, client } = get(`owner/${name}/${group}`) ?? {};
  const own = memberPosition(get, group, id, name);
  if (own !== undefined) return own;
  if (get(`group/${group}/external`) === false || !get(`client/${client}/external`)) return cursor;
  const isShared = names(get, "groups").some((one) => one !== group && get(`owner/${name}/${one}`)?.client === client);
  return isShared ? null : (cursor ?? get(`position/${name}/${client}`) ?? null);
}

/** @param {Get} get @param {string} group @param {string} name */
function progressOf(get, group, name) {
  const { hw, log } = partitionOf(get, name);
  /** @type {number | null} */ const committed = get(`committed/${name}/${group}`) ?? null;
  const position = positionOf(get, group, name);
  return { hw, log, committed, position, lag: Math.max(0, hw - (committed ?? hw)) };
}

/** @param {Get} get @param {string} group */
export const groupLag = (get, group) =>
  sum(
    names(get, `group/${group}/partitions`).map((name) =>
      get(`group/${group}/protocol`) === "share" ? shareLag(get, group, name) : progressOf(get, group, name).lag,
    ),
  );

/** As in Kafka's tools, lag counts from the committed offsets. Empty if the group has none. @param {Player} player @param {string} group @param {(lag: number) => string} format */
export function groupLagText(player, group, format) {
  const { get } = player;
  const partitions = names(get, `group/${group}/partitions`);
  if (partitions.some((name) => partitionOf(get, name).log.isUnknown)) return "unknown";
  const lag = format(groupLag(get, group));
  if (get(`group/${group}/protocol`) === "share")
    return partitions.every((name) => isShareKnown(player, group, name)) ? lag : `at least ${lag}`;
  return partitions.some((name) => progressOf(get, group, name).committed !== null) ? lag : "";
}

/** @param {Get} get @param {string} key @returns {{total: number, ranges: Offsets[]}} */
const rangesAt = (get, key) => get(key) ?? { total: 0, ranges: [] };

/** Whether an absent member continues from its position if it is back before its session ends. @param {Member} member */
const mayReturn = ({ problem }) => problem === "paused" || problem === "unreachable";

/** @param {Scene} scene */
function groupOf({ player, get, focus }) {
  /** @type {Get} */ const field = (key) => get(`group/${focus}/${key}`);
  /** @type {{id: string, client: string, label: string}[]} */ const roster = field("roster") ?? [];
  /** @type {string} */ const coordinator = field("coordinator") ?? "";
  const members = roster
    .map(({ id, client: name, label }) => {
      const client = clientOf(player, name);
      const fault = blockingFault(faultsOf(get), name, coordinator);
      const hasLeft = (isMemberDisconnected(get, focus, id) ?? client.isGone) && isUp(get, coordinator);
      const problem = !client.up ? client.state : fault ? "unreachable" : hasLeft ? "disconnected" : "";
      const changed = player.change(`client/${name}/${client.up ? "brokers" : "state"}`)?.t ?? 0;
      const since =
        fault?.since ?? (isMemberDisconnected(get, focus, id) ? disconnectedAt(player, focus, id) : changed);
      return { id, label, client, problem, since };
    })
    .sort((a, b) => naturalOrder(a.label, b.label));
  const rows = names(get, `group/${focus}/partitions`).map((name) => {
    const progress = progressOf(get, focus, name);
    const { id, is_revoking: isRevoking = false } = get(`owner/${name}/${focus}`) ?? {};
    const owner = members.find((member) => member.id === id);
    const { committed, log } = progress;
    /** @param {number} offset */
    const retained = (offset) => Math.max(offset, log.start);
    const isAbandoned = owner ? Boolean(owner.problem) : !members.length;
    const hasLostReader = isAbandoned && (!owner || isMemberDisconnected(get, focus, id));
    const traced = owner && hasLostReader ? null : progress.position;
    const position = (hasLostReader ? formerPosition(player, focus, name) : undefined) ?? traced;
    return {
      name,
      owner,
      isRevoking,
      ...progress,
      position,
      /** Records that the next owner will repeat (positive) or skip (negative). */
      gap: isAbandoned && position !== null && committed !== null ? retained(position) - retained(committed) : 0,
      /** Records after the committed offset that the log no longer has. */
      deleted: committed === null ? 0 : retained(committed) - committed,
      repeated: rangesAt(get, `repeated/${name}/${focus}`),
      redone: rangesAt(get, `redone/${name}/${focus}`),
      lagText: progress.log.isUnknown ? "?" : committed === null ? "–" : number(progress.lag),
      skipped: rangesAt(get, `skipped/${name}/${focus}`),
    };
  });
  const external = Boolean(field("external") ?? members.some((member) => member.client.external));
  return {
    name: focus,
    members,
    rows,
    coordinator,
    /** Clients of the group that have run, but are not members now. */
    former: clientsOf(player).filter(
      (client) =>
        client.group === focus &&
        !client.external &&
        (client.read || client.brokers.length || !client.up) &&
        !roster.some((member) => member.client === client.name),
    ),
    protocol: String(field("protocol") ?? "classic"),
    state: String(field("state") || "Empty"),
    generation: Math.max(0, field("generation") ?? 0),
    external,
    /** What the rows' `position` is called. */
    progress: external ? "fetched to" : progressName(clientsOf(player).filter((one) => one.group === focus)),
  };
}

/** @param {Scene} scene @param {Group} group @returns {Headline} */
function headlineOf({ get, player }, { name, members, rows, state, coordinator, external, protocol }) {
  const lag = groupLagText(player, name, count);
  const lagText = lag ? `The lag is ${lag}.` : "The group has committed no offset, so it has no lag yet.";
  const absent = members.find((member) => member.problem && rows.some((row) => row.owner === member));
  const will = external || (absent && mayReturn(absent)) ? "may" : "will";
  const again = sum(rows.map((row) => Math.max(0, row.gap)));
  const missed = sum(rows.map((row) => Math.max(0, -row.gap)));
  const outlook = missed
    ? `${count(missed)} ${will} be skipped`
    : again
      ? `${count(again)} ${will} be processed twice`
      : "";
  if (coordinator && !isUp(get, coordinator))
    return {
      text: `The coordinator of ${name}, ${coordinator}, is down.`,
      detail: "Members can still fetch, but cannot commit offsets or rebalance until another broker takes over.",
      tone: "loss",
    };
  if (absent && protocol === "classic" && state === "PreparingRebalance") {
    const unowned = rows.filter((row) => !row.owner).length;
    return {
      text: `The rebalance of ${name} waits for ${absent.label}, which ${absent.problem === "killed" ? "was" : "is"} ${absent.problem}.`,
      detail: `It ends when every member has rejoined or timed out.${unowned ? ` Until then, ${count(unowned, "partition")} ${unowned === 1 ? "has" : "have"} no owner.` : ""}`,
      tone: "loss",
    };
  }
  if (absent) {
    const owned = rows.filter((row) => row.owner === absent).map((row) => row.name);
    return {
      text: `${absent.label} ${absent.problem === "killed" ? "was" : "is"} ${absent.problem}${outlook ? `: ${outlook}` : `, but still owns ${listed(owned)}`}.`,
      detail: `It keeps ${listed(owned)} until its session times out. The next owner starts at the committed offset.`,
      tone: "loss",
    };
  }
  const moving = rows.filter((row) => row.isRevoking || !row.owner).map((row) => row.name);
  if (protocol === "consumer" && REBALANCING.includes(state)) {
    const staying = rows.length - moving.length;
    return {
      text: moving.length
        ? `${listed(moving)} ${are(moving.length)} moving to a new owner.`
        : `${name} has a new assignment, which each member gets with its next heartbeat.`,
      detail: `A partition is assigned only after its previous owner has revoked it.${staying ? ` Reading continues in ${count(staying, "partition")}.` : ""}`,
    };
  }
  if (REBALANCING.includes(state))
    return {
      text: `${name} is rebalancing.`,
      detail: `The coordinator is reassigning the partitions among ${count(members.length, "member")}. ${lagText}`,
    };
  const skipped = sum(rows.map((row) => row.skipped.total));
  const repeated = sum(rows.map((row) => row.repeated.total));
  if (!members.length) {
    const failing = clientsOf(player).find((client) => client.group === name && client.currentError);
    const deleted = sum(rows.map((row) => row.deleted));
    const start = deleted
      ? `${count(deleted)} after the committed offsets ${deleted === 1 ? "was" : "were"} deleted, so auto.offset.reset decides where the next member starts.`
      : "The next member starts at the committed offsets.";
    return {
      text: `${name} has no members${outlook && `: ${outlook}`}.`,
      detail: failing
        ? `${failing.name} is getting ${failing.currentError}.`
        : rows.some((row) => row.committed !== null)
          ? `${start} ${lagText}`
          : "It has no committed offsets, so the next member starts where auto.offset.reset says.",
      tone: outlook && "loss",
    };
  }
  if (skipped)
    return {
      text: `${name} has skipped ${count(skipped)}.`,
      detail: `A member resumed beyond the last record that the group had ${external ? "fetched" : "processed"}. ${lagText}`,
      tone: "loss",
    };
  // A healthy client discards what it had prefetched when it rebalances, so a second fetch is no anomaly.
  if (repeated && !external)
    return {
      text: `${name} has processed ${count(repeated)} more than once.`,
      detail: `A member resumed before the offset that the group had already reached. ${lagText}`,
      tone: "loss",
    };
  const idle = members.filter((member) => !rows.some((row) => row.owner === member)).map((member) => member.label);
  const redone = sum(rows.map((row) => row.redone.total));
  const sharing = members.length === 1 ? `${members[0].label} reads` : `${members.length} members share`;
  const owned = rows.filter((row) => row.owner);
  const unowned = rows.filter((row) => !row.owner).map((row) => row.name);
  const hasLag = owned.some((row) => row.committed !== null) && !owned.some((row) => row.log.isUnknown);
  const ownedLag = hasLag ? `, with a lag of ${count(sum(owned.map((row) => row.lag)))}` : "";
  const ownership = unowned.length
    ? `No member reads ${listed(unowned)}. The group keeps its committed offsets there until they expire.`
    : "Each partition has one owner in the group. The committed offset is where its next owner would start.";
  return {
    text: owned.length
      ? `${sharing} ${count(owned.length, "partition")}${idle.length ? `; ${listed(idle)} ${are(idle.length)} idle` : ownedLag}.`
      : `${members.length === 1 ? `${members[0].label} has` : `${members.length} members have`} no partitions.`,
    detail: repeated
      ? `The group fetched ${count(repeated)} again, as is usual after a rebalance, an abort or a reset. Brokers cannot see processing.`
      : redone
        ? `The group processed ${count(redone)} again after an abort, which undoes the work within its transaction.`
        : ownership,
  };
}

/** A second fetch is drawn without the color of an anomaly. @param {boolean} external */
const repeatStyle = (external) => (external ? "refetched" : "duplicate");

/** @param {Row} row @param {number} offset @param {boolean} external */
function cellStyle({ log, committed, position, gap, repeated, redone, skipped }, offset, external) {
  /** @param {Offsets} range */
  const contains = ({ first, end }) => first <= offset && offset < end;
  const bounds = [committed ?? 0, position ?? 0];
  if (skipped.ranges.some(contains)) return "removed";
  if (absenceAt(log, offset)) return absenceAt(log, offset);
  if (gap && contains({ first: Math.min(...bounds), end: Math.max(...bounds) })) return "danger";
  if (repeated.ranges.some(contains)) return repeatStyle(external);
  if (redone.ranges.some(contains)) return "refetched";
  return offset < (committed ?? 0) ? "e0 dim" : "e0";
}

/** @param {Drawing} d @param {Scene} scene @param {Row} row @param {Box} box @param {Group} group */
function drawLog(d, { player, narrow }, row, { x: left, y, width, height }, { external, progress }) {
  const { hw, committed, position, gap, lagText } = row;
  const bottom = y + height;
  const fitting = Math.floor(width / (finalEnd(player, row.name) + 1));
  const marked = [row.skipped, row.repeated].flatMap(({ ranges }) => ranges.slice(-1));
  const axis = d.axis(
    row.name,
    [hw, ...marked.map(({ first }) => first + 2), position ?? hw, committed ?? hw, ...marked.map(({ end }) => end)].map(
      (offset) => Math.min(offset, Math.max(hw, position ?? 0, committed ?? 0)),
    ),
    left,
    width,
    clamp(Math.max(textWidth(String(hw), 12) + 7, Math.min(fitting, height)), narrow && height < 60 ? 16 : 26, 56),
  );
  for (const offset of axis.offsets(0, hw))
    d.cell({ x: axis.x(offset), y, width: axis.size, height }, cellStyle(row, offset, external), String(offset));
  axis.drawFolds(d, y + height / 2 + 3, hw);
  d.text(axis.x(hw) + 8, y + height / 2 + 4, `end ${row.log.isUnknown ? "?" : hw}`, "small soft");
  d.text(d.width, y + height / 2 + 5, lagText, `end ${row.owner?.problem ? "bold loss" : ""}`);
  d.anchors.set(row.name, { x: axis.x(committed ?? position ?? hw) + 12, y: y - 11, side: "right" });
  if (committed !== null) {
    d.path(`M${axis.x(committed) - 1} ${bottom + 2}V${y - 16}l12 5l-10 5V${bottom + 2}Z`, "solid");
    const fits = axis.x(committed) > left + 60;
    d.text(axis.x(committed) + (fits ? -6 : 16), y - 4, `committed ${committed}`, `small bold ${fits ? "end" : ""}`);
    if (!fits) d.anchorAtText(row.name, "right");
  }
  if (position === null) return;
  const x = axis.x(position);
  if (committed !== null) d.path(`M${axis.x(committed)} ${bottom + 1}H${x}`, `synced ${gap ? "loss" : ""}`);
  d.pointer(x, bottom + 2, row.owner && !row.owner.problem ? "solid" : "hollow");
  const text = `${progress} ${position}`;
  const isFlipped = x + 10 + textWidth(text, 12) > d.width;
  d.text(x + (isFlipped ? -10 : 10), bottom + 14, text, `small ${isFlipped ? "end" : ""}`);
  if (gap)
    d.label(
      x - 12 - (isFlipped ? textWidth(text, 13) : 0),
      bottom + 15,
      `${Math.abs(gap)} ${external || (row.owner && mayReturn(row.owner)) ? "may" : "will"} be ${gap > 0 ? "processed again" : "skipped"}`,
      "small bold loss halo",
      1,
    );
}

/**
 * The middles of a column of cards, as near to their `ideal` as possible. Cards move up to end above `bottom` if they can.
 * @param {{ideal: number, height: number}[]} cards `height` is the least distance to the next card. @param {number} bottom
 */
function stack(cards, bottom) {
  const spare = bottom + 15 - CARDS_TOP - sum(cards.map((card) => card.height));
  const gap = clamp(spare / cards.length, 0, MARKER_HEIGHT);
  let free = CARDS_TOP;
  return cards.map(({ ideal, height }, i) => {
    const needed = sum(cards.slice(i).map((card) => card.height + gap)) - gap;
    const y = Math.max(free, Math.min(ideal, bottom + 15 - needed));
    free = y + height + gap;
    return y;
  });
}

/** Returns the y below the last member. @param {Drawing} d @param {Scene} scene @param {Group} group @param {Map<Row, Point>} logs @param {number} bottom */
function drawMembers(d, { player, session, narrow }, { members, former, rows, state }, logs, bottom) {
  /** @param {Client} client */
  const failuresOf = ({ name }) => player.get(`client/${name}/failures`);
  /** @param {Client} client @param {number} y */
  const drawFailures = (client, y) =>
    failuresOf(client) && d.text(0, y + 44, `has failed ${count(failuresOf(client), "time")}`, "small bold loss halo");
  const unowned = [...logs].find(([row]) => !row.owner)?.[1].y ?? 0; // members without partitions wait beside these
  const placed = members
    .map((member) => {
      const ends = [...logs]
        .filter(([row]) => row.owner === member)
        .map(([{ isRevoking }, end]) => ({ ...end, isRevoking }));
      const ideal = ends.length ? sum(ends.map((end) => end.y)) / ends.length : unowned;
      return { member, ends, ideal, height: (member.problem || failuresOf(member.client)) && !narrow ? 72 : 52 };
    })
    .sort((a, b) => (a.ideal || Infinity) - (b.ideal || Infinity))
    .slice(0, LOGS_MAX);
  const gone = former.slice(0, 3);
  const cards = [
    ...placed,
    ...gone.map((client) => ({ ideal: unowned, height: failuresOf(client) && !narrow ? 72 : 52 })),
  ];
  const middles = stack(cards, bottom);
  for (const [i, { member, ends }] of placed.entries()) {
    const { client, problem, since, label } = member;
    const y = middles[i];
    const width = d.client({ x: 0, y }, label, !problem, session.target(client.name), narrow ? 8 : 14);
    const owned = rows.filter((row) => row.owner === member).length;
    for (const end of ends) {
      d.curve({ x: width, y }, end, problem || end.isRevoking ? "blocked" : "strong");
      if (problem) d.path(crossPath((width + end.x) / 2, (y + end.y) / 2, 5), "cross fault");
    }
    if (narrow) {
      const unassigned = owned ? "" : REBALANCING.includes(state) ? "waiting" : "idle";
      d.text(0, y + 28, problem || unassigned, `small halo ${problem ? "bold fault" : "soft"}`);
      continue;
    }
    if (!problem) {
      drawFailures(client, y);
      d.text(
        0,
        y + 29,
        `${owned ? count(owned, "partition") : "no partition"}${client.external ? "" : `, ${number(client.read)} processed`}`,
        "small soft halo",
      );
      continue;
    }
    const when = since === null ? "" : ` at ${seconds(since - player.zero, 1)} s`;
    d.text(0, y + 29, problem + when, "small bold fault halo");
    const timeout = player.get(`client/${client.name}/session-timeout`) ?? 0;
    if (since !== null && timeout > player.time - since) {
      d.meter(0, y + 33, 150, (player.time - since) / timeout);
      d.text(0, y + 50, `session ends within ${duration(since + timeout - player.time)}`, "small soft halo");
    }
  }
  for (const [i, client] of gone.entries()) {
    const y = middles[placed.length + i];
    d.client({ x: 0, y }, client.name, false, session.target(client.name), narrow ? 8 : 14);
    d.text(0, y + 28, `${client.up || narrow ? "" : `${client.state}, `}not a member`, "small soft halo");
    if (!narrow) drawFailures(client, y);
  }
  return (middles.at(-1) ?? 0) + (cards.at(-1)?.height ?? 0) - 15;
}

/** @type {View} */
export const groupView = {
  name: "group",
  title: "Group",
  subject: "group",
  subjects: (player) => [
    ...new Set([
      // A finished run can still be played back to the time before a deletion.
      ...names(player.latest, "groups").filter((group) => !(player.isLive && player.latest(`group/${group}/deleted`))),
      ...Object.values(player.head.clients ?? {}).flatMap(
        (workload) => workload.group ?? workload["share-group"] ?? [],
      ),
    ]),
  ],
  empty: {
    text: "There are no consumer groups.",
    detail: "A group appears when a consumer with a group.id joins it or commits an offset.",
  },
  render(d, scene) {
    const { narrow } = scene;
    const group = groupOf(scene);
    const title = [
      !narrow && `${group.protocol === "share" ? "Share group" : "Group"} ${shorten(group.name, 40)}`,
      group.protocol === "consumer" && "KIP-848",
      group.state,
      `${group.protocol === "classic" ? "generation" : "epoch"} ${group.generation}`,
      group.coordinator && `coordinator ${group.coordinator}`,
    ]
      .filter(Boolean)
      .join(" · ");
    d.text(0, 14, title, "soft");
    d.anchorAtText(group.name, "right");
    const clients = [...group.members.map((member) => member.client), ...group.former];
    const subjects = [
      `group:${group.name}`,
      ...group.rows.map((row) => row.name),
      ...clients.map((client) => `client:${client.name}`),
    ];
    const events = !scene.session.other && recentEvents(scene, subjects);
    if (group.protocol === "share") return { ...renderShareGroup(d, scene, group.members, 24), details: events };
    const rows = group.rows.length > LOGS_MAX ? group.rows.toSorted((a, b) => b.lag - a.lag) : group.rows;
    const drawn = [...Map.groupBy(rows.slice(0, LOGS_MAX), (row) => row.owner).values()].flat();
    const notes = [
      group.external && "Brokers see what a client fetches, not what it processes. Its real position may be lower.",
      scene.player.isLive && `Skips and repeats are counted${sinceText(scene.player)}.`,
    ].filter(Boolean);
    const reset = scene.session.source.cluster && resetButton(scene.session, group.name);
    const pitch = clamp((drawingHeight(scene) - 20) / Math.max(1, drawn.length), narrow ? 54 : 58, 380);
    const size = clamp(pitch - 56, narrow ? 22 : 26, narrow ? 110 : 180);
    const isRoomy = pitch - size >= 76;
    const start = narrow ? 84 : 184;
    const longest = Math.max(0, ...drawn.map((row) => textWidth(row.name)));
    const left = start + (narrow ? (isRoomy ? 4 : 22) : 16 + Math.min(150, longest));
    d.text(d.width, 14, "Lag", "bold end");
    const margins = drawn.map((row) => textWidth(`end ${row.hw}`, 13) + textWidth(row.lagText, 16) + 20);
    const right = d.width - Math.max(narrow ? 76 : 112, ...d.shared("margin", margins));
    /** @type {Map<Row, Point>} */ const logs = new Map();
    for (const [i, row] of drawn.entries()) {
      const y = 32 + i * pitch + (pitch - size) / 2 - 2;
      const name = narrow && !isRoomy ? String(numberOf(row.name)) : shortenStart(row.name, 20);
      const note = row.isRevoking ? "revoking" : !row.owner && group.members.length ? "no owner" : "";
      if (narrow && isRoomy) d.text(left, y - 22, name, "bold");
      else d.text(left - 8, y + size / 2 + 5, name, "bold end");
      d.text(left - 8, y + size / 2 + 19, narrow && !row.isRevoking ? "" : note, "small bold end halo");
      drawLog(d, scene, row, { x: left, y, width: right - left, height: size }, group);
      logs.set(row, { x: start, y: y + size / 2 });
    }
    const extent = 36 + Math.max(1, drawn.length) * pitch;
    const bottom = Math.max(extent, drawMembers(d, scene, group, logs, extent));
    const height = d.legend(bottom, {
      "before the committed offset": "e0 dim",
      "not committed by the group yet": "e0",
      [group.external ? "fetched twice" : "processed twice"]: repeatStyle(group.external),
      ...(drawn.some((row) => row.redone.total) && { "processed again after an abort": "refetched" }),
      skipped: "removed",
      ...(drawn.some((row) => row.gap) && { "at risk of being repeated or skipped": "danger" }),
      ...cleanupLegend(drawn.map((row) => row.log)),
    });
    const rest = rows
      .slice(LOGS_MAX)
      .map((row) => [row.name, row.owner?.label, String(row.position ?? ""), String(row.committed ?? ""), row.lagText]);
    return {
      height,
      headline: headlineOf(scene, group),
      details: [
        notes.length
          ? h("div.group-details", {}, events, h("div", {}, reset, h("p.soft", {}, notes.join(" "))))
          : events,
        rest.length > 0 && table(["Partition", "Owner", capitalize(group.progress), "Committed", "Lag"], rest),
      ],
    };
  },
  lanes({ player, focus }) {
    const clientStates = names(player.latest, "clients").map((name) => `client/${name}/state`);
    return names(player.latest, `group/${focus}/partitions`)
      .slice(0, 4)
      .map((name) => ({
        name,
        segments: player.segments([`owner/${name}/${focus}`, `group/${focus}/state`, ...clientStates], (get) => {
          const owner = get(`owner/${name}/${focus}`);
          const protocol = get(`group/${focus}/protocol`);
          const isPaused = !protocol || (protocol === "consumer" && (!owner || owner.is_revoking));
          if (isPaused && REBALANCING.includes(get(`group/${focus}/state`)))
            return { text: "rebalance", tone: "hatched" };
          if (!owner) return null;
          return isRunning(get(`client/${owner.client}/state`))
            ? { text: owner.label }
            : { text: `${owner.label} down, still assigned`, tone: "loss" };
        }),
      }));
  },
  shows: (mark, focus) => mark.kind === "rebalance" && mark.subject === focus,
};
