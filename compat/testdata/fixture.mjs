// Tests the TypeScript project of parley init, with every option and call of its fixture.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { startDev } from "parley/testing";

const DAY = 24 * 60 * 60 * 1000;
const order = { email: "ada@example.com", cents: 90_000 };

const shippingApi = createServer((request, response) => response.end(request.headers.authorization));
await once(shippingApi.listen(0, "127.0.0.1"), "listening");
const mocks = { "https://api.example.com": `http://127.0.0.1:${shippingApi.address().port}` };
const dev = await startDev({ config: "parley.yaml", env: { SHIPPING_KEY: "test-key" }, mocks, schedules: false });

const checkout = (id) => dev.startJob("shop", order, { type: "checkout", id });
const [approved, ignored, cancelled] = await Promise.all(["approved", "ignored", "cancelled"].map(checkout));
await dev.advance(2 * DAY);
await approved.signal("approved");
assert.equal(await approved.result(), "charged $900.00");
await cancelled.cancel();
assert.equal((await cancelled.state()).status, "cancelled");
await dev.advance(DAY);
await assert.rejects(ignored.result(), /not approved/);
assert.equal(await (await dev.startJob("shop", order, { type: "ship" })).result(), "Bearer test-key");

await dev.close();
shippingApi.close();
console.log("passed");
