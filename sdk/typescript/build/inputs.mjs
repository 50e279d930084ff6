// Lists what a build has read or looked for, also when it fails, so that `parley dev` can watch it.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { isUntrusted } from "./bundler.mjs";
import { isWithin } from "./linked.mjs";

/** @type {Set<string>} */
export const loadedFiles = new Set();

/** @type {import("esbuild").Message[]} */
let errors = [];

/** @type {import("esbuild").Plugin} It loads nothing itself, so it must come first. */
export const recordInputs = {
  name: "inputs",
  setup(bundler) {
    bundler.onLoad({ filter: /^/, namespace: "file" }, ({ path }) => {
      loadedFiles.add(path);
      // The toolchain has to be visible to the bundler, but its files are not the plugin's to import.
      const isForbidden = isUntrusted && !isWithin(path, bundler.initialOptions.absWorkingDir ?? "");
      return isForbidden ? { errors: [{ text: "imports a file outside the plugin's folder" }] } : undefined;
    });
    bundler.onEnd((result) => {
      errors = result.errors;
    });
  },
};

/**
 * Reads JSON with comments and trailing commas. The bundler reports a file that it needs and cannot read.
 * @param {string} file
 * @returns {{ extends?: unknown, tsconfig?: unknown }}
 */
function readSettings(file) {
  try {
    const text = readFileSync(file, "utf8").replace(/("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[\s\S]*?\*\/|^\uFEFF/g, "$1");
    return JSON.parse(text.replace(/("(?:[^"\\]|\\.)*")|,(?=\s*[\]}])/g, "$1")) ?? {};
  } catch {
    return {};
  }
}

/**
 * Returns the files that `extends` may mean by a name, whether they exist or not.
 * @param {string} name
 * @param {string} file the one that extends it
 */
function extendedFiles(name, file) {
  if (name.startsWith(".") || isAbsolute(name)) return [name, `${name}.json`, `${name}/tsconfig.json`].map((path) => resolve(dirname(file), path));
  const { resolve: resolvePackage } = createRequire(file);
  const files = (resolvePackage.paths(name) ?? []).flatMap((modules) => {
    const { tsconfig } = readSettings(join(modules, name, "package.json"));
    return [name, `${name}.json`, `${name}/${tsconfig ?? "tsconfig.json"}`].map((path) => join(modules, path));
  });
  try {
    return [...files, resolvePackage(name)];
  } catch {
    return files; // the package has no exports
  }
}

/**
 * Returns the files that configure the bundler for a folder. Outside packages it includes those that do not exist yet.
 * @param {string} folder
 */
function settingsIn(folder) {
  if (/[\\/]node_modules\b/.test(folder)) return [join(folder, "package.json")];
  const files = new Set([join(folder, "tsconfig.json"), join(folder, "jsconfig.json")]);
  for (const file of files) {
    for (const name of [readSettings(file).extends].flat()) {
      if (typeof name === "string") for (const base of extendedFiles(name, file)) files.add(base);
    }
  }
  return [join(folder, "package.json"), ...files];
}

/**
 * Returns the folders above some files, and the files that configure the bundler for those.
 * @param {Iterable<string>} files
 */
export function surroundingsOf(files) {
  /** @type {Set<string>} */
  const ancestors = new Set();
  for (const file of files) {
    for (let folder = dirname(file); !ancestors.has(folder); folder = dirname(folder)) ancestors.add(folder);
  }
  return { folders: [...ancestors], settings: [...ancestors].flatMap(settingsIn) };
}

/**
 * Returns files, and folders in which a new entry may fix the build.
 * @param {string} dir the plugin's folder
 */
export function listInputs(dir) {
  const { folders: ancestors, settings } = surroundingsOf(loadedFiles);
  const inputs = [...loadedFiles, ...settings];
  for (const { text, location } of errors) {
    const file = resolve(dir, location?.file ?? ".");
    const missing = /^Could not resolve "(.*)"/.exec(text)?.[1];
    inputs.push(file);
    if (missing?.startsWith(".")) {
      const target = resolve(dirname(file), missing);
      inputs.push(target, dirname(target));
    } else if (missing) {
      inputs.push(...Array.from(ancestors, (folder) => join(folder, "node_modules", missing)));
      inputs.push(...Array.from(loadedFiles, (other) => dirname(other))); // it may be an alias from tsconfig.json
    }
  }
  return [...new Set(inputs)];
}
