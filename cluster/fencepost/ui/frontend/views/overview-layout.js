// Where the Overview puts things. Producers are on the left, brokers are rows, partitions are columns, and controllers
// and consumers are on the right. A narrow picture stacks these parts instead.

import { clamp } from "../model/arrays.js";
import { nodesWith } from "../model/state.js";

/** @typedef {ReturnType<typeof layoutOf>} Layout */

export const GAP = 8;
const STACKED_BELOW = 800;
/** A mission's picture has less in it. */
const PLAIN_STACKED_BELOW = 620;
/** The room for the line of a network split, and for a "+" button. */
const SPLIT = 26;
const BUTTON = 34;
const HEADING = 40;
const COLUMN_MIN = 140;
const BAND_HEIGHT = 68;
/** The height of the controllers and one group, where they are below the brokers. */
const STACKED_SIDE = 280;
export const NAME_WIDTH = 76;
/** A close-up has two lines of notes below each log, and the followers' links left of the brokers' names. */
const CLOSE_UP_HEIGHT = 86;
/** A result can scroll, so its close-up also has margins around the notes. */
export const EXCERPT_HEIGHT = 100;
const CLOSE_UP_TOP = 28;
const LINKS_WIDTH = 28;
const ERROR_HEIGHT = 28;
const PRODUCER_HEIGHT = 84;
const CONSUMER_HEIGHT = 52;
const CONTROLLER_WIDTH = 56;
/** In a mission's stacked picture, the producers' arrows run down a margin of this width. */
const ARROW_MARGIN = 26;
const PLAIN_PRODUCER_WIDTH = 260;

/**
 * How many rows are above the line of a split. 0 if no line separates the sides: each box is then outlined instead.
 * @param {import("./overview-model.js").Overview} overview
 */
function rowsAboveSplit({ split, brokers, producers, controllers, consumers }) {
  const side = split?.sides.length === 2 && split.sides.find((one) => one.includes(brokers[0]));
  if (!side) return 0;
  const rows = brokers.filter((name) => side.includes(name)).length;
  const above = [...brokers.slice(0, rows), ...producers.slice(0, rows).map(({ name }) => name)];
  const below = [...controllers, ...[...producers.slice(rows), ...consumers].map(({ name }) => name)];
  return above.every((name) => side.includes(name)) && !below.some((name) => side.includes(name)) ? rows : 0;
}

/** Boxes that fill rows from left to right. @param {number} number @param {Box} first @param {number} perRow @returns {Box[]} */
const grid = (number, first, perRow) =>
  Array.from({ length: number }, (_, i) => ({
    ...first,
    x: first.x + (i % perRow) * (first.width + GAP),
    y: first.y + Math.floor(i / perRow) * (first.height + GAP),
  }));

/** @param {Box[]} boxes @param {number} otherwise */
export const bottomOf = (boxes, otherwise = 0) => Math.max(otherwise, ...boxes.map((box) => box.y + box.height));

/** The controllers, and below them each group of consumers. @param {import("./overview-model.js").Overview} overview @param {Box} area @param {boolean} isEditable */
function sideOf({ controllers, consumers, isCloseUp, shows }, { x, y, width }, isEditable) {
  const perRow = Math.floor(width / CONTROLLER_WIDTH);
  const pitch = width / Math.min(perRow, Math.max(1, controllers.length));
  const panel = { x, y, width, height: 14 + 62 * Math.ceil(controllers.length / perRow) };
  let top = isCloseUp && !shows("controllers") ? CLOSE_UP_TOP - HEADING : y + panel.height;
  const columns = Math.max(1, Math.floor(width / 170));
  const groups = [...Map.groupBy(consumers, (one) => one.group)].map(([name, members]) => {
    const first = {
      x: x + GAP,
      y: top + HEADING + GAP,
      width: (width - GAP) / columns - GAP,
      height:
        CONSUMER_HEIGHT +
        (isEditable ? 19 : 0) +
        (isCloseUp && members.some((one) => one.currentError) ? ERROR_HEIGHT : 0),
    };
    const boxes = grid(members.length, first, columns);
    const box = { x, y: top + HEADING, width, height: bottomOf(boxes) + GAP - top - HEADING };
    top = bottomOf([box]);
    return { name, box, members: members.map((consumer, i) => ({ consumer, box: boxes[i] })) };
  });
  return {
    panel,
    groups,
    bottom: top,
    controllers: controllers.map((name, i) => ({
      name,
      x: x + ((i % perRow) + 0.5) * pitch,
      y: y + 30 + 62 * Math.floor(i / perRow),
    })),
  };
}

/** How much to enlarge the picture in a window that is both wider and taller than it needs. @param {Scene} scene */
export function zoomOf({ session, get, width, height }) {
  const [leastWidth, leastHeight] = session.editor?.mission ? [740, 90] : [1220, 150];
  return clamp(Math.min(width / leastWidth, height / (leastHeight + 100 * nodesWith(get, "broker").length)), 1, 1.8);
}

/** @param {import("./overview-model.js").Overview} overview @param {Scene} scene */
export function layoutOf(overview, { session, width, height, isExcerpt }) {
  const { brokers, producers, partitions, consumers, isPlain, isCloseUp, editor } = overview;
  const showsControllers = !isPlain || editor?.mission?.picture === "controllers";
  const hasSide = showsControllers || consumers.length > 0;
  const isEditable = Boolean(editor);
  const isStacked = width < (isPlain ? PLAIN_STACKED_BELOW : STACKED_BELOW);
  /** A panel of a comparison, or a narrow close-up, has room for the brokers only. */
  const isCompact = isStacked && (isCloseUp || Boolean(session.other));
  const [side, gutter] = width < 1150 ? [168, 44] : [184, 64];
  /** A running cluster has controls for sample clients, topics and brokers. */
  const isLive = Boolean(session.source.cluster) && !isCloseUp;
  const button = (isEditable && !isPlain) || isLive ? BUTTON : 0;
  const margin = isStacked && isPlain ? ARROW_MARGIN : 0;
  const left = isStacked ? 1 + margin : side + gutter;
  const perRow = margin ? 1 : Math.max(1, Math.floor(width / 172));
  const cardWidth = margin ? Math.min(PLAIN_PRODUCER_WIDTH, width - left - 1) : (width - 2 + GAP) / perRow - GAP;
  const card = { x: left, y: 28, width: cardWidth, height: PRODUCER_HEIGHT };
  const stacked = grid(producers.length, card, perRow);
  const titleY = isStacked && !isCompact ? bottomOf(stacked, 20) + button + 26 : 18;
  const rowWidth = width - left - (hasSide && !isStacked ? (isPlain && !consumers.length ? side + 20 : left) : 1);
  /** The topic's settings get a line of their own where the title's line is too short. */
  const settingsY = !isPlain && !isCloseUp && rowWidth < (isEditable ? 720 : isLive ? 600 : 520) ? titleY + 28 : titleY;
  const headingY = settingsY + (isCloseUp ? 0 : isPlain ? 4 : isEditable && rowWidth < 480 ? 58 : 26);
  const splitRow = isStacked ? 0 : rowsAboveSplit(overview);
  const splitGap = (isEditable && !isPlain) || splitRow ? SPLIT : 0;
  const top = headingY + 10;
  const canGrow = editor?.canAdd("brokers") ?? isLive;
  const indent = isCloseUp ? LINKS_WIDTH : 0;
  const room = rowWidth - indent - NAME_WIDTH;
  const fitting = Math.max(1, Math.floor(room / COLUMN_MIN));
  /** The playground shows every partition, in several bands of a row if need be. Elsewhere, the urgent ones are shown. */
  const bands = isEditable ? Math.max(1, Math.ceil(partitions.length / fitting)) : 1;
  const below = (canGrow ? BUTTON : 0) + (isPlain ? 30 : 0) + (isStacked && hasSide && !isCompact ? STACKED_SIDE : 0);
  const free = (height - top - splitGap - below) / brokers.length;
  const hasManyNotes = isCloseUp && overview.shows("page-cache");
  const pitch = Math.max(
    (hasManyNotes ? CLOSE_UP_HEIGHT : bands * BAND_HEIGHT) + GAP + (isPlain ? 8 : 0),
    isCloseUp && isExcerpt ? EXCERPT_HEIGHT + GAP : 0,
    Math.min(free || 0, isCloseUp ? 140 : 170),
  );
  /** @param {number} row */
  const rowY = (row) => top + row * pitch + (row >= splitRow ? splitGap : 0);
  const rows = brokers.map((name, i) => ({ name, x: left, y: rowY(i), width: rowWidth, height: pitch - GAP }));
  const urgent = partitions.toSorted((a, b) => a.condition - b.condition).slice(0, fitting * bands);
  const shown = partitions.filter((one) => urgent.includes(one));
  const perBand = Math.ceil(shown.length / bands);
  const rowsBottom = bottomOf(rows, top);
  /** A producer is level with a broker where the line of a split may pass between them. */
  const isLevel = !isLive || splitRow > 0;
  const producerHeight = isLevel ? Math.min(PRODUCER_HEIGHT, pitch - GAP) : PRODUCER_HEIGHT;
  /** @param {number} index */
  const producerY = (index) => (isLevel ? rowY(index) : top + index * (producerHeight + GAP));
  return {
    isStacked,
    isCompact,
    margin,
    indent,
    isEditable,
    isLive,
    isPlain,
    showsControllers,
    /** Whether each replica names its partition, because a column has several. */
    isBanded: bands > 1,
    titleY,
    settingsY,
    headingY,
    splitRow,
    rows,
    rowsBottom,
    left,
    right: left + rowWidth,
    gutter,
    /** The y of the line that has a number of rows above it. @param {number} row */
    lineY: (row) => rowY(row) - (GAP + (row === splitRow ? splitGap : 0)) / 2,
    columns: shown.map((partition, i) => ({
      partition,
      x: left + indent + NAME_WIDTH + ((i % perBand) * room) / perBand,
      width: room / perBand,
      rows: rows.map((row) => ({
        ...row,
        y: row.y + (Math.floor(i / perBand) * row.height) / bands,
        height: row.height / bands,
      })),
    })),
    producers: producers.map((producer, i) => ({
      producer,
      box: isStacked ? stacked[i] : { x: 1, y: producerY(i), width: side, height: producerHeight },
    })),
    side: sideOf(
      overview,
      isStacked
        ? { x: 1, y: rowsBottom + button + 56, width: width - 2, height: 0 }
        : { x: width - side - 1, y: 54, width: side, height: 0 },
      isEditable,
    ),
  };
}
