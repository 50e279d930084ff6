// Links the QuickJS library with the adapter into one module, and compiles scripts to that engine's bytecode.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { CompileFlags, EvalFlags, QuickJS } from "quickjs-wasi";
import { bindingOf, importOf, placeholderOf } from "./bindings.mjs";
import { EMPTY_PASSIVE_SEGMENT, withPayload } from "./payload.mjs";
import { takeSnapshot } from "./snapshot.mjs";
import { wasiBindings } from "./wasi.mjs";
import { activeSegment, leb128, Module, Reader, relocate, SECTION, sized, withStackCheck } from "./wasm.mjs";

const library = readFileSync(createRequire(import.meta.url).resolve("quickjs-wasi/quickjs.wasm"));
const adapter = readFileSync(new URL("adapter.wat", import.meta.url), "utf8");

/** @type {import("./bindings.mjs").AbiFunction[]} parley writes this file from its own table of the ABI. */
const abi = JSON.parse(readFileSync(new URL("abi.json", import.meta.url), "utf8"));

/** The functions that the adapter hands to the runtime, in order. */
export const nativeNames = [...abi.map((f) => f.Name), ...Array.from(adapter.matchAll(/^\(func \$native\.(\w+)/gm), (match) => match[1])];

/** @type {Record<number, string>} */
const VALUE_TYPES = { 127: "i32", 126: "i64", 125: "f32", 124: "f64" };

/** With fewer bytes of stack left, the interpreter calls $onDeepStack. */
const LOW_STACK = 256 << 10;
const INTERPRETER_PARAMS = 7;

/** @param {Module} engine */
function declarationsOf(engine) {
  const valueTypes = (/** @type {Reader} */ r) => r.vector(() => VALUE_TYPES[r.byte()]).join(" ");
  const initialSize = (/** @type {Reader} */ r) => [r.byte(), r.number()][1];
  const constant = (/** @type {Reader} */ r) => [r.byte(), r.number(), r.byte()][1];
  const first = (/** @type {number} */ id, /** @type {number} */ skippedBytes) => new Reader(engine.section(id).rest().subarray(1 + skippedBytes));
  const elements = first(SECTION.element, 1);
  return {
    types: engine.section(SECTION.type).vector((r) => [r.byte(), `(type (func (param ${valueTypes(r)}) (result ${valueTypes(r)})))`][1]),
    imports: engine.section(SECTION.import).vector((r) => ({ module: r.sized().toString(), name: r.sized().toString(), kind: r.byte(), type: r.number() })),
    functions: engine.section(SECTION.function).vector((r) => r.number()),
    exports: engine.section(SECTION.export).vector((r) => ({ name: r.sized().toString(), kind: r.byte(), index: r.number() })),
    tableSize: initialSize(first(SECTION.table, 1)),
    pages: initialSize(first(SECTION.memory, 0)),
    stackTop: constant(first(SECTION.global, 2)),
    firstElement: constant(elements),
    elements: elements.vector((r) => r.number()),
  };
}

export const findStackTop = () => declarationsOf(new Module(library)).stackTop;

/** @typedef {import("./snapshot.mjs").Snapshot} Snapshot */

const MUTABLE_GLOBAL = /^\(global \$(\w+) \(mut (i\d+)\) \(i\d+\.const 0\)\)/gm;

/**
 * Returns the adapter with the globals of a snapshot, or without one with the exports that takeSnapshot needs.
 * @param {Snapshot} [snapshot]
 */
function adapterFor(snapshot) {
  if (snapshot) return adapter.replace(MUTABLE_GLOBAL, (_, name, type) => `(global $${name} (mut ${type}) (${type}.const ${snapshot.globals[name]}))`);
  return `${adapter.replace(MUTABLE_GLOBAL, '$& (export "$1" (global $$$1))')} (export "prepare" (func $prepare))`;
}

/**
 * Returns the module in which the runtime has been loaded, with an empty payload.
 * @param {Buffer} runtime as bytecode
 * @param {string[]} omitted functions of the ABI that it must not import, and "files" for those of WASI's file system
 */
export async function buildEngine(runtime, omitted) {
  return link(omitted, takeSnapshot(withPayload(await link(omitted), [runtime]), findStackTop()));
}

/**
 * Assembles the adapter around empty stand-ins for the engine's functions and data, and then replaces them with the real ones.
 * @param {string[]} omitted
 * @param {Snapshot} [snapshot] takes the place of the engine's data
 */
async function link(omitted, snapshot) {
  const engine = new Module(library);
  const { types, imports, functions, exports, tableSize, pages, stackTop, firstElement, elements } = declarationsOf(engine);
  const data = engine.section(SECTION.data);
  const ownSegments = data.number();
  const segmentCount = snapshot?.segments.length ?? ownSegments;
  const segments = snapshot?.segments.map(({ at, bytes }) => activeSegment(at, bytes)) ?? [data.rest()];
  const callbacks = imports.filter((i) => i.module === "env"); // they come first, and the adapter begins with them
  const wasi = wasiBindings(!omitted.includes("files"), imports.map((i) => i.name));
  const newImports = [
    ...imports.slice(callbacks.length).map((i) => `(import "${i.module}" "${i.name}" (func $${i.name} (type ${i.type})))`),
    '(import "wasi_snapshot_preview1" "poll_oneoff" (func $poll_oneoff (param i32 i32 i32 i32) (result i32)))',
    ...wasi.imports,
    ...abi.filter((f) => !omitted.includes(f.Name)).map(importOf),
  ];
  const firstOfAdapter = newImports.length + functions.length;
  const renumber = (/** @type {number} */ index) => {
    if (index < callbacks.length) return firstOfAdapter + index;
    return index < imports.length ? index - callbacks.length : index - imports.length + newImports.length;
  };
  const exported = new Map(exports.filter((e) => e.kind === 0).map((e) => [e.name, renumber(e.index)]));
  const code = engine.section(SECTION.code).vector((r) => r.sized());
  // JS_CallInternal is not exported, but it is by far the longest function.
  const interpreter = code.reduce((longest, body, i) => (body.length > code[longest].length ? i : longest), 0);
  exported.set("interpreter", newImports.length + interpreter);
  const fields = [
    ...types,
    ...newImports,
    ...functions.map((type) => `(func (type ${type}) unreachable)`),
    `(table ${tableSize + nativeNames.length + 1} funcref) (memory (export "memory") ${snapshot?.pages ?? pages}) (global (mut i32) (i32.const ${stackTop}))`,
    `(elem (i32.const ${firstElement}) func ${elements.map(renumber).join(" ")})`,
    `(elem (i32.const ${tableSize}) func ${nativeNames.map((name) => `$native.${name}`).join(" ")} $trackRejection)`,
    `(global $FIRST_NATIVE i32 (i32.const ${tableSize})) (global $NATIVES i32 (i32.const ${nativeNames.length}))`,
    `(global $STACK_TOP i32 (i32.const ${stackTop}))`,
    adapterFor(snapshot),
    '(data "")'.repeat(segmentCount),
    ...abi.filter((f) => omitted.includes(f.Name)).map(placeholderOf),
    ...abi.map(bindingOf),
    wasi.dispatcher,
  ];
  // A function can be exported under several names, so the adapter's calls are resolved here.
  const text = fields.join("\n").replace(/\(call \$(\w+)/g, (call, name) => (exported.has(name) ? `(call ${exported.get(name)}` : call));
  const wabt = await (await import("wabt")).default();
  const linked = new Module(Buffer.from(wabt.parseWat("adapter.wat", `(module ${text})`).toBinary({}).buffer));

  const bodies = linked.section(SECTION.code).vector((r) => r.sized());
  const growOrTrap = firstOfAdapter + callbacks.length;
  bodies.splice(0, functions.length, ...code.map((body) => relocate(body, renumber, growOrTrap)));
  bodies[interpreter] = withStackCheck(bodies[interpreter], INTERPRETER_PARAMS, LOW_STACK, growOrTrap + 1);
  linked.sections.set(SECTION.code, Buffer.concat([leb128(bodies.length), ...bodies.map(sized)]));
  linked.sections.set(SECTION.data, Buffer.concat([leb128(segmentCount + 1), EMPTY_PASSIVE_SEGMENT, ...segments]));
  return linked.toBuffer();
}

/** @type {Promise<QuickJS> | undefined} */
let compiler;

/**
 * @param {string} code
 * @param {string} name the file name in stack traces
 * @param {"script" | "module"} kind
 */
export async function toBytecode(code, name, kind) {
  compiler ??= QuickJS.create({ wasm: library });
  // Only the plugin's positions lead to a source. Those of the SDK's scripts would be columns of minified code.
  const [flags, stripped] = kind === "module" ? [EvalFlags.TYPE_MODULE, 0] : [0, CompileFlags.STRIP_DEBUG];
  return Buffer.from((await compiler).compile(code, name, flags, CompileFlags.STRIP_SOURCE | stripped));
}
