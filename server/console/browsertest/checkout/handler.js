import { config, workflow } from "parley";

export default workflow(async (w) => {
  await w.step("charge", () => "p-1");
  await w.step("book", async () => {
    console.log(`booking ${w.id}`);
    if (!(await fetch(config("ledger"))).ok) throw new Error("the ledger is closed");
  });
  return await w.signal("approved");
});
