// Confines the build of an untrusted folder. Node loads this file first, in the build script and in the bundler. The bundler then runs as
// WebAssembly and reads through node:fs too, so this one rule covers imports, patterns, tsconfig.json, package.json and source maps.
// It compares only names: the caller has made sure that no link in the visible folders leads out of them.
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { join, resolve, sep } = require("node:path");
const { setFlagsFromString } = require("node:v8");

/** @type {{visible: string[], empty: string, memoryBytes: number}} See untrustedNode in internal/plugin/pluginbuild. */
const { visible, empty, memoryBytes } = JSON.parse(process.env.PARLEY_CONFINEMENT ?? "");

/**
 * @param {string} path
 * @param {string} folder
 */
const isWithin = (path, folder) => join(path, sep).startsWith(join(folder, sep));

/**
 * Returns the path to read in place of another. The folders above a visible one look empty, and nothing else exists.
 * @param {string} name
 */
function substitute(name) {
  const path = resolve(name);
  if (visible.some((folder) => isWithin(path, folder))) return path;
  return visible.some((folder) => isWithin(folder, path)) ? empty : join(empty, "absent");
}

const OF_BUNDLER = ["open", "stat", "lstat", "readdir", "readlink"];
const OF_SCRIPTS = ["existsSync", "readFileSync", "readdirSync", "statSync"];
const functions = /** @type {Record<string, Function>} */ (/** @type {unknown} */ (fs));
for (const name of [...OF_BUNDLER, ...OF_SCRIPTS]) {
  const original = functions[name];
  // Only the SDK's own files are named by a URL.
  functions[name] = (/** @type {string | URL} */ path, /** @type {unknown[]} */ ...rest) => original(typeof path === "string" ? substitute(path) : path, ...rest);
}
syncBuiltinESMExports();
setFlagsFromString(`--wasm-max-mem-pages=${memoryBytes / 65536}`);

// A bundler that is out of memory would hang in process.exit, which waits for its pending read of standard input.
process.on("exit", (code) => code === 0 || process.kill(process.pid, "SIGKILL"));
