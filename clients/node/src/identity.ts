// How a worker introduces itself to the host, for `parley workers`.

/** As in package.json, which a bundle does not have. */
const version = "0.11.0";

function processName(): string {
  try {
    return `${process.getBuiltinModule("node:os").hostname()}:${process.pid}`;
  } catch {
    return ""; // the runtime may forbid it, and the host then uses the token's name
  }
}

let name: string | undefined;

export function workerHeaders(running: number): Record<string, string> {
  name ??= processName();
  return { "x-parley-worker": `${new URLSearchParams({ name, client: `node/${version}`, running: `${running}` })}` };
}
