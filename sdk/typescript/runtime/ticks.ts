// Orders process.nextTick against promise jobs. A stream starts to flow with a tick, so packages rely on this order when they await something
// between getting a stream and reading it.
//
// As on Node, a tick that a promise job queues waits until no such job is left. Unlike there, ticks never run ahead of a job that was queued
// earlier: files and compression take no time in a plugin, so a whole pipeline would end before the code that awaits its first event.
import { bound } from "./context";
import { host } from "./host";
import { isOnTimeline } from "./replayable";

/** A loop that only awaits would otherwise keep its streams from flowing, and they would buffer all that it writes. */
const MAX_JOBS_BEFORE_TICKS = 100_000;

type Callback = () => unknown;

/** One queue, in two parts because shift takes linear time. The next tick is the last of the older ones. */
let older: Callback[] = [];
const newer: Callback[] = [];

/** They settle the promises of asIO. */
const completions: Callback[] = [];

let isInCallback = false;
let mustWaitForJobs = false;

/** Runs a tick or a timer. */
export function runCallback(callback: Callback | undefined): void {
  isInCallback = true;
  try {
    callback?.();
  } finally {
    isInCallback = false;
  }
}

function runTick(): void {
  if (mustWaitForJobs) return;
  if (older.length === 0) older = newer.splice(0).reverse();
  runCallback(older.pop());
}

/** That of the engine, which gives runTick no scope. */
const queueJob = queueMicrotask;

export function nextTick(callback: Callback): void {
  if (isOnTimeline()) {
    queueMicrotask(callback); // a workflow must replay in the order of the release that wrote its journal
    return;
  }
  newer.push(bound(callback));
  if (isInCallback) queueJob(runTick);
  else mustWaitForJobs = true;
}

/** Does the work at once. As with Node's I/O, the ticks that are waiting run before the code that awaits it. */
export function asIO<Result>(work: () => Result | Promise<Result>): Promise<Result> {
  const outcome = (async () => work())();
  if (!mustWaitForJobs) return outcome;
  return new Promise((resolve, reject) => {
    outcome.then(
      (value) => completions.push(() => resolve(value)),
      (reason) => completions.push(() => reject(reason)),
    );
  });
}

/** Runs promise jobs and ticks until none is left. */
export function runJobs(): void {
  while (host.runJobs(MAX_JOBS_BEFORE_TICKS) === 0 || mustWaitForJobs || completions.length > 0) {
    if (mustWaitForJobs) for (let left = older.length + newer.length; left > 0; left--) queueJob(runTick);
    mustWaitForJobs = false;
    if (completions.length > 0) for (const complete of completions.splice(0)) complete();
  }
}
