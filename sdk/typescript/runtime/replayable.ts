// The time and the random numbers that a workflow sees outside its steps, which are the same in every replay.

export interface Timeline {
  readonly seed: string;
  readonly startTime: number;
  now: number;
  random: (() => number) | undefined;
}

/** Of the function whose own code runs now. It is undefined inside a step. */
let running: Timeline | undefined;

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

/** sfc32, whose 128 bits of state are those of a UUID. */
function seededRandom(uuid: string): () => number {
  const hex = uuid.replaceAll("-", "");
  let [a, b, c, counter] = [0, 8, 16, 24].map((at) => Number.parseInt(hex.slice(at, at + 8), 16));
  const next = () => {
    const result = (a + b + counter) | 0;
    [a, b, c, counter] = [b ^ (b >>> 9), (c + (c << 3)) | 0, (((c << 21) | (c >>> 11)) + result) | 0, (counter + 1) | 0];
    return result >>> 0;
  };
  return () => ((next() >>> 11) * 2 ** 32 + next()) / 2 ** 53;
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
