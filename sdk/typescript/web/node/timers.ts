import { withAbsent } from "./absent";

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = globalThis as unknown as typeof import("../../runtime/loop") & typeof globalThis;

export const clearImmediate = clearTimeout;

export default withAbsent("timers", { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate });
