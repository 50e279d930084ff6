import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { afterEach, beforeEach, test } from "node:test";
import { startDev } from "parley-client/testing";
import * as workflows from "../workflows.mjs";

const DAY = 24 * 60 * 60 * 1000;
const order = { email: "ada@example.com", cents: 90_000 };

/** @type {import("parley-client/testing").Dev} */
let dev;

beforeEach(async () => {
  dev = await startDev();
  dev.workflow("shop", { ...workflows });
});

afterEach(() => dev?.close());

test("a large order is charged once it is approved", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(2 * DAY);
  await job.signal("approved");
  assert.equal(await job.result({ timeout: 30_000 }), "charged $900.00");
});

test("without approval it fails after three days", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(3 * DAY);
  assert.equal((await job.state()).status, "failed");
});

test("ship calls the API with its key", async (t) => {
  const shippingApi = createServer((request, response) => {
    response.statusCode = request.headers.authorization === "Bearer test-key" ? 200 : 401;
    response.end("parcel-1");
  });
  await once(shippingApi.listen(0, "127.0.0.1"), "listening");
  t.after(() => shippingApi.close());
  const { port } = /** @type {import("node:net").AddressInfo} */ (shippingApi.address());
  Object.assign(process.env, { SHIPPING_URL: `http://127.0.0.1:${port}`, SHIPPING_KEY: "test-key" });

  const job = await dev.startJob("shop", order, { type: "ship" });
  assert.equal(await job.result({ timeout: 30_000 }), "parcel-1");
});
