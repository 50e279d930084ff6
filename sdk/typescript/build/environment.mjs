// Lets code read process.env without making packages believe that they run on Node.
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import { isOfPackage, packageOf } from "./chunks.mjs";

/** The plugin's own code reads NODE_ENV from this variable at run time. Using process for it would define process for all packages. */
export const ENVIRONMENT = "__parleyEnvironment";

export const PRODUCTION = { "process.env.NODE_ENV": '"production"' };

/** @param {string} code */
export const readsEnvironment = (code) => {
  const namesProcess = /typeof process\b|\.process\b|\["process"\]|\bprocess\?\.|= process;/.test(code);
  return namesProcess && /\.(?:env|argv)\b|\["env"\]|\b(?:env|argv)\b[^{}\n]*\} = /.test(code);
};

/**
 * Makes a package's file that does not read the environment go on finding no process.
 * @param {string} code
 * @param {string} file
 */
export function hideProcess(code, file) {
  const hasOwnProcess = /\b(?:var|let|const|function) process\b/.test(code);
  if (!isOfPackage(file) || readsEnvironment(code) || hasOwnProcess) return code;
  return code.replace(/\btypeof (?:globalThis\.)?process(?= [!=]==? "(?:undefined|object)"| [<>] "u")|(?<="(?:undefined|object)" [!=]==? )typeof (?:globalThis\.)?process(?![\w$.?[])/g, "typeof void 0");
}

/**
 * Packages such as React choose their files by NODE_ENV. Deciding that at run time would put both sets into the module.
 * @param {Set<string>} packages gets the names of those that read it
 * @returns {import("esbuild").Plugin}
 */
export const productionPackages = (packages) => ({
  name: "production",
  setup(bundler) {
    bundler.onLoad({ filter: /node_modules[\\/].*\.[cm]?js$/, namespace: "file" }, async ({ path }) => {
      const source = readFileSync(path, "utf8");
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
 * @param {{needsProcess: boolean, asksForEnvironment: boolean, readsNodeEnv: boolean, inProduction: Set<string>}} uses
 * @param {string} bridge
 */
export function environmentPrelude({ needsProcess, asksForEnvironment, readsNodeEnv, inProduction }, bridge) {
  const environment = `${bridge}.helper("environment")`;
  const defineProcess = `${bridge}.defineLazily(["process"], "process");`;
  let prelude = "";
  if (needsProcess) prelude += defineProcess;
  else if (asksForEnvironment) prelude += `if (${environment}.isConfigured) ${defineProcess}`;
  if (readsNodeEnv) prelude += `const ${ENVIRONMENT} = ${environment};`;
  if (inProduction.size > 0) prelude += `${environment}.warnUnlessProduction(${JSON.stringify([...inProduction].sort().join(", "))});`;
  return prelude;
}
