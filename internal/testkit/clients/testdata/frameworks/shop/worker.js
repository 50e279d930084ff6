import { setTimeout as delay } from "node:timers/promises";
import { parley } from "./parley.js";

class PaymentError extends Error {
  name = "PaymentError";
}

class CardDeclined extends PaymentError {
  name = "CardDeclined";
}

async function charge() {
  console.log("charging");
  // It is removed before the worker counts the listeners. Otherwise the exit would be left to this program.
  await new Promise((resolve) => process.prependOnceListener("SIGTERM", resolve));
  await delay(500); // longer than Next.js takes to exit
  throw new CardDeclined("no funds");
}

parley.workflow("next", async (w) => {
  const error = await w.step("charge", charge, { attempts: 1 }).catch((error) => error);
  return [error instanceof CardDeclined, error instanceof PaymentError];
});
