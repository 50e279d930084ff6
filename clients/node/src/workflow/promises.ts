// Tracks who awaits whom in a workflow's own code. V8's promise hooks show async functions, and stand-ins for Promise and its then show the
// rest. Both are in place only while nothing else can run, so the rest of the program never meets them.
import { Interest } from "../shared/interest.js";

type Callback = (value: unknown) => unknown;
type Executor = (resolve: Callback, reject: Callback) => unknown;

const EnginePromise = (async () => {})().constructor as PromiseConstructor;
const engineThen = EnginePromise.prototype.then;

const interests = new WeakMap<object, Interest>();
/** The promise of the async function that an await continues, by the promise that V8 makes for the await. */
const suspended = new WeakMap<object, object>();
const asyncResults = new WeakSet<object>();
const subscribed = new WeakSet<object>();

export const hasHandler = (promise: object): boolean => subscribed.has(promise);

type RejectionListener = (promise: object, thrown: unknown) => void;

/** The async functions that run now, innermost last, with what each has interrupted. */
let frames: { result: object; constructing: Interest | undefined; computing: Interest | undefined }[] = [];
/** The promise whose executor runs now. It awaits what that subscribes to. */
let constructing: Interest | undefined;
/** The promise whose callback or async function runs now. */
let computing: Interest | undefined;
/** The next promise is made by this file, and so is no async function's. */
let isExpected = false;
let isTracking = false;
/** Since tracking began. */
let created: Promise<unknown>[] = [];

export function interestIn(promise: object): Interest {
  const interest = interests.get(promise) ?? new Interest();
  interests.set(promise, interest);
  return interest;
}

/** A promise that waits for no other. */
export function sourcePromise<Value>(executor: Executor): Promise<Value> {
  isExpected = true;
  return new EnginePromise(executor) as Promise<Value>;
}

function enter(result: object): void {
  frames.push({ result, constructing, computing });
  [constructing, computing] = [undefined, interestIn(result)];
}

function leave(): void {
  const frame = frames.pop();
  [constructing, computing] = [frame?.constructing, frame?.computing];
}

const hooks = {
  init(promise: Promise<unknown>, awaited: Promise<unknown> | undefined): void {
    const running = frames.at(-1)?.result;
    if (isExpected || !awaited) created.push(promise);
    if (awaited && awaited !== running) subscribed.add(awaited);
    if (isExpected) {
      isExpected = false;
    } else if (!awaited) {
      asyncResults.add(promise);
      constructing?.follow(interestIn(promise));
      enter(promise);
    } else if (!running) {
      interestIn(awaited).keep();
    } else if (awaited !== running) {
      // An await of a plain value first wraps it in a promise whose parent is the function's own.
      suspended.set(promise, running);
      interestIn(running).follow(interestIn(awaited));
      leave();
    }
  },
  settled(promise: Promise<unknown>): void {
    if (frames.at(-1)?.result === promise) leave();
  },
  before(promise: Promise<unknown>): void {
    [frames, constructing, computing] = [[], undefined, undefined];
    const continued = suspended.get(promise);
    if (continued) {
      interestIn(continued).forgetSources();
      enter(continued);
    } else if (asyncResults.has(promise)) {
      constructing = interestIn(promise); // the function has returned a promise, to which V8 now subscribes
    }
  },
};

function subscribe(promise: Promise<unknown>, onFulfilled?: Callback, onRejected?: Callback): Promise<unknown> {
  isExpected = true;
  return engineThen.call(promise, onFulfilled, onRejected);
}

/** Returns what to resolve a promise with. Given another promise itself, V8 would subscribe to it like a listener that never loses interest. */
function adopt(interest: Interest, value: unknown): unknown {
  if (!(value instanceof EnginePromise) || value.then !== then) return value;
  interest.follow(interestIn(value));
  // biome-ignore lint/suspicious/noThenProperty: it is meant to be a thenable
  return { then: subscribe.bind(undefined, value) };
}

function then(this: Promise<unknown>, onFulfilled?: Callback | null, onRejected?: Callback | null): Promise<unknown> {
  if (!isTracking) return engineThen.call(this, onFulfilled, onRejected);
  const interest = new Interest();
  const tracked = (callback?: Callback | null): Callback | undefined => {
    if (typeof callback !== "function") return undefined;
    return (value) => {
      interest.forgetSources();
      computing = interest;
      return adopt(interest, callback(value));
    };
  };
  const promise = subscribe(this, tracked(onFulfilled), tracked(onRejected));
  interests.set(promise, interest);
  if (typeof onFulfilled === "function") interest.follow(interestIn(this));
  else interest.dormantSource = interestIn(this);
  constructing?.follow(interest);
  return promise;
}

/** new Promise, for races that are written by hand as well as the built-in ones. */
function construct(executor: Executor, subclass: object, isBuiltIn: boolean): Promise<unknown> {
  const interest = new Interest();
  let isSettled = false;
  const once = (settle: Callback) => (value: unknown) => {
    if (isSettled) return;
    isSettled = true;
    if (constructing === interest) constructing = undefined;
    else if (!isBuiltIn) computing?.keep(); // the winner may have more to do
    interest.stopFollowing();
    settle(value);
  };
  const tracked: Executor = (resolve, reject) => {
    const outer = constructing;
    constructing = interest;
    try {
      executor(
        once((value) => resolve(adopt(interest, value))),
        once(reject),
      );
    } finally {
      constructing = outer;
    }
  };
  isExpected = true;
  const promise = Reflect.construct(EnginePromise, [tracked], subclass as PromiseConstructor);
  interests.set(promise, interest);
  return promise;
}

const resolved = (value: unknown) => EnginePromise.resolve(value);

function TrackedPromise(executor: Executor): Promise<unknown> {
  if (isTracking && typeof executor === "function") return construct(executor, new.target, false);
  return Reflect.construct(EnginePromise, [executor], new.target);
}

Object.assign(TrackedPromise, { prototype: EnginePromise.prototype, resolve: resolved });
for (const name of ["all", "allSettled", "any", "race"] as const) {
  const combine: (this: unknown, values: Iterable<unknown>) => unknown = EnginePromise[name];
  Reflect.set(TrackedPromise, name, (values: Iterable<unknown>) => {
    if (!isTracking || typeof values?.[Symbol.iterator] !== "function") return combine.call(EnginePromise, values);
    const promises = Array.from(values, resolved);
    const executor: Executor = (resolve, reject) => {
      function Capability(take: Executor) {
        take(resolve, reject);
      }
      Capability.resolve = resolved;
      combine.call(Capability, promises);
    };
    return construct(executor, EnginePromise, true);
  });
}
Object.setPrototypeOf(TrackedPromise, EnginePromise);

/** Throws on a runtime without V8's promise hooks, where a wait that lost a race would swallow a signal. */
export function checkRuntime(): void {
  let works = false;
  try {
    const stop = process.getBuiltinModule("node:v8").promiseHooks.onInit(() => {
      works = true;
    });
    EnginePromise.resolve();
    stop();
  } catch {
    // It is reported below.
  }
  if (!works) throw new TypeError("workflows need Node 26 or later; on this runtime, use work or deploy the workflow as a plugin");
}

/** Returns the function that ends it. */
function track(onRejected: RejectionListener): () => void {
  const [globalPromise, globalThen] = [globalThis.Promise, EnginePromise.prototype.then];
  [frames, constructing, computing, isExpected, isTracking] = [[], undefined, undefined, false, true];
  const stopHooks = process.getBuiltinModule("node:v8").promiseHooks.createHook(hooks);
  Reflect.set(EnginePromise.prototype, "then", then);
  Reflect.set(globalThis, "Promise", TrackedPromise);
  return () => {
    isTracking = false;
    stopHooks();
    Reflect.set(EnginePromise.prototype, "then", globalThen);
    globalThis.Promise = globalPromise;
    // A rejection may be awaited days later, and must not end the process meanwhile.
    for (const promise of created) if (!hasHandler(promise)) engineThen.call(promise, undefined, (thrown) => onRejected(promise, thrown));
    created = [];
  };
}

/**
 * Calls begin, runs all the promise callbacks that follow from it, and calls end. The microtask queue is empty when an immediate begins,
 * and a tick that a microtask has queued runs once it is empty again. So no other code runs in between.
 */
export function untilBlocked(begin: () => void, end: () => void, onRejected: RejectionListener): Promise<void> {
  return new EnginePromise((resolve) => {
    setImmediate(() => {
      const finish = () => {
        stopTracking();
        end();
        resolve();
      };
      engineThen.call(EnginePromise.resolve(), () => process.nextTick(finish));
      const stopTracking = track(onRejected);
      begin();
    });
  });
}
