// A bundle has no loader. build/requires.mjs bundles what a file names in a string literal.
declare const require: unknown;

export const createRequire = () => require;

export default { createRequire };
