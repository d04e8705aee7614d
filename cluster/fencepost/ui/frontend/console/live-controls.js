// The Overview's controls on a running cluster: sample clients, a new topic, another broker, and healing.

import { isSupported } from "../app/choices.js";
import { control, segments } from "../draw/controls.js";
import { button, h } from "../draw/dom.js";
import { listed, shorten } from "../format.js";
import { names } from "../model/state.js";
import { SETTINGS } from "../playground/settings.js";
import { bottomOf, GAP } from "../views/overview-layout.js";
import { brokersOf } from "./brokers.js";
import { changeSamples, samplesOf, startSamples } from "./samples.js";
import { openCreate } from "./topic-dialogs.js";

/** @typedef {import("../views/overview.js").Picture} Picture */

const HEIGHT = 26;

/** @param {Session} session */
const createTopic = (session) => openCreate(brokersOf(session), (topic) => session.show("overview", topic));

/** The Overview of a cluster without topics. @param {Session} session */
export function emptyCluster(session) {
  const disabled = !brokersOf(session).listing.brokers;
  /** @param {string} title @param {string} text @param {Child} action */
  const offer = (title, text, action) =>
    h("section.entrance", {}, h("h2", {}, title), h("p.soft.grow", {}, text), h("div.row", {}, action));
  return {
    headline: { text: "The cluster has no topics yet.", detail: "Give it some work, and then break it." },
    content: h(
      "div.columns",
      {},
      offer(
        "Sample clients",
        "A producer writes orders to a new topic, and a consumer group reads them.",
        button("Start sample clients", () => changeSamples(session, { action: "start" }), "primary"),
      ),
      offer(
        "A topic",
        "Choose its partitions and replicas, and send records by hand.",
        button("New topic", () => createTopic(session), "outline", { disabled }),
      ),
      offer("Your own client", "Any Kafka client can connect.", [
        h(
          "code.card",
          {},
          `bootstrap.servers=${session.player.head.bootstrap}`.split(/(?<=[=,])/).map((part) => [part, h("wbr", {})]),
        ),
      ]),
    ),
  };
}

/** Draws the controls of the sample producer. Returns whether the producer is that one. @param {Picture} picture @param {import("../views/overview-model.js").Producer} producer @param {Box} box */
export function drawSampleControls({ d, scene: { session }, overview }, producer, { x, y, width }) {
  const sample = samplesOf(session)?.find(({ name, role }) => role === "producer" && name === producer.label);
  if (sample?.topic !== overview.topic) return false;
  d.text(x + width - 9, y + 21, "sample", "small soft end inert");
  d.text(x + 11, y + 46, "acks", "small soft");
  segments(
    d,
    { x: x + 46, y: y + 30, width: width - 55, height: 24 },
    { verb: "acks", client: sample.name, value: producer.acks, options: SETTINGS.acks.options },
    (_verb, _client, acks) => changeSamples(session, { action: "change", acks }),
  );
  return true;
}

/** Returns the y below it. @param {Picture} picture */
function drawSampleSwitch({ d, scene: { session }, overview, layout }) {
  const above = layout.isStacked ? 20 : layout.rows[0]?.y - GAP || 0;
  const y =
    bottomOf(
      layout.producers.map(({ box }) => box),
      above,
    ) + GAP;
  const samples = samplesOf(session);
  const text = samples?.length ? "Stop sample clients" : "+ Sample clients";
  const onclick = () =>
    samples?.length ? changeSamples(session, { action: "stop" }) : startSamples(session, overview.topic);
  if (samples) control(d, "samples", { x: 1, y, width: 140, height: HEIGHT }, text, { onclick }, "add");
  if (!overview.idle.length) return y + HEIGHT;
  const idle = listed(
    overview.idle.map(({ name }) => name || "(no client.id)"),
    3,
  );
  const [x, top] = layout.isStacked ? [152, y + 10] : [1, y + HEIGHT + 24];
  d.text(x, top, "Connected, but idle:", "small soft");
  d.text(x, top + 16, shorten(idle, 32), "small");
  return top + 20;
}

/** Returns the y below the controls. @param {Picture} picture */
export function drawLiveControls(picture) {
  const { d, scene, overview, layout } = picture;
  const { session, get } = scene;
  const { left, titleY, rows, rowsBottom } = layout;
  const leftBottom = drawSampleSwitch(picture);
  if (brokersOf(session).listing.brokers) {
    const box = { x: left + 76, y: titleY - 17, width: 92, height: HEIGHT - 2 };
    control(d, "new-topic", box, "+ New topic", { onclick: () => createTopic(session) }, "add");
  }
  for (const { name, x, y, width } of rows) {
    const fault = overview.faults.findLast(({ targets }) => targets.includes(name));
    if (!fault || !overview.troubleOf(name)) continue;
    const props = { "aria-label": `Heal ${fault.text}`, onclick: () => session.command("heal", { id: fault.id }) };
    control(d, `heal-${name}`, { x: x + width - 58, y: y + 4, width: 52, height: 22 }, "Heal", props, "fault");
  }
  if (!isSupported(session.player, "add-broker")) return Math.max(leftBottom, rowsBottom);
  const numbers = names(get, "nodes").map((node) => Number(/^b(\d+)$/.exec(node)?.[1] ?? 0));
  const addBroker = () => session.command("break", { verb: "add-broker", targets: `b${Math.max(...numbers) + 1}` });
  const box = { x: left, y: rowsBottom + GAP, width: 92, height: HEIGHT };
  control(d, "add-brokers", box, "+ Broker", { "aria-label": "Add a broker", onclick: addBroker }, "add");
  return Math.max(leftBottom, box.y + HEIGHT);
}
