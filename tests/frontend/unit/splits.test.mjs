// The sides of a network split follow from the links that a fault cuts, whatever its verb.

import assert from "node:assert/strict";
import { test } from "node:test";
import { splitsOf, splitText } from "../../../cluster/fencepost/ui/frontend/draw/splits.js";

const NODES = ["b1", "b2", "b3", "c1"];
const OTHERS = NODES.slice(1);
const cut = (from, to) => [from, to, []];

function splitsAfter(verb, sides, cuts) {
  const state = { nodes: NODES, faults: [["step", verb, sides[0], 0, sides, cuts, ""]] };
  return splitsOf({ get: (key) => state[key], head: {} });
}

test("every spelling of one cut has the same boxes", () => {
  const expected = [{ sides: [["b1"], OTHERS], isIsolation: true, isTotal: true }];
  assert.deepEqual(splitsAfter("isolate", [["b1"]], [cut(["b1"], ["**"]), cut(["**"], ["b1"])]), expected);
  assert.deepEqual(splitsAfter("partition", [OTHERS, ["b1"]], [cut(OTHERS, ["b1"]), cut(["b1"], OTHERS)]), expected);
  assert.deepEqual(splitsAfter("drop", [["b1"], OTHERS], [cut(["b1"], OTHERS)]), expected);
  assert.equal(splitText(expected[0]), "A network split cuts off b1");
});

test("a node that reaches both sides is on neither, and nothing is said to be cut off", () => {
  const sides = [
    ["b1", "b2"],
    ["b2", "b3"],
  ];
  const [split] = splitsAfter("partition", sides, [cut(["b1"], ["b3"]), cut(["b3"], ["b1"])]);
  assert.equal(splitText(split), "A network split separates b1 from b3");
});

test("a fault that cuts no whole link, or leaves a ring, has no sides", () => {
  assert.deepEqual(splitsAfter("slow", [["b1"], OTHERS], []), []);
  assert.deepEqual(splitsAfter("ring", [NODES], [cut(["b1"], ["b3"]), cut(["b2"], ["c1"])]), []);
});
