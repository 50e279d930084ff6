// The assertions that packages make at run time. The polyfills on npm are large, or drop the message.
import { withAbsent } from "./absent";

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

// biome-ignore lint/suspicious/noDoubleEquals: this is what assert.equal means
const isLooselyEqual = (a: unknown, b: unknown) => a == b || Object.is(a, b);

export const equal = assertion("==", isLooselyEqual);
export const notEqual = assertion("!=", (a, b) => !isLooselyEqual(a, b));
export const strictEqual = assertion("strictEqual", Object.is);
export const notStrictEqual = assertion("notStrictEqual", (a, b) => !Object.is(a, b));
export const ok = (value: unknown, message?: Message) => equal(Boolean(value), true, message);
export const fail = (message: Message = "Failed") => ok(false, message);

export default withAbsent("assert", Object.assign(ok, { AssertionError, equal, fail, notEqual, notStrictEqual, ok, strictEqual }), "assert.ok");
