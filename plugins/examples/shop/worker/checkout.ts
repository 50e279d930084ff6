import { workflow } from "parley";
import type { Order } from "../shared/orders";
import { uploadInvoice } from "./invoice";

const HOUR = 60 * 60 * 1000;

export const checkout = workflow(async (w, order: Order) => {
  if (order.cents > 100_000) await w.sleep("cooling off", HOUR);

  w.undo("refund", () => console.log(`refunding any payment for ${w.id}`));
  await w.step("record", (s) => s.sql`INSERT INTO orders (id, cents) VALUES (${w.id}, ${order.cents})`);
  w.undo("delete", (s) => s.sql`DELETE FROM orders WHERE id = ${w.id}`);

  if (!order.item) throw new Error("nothing was ordered");
  const stock = w.dialog("stock", "Warehouse", { contract: "Reservation" });
  const answer = await stock.request({ order: w.id, item: order.item }, { type: "reserve" });
  if (answer.text() !== "reserved") throw new Error("sold out");

  const expired = stock.receive().then(() => false);
  const paid = await Promise.race([w.signal("paid"), expired]);
  if (!paid) throw new Error("not paid in time");
  await w.step("book", (s) => s.sql`UPDATE orders SET paid = true WHERE id = ${w.id}`);

  const invoice = await w.step("invoice", () => uploadInvoice(w.id, order));
  const parcel = await w.child<string>("ship", "shop", order, { type: "ship" });
  await w.step("thank", (s) => s.send("shop", order, { type: "receipt" }));
  await w.step("report", (s) => s.send("digest", order.item, { type: "add", sessionId: "owner" }));
  return { invoice, parcel };
});
