// Deals with the timers and calls that a handler or step has not waited for.
import { host, LEVEL_WARN } from "./host";
import { addLeftover, dropLeftovers, leftovers, leftoversCostTooMuch, type Timer } from "./leftovers";
import { afterNextWait, type Call, calls, held, paused, timers, waiting } from "./loop";
import { placeOf } from "./stack";

const DISCARD_INSTANCE = "\0discard";
const AWAIT_IT = "await it (forEach does not wait; use for...of or Promise.all)";

/** Code waits for a call that was cancelled, or for nothing at all. A module-level variable may hold its promise, which would block every later attempt. */
let hasDeadPromise = false;

/** The stack traces of the sleeps that were reported. */
const reportedSleeps = new Set<string | undefined>();

function keepTimer(timer: Timer, succeeded: boolean): void {
  addLeftover(timer);
  if (!succeeded || !timer.origin || reportedSleeps.has(timer.origin.stack)) return;
  reportedSleeps.add(timer.origin.stack);
  const place = placeOf(timer.origin);
  if (!place || place.includes("node_modules/")) return;
  host.log(LEVEL_WARN, `the sleep at ${place} outlasted its handler or step, so the code after it cannot use the unit: ${AWAIT_IT}, or clear its timer`);
}

/** The host cancels the calls. */
function dropCalls(succeeded: boolean): void {
  const abandon = (list: Call[], explanation: string) => {
    for (const place of new Set(list.filter((call) => call.isAwaited()).map((call) => call.place()))) {
      hasDeadPromise = true;
      if (succeeded) host.log(LEVEL_WARN, `the fetch at ${place} ${explanation}`);
    }
  };
  abandon([...calls.values(), ...waiting.splice(0)], `outlasted its handler or step and was cancelled, so the code after it never runs: ${AWAIT_IT}, or abort it`);
  abandon(held.splice(0), "was not sent, because a timer made it outside its own attempt: call it from the handler, and await it");
  calls.clear();
}

/** Ends a handler or step. It warns only after a success, because a failure usually leaves work behind. */
export function endWork(succeeded: boolean): void {
  if (timers.size > 0) {
    timers.forEach((timer) => void keepTimer(timer, succeeded));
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
