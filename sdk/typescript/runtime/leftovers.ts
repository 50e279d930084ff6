// Timers that outlive the attempt or step that set them. Caches and rate limiters at module level depend on them, so they still fire, but
// their errors are not those of the attempt that happens to be running.
import { isDetached, setDetached } from "./attempt";
import { ERR_NO_UNIT, HostError } from "./errors";
import { host, LEVEL_WARN } from "./host";
import { summaryOf } from "./outcome";
import { unhandled } from "./rejections";
import { runJobs } from "./ticks";

export interface Timer {
  readonly id: number;
  due: number;
  readonly interval: number | undefined;
  readonly run: () => void;
  readonly callback: object;
  readonly args: unknown[];
  readonly isYield: boolean;
  /** No attempt waits for it, or for what it starts. See finish.ts. */
  isBackground: boolean;
  /** Where it was set, if it is a sleep. */
  readonly origin: Error | undefined;
  /** Only the timeout of a signal has this. It reports whether nothing listens to that signal. */
  readonly isUnheard: (() => boolean) | undefined;
}

/** A timer keeps all that its callback refers to, often a whole message. Past these limits the instance is replaced. */
const MAX_TIMERS = 1000;
const MAX_GROWTH_PAGES = 128; // 8 MiB

/** Sorted by due time, and then by id. */
export const leftovers: Timer[] = [];
const byId = new Map<number, Timer>();

function positionOf({ due, id }: Timer): number {
  let low = 0;
  let high = leftovers.length;
  if (high === 0 || leftovers[high - 1].due < due) return high;
  while (low < high) {
    const middle = (low + high) >> 1;
    const other = leftovers[middle];
    const isEarlier = other.due < due || (other.due === due && other.id < id);
    if (isEarlier) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function addLeftover(timer: Timer): void {
  leftovers.splice(positionOf(timer), 0, timer);
  byId.set(timer.id, timer);
}

export function clearLeftover(id: number): void {
  const timer = byId.get(id);
  if (!timer) return;
  byId.delete(id);
  leftovers.splice(positionOf(timer), 1);
}

export function dropLeftovers(): void {
  leftovers.length = 0;
  byId.clear();
}

let mayBeAwaited = false;

/** Reports whether the running code is an earlier attempt's, and not the handler's that such a timer has resumed. */
export const isStray = (): boolean => isDetached() && !mayBeAwaited;

/** Runs a timer and the promise callbacks that follow from it. A handler is idle if it has no timer or call of its own to wait for. */
export function runLeftover(timer: Timer, isHandlerIdle: boolean): void {
  mayBeAwaited = isHandlerIdle;
  clearLeftover(timer.id);
  if (timer.interval !== undefined) {
    timer.due = performance.now() + timer.interval;
    addLeftover(timer);
  }
  const rejectedBefore = unhandled.size > 0 ? new Set(unhandled.keys()) : undefined;
  setDetached(true);
  succeeds(timer, timer.run);
  let isDrained = false;
  while (!isDrained) isDrained = succeeds(timer, runJobs);
  if (isDetached() && unhandled.size > 0) {
    for (const [promise, reason] of unhandled) {
      if (rejectedBefore?.has(promise)) continue;
      unhandled.delete(promise);
      report(timer, reason);
    }
  }
  setDetached(false);
}

function succeeds(timer: Timer, work: () => void): boolean {
  try {
    work();
    return true;
  } catch (thrown) {
    if (!isDetached()) throw thrown;
    report(timer, thrown);
    return false;
  }
}

function report(timer: Timer, thrown: unknown): void {
  const usedItsUnit = thrown instanceof HostError && thrown.errno === ERR_NO_UNIT;
  if (usedItsUnit) clearLeftover(timer.id); // an interval would fail every time
  host.log(LEVEL_WARN, `a timer left by an earlier attempt failed: ${summaryOf(thrown)}; await the work or clear the timer before the handler returns`);
}

/** Runs the timers that came due while the instance was idle. */
export function runOverdue(): void {
  const now = performance.now();
  while (leftovers.length > 0 && leftovers[0].due < now) runLeftover(leftovers[0], false);
}

let mostTimers = 0;
let lastPages = 0;
let grownPages = 0;

/** Called after each attempt that ends with leftovers. Memory counts against them if it grew together with their number. */
export function leftoversCostTooMuch(): boolean {
  const pages = host.memoryPages();
  if (leftovers.length > mostTimers) {
    if (mostTimers > 0) grownPages += pages - lastPages;
    mostTimers = leftovers.length;
  }
  lastPages = pages;
  return leftovers.length > MAX_TIMERS || grownPages > MAX_GROWTH_PAGES;
}
