// Collects the SVG shapes of one frame in layers. Styles are the class names of drawing.css.

import { shorten } from "../format.js";
import { clamp, listAt } from "../model/arrays.js";
import { h } from "./dom.js";
import { markerPlaces } from "./marker.js";
import { offsetAxis } from "./offset-axis.js";

/** @typedef {import("./marker.js").Side} Side */

/** An estimate that needs no layout. @param {string} text */
export const textWidth = (text, size = 14) => text.length * size * 0.54;
/** @param {number} epoch */
export const epochStyle = (epoch) => `e${Math.max(0, epoch) % 6}`;
/** @param {number} x @param {number} y @param {number} r */
export const crossPath = (x, y, r) => `M${x - r} ${y - r}l${2 * r} ${2 * r}m0 ${-2 * r}l${-2 * r} ${2 * r}`;
/** @param {number} x @param {number} y @param {number} r */
export const diamondPath = (x, y, r) => `M${x} ${y - r}l${r} ${r}l${-r} ${r}l${-r} ${-r}Z`;
/** @param {number} x @param {number} y @param {number} width @param {number} height */
export const boxPath = (x, y, width, height) => `M${x} ${y}h${width}v${height}h${-width}Z`;

/** The legend's entries for the records that some logs no longer have. @param {Replica[]} logs */
export const cleanupLegend = (logs) => ({
  ...(logs.some((log) => log.start) && { "deleted from the start": "deleted" }),
  ...(logs.some((log) => log.compacted) && { "removed by compaction": "compacted" }),
  ...(logs.some((log) => (log.compacted?.from ?? 0) > log.start) && { "possibly removed": "uncertain" }),
});

/** @param {string} text @param {number} size @param {boolean} isBold */
const estimatedWidth = (text, size, isBold) => textWidth(text, isBold ? size * 1.1 : size);

/** @type {CanvasRenderingContext2D | null} */ let ruler = null;

/** The width in the reader's font. It is too slow for every label of every frame. @type {typeof estimatedWidth} */
function measuredWidth(text, size, isBold) {
  ruler ??= document.createElement("canvas").getContext("2d");
  if (!ruler) return estimatedWidth(text, size, isBold);
  ruler.font = `${isBold ? 700 : 400} ${size}px ${getComputedStyle(document.body).fontFamily}`;
  return ruler.measureText(text).width;
}

/** The space that a text element takes. @param {VNode} text @returns {Box} */
function boxOf({ props, children }, widthOf = estimatedWidth) {
  const styles = String(props.class).split(" ");
  const size = styles.some((style) => ["small", "cell-label"].includes(style)) ? 12 : styles.includes("big") ? 18 : 14;
  const width = widthOf(children.filter((child) => typeof child === "string").join(""), size, styles.includes("bold"));
  const isCentered = styles.some((style) => ["middle", "name", "cell-label"].includes(style));
  const x = Number(props.x) - (isCentered ? width / 2 : styles.includes("end") ? width : 0);
  return { x, y: Number(props.y) - size * 0.9, width, height: size * 1.2 };
}

/** @param {Box} a @param {Box} b */
const intersect = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

export class Drawing {
  /** Later layers are on top. @type {Record<string, VNode[]>} */
  layers = { back: [], links: [], cells: [], marks: [], messages: [], nodes: [], text: [], top: [] };
  /** Named places that the lesson guide can point at. The marker goes above, unless a `side` is given. @type {Map<string, (Point | {label: VNode}) & {side?: Side}>} */
  anchors = new Map();
  /** In a comparison, collects the entries of the one legend below both panels. @type {Record<string, string> | null} */
  sharedLegend = null;
  /** @type {{x: number, top: number, bottom: number, style: string}[]} */ #verticals = [];

  /**
   * The panels of a comparison have one `pool`, and are drawn twice, so that each sees the other's numbers.
   * @param {number} width @param {Map<string, number[][]>} pool @param {number} index The panel.
   */
  constructor(width, pool = new Map(), index = 0) {
    this.width = width;
    this.pool = pool;
    this.index = index;
  }

  /** Returns the numbers that all panels have given for a key, in turns. @param {string} key @param {number[]} numbers */
  shared(key, numbers) {
    const panels = listAt(this.pool, key);
    panels[this.index] = numbers;
    const most = Math.max(...panels.flatMap((own) => [own.length]));
    return Array.from({ length: most }, (_, i) => panels.flatMap((own) => own[i] ?? [])).flat();
  }

  /** An offset axis that is the same in all panels. @param {string} key @param {number[]} points @param {number} left @param {number} width @param {number} size */
  axis(key, points, left, width, size) {
    return offsetAxis(this.shared(key, points), left, width, Math.min(...this.shared(`${key} size`, [size])));
  }

  /** @param {string} layer @param {string} tag @param {Props} props @param {(VNode | string)[]} children */
  add(layer, tag, props, ...children) {
    this.layers[layer].push({ tag, props, children });
  }

  /** @param {number} x @param {number} y @param {string | number} text */
  text(x, y, text, style = "") {
    if (text !== "") this.add("text", "text", { x, y, class: style }, String(text));
  }

  /**
   * Text that is moved sideways to stay inside the drawing. `align` is 0 to start at x, 0.5 to center, 1 to end.
   * @param {number} x @param {number} y @param {string} text @param {string} style
   */
  label(x, y, text, style, align = 0) {
    const width = textWidth(text, style.includes("small") ? 12.5 : 14.5);
    const anchor = align === 1 ? "end" : align ? "middle" : "";
    this.text(clamp(x, width * align, this.width - width * (1 - align)), y, text, `${style} ${anchor}`);
  }

  /** @param {number} x @param {number} y @param {number} width @param {number} height @param {string} style @param {Props} props */
  rect(x, y, width, height, style, props = {}, layer = "cells") {
    this.add(layer, "rect", { x, y, width: Math.max(0, width), height, class: style, ...props });
  }

  /** @param {number} x @param {number} y @param {number} width @param {number} height */
  panel(x, y, width, height, style = "wash") {
    this.rect(x, y, width, height, style, { rx: 6 }, "back");
  }

  /** @param {string} d @param {string} style */
  path(d, style, layer = "marks") {
    this.add(layer, "path", { d, class: style });
  }

  /** @param {Point} a @param {Point} b */
  curve(a, b, style = "") {
    const middle = (a.x + b.x) / 2;
    this.path(`M${a.x} ${a.y}C${middle} ${a.y} ${middle} ${b.y} ${b.x} ${b.y}`, `link ${style}`, "links");
  }

  /** One record. The label is left out if it does not fit. @param {Box} box @param {string} style @param {Props} props */
  cell({ x, y, width, height }, style, label = "", props = {}) {
    this.rect(x + 1, y + 1, width - 2, height - 2, `cell ${style}`, props);
    if (textWidth(label, 12) <= width - 2) this.text(x + width / 2, y + height / 2 + 4, label, `cell-label ${style}`);
  }

  /** A broker or controller. @param {Point} at @param {number} r @param {string} name @param {string} style @param {Props} props */
  node({ x, y }, r, name, style, props = {}) {
    this.add("nodes", "circle", { cx: x, cy: y, r, class: `node ${style}`, ...props });
    this.text(x, y + (r < 16 ? 4 : 5), shorten(name, 4), `name ${style} ${r < 16 ? "small" : ""}`);
    this.anchors.set(name, { x, y: y - r });
  }

  /** A client, by its left edge. Returns its width. @param {Point} at @param {string} name @param {boolean} up @param {Props} props */
  client({ x, y }, name, up, props = {}, characters = 14) {
    const label = shorten(name, characters);
    const width = Math.max(40, textWidth(label, 15) + 14);
    this.rect(x + 1, y - 15, width, 30, `node ${up ? "" : "down"}`, { rx: 5, ...props }, "nodes");
    this.text(x + 1 + width / 2, y + 5, label, `name ${up ? "" : "down"}`);
    this.anchors.set(name, { x: x + width / 2, y: y - 15 });
    return width;
  }

  /** @param {number} x @param {number} y @param {number} width @param {number} share */
  meter(x, y, width, share) {
    this.rect(x, y, width, 5, "track", { rx: 2.5 });
    this.rect(x, y, width * clamp(share, 0, 1), 5, "solid", { rx: 2.5 });
  }

  /** A bracket below a range, with a caption. @param {number} left @param {number} right @param {number} y @param {string} text */
  brace(left, right, y, text, tone = "") {
    this.path(`M${left + 1} ${y}v4H${right - 1}v-4`, `brace ${tone}`);
    this.label((left + right) / 2, y + 18, text, `halo bold small ${tone}`, 0.5);
  }

  /** A consumer's position: a triangle below the log. @param {number} x @param {number} y */
  pointer(x, y, style = "solid") {
    this.path(`M${x} ${y}l7 11h-14Z`, style);
  }

  /** The head of an arrow that points down, or to the right. @param {Point} tip */
  arrowhead({ x, y }, isDown = false) {
    this.path(isDown ? `M${x} ${y}l-7 -12h14Z` : `M${x} ${y}l-12 -7v14Z`, "solid soft");
  }

  /** The sign of a legend's entry. @param {Box} box @param {string} style */
  sample({ x, y, width, height }, style) {
    if (style === "synced") this.path(`M${x} ${y + height / 2}h${width}`, style);
    else this.rect(x, y, width, height, `sample ${style}`);
  }

  /**
   * Names one of some small `shapes`, on a side of it that has neither text nor another of them.
   * @param {Point} at @param {string} text @param {string} style @param {Point[]} shapes
   */
  labelNear({ x, y }, text, style, shapes) {
    const taken = [
      ...this.layers.text.map((label) => boxOf(label)),
      ...shapes.map((shape) => ({ x: shape.x - 8, y: shape.y - 8, width: 16, height: 16 })),
    ];
    const width = textWidth(text, 12);
    const corners = [
      { x: x - width / 2, y: y - 24 },
      { x: x - width / 2, y: y + 10 },
      { x: x - width - 9, y: y - 7 },
      { x: x + 9, y: y - 7 },
    ];
    const free = corners.find((at) => at.x >= 0 && !taken.some((box) => intersect(box, { ...at, width, height: 14 })));
    if (free) this.text(free.x + width / 2, free.y + 11, text, `${style} middle`);
  }

  /** A row of sample cells that wraps. Returns the y below it. @param {number} top @param {Record<string, string>} entries */
  legend(top, entries) {
    if (this.sharedLegend) {
      const drawn = [...this.layers.cells, ...this.layers.marks, ...this.layers.top].map(({ props }) => props.class);
      const styles = [...new Set(drawn)].map((style) => String(style).split(" "));
      /** @param {string} style A record's color depends on its epoch. */
      const isDrawn = (style) =>
        styles.some((own) => style.split(" ").every((one) => one === "e0" || own.includes(one)));
      for (const [text, style] of Object.entries(entries)) if (isDrawn(style)) this.sharedLegend[text] = style;
      return top;
    }
    let x = 0;
    let y = top;
    for (const [text, style] of Object.entries(entries)) {
      const width = textWidth(text, 12) + 40;
      if (x + width - 16 > this.width) {
        x = 0;
        y += 22;
      }
      this.sample({ x: x + 1, y, width: 15, height: 15 }, style);
      this.text(x + 22, y + 12, text, "small soft");
      x += width;
    }
    return y + 20;
  }

  /** A vertical line that is interrupted wherever it would cross text. @param {number} x @param {number} top @param {number} bottom @param {string} style */
  verticalLine(x, top, bottom, style) {
    this.#verticals.push({ x, top, bottom, style });
  }

  #verticalPaths() {
    if (!this.#verticals.length) return [];
    const labels = this.layers.text
      .filter(({ props }) => !String(props.class).includes("cell-label"))
      .map((label) => boxOf(label));
    return this.#verticals.flatMap(({ x, top, bottom, style }) => {
      const line = { x: x - 1.5, y: top, width: 3, height: bottom - top };
      const gaps = labels.filter((box) => intersect(box, line)).sort((a, b) => a.y - b.y);
      let from = top;
      return [...gaps, { y: bottom, height: 0 }].flatMap((gap) => {
        const piece = gap.y - from > 3 ? [h("path", { d: `M${x} ${from}V${gap.y}`, class: style })] : [];
        from = Math.max(from, gap.y + gap.height);
        return piece;
      });
    });
  }

  /** Makes the text that was drawn last an anchor. @param {string} name @param {Side} side */
  anchorAtText(name, side) {
    const label = this.layers.text.at(-1);
    if (label) this.anchors.set(name, { label, side });
  }

  /** The lesson guide's marker. @param {string} name An anchor. @param {string} text */
  callout(name, text) {
    const anchor = this.anchors.get(name);
    if (!anchor) return;
    /** @param {VNode} label */
    const measured = (label) => boxOf(label, measuredWidth);
    const labels = [...this.layers.text, ...this.layers.nodes].filter(({ tag }) => tag === "text").map(measured);
    const target = "label" in anchor ? measured(anchor.label) : { ...anchor, width: 0, height: 0 };
    const places = markerPlaces(target, anchor.side ?? "above", this.width);
    /** @param {{box: Box}} place */
    const isFree = ({ box }) =>
      box.x >= 0 && box.x + box.width <= this.width + 14 && !labels.some((label) => intersect(label, box));
    const { box, path } = places.find(isFree) ?? places[0];
    this.path(boxPath(box.x, box.y, box.width, box.height) + path, "callout", "top");
    this.add("top", "text", { x: box.x + box.width / 2, y: box.y + 13, class: "name leads small" }, text);
  }

  group() {
    const layers = { ...this.layers, marks: [...this.layers.marks, ...this.#verticalPaths()] };
    return h(
      "g",
      {},
      Object.values(layers).map((children) => ({ tag: "g", props: {}, children })),
    );
  }

  /** @param {number} height @param {Props} props */
  svg(height, props = {}) {
    return h("svg.drawing", { viewBox: `0 0 ${this.width} ${height}`, ...props }, this.group());
  }
}
