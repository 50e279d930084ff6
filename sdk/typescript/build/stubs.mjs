// Lets a package build that imports a missing Node module for one of its features, such as proxies. Of fs and constants, only the missing members
// are stubs.
//
// The stubs are for a second attempt, and only for the imports that failed the first: a package that requires a module inside `try` must go on
// finding that there is none.
import { isBuiltin } from "node:module";
import { relative } from "node:path";
import { packageOf } from "./chunks.mjs";
import { FS_MODULE, fsModuleFor, resolveModule } from "./modules.mjs";

/** @typedef {{module: string, importer: string}} Missing */

const NAMESPACE = "parley-stub";

/** What version 2 of the package has for browsers. */
const NODE_FETCH = "export default (...args) => fetch(...args); export const { Blob, File, FormData, Headers, Request, Response } = globalThis;";

/**
 * @param {import("esbuild").Message[]} errors
 * @returns {Missing[]}
 */
export function missingInPackages(errors) {
  return errors.flatMap(({ text, location }) => {
    const module = /^Could not resolve "(.*)"/.exec(text)?.[1] ?? "";
    const isOfNode = isBuiltin(module) || module.startsWith("node:");
    return isOfNode && location?.file.includes("node_modules/") ? [{ module, importer: location.file }] : [];
  });
}

/** @param {Missing[]} imports */
export function warningsAbout(imports) {
  const missing = imports.filter(({ module }) => !FS_MODULE.test(module));
  if (missing.length === 0) return [];
  const list = (/** @type {string[]} */ names) => [...new Set(names)].sort().join(", ");
  const modules = list(missing.map(({ module }) => module.replace("node:", "")));
  return [`packages (${list(missing.map(({ importer }) => packageOf(importer)))}) import Node modules that plugins do not have (${modules}); a feature that calls one throws`];
}

/**
 * Names the packages whose build for browsers draws on a canvas without asking whether there is a page.
 * @param {string} bundle
 */
export function browserWarnings(bundle) {
  const files = bundle.split(/^\/\/ (?=\S*node_modules\/)/m).slice(1);
  const drawing = files.filter((code) => code.includes('document.createElement("canvas")') && !code.includes("typeof document"));
  const packages = new Set(drawing.map((code) => packageOf(code.split("\n", 1)[0])));
  const canvases = Array.from(packages, (name) => `the browser build of ${name} draws on a canvas, which plugins do not have: use its SVG or text output`);
  return [...canvases, ...pinoWarnings(bundle)];
}

/**
 * Plugins get pino's build for browsers, which accepts the options of its build for Node and ignores them.
 * @param {string} bundle
 */
function pinoWarnings(bundle) {
  if (!bundle.includes("node_modules/pino/browser.js")) return [];
  const own = bundle.split(/^(?=\/\/ \S+$)/m).filter((file) => !file.split("\n", 1)[0].includes("node_modules/"));
  const hasOption = (/** @type {string} */ name) => own.some((file) => new RegExp(`\\b${name}"?[:,]`).test(file));
  const warnings = [];
  if (hasOption("redact")) warnings.push("the browser build of pino ignores the option redact, so those fields are logged: remove them before you log");
  if (!hasOption("browser")) warnings.push("the browser build of pino prints no JSON: for fields, give it browser: { write: (line) => console.log(JSON.stringify(line)) }");
  return warnings;
}

/**
 * @param {Missing[]} missing
 * @param {string} dir
 * @returns {import("esbuild").Plugin}
 */
export function stubsFor(missing, dir) {
  return {
    name: "stubs",
    setup(bundler) {
      if (missing.some(({ importer }) => packageOf(importer) === "node-fetch")) {
        bundler.onResolve({ filter: /^node-fetch$/ }, ({ path }) => ({ namespace: `${NAMESPACE}-fetch`, path }));
        bundler.onLoad({ filter: /^/, namespace: `${NAMESPACE}-fetch` }, () => ({ contents: NODE_FETCH }));
      }
      bundler.onResolve({ filter: /^[a-z_]/, namespace: "file" }, (args) => {
        const file = relative(dir, args.importer).replaceAll("\\", "/");
        if (!missing.some(({ module, importer }) => module === args.path && importer === file)) return undefined;
        const module = args.path.replace("node:", "");
        const stub = `require("stub").stubOf(...${JSON.stringify([module, file])})`;
        const partial = FS_MODULE.test(module) ? fsModuleFor(args) : module === "constants" && module;
        const value = partial ? `require("stub").withFallback(require("${partial}").default, ${stub})` : stub;
        return { namespace: NAMESPACE, path: `${file}/${module}`, pluginData: value };
      });
      bundler.onLoad({ filter: /^/, namespace: NAMESPACE }, ({ pluginData }) => ({
        contents: `module.exports = ${pluginData};`,
      }));
      bundler.onResolve({ filter: /^/, namespace: NAMESPACE }, ({ path }) => resolveModule(path, "import-statement"));
    },
  };
}
