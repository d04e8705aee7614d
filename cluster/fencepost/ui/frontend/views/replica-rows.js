// The logs of one partition without its clients, for the Result page.

import { EXCERPT_HEIGHT, GAP, NAME_WIDTH } from "./overview-layout.js";
import { drawLogs } from "./overview-logs.js";

/** Page caches are left to Watch. @type {Shows} */
const shows = (detail) => detail !== "page-cache";

/** Draws the brokers' rows of the Partition view, and returns their height. @param {Drawing} d @param {Partition} partition */
export function drawReplicas(d, partition) {
  const rows = partition.replicas.map(({ node, up, state }, i) => {
    const y = 1 + i * (EXCERPT_HEIGHT + GAP);
    d.panel(1, y, d.width - 2, EXCERPT_HEIGHT, up ? "wash" : "faulted");
    d.node({ x: 38, y: y + 43 }, 18, node, up ? (partition.leader === node ? "leads" : "") : "down");
    if (!up) d.text(38, y + 79, state, "small middle fault");
    return { name: node, x: 1, y, width: d.width - 2, height: EXCERPT_HEIGHT };
  });
  drawLogs(d, { partition, x: NAME_WIDTH, width: d.width - NAME_WIDTH, rows }, { shows, readers: [], closeUp: {} });
  return rows.length * (EXCERPT_HEIGHT + GAP);
}
