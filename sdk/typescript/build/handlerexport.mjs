// Finds at build time that a plugin exports no handler. Only its start can tell whether an export is a function.
import { build } from "./bundler.mjs";

/**
 * Reports whether the entry file certainly exports neither a default nor batch.
 * @param {string} dir
 * @param {string} entry
 */
export async function lacksHandler(dir, entry) {
  const { metafile, outputFiles } = await build({ absWorkingDir: dir, entryPoints: [`./${entry}`], format: "esm", metafile: true, write: false, logLevel: "silent" });
  const names = Object.values(metafile.outputs).flatMap((output) => output.exports); // a CommonJS file has a default
  const hasUnknownExports = outputFiles.some((file) => file.text.includes("export * from"));
  return !hasUnknownExports && !names.includes("default") && !names.includes("batch");
}
