// Prefers a package's code for Node to a minified copy for browsers. Such a copy has features cut out, and can give other results without
// an error: Joi's accepts any top-level domain.
import { existsSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

const MARK = "minified";
const FS = ["fs", "fs/promises", "node:fs", "node:fs/promises"];
const OWN_LOCATION = /\b__dirname\b|\(__filename\b|\bimport\.meta\b|require\.resolve\(/;

/**
 * @param {(file: string, external?: string[]) => Promise<{outputFiles: {text: string}[]}>} bundle rejects if the file needs more of Node than plugins have
 * @returns {import("esbuild").Plugin}
 */
export const preferSources = (bundle) => ({
  name: MARK,
  setup(bundler) {
    /** @type {Map<string, Promise<boolean>>} */
    const builds = new Map();
    // Code that asks for its own location reads files of its package, which are not packed. The minified copy has them built in.
    const worksWithFs = (/** @type {string} */ source) => bundle(source, FS).then(({ outputFiles }) => !OWN_LOCATION.test(outputFiles[0].text), () => false);
    bundler.onResolve({ filter: /^(?:@[^/]+\/)?[^./][^/:]*$/, namespace: "file" }, async ({ path: name, kind, resolveDir, pluginData }) => {
      if (pluginData) return undefined;
      const { path } = await bundler.resolve(name, { kind, resolveDir, namespace: "file", pluginData: MARK });
      const folder = join("node_modules", name) + sep;
      const root = path.slice(0, path.lastIndexOf(folder) + folder.length);
      if (!path.endsWith(".min.js") || !path.includes(folder) || !existsSync(join(root, "package.json"))) return undefined;
      const { browser, main = "index.js" } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
      if (typeof browser !== "string" || join(root, browser) !== path) return undefined;
      const source = (await bundler.resolve(`./${main}`, { kind, resolveDir: root })).path;
      if (!builds.has(source)) builds.set(source, bundle(source).then(Boolean, () => worksWithFs(source)));
      return (await builds.get(source)) ? { path: source } : undefined;
    });
  },
});
