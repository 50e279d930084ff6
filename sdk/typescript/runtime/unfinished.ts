// Deals with the timers and calls that a handler or step has left behind: after a success, those that finish.ts takes for no work.
import { host, LEVEL_WARN } from "./host";
import { addLeftover, dropLeftovers, leftovers, leftoversCostTooMuch } from "./leftovers";
import { afterNextWait, calls, held, paused, timers, waiting } from "./loop";

const DISCARD_INSTANCE = "\0discard";

/** Code waits for a call that was cancelled, or for nothing at all. A module-level variable may hold its promise, which would block every later attempt. */
let hasDeadPromise = false;

/** The host cancels the calls. */
function dropCalls(succeeded: boolean): void {
  const unsent = held.splice(0).filter((call) => call.isAwaited());
  hasDeadPromise ||= unsent.length > 0 || [...calls.values(), ...waiting].some((call) => call.isAwaited());
  for (const place of new Set(succeeded ? unsent.map((call) => call.place()) : [])) {
    host.log(LEVEL_WARN, `the fetch at ${place} was not sent, because a timer made it outside its own attempt: call it from the handler, and await it`);
  }
  waiting.length = 0;
  calls.clear();
}

/** Ends a handler or step. It warns only after a success, because a failure usually leaves work behind. */
export function endWork(succeeded: boolean): void {
  if (timers.size > 0) {
    timers.forEach((timer) => void addLeftover(timer));
    timers.clear();
  }
  afterNextWait.length = 0;
  if (paused.size > 0) paused.clear();
  if (calls.size > 0 || waiting.length > 0 || held.length > 0) dropCalls(succeeded);
}

export function noteDeadPromise(): void {
  hasDeadPromise = true;
}

/** It need not be the failed attempt's own: a limiter or a batcher sets one timer for the tasks of all attempts. */
const hasTimerThatMayResume = (): boolean => leftovers.some((timer) => !timer.isUnheard?.());

/** Has the host replace the instance if what is left would harm later attempts. */
export function discardIfUnfit(hasFailed: boolean): void {
  const isUnfit = hasDeadPromise || (leftovers.length > 0 && ((hasFailed && hasTimerThatMayResume()) || leftoversCostTooMuch()));
  if (!isUnfit) return;
  host.fail(DISCARD_INSTANCE);
  hasDeadPromise = false;
  dropLeftovers();
}
