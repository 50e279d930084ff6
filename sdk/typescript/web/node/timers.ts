import { withAbsent } from "./absent";

export const { setTimeout, clearTimeout, setInterval, clearInterval } = globalThis;

export const setImmediate = (callback: () => void, ...args: unknown[]) => setTimeout(callback, 0, ...args);

export const clearImmediate = clearTimeout;

export default withAbsent("timers", { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate });
