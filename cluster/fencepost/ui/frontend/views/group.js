// Group view: which member reads which partition, and what will be repeated or skipped?

import { h, table } from "../draw/dom.js";
import { crossPath, textWidth } from "../draw/drawing.js";
import { offsetAxis } from "../draw/offset-axis.js";
import { are, count, duration, listed, naturalOrder, number, SECOND, seconds, shorten } from "../format.js";
import { clamp, sum } from "../model/arrays.js";
import { blockingFault, clientOf, clientsOf, faultsOf, isRunning, isUp, names, partitionOf } from "../model/state.js";
import { recentEvents } from "./events.js";

/** @typedef {ReturnType<typeof groupOf>} Group */
/** @typedef {Group["rows"][number]} Row */

const REBALANCING = ["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"];
/** More partitions than this are listed in a table. */
const LOGS_MAX = 12;

/** @param {Get} get @param {string} group @param {string} name */
function progressOf(get, group, name) {
  const { hw, log } = partitionOf(get, name);
  /** @type {number | null} */ const committed = get(`committed/${name}/${group}`) ?? null;
  /** @type {number | null} */ const position = get(`cursor/${name}/${group}`) ?? null;
  return { hw, start: log.start, committed, position, lag: Math.max(0, hw - (committed ?? position ?? log.start)) };
}

/** @param {Get} get @param {string} group */
export const groupLag = (get, group) =>
  sum(names(get, `group/${group}/partitions`).map((name) => progressOf(get, group, name).lag));

/** @param {Get} get @param {string} key @returns {{total: number, ranges: Offsets[]}} */
const rangesAt = (get, key) => get(key) ?? { total: 0, ranges: [] };

/** @param {Scene} scene */
function groupOf({ player, get, focus }) {
  /** @type {Get} */ const field = (key) => get(`group/${focus}/${key}`);
  /** @type {{id: string, client: string, label: string}[]} */ const roster = field("roster") ?? [];
  /** @type {string} */ const coordinator = field("coordinator") ?? "";
  const members = roster
    .map(({ id, client: name, label }) => {
      const client = clientOf(player, name);
      const fault = blockingFault(faultsOf(get), name, coordinator);
      const hasLeft = client.external && !client.brokers.length && isUp(get, coordinator);
      const problem = !client.up ? client.state : fault ? "unreachable" : hasLeft ? "disconnected" : "";
      const since = fault?.since ?? player.change(`client/${name}/${client.up ? "brokers" : "state"}`)?.t ?? 0;
      return { id, label, client, problem, since };
    })
    .sort((a, b) => naturalOrder(a.label, b.label));
  const rows = names(get, `group/${focus}/partitions`).map((name) => {
    const progress = progressOf(get, focus, name);
    const owner = members.find((member) => member.id === get(`owner/${name}/${focus}`)?.id);
    const { position, committed } = progress;
    const isAbandoned = owner ? Boolean(owner.problem) : !members.length;
    return {
      name,
      owner,
      ...progress,
      /** Records that the next owner will repeat (positive) or skip (negative). */
      gap: isAbandoned && position !== null && committed !== null ? position - committed : 0,
      repeated: rangesAt(get, `repeated/${name}/${focus}`),
      skipped: rangesAt(get, `skipped/${name}/${focus}`),
    };
  });
  return {
    name: focus,
    members,
    rows,
    coordinator,
    state: String(field("state") || "Empty"),
    generation: Math.max(0, field("generation") ?? 0),
    external: Boolean(field("external")),
  };
}

/** @param {Scene} scene @param {Group} group @returns {Headline} */
function headlineOf({ get, player }, { name, members, rows, state, coordinator, external }) {
  const lag = sum(rows.map((row) => row.lag));
  const lagText = `The lag is ${count(lag)}.`;
  const will = external ? "may" : "will";
  const absent = members.find((member) => member.problem && rows.some((row) => row.owner === member));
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
  if (absent) {
    const owned = rows.filter((row) => row.owner === absent).map((row) => row.name);
    return {
      text: `${absent.label} ${absent.problem === "killed" ? "was" : "is"} ${absent.problem}${outlook ? `: ${outlook}` : `, but still owns ${listed(owned)}`}.`,
      detail: `It keeps ${listed(owned)} until its session times out. The next owner starts at the committed offset.`,
      tone: "loss",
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
    const failing = clientsOf(player).find(
      (client) => client.group === name && client.error && player.time - client.error.t < 3 * SECOND,
    );
    return {
      text: `${name} has no members${outlook && `: ${outlook}`}.`,
      detail: failing
        ? `${failing.name} is getting ${failing.error?.name}.`
        : rows.some((row) => row.committed !== null)
          ? `The next member starts at the committed offsets. ${lagText}`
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
  if (repeated)
    return {
      text: external
        ? `${name} fetched ${count(repeated)} again, and may have processed them twice.`
        : `${name} has processed ${count(repeated)} more than once.`,
      detail: `A member resumed before the position that the group had already reached. ${lagText}`,
      tone: "loss",
    };
  const idle = members.filter((member) => !rows.some((row) => row.owner === member)).map((member) => member.label);
  const sharing = members.length === 1 ? `${members[0].label} reads` : `${members.length} members share`;
  return {
    text: `${sharing} ${count(rows.length, "partition")}${idle.length ? `; ${listed(idle)} ${are(idle.length)} idle` : `, with a lag of ${count(lag)}`}.`,
    detail: "Each partition has one owner in the group. The committed offset is where its next owner would start.",
  };
}

/** @param {Row} row @param {number} offset */
function cellStyle({ committed, position, gap, repeated, skipped }, offset) {
  /** @param {Offsets} range */
  const contains = ({ first, end }) => first <= offset && offset < end;
  const bounds = [committed ?? 0, position ?? 0];
  if (skipped.ranges.some(contains)) return "removed";
  if (gap && contains({ first: Math.min(...bounds), end: Math.max(...bounds) })) return "danger";
  if (repeated.ranges.some(contains)) return "duplicate";
  return offset < (committed ?? 0) ? "e0 dim" : "e0";
}

/** @param {Drawing} d @param {Row} row @param {number} left @param {number} y @param {boolean} external */
function drawLog(d, row, left, y, external) {
  const { hw, start, committed, position, gap, lag } = row;
  const marked = [row.skipped, row.repeated]
    .flatMap(({ ranges }) => ranges.slice(-1))
    .flatMap(({ first, end }) => [first, end]);
  const axis = offsetAxis(
    [hw, committed ?? hw, position ?? hw, ...marked],
    left,
    d.width - left - 112,
    clamp(textWidth(String(hw), 11) + 6, 26, 56),
  );
  for (const offset of axis.offsets(start, hw))
    d.cell({ x: axis.x(offset), y, width: axis.size, height: 26 }, cellStyle(row, offset), String(offset));
  axis.drawFolds(d, y + 16, hw);
  d.text(axis.x(hw) + 8, y + 17, `end ${hw}`, "small soft");
  d.text(d.width, y + 18, number(lag), `end ${row.owner?.problem ? "bold loss" : ""}`);
  d.anchors.set(row.name, { x: axis.x(committed ?? position ?? hw) + 42, y: y + 2 });
  if (committed !== null) {
    d.path(`M${axis.x(committed) - 1} ${y + 28}v-44l12 5l-10 5v34Z`, "solid");
    const fits = axis.x(committed) > 104;
    d.text(axis.x(committed) + (fits ? -6 : 16), y - 4, `committed ${committed}`, `small bold ${fits ? "end" : ""}`);
  }
  if (position === null) return;
  const x = axis.x(position);
  if (committed !== null) d.path(`M${axis.x(committed)} ${y + 27}H${x}`, `synced ${gap ? "loss" : ""}`);
  d.pointer(x, y + 28, row.owner && !row.owner.problem ? "solid" : "hollow");
  d.text(x + 10, y + 40, `${external ? "fetched to" : "position"} ${position}`, "small");
  if (gap)
    d.label(
      x - 12,
      y + 41,
      `${Math.abs(gap)} ${external ? "may" : "will"} be ${gap > 0 ? "processed again" : "skipped"}`,
      "small bold loss halo",
      1,
    );
}

/** Returns the y below the last member. @param {Drawing} d @param {Scene} scene @param {Group} group @param {Map<Row, Point>} logs */
function drawMembers(d, { player, session }, { members }, logs) {
  const placed = members
    .map((member) => {
      const ends = [...logs].filter(([row]) => row.owner === member).map(([, end]) => end);
      return { member, ends, ideal: ends.length ? sum(ends.map((end) => end.y)) / ends.length : 0 };
    })
    .sort((a, b) => (a.ideal || Infinity) - (b.ideal || Infinity));
  let free = 58;
  for (const { member, ends, ideal } of placed.slice(0, LOGS_MAX)) {
    const { client, problem, since, label } = member;
    const y = Math.max(free + (ends.length ? 0 : 16), ideal);
    const width = d.client({ x: 0, y }, label, !problem, session.target(client.name));
    for (const end of ends) {
      d.curve({ x: width, y }, end, problem ? "blocked" : "strong");
      if (problem) d.path(crossPath((width + end.x) / 2, (y + end.y) / 2, 5), "cross fault");
    }
    free = y + (problem ? 68 : 54);
    if (!problem) {
      d.text(
        0,
        y + 29,
        `${ends.length ? count(ends.length, "partition") : "no partition"}${client.external ? "" : `, ${number(client.read)} processed`}`,
        "small soft halo",
      );
      continue;
    }
    d.text(0, y + 29, `${problem} at ${seconds(since - player.zero, 1)} s`, "small bold fault halo");
    const timeout = player.get(`client/${client.name}/session-timeout`) ?? 0;
    if (timeout > player.time - since) {
      d.meter(0, y + 33, 150, (player.time - since) / timeout);
      d.text(0, y + 50, `session ends within ${duration(since + timeout - player.time)}`, "tiny soft");
    }
  }
  return free - 8;
}

/** @type {View} */
export const groupView = {
  name: "group",
  title: "Group",
  subject: "group",
  subjects: (player) => [
    ...new Set([
      ...names(player.latest, "groups"),
      ...Object.values(player.head.clients ?? {}).flatMap((workload) => workload.group ?? []),
    ]),
  ],
  empty: {
    text: "There are no consumer groups.",
    detail: "A group appears when a consumer with a group.id joins it or commits an offset.",
  },
  render(d, scene) {
    const { narrow } = scene;
    const group = groupOf(scene);
    const rows = group.rows.length > LOGS_MAX ? group.rows.toSorted((a, b) => b.lag - a.lag) : group.rows;
    const drawn = [...Map.groupBy(rows.slice(0, LOGS_MAX), (row) => row.owner).values()].flat();
    const pitch = narrow ? 78 : clamp((scene.height - 70) / Math.max(1, drawn.length), 58, 96);
    const left = narrow ? 0 : 200 + Math.min(150, Math.max(0, ...drawn.map((row) => textWidth(row.name))));
    d.text(
      0,
      14,
      [
        !narrow && `Group ${shorten(group.name, 40)}`,
        group.state,
        `generation ${group.generation}`,
        group.coordinator && `coordinator ${group.coordinator}`,
      ]
        .filter(Boolean)
        .join(" · "),
      "soft",
    );
    d.text(d.width, 14, "Lag", "bold end");
    /** @type {Map<Row, Point>} */ const logs = new Map();
    for (const [i, row] of drawn.entries()) {
      const y = (narrow ? 56 : 46) + i * pitch;
      if (narrow)
        d.text(
          0,
          y - 19,
          `${row.name} → ${row.owner ? `${row.owner.label} ${row.owner.problem}` : "no owner"}`,
          `small bold ${row.owner?.problem ? "fault" : ""}`,
        );
      else d.text(left - 8, y + 18, row.name.length > 20 ? `…${row.name.slice(-19)}` : row.name, "bold end");
      drawLog(d, row, left, y, group.external);
      logs.set(row, { x: 184, y: y + 13 });
    }
    const bottom = Math.max(
      106 + Math.max(0, drawn.length - 1) * pitch,
      narrow ? 0 : drawMembers(d, scene, group, logs),
    );
    const height = d.legend(bottom, {
      "before the committed offset": "e0 dim",
      "not committed by the group yet": "e0",
      [group.external ? "fetched twice" : "processed twice"]: "duplicate",
      skipped: "removed",
    });
    const rest = rows
      .slice(LOGS_MAX)
      .map((row) => [
        row.name,
        row.owner?.label,
        String(row.position ?? ""),
        String(row.committed ?? ""),
        number(row.lag),
      ]);
    return {
      height,
      headline: headlineOf(scene, group),
      details: [
        group.external &&
          h("p.soft", {}, "Brokers see what a client fetches, not what it processes. Its real position may be lower."),
        !scene.session.other && recentEvents(scene),
        rest.length > 0 && table(["Partition", "Owner", "Position", "Committed", "Lag"], rest),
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
          if (REBALANCING.includes(get(`group/${focus}/state`))) return { text: "rebalance", tone: "hatched" };
          if (!owner) return null;
          return isRunning(get(`client/${owner.client}/state`))
            ? { text: owner.label }
            : { text: `${owner.label} down, still assigned`, tone: "loss" };
        }),
      }));
  },
  shows: (mark, focus) => mark.kind === "rebalance" && mark.subject === focus,
};
