import { workflow } from "parley";

interface Order {
  total: number;
}

const DAY = 24 * 60 * 60 * 1000;

// Calls, SQL and sends belong inside steps. The code between them runs again after a restart, with their recorded results.
export default workflow(async (w, order: Order) => {
  w.undo("refund", () => console.log(`refunding ${order.total}`));
  const charged = await w.step("charge", () => order.total, { attempts: 5 });
  if (!(await w.signal("approved", { timeout: 3 * DAY }))) throw new Error("not approved");
  return await w.step("ship", () => `shipped for ${charged}`);
});
