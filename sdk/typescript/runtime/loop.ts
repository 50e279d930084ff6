// The event loop: timers, and HTTP calls in flight. Both belong to one attempt.
import { host } from "./host";

interface Timer {
  due: number;
  interval: number | undefined;
  run: () => void;
}

const MAX_DELAY = 2 ** 31 - 1;
const UNTIL_DONE = -1;

const timers = new Map<number, Timer>();
let lastTimer = 0;

export interface Call {
  start(): void;
  /** Called with the HTTP status or the error code when the headers, a chunk or the end have arrived. */
  advance(status: number): void;
  /** Cancels the call if no script can read its body any more. */
  dropIfUnreachable(): boolean;
}

/** The calls in flight, by their numbers. */
export const calls = new Map<number, Call>();

/** Open calls that are not polled until their body is read. */
export const paused = new Map<number, Call>();

/** Calls that wait because the attempt has as many open as it may. */
export const waiting: Call[] = [];

function addTimer(repeats: boolean, callback: unknown, delay: unknown, args: unknown[]): number {
  if (typeof callback !== "function") throw new TypeError("the callback of a timer must be a function");
  const given = Number(delay);
  const ms = given > 0 && given <= MAX_DELAY ? given : 0; // as on Node, a delay that is too long is none
  timers.set(++lastTimer, { due: performance.now() + ms, interval: repeats ? Math.max(ms, 1) : undefined, run: () => callback(...args) });
  return lastTimer;
}

export const setTimeout = (callback: unknown, delay?: number, ...args: unknown[]) => addTimer(false, callback, delay, args);
export const setInterval = (callback: unknown, delay?: number, ...args: unknown[]) => addTimer(true, callback, delay, args);

export function clearTimeout(id: number): void {
  timers.delete(Number(id));
}

export const hasTimers = (): boolean => timers.size > 0;

function earliestTimer(): [number, Timer] | undefined {
  let earliest: [number, Timer] | undefined;
  for (const entry of timers) {
    if (!earliest || entry[1].due < earliest[1].due) earliest = entry;
  }
  return earliest;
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
}

/** Waits for the next timer or response and runs its callback. Returns false if there is nothing to wait for. */
export function runNextEvent(): boolean {
  const earliest = timers.size > 0 ? earliestTimer() : undefined;
  if (!earliest) {
    if (calls.size === 0) return false;
    // Only a positive wait also ends when another call does.
    advanceCalls(calls.size === 1 ? UNTIL_DONE : MAX_DELAY);
    return true;
  }
  const [id, timer] = earliest;
  const wait = Math.max(Math.ceil(timer.due - performance.now()), 0);
  if (calls.size > 0) {
    advanceCalls(wait);
    host.runJobs();
    if (wait > 0 || !timers.has(id)) return true;
  } else if (wait > 0) {
    host.sleep(wait);
  }
  if (timer.interval === undefined) timers.delete(id);
  else timer.due = performance.now() + timer.interval;
  timer.run();
  return true;
}

/** Forgets all timers and calls, so that their callbacks never run. The host cancels the calls. */
export function dropEvents(): void {
  if (timers.size > 0) timers.clear();
  if (calls.size > 0) calls.clear();
  if (paused.size > 0) paused.clear();
  if (waiting.length > 0) waiting.length = 0;
}
