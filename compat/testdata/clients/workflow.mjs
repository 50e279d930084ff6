// A workflow whose steps print their idempotency keys. With OUTAGE set, those after the first fail. workflow.py does the same.
import { Client } from "parley-client";

const call = (label) => (s) => {
  console.log(label, s.key);
  if (process.env.OUTAGE && label !== "reserve") throw new Error("the provider is down");
  return label;
};

const worker = new Client().workflow("orders", async (w) => {
  const reserved = await w.step("reserve", call("reserve"));
  const rest = await Promise.all([w.step("charge", call("charge-a")), w.step("charge", call("charge-b")), w.step("mail", call("mail"))]);
  return [reserved, ...rest, await w.step("ship", call("ship"))].join(" ");
});
process.once("SIGTERM", () => worker.close());
