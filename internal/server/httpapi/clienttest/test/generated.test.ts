import assert from "node:assert/strict";
import { test } from "node:test";
import { ok, parley } from "./parley.js";

test("a generated client sends, fails, dead-letters, edits and resubmits", async () => {
  const queue = "shop/eu$1";
  await ok(parley.POST("/v1/apply", { body: { queues: [{ name: queue, max_delivery_count: 2, retry: { initial: "0s" } }] } }));
  const send = (id: string) =>
    ok(parley.POST("/v1/queues/{queue}/messages", { params: { path: { queue }, header: { "Parley-Message-Id": id, "Idempotency-Key": id } }, body: { order: id } }));
  const receive = async () => {
    const [message] = (await ok(parley.POST("/v1/queues/{queue}/receive", { params: { path: { queue }, query: { wait: "20s" } } }))).items;
    assert.ok(message?.lock_token);
    return { message, params: { path: { queue, lock_token: message.lock_token } } };
  };

  const first = await send("a");
  assert.deepEqual(await send("a"), first);
  for (const outcome of ["abandoned", "dead_lettered"]) {
    const { params } = await receive();
    const settled = await ok(parley.POST("/v1/queues/{queue}/locks/{lock_token}/abandon", { params, body: { description: "no stock" } }));
    assert.equal(settled.outcome, outcome);
  }
  const second = await send("b");
  await ok(parley.POST("/v1/queues/{queue}/locks/{lock_token}/dead-letter", { params: (await receive()).params, body: { reason: "NoPrice" } }));

  const dead = await ok(parley.GET("/v1/queues/{queue}/deadletters", { params: { path: { queue } } }));
  assert.deepEqual(dead.items.map((m) => m.reason), ["MaxDeliveryCountExceeded", "NoPrice"]);

  const at = (receipt: { sequence_number: number }) => ({ path: { queue, sequence_number: receipt.sequence_number } });
  await ok(parley.POST("/v1/queues/{queue}/deadletters/{sequence_number}/edit", { params: at(first), body: { body: '{"order":"fixed"}' } }));
  await ok(parley.POST("/v1/queues/{queue}/deadletters/{sequence_number}/resubmit", { params: at(second) }));
  const again = await parley.POST("/v1/queues/{queue}/deadletters/{sequence_number}/resubmit", { params: at(second) });
  assert.equal(again.error?.code, "Resubmitted");

  for (const body of ['{"order":"fixed"}', '{"order":"b"}']) {
    const { message, params } = await receive();
    assert.equal(message.body, body);
    await ok(parley.POST("/v1/queues/{queue}/locks/{lock_token}/complete", { params }));
  }
  const { counts } = await ok(parley.GET("/v1/queues/{queue}", { params: { path: { queue } } }));
  assert.deepEqual([counts.ready, counts.locked, counts.dead_letter], [0, 0, 1]); // the edited original stays
});
