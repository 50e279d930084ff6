// Gives each source file its own __dirname, __filename and import.meta. The plugin's folder is /, as it is for packed files.
import { posix } from "node:path";
import { isOfPackage } from "./chunks.mjs";

/** The bundler knows which uses are of the globals, and puts these marks in their place. */
export const LOCATION_MARKS = { __dirname: "__parleyAt_dirname", __filename: "__parleyAt_filename", "import.meta": "__parleyAt_meta" };

const MARK = /\b__parleyAt_(dirname|filename|meta)\b/g;
const TESTED = /(?:typeof |if \(!?)__parleyAt_|__parleyAt_[\w.]+ (?:\?|&&|\|\|)/;

/** A test that only leads to an error does not make them optional. */
const ASSERTION = /\bif \((?:!__parleyAt_[\w.]+|(?:typeof )?__parleyAt_[\w.]+ (?:===? (?:null|void 0|"undefined")|!==? "string"))\)[\s{]*throw\b/g;

/**
 * @param {string} code
 * @param {string} file relative to the plugin's folder
 */
export function withLocation(code, file) {
  if (!code.includes("__parleyAt_")) return code;
  // A package that tests for them works without them, and might take them as a sign of Node.
  if (isOfPackage(file) && TESTED.test(code.replace(ASSERTION, ""))) return code.replace(MARK, (_, name) => (name === "meta" ? "({})" : `__${name}`));
  const filename = posix.join("/", file);
  /** @type {Record<string, string>} */
  const meta = { filename, dirname: posix.dirname(filename), url: `file://${encodeURI(filename).replace(/[?#]/g, encodeURIComponent)}` };
  return code.replace(MARK, (_, name) => `(${JSON.stringify(meta[name] ?? meta)})`);
}

/**
 * The package tar would silently skip every entry in the working directory, which is /, because no path begins with //.
 * @param {string} bundle
 */
export const withRootAsTarget = (bundle) => bundle.replaceAll('.absolute.indexOf(this.cwd + "/")', '.absolute.indexOf(this.cwd === "/" ? "/" : this.cwd + "/")');
