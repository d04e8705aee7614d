// A second entry point of the HTML report, if it is of an incident: draws the picture of the Result page.

import { unpackMessages } from "./app/backend.js";
import { Session } from "./app/session.js";
import { byId, h, patch } from "./draw/dom.js";
import { Player } from "./model/player.js";
import { incidentPicture } from "./result/incident-picture.js";

/** The views need a session, but a report has no server to connect to. */
class OfflineSession extends Session {
  connect() {}
}

/** A chart needs no frames. @param {{number: number, story: IncidentStory}} run */
async function withPlayer({ number, story }) {
  const data = document.getElementById(`embedded-${number}`)?.textContent;
  if (story.curve || !data) return { story };
  const player = new Player();
  for (const message of await unpackMessages(JSON.parse(data).runs[0].packed)) player.receive(message);
  return { story, player };
}

const element = byId("incident-picture");
const runs = await Promise.all(JSON.parse(element.dataset.runs ?? "").map(withPlayer));
// A shadow root keeps the styles of the drawing and of the report apart.
const root = element.attachShadow({ mode: "open" }).appendChild(document.createElement("div"));
const session = new OfflineSession({}, draw);
session.player = runs[0].player ?? session.player;

function draw() {
  const hatch = { id: "hatch", width: 5, height: 5, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" };
  patch(
    root,
    h("style", {}, byId("drawing-style").textContent),
    h("div.incident-picture", {}, incidentPicture(session, runs, element.clientWidth)),
    h("svg", { height: 0, "aria-hidden": "true" }, h("pattern", hatch, h("path", { d: "M1 0v5" }))),
  );
}

addEventListener("resize", draw);
draw();
