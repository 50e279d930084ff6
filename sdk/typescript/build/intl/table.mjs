// What the recorders share.
import { createRequire } from "node:module";

/** Stores each distinct value once. Numbers start at 1, so that 0 can mean none. */
export class Table {
  /** @type {unknown[]} */
  values = [null];
  /** @type {Map<string, number>} */
  #numbers = new Map();

  /** @param {unknown} value */
  add(value) {
    const key = JSON.stringify(value);
    if (!this.#numbers.has(key)) this.#numbers.set(key, this.values.push(value) - 1);
    return /** @type {number} */ (this.#numbers.get(key));
  }
}

/**
 * @template Value
 * @param {string[]} keys
 * @param {(key: any) => Value} make
 */
export const mapOf = (keys, make) => Object.fromEntries(keys.map((key) => [key, make(key)]));

/**
 * Returns CLDR's identifiers of one kind. Intl.supportedValuesOf leaves out aliases, such as Asia/Kolkata.
 * @param {string} file
 * @param {string} key
 * @returns {[string, {_alias?: string}][]}
 */
export const identifiers = (file, key) => Object.entries(createRequire(import.meta.url)(`cldr-bcp47/bcp47/${file}.json`).keyword.u[key]).filter(([name]) => !name.startsWith("_"));
