// Identifies the program's build. A class name that a minifier made up means something only within one build.

let callerFile: string | undefined;
let build: string | undefined;

/** Notes the file that has called `method`, unless a worker was started before. */
export function noteBuild(method: (...args: never[]) => unknown): void {
  if (callerFile !== undefined) return;
  const { prepareStackTrace } = Error;
  const trace: { stack?: string } = {};
  // The text of a stack may have gone through source maps, and then names files that two builds share.
  Reflect.set(Error, "prepareStackTrace", (_: Error, sites: NodeJS.CallSite[]) => sites[0]?.getFileName() ?? "");
  Error.captureStackTrace?.(trace, method);
  callerFile = trace.stack ?? "";
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace);
}

/** A bundler may have put the classes in any chunk beside that file. */
function hashScripts(file: string): string {
  const { readdirSync, readFileSync, statSync } = process.getBuiltinModule("node:fs");
  const { basename, dirname, join } = process.getBuiltinModule("node:path");
  const path = file.startsWith("file:") ? process.getBuiltinModule("node:url").fileURLToPath(file) : file;
  const hash = process.getBuiltinModule("node:crypto").createHash("sha256").update(basename(path));
  const siblings = readdirSync(dirname(path)).filter((name) => /\.[cm]?js$/.test(name));
  for (const script of new Set([path, ...siblings.sort().map((name) => join(dirname(path), name))])) {
    if (statSync(script).ctimeMs > performance.timeOrigin) throw new Error("a deploy has replaced the code that this process runs");
    hash.update(readFileSync(script));
  }
  return hash.digest("base64url").slice(0, 12);
}

/** If the build's files cannot be read, the process is a build of its own. */
export function currentBuild(): string {
  try {
    build ??= hashScripts(callerFile ?? "");
  } catch {
    build = crypto.getRandomValues(new BigUint64Array(1)).join();
  }
  return build;
}
