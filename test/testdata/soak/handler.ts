// The soak test's work. Each deploy replaces VERSION, so that the module differs.
import { DeadLetter, type Handler, workflow } from "parley";

const order = workflow(async (w, url) => {
  await w.step("call", async () => (await fetch(String(url))).status);
  await w.sleep("pause", 2000);
  await w.signal("paid");
  return [await w.child("label", "plain", "child"), "VERSION"];
});

export default (async (message, unit) => {
  if (/^order-\d+-\d+$/.test(message.id)) return order(message, unit);
  console.log("handling", message.id, "in VERSION");
  if (message.id.startsWith("bad")) throw new DeadLetter("Rejected");
  if (message.id.startsWith("sql")) await unit.sql`SELECT ${message.id}::text`;
  return "x".repeat(1000);
}) satisfies Handler;
