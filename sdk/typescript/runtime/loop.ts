// The event loop: timers, and HTTP calls in flight.
import { isDetached } from "./attempt";
import { bound } from "./context";
import { resolvesPromise } from "./continuations";
import { host, LEVEL_WARN } from "./host";
import { addLeftover, clearLeftover, leftovers, runLeftover, type Timer } from "./leftovers";
import { runCallback, runJobs } from "./ticks";

const MAX_DELAY = 2 ** 31 - 1;
const UNTIL_DONE = -1;

/** The timers of the running handler or step. */
export const timers = new Map<number, Timer>();
let lastTimer = 0;

/** Until an instance has had a timer or a call, its attempts need not look for unfinished ones. */
export let hasHadEvents = false;

export interface Call {
  start(): void;
  /** Called with the HTTP status or the error code when the headers, a chunk or the end have arrived. */
  advance(status: number): void;
  /** Cancels the call if no script can read its body any more. */
  dropIfUnreachable(): boolean;
  /** Reports whether a promise waits for its headers or its body. */
  isAwaited(): boolean;
  /** Reports whether it is awaited, and has not lost a race. */
  isWanted(): boolean;
  isBackground?: boolean;
  /** The file and line that made it. */
  place(): string;
}

/** The calls in flight, by their numbers. */
export const calls = new Map<number, Call>();

/** Open calls that are not polled until their body is read. */
export const paused = new Map<number, Call>();

/** Calls that wait because the attempt has as many open as it may. */
export const waiting: Call[] = [];

/** Resumes the uploads for which the host had no room. */
export const afterNextWait: (() => void)[] = [];

/** Calls that a leftover timer has made. They start only if the handler has nothing else to wait for, and so seems to need them. */
export const held: Call[] = [];
let lastReportedHeld: Call | undefined;

/** Set while the code that runs was started by a background timer. */
let isInBackground = false;

export function addCall(call: Call): void {
  hasHadEvents = true;
  call.isBackground = isInBackground;
  if (isDetached()) held.push(call);
  else call.start();
}

function addTimer(repeats: boolean, callback: unknown, delay: unknown, args: unknown[]): number {
  if (typeof callback !== "function") throw new TypeError("the callback of a timer must be a function");
  const given = Number(delay);
  const ms = given > 0 && given <= MAX_DELAY ? given : 0; // as on Node, a delay that is too long is none
  const timer: Timer = {
    id: ++lastTimer,
    due: performance.now() + ms,
    interval: repeats ? Math.max(ms, 1) : undefined,
    run: bound(() => runCallback(() => callback(...args))),
    callback,
    args,
    isYield: !repeats && ms === 0,
    isBackground: isInBackground,
    origin: resolvesPromise(callback) ? new Error() : undefined,
    isUnheard: Reflect.get(callback, "isUnheard"),
  };
  hasHadEvents = true;
  if (isDetached()) addLeftover(timer);
  else timers.set(timer.id, timer);
  return lastTimer;
}

export const setTimeout = (callback: unknown, delay?: number, ...args: unknown[]) => addTimer(false, callback, delay, args);
export const setInterval = (callback: unknown, delay?: number, ...args: unknown[]) => addTimer(true, callback, delay, args);
export const setImmediate = (callback: unknown, ...args: unknown[]) => addTimer(false, callback, 0, args);

export function clearTimeout(id: number): void {
  if (!timers.delete(Number(id))) clearLeftover(Number(id));
}

export function leaveBackground(): void {
  isInBackground = false;
}

export const hasTimers = (): boolean => timers.size > 0;

function earliestTimer(): Timer | undefined {
  let earliest: Timer | undefined = leftovers[0];
  if (timers.size === 0) return earliest;
  for (const timer of timers.values()) {
    if (!earliest || timer.due < earliest.due) earliest = timer;
  }
  return earliest;
}

function reportHeld(): void {
  if (lastReportedHeld === held[0]) return;
  lastReportedHeld = held[0];
  const remedy = "if the handler needs it, create its rate limiter or queue inside the handler";
  host.log(LEVEL_WARN, `the fetch at ${held[0].place()} was made by a timer of an earlier attempt, and waits until the handler has no timer of its own: ${remedy}`);
}

/** Advances the calls that have news, after waiting up to `wait` for one. */
function advanceCalls(wait: number): void {
  // Iterators are slow in the engine. A call that starts meanwhile is polled too.
  let timeout = wait;
  if (waiting.length > 0 && [...calls.values()].some((call) => call.dropIfUnreachable())) timeout = 0;
  calls.forEach((call, number) => {
    const status = host.http_wait(number, timeout);
    timeout = 0;
    if (status !== 0) call.advance(status);
  });
  if (afterNextWait.length > 0) for (const resume of afterNextWait.splice(0)) resume();
}

/** Waits for the next timer or response and runs its callback. Returns false if there is nothing to wait for. */
export function runNextEvent(): boolean {
  isInBackground = false;
  if (held.length > 0 && calls.size === 0) {
    if (timers.size === 0) {
      for (const call of held.splice(0)) call.start();
      return true;
    }
    reportHeld();
  }
  const timer = earliestTimer();
  if (!timer) {
    if (calls.size === 0) return false;
    // Only a positive wait also ends when another call does, or an upload has room.
    advanceCalls(calls.size === 1 && afterNextWait.length === 0 ? UNTIL_DONE : MAX_DELAY);
    return true;
  }
  const wait = Math.max(Math.ceil(timer.due - performance.now()), 0);
  if (calls.size > 0) {
    advanceCalls(wait);
    runJobs();
    const isStillSet = timers.has(timer.id) || timer === leftovers[0];
    if (wait > 0 || !isStillSet) return true;
  } else if (wait > 0) {
    host.sleep(wait);
  }
  if (timer === leftovers[0]) {
    runLeftover(timer, timers.size === 0 && calls.size === 0);
    return true;
  }
  if (timer.interval === undefined) timers.delete(timer.id);
  else timer.due = performance.now() + timer.interval;
  isInBackground = timer.isBackground;
  timer.run();
  return true;
}
