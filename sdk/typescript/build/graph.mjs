// Finds out which files a plugin would consist of for browsers, and which for Node.
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { assets } from "./assets.mjs";
import { build } from "./bundler.mjs";
import { memoized } from "./cache.mjs";
import { isInstalled, isOfPackage, packageOf, rootOf } from "./chunks.mjs";
import { isWithin, linkedPackages } from "./linked.mjs";

/** @typedef {{specifier: string, kind: string, file: string | undefined}} Import It has no file if it is a Node module, or was not found. */
/** @typedef {Map<string, Import[]>} Graph by absolute path */

/** @type {(folder: string) => Record<string, any>} Reads a package.json. The bundler reports one that it needs and cannot read. */
export const manifestOf = memoized((folder) => {
  try {
    return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) ?? {};
  } catch {
    return {};
  }
});

/** @param {string} file */
export const manifestFor = (file) => (isOfPackage(file) ? manifestOf(rootOf(file)) : {});

/** @type {(dir: string) => string} Returns the nearest folder with a package.json. */
export const projectOf = memoized((dir) => (existsSync(join(dir, "package.json")) || dirname(dir) === dir ? dir : projectOf(dirname(dir))));

const COMMENT_LINE = /^[ \t]*(?:\/\/|\* ).*/gm;

/** Returns a script without its lines of comments, and "" for any other file. */
export const sourceOf = memoized((file) => (/\.[cm]?[jt]sx?$/.test(file) && existsSync(file) ? readFileSync(file, "utf8").replace(COMMENT_LINE, "") : ""));

const PACKAGE_NAME = /^(?:@[^/]+\/)?[^./#][^/:]*$/;

const exists = memoized(existsSync);

/**
 * Returns the folders in which a file's import looks for its package, nearest first.
 * @param {{path: string, importer: string}} args
 */
export function packageFolders({ path, importer }) {
  const name = packageOf(`node_modules/${path}`);
  return PACKAGE_NAME.test(name) ? (createRequire(importer).resolve.paths(name) ?? []).map((modules) => join(modules, name)) : [];
}

/** @param {{path: string, importer: string}} args */
export const installedFolder = (args) => packageFolders(args).find(exists);

export const hasVariantsIn = memoized((root) => {
  const { browser, exports, imports } = manifestOf(root);
  return Boolean(browser) || /"(?:browser|node)":/.test(JSON.stringify([exports, imports]));
});

const realFolder = memoized((folder) => realpathSync(folder));

/**
 * Records the package of an import if linked.mjs has to know it.
 * @param {import("esbuild").OnResolveArgs} args
 * @param {string} dir the plugin's folder, which may be in a linked package itself
 */
function noteIfLinked(args, dir) {
  const folder = args.namespace === "file" && !args.path.startsWith(".") && installedFolder(args);
  const root = folder && realFolder(folder);
  if (root && root !== folder && !isInstalled(root) && !isWithin(dir, root) && hasVariantsIn(root)) linkedPackages.set(root, packageOf(folder));
}

/** @type {import("esbuild").Plugin} For browsers the bundler does this itself: import takes a package's `module`, and require its `main`. */
const requireMain = {
  name: "main",
  setup(bundler) {
    const mainOf = memoized((root) => bundler.resolve(`./${manifestOf(root).main ?? "index.js"}`, { kind: "require-call", resolveDir: root }));
    bundler.onResolve({ filter: PACKAGE_NAME, namespace: "file" }, async (args) => {
      const root = args.kind === "require-call" && installedFolder(args);
      if (!root || !manifestOf(root).module || manifestOf(root).exports) return undefined;
      return { path: (await mainOf(root)).path };
    });
  },
};

/**
 * @param {import("esbuild").Metafile} metafile
 * @param {string} dir
 * @returns {Graph}
 */
function graphOf({ inputs }, dir) {
  const entries = Object.entries(inputs).map(([name, { imports }]) => {
    const list = imports.map(({ path, original = path, kind, external }) => ({ specifier: original, kind, file: external ? undefined : resolve(dir, path) }));
    return /** @type {const} */ ([resolve(dir, name), list]);
  });
  return new Map(entries);
}

/**
 * Leaves out what cannot be resolved, and packages that do not build, which it returns as `broken`. After any other error the graph is empty.
 * @param {import("esbuild").BuildOptions & {absWorkingDir: string}} options
 * @returns {Promise<{graph: Graph, broken: Set<string>, lackedNames: Map<string, string>}>} `lackedNames` describes, by package, an import of the plugin's own that breaks it
 */
export async function survey(options) {
  const lackedNames = new Map();
  /** @type {Set<string>} */
  const external = new Set();
  /** @type {Set<string>} */
  const broken = new Set();
  /** @type {import("esbuild").Plugin} */
  const skipped = {
    name: "skipped",
    setup(bundler) {
      const filter = [...external].some((path) => path.startsWith(".")) ? /^/ : /^[^.]/;
      bundler.onResolve({ filter }, (args) => {
        noteIfLinked(args, options.absWorkingDir);
        // Finding that out here saves a second run.
        const isAbsent = () => isOfPackage(args.importer) && PACKAGE_NAME.test(args.path) && !installedFolder(args);
        return isBuiltin(args.path) || external.has(args.path) || isAbsent() ? { external: true } : undefined;
      });
    },
  };
  const forNode = options.platform === "node" && { mainFields: ["module", "main"], conditions: ["worker", "module"], plugins: [assets, skipped, requireMain] };
  for (let known = -1; known < external.size + broken.size; ) {
    known = external.size + broken.size;
    try {
      const packages = ["parley", "node:*", "*.node", "*.wasm", ...broken];
      const { metafile } = await build({ ...options, plugins: [assets, skipped], ...forNode, external: packages, metafile: true });
      return { graph: graphOf(metafile, options.absWorkingDir), broken, lackedNames };
    } catch (failure) {
      for (const { text, location } of /** @type {import("esbuild").BuildFailure} */ (failure).errors) {
        const unresolved = /^Could not resolve "(.*)"/.exec(text)?.[1];
        const culprit = /^No matching export in "(.*)" for/.exec(text)?.[1] ?? location?.file ?? "";
        if (unresolved) external.add(unresolved);
        else if (isOfPackage(culprit)) broken.add(packageOf(culprit));
        if (isOfPackage(culprit) && location && !isOfPackage(location.file)) {
          lackedNames.set(packageOf(culprit), `${location.file}:${location.line} imports ${text.replace(/.* for import /, "")}`);
        }
      }
    }
  }
  return { graph: new Map(), broken, lackedNames };
}

/**
 * Returns the files that some files lead to, themselves included.
 * @param {Graph} graph
 * @param {string[]} starts
 * @param {(file: string) => boolean} isFollowed
 */
export function reachable(graph, starts, isFollowed = () => true) {
  const found = new Set(starts.filter(isFollowed));
  for (const importer of found) {
    for (const { file } of graph.get(importer) ?? []) if (file && !found.has(file) && isFollowed(file)) found.add(file);
  }
  return [...found];
}
