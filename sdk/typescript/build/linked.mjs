// Knows the packages that are linked into node_modules, as those of a workspace are. Their real paths do not show that they are packages.
// One with builds for both Node and browsers counts as installed. Any other is the plugin's own code.
import { relative, resolve, sep } from "node:path";

/** @type {Map<string, string>} The name of each, by its real folder. */
export const linkedPackages = new Map();

/**
 * @param {string} path
 * @param {string} folder
 */
export const isWithin = (path, folder) => `${path}${sep}`.startsWith(`${folder}${sep}`);

let pluginFolder = "";

/**
 * @param {string} dir the plugin's folder
 * @param {Map<string, string>} known the packages that an earlier build has found
 */
export function resetLinked(dir, known = new Map()) {
  pluginFolder = dir;
  linkedPackages.clear();
  for (const [root, name] of known) linkedPackages.set(root, name);
}

/**
 * Returns the folder of the innermost linked package that has a file, or "".
 * @param {string} file absolute, or relative to the plugin's folder
 */
export function linkedRootOf(file) {
  const roots = [...linkedPackages.keys()].filter((root) => isWithin(resolve(pluginFolder, file), root));
  return roots.sort().at(-1) ?? "";
}

/**
 * Returns how the names of a package's files can begin in the bundle.
 * @param {string} name
 */
export function foldersInBundle(name) {
  const linked = [...linkedPackages].filter(([, each]) => each === name).map(([root]) => `// ${relative(pluginFolder, root).replaceAll("\\", "/")}/`);
  return [`node_modules/${name}/`, ...linked];
}
