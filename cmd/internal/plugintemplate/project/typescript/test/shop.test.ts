import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Dev, startDev } from "parley/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

// The first build downloads the compiler, and a busy CI runner can need more than vitest's 5 seconds for a test.
vi.setConfig({ hookTimeout: 180_000, testTimeout: 60_000 });

const DAY = 24 * 60 * 60 * 1000;
const order = { email: "ada@example.com", cents: 90_000 };

const shippingApi = createServer((request, response) => {
  response.statusCode = request.headers.authorization === "Bearer test-key" ? 200 : 401;
  response.end("parcel-1");
});

let dev: Dev;

beforeEach(async () => {
  await once(shippingApi.listen(0, "127.0.0.1"), "listening");
  const mock = `http://127.0.0.1:${(shippingApi.address() as AddressInfo).port}`;
  dev = await startDev({ env: { SHIPPING_KEY: "test-key" }, mocks: { "https://api.example.com": mock } });
});

afterEach(async () => {
  shippingApi.close();
  await dev?.close();
});

test("a large order is charged once it is approved", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(2 * DAY);
  await job.signal("approved");
  expect(await job.result()).toBe("charged $900.00");
});

test("without approval it fails after three days", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(3 * DAY);
  await expect(job.result()).rejects.toThrow("not approved");
});

test("ship calls the API with its key", async () => {
  const job = await dev.startJob("shop", order, { type: "ship" });
  expect(await job.result()).toBe("parcel-1");
});
