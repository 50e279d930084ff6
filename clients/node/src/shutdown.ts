// One listener for each signal serves all workers, and exists only while there are any.

interface Stoppable {
  drain(): Promise<void>;
  interrupt(): void;
  /** Only for a process that exits next: otherwise a retry or an undo could run beside a handler that ignores its signal. */
  releaseUnfinished(): Promise<unknown>;
}

const exitCodes = { SIGINT: 130, SIGTERM: 143 } as const;
/** npm and other launchers forward a signal that the process has already got, so only a later one is a second request. */
const repeatAfter = 1000;
/** For the program's own cleanup after its workers have drained. */
const cleanupTime = 3000;

const workers = new Set<Stoppable>();
let firstSignalAt: number | undefined;

function onSignal(signal: keyof typeof exitCodes): void {
  if (firstSignalAt !== undefined && performance.now() - firstSignalAt > repeatAfter) for (const worker of workers) worker.interrupt();
  firstSignalAt ??= performance.now();
  // A listener turns off Node's exit on the signal. If the program has none of its own, an open server or pool must not keep it alive.
  const programHandlesIt = process.listenerCount(signal) > 1;
  const draining = [...workers];
  const release = () => Promise.all(draining.map((worker) => worker.releaseUnfinished()));
  void Promise.all(draining.map((worker) => worker.drain())).then(() => {
    process.once("beforeExit", release);
    if (!programHandlesIt) setTimeout(() => release().then(() => process.exit(exitCodes[signal])), cleanupTime).unref();
  });
}

/** Next.js exits on a signal as soon as its own requests have ended. */
function warnOfNextJs(): void {
  if (process.env.NEXT_RUNTIME !== "nodejs" || process.env.NODE_ENV !== "production" || process.env.NEXT_MANUAL_SIG_HANDLE) return;
  console.warn("parley: Next.js exits on SIGTERM before workers have drained; start it with NEXT_MANUAL_SIG_HANDLE=true");
}

/** Drains the worker on SIGTERM and SIGINT. Returns the function that unregisters it. */
export function drainOnSignals(worker: Stoppable): () => void {
  if (!globalThis.process?.prependListener) return () => {};
  const signals = Object.keys(exitCodes) as (keyof typeof exitCodes)[];
  if (workers.size === 0) warnOfNextJs();
  // Going first, it still counts the program's listeners that were added with once.
  if (workers.size === 0) for (const signal of signals) process.prependListener(signal, onSignal as NodeJS.SignalsListener);
  workers.add(worker);
  return () => {
    workers.delete(worker);
    if (workers.size > 0) return;
    for (const signal of signals) process.off(signal, onSignal);
    firstSignalAt = undefined;
  };
}
