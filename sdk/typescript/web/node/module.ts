// A bundle has no loader. build/requires.mjs bundles what a file names in a string literal.
import { withAbsent } from "./absent";

declare const require: unknown;

export const createRequire = () => require;

export default withAbsent("module", { createRequire });
