// Finds out what waits for a pending promise. JavaScript cannot ask that, and observing every await would slow all handlers. So this reads the
// engine's own structures, only when a handler ends with calls or timers left. TestCarelessHandlers fails if a new engine changes them.
import { host } from "./host";
import { isOwnFunction } from "./stack";

const peek = (address: number) => host.peek(address);
const valueAt = (pointer: number) => host.callWithObjectAt((object) => object, pointer);

// Offsets in bytes.
const OBJECT = { classWord: 8, data: 24, captures: 28 };
const CAPTURE_COUNT_WORD = 40; // of a function's bytecode
const CAPTURE_VALUE = 12;
const RESOLVER = { promise: 0, state: 8 };
const RESOLVER_STATE_IS_USED = 4;
const PROMISE_REACTIONS = 4;
const REACTION = { next: 4, resolver: 8, handler: 24 };
const ASYNC_CALL = { resolver: 8, argumentCount: 40, function: 56, arguments: 64 };
const VALUE_BYTES = 8;
const ELEMENT = { lengths: 4, resolver: 32 }; // the callback with which Promise.all and allSettled subscribe

const CLASS = { plain: 0x01, script: 0x0d, nativeWithData: 0x0f, generatorScript: 0x11, resolver: 0x35, rejecter: 0x36, asyncScript: 0x37, asyncContinuation: 0x38 };
const OBJECT_TAG = -1;
const ELEMENT_VALUES = 5;
const MAX_CAPTURES = 16;
const MAX_FUNCTIONS = 32;
const MAX_PROMISES = 1000;

/** Returns the object of the value at an address, or 0 for another type. */
const objectAt = (address: number) => (peek(address + 4) === OBJECT_TAG ? peek(address) : 0);
const classOf = (object: number) => object && peek(object + OBJECT.classWord) >>> 16;
const isScript = (object: number) => [CLASS.script, CLASS.asyncScript, CLASS.generatorScript].includes(classOf(object));
const dataOf = (object: number) => peek(object + OBJECT.data);
const isUsed = (resolver: number) => (peek(peek(dataOf(resolver) + RESOLVER.state) + RESOLVER_STATE_IS_USED) & 0xff) !== 0;

/** Returns the objects that a function has captured, or the function and the arguments of a suspended call. */
function heldBy(object: number): number[] {
  const held: number[] = [];
  if (isScript(object)) {
    const count = Math.min(peek(dataOf(object) + CAPTURE_COUNT_WORD) >>> 16, MAX_CAPTURES);
    for (let i = 0; i < count; i++) {
      const capture = peek(peek(object + OBJECT.captures) + 4 * i);
      held.push(capture && objectAt(peek(capture + CAPTURE_VALUE)));
    }
  } else if (classOf(object) === CLASS.asyncContinuation) {
    const call = dataOf(object);
    const count = Math.min(peek(call + ASYNC_CALL.argumentCount), MAX_CAPTURES);
    for (let i = 0; i < count; i++) held.push(objectAt(peek(call + ASYNC_CALL.arguments) + VALUE_BYTES * i));
    held.push(objectAt(call + ASYNC_CALL.function));
  }
  return held;
}

/** Returns the objects that code holds, itself or through the functions that it holds. */
function reachableFrom(code: number): number[] {
  const [objects, functions] = [[code], [code]];
  for (let visited = 0; visited < functions.length && visited < MAX_FUNCTIONS; visited++) {
    for (const object of heldBy(functions[visited])) {
      if (object === 0 || objects.includes(object)) continue;
      objects.push(object);
      if (isScript(object)) functions.push(object);
    }
  }
  return objects;
}

const isResolver = (object: number) => classOf(object) === CLASS.resolver;
const isElement = (object: number) => classOf(object) === CLASS.nativeWithData && ((peek(dataOf(object) + ELEMENT.lengths) >>> 8) & 0xff) === ELEMENT_VALUES;

/** Reports whether a callback only hands its value to another promise, as those of Promise.race and Promise.all do. A wrapper would hide that. */
export function passesOn(callback: object): boolean {
  const object = host.pointerOf(callback);
  return isResolver(object) || isElement(object);
}

/** Returns the resolve function that an object is, or has as the result of Promise.withResolvers does, or 0. */
function resolverOf(object: number): number {
  const member = classOf(object) === CLASS.plain && Reflect.getOwnPropertyDescriptor(valueAt(object), "resolve")?.value;
  const found = typeof member === "function" ? host.pointerOf(member) : object;
  return isResolver(found) ? found : 0;
}

/** A quick test, which misses what a callback reaches through others. */
export const resolvesPromise = (callback: object): boolean => [host.pointerOf(callback), ...heldBy(host.pointerOf(callback))].some(isResolver);

/** Each way from the promise ends in a race that is decided. */
export const LOST = 0;
/** Some way does not, but no async function is on it. */
const UNAWAITED = 1;
export const AWAITED = 2;
/** That way has an async function of the plugin's own, or code that holds the unit. */
export const OWN = 3;

/** An await that the build has rewritten is in runUntracked, which has the original function among its arguments. */
function isOwnAwait(continuation: number): boolean {
  const held = heldBy(continuation);
  const original = held.find((object) => classOf(object) === CLASS.generatorScript);
  return [held[held.length - 1], original].some((code) => code && isOwnFunction(valueAt(code)));
}

function interestOfHandler(handler: number, unit: object | undefined): number {
  const isAwait = classOf(handler) === CLASS.asyncContinuation;
  const reachable = unit ? reachableFrom(handler) : [];
  if (unit && reachable.includes(host.pointerOf(unit))) return OWN;
  const isTimeoutOfSettledPromise = reachable.some((object) => classOf(object) === CLASS.rejecter && isUsed(object));
  if (unit && isAwait && !isTimeoutOfSettledPromise && isOwnAwait(handler)) return OWN;
  return isAwait ? AWAITED : UNAWAITED;
}

/** Returns the resolve function of the promise that a reaction leads to, and whether that is the combinator Promise.all. */
function successorOf(reaction: number, handler: number): [resolver: number, isOfAll: boolean] {
  const kind = classOf(handler);
  if (kind === CLASS.resolver) return [handler, false];
  if (kind === CLASS.asyncContinuation) return [objectAt(dataOf(handler) + ASYNC_CALL.resolver), false];
  return isElement(handler) ? [objectAt(dataOf(handler) + ELEMENT.resolver), true] : [objectAt(reaction + REACTION.resolver), false];
}

/** Returns what follows when the promise of a resolve function is fulfilled. */
function reactionsOf(resolver: number): number[] {
  const head = dataOf(peek(dataOf(resolver) + RESOLVER.promise)) + PROMISE_REACTIONS;
  const reactions: number[] = [];
  for (let reaction = peek(head + REACTION.next); reaction !== head; reaction = peek(reaction + REACTION.next)) reactions.push(reaction);
  return reactions;
}

/** `promise.catch(() => {})` on the side is how code lets go of a promise. */
function onlyCatches(reaction: number): boolean {
  const next = objectAt(reaction + REACTION.resolver);
  return objectAt(reaction + REACTION.handler) === 0 && isResolver(next) && !isUsed(next) && reactionsOf(next).length === 0;
}

/** Says what becomes of the promises that a callback resolves. What it cannot follow counts as awaited. Only with a unit does it look for OWN. */
export function interestIn(callback: object, unit?: object): number {
  const reachable = reachableFrom(host.pointerOf(callback));
  const resolvers = reachable.map(resolverOf).filter(Boolean);
  if (resolvers.length === 0) return unit && reachable.includes(host.pointerOf(unit)) ? OWN : LOST;
  const ways = resolvers.filter((resolver) => !isUsed(resolver)).map((resolver) => [resolver, UNAWAITED]);
  let highest = LOST;
  for (let visited = 0; visited < ways.length && highest < (unit ? OWN : UNAWAITED); visited++) {
    if (visited === MAX_PROMISES) return OWN;
    const [resolver, interest] = ways[visited];
    const reactions = reactionsOf(resolver).filter((reaction) => !onlyCatches(reaction));
    if (reactions.length === 0) highest = Math.max(highest, interest);
    for (const reaction of reactions) {
      const handler = objectAt(reaction + REACTION.handler);
      const [next, isOfAll] = successorOf(reaction, handler);
      const onward = Math.max(interest, interestOfHandler(handler, unit));
      if (!isResolver(next)) highest = Math.max(highest, onward, AWAITED);
      else if (!isUsed(next)) ways.push([next, onward]);
      else if (isOfAll) highest = Math.max(highest, onward); // another member has failed, which stops no one
    }
  }
  return highest;
}
