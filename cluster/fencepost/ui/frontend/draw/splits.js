// Network splits: which nodes and clients are on which side.

import { listed, naturalOrder, shorten } from "../format.js";
import { sum } from "../model/arrays.js";
import { listedClients } from "../model/parties.js";
import { blockingFault, faultsOf, names } from "../model/state.js";
import { textWidth } from "./drawing.js";

/**
 * In an isolation, the last side has all that are still connected. Unless a split `isTotal`, some are on no side, and
 * reach every side.
 * @typedef {{sides: string[][], isIsolation: boolean, isTotal: boolean}} Split
 */

const GAP = 34;
const SPLITS_MAX = 3;

/** @param {number} index */
const sideName = (index) => `side ${String.fromCharCode(65 + index)}`;

/** The groups between which a fault lets no call pass. @param {Fault} fault @param {string[]} members */
function separatedGroups(fault, members) {
  const groups = [];
  const unplaced = new Set(members);
  for (const first of unplaced) {
    unplaced.delete(first);
    const group = [first];
    // The loop also visits the members that it adds.
    for (const member of group)
      for (const other of unplaced) {
        if (blockingFault([fault], member, other)) continue;
        unplaced.delete(other);
        group.push(other);
      }
    groups.push(group.sort(naturalOrder));
  }
  return groups;
}

/** Those that a fault names first are on the first side, unless it only isolates some. @param {Fault} fault @param {string[]} known @returns {Split} */
function splitOf(fault, known) {
  const inOrder = [...new Set([...fault.sides.flat(), ...fault.targets, ...known])];
  const members = inOrder.filter((name) => known.includes(name) && fault.affects(name));
  const sides = separatedGroups(fault, members);
  const isTotal = members.length === known.length;
  const isIsolation = isTotal && sides.filter((side) => side.length > 1).length === 1;
  return { sides: isIsolation ? sides.toSorted((a, b) => a.length - b.length) : sides, isIsolation, isTotal };
}

/** The active splits, by the links that each fault cuts, and without Fencepost's own clients. @param {Player} player @returns {Split[]} */
export function splitsOf(player) {
  const { get } = player;
  const known = [...new Set([...names(get, "nodes"), ...listedClients(player)])];
  return faultsOf(get)
    .map((fault) => splitOf(fault, known))
    .filter(({ sides }) => sides.length > 1);
}

/** Where the first split that affects a node has put it. `isMinor` unless that is the largest side. @param {Split[]} splits @param {string} node */
export function sideOf(splits, node) {
  for (const { sides, isIsolation } of splits) {
    const index = sides.findIndex((side) => side.includes(node));
    if (index < 0 || (isIsolation && index === sides.length - 1)) continue;
    const isMinor = isIsolation || sides.some((side) => side.length > sides[index].length);
    return { label: isIsolation ? "isolated" : sideName(index), isMinor };
  }
  return { label: "", isMinor: false };
}

/** @param {Split} split */
export function splitText({ sides, isIsolation, isTotal }) {
  if (!isTotal) return `A network split separates ${listed(sides[0], 3)} from ${listed(sides.slice(1).flat(), 3)}`;
  const cutOff = isIsolation ? sides.slice(0, -1).flat() : sides.toSorted((a, b) => a.length - b.length)[0];
  return `A network split cuts off ${listed(cutOff, 3)}`;
}

/** A box for each side, with a crack between neighbors. Returns the y below. @param {Drawing} d @param {Split[]} splits @param {number} top */
export function drawSplits(d, splits, top) {
  for (const [row, { sides, isIsolation }] of splits.slice(0, SPLITS_MAX).entries()) {
    const y = top + 6 + row * 58;
    const texts = sides.map((side) => side.join(", "));
    const weights = texts.map((text) => Math.min(textWidth(text), d.width / 2) + 70);
    const scale = (d.width - GAP * (sides.length - 1)) / sum(weights);
    let x = 0;
    for (const [i, text] of texts.entries()) {
      const width = weights[i] * scale;
      const title = !isIsolation ? sideName(i) : i < sides.length - 1 ? "isolated" : "connected";
      d.panel(x + 1, y, width - 2, 48, "frame");
      d.text(x + 10, y + 17, title, "small bold fault");
      d.text(x + 10, y + 37, shorten(text, (width - 16) / 7.4), "bold");
      if (i) d.path(`M${x - GAP / 2} ${y - 3}l-7 13l13 9l-13 11l13 9l-6 12`, "cross fault");
      if (i === 1) d.anchors.set("split", { x: x - GAP / 2, y: y + 50, side: "below" });
      x += width + GAP;
    }
  }
  return top + Math.min(splits.length, SPLITS_MAX) * 58;
}
