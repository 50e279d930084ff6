// Lets a build skip what the last one has found out about the plugin's packages: their two graphs, and the imports that need stubs. That holds
// while no file of a package changes, and the plugin's own scripts import and export the same.
import { statSync } from "node:fs";
import { basename, dirname, extname, join, resolve } from "node:path";
import { build, isUntrusted } from "./bundler.mjs";
import { digestOf } from "./cache.mjs";
import { isOfPackage } from "./chunks.mjs";
import { installedFolder, packageFolders } from "./graph.mjs";
import { loadedFiles, surroundingsOf } from "./inputs.mjs";
import { isUnresolved } from "./variants.mjs";

const NAME = "packages";

/**
 * Returns the last time at which a change could get the same timestamp. Some file systems count whole seconds.
 * @param {number} ms
 */
const endOfTick = (ms) => ms + (ms % 1000 === 0 ? 2000 : 100);

/**
 * @typedef {object} Findings
 * @property {import("./variants.mjs").Surveys} surveys
 * @property {import("./stubs.mjs").Missing[]} missing
 * @property {string} course the first choice of builds, and the imports that the bundler followed in the end. The plugin's text can change both.
 */

/**
 * @param {import("./variants.mjs").Choice} firstChoice
 * @param {import("esbuild").Metafile} metafile
 */
export function courseOf({ forBrowsers, ofClients }, { inputs }) {
  const edges = Object.entries(inputs).map(([name, { imports }]) => [name, imports.map(({ path, kind, original }) => [path, kind, original])]);
  return digestOf(JSON.stringify([[...forBrowsers], [...ofClients], edges]));
}

/** @param {string} path */
function statOf(path) {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

/**
 * No program can set a file's ctime. That of a folder changes when it gains or loses an entry.
 * @param {string[]} paths
 */
function stampOf(paths) {
  const stats = paths.map(statOf);
  return {
    stamp: digestOf(stats.map((stat) => (stat ? `${stat.ino} ${stat.size} ${stat.ctimeMs}` : "")).join("\n")),
    newest: stats.reduce((newest, stat) => Math.max(newest, stat?.ctimeMs ?? 0), 0),
  };
}

/**
 * Returns the files of packages, the settings that apply to any file, and the folders in which a package's import is looked for.
 * @param {string[]} files
 */
function stampedPaths(files) {
  const { folders, settings } = surroundingsOf(files);
  const searched = folders.map((folder) => (isOfPackage(`${folder}/`) ? folder : join(folder, "node_modules")));
  return [...new Set([...files.filter(isOfPackage), ...settings, ...searched])];
}

/**
 * Returns the folders whose appearance or replacement would change what an import finds. It is undefined if they cannot be known, as for a
 * missing file of an installed package.
 * @param {Findings} findings
 * @param {string} dir
 */
function soughtFolders({ surveys, missing }, dir) {
  const surveyed = [...surveys.browser, ...surveys.node].flatMap(([importer, imports]) => imports.map((each) => ({ importer, ...each })));
  const stubbed = missing.map(({ module, importer }) => ({ importer: resolve(dir, importer), specifier: module, kind: "", file: undefined }));
  /** @type {Map<string, string[]>} The files of one folder look in the same places. */
  const sought = new Map();
  for (const each of [...surveyed, ...stubbed]) {
    const args = { path: each.specifier, importer: each.importer };
    const key = `${dirname(each.importer)}\0${each.specifier}`;
    const folders = sought.get(key) ?? packageFolders(args);
    if (isUnresolved(each) && (folders.length === 0 || installedFolder(args))) return undefined;
    sought.set(key, folders);
  }
  return [...new Set([...sought.values()].flat())];
}

const LINKING_STATEMENT = /^(?:import|export)\b(?:[\w$\s,*]|\{[^{}]*\})*(?:"[^\n]*)?;$/gm;

/**
 * Returns what scripts import and export, once the bundler has dropped their types. It is undefined if one does not compile.
 * @param {string[]} scripts
 * @param {string} dir
 */
async function linksOf(scripts, dir) {
  const entryPoints = scripts.map((script, i) => ({ in: script, out: String(i) }));
  const options = { absWorkingDir: dir, entryPoints, outdir: "links", bundle: true, external: ["*"], treeShaking: false };
  try {
    const { outputFiles, metafile } = await build({ ...options, format: "esm", metafile: true, write: false, logLevel: "silent" });
    const imports = Object.entries(metafile.inputs).map(([name, input]) => [name, input.format, input.imports]);
    return digestOf(JSON.stringify([imports, outputFiles.map(({ path, text }) => [basename(path), text.match(LINKING_STATEMENT)])]));
  } catch {
    return undefined;
  }
}

/**
 * Returns the findings of the last build, unless they may be outdated. They hold only if this build takes the same course.
 * @param {import("./cache.mjs").PluginCache} cache
 * @param {string} dir
 * @param {string} entry
 * @returns {Promise<Findings | undefined>}
 */
export async function recall(cache, dir, entry) {
  const last = cache.read(NAME);
  if (!last || last.entry !== join(dir, entry) || last.nodePath !== process.env.NODE_PATH) return undefined;
  if (stampOf(last.paths).stamp !== last.stamp || (await linksOf(last.scripts, dir)) !== last.links) return undefined;
  for (const file of last.loaded) loadedFiles.add(file);
  return last.findings;
}

/**
 * @param {import("./cache.mjs").PluginCache} cache
 * @param {string} dir
 * @param {string} entry
 * @param {Findings} findings
 */
export async function remember(cache, dir, entry, findings) {
  const { browser, node, areComplete } = findings.surveys;
  const files = [...new Set([...browser.keys(), ...node.keys(), ...loadedFiles])];
  if (isUntrusted || !areComplete || !files.some(isOfPackage)) return; // a change in a package that was left out would go unnoticed
  const sought = soughtFolders(findings, dir);
  if (!sought) return;
  const scripts = files.filter((file) => !isOfPackage(file) && /^\.[cm]?[jt]sx?$/.test(extname(file)) && statOf(file));
  const paths = [...stampedPaths(files), ...sought];
  const links = await linksOf(scripts, dir);
  const { stamp, newest } = stampOf(paths);
  const mayHaveChangedMeanwhile = endOfTick(newest) > performance.timeOrigin || stampOf(scripts).newest > performance.timeOrigin;
  if (!links || mayHaveChangedMeanwhile) return;
  cache.write(NAME, { entry: join(dir, entry), nodePath: process.env.NODE_PATH, paths, stamp, scripts, links, loaded: [...loadedFiles], findings });
}
