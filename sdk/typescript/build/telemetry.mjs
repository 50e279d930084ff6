// What the build adds to a plugin that has spans or metrics.
import { join, relative } from "node:path";
import { locate, ROOT } from "./modules.mjs";

const NAMESPACE = "parley-opentelemetry";

/** @param {string} bundle */
const usesOpenTelemetry = (bundle) => bundle.includes("parley/web/opentelemetry/connect.ts");

/**
 * A mere property named span does not count, because packages and node:http have those.
 * @param {string} bundle
 */
export const mayOpenSpans = (bundle) => usesOpenTelemetry(bundle) || /(?:\.span|\["span"\])(?:\?\.|\??\.(?:apply|bind|call))?\(/.test(bundle);

/** It exports these names itself, so that the bundler keeps it if code uses one of them. */
const CONNECTED_API = `import * as api from "api";
  import { connect } from "connect";
  connect(api);
  export * from "api";
  export const { context, metrics, propagation, trace } = api;
  export default { ...api };`;

/** @type {import("esbuild").Plugin} Puts each copy of the API that the plugin imports behind a module that connects it. */
export const openTelemetry = {
  name: "opentelemetry",
  setup(bundler) {
    /** @type {Map<string, string>} The main file of each copy, by a name that does not depend on the machine. */
    const copies = new Map();
    bundler.onResolve({ filter: /^@opentelemetry\/api$/, namespace: "file" }, async ({ path, kind, resolveDir, pluginData }) => {
      if (pluginData === NAMESPACE) return undefined;
      const found = await bundler.resolve(path, { kind, resolveDir, namespace: "file", pluginData: NAMESPACE });
      if (found.errors.length > 0 || found.namespace !== "file") return undefined; // it may be optional
      const name = relative(bundler.initialOptions.absWorkingDir ?? "", found.path).replaceAll("\\", "/");
      copies.set(name, found.path);
      return { namespace: NAMESPACE, path: name, sideEffects: false };
    });
    bundler.onLoad({ filter: /^/, namespace: NAMESPACE }, () => ({ contents: CONNECTED_API }));
    bundler.onResolve({ filter: /^/, namespace: NAMESPACE }, ({ path, importer }) => {
      const resolved = path === "api" ? { namespace: "file", path: copies.get(importer) } : locate(join(ROOT, "web", "opentelemetry", "connect.ts"));
      return { ...resolved, sideEffects: false };
    });
  },
};
