// Runs the work that a handler or step has started and not awaited, so that its commit has all of it.
import { AWAITED, interestIn, LOST, OWN } from "./continuations";
import type { Timer } from "./leftovers";
import { type Call, calls, leaveBackground, runNextEvent, timers, waiting } from "./loop";
import { runJobs } from "./ticks";

/** An interval has no end to wait for, unless it is to resolve a promise. */
function interestOf({ callback, args, interval, origin }: Timer, unit: object): number {
  if (interval !== undefined && !origin) return LOST;
  return args.includes(unit) ? OWN : interestIn(callback, unit);
}

const isWanted = (call: Call) => !call.isBackground && call.isWanted();

/**
 * Work is a call that has not lost a race, and a timer that leads to an await of the plugin's own code, or to code with the unit. Other timers
 * are timeouts or a library's background tasks. They still fire meanwhile, but what they start is no work either.
 */
export function finishWork(unit: object): void {
  if (timers.size === 0 && calls.size === 0) return;
  for (const timer of timers.values()) timer.isBackground = interestOf(timer, unit) < OWN;
  // A timer without a delay only yields, as streams do.
  const isWork = (timer: Timer) => !timer.isBackground && (timer.isYield || interestOf(timer, unit) >= AWAITED);
  const hasWork = () => [...calls.values()].some(isWanted) || waiting.some(isWanted) || [...timers.values()].some(isWork);
  while (hasWork() && runNextEvent()) runJobs();
  leaveBackground();
}
