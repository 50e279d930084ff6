// Lets the runtime observe the awaits of workflows and of plugins with spans or AsyncLocalStorage.
import { transform } from "./bundler.mjs";
import { mayOpenSpans } from "./telemetry.mjs";
import { mayRace, WORKFLOW_CALL } from "./workflow.mjs";

/**
 * Names each generator after its async function, for stack traces. The prefix keeps it from hiding that function, and runtime/stack.ts removes it.
 * esbuild ends the line after the generator's parameters, so no position of a statement moves.
 * @param {string} code
 * @param {string} helper
 */
function withNamedGenerators(code, helper) {
  const ofFunction = String.raw`(?:function |static )?#?([\w$]+)\(.*\) \{\n *return `;
  const ofArrow = String.raw`(?:var |let |const )?([\w$]+)(?: =|:) (?:/\* @__PURE__ \*/ __name\d*\()?\([^()\n]*\) => `;
  const generator = new RegExp(String.raw`^ *(?:${ofFunction}|${ofArrow})${helper}\(\w+, [^()\n]+, function\* (?=\()`, "gm");
  return code.replace(generator, (head, name, arrowName) => `${head}async$${name ?? arrowName}`);
}

/**
 * Code finds the prototypes of async functions through an empty one, which must therefore stay async. The bundler puts a line break into an
 * empty body, which tells it from a string.
 * @param {string} code
 */
const withNativeSamples = (code) => code.replace(/(?<=\()(async function\*? ?\(\)) \{(\n *)\}(?=\))/g, '(0, eval)("($1 {})"$2)');

/**
 * Turns async functions into generators for runAsync of runtime/promises.ts. esbuild cannot do that beside a top-level await, so the bundle
 * becomes the body of a function.
 * @param {string} bundle
 * @param {string} bundleMap
 * @param {string} bridge
 * @param {string} runAsync a member of the bridge
 */
async function withObservableAwaits(bundle, bundleMap, bridge, runAsync) {
  const source = `__parleyStarted = (async () => { ${withNativeSamples(bundle)}})();\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(bundleMap).toString("base64")}`;
  const { code, map } = await transform(source, { supported: { "async-await": false }, sourcemap: "external", sourcesContent: false, logLevel: "silent" });
  // esbuild numbers its helper if the bundle has the name already.
  const helper = /^var (__async\d*) = /m;
  const [, name] = helper.exec(code) ?? [];
  if (!name) throw new Error("this version of esbuild has no helper __async");
  const generatorHelper = /^(var (__asyncGenerator\d*) = .*?, it\d* = )\{\};$/ms;
  const rewritten = withNamedGenerators(code, name)
    .replace(helper, `$&${bridge}.${runAsync}, __parleyUnused = `)
    .replace(generatorHelper, `$1{ __proto__: ${bridge}.asyncGeneratorPrototype };`);
  return { map, code: `let __parleyStarted; ${rewritten}await __parleyStarted;`, helpers: [name, generatorHelper.exec(code)?.[2]] };
}

/**
 * Returns other plugins as they are. What it puts in front shares the first line, which has no source position.
 * @param {string} bundle
 * @param {string} bundleMap
 * @param {string} bridge
 */
export async function prepareAwaits(bundle, bundleMap, bridge) {
  const isWorkflow = WORKFLOW_CALL.test(bundle);
  const hasScopes = mayOpenSpans(bundle) || bundle.includes("parley/web/node/async_hooks.ts");
  const tracks = isWorkflow && mayRace(bundle);
  const rewrites = hasScopes || tracks;
  const calls = Object.entries({ makeGlobalsReplayable: isWorkflow, carryScopes: hasScopes, trackPromises: tracks, disguiseRewrittenFunctions: rewrites });
  const prelude = calls.map(([name, isNeeded]) => (isNeeded ? `${bridge}.${name}(); ` : "")).join("");
  const runAsync = hasScopes ? "runAsyncInScope" : "runAsync";
  const { code, map, helpers } = rewrites ? await withObservableAwaits(bundle, bundleMap, bridge, runAsync) : { code: bundle, map: bundleMap, helpers: [] };
  return { code: prelude + code, map, helpers, promises: { hasScopes, areTracked: tracks } };
}
