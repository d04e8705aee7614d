import assert from "node:assert/strict";
import { test } from "node:test";
import { compareFigures } from "../../../cluster/fencepost/ui/frontend/app/figures.js";

const runWith = (...readers) => ({ result: {}, latencies: [], batches: [], readers });

test("a consumer that leaves its group has one row, and so does a group that grows", () => {
  const before = runWith({ name: "Shipping", group: "shipping", read: 12 }, { name: "w1", group: "g", read: 12 });
  const after = runWith({ name: "Shipping", read: 6 }, ...["w1", "w2"].map((name) => ({ name, group: "g", read: 6 })));
  const rows = compareFigures(before, after).filter(({ name }) => name.includes("consumed"));
  assert.deepEqual(
    rows.map((row) => [row.name, row.before, row.after]),
    [
      ["Records consumed by Shipping", "12", "6"],
      ["Records consumed by group g", "12", "12"],
    ],
  );
});
