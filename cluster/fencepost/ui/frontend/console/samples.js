// The sample clients of a running cluster.

import { button, h } from "../draw/dom.js";
import { brokersOf } from "./brokers.js";

/** The sample clients that have been started and not stopped. Undefined until that is known. @param {Session} session @returns {Sample[] | undefined} */
export const samplesOf = (session) => brokersOf(session).poll("samples").value?.samples;

/** @param {Session} session @param {{action: string, topic?: string, acks?: string}} request */
export async function changeSamples(session, request) {
  await session.command("samples", request);
  brokersOf(session).changed({ records: false });
}

/** For a dialog whose action they prevent. @param {Session} session */
export const stopSamplesButton = (session) =>
  h(
    "p",
    {},
    button("Stop the sample clients", () => changeSamples(session, { action: "stop" }), "plain"),
  );
