// Runs the work that a handler or step has started and not awaited, so that its commit has all of it.
import { AWAITED, interestIn } from "./continuations";
import type { Timer } from "./leftovers";
import { type Call, calls, leaveBackground, runNextEvent, timers, waiting } from "./loop";
import { framesOf } from "./stack";
import { runJobs } from "./ticks";

const isAwaitedSleep = (timer: Timer) => timer.origin !== undefined && interestIn(timer.callback) === AWAITED;

function isOfPackage({ origin }: Timer): boolean {
  const innermost = origin && framesOf(origin).find((frame) => !/parley-\w+:/.test(frame));
  return innermost?.includes("node_modules/") === true;
}

/** A timer without a delay only yields, as streams do. */
const isWork = (timer: Timer) => !timer.isBackground && (timer.isYield || isAwaitedSleep(timer));

const isWanted = (call: Call) => !call.isBackground && call.isWanted();

const hasWork = () => [...calls.values()].some(isWanted) || waiting.some(isWanted) || [...timers.values()].some(isWork);

/**
 * Work is a call that has not lost a race, and a sleep that the plugin's own code awaits. Other timers are timeouts or a library's background
 * tasks. They still fire meanwhile, but what they start is no work either.
 */
export function finishWork(): void {
  if (timers.size === 0 && calls.size === 0) return;
  for (const timer of timers.values()) timer.isBackground = !isAwaitedSleep(timer) || isOfPackage(timer);
  while (hasWork() && runNextEvent()) runJobs();
  leaveBackground();
}
