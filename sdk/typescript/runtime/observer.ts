/** The key under which the options of fetch have an Observer of its calls. */
export const OBSERVER = Symbol.for("parley.observer");
