// Makes promises report who awaits whom while a workflow's own code runs. The order of their callbacks stays the engine's.
import { Interest } from "../../../clients/node/src/shared/interest";

type Callback = (value: unknown) => unknown;
type AsyncBody = (...args: unknown[]) => Generator;
type Executor = (resolve: Callback, reject: Callback) => unknown;

/** Is told of a Promise.race or Promise.any, and may return a function to call when that is decided. */
export type RaceObserver = (entrants: Interest[]) => (() => void) | undefined;

export const EnginePromise = Promise;
let engineThen = Promise.prototype.then;

/** Replaces then, also for the tracking of this file. It must precede trackPromises. */
export function wrapThen(wrap: (then: typeof engineThen) => typeof engineThen): void {
  engineThen = wrap(engineThen);
  Reflect.set(EnginePromise.prototype, "then", engineThen);
}

let interests: WeakMap<object, Interest> | undefined;
/** Set while a workflow's own code runs. */
let observer: RaceObserver | undefined;
/** The promise whose executor runs now. It awaits what that subscribes to. */
let constructing: Interest | undefined;
/** The promise whose callback or async function runs now. */
let computing: Interest | undefined;

/** Returns undefined in a plugin without tracking. */
export const interestIfTracked = (promise: Promise<unknown>): Interest | undefined => interests && interestIn(promise);

function interestIn(promise: Promise<unknown>): Interest {
  let interest = interests?.get(promise);
  if (!interest) {
    interest = new Interest();
    interests?.set(promise, interest);
  }
  return interest;
}

/** Returns what to resolve a promise with. Given another promise itself, the engine would subscribe to it like a listener that never loses interest. */
function adopt(interest: Interest, value: unknown): unknown {
  if (!(value instanceof EnginePromise) || value.then !== then) return value;
  interest.follow(interestIn(value));
  // biome-ignore lint/suspicious/noThenProperty: it is meant to be a thenable
  return { then: engineThen.bind(value) };
}

function then(this: Promise<unknown>, onFulfilled?: Callback | null, onRejected?: Callback | null): Promise<unknown> {
  if (!observer) return engineThen.call(this, onFulfilled, onRejected);
  const interest = new Interest();
  const tracked = (callback?: Callback | null) =>
    typeof callback !== "function"
      ? undefined
      : (value: unknown) => {
          interest.forgetSources();
          computing = interest;
          return adopt(interest, callback(value));
        };
  const promise = engineThen.call(this, tracked(onFulfilled), tracked(onRejected));
  interests?.set(promise, interest);
  if (typeof onFulfilled === "function") interest.follow(interestIn(this));
  else interest.dormantSource = interestIn(this);
  constructing?.follow(interest);
  return promise;
}

/** new Promise, for races that are written by hand as well as the built-in ones. */
function construct(executor: Executor, subclass: object, onSettled?: () => void): Promise<unknown> {
  const interest = new Interest();
  let isSettled = false;
  const settle = () => {
    isSettled = true;
    if (constructing === interest) constructing = undefined;
    else if (!onSettled) computing?.keep(); // the winner may have more to do
    interest.stopFollowing();
    onSettled?.();
  };
  const tracked: Executor = (resolve, reject) => {
    const outer = constructing;
    constructing = interest;
    try {
      executor(
        (value) => {
          if (isSettled) return;
          settle();
          resolve(adopt(interest, value));
        },
        (reason) => {
          if (!isSettled) settle();
          reject(reason);
        },
      );
    } finally {
      constructing = outer;
    }
  };
  const promise = Reflect.construct(EnginePromise, [tracked], subclass as PromiseConstructor);
  interests?.set(promise, interest);
  return promise;
}

function TrackedPromise(executor: Executor): Promise<unknown> {
  return typeof executor === "function" ? construct(executor, new.target) : new EnginePromise(executor);
}

const resolved = (value: unknown) => EnginePromise.resolve(value);

function trackCombinator(name: "all" | "allSettled" | "any" | "race"): void {
  const combine: (this: unknown, values: Iterable<unknown>) => unknown = EnginePromise[name];
  Reflect.set(EnginePromise, name, function (this: unknown, values: Iterable<unknown>) {
    if (!observer || typeof values?.[Symbol.iterator] !== "function") return combine.call(this, values);
    const promises = Array.from(values, resolved);
    const onDecided = name === "race" || name === "any" ? observer(promises.map(interestIn)) : undefined;
    const executor: Executor = (resolve, reject) => {
      function Capability(take: Executor) {
        take(resolve, reject);
      }
      Capability.resolve = resolved;
      combine.call(Capability, promises);
    };
    return construct(executor, EnginePromise, () => onDecided?.());
  });
}

/** Runs an async function that the build has turned into a generator, because the engine's own await cannot be observed. */
export function runAsync(self: unknown, args: unknown[] | null, body: AsyncBody, original = body): Promise<unknown> {
  return observer ? runTracked(self, args, body) : runUntracked(self, args, body, original);
}

/** continuations.ts reads the last argument. */
async function runUntracked(self: unknown, args: unknown[] | null, body: AsyncBody, _original: AsyncBody): Promise<unknown> {
  const generator = body.apply(self, args ?? []);
  let next = generator.next();
  while (!next.done) {
    let value: unknown;
    try {
      value = await next.value;
    } catch (thrown) {
      next = generator.throw(thrown);
      continue;
    }
    next = generator.next(value);
  }
  return next.value;
}

function runTracked(self: unknown, args: unknown[] | null, body: AsyncBody): Promise<unknown> {
  const interest = new Interest();
  const promise = new EnginePromise((resolve, reject) => {
    const generator = body.apply(self, args ?? []);
    const advance = (method: "next" | "throw", input?: unknown) => {
      const outerConstructing = constructing;
      const outerComputing = computing;
      constructing = undefined;
      computing = interest;
      interest.forgetSources();
      try {
        const { done, value } = generator[method](input);
        if (done) return resolve(adopt(interest, value));
        const awaited = EnginePromise.resolve(value);
        interest.follow(interestIn(awaited));
        engineThen.call(awaited, onFulfilled, onRejected);
      } catch (thrown) {
        reject(thrown);
      } finally {
        constructing = outerConstructing;
        computing = outerComputing;
      }
    };
    const onFulfilled = (value: unknown) => advance("next", value);
    const onRejected = (reason: unknown) => advance("throw", reason);
    advance("next");
  });
  interests?.set(promise, interest);
  constructing?.follow(interest);
  return promise;
}

/** Runs before the plugin's modules and preloaded polyfills, which may copy these functions. */
export function trackPromises(): void {
  if (interests) return;
  interests = new WeakMap();
  Reflect.set(EnginePromise.prototype, "then", then);
  for (const name of ["all", "allSettled", "any", "race"] as const) trackCombinator(name);
  Object.assign(Object.setPrototypeOf(TrackedPromise, EnginePromise), { prototype: EnginePromise.prototype, resolve: resolved });
}

/** Begins or ends a stretch of a workflow's own code. Steps get the engine's constructor. */
export function observePromises(by: RaceObserver | undefined): void {
  if (!interests) return;
  observer = by;
  computing = undefined;
  globalThis.Promise = by ? (TrackedPromise as unknown as PromiseConstructor) : EnginePromise;
}
