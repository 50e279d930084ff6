// Races that release cf3bcd95 can run, and with `typed` the calls that it lacks.
import { workflow } from "parley";

export default workflow(async (w, role: string) => {
  if (role === "child") return w.step("type", (s) => s.messages[0].type);
  const kept = w.signal("kept");
  const first = await Promise.race([kept, w.signal("first").then((value) => value), w.signal("dropped")]);
  const type = role === "typed" ? await w.child("typed", "flows", "child", { type: "ship" }) : await Promise.race([w.step("a", () => "a"), w.step("b", () => "b")]);
  return [first, type, await kept, await w.signal("last")].join(" ");
});
