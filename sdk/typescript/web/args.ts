// util.parseArgs. It is apart from node/util.ts so that only a module that names it has it.
import { parseArgs as parse } from "@pkgjs/parseargs";
import { unsupported } from "../runtime/unsupported";
import { bridge } from "./bridge";

export function parseArgs(config: { args?: string[]; allowNegative?: boolean } = {}): unknown {
  if (config.allowNegative) throw unsupported("The option allowNegative of parseArgs", 'declare an option such as "no-color"');
  return parse({ ...config, args: config.args ?? bridge.helper("environment").argv.slice(2) });
}
