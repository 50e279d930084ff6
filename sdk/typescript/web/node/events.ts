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

Object.assign(Emitter, { EventEmitter, once });
Emitter.prototype.constructor = EventEmitter;

export default EventEmitter;
