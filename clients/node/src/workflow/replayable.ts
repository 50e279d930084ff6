// The time and the random numbers that a workflow sees outside its steps, which are the same in every replay.
import { uuidFrom } from "../shared/random.js";

export interface Timeline {
  now(): number;
  random(): number;
}

/** Replaces the globals until the returned function is called. Nothing but one workflow's own code may run meanwhile. */
export function enterTimeline({ now, random }: Timeline): () => void {
  const real = { Date, now: Date.now, random: Math.random, randomUUID: Object.getOwnPropertyDescriptor(crypto, "randomUUID") };
  let hasLeft = false; // code may keep what it has read from a global
  const currentTime = () => (hasLeft ? real.now() : now());
  const nextRandom = () => (hasLeft ? real.random() : random());
  Date.now = currentTime;
  Math.random = nextRandom;
  Reflect.set(crypto, "randomUUID", () => (hasLeft ? crypto.randomUUID() : uuidFrom(random)));
  globalThis.Date = new Proxy(real.Date, {
    apply: (target) => new target(currentTime()).toString(),
    construct: (target, args, subclass) => Reflect.construct(target, args.length === 0 ? [currentTime()] : args, subclass),
  });
  return () => {
    hasLeft = true;
    globalThis.Date = real.Date;
    Date.now = real.now;
    Math.random = real.random;
    if (real.randomUUID) Object.defineProperty(crypto, "randomUUID", real.randomUUID);
    else Reflect.deleteProperty(crypto, "randomUUID");
  };
}
