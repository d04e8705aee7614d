import assert from "node:assert/strict";
import { test } from "node:test";
import { Draft } from "../../../cluster/fencepost/ui/frontend/course/drafts.js";

/** A store whose refreshes end when the test says so. */
function slowStore(text) {
  const store = { text, pending: [] };
  store.read = () => ({ text: store.text, version: store.text });
  store.write = (_, written) => Object.assign(store, { text: written });
  store.refresh = () => new Promise((resolve) => store.pending.push(resolve));
  return store;
}

const finishRefreshes = (store) => {
  store.refresh = async () => {};
  for (const resolve of store.pending) resolve();
};

test("a saved text may be handed in", async () => {
  const store = slowStore("first");
  const draft = new Draft(store, "saved", () => {});
  draft.save("second");
  const mayHandIn = draft.mayHandIn("second");
  finishRefreshes(store);
  assert.equal(await mayHandIn, true);
});

test("a rejected text is not handed in if the newer one is loaded meanwhile", async () => {
  const store = slowStore("first");
  const draft = new Draft(store, "rejected", () => {});
  store.text = "newer";
  draft.save("stale");
  const mayHandIn = draft.mayHandIn("stale");
  const resolved = draft.resolve("saved");
  store.pending.pop()();
  await resolved;
  finishRefreshes(store);
  assert.equal(await mayHandIn, false);
  assert.equal(draft.text, "newer");
});
