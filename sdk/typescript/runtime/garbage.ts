// Keeps an attempt from failing on an earlier one's garbage. The engine frees most objects at once, but cycles only when the heap has grown
// by half since it last looked, which can be beyond the memory limit.
import { host } from "./host";

const LEAST_GARBAGE = 1 << 20;

/** The size of the heap after the last collection between attempts. */
let liveBytes = 0;

/** A collection takes time in proportion to the live heap, so a larger heap is allowed more garbage. */
export function collectGarbage(): void {
  liveBytes = host.collectAbove(liveBytes + LEAST_GARBAGE + (liveBytes >>> 3)) || liveBytes;
}
