// Carries the active span across awaits, callbacks and timers, as AsyncLocalStorage does on Node.
import { passesOn } from "./continuations";
import { EnginePromise, runAsync, wrapThen } from "./promises";

/** A span by the host's number, which means nothing in another attempt. */
export interface SpanHandle {
  readonly attempt: number;
  readonly number: number;
}

export interface Scope {
  readonly span: SpanHandle | undefined;
  /** The Context of the OpenTelemetry API. A scope of unit.span has none until the API derives it from the outer one. */
  context?: unknown;
  readonly outer?: Scope | undefined;
}

/** It is undefined outside all spans, and so whenever a job or a timer begins. */
let scope: Scope | undefined;

export const currentScope = (): Scope | undefined => scope;

export function within<Result>(inner: Scope | undefined, work: () => Result): Result {
  const outer = scope;
  scope = inner;
  try {
    return work();
  } finally {
    scope = outer;
  }
}

/** Returns a callback that runs in the current scope. */
export function bound<Callback>(callback: Callback): Callback {
  const captured = scope;
  if (!captured || typeof callback !== "function" || passesOn(callback)) return callback;
  return ((...args: unknown[]) => within(captured, () => boundThenable(callback(...args)))) as Callback;
}

/** The engine calls a thenable's then in a job of its own, and that is where query builders run their statement. */
function boundThenable(value: unknown): unknown {
  if (!scope || typeof value !== "object" || value === null || value instanceof EnginePromise) return value;
  const then: unknown = Reflect.get(value, "then");
  // biome-ignore lint/suspicious/noThenProperty: it is meant to be a thenable
  return typeof then === "function" ? { then: bound(then.bind(value)) } : value;
}

/** runAsync for a plugin with spans. */
export const runAsyncInScope: typeof runAsync = (self, args, body) => {
  const captured = scope;
  if (!captured) return runAsync(self, args, body);
  const generator = body.apply(self, args ?? []);
  const resume = (method: "next" | "throw") => (input: unknown) =>
    within(captured, () => {
      const { done, value } = generator[method](input);
      return { done, value: boundThenable(value) };
    });
  return runAsync(self, args, () => ({ next: resume("next"), throw: resume("throw") }) as Generator, body);
};

let isCarrying = false;

/** Runs before the plugin's modules and preloaded polyfills, which may copy these functions. */
export function carryScopes(): void {
  if (isCarrying) return;
  isCarrying = true;
  wrapThen(
    (engineThen) =>
      function then(this: Promise<unknown>, onFulfilled, onRejected) {
        return scope ? engineThen.call(this, bound(onFulfilled), bound(onRejected)) : engineThen.call(this, onFulfilled, onRejected);
      } as typeof engineThen,
  );
  const { resolve } = EnginePromise;
  Reflect.set(EnginePromise, "resolve", function (this: unknown, value: unknown) {
    return resolve.call(this, boundThenable(value));
  });
  const enqueue = queueMicrotask;
  globalThis.queueMicrotask = (callback) => enqueue(bound(callback));
}
