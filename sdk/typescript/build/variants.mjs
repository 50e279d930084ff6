// Chooses between a package's build for Node and its build for browsers. The latter has features cut out, and can give other results
// without an error: Joi's accepts any top-level domain. So a package gets it only if its build for Node cannot run in a plugin.
import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { resolve } from "node:path";
import { memoized } from "./cache.mjs";
import { isOfPackage, packageOf, rootOf } from "./chunks.mjs";
import { manifestFor, manifestOf, reachable, survey } from "./graph.mjs";
import { FS_MODULE, isSupplied, resolveModule, variantFor } from "./modules.mjs";
import { isOfNode, NEEDS, resolveStub } from "./stubs.mjs";

/** A package's data files are not packed. Its build for browsers has them built in. */
const READS_OWN_FILES = /(?<!typeof )\b__dirname\s*[+,};]|\breadFile(?:Sync)?\(.*(?:import\.meta|require\.resolve)|fileURLToPath\(.*import\.meta/;

/** @type {Record<string, RegExp | undefined>} What plugins lack of the modules that they have. */
const ABSENT_MEMBERS = {
  crypto: /\b(?:create(?:Cipher|Decipher|ECDH|DiffieHellman)|diffieHellman|generateKey(?:Pair|Sync)|publicEncrypt|privateDecrypt|scrypt|X509Certificate)/,
  zlib: /(?:brotli|zstd)(?:de)?compress/i,
};

/** @type {Record<string, RegExp | undefined>} What a plugin's code contains if it was written for an API that only the build for browsers has. */
const BROWSER_APIS = {
  jimp: /\b(?:globalThis|self|window)\b.*\.Jimp\b|import ["']jimp\b/,
  mammoth: /[{,]\s*["']?arrayBuffer["']?\s*[:,}]/,
  pdfkit: /\bregisterStdFonts\b/,
  pdfmake: /\bvfs(?:_fonts)?\b|\baddVirtualFileSystem\b|\baddFontContainer\b/,
};

/** Before version 1, jimp's build for browsers only sets a global. */
const JIMP_SCRIPT = "browser/lib/jimp.js";

const COMMENT_LINE = /^[ \t]*(?:\/\/|\* ).*/gm;

/** @param {string} file */
const sourceOf = (file) => (/\.[cm]?[jt]sx?$/.test(file) && existsSync(file) ? readFileSync(file, "utf8").replace(COMMENT_LINE, "") : "");

const hasVariantsIn = memoized((root) => {
  const { browser, exports, imports } = manifestOf(root);
  return Boolean(browser) || /"(?:browser|node)":/.test(JSON.stringify([exports, imports]));
});

/** @param {string} file */
const hasVariants = (file) => isOfPackage(file) && hasVariantsIn(rootOf(file));

/**
 * @typedef {object} Surveys
 * @property {import("./graph.mjs").Graph} browser
 * @property {import("./graph.mjs").Graph} node
 * @property {Set<string>} broken packages that do not build for Node
 * @property {Record<string, string | undefined>} chosen "browser" or "node", by the name of a package
 * @property {string} ownCode the plugin's source, without its packages
 */

/** @param {import("./graph.mjs").Import} each */
const isUnresolved = ({ specifier, file }) => !file && !isBuiltin(specifier) && !/^(?:parley\b|<runtime>)/.test(specifier);

/**
 * @param {import("esbuild").BuildOptions & {absWorkingDir: string}} options
 * @param {Surveys["chosen"]} chosen
 * @returns {Promise<Surveys>}
 */
export async function surveyVariants(options, chosen) {
  const browser = await survey(options);
  const mayDiffer = browser.broken.size > 0 || [...browser.graph].some(([file, imports]) => hasVariants(file) || imports.some(isUnresolved));
  const { graph, broken } = mayDiffer ? await survey({ ...options, platform: "node" }) : browser;
  const withoutChoice = [...browser.broken].filter((name) => !broken.has(name)).map((name) => [name, "node"]);
  const ownCode = [...new Set([...browser.graph.keys(), ...graph.keys()])].filter((file) => !isOfPackage(file)).map(sourceOf).join("\n");
  return { browser: browser.graph, node: graph, broken, ownCode, chosen: { ...Object.fromEntries(withoutChoice), ...chosen } };
}

/**
 * @param {string} file
 * @param {Surveys} surveys
 */
function cannotRun(file, { node, broken }) {
  const source = sourceOf(file);
  if ([READS_OWN_FILES, ...Object.values(NEEDS)].some((pattern) => pattern.test(source))) return true;
  // A minified copy is made from the same sources, and is no more likely to have such a feature.
  const isCopied = String(manifestFor(file).browser).endsWith(".min.js");
  return node.get(file)?.some((each) => {
    if (isUnresolved(each)) return each.kind === "import-statement" || broken.has(each.specifier);
    return !isCopied && ABSENT_MEMBERS[each.specifier.replace("node:", "")]?.test(source);
  });
}

/**
 * Returns the folders of the packages that get their build for browsers.
 * @param {Surveys} surveys
 * @param {string[]} failed files that import a member that plugins lack
 */
function packagesForBrowsers(surveys, failed) {
  const { browser, node, broken, chosen, ownCode } = surveys;
  const files = [...new Set([...browser.keys(), ...node.keys()])];
  const isObstacle = memoized((file) => failed.includes(file) || cannotRun(file, surveys));
  const lacksModule = memoized((file) => node.get(file)?.some(({ specifier }) => isOfNode(specifier) && !isSupplied(specifier)));
  const candidates = files.filter(hasVariants);
  const unfit = [...new Set(candidates.map(rootOf))].flatMap((root) => {
    const name = packageOf(root);
    const own = candidates.filter((file) => file.startsWith(root) && rootOf(file) === root);
    if (chosen[name]) return chosen[name] === "browser" ? own : [];
    if (broken.has(name) || BROWSER_APIS[name]?.test(ownCode)) return own;
    if (manifestOf(root).browser === JIMP_SCRIPT) return [];
    // A dependency with two builds falls back by itself. But one that does without sockets has another API, as in the AWS SDK.
    const onlyForNode = reachable(node, own, (file) => !browser.has(file));
    const withoutFallback = reachable(node, own, (file) => !browser.has(file) && (!hasVariants(file) || rootOf(file) === root));
    return onlyForNode.some(lacksModule) || withoutFallback.some(isObstacle) ? own : [];
  });
  // A build for browsers expects the same of its dependencies.
  return new Set(reachable(browser, unfit).filter((file) => hasVariants(file) && chosen[packageOf(file)] !== "node").map(rootOf));
}

/**
 * Returns a plugin for a build for browsers, which redirects imports to the files that Node would load.
 * @param {Surveys} surveys
 * @param {import("./stubs.mjs").Missing[]} missing in earlier attempts
 * @param {string} dir
 * @returns {import("esbuild").Plugin}
 */
export function nodeVariants(surveys, missing, dir) {
  const { browser, node, chosen, ownCode } = surveys;
  const forBrowsers = packagesForBrowsers(surveys, missing.filter(({ module }) => isSupplied(module)).map(({ importer }) => resolve(dir, importer)));

  /** @param {import("esbuild").OnResolveArgs} args */
  function redirect(args) {
    const { path, kind, importer } = args;
    if (args.pluginData) return undefined;
    const replacements = manifestFor(importer).browser;
    // With its own copy of the streams, a package would not recognize those of the plugin.
    const copiesStreams = replacements?.[path] === "stream-browserify" && !ownCode.includes("stream-browserify");
    if (forBrowsers.has(rootOf(importer)) && !copiesStreams) return undefined;
    if (isSupplied(path)) {
      if (!isOfPackage(importer)) return undefined;
      if (FS_MODULE.test(path)) return READS_OWN_FILES.test(sourceOf(importer)) && chosen[packageOf(importer)] !== "node" ? undefined : resolveStub(args, dir);
      // An installed copy of these two would differ from the globals.
      const skipsSubstitute = replacements?.[path] !== undefined || path === "buffer" || path === "process";
      return skipsSubstitute ? resolveModule(variantFor(args), kind) : undefined;
    }
    const [file, usual] = [node, browser].map((graph) => graph.get(importer)?.find((each) => each.specifier === path && each.kind === kind)?.file);
    if (!file || file === usual || !isOfPackage(file) || forBrowsers.has(rootOf(file))) return undefined;
    const dependsOnPlatform = path.startsWith(".") ? typeof replacements === "object" : hasVariants(file) || path.startsWith("#") || replacements?.[path] !== undefined;
    const isReplacedByPlugin = !isOfPackage(importer) && manifestOf(dir).browser?.[path] !== undefined;
    return dependsOnPlatform && !isReplacedByPlugin ? { path: file, sideEffects: manifestFor(file).sideEffects !== false } : undefined;
  }
  return { name: "variants", setup: (bundler) => bundler.onResolve({ filter: /^/, namespace: "file" }, redirect) };
}
