// A worker of the release begins a job, and those of this tree replay the values and errors that it has recorded.
import assert from "node:assert/strict";
import { Client } from "parley-client";

const { Client: ReleasedClient } = await import(process.env.RELEASED_CLIENT);

class PaymentError extends Error {}

class CardDeclined extends PaymentError {
  status = 402;
}

class Receipt {
  at = new Date(0);
  cents = 2n ** 63n;
  note = undefined;
  print() {}
}

const workers = [ReleasedClient, Client, Client];

async function relay(w) {
  for (const index of workers.keys()) {
    await w.signal("go");
    const receipt = await w.step("value", () => new Receipt());
    const at = index === 0 ? "1970-01-01T00:00:00.000Z" : new Date(0); // the release records no Dates
    assert.deepEqual(receipt, { at, cents: 2n ** 63n });
    const { cause } = await w.step("error", () => Promise.reject(new CardDeclined("no")), { attempts: 1 }).catch((error) => error);
    assert.deepEqual([cause instanceof CardDeclined, cause instanceof SyntaxError, { ...cause }], [true, false, { name: "CardDeclined", status: 402 }]);
    await w.step("hand over", () => void handOver());
  }
  return "relayed";
}

let handOver;
const job = await new Client().startJob("relay", null);
const result = job.result();
for (const Worker of workers) {
  const worker = new Worker().workflow("relay", relay, { mismatchGrace: 0, onError() {} });
  const handedOver = new Promise((resolve) => (handOver = resolve));
  await job.signal("go");
  await Promise.race([result, handedOver]);
  await worker.close();
}
console.log(await result);
