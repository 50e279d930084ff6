import { existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";

// Node cuts an unquoted value at any #, and expands no variable. parley dev and most other tools do the opposite.
const ambiguous = /^\s*(?:export\s+)?(\w+)\s*=[ \t]*(?:[^'"\s#]+#|(?!['\s])[^#\n]*\$\{)/m;

/** Reads .env. The real environment wins. */
export function loadEnv() {
  if (!existsSync(".env")) return;
  const text = readFileSync(".env", "utf8").replace(/^\uFEFF/, "");
  const name = text.match(ambiguous)?.[1];
  if (name) throw new Error(`.env: Node would misread ${name}; write its whole value in single quotes`);
  for (const [name, value] of Object.entries(parseEnv(text))) process.env[name] ??= value;
}
