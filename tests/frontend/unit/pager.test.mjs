// Which offsets the console requests for each page of records.

import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.document = { getElementById: () => null };
globalThis.location = new URL("http://localhost/");
const { Pager } = await import("../../../cluster/fencepost/ui/frontend/console/pager.js");

test("a page is loaded from where the previous one ended", (context) => {
  const fetch = context.mock.method(globalThis, "fetch", async () => new Response('{"is_done": true}\n'));
  const pager = new Pager({ path: () => "api/messages", session: { update() {} } });
  const [second, third] = [{ 0: [0, 100] }, { 0: [0, 50] }];
  for (const trail of [[], [second], [second, third]]) pager.turnTo(trail);
  const requested = fetch.mock.calls.map(({ arguments: [, { body }] }) => JSON.parse(body).within);
  assert.deepEqual(requested, [undefined, second, third]);
});
