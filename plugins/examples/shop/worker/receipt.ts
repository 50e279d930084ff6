import type { Message } from "parley";
import { formatPrice, type Order } from "../shared/orders";

export function receipt(message: Message<Order>): string {
  const order = message.json();
  console.log(`sending a receipt to ${order.email}`);
  return `Thank you for ${formatPrice(order.cents)}`;
}
