// Generates the WebAssembly text that lets web/wasi.ts call WASI.
import { readFileSync } from "node:fs";

const ENOSYS = 52;

/** @type {[string, string][]} Each function with its parameters: i is i32, and I is i64. */
const functions = Object.entries(JSON.parse(readFileSync(new URL("../web/wasi.json", import.meta.url), "utf8")));

const typeOf = (/** @type {string} */ letter) => (letter === "I" ? "i64" : "i32");

/**
 * Returns the imports, and the function $callWasi, which takes a function's number and the address of its arguments as f64.
 * @param {boolean} hasFiles
 * @param {string[]} imported by the engine already
 */
export function wasiBindings(hasFiles, imported) {
  const imports = [];
  const cases = [];
  for (const [number, [name, params]] of functions.entries()) {
    if (!hasFiles && /^(?:fd|path)_/.test(name)) continue;
    const types = Array.from(params, typeOf);
    if (!imported.includes(name)) imports.push(`(import "wasi_snapshot_preview1" "${name}" (func $${name} (param ${types.join(" ")}) (result i32)))`);
    const args = types.map((type, i) => `(${type}.trunc_sat_f64_u (f64.load offset=${8 * i} (local.get $args)))`);
    cases.push(`(if (i32.eq (local.get $number) (i32.const ${number})) (then (return (call $${name} ${args.join(" ")}))))`);
  }
  return { imports, dispatcher: `(func $callWasi (param $number i32) (param $args i32) (result i32) ${cases.join("\n")} (i32.const ${ENOSYS}))` };
}
