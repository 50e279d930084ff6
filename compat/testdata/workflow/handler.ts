// The workflow of main.go. The test changes the version, which renames every step.
import { workflow } from "parley";

const version = "A";

export default workflow(async (w, { role, n }: { role: string; n: number }) => {
  const first = await w.step(`begin ${version}`, (s) => {
    s.send("out", role + n);
    return version + n;
  });
  if (role === "quick") return first;
  if (role === "sleeper") {
    await w.sleep("nap", 5000);
    return `${first} woke ${version}`;
  }
  if (role === "slow") return `${first}:${await w.signal("go", { timeout: 3_600_000 })}`;
  w.undo(`refund ${version}`, (s) => s.send("out", `refund${n}`));
  const children = await Promise.all(["quick", "slow"].map((part) => w.child("part", "flows", { role: part, n })));
  const by = await w.signal("approved");
  return w.step(`close ${version}`, (s) => {
    s.send("out", `close${n}`);
    return [first, ...children, by, version].join(" ");
  });
});
