// Generates the WebAssembly text that lets scripts call the functions of the ABI.

/** @typedef {{Name: string, Params: string, Result: string}} AbiFunction */

const ERR_NOT_AVAILABLE = -6;

/** @param {AbiFunction} f */
const paramsOf = (f) => (f.Params ? f.Params.split(" ").map((param) => param.split(":")) : []);

/** @param {AbiFunction} f */
const signatureOf = (f) => `(param ${paramsOf(f).map(([, type]) => type).join(" ")}) (result ${f.Result})`;

/** @param {AbiFunction} f */
export const importOf = (f) => `(import "parley_v1" "${f.Name}" (func $host.${f.Name} ${signatureOf(f)}))`;

/**
 * Stands in for a function that the module does not import.
 * @param {AbiFunction} f
 */
export const placeholderOf = (f) => `(func $host.${f.Name} ${signatureOf(f)} (i32.const ${ERR_NOT_AVAILABLE}))`;

/**
 * Returns the JSCFunction for f. A pointer with its length becomes one argument: a string, a Uint8Array or undefined. An output buffer
 * becomes the result, which is a string unless one more argument is true.
 * @param {AbiFunction} f
 */
export function bindingOf(f) {
  const params = paramsOf(f);
  const locals = ["(local $result i64) (local $n i32) (local $buf i32) (local $size i32)"];
  const before = [];
  const args = [];
  const after = [];
  let output = "";
  let taken = 0;
  const nextArgument = () => `(i64.load offset=${8 * taken++} (local.get $argv))`;
  for (let i = 0; i < params.length; i++) {
    const [name, type] = params[i];
    if (name === "out") {
      output = name;
      args.push("(global.get $cell)");
    } else if (name === "buf" && f.Name !== "random") { // random fills the caller's array in place
      output = name;
      args.push("(local.get $buf) (local.get $size)");
      i++;
    } else if (params[i + 1]?.[0] === `${name}_len`) {
      const value = nextArgument();
      locals.push(`(local $at${i} i32) (local $len${i} i32)`);
      before.push(`(br_if $thrown (i32.eqz (local.tee $at${i} (call $bytesOf ${value})))) (local.set $len${i} (global.get $length))`);
      args.push(`(local.get $at${i}) (local.get $len${i})`);
      after.push(`(call $release ${value} (local.get $at${i}))`);
      i++;
    } else {
      const number = `(call $int64Of ${nextArgument()})`;
      args.push(type === "i64" ? number : `(i32.wrap_i64 ${number})`);
    }
  }
  const call = `(call $host.${f.Name} ${args.join(" ")})`;
  let body = `(local.set $result (call $integer ${call}))`;
  if (f.Result === "i64") {
    body = `(local.set $result (call $JS_NewBigInt64 (global.get $ctx) ${call}))`;
  } else if (output === "out") {
    body = `(local.set $result (if (result i64) ${call}
      (then (global.get $UNDEFINED))
      (else (call $JS_NewNumber (global.get $ctx) (f64.convert_i64_s (i64.load (global.get $cell)))))))`;
  } else if (output === "buf") {
    body = `(local.set $buf (global.get $scratch)) (local.set $size (global.get $SCRATCH))
      (if (i32.gt_s (local.tee $n ${call}) (local.get $size)) (then
        (local.set $buf (call $malloc (local.tee $size (local.get $n))))
        (local.set $n ${call})))
      (local.set $result (call $valueOf (local.get $buf) (local.get $n) (i32.wrap_i64 ${nextArgument()})))
      (if (i32.ne (local.get $buf) (global.get $scratch)) (then (call $free (local.get $buf))))`;
  }
  if (taken > 8) throw new Error(`${f.Name} takes more arguments than adapter.wat declares`);
  return `(func $native.${f.Name} (param i32 i64 i32) (param $argv i32) (result i64) ${locals.join(" ")}
    (local.set $result (global.get $EXCEPTION))
    (block $thrown ${before.join("\n")} ${body})
    ${after.join("\n")}
    (local.get $result))`;
}
