// Keeps an attempt from failing on an earlier one's garbage. The engine frees most objects at once, but cycles only when the heap has grown
// by half since it last looked, which can be beyond the memory limit.
import { host } from "./host";

const LEAST_GARBAGE = 1 << 20;
const PAGE_BYTES = 65536;

/** The size of the heap after the last collection between attempts. */
let liveBytes = 0;

/** Spares the first attempt a collection of the whole heap, unless what the start has left could matter. */
export function assumeHeapIsLive(): void {
  const used = host.memoryPages() * PAGE_BYTES;
  if (used < Number(host.config(":memory")) / 4) liveBytes = used;
}

/** A collection takes time in proportion to the live heap, so a larger heap is allowed more garbage. */
export function collectGarbage(): void {
  liveBytes = host.collectAbove(liveBytes + LEAST_GARBAGE + (liveBytes >>> 3)) || liveBytes;
}
