import { workflow } from "parley";
import { formatPrice, type Order } from "../shared/orders";

const DAY = 24 * 60 * 60 * 1000;
const APPROVAL_CENTS = 50_000;

// Calls, SQL and sends belong inside steps. The code between them runs again after a restart, with their recorded results.
export const checkout = workflow(async (w, order: Order) => {
  if (order.cents >= APPROVAL_CENTS) {
    const approved = await w.signal("approved", { timeout: 3 * DAY });
    if (!approved) throw new Error("not approved");
  }
  const charge = await w.step("charge", () => `charged ${formatPrice(order.cents)}`, { attempts: 5 });
  await w.child("receipt", "shop", order, { type: "receipt" });
  return charge;
});
