/** The key under which a signal, or the options of fetch, have the milliseconds after which a call is aborted at the latest. */
export const TIMEOUT = Symbol.for("parley.timeout");
