// The assertions that packages make at run time. The polyfills on npm are large, or drop the message.
import { withAbsent } from "./absent";
import { isDeepEqual, isLooselyEqual } from "./equality";

type Message = string | Error;

export class AssertionError extends Error {
  override name = "AssertionError";
  readonly code = "ERR_ASSERTION";

  constructor({ message, ...details }: { message?: string; actual?: unknown; expected?: unknown; operator?: string }) {
    super(message ?? `the assertion ${details.operator} failed`);
    Object.assign(this, details);
  }
}

const assertion = (operator: string, holds: (actual: unknown, expected: unknown) => boolean) => (actual: unknown, expected: unknown, message?: Message) => {
  if (!holds(actual, expected)) throw message instanceof Error ? message : new AssertionError({ message, actual, expected, operator });
};

export const equal = assertion("==", isLooselyEqual);
export const notEqual = assertion("!=", (a, b) => !isLooselyEqual(a, b));
export const strictEqual = assertion("strictEqual", Object.is);
export const notStrictEqual = assertion("notStrictEqual", (a, b) => !Object.is(a, b));
export const ok = (value: unknown, message?: Message) => equal(Boolean(value), true, message);
export const fail = (message: Message = "Failed") => ok(false, message);
export const deepEqual = assertion("deepEqual", (a, b) => isDeepEqual(a, b, false));
export const notDeepEqual = assertion("notDeepEqual", (a, b) => !isDeepEqual(a, b, false));
export const deepStrictEqual = assertion("deepStrictEqual", (a, b) => isDeepEqual(a, b, true));
export const notDeepStrictEqual = assertion("notDeepStrictEqual", (a, b) => !isDeepEqual(a, b, true));
export const match = assertion("match", (text, pattern) => typeof text === "string" && (pattern as RegExp).test(text));
export const doesNotMatch = assertion("doesNotMatch", (text, pattern) => typeof text === "string" && !(pattern as RegExp).test(text));
export const ifError = (value: unknown) => assertion("ifError", isLooselyEqual)(value, null, `ifError got unwanted exception: ${Object(value).message ?? value}`);

const common = { AssertionError, deepStrictEqual, doesNotMatch, fail, ifError, match, notDeepStrictEqual, notStrictEqual, ok, strictEqual };
const strictForms = { deepEqual: deepStrictEqual, equal: strictEqual, notDeepEqual: notDeepStrictEqual, notEqual: notStrictEqual };

export const strict = withAbsent("assert", Object.assign(ok.bind(undefined), common, strictForms), "assert.ok");

export default withAbsent("assert", Object.assign(ok, common, { deepEqual, equal, notDeepEqual, notEqual, strict }), "assert.ok");
