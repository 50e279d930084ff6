import URLSearchParams from "core-js-pure/stable/url-search-params/index.js";

export { default as URL } from "core-js-pure/stable/url/index.js";
export { URLSearchParams };

// core-js keeps a lone surrogate in a name or value, where the standard replaces it.
for (const name of ["append", "delete", "get", "getAll", "has", "set"]) {
  const method = URLSearchParams.prototype[name];
  URLSearchParams.prototype[name] = function (this: unknown, ...args: unknown[]) {
    return method.apply(this, args.map((arg) => (typeof arg === "string" ? arg.toWellFormed() : arg)));
  };
}

URLSearchParams.prototype[Symbol.for("nodejs.util.inspect.custom")] = function (this: Iterable<string[]>, _: number, options: object, inspect: (value: string, options: object) => string) {
  const pairs = Array.from(this, (pair) => pair.map((text) => inspect(text, options)).join(" => "));
  return `URLSearchParams {${pairs.length > 0 ? ` ${pairs.join(", ")} ` : ""}}`;
};
