// Lets the objects of web/adapters pass instanceof for a global class, as those of the clients' builds for browsers do.

/** The key of the name of that class. With the class itself, each client would load its polyfill. */
export const STANDS_FOR = Symbol.for("parley.standsFor");

export const standsFor = (value: unknown, name: string): boolean => Object(value)[STANDS_FOR] === name;

export function acceptStandIns(Class: object, name: string): void {
  Object.defineProperty(Class, Symbol.hasInstance, {
    configurable: true,
    value(value: unknown) {
      return Function[Symbol.hasInstance].call(this, value) || (this === Class && standsFor(value, name));
    },
  });
}
