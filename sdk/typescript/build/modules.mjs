// Supplies the Node modules that plugins have, from web/node and the packages that those files import.
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { memoized } from "./cache.mjs";
import { isOfPackage } from "./chunks.mjs";
import { sourceOf } from "./graph.mjs";

const NAMESPACE = "parley-node";
export const ROOT = fileURLToPath(new URL("..", import.meta.url));
const NAMES = `assert assert/strict async_hooks buffer console constants crypto diagnostics_channel events http https module os path path/posix
  path/win32 perf_hooks process punycode querystring readline stream stream/consumers stream/promises stream/web string_decoder timers
  timers/promises tty url util util/types worker_threads zlib`.split(/\s+/);
const MODULE = new RegExp(`^(?:node:)?(${NAMES.join("|")})$`);
export const FS_MODULE = /^(?:node:)?fs(?:\/promises)?$/;

/**
 * Names a file of the toolchain without the toolchain's own path, which would make the module's digest depend on the machine.
 * @param {string} file
 */
export function locate(file) {
  const name = relative(ROOT, file).replaceAll("\\", "/");
  const at = name.lastIndexOf("node_modules/");
  return { namespace: NAMESPACE, path: at < 0 ? `node_modules/parley/${name}` : name.slice(at), pluginData: { file } };
}

/**
 * @param {string} name
 * @param {import("esbuild").ImportKind} kind
 */
export function resolveModule(name, kind) {
  if (kind === "require-call") return { namespace: `${NAMESPACE}-required`, path: name };
  return locate(join(ROOT, "web", "node", `${name.replace("/posix", "").replace("/", "-")}.ts`));
}

/** @param {string} specifier */
export const isSupplied = (specifier) => MODULE.test(specifier) || FS_MODULE.test(specifier);

/**
 * AsyncLocalStorage slows every await of a plugin. A package that loads it with import() can do without, so it does not get it.
 * @param {import("esbuild").OnResolveArgs} args
 */
export const isWithheld = ({ path, kind, importer }) => path.endsWith("async_hooks") && kind === "dynamic-import" && isOfPackage(importer);

const FILE_STREAMS = [/(?:Read|Write)Stream\b|export \* from ["'](?:node:)?fs/];

/** @type {Record<string, RegExp[]>} A module has its streams if each of these matches some file. */
const STREAMS_OF = {
  crypto: [/\bcreate(?:Hash|Hmac)\b/, /\bpipe(?:line)?\(/],
  fs: FILE_STREAMS,
  "fs/promises": FILE_STREAMS,
  zlib: [/(?:Gzip|Gunzip|Unzip|Deflate|Inflate)(?:Raw)?\b|zlib\w*\[|export \* from ["'](?:node:)?zlib/],
};

/** @type {(name: string) => boolean | undefined} */
let hasStreams = () => false;

/**
 * Sets the files that variantFor searches. It must precede the bundling.
 * @param {string[]} files
 */
export function searchStreamsIn(files) {
  hasStreams = memoized((name) => STREAMS_OF[name]?.every((sign) => files.some((file) => sign.test(sourceOf(file)))));
}

/**
 * Returns the variant of a module. Streams are large, so only a plugin that names them gets them.
 * @param {import("esbuild").OnResolveArgs} args
 */
export function variantFor({ path, importer }) {
  const name = path.replace("node:", "");
  const namesThem = () => STREAMS_OF[name]?.every((sign) => sign.test(sourceOf(importer))); // the surveys miss what createRequire loads
  return hasStreams(name) || namesThem() ? `${name}-streams` : name;
}

/**
 * readable-stream flushes a new stream's buffer one tick after it begins to take writes directly, so a write in between would overtake the others.
 * Opening does not wait for promise jobs as a tick would, because a program may read a file without waiting for its stream to finish.
 * @param {string} source
 */
const withTimelyWrites = (source) =>
  source
    .replace("process.nextTick(emitConstructNT, stream)", "emitConstructNT(stream)")
    .replace(/process\.nextTick\((constructNT|onConstruct), (\w+)\)/g, "queueMicrotask(() => $1($2))");

/**
 * A data listener starts a stream with a tick. If that came too early, the listener would get the bytes that a later pipe is meant to get too.
 * @param {string} source
 */
const withPatientListeners = (source) =>
  source.replace("function resume_(stream, state) {", '$& if (state.pipes.length === 0 && globalThis[Symbol.for("parley")].ticks.deferIfEarly(() => resume_(stream, state))) return;');

const PERCENT_ESCAPES = Array.from({ length: 256 }, (_, byte) => `%${Buffer.of(byte).toString("hex").toUpperCase()}`);

/**
 * unenv computes these for querystring and url at each start, which takes as long as loading all of node:fs.
 * @param {string} source
 */
const withReadyEscapes = (source) => source.replace(/^const hexTable = .*\nfor .*/m, `const hexTable = "${PERCENT_ESCAPES}".split(",");\n`);

/** @type {Map<string, Promise<import("esbuild").ResolveResult>>} Each call of bundler.resolve reads the folders up to the root again. */
const resolved = new Map();

/** @type {import("esbuild").Plugin} */
export const nodeModules = {
  name: "node",
  setup(bundler) {
    // The mark in pluginData makes the first callback below leave the path to esbuild.
    function resolveAsUsual(/** @type {import("esbuild").OnResolveArgs} */ { path, kind, resolveDir }) {
      const key = JSON.stringify(path.startsWith(".") ? [join(resolveDir, path)] : [resolveDir, path, kind]);
      const result = resolved.get(key) ?? bundler.resolve(path, { kind, resolveDir, namespace: "file", pluginData: NAMESPACE });
      resolved.set(key, result);
      return result;
    }

    bundler.onResolve({ filter: MODULE, namespace: "file" }, async (args) => {
      // A package of that name, or the importer's own replacement for browsers, comes first.
      if (args.pluginData === NAMESPACE || isWithheld(args) || (await resolveAsUsual(args)).errors.length === 0) return undefined;
      return resolveModule(variantFor(args), args.kind);
    });
    // A package gets these from stubs.mjs.
    bundler.onResolve({ filter: FS_MODULE, namespace: "file" }, async (args) => {
      if (args.pluginData === NAMESPACE || isOfPackage(args.importer) || (await resolveAsUsual(args)).errors.length === 0) return undefined;
      return resolveModule(variantFor(args), args.kind);
    });
    bundler.onResolve({ filter: /^/, namespace: NAMESPACE }, async (args) => {
      const name = MODULE.exec(args.path.replace(/^process\/$/, "process"))?.[1];
      if (name) return resolveModule(name, args.kind);
      const { path, errors } = await resolveAsUsual(args);
      return errors.length > 0 ? { errors } : locate(path);
    });
    bundler.onLoad({ filter: /^/, namespace: NAMESPACE }, ({ pluginData: { file } }) => ({
      contents: withReadyEscapes(withPatientListeners(withTimelyWrites(readFileSync(file, "utf8")))).replace(/^\/\/# sourceMappingURL=.*/m, ""), // its sources would have the toolchain's path
      loader: file.endsWith(".ts") ? "ts" : file.endsWith(".json") ? "json" : "js",
      resolveDir: dirname(file),
    }));

    // require returns the default export, which for events and stream is a function. With require here too, each start would copy all the others.
    bundler.onLoad({ filter: /^/, namespace: `${NAMESPACE}-required` }, ({ path }) => ({ contents: `import members from "${path}"; module.exports = members;` }));
    bundler.onResolve({ filter: /^/, namespace: `${NAMESPACE}-required` }, ({ path }) => resolveModule(path, "import-statement"));
  },
};

const PARTIAL = "assert async_hooks console crypto fs http https module os perf_hooks process readline timers tty url util worker_threads zlib".split(" ");

/**
 * Returns, for each Node module in a bundle, the members that it calls or reads from without ever testing for them. web/node/absent.ts makes
 * the absent ones throw, which would mislead a package that tests for one.
 * @param {string} bundle
 */
export function usedMembers(bundle) {
  /** @type {Record<string, string[]>} */
  const used = {};
  const files = bundle.split(/^\/\/ .*$/m);
  // Only these words can be a module's name, and searching them is much faster than searching the bundle.
  const accesses = bundle.match(new RegExp(`(?:extends |instanceof )?\\b(?:import_(?:node_)?)?(?:${PARTIAL.join("|")})[\\w.]*\\.\\w+[(.]?`, "gi"))?.join("\n") ?? "";
  for (const module of PARTIAL) {
    if (!bundle.includes(`parley/web/node/${module}`)) continue;
    // esbuild names an import after its module, as in zlib_default and import_node_zlib2.default.
    const usesOf = (/** @type {string} */ name, /** @type {string} */ code) => [...code.matchAll(new RegExp(`(extends |instanceof )?\\b${name}\\.(\\w+)([(.]?)`, "gi"))];
    const uses = usesOf(`(?:import_(?:node_)?)?${module}(?:_promises)?(?:_streams)?\\d*(?:_default\\d*|\\.default)?(?:\\.promises)?`, accesses);
    // CommonJS chooses its own name for the module, or destructures it.
    const required = new RegExp(`(?:\\b(\\w+)|\\{([^{}]*)\\}) = (?:__import\\w+\\()?require_${module}(?:_streams)?\\d*\\(\\)`, "g");
    for (const file of files.filter((code) => code.includes(`require_${module}`))) {
      for (const [, alias, members = ""] of file.matchAll(required)) {
        if (alias) uses.push(...usesOf(`${alias}(?:\\.default)?`, file));
        const rest = file.replace(members, "");
        for (const [, member, local = member] of members.matchAll(/(\w+)(?:: (\w+))?/g)) {
          uses.push(...usesOf("destructured", rest.replace(new RegExp(`\\b${local}\\b`, "g"), `destructured.${member}`)));
        }
      }
    }
    const tested = new Set(uses.flatMap(([, before, name, next]) => (before || next ? [] : [name])));
    used[module] = [...new Set(uses.flatMap(([, , name]) => (tested.has(name) ? [] : [name])))];
  }
  return used;
}

/** @param {string} bundle */
export function namesParseArgs(bundle) {
  const util = "parley/web/node/util.ts";
  return bundle.includes(util) && bundle.split(/^\/\/ /m).some((file) => /\bparseArgs\d*\b/.test(file) && !file.includes(util));
}
