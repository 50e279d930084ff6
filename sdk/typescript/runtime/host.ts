// The functions of the ABI (docs/reference/abi.md) and of the adapter, as build/bindings.mjs and build/adapter.wat expose them.

export type Bytes = Uint8Array<ArrayBuffer>;

/** A string is passed as UTF-8, and undefined as no bytes. */
export type Input = string | Uint8Array | undefined;

/** A function that returns a value or a negative error code. */
interface Reader<Args extends unknown[]> {
  (...args: Args): string | number;
  (...args: [...Args, asBytes: true]): Bytes | number;
}

type Send = (to: Input, type: Input, id: Input, session: Input, properties: Input, body: Input, delay: number, ttl: number) => number;

interface Host {
  message_count(): number;
  message_field: Reader<[index: number, field: number]>;
  message_number(index: number, which: number): number | undefined;
  message_property: Reader<[index: number, name: Input]>;
  message_property_type(index: number, name: Input): number;
  message_properties: Reader<[index: number]>;
  message_body: Reader<[index: number]>;
  message_json: Reader<[index: number, spec: Input]>;
  message_json_offset(index: number): number;
  message_key: Reader<[index: number, label: Input]>;
  message_dead_letter(index: number, reason: Input, description: Input): number;
  message_defer(index: number): number;
  message_retry(index: number, text: Input, pause: number): number;
  dialog_begin: Reader<[from: Input, to: Input, contract: Input, group: Input, lifetime: number]>;
  dialog_send(conversation: Input, type: Input, properties: Input, body: Input): number;
  dialog_end(conversation: Input): number;
  dialog_end_error(conversation: Input, code: number, text: Input): number;
  dialog_move(conversation: Input, group: Input): number;
  dialog_retained(conversation: Input): number;
  timer_after(conversation: Input, after: number): number;
  timer_cron(conversation: Input, spec: Input, zone: Input): number;
  timer_cancel(conversation: Input): number;
  state_get: Reader<[key: Input]>;
  state_put(key: Input, value: Input): number;
  state_delete(key: Input): number;
  queue_send: Send;
  topic_publish: Send;
  send_property(name: Input, type: number, value: Input): number;
  send_field(field: number, text: Input): number;
  queue_peek(queue: Input, from: number, max: number): number;
  conversation_end(queue: Input, conversation: Input, code: number, text: Input): number;
  queue_enable(queue: Input, epoch: number): number;
  dead_letter(reason: Input, description: Input): number;
  retry_after(pause: number): number;
  postpone(pause: number): number;
  fail(text: Input): number;
  log(level: number, text: Input): number;
  config: Reader<[key: Input]>;
  secret: Reader<[name: Input]>;
  random(into: Uint8Array): number;
  traceparent: Reader<[]>;
  span_start(name: Input): number;
  span_end(span: number): number;
  span_attribute(span: number, key: Input, type: number, value: Input): number;
  span_set(span: number, field: number, text: Input): number;
  span_get: Reader<[span: number, field: number]>;
  span_event(span: number, name: Input, attributes: Input, nanoseconds: bigint): number;
  span_link(span: number, traceparent: Input, attributes: Input): number;
  metric_record(kind: number, name: Input, amount: Input, attributes: Input, details: Input): number;
  http_start(method: Input, url: Input, headers: Input, body: Input): number;
  http_wait(call: number, wait: number): number;
  http_read: Reader<[call: number, part: number]>;
  http_close(call: number): number;
  sql_run(text: Input, params: Input): number;
  sql_read: Reader<[]>;
  compute_run(operation: Input, params: Input, input: Input): number;
  compute_read: Reader<[]>;
  job_result(value: Input): number;
  job_progress(value: Input): number;
  job_output(chunk: Input): number;
  job_signal(queue: Input, id: Input, name: Input, value: Input): number;
  job_cancel(queue: Input, id: Input): number;
  workflow_next: Reader<[]>;
  workflow_do(kind: number, name: Input, queue: Input, data: Input, number: number): number;

  evaluatePart(part: number): unknown;
  readPart(part: number): Bytes;
  readRange(part: number, start: number, end: number): Bytes;
  transcode(text: string): Bytes;
  transcode(bytes: Uint8Array): string;
  contains(whole: string | Uint8Array, text: string): boolean;
  isPrintable(text: string): boolean;
  isProxy(value: unknown): boolean;
  /** Builds a property list or a value list. Each item gets its length in front, and a number stands for a length alone. Strings must be well-formed. */
  packList(items: readonly (string | Uint8Array | number)[]): Bytes;
  runJobs(): void;
  hasJobs(): boolean;
  sleep(ms: number): void;
  memoryPages(): number;
  collectAbove(heapBytes: number): number;
  addressOf(bytes: Uint8Array): number;
  /** See continuations.ts. */
  pointerOf(value: object): number;
  callWithObjectAt(callback: (object: object) => object, pointer: number): object;
  peek(address: number): number;
  /** See web/wasi.ts. */
  wasi(number: number, args: Uint8Array): number;
  trap(): never;
}

declare const NATIVE_NAMES: string[];
declare const NATIVES: unknown[];

export const host = {} as Host;
NATIVE_NAMES.forEach((name, i) => {
  Reflect.set(host, name, NATIVES[i]);
});

/** The parts of the payload, in the order of build/build.mjs. */
export const PART_PLUGIN = 0;
export const PART_LINES = 1;
export const PART_FILES = 2;
export const PART_FUNCTIONS = 3;
export const PART_FIRST_POLYFILL = 4; // the locale data, imported files and the pages of source follow the polyfills

export const LEVEL_DEBUG = -4;
export const LEVEL_INFO = 0;
export const LEVEL_WARN = 4;
export const LEVEL_ERROR = 8;
