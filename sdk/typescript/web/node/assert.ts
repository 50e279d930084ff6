// The package's deep comparisons are left out, because their results are not Node's.
import { AssertionError, doesNotMatch, equal, fail, ifError, match, notEqual, notStrictEqual, ok, strictEqual } from "unenv/node/assert";
import { withAbsent } from "./absent";

export { AssertionError, doesNotMatch, equal, fail, ifError, match, notEqual, notStrictEqual, ok, strictEqual };

export default withAbsent("assert", Object.assign(ok, { AssertionError, doesNotMatch, equal, fail, ifError, match, notEqual, notStrictEqual, ok, strictEqual }), "assert.ok");
