import { bytesOf, latin1, toBase64, utf8 } from "./bytes.js";
import { stringify } from "./json.js";
import { duration } from "./time.js";
import type * as wire from "./wire.js";

export type Properties = Record<string, string | number | bigint | boolean>;

/** What a message has besides its body. Durations are in milliseconds. */
export interface MessageOptions {
  /** Generated if absent. */
  id?: string | undefined;
  /** Messages of one session are handled in order, one at a time. */
  sessionId?: string | undefined;
  type?: string | undefined;
  properties?: Properties | undefined;
  delay?: number | undefined;
  scheduledTime?: Date | undefined;
  timeToLive?: number | undefined;
  /** Of a job, from 1 (last) to 10 (first). The default is 5. */
  priority?: number | undefined;
  /** By default it follows from the body: bytes, a string, or JSON for anything else. */
  contentType?: string | undefined;
  correlationId?: string | undefined;
  subject?: string | undefined;
  replyTo?: string | undefined;
}

/** A message with the field names that the API and the outbox share. */
export interface Outgoing {
  body: string | Uint8Array;
  fields: Omit<wire.MessageInput, "body" | "body_base64">;
}

const textFields = {
  id: "message_id",
  sessionId: "session_id",
  type: "message_type",
  contentType: "content_type",
  correlationId: "correlation_id",
  subject: "subject",
  replyTo: "reply_to",
} as const;

/** Keeps a misspelled option of a JavaScript caller from being ignored. */
export function rejectUnknown(rest: object): void {
  const [name] = Object.keys(rest);
  if (name !== undefined) throw new TypeError(`there is no option ${name} here`);
}

export function outgoing(body: unknown, options: MessageOptions, encode: (body: unknown) => string = stringify): Outgoing {
  const { properties, delay, scheduledTime, timeToLive, priority, ...texts } = options;
  if (body instanceof Promise || body instanceof Blob)
    throw new TypeError("the body is a Promise or a Blob: await it, or its bytes, first");
  const bytes = bytesOf(body);
  const isText = typeof body === "string";
  const fields: Outgoing["fields"] = {
    content_type: bytes ? "application/octet-stream" : isText ? "text/plain; charset=utf-8" : "application/json",
  };
  for (const [option, value] of Object.entries(texts)) {
    if (!Object.hasOwn(textFields, option)) rejectUnknown({ [option]: value });
    if (value === undefined) continue;
    if (typeof value !== "string") throw new TypeError(`${option} must be a string, got ${typeof value}`);
    fields[textFields[option as keyof typeof textFields]] = value;
  }
  if (properties) fields.properties = properties;
  if (priority !== undefined) {
    if (!Number.isInteger(priority) || priority < 1 || priority > 10) throw new TypeError("priority must be a whole number from 1 to 10");
    fields.priority = priority;
  }
  if (delay !== undefined) fields.delay = duration("delay", delay);
  if (timeToLive !== undefined) fields.time_to_live = duration("timeToLive", timeToLive);
  if (scheduledTime !== undefined) fields.scheduled_time = scheduledTime.toISOString();
  return { body: bytes ?? (isText ? body : encode(body)), fields };
}

export function asBatchItem({ body, fields }: Outgoing): wire.MessageInput {
  return typeof body === "string" ? { ...fields, body } : { ...fields, body_base64: toBase64(body) };
}

/** fetch sends each character as one byte, so the text is encoded first. It would trim spaces, which changes an id. */
export function headerValue(name: string, text: string): string {
  if (/^ | $/.test(text) || /\p{Cc}/u.test(text) || !text.isWellFormed()) {
    throw new TypeError(`${name} travels in a header, so it cannot have control characters or surrounding spaces: ${JSON.stringify(text)}`);
  }
  return latin1(utf8(text));
}

export function asHeaders({ properties, content_type, time_to_live, ...fields }: Outgoing["fields"]): Record<string, string> {
  const headers: Record<string, string> = { "content-type": headerValue("contentType", content_type ?? "") };
  for (const [field, text] of Object.entries(fields)) headers[`parley-${field.replaceAll("_", "-")}`] = headerValue(field, `${text}`);
  if (time_to_live) headers["parley-ttl"] = time_to_live;
  if (properties) {
    const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
    headers["parley-properties"] = stringify(properties).replace(/[^ -~]/g, escaped);
  }
  return headers;
}
