// Gives NODE_ENV to packages when they are built, and to the plugin's own code when it runs.
import { readFileSync } from "node:fs";
import { transform } from "./bundler.mjs";
import { packageOf } from "./chunks.mjs";
import { withPlainRequire } from "./requires.mjs";

/** The plugin's own code reads NODE_ENV from this variable at run time. That spares it the rest of process. */
export const ENVIRONMENT = "__parleyEnvironment";

export const PRODUCTION = { "process.env.NODE_ENV": '"production"' };

/**
 * Packages such as React choose their files by NODE_ENV. Deciding that at run time would put both sets into the module.
 * @param {Set<string>} packages gets the names of those that read it
 * @returns {import("esbuild").Plugin}
 */
export const productionPackages = (packages) => ({
  name: "production",
  setup(bundler) {
    bundler.onLoad({ filter: /node_modules[\\/].*\.[cm]?js$/, namespace: "file" }, async ({ path }) => {
      const source = withPlainRequire(readFileSync(path, "utf8")); // only one plugin can load a file
      if (!source.includes("process.env.NODE_ENV")) return undefined;
      packages.add(packageOf(path));
      const options = { define: PRODUCTION, sourcefile: path.replace(/.*[\\/]/, ""), sourcesContent: false };
      // The bundler reports a syntax error with the file's whole name.
      return transform(source, { ...options, sourcemap: "inline" }).then(({ code }) => ({ contents: code }), () => undefined);
    });
  },
});

/**
 * Returns the code that sets up the environment when an instance starts, or "" if the plugin does not use it.
 * @param {{readsNodeEnv: boolean, inProduction: Set<string>}} uses
 * @param {string} bridge
 */
export function environmentPrelude({ readsNodeEnv, inProduction }, bridge) {
  const environment = `${bridge}.helper("environment")`;
  let prelude = "";
  if (readsNodeEnv) prelude += `const ${ENVIRONMENT} = ${environment};`;
  if (inProduction.size > 0) prelude += `${environment}.warnUnlessProduction(${JSON.stringify([...inProduction].sort().join(", "))});`;
  return prelude;
}
