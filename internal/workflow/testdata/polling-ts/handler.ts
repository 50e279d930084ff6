// Holds as many KiB as its input says while it waits, and returns how many functions its instance has started.
import { workflow } from "parley";

let started = 0;

export default workflow(async (w, kib: number) => {
  started++;
  const held = new Uint8Array(kib << 10);
  await w.signal("go");
  return started + held[0];
});
