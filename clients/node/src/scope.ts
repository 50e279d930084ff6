// The scopes of AsyncLocalStorage in which the program's code runs.
import { activeTrace, inTrace } from "./trace.js";

const AsyncResource = globalThis.process?.getBuiltinModule?.("node:async_hooks").AsyncResource;

/** Runs a function with the current stores. What it sets with enterWith does not reach the caller, and so not the next message. */
export function inOwnScope<T>(run: () => T): T {
  return AsyncResource ? new AsyncResource("parley").runInAsyncScope(run) : run();
}

/**
 * Makes a step's body run with the current stores. A function outlives the delivery that began it, so unless it has opened a span since
 * `traceAtStart`, the body stays in the trace context of the delivery that runs it.
 */
export function withCallersStores<Step>(body: (step: Step) => unknown, traceAtStart: unknown): (step: Step) => unknown {
  const caller = new AsyncResource("parley");
  const callersTrace = activeTrace();
  return (step) => {
    const trace = callersTrace === traceAtStart ? activeTrace() : callersTrace;
    return caller.runInAsyncScope(() => inOwnScope(() => inTrace(trace, () => body(step))));
  };
}
