// The partition at one frame of a graded run: the producer, the controller, the logs, and the effect of a call.

import { Drawing, epochStyle, textWidth } from "../draw/drawing.js";
import { count } from "../format.js";
import { clamp } from "../model/arrays.js";

/** @typedef {import("./attempt.js").Attempt} Attempt */
/** @typedef {{first: number, end: number, size: number, height: number, x(offset: number): number}} LogWindow */

const [NODE_X, LOG_X, TOP, ROW, CELL] = [156, 188, 74, 84, 40];
const CONTROLLER = { x: 22, y: TOP + ROW + 62 };

/** @param {ReplayFrame} frame */
const heightOf = ({ replicas }) => TOP + Math.max(2, Object.keys(replicas).length - 1) * ROW + CELL + 12;

/** @param {ReplayReplica} replica */
export const endOf = ({ runs }) => runs.at(-1)?.[1] ?? 0;

/** The offsets that matter at this frame, with a few before them. @param {Attempt} attempt @param {number} width @returns {LogWindow} */
function logWindow({ frames, position, call, shown }, width) {
  const ends = Object.values(frames[position].replicas).map(endOf);
  const last = Math.max(...ends);
  const isDecisive = call && call.index === shown?.diagnosis?.call?.index;
  const lost = isDecisive ? shown.diagnosis?.records[0]?.[0] : undefined;
  const marks = call?.rule === "truncate_to" && call.has_returned ? [call.result] : [];
  const lowest = lost ?? Math.min(...ends, ...marks, call?.arguments.current ?? last);
  const cells = clamp(last - Math.max(0, lowest - 2), 8, Math.max(8, Math.floor(width / 22)));
  const first = Math.max(0, lost === undefined ? last - cells : Math.min(last - cells, lost - 2));
  const size = Math.min(CELL, width / cells);
  const height = heightOf(frames[position]);
  return { first, end: first + cells, size, height, x: (offset) => LOG_X + clamp(offset - first, 0, cells) * size };
}

/** @param {string} name @param {ReplayFrame} frame @param {RuleCall | undefined} call */
function roleOf(name, { replicas, metadata }, call) {
  const { role, epoch } = replicas[name];
  if (call?.rule === "elect" && call.result === name) return "your choice";
  if (role === "leader") return `${metadata.leader === name ? "leader" : "former leader"}, leader epoch ${epoch}`;
  if (call?.arguments.joining?.includes(name)) return "follower, joining";
  if (metadata.isr.includes(name)) return "follower, in the ISR";
  return metadata.elr.includes(name) ? "follower, in the ELR" : "follower, not in the ISR";
}

/** @param {Drawing} d @param {number} x @param {number} y @param {string} text */
export function faultLabel(d, x, y, text) {
  d.path(`M${x + 7} ${y - 13}l-7 9h4l-2 7l8 -10h-4l3 -6Z`, "solid fault");
  d.text(x + 15, y, text, "bold small fault halo");
}

/** @param {Drawing} d @param {Attempt} attempt @param {LogWindow} view @param {string} name @param {number} y @param {ReplayFault[]} faults */
function drawReplica(d, { frames, position, call, shown, time }, view, name, y, faults) {
  const frame = frames[position];
  const replica = frame.replicas[name];
  const fault = faults.findLast((one) => one.stops_node) ?? (replica.role === "leader" ? undefined : faults.at(-1));
  const leads = replica.role === "leader" && !fault?.stops_node;
  d.node({ x: NODE_X, y: y + CELL / 2 }, 20, name, fault?.stops_node ? "down" : leads ? "leads" : "");
  const role = roleOf(name, frame, call);
  d.text(LOG_X, y - 9, role, leads || role === "your choice" ? "bold halo" : "halo");
  const lost = new Set(shown?.diagnosis?.records.map(String));
  let doomed = 0;
  for (const [i, [epoch, end]] of replica.runs.entries())
    for (let offset = replica.runs[i - 1]?.[1] ?? 0; offset < end; offset++) {
      const isLost = lost.has(String([offset, epoch]));
      doomed += Number(isLost);
      const box = { x: view.x(offset), y, width: view.size, height: CELL };
      if (offset >= view.first && offset < view.end) d.cell(box, isLost ? "danger" : epochStyle(epoch), String(offset));
    }
  const end = endOf(replica);
  const isAhead = time < (shown?.diagnosis?.steps.at(-1)?.time_us ?? 0);
  const right = view.x(view.end);
  const note = end > view.end ? `ends at ${end} →` : "";
  if (end > 0 && end <= view.first) d.text(LOG_X, y + 25, `← ends at ${end}`, "soft halo");
  const hasRoom = end > view.first && right - view.x(end) >= textWidth(fault?.label ?? "", 12.5) + 30;
  if (fault && hasRoom) {
    d.rect(view.x(end) + 6, y + 1, right - view.x(end) - 12, CELL - 2, "cell planned");
    faultLabel(d, view.x(end) + 14, y + 25, fault.label);
  } else if (fault) faultLabel(d, LOG_X, y + CELL + 14, fault.label);
  const isLosing = doomed > 0 && name === (call?.rule === "truncate_to" ? call.node : frame.metadata.leader);
  // A count of only the records written so far would contradict the headline.
  const figure = doomed === lost.size ? `${doomed} ` : "";
  const label = isLosing ? `${figure}${isAhead ? "will be lost" : "lost"}` : note;
  d.text(right - 10, y - 9, label, `halo end ${isLosing ? "bold loss" : "small soft"}`);
}

/** @param {Drawing} d @param {LogWindow} view @param {{offset: number, text: string}} mark @param {{offset: number, text: string} | null} other */
function drawMarks(d, view, mark, other, hasArrow = false) {
  const x = view.x(mark.offset);
  const otherX = view.x(other?.offset ?? 0);
  const isOtherLeft = !other || other.offset <= mark.offset;
  const [width, otherWidth] = [textWidth(mark.text, 14.5), textWidth(other?.text ?? "")];
  const right = clamp(
    x + 4,
    width + (isOtherLeft ? otherWidth + 10 : 0),
    d.width - (isOtherLeft ? 0 : otherWidth + 10),
  );
  d.path(`M${x} 28V${view.height - 4}`, "watermark");
  d.text(right, 18, mark.text, "bold end");
  if (!other) return;
  d.path(`M${otherX} 28V${view.height - 4}`, "cursor dashed soft");
  if (isOtherLeft) d.text(Math.min(otherX + 8, right - width - 10), 18, other.text, "soft end");
  else d.text(clamp(otherX - 8, right + 10, d.width - otherWidth), 18, other.text, "soft");
  const sign = isOtherLeft ? 1 : -1;
  if (!hasArrow || Math.abs(x - otherX) < 20) return;
  d.path(`M${otherX + 5 * sign} 37H${x - 5 * sign}`, "cursor");
  d.path(`M${x - 3 * sign} 37l${-9 * sign} -5v10Z`, "solid");
}

/** @param {Drawing} d @param {LogWindow} view @param {ReplayFrame} frame @param {RuleCall | undefined} call */
function drawEffect(d, view, { replicas, metadata }, call) {
  /** @param {string} text @param {number} offset */
  const mark = (text, offset) => ({ offset, text: `${text} ${offset}` });
  const given = call?.arguments;
  if (call?.rule === "high_watermark" && call.has_returned && call.result !== given.current)
    drawMarks(d, view, mark("high watermark", call.result), mark("was", given.current), true);
  else if (call?.rule === "may_join_isr")
    drawMarks(d, view, mark("high watermark", given.high_watermark), mark("leader epoch start", given.epoch_start));
  else if (call?.rule === "truncate_to" && call.has_returned)
    drawMarks(d, view, mark(`${call.node} truncates to`, call.result), null);
  else if (metadata.leader)
    drawMarks(d, view, mark("high watermark", given?.current ?? replicas[metadata.leader].high_watermark), null);
}

/** @param {Drawing} d @param {Attempt} attempt @param {ReplayFault[]} faults */
function drawClients(d, { frames, position, shown }, faults) {
  const { replicas, metadata } = frames[position];
  const row = Object.keys(replicas).indexOf(metadata.leader);
  const y = TOP + row * ROW + CELL / 2;
  d.text(0, TOP - 9, `acks=${shown?.replay?.acks}`, "soft");
  const width = d.client({ x: 0, y: TOP + CELL / 2 }, "p1", true);
  d.node(CONTROLLER, 20, "c1", "leads");
  d.text(0, CONTROLLER.y + 39, "controller’s ISR", "soft");
  d.text(0, CONTROLLER.y + 58, metadata.isr.join(", ") || "empty", "bold");
  const fault = faults.findLast((one) => one.nodes.includes("c1"));
  if (fault) faultLabel(d, 0, CONTROLLER.y - 62, fault.label);
  if (row < 0) return;
  d.curve({ x: width + 1, y: TOP + CELL / 2 }, { x: NODE_X - 32, y }, "strong");
  d.arrowhead({ x: NODE_X - 21, y });
  if (fault)
    d.path(
      `M${CONTROLLER.x + 20} ${CONTROLLER.y - 4}Q${NODE_X - 50} ${CONTROLLER.y - 20} ${NODE_X - 16} ${y + 16}`,
      "link degraded",
    );
}

/** @param {Attempt} attempt @param {number} width */
export function partitionPicture(attempt, width) {
  const { frames, position, call, shown, time } = attempt;
  const frame = frames[position];
  const d = new Drawing(width);
  const view = logWindow(attempt, width - LOG_X - 4);
  const faults = shown?.replay?.faults.filter((one) => one.start_us <= time && time < (one.end_us ?? Infinity)) ?? [];
  for (const [row, name] of Object.keys(frame.replicas).entries())
    drawReplica(
      d,
      attempt,
      view,
      name,
      TOP + row * ROW,
      faults.filter((one) => one.nodes.includes(name)),
    );
  drawEffect(d, view, frame, call);
  drawClients(d, attempt, faults);
  const logs = Object.entries(frame.replicas).map(
    ([name, replica]) => `${name}: ${roleOf(name, frame, call)}, ${count(endOf(replica))}`,
  );
  return d.svg(view.height, { role: "img", "aria-label": logs.join(". ") });
}
