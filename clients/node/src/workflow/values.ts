// How values and errors travel through a workflow's journal.
import { currentBuild } from "../build.js";
import { fromBase64 } from "../bytes.js";
import { errorText, isError, ParleyError, requestedFailure, stackOf } from "../errors.js";
import { jsonOnly, parse, stringify } from "../json.js";
import { type Cause, causeOf, chainOf, messageOf, restoreDetails, restoreMembers } from "../shared/causes.js";
import { lineageIn, lineages, wasInstance } from "../shared/classes.js";
import type * as wire from "../wire.js";
import { warnCaller } from "./advice.js";

/** No retry can help a value that JSON cannot hold. */
export class NotJson extends TypeError {}

export function encodeValue(value: unknown, subject?: string): string | undefined {
  if (value === undefined) return undefined;
  try {
    const json = jsonOnly("a workflow's value", value, subject);
    if (json.includes('{"type":"Buffer",')) JSON.stringify(value, rejectBuffer);
    return json;
  } catch (error) {
    throw new NotJson((error as Error).message);
  }
}

/** A Buffer has a JSON form, but the function would get that form in its place. */
function rejectBuffer(this: Record<string, unknown>, key: string, member: unknown): unknown {
  if (ArrayBuffer.isView(this[key])) throw new TypeError("a Buffer cannot be written as JSON; encode bytes as base64");
  return typeof member === "bigint" ? null : member;
}

/** Other handlers and senders need not write JSON, so other text is taken as a string. */
export function decodeValue(data: string): unknown {
  try {
    return data === "" ? undefined : parse(data);
  } catch {
    return data;
  }
}

/** The data of an event, if it is not UTF-8. It is no Buffer, which would turn into text with U+FFFD. */
export function bytesIn({ data_base64 }: wire.TaskEvent): Uint8Array | undefined {
  return data_base64 ? new Uint8Array(fromBase64(data_base64)) : undefined;
}

/** For each error that comes from a journal, the copy of the original error that it stands for. */
const originals = new WeakMap<object, Error>();

/** Returns "" for a value that cannot be read. */
function encodeCause(thrown: unknown, withStack = false): string {
  try {
    const cause = causeOf(originals.get(thrown as object) ?? thrown, stringify, currentBuild);
    return stringify({ ...cause, ...(withStack && stackOf(thrown)) });
  } catch {
    return "";
  }
}

/** An error from the journal has no stack trace of its own, and must not hide that of its step. */
export function encodeThrown(thrown: unknown): string {
  return encodeCause(thrown, !originals.has(thrown as object));
}

export function messageOfThrown(thrown: unknown): string {
  return isError(thrown) ? messageOf(thrown).slice(0, 4000).toWellFormed() : errorText(thrown);
}

export function failureOf(thrown: unknown): wire.TaskFailure {
  if (thrown instanceof NotJson) return { kind: "invalid", reason: "InvalidResult", message: thrown.message.toWellFormed() };
  return { kind: "error", message: errorText(thrown), cause: encodeCause(thrown, true), ...requestedFailure(thrown) };
}

const bugs: (new (...args: never[]) => Error)[] = [TypeError, ReferenceError, RangeError, ParleyError, NotJson];

/** A bug must wait for its fix. Any other error is the workflow's decision to fail, and starts the undo steps. */
export function isBug(thrown: unknown): boolean {
  const requested = requestedFailure(thrown)?.kind;
  return requested === "dead-letter" || requested === "postpone" || bugs.some((kind) => thrown instanceof kind);
}

/** instanceof for a workflow's own code, where a recorded error stands for the original. It throws if the journal cannot tell. */
export function isInstance(value: object, of: ErrorConstructor): boolean {
  if (Function.prototype[Symbol.hasInstance].call(of, value)) return true;
  const original = originals.get(value);
  const matches = original !== undefined && !bugs.includes(of) && wasInstance(original, of, currentBuild);
  if (matches) restoreMembers(value, of.prototype);
  return matches;
}

function rebuild(cause: Cause): Error {
  const error = new Error(cause.message, cause.cause && { cause: rebuild(cause.cause) });
  error.name = cause.name || "Error";
  restoreDetails(error, [cause], rebuild, warnCaller);
  originals.set(error, error);
  lineages.set(error, lineageIn(cause.details));
  return error;
}

/** The error that a failed step or child throws into the function. */
export function decodeFailure(description: string, event: wire.TaskEvent): Error {
  const cause = event.cause ? (parse(event.cause) as Cause) : undefined;
  const original = cause && rebuild(cause);
  const error = new Error(`${description} failed: ${event.data ?? ""}`, original && { cause: original });
  error.name = event.reason ?? "";
  if (original) originals.set(error, original);
  restoreDetails(error, chainOf(cause), rebuild, warnCaller);
  return error;
}
