// Prepares the body and the properties of a message for a send.
import type { Body, SendOptions } from "parley";
import { optionalText, priorityOf, typedProperty } from "../../../clients/node/src/shared/arguments";
import { viewOf } from "./bytes";
import { host, type Input } from "./host";
import { stringify } from "./json";

export const STANDARD_FIELDS = { contentType: 20, correlationId: 21, partitionKey: 22, replyTo: 23, replyToSessionId: 24, subject: 25, to: 26 } as const;

const known = (...names: string[]): Record<string, true | undefined> => Object.assign(Object.create(null), ...names.map((name) => ({ [name]: true })));

export const MESSAGE_OPTIONS = known("type", "properties", ...Object.keys(STANDARD_FIELDS));
export const SEND_OPTIONS = known("id", "sessionId", "delay", "ttl", "priority", ...Object.keys(MESSAGE_OPTIONS));
export const DIALOG_OPTIONS = known("from", "to", "contract", "group", "lifetime");
export const PEEK_OPTIONS = known("from", "max");

/** The names that the clients and other queues have for an option, in lower case and without underscores. */
const OTHER_NAMES: Record<string, string | undefined> = {
  scheduledtime: "delay", at: "delay", runat: "delay", delayms: "delay", timetolive: "ttl", messageid: "id", jobid: "id", idempotencykey: "id",
  session: "sessionId", messagetype: "type", headers: "properties", limit: "max",
};

function rejectOption(name: string, call: string, names: string[]): never {
  const plain = name.toLowerCase().replaceAll("_", "");
  const meant = names.find((known) => known.toLowerCase() === plain || known === OTHER_NAMES[plain]);
  throw new TypeError(`${call} has no option ${name}; ${meant ? `use ${meant}${meant === "delay" ? ", in milliseconds" : ""}` : `it has ${names.join(", ")}`}`);
}

/** An option has an effect or is rejected. It runs for each send, so it allocates nothing. */
export function checkOptionNames(options: unknown, call: string, names: Record<string, true | undefined>): void {
  if (typeof options !== "object") throw new TypeError(`the options of ${call} must be an object, but are of type ${typeof options}`);
  for (const name in options) {
    if (names[name] === undefined && Reflect.get(options, name) !== undefined) rejectOption(name, call, Object.keys(names));
  }
}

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
