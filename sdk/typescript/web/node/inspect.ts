// Node's own inspect and format. The package copies the members of Atomics when it loads, and the engine has no such global.
declare const require: (name: string) => Record<string, unknown>;

Object.assign(globalThis, { Atomics: {} });
export const { format, formatWithOptions, inspect, stripVTControlCharacters } = require("node-inspect-extracted");
Reflect.deleteProperty(globalThis, "Atomics");
