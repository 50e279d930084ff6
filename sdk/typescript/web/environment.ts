// The arguments and variables of the plugin's config entry. An instance loads this file on first use, so the build's snapshot has no values.
import { bridge } from "./bridge";
import { wasi } from "./wasi";

function readList(kind: "args" | "environ"): string[] {
  const sizes = new Uint32Array(2);
  wasi(`${kind}_sizes_get`, sizes, sizes.subarray(1));
  const text = new Uint8Array(sizes[1]);
  wasi(`${kind}_get`, new Uint32Array(sizes[0]), text);
  return bridge.host.transcode(text).split("\0").slice(0, -1);
}

const variables = readList("environ");

/** On Node, the interpreter and the script precede the arguments. */
export const argv = ["parley", ...readList("args")];

export const env: Record<string, string | undefined> = { NODE_ENV: "production" };
for (const variable of variables) {
  const at = variable.indexOf("=");
  env[variable.slice(0, at)] = variable.slice(at + 1);
}

export function warnUnlessProduction(packages: string): void {
  if (env.NODE_ENV === "production") return;
  // The timer fires in the first attempt. There is no log before that.
  setTimeout(console.warn, 0, `NODE_ENV is "${env.NODE_ENV}" only in the plugin's own code: the build chose the production code of ${packages}`);
}
