// Finds out what waits for a pending promise. JavaScript cannot ask that, and observing every await would slow all handlers. So this reads the
// engine's own structures, only when a handler ends with calls or timers left. TestCarelessHandlers fails if a new engine changes them.
import { host } from "./host";

const peek = (address: number) => host.peek(address);

// Offsets in bytes.
const OBJECT = { classWord: 8, data: 24, captures: 28 };
const CAPTURE_COUNT_WORD = 40; // of a function's bytecode
const CAPTURE_VALUE = 12;
const RESOLVER = { promise: 0, state: 8 };
const RESOLVER_STATE_IS_USED = 4;
const PROMISE_REACTIONS = 4;
const REACTION = { next: 4, resolver: 8, handler: 24 };
const ASYNC_FUNCTION_RESOLVER = 8;
const ELEMENT = { lengths: 4, resolver: 32 }; // the callback with which Promise.all and allSettled subscribe

const CLASS = { script: 0x0d, nativeWithData: 0x0f, resolver: 0x35, asyncContinuation: 0x38 };
const OBJECT_TAG = -1;
const ELEMENT_VALUES = 5;
const MAX_CAPTURES = 16;
const MAX_PROMISES = 1000;

/** Returns the object of the value at an address, or 0 for another type. */
const objectAt = (address: number) => (peek(address + 4) === OBJECT_TAG ? peek(address) : 0);
const classOf = (object: number) => object && peek(object + OBJECT.classWord) >>> 16;
const dataOf = (object: number) => peek(object + OBJECT.data);
const isUsed = (resolver: number) => (peek(peek(dataOf(resolver) + RESOLVER.state) + RESOLVER_STATE_IS_USED) & 0xff) !== 0;

/** Returns the resolve function that a callback is, or that it has captured, or 0. */
function resolverIn(callback: object): number {
  const object = host.pointerOf(callback);
  if (classOf(object) !== CLASS.script) return classOf(object) === CLASS.resolver ? object : 0;
  const count = Math.min(peek(dataOf(object) + CAPTURE_COUNT_WORD) >>> 16, MAX_CAPTURES);
  for (let i = 0; i < count; i++) {
    const capture = peek(peek(object + OBJECT.captures) + 4 * i);
    const value = capture && objectAt(peek(capture + CAPTURE_VALUE));
    if (classOf(value) === CLASS.resolver) return value;
  }
  return 0;
}

export const resolvesPromise = (callback: object): boolean => resolverIn(callback) !== 0;

/** Each way from the promise ends in a race that is decided. */
export const LOST = 0;
/** Some way does not, but no async function is on it. */
export const UNAWAITED = 1;
export const AWAITED = 2;

/** Returns the resolve function of the promise that a reaction leads to, and whether that is the combinator Promise.all. */
function successorOf(reaction: number, handler: number): [resolver: number, isOfAll: boolean] {
  const kind = classOf(handler);
  if (kind === CLASS.resolver) return [handler, false];
  if (kind === CLASS.asyncContinuation) return [objectAt(dataOf(handler) + ASYNC_FUNCTION_RESOLVER), false];
  const isElement = kind === CLASS.nativeWithData && ((peek(dataOf(handler) + ELEMENT.lengths) >>> 8) & 0xff) === ELEMENT_VALUES;
  return [objectAt(isElement ? dataOf(handler) + ELEMENT.resolver : reaction + REACTION.resolver), isElement];
}

/** Says what becomes of the promise that a callback resolves. What it cannot follow counts as awaited. */
export function interestIn(callback: object): number {
  const first = resolverIn(callback);
  if (!first || isUsed(first)) return LOST;
  const ways: [resolver: number, interest: number][] = [[first, UNAWAITED]];
  let highest = LOST;
  for (let visited = 0; visited < ways.length && highest < AWAITED; visited++) {
    if (visited === MAX_PROMISES) return AWAITED;
    const [resolver, interest] = ways[visited];
    const head = dataOf(peek(dataOf(resolver) + RESOLVER.promise)) + PROMISE_REACTIONS;
    if (peek(head + REACTION.next) === head) highest = Math.max(highest, interest);
    for (let reaction = peek(head + REACTION.next); reaction !== head; reaction = peek(reaction + REACTION.next)) {
      const handler = objectAt(reaction + REACTION.handler);
      const [next, isOfAll] = successorOf(reaction, handler);
      const onward = classOf(handler) === CLASS.asyncContinuation ? AWAITED : interest;
      if (classOf(next) !== CLASS.resolver) return AWAITED;
      if (!isUsed(next)) ways.push([next, onward]);
      else if (isOfAll) highest = Math.max(highest, onward); // another member has failed, which stops no one
    }
  }
  return highest;
}
