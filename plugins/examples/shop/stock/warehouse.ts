import type { Message, Unit } from "parley";

export async function reserve(message: Message<{ order: string; item: string }>, unit: Unit) {
  const { order, item } = message.json();
  const { count } = await unit.sql`
    UPDATE stock SET order_id = orders.id, reservation = ${message.conversation.handle}
    FROM orders WHERE orders.id = ${order} AND stock.id =
      (SELECT id FROM stock WHERE item = ${item} AND order_id IS NULL LIMIT 1 FOR UPDATE SKIP LOCKED)`;
  message.reply(count ? "reserved" : "sold out", { type: "answer" });
  if (!count) return message.conversation.end();
  unit.state.set("order", order);
  message.conversation.setTimer(30 * 60 * 1000);
}

export async function expire(message: Message, unit: Unit) {
  const order = unit.state.get<string>("order") ?? null;
  const unpaid = await unit.sql`SELECT id FROM orders WHERE id = ${order} AND NOT paid`;
  if (unpaid.count) message.reply("expired", { type: "answer" });
  message.conversation.end();
}

export async function release(message: Message, unit: Unit) {
  await unit.sql`UPDATE stock SET order_id = NULL, reservation = NULL WHERE reservation = ${message.conversation.handle}`;
}
