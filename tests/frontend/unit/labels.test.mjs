// Messages beside the experiment's form.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withLabels } from "../../../cluster/fencepost/ui/frontend/experiment/labels.js";

const group = (path, title, labels) => ({
  path,
  title,
  settings: Object.entries(labels).map(([path, label]) => ({ path, label })),
});
const GROUPS = [
  group("cluster", "Cluster", { "cluster/brokers": "brokers" }),
  group("clients/shop", "Producer shop", { "clients/shop/config/linger.ms": "linger.ms" }),
  group("steps/kill", "kill b1", { "steps/kill/at": "at" }),
  group("", "Run", { duration: "duration" }),
];

test("a path becomes its label wherever a message has it", () => {
  for (const [message, expected] of [
    ["with steps/kill/at=9s: steps/kill: too late", "with “at” of “kill b1”=9s: “kill b1”: too late"],
    ["clients/shop: config/linger.ms: too low", "“linger.ms” of “Producer shop”: too low"],
    ["duration: 'x' is not a duration: write 5s", "“duration” of “Run”: 'x' is not a duration: write 5s"],
    ["cluster: A cluster has brokers. Lower cluster/brokers.", "“Cluster”: A cluster has brokers. Lower “brokers” of “Cluster”."],
  ])
    assert.equal(withLabels(message, GROUPS), expected);
});

test("an unknown path, and a value that the user typed, are kept", () => {
  for (const message of ["steps/kill-2/at: too late", "'steps/kill' is not a rate: write 50/s"])
    assert.equal(withLabels(message, GROUPS), message);
});
