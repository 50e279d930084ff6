// The SDK for Parley plugins in AssemblyScript: this file is all of it. It is tried with AssemblyScript 0.28.
//
//   import * as parley from "./parley";
//
//   export function parley_handle(): i32 {
//     return parley.run(handle);
//   }
//
//   function handle(): i32 {
//     for (let i = 0; i < parley.messageCount(); i++) {
//       const body = parley.messageBody(i);
//       parley.queueSend("copies", "", "", "", parley.NONE, body, 0, 0);
//     }
//     return parley.COMMIT;
//   }
//
// `parley plugin build DIR --out FILE.wasm` compiles the folder with asc.
//
// The handler gets one unit of work: the messages of one conversation group, or one plain message. What it asks for happens when it returns
// COMMIT, in one step with the consumption of the messages, or never.
//
// AssemblyScript cannot catch errors. So a call that the host refuses ends the attempt at once: nothing has happened, the messages come again,
// and the message's last error names the call and why. If a single message's dialog has ended, it becomes a dead letter instead. A handler that
// wants to go on calls `attempt` first.

/**
 * Makes one attempt with the handler. What the attempts before it left behind is collected first, so that the runtime can be "minimal"
 * (asconfig.json): code runs several times faster with it. A handler that makes more garbage in one attempt than its memory holds needs
 * "incremental".
 */
export function run(handler: () => i32): i32 {
  __collect();
  tolerant = false; // whatever the unit before has left
  return handler();
}

/** No bytes: an empty body, or no properties. */
export const NONE = new ArrayBuffer(0);

/** The bytes of a text. */
export function bytes(text: string): ArrayBuffer {
  return String.UTF8.encode(text);
}

/** The text that bytes are. */
export function text(bytes: ArrayBuffer): string {
  return String.UTF8.decode(bytes);
}

/** Ends the attempt: nothing has happened, the messages come again, and the text is their last error. */
export function failed(text: string): void {
  fail(text);
  exit(1);
}

/** Ends the attempt without counting a failure. A pause of 0 is the default backoff. */
export function postponed(pause_ms: i64): void {
  postpone(pause_ms);
  exit(1);
}

/** A complete HTTP response. `headers` is a property list. */
export class Response {
  status: i32 = 0;
  headers: ArrayBuffer = NONE;
  body: ArrayBuffer = NONE;
}

/**
 * Makes one HTTP call and waits for the response, whatever its status. `headers` is a property list. The call is at-least-once and is not
 * rolled back, so send `messageKey` as an idempotency key. After `attempt`, a call without a response returns the status 0.
 */
export function http(method: string, url: string, headers: ArrayBuffer, body: ArrayBuffer): Response {
  const tolerate = tolerant;
  const response = new Response();
  const call = httpStart(method, url, headers, body);
  if (call == 0) return response;
  tolerant = tolerate;
  response.status = httpWait(call, -1);
  if (response.status > 0) {
    response.headers = httpRead(call, PART_HEADERS)!;
    response.body = httpRead(call, PART_BODY)!;
  }
  httpClose(call);
  return response;
}

/** The result of an SQL statement. `values` has them row by row, in PostgreSQL's text form. */
export class Rows {
  count: i32 = 0;
  columns: string[] = [];
  values: (string | null)[] = [];
}

/** Runs one SQL statement in the attempt's transaction, with `params` as $1, $2 and so on. After `attempt`, a failed one returns no rows. */
export function query(statement: string, params: (string | null)[] = []): Rows {
  let size = 0;
  for (let i = 0; i < params.length; i++) size += 4 + (params[i] === null ? 0 : String.UTF8.byteLength(params[i]!));
  const list = new ArrayBuffer(size);
  for (let i = 0, to = at(list); i < params.length; i++) {
    const value = params[i] === null ? NONE : bytes(params[i]!);
    store<i32>(to, params[i] === null ? -1 : value.byteLength);
    memory.copy(to + 4, at(value), value.byteLength);
    to += 4 + value.byteLength;
  }
  const rows = new Rows();
  const tolerate = tolerant;
  rows.count = sqlRun(statement, list);
  if (tolerate && refused != 0) return rows;
  const outcome = sqlRead();
  const values: (string | null)[] = [];
  for (let from = 0; from < outcome.byteLength; ) {
    const length = load<i32>(at(outcome) + from);
    values.push(length < 0 ? null : text(outcome.slice(from + 4, from + 4 + length)));
    from += 4 + max(length, 0);
  }
  while (values[rows.columns.length * 2] !== null) rows.columns.push(values[rows.columns.length * 2]!);
  rows.values = values.slice(rows.columns.length * 2 + 1);
  return rows;
}

/** Has the next call that may be refused go on instead of ending the attempt. What came of it says `refusal`. */
export function attempt(): void {
  tolerant = true;
  refused = 0;
}

/** Why the call after `attempt` was refused, such as ERR_UNKNOWN_QUEUE; 0 when it was not. */
export function refusal(): i32 {
  return refused;
}

let tolerant = false;
let refused: i32 = 0;

// @ts-ignore: decorator
@external("wasi_snapshot_preview1", "proc_exit")
declare function exit(code: i32): void;

function check(answer: i32): i32 {
  if (answer == ERR_CONVERSATION_STATE && !tolerant && messageCount() == 1) {
    deadLetter("ConversationEnded", "the dialog has ended"); // no retry can fix it, and rollbacks would turn the queue off
    exit(DEAD_LETTER);
  }
  if (answer < 0 && !tolerant) exit(1); // the host knows which call it was
  if (tolerant) refused = min(answer, 0);
  tolerant = false;
  return max(answer, 0);
}

/** Whether there is no such value, which is no refusal. */
function absent(answer: i32): bool {
  if (answer != ERR_NOT_FOUND) return false;
  tolerant = false;
  return true;
}

/** A property list with one property more; NONE is the list without any. */
export function addProperty(list: ArrayBuffer, name: string, value: ArrayBuffer): ArrayBuffer {
  const key = bytes(name);
  const longer = new ArrayBuffer(list.byteLength + 8 + key.byteLength + value.byteLength);
  let to = at(longer);
  memory.copy(to, at(list), list.byteLength);
  to += list.byteLength;
  store<i32>(to, key.byteLength);
  memory.copy(to + 4, at(key), key.byteLength);
  to += 4 + key.byteLength;
  store<i32>(to, value.byteLength);
  memory.copy(to + 4, at(value), value.byteLength);
  return longer;
}

/** The names and values of a property list, one after the other. */
export function items(list: ArrayBuffer): ArrayBuffer[] {
  const all: ArrayBuffer[] = [];
  for (let i = 0; i + 4 <= list.byteLength; ) {
    const len = load<i32>(at(list) + i);
    if (len < 0 || len > list.byteLength - i - 4) break; // this is no property list
    all.push(list.slice(i + 4, i + 4 + len));
    i += 4 + len;
  }
  return all;
}

/** Where the host writes values that fit; longer ones get a buffer of their own. */
const scratch = new ArrayBuffer(1024);

function taken(buf: ArrayBuffer, len: i32): ArrayBuffer {
  return buf === scratch ? buf.slice(0, len) : buf;
}

function at(buf: ArrayBuffer): usize {
  return changetype<usize>(buf);
}

// What follows is made from docs/reference/abi.md, which says more: `go test ./internal/testkit/sdks -update` writes it again.

export const COMMIT: i32 = 0; // do everything that was staged and consume the messages
export const ROLLBACK: i32 = 1; // undo everything and count a failure; fail gives the text, retry_after the pause
export const DEAD_LETTER: i32 = 2; // move the messages to the dead-letter queue; dead_letter gives reason and description
export const FIELD_MESSAGE_ID: u32 = 1; // message id
export const FIELD_SESSION_ID: u32 = 2; // session id; empty without a session
export const FIELD_TYPE: u32 = 3; // message type name
export const FIELD_CONVERSATION: u32 = 4; // conversation handle; empty for a plain message
export const FIELD_GROUP: u32 = 5; // conversation group id; empty for a plain message
export const FIELD_SERVICE: u32 = 6; // service the message is to; empty for a plain message
export const FIELD_FAR_SERVICE: u32 = 7; // service at the other end; empty for a plain message
export const FIELD_CONTRACT: u32 = 8; // contract of the conversation; empty for a plain message
export const FIELD_VALIDATION: u32 = 9; // "N", "E" or "X"
export const FIELD_KIND: u32 = 10; // "S" application, "D" EndDialog, "E" Error, "T" DialogTimer
export const FIELD_QUEUE: u32 = 11; // queue the message was received from, or is on
export const FIELD_STATUS: u32 = 12; // where it is: locked for the messages of the unit; see docs/reference/abi.md
export const FIELD_UID: u32 = 13; // identifies the message across retries, forwarding and resubmits
export const PART_HEADERS: u32 = 0; // the response headers, as a property list whose names may repeat
export const PART_BODY: u32 = 1; // the response body
export const PART_ERROR: u32 = 2; // why the call failed
export const PART_CHUNK: u32 = 3; // the next bytes of the response body; reading it makes the call stream
export const PART_LIMIT: u32 = 4; // the key of the limit that made the call fail, such as LimitOpen
export const PART_TRAILERS: u32 = 5; // the response trailers, like PartHeaders
export const PART_ENCODED: u32 = 6; // the headers that decompression removed, like PartHeaders
export const FIELD_CONTENT_TYPE: u32 = 20; // what the body is, such as application/json
export const FIELD_CORRELATION_ID: u32 = 21; // what the message belongs to: of an answer, the id of the question
export const FIELD_PARTITION_KEY: u32 = 22; // for other systems
export const FIELD_REPLY_TO: u32 = 23; // where answers are wanted, such as the name of a queue
export const FIELD_REPLY_TO_SESSION_ID: u32 = 24; // session of the answers
export const FIELD_SUBJECT: u32 = 25; // what the message is about
export const FIELD_TO: u32 = 26; // whom it is for
export const NUMBER_SEQUENCE: u32 = 1; // sequence number of the queue
export const NUMBER_MESSAGE_SEQUENCE: u32 = 2; // place in the conversation from 0; -1 for a plain message
export const NUMBER_PRIORITY: u32 = 3; // 1 (low) to 10 (high)
export const NUMBER_ENQUEUED: u32 = 4; // when it was accepted, Unix milliseconds
export const NUMBER_EXPIRES: u32 = 5; // when it expires, Unix milliseconds; 0: never
export const NUMBER_DELIVERY_COUNT: u32 = 6; // failed deliveries so far
export const NUMBER_ATTEMPT: u32 = 7; // number of this attempt at the unit of work, from 1
export const NUMBER_ROLLBACKS: u32 = 8; // consecutive rollbacks, which poison handling counts
export const NUMBER_RETAINED: u32 = 9; // of a row of dialog_retained: 0 received, 1 not consumed yet, 3 sent; 1 for any other message
export const NUMBER_DELIVERY: u32 = 10; // number of this delivery, from 1, as receivers see it; of a message that was looked at its failed deliveries
export const PROPERTY_TEXT: u32 = 0; // a text, or bytes
export const PROPERTY_INTEGER: u32 = 1; // an integer of 64 bits
export const PROPERTY_FLOAT: u32 = 2; // a float of 64 bits, neither infinite nor NaN
export const PROPERTY_BOOLEAN: u32 = 3; // true or false
export const PROPERTY_TIME: u32 = 4; // an instant by RFC 3339
export const FIRST_SEEN: u32 = 1073741824; // the number of the first message that queue_peek or dialog_retained found
export const LEVEL_DEBUG: i32 = -4;
export const LEVEL_INFO: i32 = 0;
export const LEVEL_WARN: i32 = 4;
export const LEVEL_ERROR: i32 = 8;
export const SPAN_NAME: u32 = 1; // renames it
export const SPAN_KIND: u32 = 2; // internal, server, client, producer or consumer
export const SPAN_ERROR: u32 = 3; // makes its status Error, with the text as the description
export const SPAN_OK: u32 = 4; // makes its status Ok, which is final
export const SPAN_ACTIVE: u32 = 5; // makes it the active span
export const SPAN_PARENT: u32 = 6; // the traceparent of its parent
export const SPAN_SCOPE: u32 = 7; // the name of the library that made it
export const SPAN_SCOPE_VERSION: u32 = 8; // the version of that library
export const SPAN_START_TIME: u32 = 9; // in Unix nanoseconds
export const SPAN_END_TIME: u32 = 10; // ends it at that time, in Unix nanoseconds
export const SPAN_TRACEPARENT: u32 = 20; // its W3C context
export const SPAN_TRACESTATE: u32 = 21; // that of the messages
export const SPAN_BAGGAGE: u32 = 22; // that of the messages
export const ATTRIBUTE_ARRAY: u32 = 16; // added to the type of an array's items
export const METRIC_COUNTER: u32 = 1; // adds a value of 0 or more
export const METRIC_UP_DOWN_COUNTER: u32 = 2; // adds any value
export const METRIC_HISTOGRAM: u32 = 3; // counts the value in a bucket
export const METRIC_GAUGE: u32 = 4; // keeps the last value
export const METRIC_OBSERVABLE: u32 = 5; // is not supported: the host logs its name
export const ERR_FAULT: i32 = -1; // a pointer with its length lies outside the memory of the guest
export const ERR_INDEX: i32 = -2; // there is no message or span of that number
export const ERR_FIELD: i32 = -3; // there is no field of that number
export const ERR_NOT_FOUND: i32 = -4; // there is no property, state or config value of that name
export const ERR_INVALID: i32 = -5; // a value is refused: no UTF-8, out of range, not in the form asked for
export const ERR_NOT_AVAILABLE: i32 = -6; // this version of Parley reserves the function but does not have it yet
export const ERR_NO_STATE: i32 = -7; // the message is plain: without a conversation group there is no state
export const ERR_UNKNOWN_CONVERSATION: i32 = -8; // the conversation handle names no endpoint of this queue (8426)
export const ERR_CONVERSATION_STATE: i32 = -9; // the conversation is not in a state that allows it (8427, 8429, 8458)
export const ERR_UNKNOWN_QUEUE: i32 = -10; // there is no such queue or topic
export const ERR_UNKNOWN_SERVICE: i32 = -11; // there is no such service (8423)
export const ERR_UNKNOWN_CONTRACT: i32 = -12; // there is no such contract (8425)
export const ERR_TYPE: i32 = -13; // the contract does not let this side send that type (8431, 8432, 8434)
export const ERR_TOO_LARGE: i32 = -14; // body and properties, or the properties alone, are larger than allowed
export const ERR_DENIED: i32 = -15; // the plugin has no capability for it
export const ERR_REFUSED: i32 = -16; // the broker refuses it for another reason; roll back
export const ERR_NO_UNIT: i32 = -17; // there is no unit of work: parley_handle was not called yet, or has returned
export const ERR_FORMAT: i32 = -18; // the body is not of the format that it was to be read as
export const ERR_TOO_DEEP: i32 = -19; // the body is nested deeper than the host reads
export const ERR_UNREACHABLE: i32 = -20; // the HTTP request was not sent
export const ERR_NO_ANSWER: i32 = -21; // the HTTP request got no complete response, and may have taken effect
export const ERR_SQL: i32 = -22; // the SQL statement failed
export const ERR_NO_JOB: i32 = -23; // the message is not a job; its queue needs the setting jobs: {}

// @ts-ignore: decorator
@external("parley_v1", "message_count")
declare function host_message_count(): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_field")
declare function host_message_field(index: u32, field: u32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_number")
declare function host_message_number(index: u32, number: u32, out: usize): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_property")
declare function host_message_property(index: u32, name: usize, name_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_property_type")
declare function host_message_property_type(index: u32, name: usize, name_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_properties")
declare function host_message_properties(index: u32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_body")
declare function host_message_body(index: u32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_json")
declare function host_message_json(index: u32, spec: usize, spec_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_json_offset")
declare function host_message_json_offset(index: u32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_begin")
declare function host_dialog_begin(from: usize, from_len: i32, to: usize, to_len: i32, contract: usize, contract_len: i32, group: usize, group_len: i32, lifetime_ms: i64, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_send")
declare function host_dialog_send(conversation: usize, conversation_len: i32, type: usize, type_len: i32, props: usize, props_len: i32, body: usize, body_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_end")
declare function host_dialog_end(conversation: usize, conversation_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_end_error")
declare function host_dialog_end_error(conversation: usize, conversation_len: i32, code: i32, text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_move")
declare function host_dialog_move(conversation: usize, conversation_len: i32, group: usize, group_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "dialog_retained")
declare function host_dialog_retained(conversation: usize, conversation_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "timer_after")
declare function host_timer_after(conversation: usize, conversation_len: i32, after_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "timer_cron")
declare function host_timer_cron(conversation: usize, conversation_len: i32, spec: usize, spec_len: i32, zone: usize, zone_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "timer_cancel")
declare function host_timer_cancel(conversation: usize, conversation_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "state_get")
declare function host_state_get(key: usize, key_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "state_put")
declare function host_state_put(key: usize, key_len: i32, value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "state_delete")
declare function host_state_delete(key: usize, key_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "queue_send")
declare function host_queue_send(queue: usize, queue_len: i32, type: usize, type_len: i32, id: usize, id_len: i32, session: usize, session_len: i32, props: usize, props_len: i32, body: usize, body_len: i32, delay_ms: i64, ttl_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "topic_publish")
declare function host_topic_publish(topic: usize, topic_len: i32, type: usize, type_len: i32, id: usize, id_len: i32, session: usize, session_len: i32, props: usize, props_len: i32, body: usize, body_len: i32, delay_ms: i64, ttl_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "send_property")
declare function host_send_property(name: usize, name_len: i32, type: u32, value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "send_field")
declare function host_send_field(field: u32, text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "queue_peek")
declare function host_queue_peek(queue: usize, queue_len: i32, from: i64, max: u32): i32;
// @ts-ignore: decorator
@external("parley_v1", "conversation_end")
declare function host_conversation_end(queue: usize, queue_len: i32, conversation: usize, conversation_len: i32, code: i32, text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "queue_enable")
declare function host_queue_enable(queue: usize, queue_len: i32, epoch: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "dead_letter")
declare function host_dead_letter(reason: usize, reason_len: i32, description: usize, description_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_dead_letter")
declare function host_message_dead_letter(index: u32, reason: usize, reason_len: i32, description: usize, description_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_defer")
declare function host_message_defer(index: u32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_retry")
declare function host_message_retry(index: u32, text: usize, text_len: i32, pause_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "retry_after")
declare function host_retry_after(pause_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "fail")
declare function host_fail(text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "log")
declare function host_log(level: i32, text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "config")
declare function host_config(key: usize, key_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "secret")
declare function host_secret(name: usize, name_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "now")
declare function host_now(): i64;
// @ts-ignore: decorator
@external("parley_v1", "random")
declare function host_random(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "traceparent")
declare function host_traceparent(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_start")
declare function host_span_start(name: usize, name_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_end")
declare function host_span_end(span: u32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_attribute")
declare function host_span_attribute(span: u32, key: usize, key_len: i32, type: u32, value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_set")
declare function host_span_set(span: u32, field: u32, text: usize, text_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_get")
declare function host_span_get(span: u32, field: u32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_event")
declare function host_span_event(span: u32, name: usize, name_len: i32, attributes: usize, attributes_len: i32, time_ns: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "span_link")
declare function host_span_link(span: u32, context: usize, context_len: i32, attributes: usize, attributes_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "metric_record")
declare function host_metric_record(kind: u32, name: usize, name_len: i32, amount: usize, amount_len: i32, attributes: usize, attributes_len: i32, details: usize, details_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "http_start")
declare function host_http_start(method: usize, method_len: i32, url: usize, url_len: i32, headers: usize, headers_len: i32, body: usize, body_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "http_wait")
declare function host_http_wait(call: u32, wait_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "http_read")
declare function host_http_read(call: u32, part: u32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "http_close")
declare function host_http_close(call: u32): i32;
// @ts-ignore: decorator
@external("parley_v1", "message_key")
declare function host_message_key(index: u32, label: usize, label_len: i32, buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "postpone")
declare function host_postpone(pause_ms: i64): i32;
// @ts-ignore: decorator
@external("parley_v1", "sql_database")
declare function host_sql_database(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "sql_run")
declare function host_sql_run(text: usize, text_len: i32, params: usize, params_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "sql_read")
declare function host_sql_read(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "compute_run")
declare function host_compute_run(operation: usize, operation_len: i32, params: usize, params_len: i32, input: usize, input_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "compute_read")
declare function host_compute_read(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "job_result")
declare function host_job_result(value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "job_progress")
declare function host_job_progress(value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "job_output")
declare function host_job_output(chunk: usize, chunk_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "job_signal")
declare function host_job_signal(queue: usize, queue_len: i32, id: usize, id_len: i32, name: usize, name_len: i32, value: usize, value_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "job_cancel")
declare function host_job_cancel(queue: usize, queue_len: i32, id: usize, id_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "workflow_next")
declare function host_workflow_next(buf: usize, buf_len: i32): i32;
// @ts-ignore: decorator
@external("parley_v1", "workflow_do")
declare function host_workflow_do(kind: u32, name: usize, name_len: i32, queue: usize, queue_len: i32, data: usize, data_len: i32, number: i64): i32;

/**
 * The number of messages in this unit of work, 1 or more. It is 0 inside `_initialize`, where there is no unit yet.
 */
export function messageCount(): i32 {
  return host_message_count();
}

/**
 * A text of a message.
 * field: which text, from the table
 */
export function messageField(index: u32, field: u32): string {
  let buf = scratch;
  let len = host_message_field(index, field, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_field(index, field, at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * A number of a message.
 * number: which number, from the table
 */
export function messageNumber(index: u32, number: u32): i64 {
  check(host_message_number(index, number, at(scratch)));
  return load<i64>(at(scratch));
}

/**
 * One property: the sender's, or one that the system added (its name begins with `parley.`).
 * name: the property's name; it must match byte for byte
 */
export function messageProperty(index: u32, name: string): ArrayBuffer | null {
  const name_ = bytes(name);
  let buf = scratch;
  let len = host_message_property(index, at(name_), name_.byteLength, at(buf), buf.byteLength);
  if (absent(len)) return null;
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_property(index, at(name_), name_.byteLength, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * The type of one property. `message_property` gives its value as text, whatever the type.
 * name: the property's name; it must match byte for byte
 */
export function messagePropertyType(index: u32, name: string): i32 {
  const name_ = bytes(name);
  return check(host_message_property_type(index, at(name_), name_.byteLength));
}

/**
 * All of the sender's own properties, as a property list, which can be sent on as it is. What the system added is not in it. The
 * list has no types: in a copy every value is a text, unless `send_property` gives it its type again.
 */
export function messageProperties(index: u32): ArrayBuffer {
  let buf = scratch;
  let len = host_message_properties(index, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_properties(index, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * The body, byte for byte.
 */
export function messageBody(index: u32): ArrayBuffer {
  let buf = scratch;
  let len = host_message_body(index, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_body(index, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * The members of a JSON body that the guest names, as a smaller JSON document. The host checks the whole body and reads it many
 * times faster than a guest does; the guest decodes what is left.
 * spec: which members, UTF-8 of at most 64 KiB and 100 levels; empty is the whole document
 */
export function messageJson(index: u32, spec: string): ArrayBuffer {
  const spec_ = bytes(spec);
  let buf = scratch;
  let len = host_message_json(index, at(spec_), spec_.byteLength, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_json(index, at(spec_), spec_.byteLength, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Where a body stops being JSON, after ERR_FORMAT or ERR_TOO_DEEP.
 */
export function messageJsonOffset(index: u32): i32 {
  return check(host_message_json_offset(index));
}

/**
 * Begins a dialog. It exists once the unit commits; until then its handle can be sent on and ended.
 * from: the service it is from; the plugin's own queue must serve it
 * to: the service it is to; it need not exist yet
 * contract: the contract; empty is DEFAULT
 * group: the name of the conversation group to join or create; empty is a new one
 * lifetime_ms: how long it lives; 0 or -1 is until it is ended
 */
export function dialogBegin(from: string, to: string, contract: string, group: string, lifetime_ms: i64): string {
  const from_ = bytes(from);
  const to_ = bytes(to);
  const contract_ = bytes(contract);
  const group_ = bytes(group);
  let buf = scratch;
  let len = host_dialog_begin(at(from_), from_.byteLength, at(to_), to_.byteLength, at(contract_), contract_.byteLength, at(group_), group_.byteLength, lifetime_ms, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_dialog_begin(at(from_), from_.byteLength, at(to_), to_.byteLength, at(contract_), contract_.byteLength, at(group_), group_.byteLength, lifetime_ms, at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * Sends a message on a conversation. Messages of one conversation arrive once and in the order they were sent.
 * conversation: the handle; empty is that of the first message
 * type: the message type; empty is DEFAULT
 * props: properties, as a property list
 */
export function dialogSend(conversation: string, type: string, props: ArrayBuffer, body: ArrayBuffer): void {
  const conversation_ = bytes(conversation);
  const type_ = bytes(type);
  check(host_dialog_send(at(conversation_), conversation_.byteLength, at(type_), type_.byteLength, at(props), props.byteLength, at(body), body.byteLength));
}

/**
 * Ends this side of a conversation. The far side receives an EndDialog message.
 * conversation: the handle; empty is that of the first message
 */
export function dialogEnd(conversation: string): void {
  const conversation_ = bytes(conversation);
  check(host_dialog_end(at(conversation_), conversation_.byteLength));
}

/**
 * Ends a conversation with an error. The far side receives an Error message with code and text.
 * conversation: the handle; empty is that of the first message
 * code: above 0
 * text: the description, UTF-8, not empty, at most 3,000 characters
 */
export function dialogEndError(conversation: string, code: i32, text: string): void {
  const conversation_ = bytes(conversation);
  const text_ = bytes(text);
  check(host_dialog_end_error(at(conversation_), conversation_.byteLength, code, at(text_), text_.byteLength));
}

/**
 * Moves a conversation to another conversation group of the same service. A group that does not exist is made.
 * conversation: the handle; empty is that of the first message
 * group: the name of the group
 */
export function dialogMove(conversation: string, group: string): void {
  const conversation_ = bytes(conversation);
  const group_ = bytes(group);
  check(host_dialog_move(at(conversation_), conversation_.byteLength, at(group_), group_.byteLength));
}

/**
 * Looks at what retention keeps of a conversation: what was received, what waits (the messages of this unit included), what was
 * sent, oldest first. The rows are messages, numbered from 0x40000000; number 9 of each is its status. It waits for the broker. A
 * compensating handler walks them from the last to the first.
 * conversation: the handle, of a message of this unit; empty is that of the first message
 */
export function dialogRetained(conversation: string): i32 {
  const conversation_ = bytes(conversation);
  return check(host_dialog_retained(at(conversation_), conversation_.byteLength));
}

/**
 * Sets or replaces the timer.
 * conversation: the handle; empty is that of the first message
 * after_ms: how long after the commit it fires; 0 cancels
 */
export function timerAfter(conversation: string, after_ms: i64): void {
  const conversation_ = bytes(conversation);
  check(host_timer_after(at(conversation_), conversation_.byteLength, after_ms));
}

/**
 * Sets a repeating timer.
 * conversation: the handle; empty is that of the first message
 * spec: a cron specification, not empty
 * zone: an IANA time zone; empty is UTC
 */
export function timerCron(conversation: string, spec: string, zone: string): void {
  const conversation_ = bytes(conversation);
  const spec_ = bytes(spec);
  const zone_ = bytes(zone);
  check(host_timer_cron(at(conversation_), conversation_.byteLength, at(spec_), spec_.byteLength, at(zone_), zone_.byteLength));
}

/**
 * Cancels the timer, and withdraws a firing that still waits. It is not an error when there is none.
 * conversation: the handle; empty is that of the first message
 */
export function timerCancel(conversation: string): void {
  const conversation_ = bytes(conversation);
  check(host_timer_cancel(at(conversation_), conversation_.byteLength));
}

/**
 * The value of a key, with what this attempt has staged taken into account.
 */
export function stateGet(key: string): ArrayBuffer | null {
  const key_ = bytes(key);
  let buf = scratch;
  let len = host_state_get(at(key_), key_.byteLength, at(buf), buf.byteLength);
  if (absent(len)) return null;
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_state_get(at(key_), key_.byteLength, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Sets a key.
 * key: the key, UTF-8, not empty
 * value: the value; it may be empty
 */
export function statePut(key: string, value: ArrayBuffer): void {
  const key_ = bytes(key);
  check(host_state_put(at(key_), key_.byteLength, at(value), value.byteLength));
}

/**
 * Removes a key. It is not an error when it is not there.
 * key: the key, UTF-8, not empty
 */
export function stateDelete(key: string): void {
  const key_ = bytes(key);
  check(host_state_delete(at(key_), key_.byteLength));
}

/**
 * Sends a plain message to a queue, or one of a session. A plugin that is confined needs the capability `queue:NAME`.
 * type: the message type; empty is DEFAULT
 * id: the message id; empty: the host makes one
 * session: the session id; empty: none
 * props: properties, as a property list. `parley.priority` gives a job its priority
 * delay_ms: it becomes ready this long after the commit
 * ttl_ms: it expires this long after it became ready; 0 never
 */
export function queueSend(queue: string, type: string, id: string, session: string, props: ArrayBuffer, body: ArrayBuffer, delay_ms: i64, ttl_ms: i64): void {
  const queue_ = bytes(queue);
  const type_ = bytes(type);
  const id_ = bytes(id);
  const session_ = bytes(session);
  check(host_queue_send(at(queue_), queue_.byteLength, at(type_), type_.byteLength, at(id_), id_.byteLength, at(session_), session_.byteLength, at(props), props.byteLength, at(body), body.byteLength, delay_ms, ttl_ms));
}

/**
 * Publishes a message to a topic; parameters, result and errors as for `queue_send`, which takes topics too. Subscription rules
 * are evaluated after the commit.
 */
export function topicPublish(topic: string, type: string, id: string, session: string, props: ArrayBuffer, body: ArrayBuffer, delay_ms: i64, ttl_ms: i64): void {
  const topic_ = bytes(topic);
  const type_ = bytes(type);
  const id_ = bytes(id);
  const session_ = bytes(session);
  check(host_topic_publish(at(topic_), topic_.byteLength, at(type_), type_.byteLength, at(id_), id_.byteLength, at(session_), session_.byteLength, at(props), props.byteLength, at(body), body.byteLength, delay_ms, ttl_ms));
}

/**
 * A property with a type for the next message: that of the next call of `dialog_send` or `queue_send`, whether it succeeds or
 * not. It takes the place of a property of the same name in that call's list. Text properties do not need it.
 * name: the property's name
 * type: its type, as `message_property_type` returns it
 * value: its value as text; `1.50` and times of other zones are taken too
 */
export function sendProperty(name: string, type: u32, value: ArrayBuffer): void {
  const name_ = bytes(name);
  check(host_send_property(at(name_), name_.byteLength, type, at(value), value.byteLength));
}

/**
 * A standard property, such as the subject, for the next message, in the way of `send_property`.
 * field: which one, 20 to 26 of the table of `message_field`
 * text: what it says, UTF-8
 */
export function sendField(field: u32, text: string): void {
  const text_ = bytes(text);
  check(host_send_field(field, at(text_), text_.byteLength));
}

/**
 * Looks at messages of a queue, whatever their status, also while it is off. Nothing is received, locked or counted. It waits for
 * the broker.
 * queue: the queue, or a sub-queue such as `jobs/$DeadLetterQueue`
 * from: the lowest sequence number to look at
 * max: how many messages at most, 1 to 100
 */
export function queuePeek(queue: string, from: i64, max: u32): i32 {
  const queue_ = bytes(queue);
  return check(host_queue_peek(at(queue_), queue_.byteLength, from, max));
}

/**
 * Ends a conversation of another queue with an error. It happens after the unit's commit, at least once; a conversation that has
 * ended by then is not an error. Commands to one queue happen in the order they were staged.
 * queue: the queue the conversation belongs to
 * conversation: the handle on that queue's side
 * code: above 0
 * text: the description, UTF-8, not empty, at most 3,000 characters
 */
export function conversationEnd(queue: string, conversation: string, code: i32, text: string): void {
  const queue_ = bytes(queue);
  const conversation_ = bytes(conversation);
  const text_ = bytes(text);
  check(host_conversation_end(at(queue_), queue_.byteLength, at(conversation_), conversation_.byteLength, code, at(text_), text_.byteLength));
}

/**
 * Turns a queue ON, after the unit's commit and after the commands staged before it for that queue. The epoch of a queue grows
 * each time it is turned ON; the queue is turned ON only while its epoch is the one given, so that this happens once however
 * often the command is repeated.
 * epoch: the queue's epoch, as its `queue_disabled` event tells it
 */
export function queueEnable(queue: string, epoch: i64): void {
  const queue_ = bytes(queue);
  check(host_queue_enable(at(queue_), queue_.byteLength, epoch));
}

/**
 * Why the messages are dead-lettered, for when `parley_handle` returns 2.
 * reason: a short name, such as `NoRepository`
 * description: a text
 */
export function deadLetter(reason: string, description: string): void {
  const reason_ = bytes(reason);
  const description_ = bytes(description);
  host_dead_letter(at(reason_), reason_.byteLength, at(description_), description_.byteLength);
}

/**
 * Makes a dead letter of one message of the unit. This one does stage: it happens when `parley_handle` returns 0, in one step
 * with the consumption of the unit's other messages and with all else that was staged; with any other result it does not. The
 * last call for a message counts. It is one of the staged effects, with the bytes of its two texts.
 * index: which message of the unit
 * reason: a short name, such as `NoRepository`
 * description: a text
 */
export function messageDeadLetter(index: u32, reason: string, description: string): void {
  const reason_ = bytes(reason);
  const description_ = bytes(description);
  check(host_message_dead_letter(index, at(reason_), reason_.byteLength, at(description_), description_.byteLength));
}

/**
 * Sets a message of the unit aside, to be received by its sequence number only. As `message_dead_letter` it stages: it happens
 * when `parley_handle` returns 0, while the unit's other messages are consumed. Of these functions the last call for a message
 * counts. The number is number 1 of `message_number`.
 * index: which message of the unit
 */
export function messageDefer(index: u32): void {
  check(host_message_defer(index));
}

/**
 * Stages a failure of one message, as `message_dead_letter` stages its dead letter.
 * index: which message of the unit
 * text: its last error
 * pause_ms: as for `retry_after`; −1 is the queue's backoff
 */
export function messageRetry(index: u32, text: string, pause_ms: i64): void {
  const text_ = bytes(text);
  check(host_message_retry(index, at(text_), text_.byteLength, pause_ms));
}

/**
 * How long to wait before the next attempt, for when the attempt rolls back, instead of the queue's backoff. It is capped at one
 * day, or at the queue's longest backoff (`retry`) if that is longer. `peek` shows when the backoff ends.
 * pause_ms: the pause
 */
export function retryAfter(pause_ms: i64): void {
  check(host_retry_after(pause_ms));
}

/**
 * The text of the error, for when the attempt rolls back. It is shown as the message's last error. Without it the error says what
 * the handler returned and which of its calls failed last.
 */
export function fail(text: string): void {
  const text_ = bytes(text);
  host_fail(at(text_), text_.byteLength);
}

/**
 * Writes a line to the attempt's log. It is in the host's log at once, as is each line of stdout and stderr when it ends, and
 * joins the active span. It is kept whatever the outcome.
 * level: -4 debug, 0 information, 4 warning, 8 error
 * text: the line
 */
export function log(level: i32, text: string): void {
  const text_ = bytes(text);
  host_log(level, at(text_), text_.byteLength);
}

/**
 * A value of the plugin's configuration. It may be called inside `_initialize`. The key `:memory` gives `limits.memory` in bytes.
 */
export function config(key: string): string | null {
  const key_ = bytes(key);
  let buf = scratch;
  let len = host_config(at(key_), key_.byteLength, at(buf), buf.byteLength);
  if (len == ERR_NOT_FOUND) return null;
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_config(at(key_), key_.byteLength, at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * A secret of the plugin, such as a key with which it signs what it sends. The config file says where it is, and a manifest that
 * lists capabilities must request `secret:NAME`. It may be called inside `_initialize`. Secrets are redacted from the guest's
 * log, output, errors, reasons, spans and metrics.
 * name: the secret's name
 */
export function secret(name: string): ArrayBuffer | null {
  const name_ = bytes(name);
  let buf = scratch;
  let len = host_secret(at(name_), name_.byteLength, at(buf), buf.byteLength);
  if (absent(len)) return null;
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_secret(at(name_), name_.byteLength, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * The host's clock, Unix nanoseconds. Errors: none. A plugin that is confined and lacks the capability `clock` is stopped here,
 * with the outcome CapabilityDenied. For such a plugin, WASI's wall clock stands still at the start of the attempt.
 */
export function now(): i64 {
  return host_now();
}

/**
 * Fills a buffer with random bytes. A plugin that is confined and lacks the capability `random` is stopped here, with the outcome
 * CapabilityDenied, as it is at WASI's `random_get`. Both are allowed while an instance starts.
 * buf: what to fill, at most 65,536 bytes
 */
export function random(buf: ArrayBuffer): void {
  check(host_random(at(buf), buf.byteLength));
}

/**
 * The W3C trace context of this attempt's span. Messages that are sent carry it without the guest's help.
 */
export function traceparent(): string {
  let buf = scratch;
  let len = host_traceparent(at(buf), buf.byteLength);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_traceparent(at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * Opens a child of the active span, and makes it active. Spans still open end with the attempt, with the status Error if that
 * failed.
 * name: the span's name
 */
export function spanStart(name: string): i32 {
  const name_ = bytes(name);
  return host_span_start(at(name_), name_.byteLength);
}

/**
 * Ends a span. If it was active, its nearest open ancestor becomes active. Ending it again changes nothing.
 * span: what `span_start` returned
 */
export function spanEnd(span: u32): void {
  check(host_span_end(span));
}

/**
 * Sets an attribute of a span.
 * span: what `span_start` returned, or 0 for the attempt's span
 * type: 0 text, 1 integer, 2 float or 3 boolean; 16 more for an array of them
 * value: the value as text; of an array, a value list
 */
export function spanAttribute(span: u32, key: string, type: u32, value: ArrayBuffer): void {
  const key_ = bytes(key);
  check(host_span_attribute(span, at(key_), key_.byteLength, type, at(value), value.byteLength));
}

/**
 * Sets the status or another field of a span, or makes it active.
 * span: what `span_start` returned, or 0 for the attempt's span
 * field: which one, from the table
 */
export function spanSet(span: u32, field: u32, text: string): void {
  const text_ = bytes(text);
  check(host_span_set(span, field, at(text_), text_.byteLength));
}

/**
 * A part of a span's W3C context. When tracing is off, it is the context of the messages.
 * span: what `span_start` returned, or 0 for the attempt's span
 * field: 20 `traceparent`, 21 `tracestate` or 22 `baggage`
 */
export function spanGet(span: u32, field: u32): string {
  let buf = scratch;
  let len = host_span_get(span, field, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_span_get(span, field, at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * Adds an event to a span.
 * attributes: an attribute list
 * time_ns: Unix nanoseconds; 0 is now
 */
export function spanEvent(span: u32, name: string, attributes: ArrayBuffer, time_ns: i64): void {
  const name_ = bytes(name);
  check(host_span_event(span, at(name_), name_.byteLength, at(attributes), attributes.byteLength, time_ns));
}

/**
 * Links a span to another, of any trace.
 * context: the other span's `traceparent`
 * attributes: an attribute list. `parley.tracestate` is the other span's `tracestate`
 */
export function spanLink(span: u32, context: string, attributes: ArrayBuffer): void {
  const context_ = bytes(context);
  check(host_span_link(span, at(context_), context_.byteLength, at(attributes), attributes.byteLength));
}

/**
 * Records a measurement. One that is made while the instance starts counts with its first attempt.
 * kind: 1 counter, 2 up-down counter, 3 histogram or 4 gauge. 5 only reports an observable instrument as dropped
 * amount: a decimal number
 * attributes: an attribute list. With `parley.on_commit` = `true`, the measurement counts only if the attempt commits
 * details: a property list that may have `unit`, `description`, the meter's `scope` and `scope_version`, and a histogram's
 * `bounds`, separated by spaces
 */
export function metricRecord(kind: u32, name: string, amount: string, attributes: ArrayBuffer, details: ArrayBuffer): void {
  const name_ = bytes(name);
  const amount_ = bytes(amount);
  check(host_metric_record(kind, at(name_), name_.byteLength, at(amount_), amount_.byteLength, at(attributes), attributes.byteLength, at(details), details.byteLength));
}

/**
 * Starts a call. The plugin needs the capability `http:ORIGIN` for its URL. The host follows no redirect.
 * method: the method; empty is GET
 * url: an absolute `https` or `http` URL
 * headers: a property list whose names may repeat. `Host`, `Content-Length` and hop-by-hop headers are dropped
 */
export function httpStart(method: string, url: string, headers: ArrayBuffer, body: ArrayBuffer): i32 {
  const method_ = bytes(method);
  const url_ = bytes(url);
  return check(host_http_start(at(method_), method_.byteLength, at(url_), url_.byteLength, at(headers), headers.byteLength, at(body), body.byteLength));
}

/**
 * Waits until the whole response of a call has arrived, or the next piece of one that streams. Waiting uses time but no fuel, and
 * does not count towards the limit of host calls.
 * call: what `http_start` returned
 * wait_ms: how long at most; 0 only polls, and -1 waits for the outcome. A positive wait also ends early when another call has
 * advanced
 */
export function httpWait(call: u32, wait_ms: i64): i32 {
  return check(host_http_wait(call, wait_ms));
}

/**
 * A part of the outcome of a call. Reading again sends nothing.
 * call: what `http_start` returned, or 0 for the error of the last `http_start` that failed
 * part: which part, from the table
 */
export function httpRead(call: u32, part: u32): ArrayBuffer | null {
  let buf = scratch;
  let len = host_http_read(call, part, at(buf), buf.byteLength);
  if (absent(len)) return null;
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_http_read(call, part, at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Cancels a call if it is in flight, and frees its response. An attempt may have 16 open calls by default.
 * call: what `http_start` returned
 */
export function httpClose(call: u32): void {
  check(host_http_close(call));
}

/**
 * An idempotency key for one action that a message causes: a hash of the namespace, the message's uid and the label, formatted as
 * a UUID.
 * label: names the action, such as `charge`
 */
export function messageKey(index: u32, label: string): string {
  const label_ = bytes(label);
  let buf = scratch;
  let len = host_message_key(index, at(label_), label_.byteLength, at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_message_key(index, at(label_), label_.byteLength, at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * Makes the rollback that `parley_handle` is about to return a postponement, which counts neither as a delivery nor as a
 * rollback. The host does the same by itself when a destination was unavailable. A trap, a limit and a denied capability always
 * count.
 * pause_ms: how long until the next attempt, bounded as for `retry_after`; 0 is a backoff of 1 s doubling to 5 min
 */
export function postpone(pause_ms: i64): void {
  check(host_postpone(pause_ms));
}

/**
 * The name of the plugin's database; empty if it has none.
 */
export function sqlDatabase(): string {
  let buf = scratch;
  let len = host_sql_database(at(buf), buf.byteLength);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_sql_database(at(buf), buf.byteLength);
  }
  return String.UTF8.decodeUnsafe(at(buf), len);
}

/**
 * Runs one statement in the attempt's transaction and waits for its whole result. A statement that is not allowed, such as
 * COMMIT, ends the attempt as a rollback, and so does a result above its limit.
 * text: the statement, with `$1`, `$2` and so on for its parameters
 * params: a value list
 */
export function sqlRun(text: string, params: ArrayBuffer): i32 {
  const text_ = bytes(text);
  return check(host_sql_run(at(text_), text_.byteLength, at(params), params.byteLength));
}

/**
 * The outcome of the last `sql_run`, as a value list: the name and the type OID (in decimal) of each column, then NULL, then the
 * values row by row. After ERR_SQL it is the SQLSTATE and the error message, and after any other error it is empty.
 */
export function sqlRead(): ArrayBuffer {
  let buf = scratch;
  let len = host_sql_read(at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_sql_read(at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Runs a cryptographic, compression or time zone operation on the host. `compute_read` then has its result, or the text of its
 * error.
 * operation: its name, such as `digest`
 * params: a property list
 * input: the bytes to work on
 */
export function computeRun(operation: string, params: ArrayBuffer, input: ArrayBuffer): void {
  const operation_ = bytes(operation);
  check(host_compute_run(at(operation_), operation_.byteLength, at(params), params.byteLength, at(input), input.byteLength));
}

/**
 * The outcome of the last `compute_run`. It can be read once: after a call whose buffer held it, it is empty.
 */
export function computeRead(): ArrayBuffer {
  let buf = scratch;
  let len = host_compute_read(at(buf), buf.byteLength);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_compute_read(at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Sets the job's result, which is stored with the commit. The last call counts.
 * value: the result, at most the queue's `max_message_size`
 */
export function jobResult(value: ArrayBuffer): void {
  check(host_job_result(at(value), value.byteLength));
}

/**
 * Reports how far the job is. It is visible within about a second, and is not rolled back.
 * value: the progress, at most 1 KiB
 */
export function jobProgress(value: ArrayBuffer): void {
  check(host_job_progress(at(value), value.byteLength));
}

/**
 * Appends to the job's output, which readers see at once. Secrets are redacted.
 * chunk: the next bytes of the output
 */
export function jobOutput(chunk: ArrayBuffer): void {
  check(host_job_output(at(chunk), chunk.byteLength));
}

/**
 * Sends a signal to a job with the commit. It needs the capability `signal:QUEUE`.
 * queue: a job queue
 * id: the job, which need not exist yet
 * name: the signal's name
 * value: JSON, or empty
 */
export function jobSignal(queue: string, id: string, name: string, value: ArrayBuffer): void {
  const queue_ = bytes(queue);
  const id_ = bytes(id);
  const name_ = bytes(name);
  check(host_job_signal(at(queue_), queue_.byteLength, at(id_), id_.byteLength, at(name_), name_.byteLength, at(value), value.byteLength));
}

/**
 * Cancels a job with the commit. It needs the capability `signal:QUEUE`.
 * queue: a job queue
 * id: the job, which need not exist yet
 */
export function jobCancel(queue: string, id: string): void {
  const queue_ = bytes(queue);
  const id_ = bytes(id);
  check(host_job_cancel(at(queue_), queue_.byteLength, at(id_), id_.byteLength));
}

/**
 * Returns the next instruction. If it does not fit, the next call returns it again.
 * buf: for kind, function, command and the length of the text (32 bits each), the function's clock in Unix milliseconds (64
 * bits), all little-endian; then the text, and the data
 */
export function workflowNext(): ArrayBuffer {
  let buf = scratch;
  let len = host_workflow_next(at(buf), buf.byteLength);
  len = check(len);
  if (len > buf.byteLength) {
    buf = new ArrayBuffer(len);
    host_workflow_next(at(buf), buf.byteLength);
  }
  return taken(buf, len);
}

/**
 * Makes a command of the current function.
 * kind: see the table
 * name: of the step, sleep, signal, child or change
 * queue: of a child
 * data: an input, a result or a message
 * number: see the table
 */
export function workflowDo(kind: u32, name: string, queue: string, data: string, number: i64): i32 {
  const name_ = bytes(name);
  const queue_ = bytes(queue);
  const data_ = bytes(data);
  return check(host_workflow_do(kind, at(name_), name_.byteLength, at(queue_), queue_.byteLength, at(data_), data_.byteLength, number));
}
