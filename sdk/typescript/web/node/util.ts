import { bridge, nextTick } from "../bridge";
import { withAbsent } from "./absent";
import { isDeepEqual } from "./equality";
import { format, formatWithOptions, inspect, stripVTControlCharacters } from "./inspect";
import * as legacy from "./util-legacy";
import types from "./util-types";

type Callable = (this: unknown, ...args: unknown[]) => unknown;

export * from "./util-legacy";
export { format, formatWithOptions, inspect, stripVTControlCharacters, types };
export const { TextDecoder, TextEncoder } = globalThis;

export function promisify(original: Callable): Callable {
  if (typeof original !== "function") throw new TypeError("promisify needs a function");
  if (original === setTimeout) return (delay, value) => new Promise((resolve) => setTimeout(resolve, delay as number, value));
  if (original === Reflect.get(globalThis, "setImmediate")) return (value) => promisify(setTimeout as Callable)(0, value);
  return (
    Reflect.get(original, promisify.custom) ??
    function (this: unknown, ...args: unknown[]) {
      return new Promise((resolve, reject) => original.call(this, ...args, (error: unknown, value: unknown) => (error ? reject(error) : resolve(value))));
    }
  );
}
promisify.custom = Symbol.for("nodejs.util.promisify.custom");

export const callbackify = (original: Callable): Callable =>
  function (this: unknown, ...args: unknown[]) {
    const callback = args.pop() as Callable;
    const report = (...results: unknown[]) => nextTick(() => callback.apply(this, results));
    (original.apply(this, args) as Promise<unknown>).then((value) => report(null, value), (error) => report(error || new Error("Promise was rejected with falsy value")));
  };

export function inherits(child: Callable, parent: Callable): void {
  Object.defineProperty(child, "super_", { value: parent, writable: true, configurable: true });
  Object.setPrototypeOf(child.prototype, parent.prototype);
}

export const isDeepStrictEqual = (a: unknown, b: unknown) => isDeepEqual(a, b, true);

export const toUSVString = (text: unknown) => `${text}`.toWellFormed();

export const parseArgs = (config?: object) => bridge.helper("args").parseArgs(config);

/** As with node --no-deprecation. */
export const deprecate = (original: Callable) => original;

/** As without NODE_DEBUG. */
export const debuglog = () => Object.assign(() => {}, { enabled: false });

export default withAbsent("util", {
  ...{ callbackify, debuglog, deprecate, format, formatWithOptions, inherits, inspect, isDeepStrictEqual, parseArgs, promisify },
  ...{ stripVTControlCharacters, TextDecoder, TextEncoder, toUSVString, types },
  ...legacy,
});
