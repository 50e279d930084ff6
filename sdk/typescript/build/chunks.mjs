// Rewrites a bundle one source file at a time.
import { linkedPackages, linkedRootOf } from "./linked.mjs";

/** @param {string} file */
export const isInstalled = (file) => /(?:^|[\\/:])node_modules[\\/]/.test(file);

/** @param {string} file */
export const isOfPackage = (file) => isInstalled(file) || linkedRootOf(file) !== "";

/** @param {string} file */
export const packageOf = (file) => linkedPackages.get(rootOf(file)) ?? file.replaceAll("\\", "/").replace(/.*node_modules\/((?:@[^/]+\/)?[^/]+).*/, "$1");

/**
 * Returns the folder of a file's package.
 * @param {string} file
 */
export const rootOf = (file) => /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(file)?.[0] ?? linkedRootOf(file);

/**
 * @param {string} bundle in which a comment with its name precedes each file
 * @param {Record<string, unknown>} inputs by name, to tell those comments from lines of a template string
 * @param {(code: string, file: string) => string} rewrite must keep the lines, which the source map refers to
 */
export function rewriteFiles(bundle, inputs, rewrite) {
  const headers = [...bundle.matchAll(/^\/\/ (.*)$/gm)].filter(([, file]) => Object.hasOwn(inputs, file));
  const files = headers.map((header, i) => rewrite(bundle.slice(header.index, headers[i + 1]?.index), header[1]));
  return bundle.slice(0, headers[0]?.index) + files.join("");
}

/**
 * Returns the code of some of a bundle's files.
 * @param {string} bundle
 * @param {Record<string, unknown>} inputs
 * @param {(file: string) => boolean} isWanted
 */
export const onlyFiles = (bundle, inputs, isWanted) => rewriteFiles(bundle, inputs, (code, file) => (isWanted(file) ? code : ""));
