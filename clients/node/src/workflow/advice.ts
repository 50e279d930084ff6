// Warns of code that does not do in a workflow what it seems to. What replaces globals or reads files is only for development.

export const isAdvising = () => process.env.PARLEY_DEV === "1";

interface Place {
  file: string;
  line: number;
  column: number;
}

const warned = new Set<string>();

function warnOnce(where: string, advice: string): void {
  const text = `parley: ${where}: ${advice}`;
  if (!warned.has(text)) console.warn("%s", text);
  warned.add(text);
}

/** The callers of a function, innermost first. Those in Node itself and in packages are undefined. */
function callersOf(called: (...args: never[]) => unknown): (Place | undefined)[] {
  const trace = { stack: "" };
  Error.captureStackTrace(trace, called);
  return Array.from(trace.stack.matchAll(/^\s+at (?:async )?(?:.*? \()?(.+):(\d+):(\d+)\)?$/gm), ([, file = "", line, column]) =>
    /^node:|[\\/]node_modules[\\/]/.test(file) ? undefined : { file, line: Number(line), column: Number(column) },
  );
}

/** Also in production, because the program has just got a wrong value. The first caller is this package. */
export function warnCaller(advice: string): void {
  const place = callersOf(warnCaller).slice(1).find(Boolean);
  warnOnce(place ? `${place.file}:${place.line}` : "a workflow", advice);
}

/** Until the returned function is called, warns of the randomUUID of node:crypto, which is too slow to replace in production. */
export function watchUnrepeatable(): () => void {
  const { syncBuiltinESMExports } = process.getBuiltinModule("node:module");
  const owner = process.getBuiltinModule("node:crypto");
  const original = owner.randomUUID;
  const watched: typeof original = (options) => {
    const place = callersOf(watched).find(Boolean);
    if (place)
      warnOnce(`${place.file}:${place.line}`, "randomUUID() outside a step differs in a replay; use w.uuid(), or move it into a step");
    return original(options);
  };
  const install = (randomUUID: typeof original) => {
    Reflect.set(owner, "randomUUID", randomUUID);
    syncBuiltinESMExports();
  };
  install(watched);
  return () => install(original);
}

function sourceBefore({ file, line, column }: Place): string {
  try {
    const lines = process
      .getBuiltinModule("node:fs")
      .readFileSync(file.startsWith("file:") ? new URL(file) : file, "utf8")
      .split("\n");
    return [...lines.slice(0, line - 1), lines[line - 1]?.slice(0, column - 1)].join("\n");
  } catch {
    return ""; // a bundler's stack may name no real file
  }
}

/** Whether a bracket that follows `finally` is still open. The first alternatives skip comments and strings. */
function isInFinally(place: Place): boolean {
  const tokens = /\/\/.*|\/\*[\s\S]*?\*\/|(["'])(?:\\.|(?!\1).)*\1|`(?:\\.|[^`\\])*`|(\bfinally\s*)?([{(])|([})])/g;
  const open: boolean[] = [];
  for (const [, , afterFinally, opener, closer] of sourceBefore(place).matchAll(tokens)) {
    if (opener) open.push(afterFinally !== undefined);
    else if (closer) open.pop();
  }
  return open.includes(true);
}

export function adviseOnStep(step: (...args: never[]) => unknown): void {
  const place = callersOf(step).find((caller) => caller && isInFinally(caller));
  if (place) warnOnce(`${place.file}:${place.line}`, "a cancel skips this step, because it is in finally; register it with w.undo too");
}

/** Names only the first small bigint, because a list may have thousands. */
export function adviseOnBigint(where: string, result: unknown): void {
  const paths = new Map<unknown, string>();
  let first: string | undefined;
  JSON.stringify(result, function (key, member) {
    const path = paths.has(this) ? paths.get(this) + (Array.isArray(this) ? `[${key}]` : `.${key}`) : "value";
    if (typeof member === "object") paths.set(member, path);
    if (typeof member !== "bigint") return member;
    if (Number.isSafeInteger(Number(member))) first ??= path;
    return null;
  });
  if (first)
    warnOnce(where, `the bigint at ${first} arrives as a number; return a string, or wrap the value in BigInt() where you read it`);
}

export function adviseOnResult(step: string, result: unknown): void {
  adviseOnBigint(`step "${step}"`, result);
  JSON.stringify(result, (_, member) => {
    const name = typeof member === "object" && !Array.isArray(member) ? Object.getPrototypeOf(member ?? {})?.constructor?.name : undefined;
    if (name && name !== "Object") {
      warnOnce(`step "${step}"`, `its ${name} arrives as a plain object, for which instanceof is false; tell results apart by a field`);
    }
    return typeof member === "bigint" ? null : member;
  });
}
