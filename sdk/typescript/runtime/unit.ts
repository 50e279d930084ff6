// The unit of work and its state. parley.d.ts documents the members.
import type * as api from "parley";
import { integer, milliseconds, optionalText } from "../../../clients/node/src/shared/arguments";
import { checkNoOptions } from "../../../clients/node/src/shared/calls";
import { currentAttempt, hostFor } from "./attempt";
import { toJson, viewOf } from "./bytes";
import { checked, DeadLetter, HostError, optional, required } from "./errors";
import { host } from "./host";
import { NotJson, parse, stringify } from "./json";
import { Conversation, Message, peekedMessages } from "./message";
import { checkOptionNames, DIALOG_OPTIONS, encodeBody, PEEK_OPTIONS, SEND_OPTIONS, STANDARD_FIELDS, stageProperties } from "./outgoing";
import { runInSpan } from "./spans";
import { runStatement, templateText } from "./sql";
import { asIO } from "./ticks";

const FOREVER = -1;

class State implements api.State {
  readonly #attempt: number;

  constructor(attempt: number) {
    this.#attempt = attempt;
  }

  get<Value>(key: string): Value | undefined {
    const json = optional(hostFor(this.#attempt).state_get(key), "read the state");
    return json === undefined ? undefined : (parse(json) as Value);
  }

  set(key: string, value: unknown, extra?: unknown) {
    checkNoOptions(extra, "state.set");
    this.setBytes(key, stringify(value));
  }

  getBytes(key: string) {
    return optional(hostFor(this.#attempt).state_get(key, true), "read the state");
  }

  setBytes(key: string, value: string | Uint8Array) {
    checked(hostFor(this.#attempt).state_put(key, encodeBody(value)), "write the state");
  }

  delete(key: string) {
    checked(hostFor(this.#attempt).state_delete(key), "write the state");
  }
}

/** Stores what a handler returned, if its message is a job. On other queues it may be anything, so it is not even encoded there. */
export function storeResult(value: unknown): void {
  if (value === undefined || host.job_result(undefined) < 0) return;
  if (typeof value === "string") host.send_field(STANDARD_FIELDS.contentType, "text/plain");
  try {
    checked(host.job_result(encodeBody(value as api.Body)), "store the job's result, which may be as large as the queue's max_message_size");
  } catch (error) {
    throw error instanceof NotJson ? new DeadLetter("InvalidResult", error.message) : error;
  }
}

export class Unit implements api.Unit {
  readonly #attempt = currentAttempt();
  readonly messages: Message[] = [];
  /** The first half of a surrogate pair that the last chunk of output ended in. */
  #halfCharacter = "";

  constructor() {
    for (let i = 0, count = host.message_count(); i < count; i++) this.messages.push(new Message(this.#attempt, i));
  }

  get state() {
    return new State(this.#attempt);
  }

  get traceparent() {
    return required(hostFor(this.#attempt).traceparent(), "read the trace context");
  }

  get sql(): api.Sql {
    return (text, ...values) => asIO(() => runStatement(this.#attempt, templateText(text), values));
  }

  query<Row>(text: string, values: readonly api.SqlValue[] = [], options: api.QueryOptions = {}) {
    return asIO(() => runStatement<Row>(this.#attempt, text, values, options));
  }

  send(queue: string, body?: api.Body, options?: api.SendOptions) {
    this.#send(hostFor(this.#attempt).queue_send, queue, body, options);
  }

  publish(topic: string, body?: api.Body, options?: api.SendOptions) {
    this.#send(hostFor(this.#attempt).topic_publish, topic, body, options);
  }

  #send(send: typeof host.queue_send, target: string, body: api.Body, options: api.SendOptions | undefined) {
    const to = optionalText(target, "the queue or topic");
    const encoded = encodeBody(body);
    let result: number;
    if (options) {
      checkOptionNames(options, "send", SEND_OPTIONS);
      const type = optionalText(options.type, "type");
      const id = optionalText(options.id, "id");
      const session = optionalText(options.sessionId, "sessionId");
      const delay = options.delay === undefined ? 0 : milliseconds(options.delay);
      const ttl = options.ttl === undefined ? 0 : milliseconds(options.ttl);
      result = send(to, type, id, session, stageProperties(options), encoded, delay, ttl);
    } else {
      result = send(to, undefined, undefined, undefined, undefined, encoded, 0, 0);
    }
    if (result < 0) throw new HostError(result, `send to ${to}`);
  }

  progress(value: api.Body) {
    checked(hostFor(this.#attempt).job_progress(encodeBody(value, toJson)), "report progress, which may have 1 KiB");
  }

  output(chunk: string | Uint8Array) {
    let data: string | Uint8Array | undefined = viewOf(chunk);
    if (typeof chunk === "string") {
      const text = this.#halfCharacter + chunk;
      const end = (text.charCodeAt(text.length - 1) & 0xfc00) === 0xd800 ? -1 : text.length;
      this.#halfCharacter = text.slice(end);
      data = text.slice(0, end).toWellFormed();
    }
    if (data === undefined) throw new TypeError(`output must be a string or a Uint8Array, but is ${chunk === null ? "null" : `of type ${typeof chunk}`}`);
    checked(hostFor(this.#attempt).job_output(data), "append to the job's output");
  }

  signal(queue: string, id: string, name: string, value?: unknown, extra?: unknown) {
    checkNoOptions(extra, "signal");
    const [to, job] = [optionalText(queue, "the queue"), optionalText(id, "the job id")];
    const json = value === undefined ? undefined : stringify(value, "a signal");
    checked(hostFor(this.#attempt).job_signal(to, job, optionalText(name, "the signal name"), json), `signal job ${job} of ${to}`);
  }

  cancel(queue: string, id: string, extra?: unknown) {
    checkNoOptions(extra, "cancel");
    const [to, job] = [optionalText(queue, "the queue"), optionalText(id, "the job id")];
    checked(hostFor(this.#attempt).job_cancel(to, job), `cancel job ${job} of ${to}`);
  }

  beginDialog(options: api.DialogOptions) {
    checkOptionNames(options, "beginDialog", DIALOG_OPTIONS);
    const { from, to, contract, group, lifetime = 0 } = options;
    const handle = hostFor(this.#attempt).dialog_begin(from, to, contract, group, lifetime === Infinity ? FOREVER : milliseconds(lifetime));
    return this.conversation(required(handle, `begin a dialog from ${from} to ${to}`));
  }

  conversation(handle: string) {
    // To the host, an empty handle means the conversation of the first message.
    if (!handle) throw new TypeError("the conversation handle is empty");
    return new Conversation(this.#attempt, handle);
  }

  span<Result>(name: string, work: () => Result): Result {
    hostFor(this.#attempt); // throws for a unit of an earlier attempt
    return runInSpan(name, work);
  }

  peekQueue(queue: string, options: { from?: number; max?: number } = {}) {
    checkOptionNames(options, "peekQueue", PEEK_OPTIONS);
    const { from = 0, max = 100 } = options;
    const count = hostFor(this.#attempt).queue_peek(queue, integer(from, "from", Number.MAX_SAFE_INTEGER), integer(max, "max"));
    return peekedMessages(this.#attempt, checked(count, `peek at ${queue}`));
  }

  endConversation(queue: string, handle: string, error: { code: number; description: string }) {
    checked(hostFor(this.#attempt).conversation_end(queue, handle, integer(error.code, "code"), error.description), `end a conversation of ${queue}`);
  }

  enableQueue(queue: string, epoch: number) {
    checked(hostFor(this.#attempt).queue_enable(queue, integer(epoch, "epoch", Number.MAX_SAFE_INTEGER)), `enable ${queue}`);
  }
}
