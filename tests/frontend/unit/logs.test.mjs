// Where a record is stored, and which offsets are drawn.

import assert from "node:assert/strict";
import { test } from "node:test";
import { offsetWindows } from "../../../cluster/fencepost/ui/frontend/draw/offset-axis.js";
import { murmur2 } from "../../../cluster/fencepost/ui/frontend/model/murmur2.js";
import { placeKey, Records, storedValue } from "../../../cluster/fencepost/ui/frontend/model/records.js";
import * as state from "../../../cluster/fencepost/ui/frontend/model/state.js";

const place = (offset, epoch = 0) => ({ partition: "t-0", offset, epoch });

test("keys of each length have the hash that aiokafka's partitioner gives them", () => {
  assert.deepEqual(
    ["", "a", "ab", "abc", "abcd", "order-17", "größe"].map(murmur2),
    [275646681, 584102524, 316155434, 479470107, 823834100, 1568318961, 588164084],
  );
});

test("a topic's name may end in a number", () => {
  const get = () => ["eu-1-10", "eu-1", "eu-1-2"];
  assert.deepEqual(state.partitionsOf(get, "eu-1").map(state.numberOf), [2, 10]);
});

test("a replica holds a record only if its offset and epoch match", () => {
  const epochs = [
    { first: 0, epoch: 0 },
    { first: 4, epoch: 1 },
  ];
  const places = [place(1), place(2), place(4), place(4, 1), place(6, 1)];
  const held = places.filter((one) => state.holds({ start: 2, end: 6, epochs }, one));
  assert.deepEqual(held, [place(2), place(4, 1)]);
});

test("a missing record was deleted or compacted, or its fate is uncertain", () => {
  const replica = { start: 1, compacted: { from: 2, end: 5, kept: [[3, 4]] } };
  const absences = [0, 1, 2, 3, 4, 5].map((offset) => state.absenceAt(replica, offset));
  assert.deepEqual(absences, ["deleted", "uncertain", "compacted", "", "compacted", ""]);
  assert.equal(state.compactedCount(replica), 2);
});

test("each record of a retried batch has two places", () => {
  const records = new Records();
  for (const name of ["a", "b"]) records.add(["t-0", -1, -1, -1, name, "send", {}], 0, 0, "p1");
  const batch = { client: "p1", value: "a" };
  for (const first of [0, 2]) records.add(["t-0", first, first + 2, 0, "", "batch", batch], 1, 1, "b1");
  assert.deepEqual(records.find("b").places, [place(1), place(3)]);
  assert.deepEqual(records.earlierCopies(place(3)), [place(1)]);
  assert.deepEqual(records.earlierCopies(place(1)), []);
  assert.equal(records.batchAt(place(4)), undefined);
  assert.deepEqual(records.find(placeKey(place(7, 2))).places, [place(7, 2)]);
});

test("an expired lock releases a record, and archives it after the last delivery", () => {
  const records = new Records();
  const lock = { group: "g", state: "acquired", until: 50 };
  records.add(["t-0", 0, 1, 0, "", "share", lock], 0, 0, "b1");
  records.add(["t-0", 1, 2, 0, "", "share", { ...lock, is_last: true }], 0, 0, "b1");
  const statesAt = (time) => Array.from(records.shareStates("t-0", "g", 0, time, 0).values(), (one) => one.state);
  assert.deepEqual(statesAt(49), ["acquired", "acquired"]);
  assert.deepEqual(statesAt(50), ["released", "archived"]);
});

test("only a serialized value is shown as bytes", () => {
  assert.equal(storedValue({ payload: "6869" }), undefined);
  assert.deepEqual(storedValue({ payload: "006869", key: "é", size: 5 }), { text: "·hi", isBinary: true, size: 3 });
});

test("an axis fits its cells and shows the most important offset", () => {
  for (let cells = 4; cells <= 40; cells++) {
    for (let important = 0; important < 100; important += 7) {
      const windows = offsetWindows([important, 100, 90, 60], cells);
      const folds = windows.length - 1;
      const width = windows.reduce((total, { first, end }) => total + end - first, folds);
      const isShown = windows.some(({ first, end }) => first <= important && important < end);
      assert.ok(width <= cells && isShown, JSON.stringify({ cells, important, windows }));
    }
  }
});

test("an axis shows its required ranges only if all of them fit", () => {
  const required = [
    { first: 61, end: 68 },
    { first: 170, end: 171 },
  ];
  assert.deepEqual(offsetWindows([171, 20], 9, required), required);
  assert.deepEqual(offsetWindows([171, 20], 8, required), offsetWindows([171, 20], 8));
});

test("a record is lost only once, although the lost range grows", () => {
  const records = new Records();
  records.add(["t-0", 0, 1, 0, "", "store"], 1, 0, "b1");
  records.add(["t-0", 0, 1, 0, "", "lose"], 2, 0, "b2");
  records.add(["t-0", 0, 2, 0, "", "lose"], 3, 0, "p1");
  records.add(["t-0", 0, 2, 0, "", "truncate"], 4, 0, "b1");
  const frames = (offset) => records.touches(place(offset)).map(({ index }) => index);
  assert.deepEqual(frames(0), [1, 2, 4]);
  assert.deepEqual(frames(1), [3, 4]);
});
