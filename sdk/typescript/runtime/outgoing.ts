// Prepares the body and the properties of a message for a send.
import type { Body, SendOptions } from "parley";
import { optionalText, priorityOf, typedProperty } from "../../../clients/node/src/shared/arguments";
import { viewOf } from "./bytes";
import { host, type Input } from "./host";
import { stringify } from "./json";

export const STANDARD_FIELDS = { contentType: 20, correlationId: 21, partitionKey: 22, replyTo: 23, replyToSessionId: 24, subject: 25, to: 26 } as const;

export function encodeBody(body: Body, toJson = stringify): Input {
  if (body === undefined) return undefined;
  return typeof body === "string" ? body.toWellFormed() : (viewOf(body) ?? toJson(body));
}

/**
 * Gives the host the typed and standard properties of the next send, and returns the list of the others. Nothing may throw between this
 * and the send, or a later message would get them.
 */
export function stageProperties(options: SendOptions): Input {
  const plain: (string | Uint8Array)[] = [];
  const typed: ReturnType<typeof typedProperty>[] = [];
  const fields: [field: number, text: string][] = [];
  if (options.properties) {
    for (const [name, value] of Object.entries(options.properties)) {
      if (typeof value === "string") plain.push(name.toWellFormed(), value.toWellFormed());
      else if (value instanceof Uint8Array) plain.push(name.toWellFormed(), value);
      else if (value !== undefined) typed.push(typedProperty(name, value));
    }
  }
  if (options.priority !== undefined) plain.push("parley.priority", `${priorityOf(options.priority)}`);
  for (const key in options) {
    if (!Object.hasOwn(STANDARD_FIELDS, key)) continue;
    const name = key as keyof typeof STANDARD_FIELDS;
    const text = optionalText(options[name], name);
    if (text) fields.push([STANDARD_FIELDS[name], text]);
  }
  const list = plain.length > 0 ? host.packList(plain) : undefined;
  for (const property of typed) host.send_property(...property);
  for (const field of fields) host.send_field(...field);
  return list;
}
