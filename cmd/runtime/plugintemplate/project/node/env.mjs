import { existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";

// Node reads these values differently from parley dev and most other tools.
const misread = [
  /[^'"\s#]+#/, // it cuts an unquoted value at any #
  /"(?:[^"\\]|\\n)*\\[^n]/, // it knows no escape but \n
  /(?:"[^"]*|[^'"\s#][^#\n]*)?\$\{/, // it expands no variable
];
const ambiguous = new RegExp(`^\\s*(?:export\\s+)?(\\w+)\\s*=[ \\t]*(?:${misread.map((value) => value.source).join("|")})`, "m");

/** Reads .env. The real environment wins. */
export function loadEnv() {
  if (!existsSync(".env")) return;
  const text = readFileSync(".env", "utf8").replace(/^\uFEFF/, "");
  const name = text.match(ambiguous)?.[1];
  if (name) throw new Error(`.env: Node would misread ${name}; write its whole value in single quotes`);
  for (const [name, value] of Object.entries(parseEnv(text))) process.env[name] ??= value;
}
