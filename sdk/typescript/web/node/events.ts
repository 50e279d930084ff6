import Emitter from "events/events.js";
import { unsupported } from "../../runtime/unsupported";

/** The package predates these two options, and would ignore them. */
export const EventEmitter = new Proxy(Emitter, {
  construct(target, args, subclass) {
    if (args[0]?.captureRejections) throw unsupported("captureRejections", "catch errors in the listener");
    return Reflect.construct(target, args, subclass);
  },
});

const onceWithoutSignal = Emitter.once;

export function once(emitter: unknown, name: string | symbol, options?: { signal?: AbortSignal }) {
  if (options?.signal) return Promise.reject(unsupported("The option signal of events.once", "use Promise.race"));
  return onceWithoutSignal(emitter, name);
}

Object.assign(Emitter, { EventEmitter, once });
Emitter.prototype.constructor = EventEmitter;

export default EventEmitter;
