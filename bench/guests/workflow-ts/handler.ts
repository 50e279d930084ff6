// Runs as many empty steps as its input says.
import { workflow } from "parley";

export default workflow(async (w, steps: number) => {
  let done = 0;
  while (done < steps) done = await w.step("count", () => done + 1);
  return done;
});
