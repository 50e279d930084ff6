import { strict } from "./assert";

export { AssertionError, deepStrictEqual, doesNotMatch, fail, ifError, match, notDeepStrictEqual, notStrictEqual, ok, strictEqual } from "./assert";
export const { deepEqual, equal, notDeepEqual, notEqual } = strict;

export default strict;
