import Emitter from "events/events.js";
import { unsupported } from "../../runtime/unsupported";
import { abortError } from "../fs/errors";

/** The package predates this option, and would ignore it. */
export const EventEmitter = new Proxy(Emitter, {
  construct(target, args, subclass) {
    if (args[0]?.captureRejections) throw unsupported("captureRejections", "catch errors in the listener");
    return Reflect.construct(target, args, subclass);
  },
});

const onceWithoutSignal = Emitter.once;

type Listener = (...args: unknown[]) => void;
type Source = EventTarget | Record<"on" | "removeListener", (name: string | symbol, listener: Listener) => void>;

/** Adds a listener, and returns the function that removes it. */
function listen(source: Source, name: string | symbol, listener: Listener): () => void {
  if ("on" in source) {
    source.on(name, listener);
    return () => source.removeListener(name, listener);
  }
  source.addEventListener(name as string, listener);
  return () => source.removeEventListener(name as string, listener);
}

export function once(emitter: Source, name: string | symbol, options?: { signal?: AbortSignal }) {
  const signal = options?.signal;
  if (!signal) return onceWithoutSignal(emitter, name);
  const removers: (() => void)[] = [];
  return new Promise((resolve, reject) => {
    if (signal.aborted) throw abortError(signal);
    removers.push(listen(emitter, name, (...args) => resolve(args)));
    removers.push(listen(signal, "abort", () => reject(abortError(signal))));
    if ("on" in emitter) removers.push(listen(emitter, "error", reject));
  }).finally(() => {
    for (const remove of removers) remove();
  });
}

/** Yields the arguments of each event, until an error, an abort or one of the events in `close`. */
export function on(emitter: Source, name: string | symbol, { signal, close = [] }: { signal?: AbortSignal; close?: string[] } = {}): AsyncIterableIterator<unknown[]> {
  if (signal?.aborted) throw abortError(signal);
  const unread: unknown[][] = [];
  const readers: (() => void)[] = [];
  let ending: { error?: unknown } | undefined;
  const end = (how: { error?: unknown }) => {
    ending ??= how;
    for (const call of [...removers.splice(0), ...readers.splice(0)]) call();
  };
  const arrive = (...args: unknown[]) => {
    unread.push(args);
    for (const wake of readers.splice(0)) wake();
  };
  const removers = [listen(emitter, name, arrive), ...close.map((event) => listen(emitter, event, () => end({})))];
  if (signal) removers.push(listen(signal, "abort", () => end({ error: abortError(signal) })));
  if ("on" in emitter && name !== "error") removers.push(listen(emitter, "error", (error) => end({ error })));
  return {
    async next() {
      while (unread.length === 0 && !ending) await new Promise<void>((resolve) => readers.push(resolve));
      if (unread.length > 0) return { value: unread.shift() as unknown[], done: false };
      const error = ending?.error;
      ending = {};
      if (error) throw error;
      return { value: undefined, done: true };
    },
    async return() {
      end({});
      return { value: undefined, done: true };
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

export const errorMonitor = Symbol("events.errorMonitor");

const { emit } = Emitter.prototype;
Emitter.prototype.emit = function (name: string | symbol, ...args: unknown[]) {
  if (name === "error" && this._events?.[errorMonitor]) emit.call(this, errorMonitor, ...args);
  return emit.call(this, name, ...args);
};

/** An EventTarget has no such limit here. */
export function setMaxListeners(limit: number, ...targets: { setMaxListeners?(limit: number): void }[]): void {
  if (targets.length === 0) Emitter.defaultMaxListeners = limit;
  for (const target of targets) target.setMaxListeners?.(limit);
}

export const { defaultMaxListeners, listenerCount } = Emitter;

export const getMaxListeners = (target: { getMaxListeners?(): number }) => target.getMaxListeners?.() ?? Emitter.defaultMaxListeners;

export function getEventListeners(target: { listeners?(name: string | symbol): Listener[] }, name: string | symbol): Listener[] {
  if (!target.listeners) throw unsupported("getEventListeners of an EventTarget", "keep a list of the listeners");
  return target.listeners(name);
}

export function addAbortListener(signal: AbortSignal, listener: Listener): object {
  if (signal.aborted) queueMicrotask(listener);
  return { [Symbol.dispose]: listen(signal, "abort", listener) };
}

Object.assign(Emitter, { addAbortListener, errorMonitor, EventEmitter, getEventListeners, getMaxListeners, on, once, setMaxListeners });
Emitter.prototype.constructor = EventEmitter;

export default EventEmitter;
