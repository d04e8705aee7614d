// Transactions view: why is my consumer stuck? Transactions are above the log, and what consumers get is below it.

import { epochStyle, textWidth } from "../draw/drawing.js";
import { count, duration, naturalOrder, SECOND, shorten } from "../format.js";
import { clamp } from "../model/arrays.js";
import { consumersOf, hasSeveralConsumers, hasSeveralProducers } from "../model/parties.js";
import {
  absenceAt,
  blockingFault,
  clientOf,
  faultsOf,
  finalEnd,
  knownFrom,
  names,
  nodesWith,
  partitionNames,
  partitionOf,
  placeIn,
  progressName,
  unknownLogHeadline,
} from "../model/state.js";

/** @typedef {{offset: number, epoch: number, span: Span | undefined, isMarker: boolean, isUnknown: boolean, client: string}} Cell */
/** @typedef {{y: number, height: number}} Row */

const PRODUCERS_MAX = 4;
const FENCING_ERRORS = ["PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"];
/** How long a fencing, or a fenced producer's last rejected request, makes the headline. */
const FENCING_SHOWN = 10 * SECOND;

/**
 * Indexed by span number. A log has no client IDs, so a span that was found there is named after the next client with
 * its transactional ID, or after that ID.
 * @param {Get} get @param {string} partition @returns {Span[]}
 */
function spansOf(get, partition) {
  const spans = Array.from({ length: get(`spans/${partition}`) ?? 0 }, (_, i) => get(`span/${partition}/${i}`));
  if (!spans[0]?.is_found) return spans;
  const clients = new Map(spans.toReversed().flatMap(({ id, client }) => (client ? [[id, client]] : [])));
  return spans.map((one) =>
    one.is_found ? { ...one, client: one.client || clients.get(one.id) || one.id || "?" } : one,
  );
}

/** The first transaction of another producer that has taken over a producer's transactional.id. @param {Span[]} spans @param {Span} last The producer's last one. */
const successorOf = (spans, last) =>
  spans.find((one) => one.id === last.id && one.client && one.client !== last.client && one.since > last.since);

/** Whether a transaction is open in the log, although its coordinator has none open. @param {Player} player @param {Span} span */
function isHanging(player, span) {
  const state = player.change(`transaction/${span.id}/state`);
  return (
    span.marker === null &&
    ["CompleteAbort", "CompleteCommit", "Empty"].includes(state?.value) &&
    (span.is_found ? state?.t === 0 : (state?.t ?? 0) < span.since)
  );
}

/** A producer's requests that a `hold` fault keeps from the leader, oldest first. @param {Player} player @param {Partition} partition @param {string} client */
function heldRequests(player, { name, elected }, client) {
  const fault = faultsOf(player.get).find(
    ({ verb, sides: [from = [], to = []] }) => verb === "hold" && from.includes(client) && to.includes(elected ?? ""),
  );
  if (!fault) return [];
  const appended = player.records.batches(name).findLast((batch) => batch.client === client && batch.t <= player.time);
  const since = Math.max(fault.since, appended?.t ?? 0);
  return player.delivered.filter(
    ({ kind, from, to, left, arrived }) =>
      kind === "record" && from === client && to === elected && since < arrived && left <= player.time,
  );
}

/** Beside the end of the log, where it will be appended. @param {Drawing} d @param {OffsetAxis} axis @param {number} end @param {number} y @param {string} text */
function drawHeldRequest(d, axis, end, y, text) {
  const x = Math.min(axis.x(end) + 4, d.width - axis.size);
  d.rect(x, y - 10, axis.size - 4, 20, "faulted", { rx: 3 });
  d.text(x + axis.size / 2 - 2, y + 4, "…", "bold fault middle");
  d.label(x + axis.size - 4, y + 26, text, "small bold fault halo", 1);
}

/** @param {Drawing} d @param {OffsetAxis} axis @param {Cell} cell @param {Row} row @param {string} label */
function drawRecord(d, axis, { offset, epoch, span }, { y, height }, label, style = "") {
  const x = axis.x(offset);
  d.cell(
    { x, y, width: axis.size, height },
    style || (span?.outcome === "aborted" ? "hatched" : span?.outcome === "open" ? "pending" : epochStyle(epoch)),
    label,
  );
  if (span?.outcome === "open") d.path(`M${x + axis.size - 10} ${y + 1}h9v9Z`, "solid");
}

/** @param {Drawing} d @param {Scene} scene @param {OffsetAxis} axis @param {Span[]} spans Those of one producer. @param {Cell[]} cells @param {number} y @param {number} logTop */
function drawProducer(d, { player, session, narrow, get, focus }, axis, spans, cells, y, logTop) {
  const last = spans[spans.length - 1];
  const { id, client: name } = last;
  const client = clientOf(player, name);
  const target = last.is_found && !names(get, "clients").includes(name) ? {} : session.target(name);
  const width = d.client({ x: 0, y }, name || "?", client.up && !client.isGone, target, narrow ? 3 : 8);
  const isIsolated = nodesWith(get, "broker").every((broker) => blockingFault(faultsOf(get), name, broker));
  const isFenced =
    successorOf(spansOf(get, focus), last) ||
    (FENCING_ERRORS.includes(client.error?.name ?? "") &&
      !hasSeveralProducers(player, name) &&
      last.marker !== null &&
      last.since < (client.error?.t ?? 0));
  const problem = !client.up ? client.state : isIsolated || client.isGone ? "disconnected" : isFenced ? "fenced" : "";
  if (!narrow) {
    d.text(width + 8, y - 2, problem || "producer", `small bold ${problem && "fault"}`);
    d.text(width + 8, y + 12, shorten(`id ${id}`, (196 - width) / 6.5), "small soft");
  }
  const partition = partitionOf(get, focus);
  const [held] = heldRequests(player, partition, name);
  if (held) drawHeldRequest(d, axis, partition.log.end, y, `request delayed for ${duration(player.time - held.left)}`);
  let free = 0;
  for (const span of spans) {
    const own = cells.filter((cell) => cell.span === span);
    if (!own.length || span.outcome === "unknown") continue;
    const isOpen = span.marker === null;
    const from = axis.x(span.first) + axis.size / 2;
    const to = span.marker === null ? d.width - 8 : axis.x(span.marker) + axis.size / 2;
    d.path(`M${from} ${y}H${to}${isOpen ? "m-6 -4l6 4l-6 4" : ""}`, `span ${isOpen ? "dashed" : ""}`, "links");
    const timeout = Number(client.config["transaction.timeout.ms"]) * 1000;
    const label = isOpen
      ? `open for ${span.is_found ? "over " : ""}${duration(player.time - span.since)}${isHanging(player, span) ? ", hanging" : timeout ? `, timeout ${duration(timeout)}` : ""}`
      : span.outcome;
    if (isOpen || (free <= from && textWidth(label, 13) < to - from + axis.size - 6)) {
      d.label(from - 6, y - 12, label, `small halo ${isOpen ? "bold" : ""}`);
      free = from + textWidth(label, 13);
    }
    for (const { offset, isMarker } of own) {
      const x = axis.x(offset) + axis.size / 2;
      d.path(`M${x} ${y}V${logTop}`, "rule", "links");
      if (isMarker)
        d.cell({ x: x - 10, y: y - 10, width: 20, height: 20 }, "marker", span.outcome === "committed" ? "✓" : "✕");
      else d.path(`M${x - 5} ${y}a5 5 0 1 0 10 0a5 5 0 1 0 -10 0`, isOpen ? "hollow" : "solid");
    }
  }
}

/**
 * A row for each isolation level. If no consumer uses read_uncommitted, a second read_committed one takes its row.
 * @param {Scene} scene @param {Partition} partition
 */
function readersOf({ player, get }, partition) {
  // Consumers that share a client ID may differ in their isolation levels and positions.
  const clients = consumersOf(player, partition.topic).filter(
    (one) =>
      one.reads.includes(partition.topic) &&
      one.label === one.name &&
      (!one.external ||
        (!hasSeveralConsumers(get, one.name) && get(`position/${partition.name}/${one.name}`) !== undefined)),
  );
  const strict = clients.filter((one) => one.isolation === "read_committed");
  strict.sort((a, b) => naturalOrder(a.name, b.name));
  const lax = clients.find((one) => one.isolation === "read_uncommitted");
  const second = lax ?? strict.at(1);
  return [
    { level: "read_committed", client: strict.at(0) },
    { level: second?.isolation ?? "read_uncommitted", client: second },
  ];
}

/** Without a consumer at this level, the row shows what one would get. @param {Drawing} d @param {Scene} scene @param {Partition} partition @param {OffsetAxis} axis @param {Cell[]} cells @param {ReturnType<typeof readersOf>[number]} reader @param {Row} row */
function drawReader(d, { player, get, narrow }, partition, axis, cells, { level, client }, row) {
  const { y, height } = row;
  const isStrict = level === "read_committed";
  const limit = isStrict ? partition.lastStable : partition.hw;
  const position = client ? (get(`position/${partition.name}/${client.name}`) ?? 0) : limit;
  const caption = client
    ? `${shorten(client.name, 14)}${player.isLive ? "" : `: ${count(client.read)}`}`
    : "what a consumer would get";
  if (narrow) d.text(0, y - 4, `${level} · ${caption}`, "small bold halo");
  else {
    d.text(0, y + 12, level, "bold");
    d.text(0, y + 28, caption, "small soft");
  }
  const records = cells.filter(
    (cell) => !cell.isMarker && !cell.isUnknown && !(isStrict && cell.span?.outcome === "aborted"),
  );
  const held = records.filter(
    (cell) => cell.offset >= limit && cell.offset < partition.hw && cell.span?.outcome !== "open",
  );
  for (const cell of records) if (cell.offset < position) drawRecord(d, axis, cell, row, String(cell.offset));
  for (const cell of held) drawRecord(d, axis, cell, row, String(cell.offset), "planned");
  if (held.length && !narrow)
    d.brace(axis.x(held[0].offset), axis.x(held[held.length - 1].offset + 1), y + height + 1, "not readable yet");
  if (!client) return;
  d.pointer(axis.x(position), y + height + 1);
  d.label(axis.x(position) - 10, y + height + 13, `${progressName([client])} ${position}`, "small halo", 1);
  d.anchors.set(client.name, { x: axis.x(position), y });
}

/** @param {Player} player @param {Span[]} spans @returns {Headline | undefined} */
function fencingHeadline(player, spans) {
  for (const last of new Map(spans.map((span) => [`${span.client}/${span.id}`, span])).values()) {
    const successor = last.client && successorOf(spans, last);
    const { up, error } = clientOf(player, last.client);
    if (!successor || !up) continue;
    const rejection = error && FENCING_ERRORS.includes(error.name) && error.t > last.since ? error : undefined;
    if (player.time - Math.max(successor.since, rejection?.t ?? 0) > FENCING_SHOWN) continue;
    return {
      text: `${successor.client} has fenced ${last.client}, which has the same transactional.id.`,
      detail: rejection
        ? `${last.client} is still running, but its ${rejection.api} request was rejected with ${rejection.name}.`
        : `${last.outcome === "aborted" ? `The last transaction of ${last.client} was aborted. ` : ""}Brokers will reject its writes, because its producer epoch is old.`,
    };
  }
  return undefined;
}

/** @param {Scene} scene @param {Partition} partition @param {Span[]} spans @returns {Headline} */
function headlineOf({ player }, partition, spans) {
  const { name, lastStable, hw } = partition;
  const span = lastStable < hw ? spans.findLast((one) => one.first === lastStable) : undefined;
  if (span && isHanging(player, span))
    return {
      text: `A hanging transaction holds read_committed consumers at offset ${lastStable}.`,
      detail: `The coordinator has no open transaction for ${span.client}, so no timeout will end this one.`,
      tone: "loss",
    };
  const fencing = fencingHeadline(player, spans);
  if (fencing) return fencing;
  if (lastStable < hw) {
    const { up, isGone, state } = clientOf(player, span?.client ?? "");
    const fate = !up ? `, and ${state === "killed" ? "was" : "is"} ${state}` : isGone ? ", and has disconnected" : "";
    const owner = !span
      ? ""
      : span.marker === null
        ? `${span.client} opened it ${span.is_found ? "over " : ""}${duration(player.time - span.since)} ago${fate}. `
        : "Its marker is not replicated yet. ";
    return {
      text: `An open transaction holds read_committed consumers at offset ${lastStable}.`,
      detail: `${owner}read_uncommitted consumers can read ${count(hw - lastStable, "offset")} further, to the high watermark.`,
    };
  }
  const first = knownFrom(player.get, partition);
  const scope = first === Infinity ? " since this page opened" : first ? ` from offset ${first} on` : "";
  if (!spans.length)
    return {
      text: `No transaction has been seen in ${name}${scope}.`,
      detail: "Both isolation levels read up to the high watermark.",
    };
  const delayed = [...new Set(spans.map((one) => one.client))].find(
    (one) => heldRequests(player, partition, one).length,
  );
  if (delayed)
    return {
      text: `No transaction is open, but a Produce request of ${delayed} is still on its way.`,
      detail: "A producer cannot take back a request that it has sent, even after it has timed out.",
    };
  const [committed, aborted] = ["committed", "aborted"].map(
    (outcome) => spans.filter((span) => span.outcome === outcome && (span.marker ?? 0) >= partition.log.start).length,
  );
  const detail = spans.every((span) => !span.client)
    ? "This trace has the markers only: it does not say which records belong to which transaction."
    : aborted
      ? "Aborted records stay in the log. read_committed skips them; read_uncommitted delivers them."
      : "The last stable offset equals the high watermark, so both isolation levels read the same records.";
  return { text: `${count(committed, "transaction")} committed and ${aborted} aborted in ${name}${scope}.`, detail };
}

/** @type {View} */
export const transactionsView = {
  name: "transactions",
  title: "Transactions",
  subject: "partition",
  subjects(player, internal) {
    const all = partitionNames(player.latest, internal);
    const transactional = all.filter((name) => player.latest(`spans/${name}`));
    return transactional.length ? transactional : all;
  },
  empty: {
    text: "There are no transactions.",
    detail: "They appear when a producer with a transactional.id writes to a topic.",
  },
  render(d, scene) {
    const { player, get, focus, narrow, session } = scene;
    const partition = partitionOf(get, focus);
    const unknown = unknownLogHeadline([partition]);
    if (unknown) return { height: 0, headline: unknown };
    const { log, hw, lastStable } = partition;
    const spans = spansOf(get, focus);
    const left = narrow ? 50 : 210;
    const fitting = player.isComplete ? Math.floor((d.width - left - 16) / (finalEnd(player, focus) + 2)) : 0;
    const aborted = spans.findLast((span) => span.outcome === "aborted");
    const axis = d.axis(
      focus,
      [lastStable, hw, log.end, ...(aborted ? [aborted.marker ?? hw, aborted.first] : [])],
      left,
      d.width - left - 16,
      clamp(Math.max(textWidth(String(log.end), 12) + 8, fitting), narrow ? 24 : 30, 56),
    );
    const cells = [...axis.offsets(log.start, log.end)].map((offset) => {
      const ended = spans.findLast((span) => span.marker === offset);
      const place = placeIn(partition, offset);
      const batch = player.records.batchAt(place);
      return {
        offset,
        epoch: place.epoch,
        span: ended ?? spans[batch?.span ?? -1],
        isMarker: Boolean(ended),
        isUnknown: player.isLive && !ended && (!batch || spans[batch.span ?? -1]?.outcome === "unknown"),
        client: batch?.client ?? "",
      };
    });
    const all = [
      ...Map.groupBy(
        spans.filter((span) => span.client),
        (span) => `${span.client}/${span.id}`,
      ).values(),
    ];
    const producers = (
      all.length > PRODUCERS_MAX ? all.filter((own) => cells.some((cell) => cell.span && own.includes(cell.span))) : all
    ).slice(0, PRODUCERS_MAX);
    const pitch = clamp((scene.height - 90) / (producers.length * 0.75 + 3), narrow ? 74 : 54, 132);
    const size = clamp(pitch - 48, 30, 72);
    /** @param {number} index */
    const row = (index) => ({ y: top + index * pitch, height: size });
    const top = 46 + producers.length * pitch * 0.75;
    const bottom = top + 2 * pitch + size + 2;
    d.rect(axis.x(lastStable), 24, axis.x(hw) - axis.x(lastStable), bottom - 24, "wash", {}, "back");
    for (const [i, own] of producers.entries()) drawProducer(d, scene, axis, own, cells, 58 + i * pitch * 0.75, top);

    d.node({ x: 20, y: top + 15 }, 18, log.node, log.up ? "leads" : "down", session.target(log.node));
    if (!narrow) {
      d.text(48, top + 13, shorten(focus, 20), "small bold");
      d.text(48, top + 27, "leader's log", "small soft");
    }
    for (const cell of cells) {
      const label = cell.isMarker
        ? cell.span?.outcome === "committed"
          ? "✓"
          : "✕"
        : cell.isUnknown
          ? absenceAt(log, cell.offset)
            ? ""
            : "?"
          : cell.client.slice(0, 3);
      drawRecord(
        d,
        axis,
        cell,
        row(0),
        label,
        cell.isMarker
          ? "marker"
          : cell.offset >= hw
            ? `${epochStyle(cell.epoch)} open`
            : cell.isUnknown
              ? "compacted"
              : "",
      );
      d.text(axis.x(cell.offset) + axis.size / 2, top + size + 13, cell.offset, "small soft middle");
    }
    axis.drawFolds(d, top + size / 2 + 3, log.end);
    for (const [i, reader] of readersOf(scene, partition).entries())
      drawReader(d, scene, partition, axis, cells, reader, row(i + 1));
    const isClose = axis.x(hw) - Math.max(170, axis.x(lastStable)) < 160;
    d.verticalLine(axis.x(lastStable), isClose ? 18 : 2, top + pitch + size + 2, "watermark dashed");
    d.verticalLine(axis.x(hw), 2, bottom, "watermark");
    d.label(axis.x(lastStable) - 7, isClose ? 29 : 13, `last stable offset ${lastStable}`, "bold halo", 1);
    d.label(axis.x(hw) - 7, 13, `high watermark ${hw}`, "bold halo", 1);
    d.anchors.set("last-stable-offset", { x: axis.x(lastStable), y: top + pitch + 4 });
    d.anchors.set("high-watermark", { x: axis.x(hw), y: top + 2 * pitch + 4 });
    const height = d.legend(bottom + 22, {
      "committed, or not in a transaction": "e0",
      "transaction open": "pending",
      aborted: "hatched",
      "not replicated yet": "e0 open",
      "✓ commit or ✕ abort marker": "marker",
      ...(cells.some((cell) => cell.isUnknown) && { "removed, or not read (?)": "compacted" }),
    });
    return { height, headline: headlineOf(scene, partition, spans) };
  },
  lanes({ player, focus }) {
    /** @type {Record<string, string>} */ const tones = { open: "open", aborted: "hatched" };
    const producers = Map.groupBy(
      spansOf(player.latest, focus).filter((span) => span.client && span.until !== 0),
      (span) => span.client,
    );
    return [...producers].slice(0, 3).map(([name, spans]) => ({
      name,
      segments: spans.map(({ since, until, outcome }) => ({
        from: since,
        to: until ?? player.length,
        text: until ? `${outcome}, ${duration(until - since)}` : outcome,
        tone: tones[outcome],
      })),
    }));
  },
  shows: (mark, focus) => mark.subject === focus && ["abort", "election"].includes(mark.kind),
};
