import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";

/** Adds the members that the bundle uses and the module lacks, so that using one names it. The engine would only say "not a function". */
export function withAbsent<Members extends object>(module: string, members: Members, alternative = "a web API"): Members {
  for (const name of bridge.usedMembers[module] ?? []) {
    if (name in members) continue;
    const reject = () => {
      throw unsupported(`${name} of the Node module "${module}"`, `use ${alternative}, or run that work in a Node worker`);
    };
    // Declaring a subclass or testing with instanceof is no use yet.
    const get = (target: object, key: string | symbol) => (key === "prototype" || typeof key === "symbol" ? Reflect.get(target, key) : reject());
    Object.defineProperty(members, name, { value: new Proxy(class {}, { apply: reject, construct: reject, get }), writable: true, configurable: true });
  }
  return members;
}
