// Makes require behave as on Node, where a bundler's does not.
import { readFileSync } from "node:fs";

const CREATED = /\b(?:const|let|var) ([\w$]+) = (?:\/\*.*?\*\/ ?)?(?:[\w$]+\.)?createRequire\([^;\n]*(?:import\.meta\.url|__filename)[^;\n]*\);?$/m;

/**
 * Turns the calls of a file's own createRequire(import.meta.url) into calls of require, which the bundler follows.
 * @param {string} source
 */
export function withPlainRequire(source) {
  const [declaration, name] = (source.includes("createRequire(") && CREATED.exec(source)) || [];
  if (!declaration) return source;
  if (name === "require") return source.replace(declaration, "");
  const calls = new RegExp(`(?<![\\w$.])${name.replaceAll("$", "\\$")}\\((?=["'])`, "g");
  return source.replace(declaration, () => `const ${name} = require;`).replace(calls, "require(");
}

/** @type {import("esbuild").Plugin} */
export const createdRequires = {
  name: "requires",
  setup(bundler) {
    bundler.onLoad({ filter: /\.[cm]?[jt]s$/, namespace: "file" }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      const contents = withPlainRequire(source);
      return contents === source ? undefined : { contents, loader: "default" };
    });
  },
};

/**
 * Returns a statement that throws Node's error, by whose code packages recognize that an optional dependency is absent.
 * @param {string} name an expression
 * @param {string} code
 */
export const throwNotFound = (name, code = "MODULE_NOT_FOUND") =>
  `throw Object.assign(new Error("Cannot find module '" + ${name} + "': a plugin has only the installed modules that its code names in a string literal"), { code: "${code}" });`;

/** @param {string} bundle */
export const withNodeErrors = (bundle) => bundle.replace(/throw Error\('Dynamic require of "' \+ (\w+) \+ '" is not supported'\);/, (_, name) => throwNotFound(name));
