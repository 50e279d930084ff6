// Starts the engine and the runtime at build time, and records their state. Instances begin with that state instead of computing it.

/** @typedef {{pages: number, segments: {at: number, bytes: Buffer}[], globals: Record<string, number | bigint>}} Snapshot */

export const PAGE_BYTES = 65536;
const ENOSYS = 52;

/** A shorter run of zeros stays inside a segment, because each segment costs an instance time and memory. */
const LONGEST_GAP = 256;

/** The clock stands still, so that every build gives the same bytes. */
const NOW_MICROSECONDS = 1_234_567_890_123_457n;

/**
 * Returns the parts of memory from `start` on that are not zero.
 * @param {Buffer} memory
 * @param {number} start
 * @param {number} longestGap
 */
export function segmentsOf(memory, start, longestGap = LONGEST_GAP) {
  const gap = Buffer.alloc(longestGap + 1);
  const segments = [];
  for (let at = start; at < memory.length; at++) {
    if (memory[at] === 0) continue;
    const end = memory.indexOf(gap, at);
    const bytes = memory.subarray(at, end < 0 ? memory.length : end);
    segments.push({ at, bytes });
    at += bytes.length;
  }
  return segments;
}

/**
 * Returns the address of the engine's seeds, which its API does not expose: 8 bytes of state for Math.random, and then 4 bytes for the
 * hashes of Map and Set. The engine derives both from the clock by one step of xorshift64*.
 *
 * Each instance replaces these seeds, so that none shares its random numbers or hashes with another. That keeps quickjs-wasi at 3.11:
 * 3.12 draws them from a generator in libc, where this search cannot find them.
 * @param {Buffer} memory
 */
function findSeeds(memory) {
  let state = NOW_MICROSECONDS;
  state ^= state >> 12n;
  state ^= BigInt.asUintN(64, state << 25n);
  state ^= state >> 27n;
  const seeds = Buffer.from(BigUint64Array.of(state, state * 0x2545f4914f6cdd1dn).buffer, 0, 12);
  const at = memory.indexOf(seeds);
  if (at < 0 || memory.includes(seeds, at + 1)) throw new Error("cannot find the engine's random seeds");
  return at;
}

/** @param {WebAssembly.Module} module */
export function rejectingImports(module) {
  /** @type {Record<string, Record<string, Function>>} */
  const imports = {};
  for (const { module: from, name } of WebAssembly.Module.imports(module)) {
    imports[from] ??= {};
    imports[from][name] = () => {
      throw new Error(`${name} was called before the snapshot, so all instances would share its result`);
    };
  }
  return imports;
}

/**
 * @param {Buffer} wasm a module that exports $prepare and its mutable globals, with the runtime as its payload
 * @param {number} stackTop the stack is below it, and is unused between calls
 * @returns {Snapshot}
 */
export function takeSnapshot(wasm, stackTop) {
  const module = new WebAssembly.Module(new Uint8Array(wasm));
  const imports = rejectingImports(module);
  imports.wasi_snapshot_preview1.clock_time_get = (/** @type {number} */ _clock, /** @type {bigint} */ _precision, /** @type {number} */ out) => {
    memory().writeBigUInt64LE(NOW_MICROSECONDS * 1000n, out);
    return 0;
  };
  // libc asks once, for a stack canary that the engine never reads, and accepts an error.
  const reject = imports.wasi_snapshot_preview1.random_get;
  let randomCalls = 0;
  imports.wasi_snapshot_preview1.random_get = () => (++randomCalls === 1 ? ENOSYS : reject());
  const { exports } = new WebAssembly.Instance(module, imports);
  const memory = () => Buffer.from(/** @type {WebAssembly.Memory} */ (exports.memory).buffer);
  /** @type {Function} */ (exports.prepare)();

  const globals = Object.fromEntries(Object.entries(exports).flatMap(([name, item]) => (item instanceof WebAssembly.Global ? [[name, item.value]] : [])));
  globals.seeds = findSeeds(memory());
  return { pages: memory().length / PAGE_BYTES, segments: segmentsOf(memory(), stackTop), globals };
}
