import assert from "node:assert/strict";
import { test } from "node:test";
import { CloudEvent, emitterFor, httpTransport, Mode } from "cloudevents";
import { authorization, peek, url } from "./parley.js";

test("the CloudEvents SDK sends in binary and structured mode, and its events as a batch", async () => {
  const sink = `${url}/v1/queues/events-js/cloudevents`;
  const event = <T>(id: string, data: T, datacontenttype: string) => new CloudEvent({ id, source: "/shop", type: "order.paid", tenant: "north", data, datacontenttype });

  for (const mode of [Mode.BINARY, Mode.STRUCTURED]) {
    const emit = emitterFor(httpTransport(sink), { mode });
    await emit(event(`${mode}-json`, { total: 7 }, "application/json"), { headers: { authorization } });
    await emit(event(`${mode}-bytes`, Buffer.from("raw"), "application/octet-stream"), { headers: { authorization } });
  }
  // The SDK has no batch emitter.
  const batch = JSON.stringify([event("batch-json", { total: 7 }, "application/json"), event("batch-bytes", Buffer.from("raw"), "application/octet-stream")]);
  const response = await fetch(sink, { method: "POST", body: batch, headers: { authorization, "Content-Type": "application/cloudevents-batch+json" } });
  assert.equal(response.status, 201, await response.text());

  assert.deepEqual(
    (await peek("events-js")).map((m) => [m.properties.ce_id, m.properties.event, m.properties.ce_tenant, m.body]),
    ["binary", "structured", "batch"].flatMap((mode) => [
      [`${mode}-json`, "order.paid", "north", '{"total":7}'],
      [`${mode}-bytes`, "order.paid", "north", "raw"],
    ]),
  );
});
