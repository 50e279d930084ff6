// Headers of the Fetch standard. The polyfills on npm drop or accept invalid fields instead of throwing.
import { fieldName, fieldValue, joinValues, pairsOf } from "../runtime/fields";

export class Headers {
  readonly #fields = new Map<string, string[]>();

  constructor(init: HeadersInit = []) {
    for (const [name, value] of pairsOf(init)) this.append(name, value);
  }

  /** The runtime freezes the headers of a received response. */
  #nameToChange(name: unknown): string {
    if (Object.isFrozen(this)) throw new TypeError("these headers are immutable: copy them with new Headers(headers)");
    return fieldName(name);
  }

  #field(args: unknown[]): [string, string] {
    if (args.length < 2) throw new TypeError("a header needs a name and a value");
    const name = this.#nameToChange(args[0]);
    return [name, fieldValue(name, args[1])];
  }

  append(...args: unknown[]) {
    const [name, value] = this.#field(args);
    this.#fields.set(name, [...(this.#fields.get(name) ?? []), value]);
  }

  set(...args: unknown[]) {
    const [name, value] = this.#field(args);
    this.#fields.set(name, [value]);
  }

  delete(name: string) {
    this.#fields.delete(this.#nameToChange(name));
  }

  has(name: string) {
    return this.#fields.has(fieldName(name));
  }

  get(name: string) {
    const key = fieldName(name);
    return this.#fields.get(key)?.reduce((all, value) => joinValues(key, all, value)) ?? null;
  }

  getSetCookie() {
    return [...(this.#fields.get("set-cookie") ?? [])];
  }

  *entries() {
    for (const name of [...this.#fields.keys()].sort()) {
      for (const value of name === "set-cookie" ? this.getSetCookie() : [this.get(name)]) if (value !== null) yield [name, value];
    }
  }

  *keys() {
    for (const [name] of this) yield name;
  }

  *values() {
    for (const [, value] of this) yield value;
  }

  forEach(visit: (value: string, name: string, headers: Headers) => void, self?: unknown) {
    for (const [name, value] of this) visit.call(self, value, name, this);
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  [Symbol.for("nodejs.util.inspect.custom")](_: number, options: object, inspect: (value: object, options: object) => string) {
    return `Headers ${inspect(Object.fromEntries(this), options)}`;
  }

  get [Symbol.toStringTag]() {
    return "Headers";
  }
}
