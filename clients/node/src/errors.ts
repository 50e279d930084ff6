import { stringify } from "./json.js";
import type { Properties } from "./outgoing.js";
import { messageText } from "./shared/causes.js";
import { duration } from "./time.js";
import type * as wire from "./wire.js";

/** A reason from Parley's error reference, or one of the client's own. A newer host may send others. */
export type ErrorCode = wire.ErrorCode | (string & {});

/** An error of a Parley host, or of the way to it. Match on `code`, because the text may change. */
export class ParleyError extends Error {
  override readonly name = "ParleyError";
  /** Of a failed send. Pass it to a repeat within five minutes, and the message is stored only once. */
  idempotencyKey?: string;
  /** @internal In milliseconds. */
  declare retryAfter?: number;

  constructor(
    readonly code: ErrorCode,
    message: string,
    /** The HTTP status, or 0 without an answer. */
    readonly status = 0,
    options?: { cause?: unknown },
  ) {
    super(`${code}: ${message}`, options);
  }
}

export function problemError(problem: wire.Problem): ParleyError {
  return new ParleyError(problem.code, problem.hint ? `${problem.detail} (${problem.hint.trim()})` : problem.detail, problem.status);
}

export function isTransient(error: unknown): boolean {
  return error instanceof ParleyError && (error.code === "HostUnreachable" || [408, 429, 502, 503, 504].includes(error.status));
}

export function isDenied(error: ParleyError): boolean {
  return error.code === "Unauthenticated" || error.code === "Forbidden";
}

export type Settlement = Omit<wire.SettlementInput, "lock_token">;

// A registered symbol also works when a program has two copies of this package, where instanceof would not.
const settlementKey = Symbol.for("parley.settlement");
const failureKey = Symbol.for("parley.failure");
const longestErrorText = 2000;

function clip(text: string): string {
  return text.slice(0, longestErrorText).toWellFormed();
}

/** failure is the same request for a workflow. */
function settleAs(error: Error, settlement: Settlement, failure: wire.TaskFailure): void {
  const { reason, description: message } = settlement;
  Object.defineProperties(error, { [settlementKey]: { value: settlement }, [failureKey]: { value: { reason, message, ...failure } } });
}

/** Throw it from a handler to move the message to the dead-letter queue, without a retry. */
export class DeadLetter extends Error {
  override readonly name = "DeadLetter";

  /** `properties` are set on the dead letter. */
  constructor(reason: string, description = "", options: { properties?: Properties | undefined } = {}) {
    super(description ? `${reason}: ${description}` : reason);
    const settlement: Settlement = { action: "dead-letter", reason: clip(String(reason)), description: clip(String(description)) };
    const failure: wire.TaskFailure = { kind: "dead-letter" };
    if (options?.properties) {
      failure.properties = stringify(options.properties); // here a bad value fails the handler, and not its batch of settlements
      settlement.properties = { ...options.properties };
    }
    settleAs(this, settlement, failure);
  }
}

/** Throw it from a handler to get the message again later, without counting a failure. */
export class Postpone extends Error {
  override readonly name = "Postpone";

  /** `delay` is in milliseconds. The default is 1 s, doubling with each postponement to 5 min. */
  constructor(delay = 0, description = "") {
    super(description);
    settleAs(
      this,
      { action: "postpone", delay: duration("delay", delay), description: clip(String(description)) },
      { kind: "postpone", delay: Math.ceil(delay) },
    );
  }
}

/** Throw it from a handler or a step to count a failure, and retry after `delay` milliseconds in place of the usual backoff. */
export class RetryAfter extends Error {
  override readonly name = "RetryAfter";

  constructor(delay: number, message = "the handler asked for a retry", options?: { cause?: unknown }) {
    super(message, options);
    settleAs(
      this,
      { action: "abandon", delay: duration("delay", delay), description: errorText(this) },
      { kind: "error", delay: Math.ceil(delay) },
    );
  }
}

/** Throw it from a step to fail the step without a retry. From a handler, it makes a dead letter. */
export class Fatal extends Error {
  override name = "Fatal";

  constructor(message?: string, options?: { cause?: unknown }) {
    super(message, options);
    const settlement: Settlement = { action: "dead-letter", reason: "FatalError", description: errorText(this) };
    Object.defineProperties(this, { [settlementKey]: { value: settlement }, [failureKey]: { value: { kind: "fatal" } } });
  }
}

/** What one of these errors asks of a workflow, also as the cause of another. */
export function requestedFailure(thrown: unknown, depth = 10): wire.TaskFailure | undefined {
  if (!isError(thrown) || depth === 0) return undefined;
  return (thrown as { [failureKey]?: wire.TaskFailure })[failureKey] ?? requestedFailure(thrown.cause, depth - 1);
}

/** The settlement that one of these errors asks for. */
export function requestedSettlement(thrown: unknown): Settlement | undefined {
  return (thrown as { [settlementKey]?: Settlement } | null | undefined)?.[settlementKey];
}

/** The text of any thrown value, with those of its cause and an AggregateError's members: fetch, for one, says only "fetch failed". */
export function errorText(thrown: unknown): string {
  try {
    return clip(nestedText(thrown, 3));
  } catch {
    return "the handler threw a value that has no text";
  }
}

const maxStack = 7500;
const maxStackedErrors = 10;

/** The member of a cause in which the host looks for a stack trace. It includes those of an error's causes and an AggregateError's members. */
export function stackOf(thrown: unknown): { stack?: string } {
  const traces = new Map<Error, string>();
  const visit = (error: unknown, label: string) => {
    if (!isError(error) || traces.has(error) || traces.size === maxStackedErrors) return;
    traces.set(error, label + (typeof error.stack === "string" ? error.stack : errorText(error)));
    visit(error.cause, "Caused by: ");
    const { errors } = error as Partial<AggregateError>;
    const members: unknown[] = Array.isArray(errors) ? errors : [];
    for (const [i, member] of members.slice(0, maxStackedErrors).entries()) visit(member, `Error ${i + 1} of ${members.length}: `);
  };
  visit(thrown, "");
  const share = Math.floor(maxStack / traces.size);
  const stack = [...traces.values()].map((trace) => clipTrace(trace, share)).join("\n");
  return stack ? { stack: stack.toWellFormed() } : {};
}

/** A long message must not displace the frames. */
function clipTrace(trace: string, most: number): string {
  const framesAt = trace.indexOf("\n    at ");
  if (trace.length <= most || framesAt <= most / 2) return trace.slice(0, most);
  return `${trace.slice(0, most / 2)}…${trace.slice(framesAt)}`.slice(0, most);
}

/** Under Jest, Node's own errors are no instances of the test's Error. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

function isAggregate(value: unknown): value is AggregateError {
  return value instanceof AggregateError || (isError(value) && value.name === "AggregateError" && "errors" in value);
}

/** The limits of depth and width end a cycle. */
function nestedText(thrown: unknown, depth: number): string {
  const hasObjectAsMessage = isError(thrown) && typeof thrown.message === "object";
  const text = hasObjectAsMessage ? `${thrown.name}: ${messageText(thrown.message)}` : String(thrown);
  if (text === "[object Object]") return JSON.stringify(thrown);
  const inner: unknown[] = isAggregate(thrown) ? thrown.errors.slice(0, 20) : [];
  if (isError(thrown) && isError(thrown.cause)) inner.push(thrown.cause);
  return inner.length > 0 && depth > 0 ? `${text} (${inner.map((each) => nestedText(each, depth - 1)).join("; ")})` : text;
}
