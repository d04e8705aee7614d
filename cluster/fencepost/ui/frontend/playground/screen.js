// The playground's header and footer, around the views of an ordinary run.

import { embedded } from "../app/backend.js";
import { dialog, openDialog } from "../app/help.js";
import { navigation, subjectPicker } from "../app/navigation.js";
import { runScreen } from "../app/run-screen.js";
import { canShareLinks, linkTo, queryOf, sharedLink } from "../app/url.js";
import { button, byId, h, onSubmit } from "../draw/dom.js";
import { capitalize, SECOND } from "../format.js";
import { FIRST_MISSION, missionGuide, missionLink, missionList } from "./mission.js";

/** @typedef {import("./session.js").PlaygroundSession} PlaygroundSession */
/** @typedef {import("./session.js").Status} Status */

const PARTS = ["brokers", "partitions", "producers", "consumers"];

/** @param {Status} status */
const limitsText = ({ limits }) =>
  `Limits: ${PARTS.map((part) => `${limits[part][1]} ${part}`).join(", ")}, ${limits.actions} actions and ${limits.duration / SECOND / 60} minutes.`;

/** @param {Status | null} status */
function openHelp(status) {
  openDialog(
    "Playground",
    [
      "Select a broker, controller or client to break or repair it. Drag the dashed line down to split the network: the brokers and producers above it reach only each other.",
      [
        "For something to try, take the ",
        h("a", missionLink(FIRST_MISSION), "missions"),
        ". Their hints follow the state of the cluster.",
      ],
      "To experiment with Raft, open Nodes, then Quorum. There you can split the controllers from each other, write a metadata change, and expire election timers. A ring shows the time left on a timer.",
      "To lose records, set p1’s acks to 1, select b1 and choose “Cut off with p1”. Heal the split once another broker leads.",
      `An action at an earlier moment replaces all later ones. ${canShareLinks ? "Copy link" : "Save as scenario"} shares the set-up, the seed and the actions, which replay exactly.`,
      "The count of lost records leaves out acks=0, which no broker acknowledges. A saved scenario counts those too, and heals every fault before it counts.",
      "Keyboard: Tab reaches every control, and Enter activates it. ↑ and ↓ move the line of the split. Space pauses, ← and → go to the previous and next change in the picture, and with Shift through your actions.",
      "The brokers are simulated. They run Fencepost’s broker code with Kafka’s timeouts: a silent broker is fenced after 9 s, a request times out after 30 s, and a silent consumer leaves its group after 45 s. Clients refresh their metadata every 5 s instead of every 5 minutes.",
      status && limitsText(status),
    ].map((text) => h("p", {}, text)),
  );
}

function openMissionHelp() {
  openDialog(
    "Missions",
    [
      "Reach the goals in order, with the controls in the picture. The cluster keeps running while you think, and you can pause it or speed it up below the picture.",
      "A hint describes the cluster as it is now. The second hint says what to do.",
      "To undo something, go back on the timeline: an action at an earlier moment replaces all later ones.",
      "Keyboard: Tab reaches every control, and Enter activates it. Space pauses, and ← and → go to the previous and next change in the picture.",
    ].map((text) => h("p", {}, text)),
  );
}

/** @param {PlaygroundSession} session @param {Status} status */
function openSetup(session, status) {
  const onsubmit = onSubmit((fields) => {
    dialog().close();
    session.startOver(Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, Number(value)])));
  });
  const inputs = [...PARTS, "controllers", "seed"].map((name) => {
    const [min, max, step] = status.limits[name];
    const input = h("input", { type: "number", name, min, max, step, value: status.setup[name], required: true });
    return h("label", {}, capitalize(name), input);
  });
  openDialog(
    "Start over",
    h("form.setup", { onsubmit }, inputs, h("button.primary", {}, "Start")),
    h("p.soft", {}, `This discards your actions. ${limitsText(status)}`),
  );
}

/** @param {PlaygroundSession} session */
async function copyLink(session) {
  const link = sharedLink(queryOf(session.source), String(session.fragment));
  session.save();
  try {
    await navigator.clipboard.writeText(link);
    session.announce("Link copied. It opens this run at this moment.");
  } catch {
    // The clipboard needs HTTPS and the user's permission.
    openDialog("Copy this link", h("textarea", { readonly: true, rows: 4, "aria-label": "Link" }, link));
  }
}

/** @param {PlaygroundSession} session @param {import("./session.js").Mission} mission */
function missionHeader(session, mission) {
  const number = mission.all.findIndex(({ name }) => name === session.source.scenario) + 1;
  return [
    h(
      "div.title",
      {},
      h("a.brand", linkTo({}), "Fencepost"),
      h("span", {}, number ? "Missions" : "Mission"),
      number > 0 && h("span.soft", {}, `${number} of ${mission.all.length}`),
    ),
    number > 0 && missionList(session, mission),
    h(
      "div.actions",
      {},
      h("a", linkTo({ playground: "new" }), "Free play"),
      h("a", linkTo({}), "Lessons"),
      button("Help", openMissionHelp),
    ),
  ];
}

/** @param {PlaygroundSession} session */
function header(session) {
  const { status, editor, source } = session;
  if (editor.mission) return missionHeader(session, editor.mission);
  return [
    h(
      "div.title",
      {},
      h("a.brand", linkTo({}), "Fencepost"),
      h("span", {}, "Playground"),
      subjectPicker(session) || h("span.soft", {}, embedded ? "runs in this browser" : "runs on this computer"),
    ),
    status && navigation(session),
    h(
      "div.actions",
      {},
      h("a", missionLink(FIRST_MISSION), "Missions"),
      h("a", linkTo({}), "Lessons"),
      button("Help", () => openHelp(status)),
      status &&
        !status.mission &&
        button("Save as scenario", () => session.saveScenario(), canShareLinks ? "outline" : "primary"),
      status && canShareLinks && button("Copy link", () => copyLink(session), "primary"),
      session.player.error &&
        h("a.primary", source.scenario ? missionLink(source.scenario) : linkTo({ playground: "new" }), "Start over"),
    ),
  ];
}

/** Controls come and go while the cluster runs, which replaces the elements after them. */
function keepFocus() {
  const id = document.activeElement?.id;
  if (id) queueMicrotask(() => document.activeElement === document.body && byId(id)?.focus({ preventScroll: true }));
}

/** @param {PlaygroundSession} session @param {{width: number, height: number}} space */
export function playgroundScreen(session, space) {
  const { status, player, progress } = session;
  keepFocus();
  if (status)
    return {
      ...runScreen(session, space, !status.mission && button("Start over", () => openSetup(session, status), "link")),
      header: header(session),
      guide: status.mission && missionGuide(session, status.mission),
    };
  const waiting = progress === null ? "Starting the cluster…" : `Replaying the link: ${Math.round(progress * 100)} %`;
  const main = h(
    "div.top",
    {},
    h(
      "div",
      { "aria-live": "polite" },
      h(`h1.${player.error ? "loss" : ""}`, { id: "headline" }, player.error?.cause ?? waiting),
      h("p.soft", { id: "detail" }, player.error?.remedy),
      progress !== null && h("progress", { id: "replayed", value: progress, "aria-label": "Replayed" }),
    ),
  );
  return { header: header(session), main, guide: null, footer: null };
}
