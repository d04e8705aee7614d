// Seeking and stepping through the frames of a run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bisect } from "../../../cluster/fencepost/ui/frontend/model/arrays.js";
import { Player } from "../../../cluster/fencepost/ui/frontend/model/player.js";
import { busySubject } from "../../../cluster/fencepost/ui/frontend/model/state.js";
import { STEP_MAX, stepTime } from "../../../cluster/fencepost/ui/frontend/model/steps.js";

const MS = 1000;

function playerOf(changesByMs) {
  const player = new Player();
  player.receive({ steps: Object.entries(changesByMs).map(([ms, changes]) => ({ t: ms * MS, node: "", changes })) });
  return player;
}

test("bisect agrees with counting", () => {
  for (const items of [[], [1], [1, 2, 2, 2, 4, 5]]) {
    for (let limit = 0; limit <= 6; limit++) {
      const isBefore = (item) => item < limit;
      assert.equal(bisect(items, isBefore), items.filter(isBefore).length);
    }
  }
});

test("the state is that of the playhead, in whichever direction it moves", () => {
  const player = playerOf({ 10: { leader: "b1" }, 20: { other: 1 }, 30: { leader: "b2" } });
  const leaderAt = (ms) => {
    player.seek(ms * MS);
    return player.get("leader");
  };
  assert.deepEqual([30, 29, 99, 10, 9].map(leaderAt), ["b2", "b1", "b2", "b1", undefined]);
  assert.equal(player.latest("leader"), "b2");
});

test("a period lasts until its label changes or the run ends", () => {
  const player = playerOf({ 1: { isr: 2 }, 2: { isr: 1 }, 3: { isr: 3 }, 4: { isr: 2 }, 9: {} });
  const periods = player.segments(["isr"], (get) => (get("isr") < 3 ? { text: "shrunk" } : null));
  assert.deepEqual(periods, [
    { text: "shrunk", from: 1 * MS, to: 3 * MS },
    { text: "shrunk", from: 4 * MS, to: 9 * MS },
  ]);
});

test("a burst of changes is one step, forward and back", () => {
  const player = playerOf({ 100: { end: 1 }, 110: { end: 2 }, 900: { end: 3 }, 910: { end: 4 } });
  assert.equal(stepTime(player, ["end"], 1), 110 * MS);
  player.seek(910 * MS);
  assert.equal(stepTime(player, ["end"], -1), 110 * MS);
  assert.equal(stepTime(player, ["end"], 1), Infinity);
});

test("a step ends even if the changes never pause", () => {
  const player = playerOf(Array.from({ length: 1000 }, (_, end) => ({ end })));
  assert.equal(stepTime(player, ["end"], 1), MS + STEP_MAX);
});

test("a live page opens on the topic with a producer, or else on the longest, and stays there", () => {
  const logs = { partitions: ["idle-0", "orders-0"], "replica/idle-0/b1/end": 900, "replica/orders-0/b1/end": 3 };
  const writing = (name) => ({ connected: [{ role: "producer", partitions: [name] }] });
  for (const [first, second, expected] of [
    [writing("orders-0"), writing("idle-0"), "orders"],
    [{ connected: [] }, writing("orders-0"), "idle"],
  ]) {
    const player = playerOf({ 1: { ...logs, "partition/idle-0/elected": "b1", "partition/orders-0/elected": "b1" } });
    player.receive({ head: { target: "live" } });
    for (const changes of [first, second]) {
      player.receive({ steps: [{ t: 2 * MS, node: "", changes }] });
      assert.equal(busySubject(player, ["idle", "orders"], []), expected);
    }
  }
});
