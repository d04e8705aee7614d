// Draws a sequence diagram. analysis/sequence/exports.py chooses its rows and writes their text.

import { h } from "../draw/dom.js";
import { textWidth } from "../draw/drawing.js";
import { shorten } from "../format.js";
import { clamp, sum } from "../model/arrays.js";

/**
 * A message has `api`, a state change has `event`, and a count of folded messages has neither.
 * @typedef {{time_s: number, text: string, tone: string, event?: string, node?: string | null} & Partial<Captured>} Row
 * @typedef {{id: number, request_id: number | null, api: string, source: string, target: string, is_response: boolean,
 *   protocol: string, version: number | null, sent_s: number | null, outcome: string, fault: string, fields: Json,
 *   position: {at: number, nth: number}}} Captured
 * @typedef {{query: string, title?: string, problem?: string, limitation: string, lanes: string[], nodes?: string[], rows: Row[],
 *   choices: {query: string, kind: string, subject: string}[], next?: string, faults_end_s?: number | null, mermaid?: string}} Diagram
 * @typedef {{width: number, xOf: (lane: string) => number}} Layout
 */

const TIME_WIDTH = 58;
const HEADER_HEIGHT = 30;
const FONT = 12;
const PAUSE_S = 0.1;
const LINE = 13;
const PITCH = { compact: 21, full: 30 };

/** @param {string} text @param {number} width */
function fitted(text, width) {
  const needed = textWidth(text, FONT);
  return needed <= width ? text : shorten(text, Math.max(3, Math.floor((text.length * width) / needed)));
}

/** The width that a row's text can take. @param {number} width */
const roomIn = (width) => width - TIME_WIDTH - 16;

/** A message's text, wrapped between words. A remark in parentheses starts a line if it has to wrap. @param {Row} row @param {number} width */
function wrapped({ api, text }, width) {
  /** @param {string} line */
  const fits = (line) => textWidth(line, FONT) <= roomIn(width);
  if (!api || fits(text)) return [text];
  /** @type {string[]} */ const lines = [];
  for (const piece of text.split(/ (?=\()/).flatMap((part) => (fits(part) ? part : part.split(/ +/)))) {
    const isContinued = lines.length > 0 && fits(`${lines.at(-1)} ${piece}`);
    lines.push(isContinued ? `${lines.pop()} ${piece}` : piece);
  }
  return lines;
}

/** The height of a compact diagram's rows. @param {Diagram} diagram @param {number} width */
export const compactHeight = ({ rows }, width) =>
  sum(rows.map((row) => PITCH.compact + (wrapped(row, width).length - 1) * LINE));

/** A text that is centered as near to `x` as the edges allow. @param {Layout} layout @param {string} full @param {number} x */
function placed({ width }, full, x) {
  const text = fitted(full, roomIn(width));
  const half = textWidth(text, FONT) / 2 + 8;
  return { text, half, x: clamp(x, TIME_WIDTH + half, width - half) };
}

/** @param {Layout} layout @param {Row} row @param {number} y @param {string[]} lines */
function arrow(layout, row, y, lines) {
  const from = layout.xOf(row.source ?? "");
  const to = layout.xOf(row.target ?? "");
  const sign = to > from ? 1 : -1;
  const tip = row.outcome === "delivered" ? to : to - sign * 14;
  const shaft = from === to ? `M${from} ${y - 5}h24v5H${tip}` : `M${from} ${y}H${tip}`;
  /** @type {Record<string, string>} */
  const heads = { delivered: `l${-sign * 8} -4v8z`, held: `m0 -5v10m${sign * 4} 0v-10` };
  const labels = lines.map((line) => placed(layout, line, (from + to) / 2));
  return [
    h(`path.shaft.${row.is_response ? "response" : ""}`, { d: shaft }),
    h("path.tip", { d: `M${tip} ${y}${heads[row.outcome ?? ""] ?? "m-4 -4l8 8m0 -8l-8 8"}` }),
    labels.map(({ x, text }, i) => h("text.small.middle.halo", { x, y: y - 7 - (labels.length - 1 - i) * LINE }, text)),
  ];
}

/** @param {Layout} layout @param {Row} row @param {number} y */
function note(layout, row, y) {
  const { text, half, x } = placed(layout, row.text, row.node ? layout.xOf(row.node) : (TIME_WIDTH + layout.width) / 2);
  return [
    row.event && h("rect.change", { x: x - half, y: y - 15, width: 2 * half, height: 19, rx: 5 }),
    h(`text.small.middle.${row.event ? "" : "soft.halo"}`, { x, y: y - 1 }, text),
  ];
}

/** @param {Layout} layout @param {string[]} lanes */
function header({ width, xOf }, lanes) {
  const names = lanes.map((lane) => {
    const name = fitted(lane, (width - TIME_WIDTH) / lanes.length - 8);
    const half = textWidth(name, FONT) / 2 + 9;
    return h(
      "g",
      {},
      h("title", {}, lane),
      h("rect", { x: xOf(lane) - half, y: 3, width: 2 * half, height: 22, rx: 11 }),
      h("text.small.name.leads", { x: xOf(lane), y: 18 }, name),
    );
  });
  return h("svg.drawing.sequence-names", { viewBox: `0 0 ${width} ${HEADER_HEIGHT}` }, names);
}

/**
 * With `onSelect`, messages are buttons. The row `difference` is outlined. A `compact` diagram has no panel that would
 * show the rest of a shortened text, so its texts wrap.
 * @param {Diagram} diagram
 * @param {{width: number, compact?: boolean, selected?: Row, difference?: Row, onSelect?: (row: Row) => void}} options
 */
export function sequencePicture({ lanes, rows }, { width, compact = false, selected, difference, onSelect }) {
  /** @type {Layout} */
  const layout = {
    width,
    xOf: (lane) => TIME_WIDTH + ((lanes.indexOf(lane) + 0.5) * (width - TIME_WIDTH)) / lanes.length,
  };
  let bottom = 2;
  const drawn = rows.map((row, index) => {
    const lines = compact ? wrapped(row, width) : [row.text];
    const pitch = (compact ? PITCH.compact : PITCH.full) + (lines.length - 1) * LINE;
    bottom += pitch;
    const y = bottom - 6;
    const description = row.api ? `${row.source} to ${row.target}: ${row.text}` : row.text;
    const followsPause = index > 0 && row.time_s - rows[index - 1].time_s >= PAUSE_S;
    const button = { role: "button", tabindex: 0, "aria-pressed": String(row === selected) };
    return h(
      `g.${{ bad: "loss", lab: "fault" }[row.tone] ?? ""}`,
      row.api && onSelect ? { ...button, onclick: () => onSelect(row) } : {},
      h("title", {}, description),
      h(`rect.backdrop.${row === difference ? "difference" : ""}`, { y: bottom - pitch, width, height: pitch, rx: 5 }),
      (row.api || row.event) && h(`text.small.${followsPause ? "bold" : "soft"}`, { x: 4, y }, row.time_s.toFixed(4)),
      row.api ? arrow(layout, row, y, lines) : note(layout, row, y),
    );
  });
  const height = bottom + 2;
  return h(
    "div.sequence-picture",
    {},
    header(layout, lanes),
    h(
      "svg.drawing",
      { viewBox: `0 0 ${width} ${height}`, role: "group", "aria-label": "Sequence diagram" },
      h("path.lifeline", { d: lanes.map((lane) => `M${layout.xOf(lane)} 0V${height}`).join("") }),
      drawn,
    ),
  );
}
