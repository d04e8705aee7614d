// The sample clients of a running cluster.

import { request } from "../app/backend.js";
import { button, h } from "../draw/dom.js";
import { brokersOf } from "./brokers.js";

/** The sample clients that have been started and not stopped. Undefined until that is known. @param {Session} session @returns {Sample[] | undefined} */
export const samplesOf = (session) => brokersOf(session).poll("samples").value?.samples;

/** @param {Session} session @param {{action: string, topic?: string, acks?: string}} change */
export async function changeSamples(session, change) {
  await session.command("samples", change);
  brokersOf(session).changed({ records: false });
}

/** As in lab/supervisor/samples.py. */
const PLAIN_TOPIC = "sample-orders";

/** They write plain JSON, so they avoid a topic that has a schema, also in a registry that was chosen on this page. @param {Session} session @param {string} shown */
export function startSamples(session, shown) {
  const brokers = brokersOf(session);
  const start = async () => {
    const query = new URLSearchParams({ topic: shown, registry: brokers.registry });
    /** @type {TopicSchemas} */ const { key, value, problem } = await request(`${brokers.path("schemas")}?${query}`);
    const topic = key || value || problem ? PLAIN_TOPIC : shown;
    await request(brokers.path("samples"), { action: "start", topic });
    brokers.changed({ records: false });
    if (topic !== shown) session.show("overview", topic);
  };
  session.follow();
  return session.report("Starting the sample clients…", start());
}

/** For a dialog whose action they prevent. @param {Session} session */
export const stopSamplesButton = (session) =>
  h(
    "p",
    {},
    button("Stop the sample clients", () => changeSamples(session, { action: "stop" }), "plain"),
  );
