// Reads a large plugin's bytecode at build time. An instance copies the result ten times as fast as it could read it. None of the plugin's code runs.
import { findStackTop } from "./engine.mjs";
import { EMPTY_PASSIVE_SEGMENT, withPayload } from "./payload.mjs";
import { PAGE_BYTES, rejectingImports, segmentsOf } from "./snapshot.mjs";
import { activeSegment, leb128, Module, SECTION, sized } from "./wasm.mjs";

/** Less bytecode is read in a few milliseconds, and is smaller than the result. */
const LEAST_BYTECODE = 256 << 10;

/** Of zeros in a segment. Beside the start of a large plugin, a few thousand segments cost little. */
const LONGEST_GAP = 32;

const EMPTY = Buffer.alloc(0);

const BUILD_EXPORTS = ["readCode", "runPart", "deferCollection"];

/** @param {Module} module */
function removeBuildExports(module) {
  const exports = module.section(SECTION.export).vector((r) => ({ name: r.sized(), kind: r.byte(), index: r.number() }));
  const kept = exports.filter(({ name }) => !BUILD_EXPORTS.includes(name.toString()));
  module.sections.set(SECTION.export, Buffer.concat([leb128(kept.length), ...kept.flatMap(({ name, kind, index }) => [sized(name), Buffer.of(kind), leb128(index)])]));
}

/**
 * @typedef {object} Setup
 * @property {Buffer} script to run first
 * @property {Buffer[]} loaded the polyfills that it runs, which no instance needs again
 */

/**
 * Gives a module the memory of an engine that has read some parts, and returns the payload that goes with that memory.
 * @param {Module} module
 * @param {Buffer[]} parts
 * @param {Buffer[]} scripts those to read
 * @param {Setup} [setup]
 */
function preload(module, parts, scripts, setup) {
  const code = parts.map((part) => (scripts.includes(part) ? part : EMPTY)); // imported files can be large
  const reader = new WebAssembly.Module(new Uint8Array(withPayload(module.toBuffer(), [...code, setup?.script ?? EMPTY])));
  const { deferCollection, readCode, runPart, memory } = /** @type {any} */ (new WebAssembly.Instance(reader, rejectingImports(reader)).exports);
  deferCollection();
  if (setup) runPart(parts.length);
  const payload = parts.map((part, i) => {
    if (setup?.loaded.includes(part)) return EMPTY;
    return code[i].length > 0 ? Buffer.from(BigInt64Array.of(readCode(i)).buffer) : part;
  });
  const segments = segmentsOf(Buffer.from(memory.buffer), findStackTop(), LONGEST_GAP).map(({ at, bytes }) => activeSegment(at, bytes));
  const oneWithoutMaximum = Buffer.of(1, 0);
  module.sections.set(SECTION.memory, Buffer.concat([oneWithoutMaximum, leb128(memory.buffer.byteLength / PAGE_BYTES)]));
  module.sections.set(SECTION.dataCount, leb128(segments.length + 1));
  module.sections.set(SECTION.data, Buffer.concat([leb128(segments.length + 1), EMPTY_PASSIVE_SEGMENT, ...segments]));
  return payload;
}

/**
 * @param {Buffer} engine
 * @param {Buffer[]} parts numbered as in runtime/host.ts
 * @param {Buffer[]} polyfills among them
 * @param {Setup} [setup]
 */
export function finishModule(engine, parts, polyfills, setup) {
  const module = new Module(engine);
  const payload = parts[0].length < LEAST_BYTECODE ? parts : preload(module, parts, [parts[0], ...polyfills], setup);
  removeBuildExports(module);
  return withPayload(module.toBuffer(), payload);
}
