// What the build adds to a plugin that is a workflow.
import { transform } from "esbuild";

/** The call is that of bundle.mjs, which goes if it is unused. */
export const WORKFLOW_CALL = /\.api\.workflow\(/;

/**
 * Turns async functions into generators for runAsync of runtime/promises.ts. esbuild cannot do that beside a top-level await, so the bundle
 * becomes the body of a function.
 * @param {string} bundle
 * @param {string} bundleMap
 * @param {string} bridge
 */
async function withObservableAwaits(bundle, bundleMap, bridge) {
  const source = `__parleyStarted = (async () => { ${bundle}})();\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(bundleMap).toString("base64")}`;
  const { code, map } = await transform(source, { supported: { "async-await": false }, sourcemap: "external", sourcesContent: false, logLevel: "silent" });
  // esbuild numbers its helper if the bundle has the name already.
  const helper = /^var (__async\d*) = /m;
  if (!helper.test(code)) throw new Error("this version of esbuild has no helper __async");
  return { map, code: `${bridge}.trackPromises(); let __parleyStarted; ${code.replace(helper, `$&${bridge}.runAsync, __parleyUnused = `)}await __parleyStarted;` };
}

/**
 * Returns other plugins as they are. What it puts in front shares the first line, which has no source position.
 * @param {string} bundle
 * @param {string} bundleMap
 * @param {string} bridge
 */
export async function prepareWorkflow(bundle, bundleMap, bridge) {
  const unchanged = { code: bundle, map: bundleMap };
  if (!WORKFLOW_CALL.test(bundle)) return unchanged;
  // Tracking costs CPU in every step. A Promise.all that rejects also leaves a signal without a listener.
  const mayRace = /\bPromise\b(?!\.(?:all|allSettled|resolve|reject)\()/.test(bundle) || (/\bPromise\b/.test(bundle) && /\bsignal\b/.test(bundle));
  const { code, map } = mayRace ? await withObservableAwaits(bundle, bundleMap, bridge) : unchanged;
  return { code: `${bridge}.makeGlobalsReplayable(); ${code}`, map };
}
