// Reads the member sideEffects of package.json as the bundler does. It keeps the answer of whichever import reaches a file first, so a plugin
// that gave another answer would make the module depend on timing.
import { dirname, posix, relative } from "node:path";
import { memoized } from "./cache.mjs";
import { manifestOf, projectOf } from "./graph.mjs";

/** @type {Record<string, string | undefined>} */
const WILDCARDS = { "**/": "(?:.*/)?", "**": ".*", "*": "[^/]*", "?": "." };

const globOf = memoized((pattern) => {
  const path = pattern.includes("/") ? posix.join(".", pattern) : `**/${pattern}`;
  return new RegExp(`^${path.replace(/\*\*\/?|[*?.+^$|\\()[\]{}]/g, (part) => WILDCARDS[part] ?? `\\${part}`)}$`);
});

/** @param {string} file */
export function hasSideEffects(file) {
  const project = projectOf(dirname(file));
  const { sideEffects } = manifestOf(project);
  const name = relative(project, file).replaceAll("\\", "/");
  return Array.isArray(sideEffects) ? sideEffects.some((pattern) => globOf(String(pattern)).test(name)) : sideEffects !== false;
}
