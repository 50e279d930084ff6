// Checks the arguments of a workflow's calls, and turns them into the parts of a command. An option has an effect or is rejected.

import { integer, milliseconds, optionalText, priorityOf, typedProperty } from "./arguments.js";
import { warnOfChange } from "./lossy.js";

export interface StepOptions {
  /** Without it, a step that keeps failing parks the job until an operator retries it. */
  attempts?: number;
  /** Of one attempt, in milliseconds. The attempt then fails and its abortSignal aborts. */
  timeout?: number;
  /** In place of the queue's. A number is a fixed delay. */
  backoff?: number | { initial: number; max?: number; multiplier?: number; jitter?: number };
}

export interface ChildOptions {
  type?: string;
  /** Added to its parent's. */
  properties?: Readonly<Record<string, string | number | bigint | boolean | Date | undefined>>;
  priority?: number;
  /** Its dead letter is not yet a failure. */
  awaitRetry?: boolean;
  /** In its parent's plugin, a child runs its parent's version unless this is "deployed". */
  version?: "parent" | "deployed";
}

export interface Command {
  queue?: string;
  data?: string | undefined;
  number?: number | undefined;
  options?: object;
}

export const NO_TIMEOUT = -1;

export function checkKeys(options: unknown, what: string, ...known: string[]): void {
  if (Object.prototype.toString.call(options) !== "[object Object]") {
    throw new TypeError(`the options of ${what} must be an object, such as { ${known[0]}: ... }, but are ${String(options)}`);
  }
  for (const [key, value] of Object.entries(options as object)) {
    if (value !== undefined && !known.includes(key)) throw new TypeError(`${what} has no option ${key}; it has ${known.join(", ")}`);
  }
}

export function checkNoOptions(extra: unknown, what: string): void {
  if (extra !== undefined) throw new TypeError(`${what} takes no options`);
}

/** The time until a date that has passed is no error. */
const waitOf = (duration: number) => milliseconds(typeof duration === "number" ? Math.max(duration, 0) : duration);

function backoffOf(backoff: NonNullable<StepOptions["backoff"]>): object {
  if (typeof backoff === "number") return backoff === 0 ? {} : { initial: milliseconds(backoff), multiplier: 1 };
  checkKeys(backoff, "a backoff", "initial", "max", "multiplier", "jitter");
  const { initial, max, multiplier, jitter } = backoff;
  if (initial === undefined) throw new TypeError("a backoff needs the option initial");
  for (const [key, value] of Object.entries({ max, multiplier })) {
    if (value !== undefined && !(Number.isFinite(value) && value > 0))
      throw new RangeError(`the ${key} of a backoff must be a number above 0`);
  }
  if (jitter !== undefined && !Number.isFinite(jitter)) throw new RangeError("the jitter of a backoff must be a number from 0 to 1");
  return { initial: milliseconds(initial), max: max && milliseconds(max), multiplier, jitter };
}

export function stepCommand(kind: "step" | "undo", name: string, body: unknown, options: StepOptions | undefined): Command {
  if (typeof body !== "function")
    throw new TypeError(`the body of "${name}" must be a function, such as (s) => work(s), and not its result; options come after it`);
  if (options === undefined) return {};
  checkKeys(options, `${kind} "${name}"`, ...(kind === "step" ? ["attempts"] : []), "timeout", "backoff");
  const { attempts, timeout, backoff } = options;
  if (attempts !== undefined && integer(attempts, "attempts") === 0)
    throw new RangeError("attempts must be at least 1; leave it out for the queue's limit");
  if (timeout === undefined && backoff === undefined) return { number: attempts };
  if (timeout === 0) throw new RangeError("the timeout of a step must be above 0; leave it out for none of its own");
  return {
    number: attempts,
    options: { timeout: timeout === undefined ? 0 : milliseconds(timeout), backoff: backoff === undefined ? null : backoffOf(backoff) },
  };
}

export function sleepCommand(name: string, duration: number | Date, extra: unknown): Command {
  checkNoOptions(extra, `sleep "${name}"`);
  if (duration instanceof Date) throw new TypeError(`sleep "${name}" takes milliseconds; for a date, use sleepUntil`);
  return { number: waitOf(duration) };
}

/** Date also reads "5" and "in 3 days 1", and takes February 30 for a day in March. */
function isIsoDate(text: string): boolean {
  const day = /^\d{4}-\d\d-\d\d/.exec(text)?.[0];
  return day !== undefined && new Date(day).toJSON()?.startsWith(day) === true;
}

export function sleepUntilCommand(name: string, date: unknown, extra: unknown): Command {
  checkNoOptions(extra, `sleep "${name}"`);
  const isDate = date instanceof Date || typeof date === "number" || (typeof date === "string" && isIsoDate(date));
  const until = isDate ? new Date(date).getTime() : Number.NaN;
  if (Number.isNaN(until))
    throw new RangeError(`sleep "${name}" needs a Date, Unix milliseconds or an ISO 8601 date, but has ${String(date)}`);
  return { options: { until } };
}

export function signalCommand(name: string, options: { timeout?: number } = {}): Command {
  checkKeys(options, `signal "${name}"`, "timeout");
  const { timeout = Infinity } = options;
  return { number: timeout === Infinity ? NO_TIMEOUT : waitOf(timeout) };
}

function propertiesOf(given: NonNullable<ChildOptions["properties"]>): object {
  if (Object.prototype.toString.call(given) !== "[object Object]") throw new TypeError("the properties of a child must be a plain object");
  const properties: Record<string, string> = Object.create(null);
  const types: Record<string, number> = Object.create(null);
  for (const [name, value] of Object.entries(given)) {
    if (ArrayBuffer.isView(value)) throw new TypeError(`the property ${name} of a child cannot be bytes; encode it as text`);
    if (typeof value === "string") properties[name] = value;
    else if (value !== undefined) [, types[name], properties[name]] = typedProperty(name, value);
  }
  return { properties, property_types: types };
}

export function childCommand(name: string, queue: string, data: string | undefined, options: ChildOptions | undefined): Command {
  if (typeof queue !== "string") throw new TypeError(`the second argument of child "${name}" must be the name of a queue`);
  const command: Command = { queue, data };
  if (options === undefined) return command;
  checkKeys(options, `child "${name}"`, "type", "properties", "priority", "awaitRetry", "version");
  const { type, properties, priority, awaitRetry, version } = options;
  command.number = awaitRetry ? 1 : 0;
  if (type !== undefined || properties !== undefined || priority !== undefined) {
    command.options = { type: optionalText(type, "type"), priority: priorityOf(priority), ...propertiesOf(properties ?? {}) };
  }
  if (version !== undefined) command.options = { ...command.options, version: optionalText(version, "version") };
  return command;
}

/** JSON in a wrapper. As a string, it would run the job with every field undefined. */
const WRAPPERS: [pattern: RegExp, name: string][] = [
  [/^\s*(?:`{3,}|~{3,})[ \t]*(?:json\w*|js|javascript)?\s*[[{]/i, "a Markdown code fence"],
  [/^\s*['`\u2018\u201c][[{].*[\]}]['`\u2019\u201d]\s*$/s, "quotes"],
  [/^(?:\ufffd\ufffd)?(?:[[{]\0|\0[[{])/, "UTF-16"],
];

/** Its strings would arrive with U+FFFD, and as bytes its fields would read as undefined. */
export const misencodedJson = (what: string) => new TypeError(`${what} is JSON, but not in UTF-8; have its sender encode it as UTF-8`);

/**
 * Other text is taken as a string, but text that only looks like an object or an array is a sender's mistake. `bytes` is the input if that is
 * not UTF-8, and `body` then has U+FFFD.
 */
export function decodeInput(body: string, bytes: Uint8Array | undefined, decodeValue: (data: string) => unknown): unknown {
  const remedy = "start the job again with a corrected body";
  const data = body.startsWith("\ufeff") ? body.slice(1) : body;
  const value = decodeValue(data);
  if (value !== data && bytes) throw misencodedJson("the job's input");
  if (value !== data) return value;
  const wrapper = WRAPPERS.find(([pattern]) => pattern.test(data));
  if (wrapper) throw new TypeError(`the job's input is in ${wrapper[1]}, and must be plain JSON; ${remedy}`);
  try {
    if (/^\s*"?[[{]/.test(data)) return JSON.parse(data);
  } catch (error) {
    throw new TypeError(`the job's input is malformed JSON (${(error as Error).message}); ${remedy}`);
  }
  if (bytes)
    warnOfChange("a workflow's input", "it is not UTF-8, so it arrives as a Uint8Array; send UTF-8, or decode it with a TextDecoder");
  return bytes ?? data;
}

export const unhandledAtEnd = (error: string): string =>
  `the workflow ended with an error that nothing has handled (${error}); await its promise, or catch it`;
