// Reads .env as parley dev does. Node's own reader differs on comments, #, $ and backslashes, which would change a password.
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

const ASSIGNMENT = /^\s*(?:export[ \t]+)?([\w.]+)[ \t]*(?:=|: )(\s*)/;
const QUOTED = /^(?:'([^']*)'|"((?:\\.|[^"\\])*)")[^\S\n]*(?:#[^\n]*)?(?=\n|$)/s;
const ESCAPES = { "\\$": "$", "\\n": "\n", "\\r": "\r", "\\t": "\t", '\\"': '"', "\\\\": "\\" };

/** Sets the variables that the real environment lacks. A line that cannot be read gets a warning. */
export function loadEnv(folder = import.meta.dirname) {
  for (const name of [".env.local", ".env.development", ".env.development.local"]) {
    if (existsSync(join(folder, name))) console.warn(`${name} is ignored: put its variables in .env`);
  }
  const file = join(folder, ".env");
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return;
  const bytes = readFileSync(file);
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[bytes.toString("hex", 0, 2)];
  let rest = new TextDecoder(encoding).decode(bytes).replace(/\r\n?/g, "\n");
  const values = new Map();
  for (let line = 1; rest; ) {
    const [statement, problem] = assign(rest, values);
    if (problem) console.warn(`.env:${line} is ignored: ${problem}`);
    if (statement.includes("\0")) break;
    line += statement.split("\n").length;
    rest = rest.slice(statement.length + 1);
  }
  for (const [name, value] of values) process.env[name] ||= value;
}

/**
 * Reads the comment or the assignment that text starts with. It returns that, and any problem with it.
 * @param {string} text
 * @param {Map<string, string>} values
 * @returns {[string, string?]}
 */
function assign(text, values) {
  const [line = ""] = text.split("\n", 1);
  if (line.includes("\0")) return [line, "from here on the file is not UTF-8; save it as UTF-8"];
  if (/^\s*(#|$)/.test(line)) return [line];
  const [start, name = "", space = ""] = line.match(ASSIGNMENT) ?? [];
  if (!start) return [line, "expected NAME=VALUE; put a value of several lines in quotes"];
  const bare = line.slice(start.length);
  const [quoted, literal, escaped] = text.slice(start.length).match(QUOTED) ?? [];
  const statement = start + (quoted ?? bare);
  const unquoted = (space + bare).replace(/\s#.*/s, "").trim();
  const value = literal ?? (quoted ? expand(escaped ?? "", ESCAPES, values) : expand(unquoted, { "\\$": "$" }, values));
  values.delete(name); // after a problem, an earlier line's value is not what was meant either
  if (statement.includes("\0") || statement.includes("\uFFFD")) return [statement, "the value is not UTF-8 text; save the file as UTF-8"];
  if (!quoted && /^['"]/.test(bare)) return [line, "a quote is not closed, or text follows it; put the value in the other kind of quotes"];
  if (/^[`“”„‘’]/.test(bare)) return [line, `the value starts with a backtick or a curly quote; put it in ' or " quotes`];
  if (value === undefined) return [statement, `a $ is ambiguous; write \${NAME} for a variable that is already set, or put the value in single quotes`];
  values.set(name, value);
  return [statement];
}

/**
 * Replaces escapes and references to variables. It returns undefined if a $ is ambiguous.
 * @param {string} value
 * @param {Record<string, string>} escapes
 * @param {Map<string, string>} values
 */
function expand(value, escapes, values) {
  let isAmbiguous = false;
  const expanded = value.replace(/\\.|\$\{\w*\}?|\$\w+/g, (use) => {
    if (use.startsWith("\\")) return escapes[use] ?? use;
    const name = use.replace(/[${}]/g, "");
    const known = process.env[name] || values.get(name);
    if (known !== undefined && use.endsWith("}")) return known;
    isAmbiguous ||= known !== undefined || use.includes("{");
    return use;
  });
  return isAmbiguous ? undefined : expanded;
}
