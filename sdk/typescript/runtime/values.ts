// How values and errors travel through a workflow's journal.
import { lineageIn, lineages, wasInstance } from "../../../clients/node/src/shared/classes";
import { markDates } from "../../../clients/node/src/shared/dates";
import { console } from "./console";
import { DeadLetter, HostError, Postpone, RetryAfter } from "./errors";
import { host } from "./host";
import { NotJson, parse, stringify } from "./json";
import { type Cause, causeOf, chainOf, messageOf, restoreDetails, restoreMembers } from "../../../clients/node/src/shared/causes";
import { warnOfChange } from "../../../clients/node/src/shared/lossy";

const DO_TYPED_OUTCOMES = 20;
const DO_CAUSE = 21;
const DO_INVALID_VALUE = 22;
const TEXT_INPUT = 1;

const tellHost = (kind: number, data?: string) => host.workflow_do(kind, undefined, undefined, data, 0);

/** Asks for typed outcomes for the function that starts, and returns its input in the same form. */
export function requestTypes(inputType: number, input: string): string {
  tellHost(DO_TYPED_OUTCOMES);
  return inputType === TEXT_INPUT ? JSON.stringify(input) : input;
}

/** Reports whether the host takes the error as the last failure of a step, which the function can catch. */
export const rejectInStep = (error: NotJson): boolean => tellHost(DO_INVALID_VALUE, error.message) === 0;

export function encodeValue(value: unknown, subject = "a workflow's value"): string | undefined {
  if (value === undefined) return undefined;
  const json = stringify(value, subject);
  if (host.contains(json, '{"type":"Buffer",')) JSON.stringify(value, rejectBuffer);
  return json;
}

const OF_ROWS = ["count", "columns"];

/** Most steps that return the rows of s.sql only run a statement. So the warning waits for a read of what the rows lose: see watchRows. */
export function encodeResult(result: unknown, step: string): string | undefined {
  const isRows = Array.isArray(result) && OF_ROWS.every((key) => Object.hasOwn(result, key));
  const json = encodeValue(isRows ? [...result] : result, `step "${step}"`);
  return json && host.contains(json, 'Z"') ? markDates(json, result) : json;
}

export function watchRows(result: unknown, step: string): unknown {
  for (const key of Array.isArray(result) ? OF_ROWS : []) {
    Object.defineProperty(result, key, {
      get: () => warnOfChange(`step "${step}"`, `an array arrives without its ${key}; return that in an object`, `.${key}`),
      set: (value) => Object.defineProperty(result, key, { value, writable: true, enumerable: true }),
      configurable: true,
    });
  }
  return result;
}

/** A Buffer has a JSON form, but the function would get that form in its place. */
function rejectBuffer(this: Record<string, unknown>, key: string, member: unknown): unknown {
  if (ArrayBuffer.isView(this[key])) throw new NotJson("a Buffer cannot be written as JSON; encode bytes as base64");
  return typeof member === "bigint" ? null : member;
}

/** Only the timeline shows what an undo step returns, so a value that is no JSON is dropped. */
export function withOptionalResult<Step>(body: (step: Step) => unknown): (step: Step) => unknown {
  if (typeof body !== "function") return body;
  return async (step) => {
    const result = await body(step);
    try {
      return parse(stringify(result));
    } catch {
      return undefined;
    }
  };
}

/** Other handlers and senders need not write JSON, so other text is taken as a string. */
export function decodeValue(data: string): unknown {
  try {
    return data === "" ? undefined : parse(data);
  } catch (error) {
    if (error instanceof SyntaxError) return data;
    throw error;
  }
}

/** The failure of a step or a child. It is no TypeError even if its cause was, so it is not taken for a bug of the function. */
class Failure extends Error {}

/** A job is pinned to its module, and the bundler keeps the names of classes. */
const build = () => "plugin";

/** Makes instanceof answer for the originals of a failure and its causes. Classes that decide how an attempt ends keep the usual rule. */
function matchFailures(): void {
  if (Object.hasOwn(Error, Symbol.hasInstance)) return;
  const isInstance = Function.prototype[Symbol.hasInstance];
  const decisive: unknown[] = [TypeError, ReferenceError, RangeError, HostError, DeadLetter, Postpone, RetryAfter, NotJson];
  function hasInstance(this: ErrorConstructor, value: Error): boolean {
    if (isInstance.call(this, value)) return true;
    const original = (isInstance.call(Failure, value) ? value.cause : value) as Error;
    const matches = lineages.has(original) && !decisive.includes(this) && wasInstance(original, this, build);
    if (matches) restoreMembers(value, this.prototype);
    return matches;
  }
  Object.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, writable: true, configurable: true });
}

/** Returns "" for a value that cannot be read. A failure that is passed on stands for its original. */
export function encodeCause(thrown: unknown): string {
  try {
    return stringify(causeOf((thrown instanceof Failure && thrown.cause) || thrown, stringify, build));
  } catch {
    return "";
  }
}

/** Gives the host the cause of the error that ends a function, and returns its message. */
export function encodeFailure(thrown: unknown): string {
  tellHost(DO_CAUSE, encodeCause(thrown));
  return thrown instanceof Error ? messageOf(thrown) : String(thrown);
}

const warned = new Set<string>();

/** The console prints an error with its lines. */
function warnCaller(text: string): void {
  if (!warned.has(text)) console.warn(Object.assign(new Error(text), { name: "Warning" }));
  warned.add(text);
}

function rebuild(cause: Cause): Error {
  const error = new Error(cause.message, cause.cause && { cause: rebuild(cause.cause) });
  error.name = cause.name || "Error";
  restoreDetails(error, [cause], rebuild, warnCaller);
  lineages.set(error, lineageIn(cause.details));
  return error;
}

/** The error that a failed step or child throws into the function. text is the reason, and perhaps a line with the cause. */
export function decodeFailure(description: string, text: string, message: string): Error {
  matchFailures();
  const [reason, json] = text.split("\n");
  const cause = json ? (parse(json) as Cause) : undefined;
  const error = new Failure(`${description} failed: ${message}`, cause && { cause: rebuild(cause) });
  error.name = reason;
  restoreDetails(error, chainOf(cause), rebuild, warnCaller);
  return error;
}
