/** The key under which a signal has the milliseconds after which it aborts at the latest. */
export const TIMEOUT = Symbol.for("parley.timeout");
