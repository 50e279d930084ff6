// Messages and their conversations. parley.d.ts documents the members.
import type * as api from "parley";
import { integer, milliseconds, optionalText, PROPERTY_BOOLEAN, PROPERTY_FLOAT, PROPERTY_INTEGER, PROPERTY_TIME } from "../../../clients/node/src/shared/arguments";
import { misencodedJson } from "../../../clients/node/src/shared/calls";
import { hostFor } from "./attempt";
import { withoutByteOrderMark } from "./bom";
import { decode, decodeStrictly, unpackPairs } from "./bytes";
import { checked, ERR_FORMAT, ERR_INDEX, ERR_NOT_AVAILABLE, HostError, optional, RetryAfter, required } from "./errors";
import { type Bytes, host } from "./host";
import { summaryOf } from "./outcome";
import { checkOptionNames, encodeBody, MESSAGE_OPTIONS, STANDARD_FIELDS, stageProperties } from "./outgoing";

const KINDS: Record<string, api.Message["kind"]> = { S: "application", D: "end", E: "error", T: "timer" };
const FIRST_PEEKED = 0x40000000;

/** Counts the calls that replace the host's list of peeked messages. */
let peeks = 0;

export function peekedMessages(attempt: number, count: number): api.Message[] {
  peeks++;
  return Array.from({ length: count }, (_, i) => new Message(attempt, FIRST_PEEKED + i));
}

function propertyValue(type: number, bytes: Bytes): api.PropertyValue {
  const text = decode(bytes);
  if (type === PROPERTY_INTEGER) return Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text);
  if (type === PROPERTY_FLOAT) return Number(text);
  if (type === PROPERTY_BOOLEAN) return text === "true";
  if (type === PROPERTY_TIME) return new Date(text);
  return decodeStrictly(bytes) ?? bytes;
}

export class Message implements api.Message {
  readonly #attempt: number;
  readonly #index: number;
  readonly #peek = peeks;

  constructor(attempt: number, index: number) {
    this.#attempt = attempt;
    this.#index = index;
  }

  get #host() {
    if (this.#index >= FIRST_PEEKED && this.#peek !== peeks) throw new HostError(ERR_INDEX, "read a message of an earlier peek");
    return hostFor(this.#attempt);
  }

  #field(field: number): string {
    return required(this.#host.message_field(this.#index, field), "read the message");
  }

  #number(which: number): number {
    const value = this.#host.message_number(this.#index, which);
    if (value === undefined) throw new HostError(ERR_INDEX, "read the message");
    return value;
  }

  get id() { return this.#field(1); }
  get sessionId() { return this.#field(2); }
  get type() { return this.#field(3); }
  get conversation() { return new Conversation(this.#attempt, this.#field(4)); }
  get group() { return this.#field(5); }
  get service() { return this.#field(6); }
  get farService() { return this.#field(7); }
  get contract() { return this.#field(8); }
  get kind() { return KINDS[this.#field(10)]; }
  get queue() { return this.#field(11); }
  get status() { return this.#field(12); }
  get uid() { return this.#field(13); }
  get contentType() { return this.#field(STANDARD_FIELDS.contentType); }
  get correlationId() { return this.#field(STANDARD_FIELDS.correlationId); }
  get partitionKey() { return this.#field(STANDARD_FIELDS.partitionKey); }
  get replyTo() { return this.#field(STANDARD_FIELDS.replyTo); }
  get replyToSessionId() { return this.#field(STANDARD_FIELDS.replyToSessionId); }
  get subject() { return this.#field(STANDARD_FIELDS.subject); }
  get to() { return this.#field(STANDARD_FIELDS.to); }
  get sequenceNumber() { return this.#number(1); }
  get conversationSequence() { return this.#number(2); }
  get priority() { return this.#number(3); }
  get enqueuedAt() { return new Date(this.#number(4)); }
  get deliveryCount() { return this.#number(6); }
  get attempt() { return this.#number(7); }

  get expiresAt() {
    const at = this.#number(5);
    return at === 0 ? undefined : new Date(at);
  }

  get retention() {
    const status = this.#number(9);
    if (status === 0) return "received";
    return status === 3 ? "sent" : "waiting";
  }

  get properties() {
    const host = this.#host;
    const pairs = unpackPairs(required(host.message_properties(this.#index, true), "read the properties"));
    return Object.fromEntries(pairs.map(([name, value]) => [name, propertyValue(host.message_property_type(this.#index, name), value)]));
  }

  property(name: string) {
    return optional(this.#host.message_property(this.#index, name), "read the property");
  }

  bytes() {
    return required(this.#host.message_body(this.#index, true), "read the body");
  }

  text() {
    return required(this.#host.message_body(this.#index), "read the body");
  }

  json<Result>(fields?: string): Result {
    if (fields === undefined) return this.#parse(this.text());
    const projected = this.#host.message_json(this.#index, fields);
    if (typeof projected === "string") return this.#parse(projected);
    if (projected === ERR_FORMAT && this.text().startsWith("\ufeff")) return this.json();
    if (projected === ERR_FORMAT) throw new SyntaxError(`the body is not valid JSON at byte ${this.#host.message_json_offset(this.#index)}`);
    throw new HostError(projected, `read the fields ${fields}`);
  }

  #parse<Result>(text: string): Result {
    const value = JSON.parse(withoutByteOrderMark(text));
    const mayBeMisencoded = host.contains(text, "\ufffd") || !text.isWellFormed();
    if (mayBeMisencoded && decodeStrictly(this.bytes()) === undefined) throw new SyntaxError(misencodedJson("the body").message);
    return value;
  }

  key(label: string) {
    return required(this.#host.message_key(this.#index, label), "make an idempotency key");
  }

  reply(body?: api.Body, options?: api.MessageOptions) {
    this.conversation.send(body, options);
  }

  deadLetter(reason: string, description?: string) {
    checked(this.#host.message_dead_letter(this.#index, reason, description), "dead-letter the message");
  }

  retry(error?: unknown, delay = error instanceof RetryAfter ? error.delay : undefined) {
    const text = error === undefined || typeof error === "string" ? error : summaryOf(error);
    const result = this.#host.message_retry(this.#index, text, delay === undefined ? -1 : milliseconds(delay));
    const needs = result === ERR_NOT_AVAILABLE ? "a call of message.retry() in the plugin's own files" : "a plain message without a session";
    checked(result, `retry the message alone, which needs ${needs}`);
  }

  defer() {
    checked(this.#host.message_defer(this.#index), "defer the message");
  }

  /** What console.log and JSON.stringify show, since the getters are not enumerable. */
  toJSON() {
    return { id: this.id, type: this.type, queue: this.queue, sequenceNumber: this.sequenceNumber };
  }
}

export class Conversation implements api.Conversation {
  readonly #attempt: number;

  constructor(
    attempt: number,
    readonly handle: string,
  ) {
    this.#attempt = attempt;
  }

  send(body?: api.Body, options?: api.MessageOptions) {
    const host = hostFor(this.#attempt);
    if (options !== undefined) checkOptionNames(options, "a send on a conversation", MESSAGE_OPTIONS);
    const encoded = encodeBody(body);
    const type = optionalText(options?.type, "type");
    checked(host.dialog_send(this.handle, type, options && stageProperties(options), encoded), "send on the conversation");
  }

  end(error?: { code: number; description: string }) {
    const host = hostFor(this.#attempt);
    checked(error ? host.dialog_end_error(this.handle, integer(error.code, "code"), error.description) : host.dialog_end(this.handle), "end the conversation");
  }

  setTimer(after: number) {
    // To the host, 0 means cancel.
    checked(hostFor(this.#attempt).timer_after(this.handle, Math.max(milliseconds(after), 1)), "set the timer");
  }

  setCronTimer(cron: string, zone?: string) {
    checked(hostFor(this.#attempt).timer_cron(this.handle, cron, zone), `set the timer ${cron}`);
  }

  cancelTimer() {
    checked(hostFor(this.#attempt).timer_cancel(this.handle), "cancel the timer");
  }

  moveTo(group: string) {
    checked(hostFor(this.#attempt).dialog_move(this.handle, group), "move the conversation");
  }

  retained() {
    return peekedMessages(this.#attempt, checked(hostFor(this.#attempt).dialog_retained(this.handle), "read the retained messages"));
  }
}
