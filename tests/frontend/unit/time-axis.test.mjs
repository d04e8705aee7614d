// The player's time axis, which compresses a long overtime.

import assert from "node:assert/strict";
import { test } from "node:test";
import { overtimeOf, timeAxis } from "../../../cluster/fencepost/ui/frontend/model/time-axis.js";

const near = (actual, expected) => assert.ok(Math.abs(actual - expected) < 1e-6, `${actual} is not ${expected}`);

test("the duration has two thirds of the width, and a place maps back to its time", () => {
  const axis = timeAxis(100, 1100, 200);
  for (const [t, share] of [
    [100, 0],
    [150, 1 / 3],
    [200, 2 / 3],
    [650, 5 / 6],
    [1100, 1],
  ]) {
    near(axis.share(t), share);
    near(axis.timeAt(share), t);
  }
  near(axis.timeAt(1.2), 1100);
});

test("the axis is linear without overtime, and with a short one", () => {
  for (const axis of [timeAxis(100, 240), timeAxis(100, 240, 200)]) {
    assert.deepEqual([axis.compression, axis.share(170), axis.timeAt(0.5)], [1, 0.5, 170]);
  }
  assert.equal(timeAxis(0, 0).share(0), 0);
});

test("only a result that says when overtime began has one", () => {
  const of = (end) => overtimeOf({ end, zero: 5 });
  assert.deepEqual(of({ overtime: { from_s: 1, load_until_s: 2 } }), { from: 1_000_005, loadUntil: 2_000_005 });
  for (const end of [null, { overtime: null }, { overtime: { until_s: 140 } }]) assert.equal(of(end), null);
});
