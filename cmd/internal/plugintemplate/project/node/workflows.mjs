// All I/O belongs inside steps. The code between them runs again after a restart, with their recorded results.

/** @import { Workflow } from "parley-client" */
/** @typedef {{ email: string, cents: number }} Order */

const DAY = 24 * 60 * 60 * 1000;
const APPROVAL_CENTS = 50_000;

/**
 * @param {Workflow} w
 * @param {Order} order
 */
export async function checkout(w, order) {
  if (order.cents >= APPROVAL_CENTS) {
    const approved = await w.signal("approved", { timeout: 3 * DAY });
    if (!approved) throw new Error("not approved");
  }
  return w.step("charge", () => `charged $${(order.cents / 100).toFixed(2)}`, { attempts: 5 });
}

/**
 * @param {Workflow} w
 * @param {Order} order
 */
export async function ship(w, order) {
  return w.step("book", async (step) => {
    const response = await fetch(`${process.env.SHIPPING_URL}/shipments`, {
      method: "POST",
      headers: { authorization: `Bearer ${process.env.SHIPPING_KEY}`, "content-type": "application/json", "idempotency-key": step.key },
      body: JSON.stringify({ email: order.email }),
    });
    if (!response.ok) throw new Error(`the shipping API answered ${response.status}`);
    return response.text();
  }, { attempts: 5 });
}
