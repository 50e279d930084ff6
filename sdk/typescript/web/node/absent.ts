import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";

/** Adds the members that the bundle uses and the module lacks, so that using one names it. The engine would only say "not a function". */
export function withAbsent<Members extends object>(module: string, members: Members, alternative = "a web API"): Members {
  for (const name of bridge.usedMembers[module] ?? []) {
    if (name in members) continue;
    const reject = () => {
      throw unsupported(`${name} of the Node module "${module}"`, `use ${alternative}, or run that work in a Node worker`);
    };
    Object.defineProperty(members, name, { value: new Proxy(class {}, { apply: reject, construct: reject, get: reject }), writable: true, configurable: true });
  }
  return members;
}
