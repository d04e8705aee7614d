// The entry point of a sweep's report. A sweep keeps no runs to play, so it needs only the table of the Result page.

import { byId, h, patch } from "./draw/dom.js";
import { causeList, headingOf, replayCommands, verdict } from "./result/findings.js";
import { comparisonTable, sweepPlots } from "./result/table.js";

/** @type {{comparison: Comparison, scenario: string, files: string[]}} */
const { comparison, scenario, files } = JSON.parse(byId("embedded").textContent ?? "");
let selected = comparison.recommended_row ?? comparison.worst_row;

/** @param {number} row */
function open(row) {
  selected = row;
  draw();
  byId("selected-run").scrollIntoView({ block: "nearest" });
}

function draw() {
  const links = files.map((file) => h("a", { href: file }, file));
  const parts = [
    headingOf(comparison),
    h("div", {}, verdict(comparison)),
    comparisonTable(comparison, selected, open, draw),
    causeList(comparison),
    replayCommands(comparison, selected),
    sweepPlots(comparison, open),
    h("section", {}, h("h2", {}, "Files"), h("p.row", {}, links)),
    h("details.about", {}, h("summary", {}, "Scenario"), h("pre", {}, scenario)),
  ];
  patch(byId("main"), h("div", { id: "result" }, parts));
}

const title = [h("b", {}, "Fencepost"), h("span", {}, comparison.name), h("span.soft", {}, comparison.detail)];
patch(byId("header"), h("div.title", {}, title));
draw();
