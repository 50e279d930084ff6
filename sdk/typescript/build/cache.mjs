// Keeps what is the same for all plugins, or throughout one build.
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";

/**
 * Caches a result beside this script, whose folder is specific to one version of the SDK.
 * @param {string} name
 * @param {() => Promise<Buffer>} make
 */
export async function cached(name, make) {
  const file = new URL(`${name}.cache`, import.meta.url);
  if (!existsSync(file)) {
    const temp = new URL(`${randomUUID()}.tmp`, import.meta.url);
    writeFileSync(temp, await make());
    renameSync(temp, file);
  }
  return readFileSync(file);
}

/**
 * @template Value
 * @param {(key: string) => Value} compute
 * @returns {(key: string) => Value}
 */
export function memoized(compute) {
  const known = new Map();
  return (key) => (known.has(key) ? known : known.set(key, compute(key))).get(key);
}
