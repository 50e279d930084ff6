import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Dev, startDev } from "parley/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

vi.setConfig({ hookTimeout: 180_000, testTimeout: 60_000 });

const order = { email: "ada@example.com", item: "lamp", cents: 2500 };
const api = createServer((_, response) => response.end("parcel-1"));
let dev: Dev;

const psql = (command: string) => execFileSync("psql", ["-Atc", command, dev.databaseUrl("shop")]).toString().trim();

beforeEach(async () => {
  await once(api.listen(0, "127.0.0.1"), "listening");
  const mock = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  dev = await startDev({ freshDatabases: true, mocks: { "http://127.0.0.1:8492": mock } });
  psql("\\i schema.sql");
});

afterEach(async () => {
  api.close();
  await dev?.close();
});

test("a paid order is shipped, and keeps its lamp", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout", id: "o-1" });
  await job.signal("paid");
  await dev.advance(31 * 60_000);
  expect(await job.result()).toEqual({ invoice: "/invoices/o-1.txt", parcel: "parcel-1" });
  expect(psql("SELECT count(order_id) FROM stock")).toBe("1");
});

test("an unpaid order frees its lamp after 30 minutes", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(31 * 60_000);
  await expect(job.result()).rejects.toThrow("not paid in time");
  expect(psql("SELECT count(order_id) FROM stock")).toBe("0");
});

test("the warehouse releases the reservation of a cancelled order", async () => {
  const job = await dev.startJob("shop", order, { type: "checkout" });
  await dev.advance(60_000);
  expect(psql("SELECT count(reservation) FROM stock")).toBe("1");
  await job.cancel();
  await dev.advance(60_000);
  expect(psql("SELECT count(reservation) FROM stock")).toBe("0");
});

test("webhooks order and pay, and the owner gets a digest", async () => {
  await dev.deliverWebhook("orders", order, { id: "o-1" });
  await dev.deliverWebhook("payments", { type: "payment.succeeded", order: "o-1" });
  await dev.advance(61 * 60_000);
  expect(await dev.peek("mail")).toMatchObject([{ body: "Sold: lamp" }]);
});
