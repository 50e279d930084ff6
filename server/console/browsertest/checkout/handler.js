import { config, workflow } from "parley";

export default workflow(async (w, { item, parcel, rows, row }) => {
  if (rows) {
    await w.step("split", () => rows);
    return (await Promise.all(Array.from({ length: rows }, (_, i) => w.child(`row ${i + 1}`, "checkouts", { row: i + 1 })))).length;
  }
  if (row) {
    await w.step("insert", () => row);
    if (row !== 137) return row;
    await w.signal("check");
    return await w.step("check", () => Promise.reject(new Error(`row ${row} has no e-mail address <xss>`)), { attempts: 1 });
  }
  if (parcel) return await w.sleep("pack", 300).then(() => w.step("label", () => "l-1"));
  await w.step("charge", () => "p-1");
  if (item) {
    await w.child("parcel", "checkouts", { parcel: true });
    return await w.step("ship", () => Promise.reject(new Error(`no truck for the ${item}`)), { attempts: 1 });
  }
  await w.step("book", async (s) => {
    s.output("<xss>Asking the ledger");
    console.log(`booking ${w.id}`);
    if (!(await fetch(config("ledger"))).ok) throw new Error("the ledger is closed");
    s.output(": booked");
  });
  return await w.signal("approved");
});
