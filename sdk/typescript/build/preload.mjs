// Reads a large plugin's bytecode at build time. An instance copies the result ten times as fast as it could read it. None of the code runs.
import { findStackTop } from "./engine.mjs";
import { EMPTY_PASSIVE_SEGMENT, withPayload } from "./payload.mjs";
import { PAGE_BYTES, rejectingImports, segmentsOf } from "./snapshot.mjs";
import { activeSegment, leb128, Module, SECTION, sized } from "./wasm.mjs";

/** Less bytecode is read in a few milliseconds, and is smaller than the result. */
const LEAST_BYTECODE = 256 << 10;

const BUILD_EXPORTS = ["readCode", "deferCollection"];

/** @param {Module} module */
function removeBuildExports(module) {
  const exports = module.section(SECTION.export).vector((r) => ({ name: r.sized(), kind: r.byte(), index: r.number() }));
  const kept = exports.filter(({ name }) => !BUILD_EXPORTS.includes(name.toString()));
  module.sections.set(SECTION.export, Buffer.concat([leb128(kept.length), ...kept.flatMap(({ name, kind, index }) => [sized(name), Buffer.of(kind), leb128(index)])]));
}

/**
 * Gives a module the memory of an engine that has read some parts, and returns the parts that take their places.
 * @param {Module} module
 * @param {Buffer[]} scripts as bytecode, the plugin's first
 */
function preload(module, scripts) {
  const reader = new WebAssembly.Module(new Uint8Array(withPayload(module.toBuffer(), scripts)));
  const { deferCollection, readCode, memory } = /** @type {any} */ (new WebAssembly.Instance(reader, rejectingImports(reader)).exports);
  deferCollection();
  const parts = scripts.map((script, i) => (script.length > 0 ? Buffer.from(BigInt64Array.of(readCode(i)).buffer) : script));
  const segments = segmentsOf(Buffer.from(memory.buffer), findStackTop()).map(({ at, bytes }) => activeSegment(at, bytes));
  const oneWithoutMaximum = Buffer.of(1, 0);
  module.sections.set(SECTION.memory, Buffer.concat([oneWithoutMaximum, leb128(memory.buffer.byteLength / PAGE_BYTES)]));
  module.sections.set(SECTION.dataCount, leb128(segments.length + 1));
  module.sections.set(SECTION.data, Buffer.concat([leb128(segments.length + 1), EMPTY_PASSIVE_SEGMENT, ...segments]));
  return parts;
}

/**
 * @param {Buffer} engine
 * @param {Buffer[]} parts numbered as in runtime/host.ts
 * @param {Buffer[]} polyfills among them
 */
export function finishModule(engine, parts, polyfills) {
  const module = new Module(engine);
  const scripts = [parts[0], ...polyfills];
  const replacements = parts[0].length < LEAST_BYTECODE ? scripts : preload(module, scripts);
  removeBuildExports(module);
  return withPayload(module.toBuffer(), parts.map((part) => replacements[scripts.indexOf(part)] ?? part));
}
