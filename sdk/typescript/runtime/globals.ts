// Installs the web globals that the engine lacks.
import polyfills from "../web/globals.json";
import { viewOf } from "./bytes";
import { console } from "./console";
import { TextDecoder, TextEncoder } from "./encoding";
import { checked } from "./errors";
import { fetch } from "./fetch";
import { host } from "./host";
import { clearTimeout, setImmediate, setInterval, setTimeout } from "./loop";
import { helper } from "./parts";
import { Request } from "./request";
import { Response } from "./response";

const MAX_RANDOM_BYTES = 65536;

function define(name: string, value: unknown): void {
  Object.defineProperty(globalThis, name, { value, writable: true, configurable: true });
}

/** The bundler renames classes, and packages such as node-fetch recognize an object by the name of its class. */
function named<Value>(name: string, value: Value): Value {
  return typeof value === "function" ? Object.defineProperty(value, "name", { value: name }) : value;
}

/** Defines globals that load their polyfill on first use. */
export function defineLazily(names: string[], polyfill: string): void {
  const load = () => {
    // A polyfill looks for the globals that it provides, and must not find these getters.
    const missing = names.filter((name) => Object.getOwnPropertyDescriptor(globalThis, name)?.get);
    for (const name of missing) Reflect.deleteProperty(globalThis, name);
    const exported: Record<string, unknown> = helper(polyfill as never);
    for (const name of missing) define(name, named(name, exported[name]));
    return exported;
  };
  for (const name of names) {
    Object.defineProperty(globalThis, name, { configurable: true, get: () => load()[name], set: (value) => define(name, value) });
  }
}

let subtle: unknown;

const crypto = {
  getRandomValues<View extends ArrayBufferView>(array: View): View {
    const bytes = ArrayBuffer.isView(array) && viewOf(array);
    if (!bytes) throw new TypeError("getRandomValues needs a typed array");
    if (/Float|DataView/.test(Reflect.get(array, Symbol.toStringTag) as string)) throw new DOMException("getRandomValues needs an array of integers", "TypeMismatchError");
    if (bytes.length > MAX_RANDOM_BYTES) throw new DOMException(`getRandomValues fills at most ${MAX_RANDOM_BYTES} bytes`, "QuotaExceededError");
    checked(host.random(bytes), "get random bytes");
    return array;
  },

  randomUUID(): string {
    const bytes = crypto.getRandomValues(new Uint8Array(16));
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    return bytes.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },

  get subtle() {
    subtle ??= Reflect.construct(helper("subtle").SubtleCrypto, []);
    return subtle;
  },
};

export function installGlobals(): void {
  const timers = { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval: clearTimeout, clearImmediate: clearTimeout };
  Object.assign(globalThis, timers, { self: globalThis, global: globalThis, navigator: { userAgent: "Parley" }, console, crypto, fetch, TextEncoder, TextDecoder });
  Object.assign(globalThis, { Request: named("Request", Request), Response: named("Response", Response) });
  for (const [polyfill, names] of Object.entries(polyfills)) defineLazily(names, polyfill);
}
