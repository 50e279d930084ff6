// Usage: node build.mjs DIR ENTRY OUT. Compiles the plugin in DIR to the module OUT. `parley plugin build` runs it.
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, realpathSync, renameSync, writeFileSync } from "node:fs";
import { BRIDGE, BuildError, bundlePlugin, bundleSdk } from "./bundle.mjs";
import { buildEngine, nativeNames, toBytecode } from "./engine.mjs";
import { needsGlobal } from "./modules.mjs";
import { withPayload } from "./payload.mjs";

/** `plugin inspect` lists the capability of each of these imports, so a module has one only if its code names the method. */
const privileged = { queue_peek: /\bpeekQueue\b/, conversation_end: /\bendConversation\b/, queue_enable: /\benableQueue\b/ };
const unused = ["compute_run", "compute_read"];

/**
 * Polyfills that a module has only if its code needs them. They are large, or packages take their globals as a sign of a browser or of Node.
 * @type {Record<string, {isNeeded: (code: string) => boolean, globals: string[]} | undefined>}
 */
const onDemand = {
  buffer: { isNeeded: (code) => needsGlobal(code, "Buffer"), globals: ["Buffer"] },
  dom: { isNeeded: (code) => /\bnew (?:(?:globalThis|self)\.)?DOMParser\b/.test(code), globals: ["DOMParser", "Node"] },
  process: { isNeeded: (code) => needsGlobal(code, "process"), globals: ["process"] },
};

/**
 * Caches what is the same for all plugins beside this script, whose folder is specific to one version of the SDK.
 * @param {string} name
 * @param {() => Promise<Buffer>} make
 */
async function cached(name, make) {
  const file = new URL(`${name}.cache`, import.meta.url);
  if (!existsSync(file)) {
    const temp = new URL(`${randomUUID()}.tmp`, import.meta.url);
    writeFileSync(temp, await make());
    renameSync(temp, file);
  }
  return readFileSync(file);
}

async function compileRuntime() {
  const runtime = await bundleSdk("runtime/main.ts", { NATIVE_NAMES: JSON.stringify(nativeNames) });
  return toBytecode(`(NATIVES) => ${runtime}.hooks`, "parley", "script");
}

/** @param {string} name */
const compilePolyfill = async (name) => toBytecode(await bundleSdk(`web/${name}.ts`), "parley", "script");

const [dir, entry, out] = process.argv.slice(2);
try {
  const { code, lines, files } = await bundlePlugin(realpathSync(dir), entry);
  const polyfills = [];
  let prelude = ""; // it shares the bundle's first line, which has no source position
  for (const name of Object.keys(JSON.parse(readFileSync(new URL("../web/globals.json", import.meta.url), "utf8")))) {
    const optional = onDemand[name];
    const wanted = optional?.isNeeded(code) ?? true;
    polyfills.push(wanted ? await cached(name, () => compilePolyfill(name)) : Buffer.alloc(0));
    if (optional && wanted) prelude += `${BRIDGE}.defineLazily(${JSON.stringify(optional.globals)}, "${name}");`;
  }
  const bytecode = await toBytecode(prelude + code, "<bundle>", "module").catch((error) => {
    throw new BuildError(`the engine cannot compile the bundle: ${error.message}`);
  });
  const omitted = Object.entries(privileged).flatMap(([name, method]) => (method.test(code) ? [] : [name])).concat(unused);
  const engine = await cached(["engine", ...omitted].join("-"), async () => buildEngine(await compileRuntime(), omitted));
  writeFileSync(out, withPayload(engine, [bytecode, lines, files, ...polyfills]));
} catch (error) {
  if (!(error instanceof BuildError)) throw error;
  for (const line of error.message.split("\n")) console.error(`error: ${line}`);
  process.exitCode = 1;
}
