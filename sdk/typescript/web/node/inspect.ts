// Node's own inspect and format. The package takes milliseconds to load, and most plugins that import node:util never call it.
type Callable = (...args: unknown[]) => string;

declare const require: (name: string) => Record<string, Callable>;

let loaded: Record<string, Callable> | undefined;

function load(): Record<string, Callable> {
  if (loaded) return loaded;
  // The package copies the members of Atomics, and the engine has no such global.
  Object.assign(globalThis, { Atomics: {} });
  loaded = require("node-inspect-extracted");
  Reflect.deleteProperty(globalThis, "Atomics");
  return loaded;
}

export const format: Callable = (...args) => load().format(...args);
export const formatWithOptions: Callable = (...args) => load().formatWithOptions(...args);
export const stripVTControlCharacters: Callable = (text) => load().stripVTControlCharacters(text);
export const inspect = Object.assign((...args: unknown[]) => load().inspect(...args), { custom: Symbol.for("nodejs.util.inspect.custom") });

for (const name of ["colors", "defaultOptions", "styles"]) {
  Object.defineProperty(inspect, name, { get: () => Reflect.get(load().inspect, name), set: (value) => Reflect.set(load().inspect, name, value) });
}
