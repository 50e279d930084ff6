// The time and the random numbers that a workflow sees outside its steps, which are the same in every replay.
import { seededRandom } from "../../../clients/node/src/shared/random";

export interface Timeline {
  readonly seed: string;
  readonly startTime: number;
  now: number;
  random: (() => number) | undefined;
}

/** Of the function whose own code runs now. It is undefined inside a step. */
let running: Timeline | undefined;

export const isOnTimeline = (): boolean => running !== undefined;

/** Calls work with that time and those random numbers, or with the real ones. */
export function onTimeline<Result>(timeline: Timeline | undefined, work: () => Result): Result {
  const outer = running;
  running = timeline;
  try {
    return work();
  } finally {
    running = outer;
  }
}

/** Runs before the plugin's modules, which may copy these functions. */
export function makeGlobalsReplayable(): void {
  const [now, random, getRandomValues] = [Date.now, Math.random, crypto.getRandomValues];
  Date.now = () => running?.now ?? now();
  const monotonic = performance;
  globalThis.performance = {
    now: () => (running ? running.now - running.startTime : monotonic.now()),
    get timeOrigin() {
      return running?.startTime ?? monotonic.timeOrigin;
    },
  } as typeof performance;
  Math.random = () => {
    if (!running) return random();
    running.random ??= seededRandom(running.seed);
    return running.random();
  };
  crypto.getRandomValues = (array) => {
    if (running) throw new TypeError("secure random values differ in a replay; make them inside a step and return them, or use Math.random");
    return Reflect.apply(getRandomValues, crypto, [array]);
  };
}
