// The errors that the SDK throws, and those that a handler throws to choose an outcome.
import { milliseconds } from "../../../clients/node/src/shared/arguments";

export const ERR_INDEX = -2;
export const ERR_NOT_FOUND = -4;
export const ERR_NOT_AVAILABLE = -6;
export const ERR_CONVERSATION_STATE = -9;
export const ERR_TOO_LARGE = -14;
export const ERR_NO_UNIT = -17;
export const ERR_FORMAT = -18;
export const ERR_NO_ANSWER = -21;
export const ERR_SQL = -22;

/** The name and meaning of each error code, from -1 down. */
const CODES = `ERR_FAULT: a pointer is outside the memory
ERR_INDEX: there is no such message, span or call
ERR_FIELD: there is no such field
ERR_NOT_FOUND: there is no value of that name
ERR_INVALID: a value is invalid
ERR_NOT_AVAILABLE: the function is not available
ERR_NO_STATE: a plain message without a session has no state
ERR_UNKNOWN_CONVERSATION: there is no such conversation
ERR_CONVERSATION_STATE: the state of the conversation does not allow it
ERR_UNKNOWN_QUEUE: there is no such queue or topic
ERR_UNKNOWN_SERVICE: there is no such service
ERR_UNKNOWN_CONTRACT: there is no such contract
ERR_TYPE: the contract does not allow the message type
ERR_TOO_LARGE: it exceeds a size limit
ERR_DENIED: the plugin lacks the capability
ERR_REFUSED: the broker rejected it
ERR_NO_UNIT: it belongs to no running attempt
ERR_FORMAT: the body has another format
ERR_TOO_DEEP: the body is nested too deeply
ERR_UNREACHABLE: the request was not sent
ERR_NO_ANSWER: the request got no complete response
ERR_SQL: the statement failed
ERR_NO_JOB: the message is not a job; its queue needs the setting jobs: {}`;

export class HostError extends Error {
  override name = "HostError";
  readonly code: string;

  constructor(
    readonly errno: number,
    action: string,
  ) {
    const text = CODES.split("\n")[-errno - 1] ?? `ERR_UNKNOWN: error ${errno}`;
    super(`cannot ${action}: ${text}`);
    this.code = text.slice(0, text.indexOf(":"));
  }
}

export class SqlError extends Error {
  override name = "SqlError";

  constructor(
    readonly code: string,
    message: string,
  ) {
    super(`${message} (SQLSTATE ${code})`);
  }
}

export class DeadLetter extends Error {
  override name = "DeadLetter";

  constructor(
    readonly reason: string,
    description = "",
  ) {
    super(description);
  }
}

export class Fatal extends Error {
  override name = "Fatal";
}

export class Postpone extends Error {
  override name = "Postpone";
  readonly delay: number;

  constructor(delay = 0) {
    super("the handler asked to be postponed");
    this.delay = milliseconds(delay);
  }
}

export class RetryAfter extends Error {
  override name = "RetryAfter";
  readonly delay: number;

  constructor(delay: number, message = "the handler asked for a retry", options?: ErrorOptions) {
    super(message, options);
    this.delay = milliseconds(delay);
  }
}

/** Throws if the result of a host function is an error code. */
export function checked(result: number, action: string): number {
  if (result < 0) throw new HostError(result, action);
  return result;
}

/** Like checked, for a function that returns a value. */
export function required<Value extends string | Uint8Array>(result: Value | number, action: string): Value {
  if (typeof result === "number") throw new HostError(result, action);
  return result;
}

export function optional<Value extends string | Uint8Array>(result: Value | number, action: string): Value | undefined {
  return result === ERR_NOT_FOUND ? undefined : required(result, action);
}
