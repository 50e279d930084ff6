import { unsupported } from "../../runtime/unsupported";

/** The options of an HTTP agent that only tune its pool of connections. The host has its own. */
const POOL_OPTION = /^(?:keepAlive|keepAliveMsecs|max\w*Sockets|scheduling|timeout)$/;

/** What a package gets for a missing Node module: every member is a function or class that throws when it is called. */
export function stubOf(module: string, importer: string): object {
  const remedy = "avoid that feature, or run it in a Node worker";
  const reject = (path: string) => {
    throw unsupported(`${path}, which ${importer} calls,`, remedy);
  };

  function stub(path: string): object {
    const target = class {};
    const member = (_: object, name: string | symbol) => {
      if (name === "prototype") return target.prototype;
      if (name === "default") return self;
      if (name === "__esModule") return true; // or TypeScript's helper for `import *` would copy the members, and find none
      return typeof name === "symbol" || name === "then" ? undefined : stub(`${path}.${name}`);
    };
    const self: object = new Proxy(target, {
      get: member,
      getPrototypeOf: () => new Proxy({}, { get: member }), // esbuild's object for named imports inherits from this
      apply: () => reject(path),
      construct(_, [options], subclass) {
        // Clients make an agent even if they then call fetch. A subclass is a proxy or tunnel, which must not be bypassed silently.
        if (!/^https?\.Agent$/.test(path) || subclass !== self) return reject(path);
        for (const name in options) if (options[name] !== undefined && !POOL_OPTION.test(name)) reject(`${path} with the option ${name}`);
        return { options, destroy() {} };
      },
    });
    return self;
  }
  return stub(module);
}

/** What a package gets for a module of which plugins have a part. */
export const withFallback = (members: object, stub: object): object =>
  Object.setPrototypeOf(typeof members === "function" ? Object.assign(members.bind(undefined), members) : { ...members }, new Proxy({}, { get: (_, name) => (name === "__esModule" || name === "default" ? undefined : (Reflect.get({}, name) ?? Reflect.get(stub, name))) }));
