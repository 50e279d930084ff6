import type { Message } from "parley";
import { formatPrice, type Order } from "../shared/orders";

// A plain job: returning completes it, and throwing retries it.
export function receipt(message: Message<Order>): void {
  const order = message.json();
  console.log(`receipt for ${formatPrice(order.cents)} to ${order.email}`);
}
