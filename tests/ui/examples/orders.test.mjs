// A test that calls Fencepost's HTTP API. docs/http.md says how to start the cluster.
// Run it with `npm install kafkajs` and `node --test orders.test.mjs`.

import assert from "node:assert";
import { afterEach, test } from "node:test";
import { Kafka } from "kafkajs";

async function api(method, path, body) {
  const response = await fetch(`${process.env.FENCEPOST_URL}/api/v1/${path}`, {
    method,
    headers: { Authorization: `Bearer ${process.env.FENCEPOST_TOKEN}` },
    body: JSON.stringify(body),
  });
  assert.equal(response.status, 200, await response.text());
}

afterEach(async () => {
  await api("DELETE", "faults");
  await api("POST", "wait", { condition: "isr-full" });
});

test("orders survive their leader", async () => {
  await api("POST", "mark");
  const producer = new Kafka({ brokers: process.env.BOOTSTRAP_SERVERS.split(",") }).producer();
  await producer.connect();
  await producer.send({ topic: "orders", acks: -1, messages: [{ value: "tea" }] });
  await producer.disconnect();
  await api("POST", "faults", { verb: "kill", targets: "leader(orders-0)" });
  await api("POST", "checks", { checks: ["no-lost-acks"] });
});
