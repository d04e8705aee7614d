// The timeline's count of lost records and a producer's arrow agree with what happened.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fittingLabel, markGroups, withLossTotals } from "../../../cluster/fencepost/ui/frontend/app/timeline.js";
import { Player } from "../../../cluster/fencepost/ui/frontend/model/player.js";
import { brokerWrittenBy } from "../../../cluster/fencepost/ui/frontend/model/state.js";

const loss = (t, total, subject = "orders-0") => ({ t, kind: "loss", text: `${total} lost`, subject });

test("a loss that grows is one mark, at its beginning and with its total", () => {
  const marks = [loss(1, 1), loss(2, 2), loss(3, 28)];
  assert.deepEqual(withLossTotals(marks), [loss(1, 28)]);
  assert.deepEqual(marks[0], loss(1, 1));
});

test("a loss after another election has its own mark", () => {
  const marks = [loss(1, 3), { t: 2, kind: "election", text: "", subject: "orders-0" }, loss(3, 5)];
  assert.deepEqual(withLossTotals(marks), marks);
});

test("losses in several partitions name their partitions", () => {
  const texts = withLossTotals([loss(1, 1), loss(1, 4, "orders-1"), loss(2, 9)]).map((mark) => mark.text);
  assert.deepEqual(texts, ["orders-0: 9 lost", "orders-1: 4 lost"]);
});

const [AT_OLD, AT_NEW, ROUTE] = ["produced/orders-0/b1/7", "produced/orders-0/b2/3", "route/orders-0/shop"];

/** The target of the arrow after b2 has replaced b1. */
function arrow(frames, counters = [], oldRole = "leader") {
  const player = new Player();
  player.receive({ steps: frames.map((changes, t) => ({ t, node: "", changes })) });
  player.seek(frames.length);
  const replicas = [
    { node: "b1", role: oldRole },
    { node: "b2", role: "leader" },
  ];
  return brokerWrittenBy(player, { name: "shop", counters }, { name: "orders-0", elected: "b2", replicas });
}

test("the arrow moves to a new leader only when the producer writes to it", () => {
  assert.equal(arrow([{ [ROUTE]: "b1" }]), "b1");
  assert.equal(arrow([{ [ROUTE]: "b1" }], [], "follower"), null);
  assert.equal(arrow([{ [AT_OLD]: 9 }, { [AT_NEW]: 1 }], [AT_OLD, AT_NEW]), "b2");
});

test("producers with the same client ID have their own arrows", () => {
  const frames = [{ [AT_OLD]: 9 }, { [AT_NEW]: 1, [ROUTE]: "b2" }];
  assert.deepEqual([arrow(frames, [AT_OLD]), arrow(frames, [AT_NEW])], ["b1", "b2"]);
});

test("a page that has seen no write follows the producer's connections", () => {
  assert.equal(arrow([{ [AT_OLD]: 0 }], [AT_OLD]), "b1");
  assert.equal(arrow([{ [AT_OLD]: 0, [AT_NEW]: 0 }], [AT_OLD, AT_NEW]), "b2");
});

test("a row of marks shows the last state and the first action, and keeps every text", () => {
  const texts = { isr: ["ISR 2 of 3", "ISR 1 of 3"], fault: ["kill b2", "kill b3"] };
  const marks = Object.entries(texts).flatMap(([kind, all]) => all.map((text) => ({ t: 1, kind, text })));
  const [group] = markGroups(marks, (t) => t);
  assert.deepEqual(
    group.marks.map((mark) => [mark.text, mark.texts]),
    [
      ["ISR 1 of 3", texts.isr],
      ["kill b2", texts.fault],
    ],
  );
});

test("a label is whole, or has enough whole words, or is left out", () => {
  for (const text of ["kill b1", "set p1 to acks=1", "partition b1 and p1 from the rest; kill b2"])
    for (let room = -1; room < 50; room += 0.5) {
      const label = fittingLabel(text, room);
      if (room >= text.length) assert.equal(label, text);
      else if (label) assert.ok(label.length > 20 && label.length <= room && /^[ ;]/.test(text.slice(label.length - 1)));
    }
});
