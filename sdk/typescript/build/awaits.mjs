// Lets the runtime observe the awaits of workflows and of plugins with spans or AsyncLocalStorage.
import { transform } from "esbuild";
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
 * Code finds the prototypes of async functions through an empty one, which must therefore stay async.
 * @param {string} code
 */
const withNativeSamples = (code) => code.replace(/(?<=\()(async function\*? ?\(\)) \{(\s*)\}(?=\))/g, '(0, eval)("($1 {})"$2)');

/**
 * Turns async functions into generators for runAsync of runtime/promises.ts. esbuild cannot do that beside a top-level await, so the bundle
 * becomes the body of a function.
 * @param {string} bundle
 * @param {string} bundleMap
 * @param {string} runAsync an expression
 */
async function withObservableAwaits(bundle, bundleMap, runAsync) {
  const source = `__parleyStarted = (async () => { ${withNativeSamples(bundle)}})();\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(bundleMap).toString("base64")}`;
  const { code, map } = await transform(source, { supported: { "async-await": false }, sourcemap: "external", sourcesContent: false, logLevel: "silent" });
  // esbuild numbers its helper if the bundle has the name already.
  const helper = /^var (__async\d*) = /m;
  const [, name] = helper.exec(code) ?? [];
  if (!name) throw new Error("this version of esbuild has no helper __async");
  return { map, code: `let __parleyStarted; ${withNamedGenerators(code, name).replace(helper, `$&${runAsync}, __parleyUnused = `)}await __parleyStarted;` };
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
  const calls = Object.entries({ makeGlobalsReplayable: isWorkflow, carryScopes: hasScopes, trackPromises: tracks });
  const prelude = calls.map(([name, isNeeded]) => (isNeeded ? `${bridge}.${name}(); ` : "")).join("");
  const runAsync = `${bridge}.${hasScopes ? "runAsyncInScope" : "runAsync"}`;
  const { code, map } = hasScopes || tracks ? await withObservableAwaits(bundle, bundleMap, runAsync) : { code: bundle, map: bundleMap };
  return { code: prelude + code, map, promises: { hasScopes, areTracked: tracks } };
}
