//! The SDK for Parley plugins in Rust: this file is all of it. It needs no crate, and Rust 1.63 or later with the target
//! wasm32-wasip1 (formerly wasm32-wasi). Cargo.toml chooses that with `wasi = true` under `[package.metadata.parley]`. Without it the target is
//! wasm32-unknown-unknown, where `println!` prints nothing, and there are no environment variables, clock or files.
//!
//! ```
//! mod parley;
//!
//! #[no_mangle]
//! extern "C" fn parley_handle() -> i32 {
//!     parley::run(handle)
//! }
//!
//! fn handle() -> parley::Outcome {
//!     for i in 0..parley::message_count() {
//!         let body = parley::message_body(i)?;
//!         parley::queue_send("copies", "", "", "", "", body, 0, 0)?;
//!     }
//!     Ok(())
//! }
//! ```
//!
//! `parley plugin build DIR --out FILE.wasm` compiles the folder with cargo.
//!
//! The handler gets one unit of work: the messages of one conversation group, or one plain message. What it asks for happens when it
//! returns Ok, in one step with the consumption of the messages, or never.
#![allow(dead_code, clippy::too_many_arguments)]

use std::fmt;

/// What a handler returns. Ok commits. An error rolls back, and its text is the message's last error; `DeadLetter` and `RetryAfter` say more.
pub type Outcome = std::result::Result<(), Box<dyn std::error::Error>>;

/// Error is why the host refused a call: one of the `ERR_` numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Error(pub i32);

pub type Result<T> = std::result::Result<T, Error>;

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(name_of(*self))
    }
}

impl std::error::Error for Error {}

/// Returned by a handler, it moves all messages of the unit to the dead-letter queue. Nothing else happens.
#[derive(Debug)]
pub struct DeadLetter {
    pub reason: String, // a short name, such as NoRepository
    pub description: String,
}

impl fmt::Display for DeadLetter {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}: {}", self.reason, self.description)
    }
}

impl std::error::Error for DeadLetter {}

/// Returned by a handler, it rolls back and asks for the next attempt after a pause in milliseconds.
#[derive(Debug)]
pub struct RetryAfter(pub i64, pub String);

impl fmt::Display for RetryAfter {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(&self.1)
    }
}

impl std::error::Error for RetryAfter {}

/// Makes one attempt with the handler and returns what parley_handle has to answer. A panic is a rollback with its text.
pub fn run(handler: fn() -> Outcome) -> i32 {
    static HOOK: std::sync::Once = std::sync::Once::new();
    HOOK.call_once(|| {
        start_wasi();
        std::panic::set_hook(Box::new(|info| fail(&info.to_string())));
    });
    let outcome = handler();
    #[cfg(target_os = "wasi")]
    let _ = std::io::Write::flush(&mut std::io::stdout()); // an unfinished line belongs to this attempt
    let error = match outcome {
        Ok(()) => return COMMIT,
        Err(error) => error,
    };
    if let Some(dead) = error.downcast_ref::<DeadLetter>() {
        dead_letter(&dead.reason, &dead.description);
        return DEAD_LETTER;
    }
    if error.downcast_ref() == Some(&ERR_CONVERSATION_STATE) && message_count() == 1 {
        dead_letter("ConversationEnded", &error.to_string()); // no retry can fix it, and rollbacks would turn the queue off
        return DEAD_LETTER;
    }
    if let Some(RetryAfter(pause, _)) = error.downcast_ref() {
        let _ = retry_after(*pause); // below 0 it is the queue's own pause
    }
    if !error.is::<Error>() {
        fail(&error.to_string()); // of a refused call the host says more than its number
    }
    ROLLBACK
}

/// Starts the C library. If nothing called this function, the linker would start and end that library around every call of the handler.
fn start_wasi() {
    #[cfg(target_os = "wasi")]
    {
        extern "C" {
            fn __wasm_call_ctors();
        }
        unsafe { __wasm_call_ctors() }
    }
}

/// Makes a property list, as sends take it.
pub fn properties<'a>(all: impl IntoIterator<Item = (&'a str, &'a str)>) -> Vec<u8> {
    let mut list = Vec::new();
    for (name, value) in all {
        for item in [name, value] {
            list.extend_from_slice(&(item.len() as u32).to_le_bytes());
            list.extend_from_slice(item.as_bytes());
        }
    }
    list
}

/// Reads a property list, as `message_properties` returns it.
pub fn each_property(mut list: &[u8]) -> Vec<(String, Vec<u8>)> {
    let mut cut = || -> Option<Vec<u8>> {
        let len = u32::from_le_bytes(list.get(..4)?.try_into().ok()?) as usize;
        let item = list.get(4..4 + len)?.to_vec();
        list = &list[4 + len..];
        Some(item)
    };
    let mut all = Vec::new();
    while let (Some(name), Some(value)) = (cut(), cut()) {
        all.push((text(name), value));
    }
    all
}

/// A complete HTTP response.
#[derive(Debug)]
pub struct Response {
    pub status: u32,
    pub headers: Vec<(String, Vec<u8>)>,
    pub body: Vec<u8>,
}

/// Makes one HTTP call and waits for the response, whatever its status. `headers` is a property list. The call is at-least-once and is not
/// rolled back, so send `message_key` as an idempotency key.
pub fn http(method: &str, url: &str, headers: impl AsRef<[u8]>, body: impl AsRef<[u8]>) -> Result<Response> {
    let call = http_start(method, url, headers, body)?;
    let response = http_wait(call, -1).and_then(|status| {
        let headers = each_property(&http_read(call, PART_HEADERS)?.unwrap_or_default());
        Ok(Response { status, headers, body: http_read(call, PART_BODY)?.unwrap_or_default() })
    });
    http_close(call)?;
    response
}

/// The result of an SQL statement. Values are in PostgreSQL's text form, and `None` is NULL.
#[derive(Debug)]
pub struct Rows {
    pub count: u32,
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Option<String>>>,
}

/// Runs one SQL statement in the attempt's transaction, with `params` as $1, $2 and so on. After `ERR_SQL`, `sql_read` has the SQLSTATE.
pub fn query(statement: &str, params: &[Option<&str>]) -> Result<Rows> {
    let mut list = Vec::new();
    for param in params {
        list.extend_from_slice(&param.map_or(-1, |value| value.len() as i32).to_le_bytes());
        list.extend_from_slice(param.unwrap_or_default().as_bytes());
    }
    let count = sql_run(statement, list)?;
    let outcome = sql_read()?;
    let mut rest = &outcome[..];
    let mut values = std::iter::from_fn(|| {
        let length = usize::try_from(i32::from_le_bytes(rest.get(..4)?.try_into().ok()?)).ok();
        let value = length.map(|length| text(rest[4..4 + length].to_vec()));
        rest = &rest[4 + length.unwrap_or(0)..];
        Some(value)
    });
    let names_and_types: Vec<String> = values.by_ref().map_while(|value| value).collect();
    let columns: Vec<String> = names_and_types.into_iter().step_by(2).collect();
    let rows = values.collect::<Vec<_>>().chunks(columns.len().max(1)).map(<[_]>::to_vec).collect();
    Ok(Rows { count, columns, rows })
}

/// Returned by a handler, it rolls back without counting a failure: `return parley::postponed(0)`. A pause of 0 is the default backoff.
pub fn postponed(pause_ms: i64) -> Outcome {
    postpone(pause_ms)?;
    Err("the handler asked to be postponed".into())
}

/// Reads a value of any length.
fn value(call: impl Fn(*mut u8, usize) -> i32) -> Result<Vec<u8>> {
    let mut buf = Vec::with_capacity(256);
    let mut len = check(call(buf.as_mut_ptr(), buf.capacity()))? as usize;
    if len > buf.capacity() {
        buf.reserve_exact(len);
        len = check(call(buf.as_mut_ptr(), buf.capacity()))? as usize;
    }
    unsafe { buf.set_len(len) }; // the host wrote so many bytes
    Ok(buf)
}

/// Names and texts of the host are UTF-8.
fn text(value: Vec<u8>) -> String {
    String::from_utf8(value).unwrap_or_default()
}

/// That there is no such value is no error.
fn present<T>(value: Result<T>) -> Result<Option<T>> {
    match value {
        Ok(value) => Ok(Some(value)),
        Err(ERR_NOT_FOUND) => Ok(None),
        Err(error) => Err(error),
    }
}

fn check(answer: i32) -> Result<u32> {
    if answer < 0 {
        return Err(Error(answer));
    }
    Ok(answer as u32)
}

// What follows is made from docs/reference/abi.md, which says more: `go test ./internal/testkit/sdks -update` writes it again.

pub const COMMIT: i32 = 0; // do everything that was staged and consume the messages
pub const ROLLBACK: i32 = 1; // undo everything and count a failure; fail gives the text, retry_after the pause
pub const DEAD_LETTER: i32 = 2; // move the messages to the dead-letter queue; dead_letter gives reason and description
pub const FIELD_MESSAGE_ID: u32 = 1; // message id
pub const FIELD_SESSION_ID: u32 = 2; // session id; empty without a session
pub const FIELD_TYPE: u32 = 3; // message type name
pub const FIELD_CONVERSATION: u32 = 4; // conversation handle; empty for a plain message
pub const FIELD_GROUP: u32 = 5; // conversation group id; empty for a plain message
pub const FIELD_SERVICE: u32 = 6; // service the message is to; empty for a plain message
pub const FIELD_FAR_SERVICE: u32 = 7; // service at the other end; empty for a plain message
pub const FIELD_CONTRACT: u32 = 8; // contract of the conversation; empty for a plain message
pub const FIELD_VALIDATION: u32 = 9; // "N", "E" or "X"
pub const FIELD_KIND: u32 = 10; // "S" application, "D" EndDialog, "E" Error, "T" DialogTimer
pub const FIELD_QUEUE: u32 = 11; // queue the message was received from, or is on
pub const FIELD_STATUS: u32 = 12; // where it is: locked for the messages of the unit; see docs/reference/abi.md
pub const FIELD_UID: u32 = 13; // identifies the message across retries, forwarding and resubmits
pub const PART_HEADERS: u32 = 0; // the response headers, as a property list whose names may repeat
pub const PART_BODY: u32 = 1; // the response body
pub const PART_ERROR: u32 = 2; // why the call failed
pub const PART_CHUNK: u32 = 3; // the next bytes of the response body; reading it makes the call stream
pub const PART_LIMIT: u32 = 4; // the key of the limit that made the call fail, such as LimitOpen
pub const PART_TRAILERS: u32 = 5; // the response trailers, like PartHeaders
pub const PART_ENCODED: u32 = 6; // the headers that decompression removed, like PartHeaders
pub const FIELD_CONTENT_TYPE: u32 = 20; // what the body is, such as application/json
pub const FIELD_CORRELATION_ID: u32 = 21; // what the message belongs to: of an answer, the id of the question
pub const FIELD_PARTITION_KEY: u32 = 22; // for other systems
pub const FIELD_REPLY_TO: u32 = 23; // where answers are wanted, such as the name of a queue
pub const FIELD_REPLY_TO_SESSION_ID: u32 = 24; // session of the answers
pub const FIELD_SUBJECT: u32 = 25; // what the message is about
pub const FIELD_TO: u32 = 26; // whom it is for
pub const NUMBER_SEQUENCE: u32 = 1; // sequence number of the queue
pub const NUMBER_MESSAGE_SEQUENCE: u32 = 2; // place in the conversation from 0; -1 for a plain message
pub const NUMBER_PRIORITY: u32 = 3; // 1 (low) to 10 (high)
pub const NUMBER_ENQUEUED: u32 = 4; // when it was accepted, Unix milliseconds
pub const NUMBER_EXPIRES: u32 = 5; // when it expires, Unix milliseconds; 0: never
pub const NUMBER_DELIVERY_COUNT: u32 = 6; // failed deliveries so far
pub const NUMBER_ATTEMPT: u32 = 7; // number of this attempt at the unit of work, from 1
pub const NUMBER_ROLLBACKS: u32 = 8; // consecutive rollbacks, which poison handling counts
pub const NUMBER_RETAINED: u32 = 9; // of a row of dialog_retained: 0 received, 1 not consumed yet, 3 sent; 1 for any other message
pub const NUMBER_DELIVERY: u32 = 10; // number of this delivery, from 1, as receivers see it; of a message that was looked at its failed deliveries
pub const PROPERTY_TEXT: u32 = 0; // a text, or bytes
pub const PROPERTY_INTEGER: u32 = 1; // an integer of 64 bits
pub const PROPERTY_FLOAT: u32 = 2; // a float of 64 bits, neither infinite nor NaN
pub const PROPERTY_BOOLEAN: u32 = 3; // true or false
pub const PROPERTY_TIME: u32 = 4; // an instant by RFC 3339
pub const FIRST_SEEN: u32 = 1073741824; // the number of the first message that queue_peek or dialog_retained found
pub const LEVEL_DEBUG: i32 = -4;
pub const LEVEL_INFO: i32 = 0;
pub const LEVEL_WARN: i32 = 4;
pub const LEVEL_ERROR: i32 = 8;
pub const SPAN_NAME: u32 = 1; // renames it
pub const SPAN_KIND: u32 = 2; // internal, server, client, producer or consumer
pub const SPAN_ERROR: u32 = 3; // makes its status Error, with the text as the description
pub const SPAN_OK: u32 = 4; // makes its status Ok, which is final
pub const SPAN_ACTIVE: u32 = 5; // makes it the active span
pub const SPAN_PARENT: u32 = 6; // the traceparent of its parent
pub const SPAN_SCOPE: u32 = 7; // the name of the library that made it
pub const SPAN_SCOPE_VERSION: u32 = 8; // the version of that library
pub const SPAN_START_TIME: u32 = 9; // in Unix nanoseconds
pub const SPAN_END_TIME: u32 = 10; // ends it at that time, in Unix nanoseconds
pub const SPAN_TRACEPARENT: u32 = 20; // its W3C context
pub const SPAN_TRACESTATE: u32 = 21; // that of the messages
pub const SPAN_BAGGAGE: u32 = 22; // that of the messages
pub const ATTRIBUTE_ARRAY: u32 = 16; // added to the type of an array's items
pub const METRIC_COUNTER: u32 = 1; // adds a value of 0 or more
pub const METRIC_UP_DOWN_COUNTER: u32 = 2; // adds any value
pub const METRIC_HISTOGRAM: u32 = 3; // counts the value in a bucket
pub const METRIC_GAUGE: u32 = 4; // keeps the last value
pub const METRIC_OBSERVABLE: u32 = 5; // is not supported: the host logs its name
pub const ERR_FAULT: Error = Error(-1); // a pointer with its length lies outside the memory of the guest
pub const ERR_INDEX: Error = Error(-2); // there is no message or span of that number
pub const ERR_FIELD: Error = Error(-3); // there is no field of that number
pub const ERR_NOT_FOUND: Error = Error(-4); // there is no property, state or config value of that name
pub const ERR_INVALID: Error = Error(-5); // a value is refused: no UTF-8, out of range, not in the form asked for
pub const ERR_NOT_AVAILABLE: Error = Error(-6); // this version of Parley reserves the function but does not have it yet
pub const ERR_NO_STATE: Error = Error(-7); // the message is plain: without a conversation group there is no state
pub const ERR_UNKNOWN_CONVERSATION: Error = Error(-8); // the conversation handle names no endpoint of this queue (8426)
pub const ERR_CONVERSATION_STATE: Error = Error(-9); // the conversation is not in a state that allows it (8427, 8429, 8458)
pub const ERR_UNKNOWN_QUEUE: Error = Error(-10); // there is no such queue or topic
pub const ERR_UNKNOWN_SERVICE: Error = Error(-11); // there is no such service (8423)
pub const ERR_UNKNOWN_CONTRACT: Error = Error(-12); // there is no such contract (8425)
pub const ERR_TYPE: Error = Error(-13); // the contract does not let this side send that type (8431, 8432, 8434)
pub const ERR_TOO_LARGE: Error = Error(-14); // body and properties, or the properties alone, are larger than allowed
pub const ERR_DENIED: Error = Error(-15); // the plugin has no capability for it
pub const ERR_REFUSED: Error = Error(-16); // the broker refuses it for another reason; roll back
pub const ERR_NO_UNIT: Error = Error(-17); // there is no unit of work: parley_handle was not called yet, or has returned
pub const ERR_FORMAT: Error = Error(-18); // the body is not of the format that it was to be read as
pub const ERR_TOO_DEEP: Error = Error(-19); // the body is nested deeper than the host reads
pub const ERR_UNREACHABLE: Error = Error(-20); // the HTTP request was not sent
pub const ERR_NO_ANSWER: Error = Error(-21); // the HTTP request got no complete response, and may have taken effect
pub const ERR_SQL: Error = Error(-22); // the SQL statement failed
pub const ERR_NO_JOB: Error = Error(-23); // the message is not a job; its queue needs the setting jobs: {}

fn name_of(error: Error) -> &'static str {
    match error {
        ERR_FAULT => "ERR_FAULT",
        ERR_INDEX => "ERR_INDEX",
        ERR_FIELD => "ERR_FIELD",
        ERR_NOT_FOUND => "ERR_NOT_FOUND",
        ERR_INVALID => "ERR_INVALID",
        ERR_NOT_AVAILABLE => "ERR_NOT_AVAILABLE",
        ERR_NO_STATE => "ERR_NO_STATE",
        ERR_UNKNOWN_CONVERSATION => "ERR_UNKNOWN_CONVERSATION",
        ERR_CONVERSATION_STATE => "ERR_CONVERSATION_STATE",
        ERR_UNKNOWN_QUEUE => "ERR_UNKNOWN_QUEUE",
        ERR_UNKNOWN_SERVICE => "ERR_UNKNOWN_SERVICE",
        ERR_UNKNOWN_CONTRACT => "ERR_UNKNOWN_CONTRACT",
        ERR_TYPE => "ERR_TYPE",
        ERR_TOO_LARGE => "ERR_TOO_LARGE",
        ERR_DENIED => "ERR_DENIED",
        ERR_REFUSED => "ERR_REFUSED",
        ERR_NO_UNIT => "ERR_NO_UNIT",
        ERR_FORMAT => "ERR_FORMAT",
        ERR_TOO_DEEP => "ERR_TOO_DEEP",
        ERR_UNREACHABLE => "ERR_UNREACHABLE",
        ERR_NO_ANSWER => "ERR_NO_ANSWER",
        ERR_SQL => "ERR_SQL",
        ERR_NO_JOB => "ERR_NO_JOB",
        _ => "an error that this SDK does not know",
    }
}

mod host {
    #[link(wasm_import_module = "parley_v1")]
    extern "C" {
        pub fn message_count() -> i32;
        pub fn message_field(index: u32, field: u32, buf: *mut u8, buf_len: usize) -> i32;
        pub fn message_number(index: u32, number: u32, out: *mut i64) -> i32;
        pub fn message_property(index: u32, name: *const u8, name_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn message_property_type(index: u32, name: *const u8, name_len: usize) -> i32;
        pub fn message_properties(index: u32, buf: *mut u8, buf_len: usize) -> i32;
        pub fn message_body(index: u32, buf: *mut u8, buf_len: usize) -> i32;
        pub fn message_json(index: u32, spec: *const u8, spec_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn message_json_offset(index: u32) -> i32;
        pub fn dialog_begin(from: *const u8, from_len: usize, to: *const u8, to_len: usize, contract: *const u8, contract_len: usize, group: *const u8, group_len: usize, lifetime_ms: i64, buf: *mut u8, buf_len: usize) -> i32;
        pub fn dialog_send(conversation: *const u8, conversation_len: usize, typ: *const u8, typ_len: usize, props: *const u8, props_len: usize, body: *const u8, body_len: usize) -> i32;
        pub fn dialog_end(conversation: *const u8, conversation_len: usize) -> i32;
        pub fn dialog_end_error(conversation: *const u8, conversation_len: usize, code: i32, text: *const u8, text_len: usize) -> i32;
        pub fn dialog_move(conversation: *const u8, conversation_len: usize, group: *const u8, group_len: usize) -> i32;
        pub fn dialog_retained(conversation: *const u8, conversation_len: usize) -> i32;
        pub fn timer_after(conversation: *const u8, conversation_len: usize, after_ms: i64) -> i32;
        pub fn timer_cron(conversation: *const u8, conversation_len: usize, spec: *const u8, spec_len: usize, zone: *const u8, zone_len: usize) -> i32;
        pub fn timer_cancel(conversation: *const u8, conversation_len: usize) -> i32;
        pub fn state_get(key: *const u8, key_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn state_put(key: *const u8, key_len: usize, value: *const u8, value_len: usize) -> i32;
        pub fn state_delete(key: *const u8, key_len: usize) -> i32;
        pub fn queue_send(queue: *const u8, queue_len: usize, typ: *const u8, typ_len: usize, id: *const u8, id_len: usize, session: *const u8, session_len: usize, props: *const u8, props_len: usize, body: *const u8, body_len: usize, delay_ms: i64, ttl_ms: i64) -> i32;
        pub fn topic_publish(topic: *const u8, topic_len: usize, typ: *const u8, typ_len: usize, id: *const u8, id_len: usize, session: *const u8, session_len: usize, props: *const u8, props_len: usize, body: *const u8, body_len: usize, delay_ms: i64, ttl_ms: i64) -> i32;
        pub fn send_property(name: *const u8, name_len: usize, typ: u32, value: *const u8, value_len: usize) -> i32;
        pub fn send_field(field: u32, text: *const u8, text_len: usize) -> i32;
        pub fn queue_peek(queue: *const u8, queue_len: usize, from: i64, max: u32) -> i32;
        pub fn conversation_end(queue: *const u8, queue_len: usize, conversation: *const u8, conversation_len: usize, code: i32, text: *const u8, text_len: usize) -> i32;
        pub fn queue_enable(queue: *const u8, queue_len: usize, epoch: i64) -> i32;
        pub fn dead_letter(reason: *const u8, reason_len: usize, description: *const u8, description_len: usize) -> i32;
        pub fn message_dead_letter(index: u32, reason: *const u8, reason_len: usize, description: *const u8, description_len: usize) -> i32;
        pub fn message_defer(index: u32) -> i32;
        pub fn message_retry(index: u32, text: *const u8, text_len: usize, pause_ms: i64) -> i32;
        pub fn retry_after(pause_ms: i64) -> i32;
        pub fn fail(text: *const u8, text_len: usize) -> i32;
        pub fn log(level: i32, text: *const u8, text_len: usize) -> i32;
        pub fn config(key: *const u8, key_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn secret(name: *const u8, name_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn now() -> i64;
        pub fn random(buf: *mut u8, buf_len: usize) -> i32;
        pub fn traceparent(buf: *mut u8, buf_len: usize) -> i32;
        pub fn span_start(name: *const u8, name_len: usize) -> i32;
        pub fn span_end(span: u32) -> i32;
        pub fn span_attribute(span: u32, key: *const u8, key_len: usize, typ: u32, value: *const u8, value_len: usize) -> i32;
        pub fn span_set(span: u32, field: u32, text: *const u8, text_len: usize) -> i32;
        pub fn span_get(span: u32, field: u32, buf: *mut u8, buf_len: usize) -> i32;
        pub fn span_event(span: u32, name: *const u8, name_len: usize, attributes: *const u8, attributes_len: usize, time_ns: i64) -> i32;
        pub fn span_link(span: u32, context: *const u8, context_len: usize, attributes: *const u8, attributes_len: usize) -> i32;
        pub fn metric_record(kind: u32, name: *const u8, name_len: usize, amount: *const u8, amount_len: usize, attributes: *const u8, attributes_len: usize, details: *const u8, details_len: usize) -> i32;
        pub fn http_start(method: *const u8, method_len: usize, url: *const u8, url_len: usize, headers: *const u8, headers_len: usize, body: *const u8, body_len: usize) -> i32;
        pub fn http_wait(call: u32, wait_ms: i64) -> i32;
        pub fn http_read(call: u32, part: u32, buf: *mut u8, buf_len: usize) -> i32;
        pub fn http_close(call: u32) -> i32;
        pub fn message_key(index: u32, label: *const u8, label_len: usize, buf: *mut u8, buf_len: usize) -> i32;
        pub fn postpone(pause_ms: i64) -> i32;
        pub fn sql_database(buf: *mut u8, buf_len: usize) -> i32;
        pub fn sql_run(text: *const u8, text_len: usize, params: *const u8, params_len: usize) -> i32;
        pub fn sql_read(buf: *mut u8, buf_len: usize) -> i32;
        pub fn compute_run(operation: *const u8, operation_len: usize, params: *const u8, params_len: usize, input: *const u8, input_len: usize) -> i32;
        pub fn compute_read(buf: *mut u8, buf_len: usize) -> i32;
        pub fn job_result(value: *const u8, value_len: usize) -> i32;
        pub fn job_progress(value: *const u8, value_len: usize) -> i32;
        pub fn job_output(chunk: *const u8, chunk_len: usize) -> i32;
        pub fn job_signal(queue: *const u8, queue_len: usize, id: *const u8, id_len: usize, name: *const u8, name_len: usize, value: *const u8, value_len: usize) -> i32;
        pub fn job_cancel(queue: *const u8, queue_len: usize, id: *const u8, id_len: usize) -> i32;
        pub fn workflow_next(buf: *mut u8, buf_len: usize) -> i32;
        pub fn workflow_do(kind: u32, name: *const u8, name_len: usize, queue: *const u8, queue_len: usize, data: *const u8, data_len: usize, number: i64) -> i32;
    }
}

/// The number of messages in this unit of work, 1 or more. It is 0 inside `_initialize`, where there is no unit yet.
pub fn message_count() -> u32 {
    check(unsafe { host::message_count() }).unwrap_or(0)
}

/// A text of a message.
/// field: which text, from the table
pub fn message_field(index: u32, field: u32) -> Result<String> {
    value(|buf, buf_len| unsafe { host::message_field(index, field, buf, buf_len) }).map(text)
}

/// A number of a message.
/// number: which number, from the table
pub fn message_number(index: u32, number: u32) -> Result<i64> {
    let mut out = 0;
    check(unsafe { host::message_number(index, number, &mut out) })?;
    Ok(out)
}

/// One property: the sender's, or one that the system added (its name begins with `parley.`).
/// name: the property's name; it must match byte for byte
pub fn message_property(index: u32, name: &str) -> Result<Option<Vec<u8>>> {
    present(value(|buf, buf_len| unsafe { host::message_property(index, name.as_ptr(), name.len(), buf, buf_len) }))
}

/// The type of one property. `message_property` gives its value as text, whatever the type.
/// name: the property's name; it must match byte for byte
pub fn message_property_type(index: u32, name: &str) -> Result<u32> {
    check(unsafe { host::message_property_type(index, name.as_ptr(), name.len()) })
}

/// All of the sender's own properties, as a property list, which can be sent on as it is. What the system added is not in it. The
/// list has no types: in a copy every value is a text, unless `send_property` gives it its type again.
pub fn message_properties(index: u32) -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::message_properties(index, buf, buf_len) })
}

/// The body, byte for byte.
pub fn message_body(index: u32) -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::message_body(index, buf, buf_len) })
}

/// The members of a JSON body that the guest names, as a smaller JSON document. The host checks the whole body and reads it many
/// times faster than a guest does; the guest decodes what is left.
/// spec: which members, UTF-8 of at most 64 KiB and 100 levels; empty is the whole document
pub fn message_json(index: u32, spec: &str) -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::message_json(index, spec.as_ptr(), spec.len(), buf, buf_len) })
}

/// Where a body stops being JSON, after ERR_FORMAT or ERR_TOO_DEEP.
pub fn message_json_offset(index: u32) -> Result<u32> {
    check(unsafe { host::message_json_offset(index) })
}

/// Begins a dialog. It exists once the unit commits; until then its handle can be sent on and ended.
/// from: the service it is from; the plugin's own queue must serve it
/// to: the service it is to; it need not exist yet
/// contract: the contract; empty is DEFAULT
/// group: the name of the conversation group to join or create; empty is a new one
/// lifetime_ms: how long it lives; 0 or -1 is until it is ended
pub fn dialog_begin(from: &str, to: &str, contract: &str, group: &str, lifetime_ms: i64) -> Result<String> {
    value(|buf, buf_len| unsafe { host::dialog_begin(from.as_ptr(), from.len(), to.as_ptr(), to.len(), contract.as_ptr(), contract.len(), group.as_ptr(), group.len(), lifetime_ms, buf, buf_len) }).map(text)
}

/// Sends a message on a conversation. Messages of one conversation arrive once and in the order they were sent.
/// conversation: the handle; empty is that of the first message
/// type: the message type; empty is DEFAULT
/// props: properties, as a property list
pub fn dialog_send(conversation: &str, typ: &str, props: impl AsRef<[u8]>, body: impl AsRef<[u8]>) -> Result<()> {
    let props = props.as_ref();
    let body = body.as_ref();
    check(unsafe { host::dialog_send(conversation.as_ptr(), conversation.len(), typ.as_ptr(), typ.len(), props.as_ptr(), props.len(), body.as_ptr(), body.len()) }).map(drop)
}

/// Ends this side of a conversation. The far side receives an EndDialog message.
/// conversation: the handle; empty is that of the first message
pub fn dialog_end(conversation: &str) -> Result<()> {
    check(unsafe { host::dialog_end(conversation.as_ptr(), conversation.len()) }).map(drop)
}

/// Ends a conversation with an error. The far side receives an Error message with code and text.
/// conversation: the handle; empty is that of the first message
/// code: above 0
/// text: the description, UTF-8, not empty, at most 3,000 characters
pub fn dialog_end_error(conversation: &str, code: i32, text: &str) -> Result<()> {
    check(unsafe { host::dialog_end_error(conversation.as_ptr(), conversation.len(), code, text.as_ptr(), text.len()) }).map(drop)
}

/// Moves a conversation to another conversation group of the same service. A group that does not exist is made.
/// conversation: the handle; empty is that of the first message
/// group: the name of the group
pub fn dialog_move(conversation: &str, group: &str) -> Result<()> {
    check(unsafe { host::dialog_move(conversation.as_ptr(), conversation.len(), group.as_ptr(), group.len()) }).map(drop)
}

/// Looks at what retention keeps of a conversation: what was received, what waits (the messages of this unit included), what was
/// sent, oldest first. The rows are messages, numbered from 0x40000000; number 9 of each is its status. It waits for the broker.
/// A compensating handler walks them from the last to the first.
/// conversation: the handle, of a message of this unit; empty is that of the first message
pub fn dialog_retained(conversation: &str) -> Result<u32> {
    check(unsafe { host::dialog_retained(conversation.as_ptr(), conversation.len()) })
}

/// Sets or replaces the timer.
/// conversation: the handle; empty is that of the first message
/// after_ms: how long after the commit it fires; 0 cancels
pub fn timer_after(conversation: &str, after_ms: i64) -> Result<()> {
    check(unsafe { host::timer_after(conversation.as_ptr(), conversation.len(), after_ms) }).map(drop)
}

/// Sets a repeating timer.
/// conversation: the handle; empty is that of the first message
/// spec: a cron specification, not empty
/// zone: an IANA time zone; empty is UTC
pub fn timer_cron(conversation: &str, spec: &str, zone: &str) -> Result<()> {
    check(unsafe { host::timer_cron(conversation.as_ptr(), conversation.len(), spec.as_ptr(), spec.len(), zone.as_ptr(), zone.len()) }).map(drop)
}

/// Cancels the timer, and withdraws a firing that still waits. It is not an error when there is none.
/// conversation: the handle; empty is that of the first message
pub fn timer_cancel(conversation: &str) -> Result<()> {
    check(unsafe { host::timer_cancel(conversation.as_ptr(), conversation.len()) }).map(drop)
}

/// The value of a key, with what this attempt has staged taken into account.
pub fn state_get(key: &str) -> Result<Option<Vec<u8>>> {
    present(value(|buf, buf_len| unsafe { host::state_get(key.as_ptr(), key.len(), buf, buf_len) }))
}

/// Sets a key.
/// key: the key, UTF-8, not empty
/// value: the value; it may be empty
pub fn state_put(key: &str, value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::state_put(key.as_ptr(), key.len(), value.as_ptr(), value.len()) }).map(drop)
}

/// Removes a key. It is not an error when it is not there.
/// key: the key, UTF-8, not empty
pub fn state_delete(key: &str) -> Result<()> {
    check(unsafe { host::state_delete(key.as_ptr(), key.len()) }).map(drop)
}

/// Sends a plain message to a queue, or one of a session. A plugin that is confined needs the capability `queue:NAME`.
/// type: the message type; empty is DEFAULT
/// id: the message id; empty: the host makes one
/// session: the session id; empty: none
/// props: properties, as a property list. `parley.priority` gives a job its priority
/// delay_ms: it becomes ready this long after the commit
/// ttl_ms: it expires this long after it became ready; 0 never
pub fn queue_send(queue: &str, typ: &str, id: &str, session: &str, props: impl AsRef<[u8]>, body: impl AsRef<[u8]>, delay_ms: i64, ttl_ms: i64) -> Result<()> {
    let props = props.as_ref();
    let body = body.as_ref();
    check(unsafe { host::queue_send(queue.as_ptr(), queue.len(), typ.as_ptr(), typ.len(), id.as_ptr(), id.len(), session.as_ptr(), session.len(), props.as_ptr(), props.len(), body.as_ptr(), body.len(), delay_ms, ttl_ms) }).map(drop)
}

/// Publishes a message to a topic; parameters, result and errors as for `queue_send`, which takes topics too. Subscription rules
/// are evaluated after the commit.
pub fn topic_publish(topic: &str, typ: &str, id: &str, session: &str, props: impl AsRef<[u8]>, body: impl AsRef<[u8]>, delay_ms: i64, ttl_ms: i64) -> Result<()> {
    let props = props.as_ref();
    let body = body.as_ref();
    check(unsafe { host::topic_publish(topic.as_ptr(), topic.len(), typ.as_ptr(), typ.len(), id.as_ptr(), id.len(), session.as_ptr(), session.len(), props.as_ptr(), props.len(), body.as_ptr(), body.len(), delay_ms, ttl_ms) }).map(drop)
}

/// A property with a type for the next message: that of the next call of `dialog_send` or `queue_send`, whether it succeeds or
/// not. It takes the place of a property of the same name in that call's list. Text properties do not need it.
/// name: the property's name
/// type: its type, as `message_property_type` returns it
/// value: its value as text; `1.50` and times of other zones are taken too
pub fn send_property(name: &str, typ: u32, value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::send_property(name.as_ptr(), name.len(), typ, value.as_ptr(), value.len()) }).map(drop)
}

/// A standard property, such as the subject, for the next message, in the way of `send_property`.
/// field: which one, 20 to 26 of the table of `message_field`
/// text: what it says, UTF-8
pub fn send_field(field: u32, text: &str) -> Result<()> {
    check(unsafe { host::send_field(field, text.as_ptr(), text.len()) }).map(drop)
}

/// Looks at messages of a queue, whatever their status, also while it is off. Nothing is received, locked or counted. It waits
/// for the broker.
/// queue: the queue, or a sub-queue such as `jobs/$DeadLetterQueue`
/// from: the lowest sequence number to look at
/// max: how many messages at most, 1 to 100
pub fn queue_peek(queue: &str, from: i64, max: u32) -> Result<u32> {
    check(unsafe { host::queue_peek(queue.as_ptr(), queue.len(), from, max) })
}

/// Ends a conversation of another queue with an error. It happens after the unit's commit, at least once; a conversation that has
/// ended by then is not an error. Commands to one queue happen in the order they were staged.
/// queue: the queue the conversation belongs to
/// conversation: the handle on that queue's side
/// code: above 0
/// text: the description, UTF-8, not empty, at most 3,000 characters
pub fn conversation_end(queue: &str, conversation: &str, code: i32, text: &str) -> Result<()> {
    check(unsafe { host::conversation_end(queue.as_ptr(), queue.len(), conversation.as_ptr(), conversation.len(), code, text.as_ptr(), text.len()) }).map(drop)
}

/// Turns a queue ON, after the unit's commit and after the commands staged before it for that queue. The epoch of a queue grows
/// each time it is turned ON; the queue is turned ON only while its epoch is the one given, so that this happens once however
/// often the command is repeated.
/// epoch: the queue's epoch, as its `queue_disabled` event tells it
pub fn queue_enable(queue: &str, epoch: i64) -> Result<()> {
    check(unsafe { host::queue_enable(queue.as_ptr(), queue.len(), epoch) }).map(drop)
}

/// Why the messages are dead-lettered, for when `parley_handle` returns 2.
/// reason: a short name, such as `NoRepository`
/// description: a text
pub fn dead_letter(reason: &str, description: &str) {
    unsafe { host::dead_letter(reason.as_ptr(), reason.len(), description.as_ptr(), description.len()); }
}

/// Makes a dead letter of one message of the unit. This one does stage: it happens when `parley_handle` returns 0, in one step
/// with the consumption of the unit's other messages and with all else that was staged; with any other result it does not. The
/// last call for a message counts. It is one of the staged effects, with the bytes of its two texts.
/// index: which message of the unit
/// reason: a short name, such as `NoRepository`
/// description: a text
pub fn message_dead_letter(index: u32, reason: &str, description: &str) -> Result<()> {
    check(unsafe { host::message_dead_letter(index, reason.as_ptr(), reason.len(), description.as_ptr(), description.len()) }).map(drop)
}

/// Sets a message of the unit aside, to be received by its sequence number only. As `message_dead_letter` it stages: it happens
/// when `parley_handle` returns 0, while the unit's other messages are consumed. Of these functions the last call for a message
/// counts. The number is number 1 of `message_number`.
/// index: which message of the unit
pub fn message_defer(index: u32) -> Result<()> {
    check(unsafe { host::message_defer(index) }).map(drop)
}

/// Stages a failure of one message, as `message_dead_letter` stages its dead letter.
/// index: which message of the unit
/// text: its last error
/// pause_ms: as for `retry_after`; −1 is the queue's backoff
pub fn message_retry(index: u32, text: &str, pause_ms: i64) -> Result<()> {
    check(unsafe { host::message_retry(index, text.as_ptr(), text.len(), pause_ms) }).map(drop)
}

/// How long to wait before the next attempt, for when the attempt rolls back, instead of the queue's backoff. It is capped at one
/// day, or at the queue's longest backoff (`retry`) if that is longer. `peek` shows when the backoff ends.
/// pause_ms: the pause
pub fn retry_after(pause_ms: i64) -> Result<()> {
    check(unsafe { host::retry_after(pause_ms) }).map(drop)
}

/// The text of the error, for when the attempt rolls back. It is shown as the message's last error. Without it the error says
/// what the handler returned and which of its calls failed last.
pub fn fail(text: &str) {
    unsafe { host::fail(text.as_ptr(), text.len()); }
}

/// Writes a line to the attempt's log. It is in the host's log at once, as is each line of stdout and stderr when it ends, and
/// joins the active span. It is kept whatever the outcome.
/// level: -4 debug, 0 information, 4 warning, 8 error
/// text: the line
pub fn log(level: i32, text: &str) {
    unsafe { host::log(level, text.as_ptr(), text.len()); }
}

/// A value of the plugin's configuration. It may be called inside `_initialize`. The key `:memory` gives `limits.memory` in
/// bytes.
pub fn config(key: &str) -> Option<String> {
    value(|buf, buf_len| unsafe { host::config(key.as_ptr(), key.len(), buf, buf_len) }).ok().map(text)
}

/// A secret of the plugin, such as a key with which it signs what it sends. The config file says where it is, and a manifest that
/// lists capabilities must request `secret:NAME`. It may be called inside `_initialize`. Secrets are redacted from the guest's
/// log, output, errors, reasons, spans and metrics.
/// name: the secret's name
pub fn secret(name: &str) -> Result<Option<Vec<u8>>> {
    present(value(|buf, buf_len| unsafe { host::secret(name.as_ptr(), name.len(), buf, buf_len) }))
}

/// The host's clock, Unix nanoseconds. Errors: none. A plugin that is confined and lacks the capability `clock` is stopped here,
/// with the outcome CapabilityDenied. For such a plugin, WASI's wall clock stands still at the start of the attempt.
pub fn now() -> i64 {
    unsafe { host::now() }
}

/// Fills a buffer with random bytes. A plugin that is confined and lacks the capability `random` is stopped here, with the
/// outcome CapabilityDenied, as it is at WASI's `random_get`. Both are allowed while an instance starts.
/// buf: what to fill, at most 65,536 bytes
pub fn random(buf: &mut [u8]) -> Result<()> {
    check(unsafe { host::random(buf.as_mut_ptr(), buf.len()) }).map(drop)
}

/// The W3C trace context of this attempt's span. Messages that are sent carry it without the guest's help.
pub fn traceparent() -> String {
    value(|buf, buf_len| unsafe { host::traceparent(buf, buf_len) }).map(text).unwrap_or_default()
}

/// Opens a child of the active span, and makes it active. Spans still open end with the attempt, with the status Error if that
/// failed.
/// name: the span's name
pub fn span_start(name: &str) -> u32 {
    check(unsafe { host::span_start(name.as_ptr(), name.len()) }).unwrap_or(0)
}

/// Ends a span. If it was active, its nearest open ancestor becomes active. Ending it again changes nothing.
/// span: what `span_start` returned
pub fn span_end(span: u32) -> Result<()> {
    check(unsafe { host::span_end(span) }).map(drop)
}

/// Sets an attribute of a span.
/// span: what `span_start` returned, or 0 for the attempt's span
/// type: 0 text, 1 integer, 2 float or 3 boolean; 16 more for an array of them
/// value: the value as text; of an array, a value list
pub fn span_attribute(span: u32, key: &str, typ: u32, value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::span_attribute(span, key.as_ptr(), key.len(), typ, value.as_ptr(), value.len()) }).map(drop)
}

/// Sets the status or another field of a span, or makes it active.
/// span: what `span_start` returned, or 0 for the attempt's span
/// field: which one, from the table
pub fn span_set(span: u32, field: u32, text: &str) -> Result<()> {
    check(unsafe { host::span_set(span, field, text.as_ptr(), text.len()) }).map(drop)
}

/// A part of a span's W3C context. When tracing is off, it is the context of the messages.
/// span: what `span_start` returned, or 0 for the attempt's span
/// field: 20 `traceparent`, 21 `tracestate` or 22 `baggage`
pub fn span_get(span: u32, field: u32) -> Result<String> {
    value(|buf, buf_len| unsafe { host::span_get(span, field, buf, buf_len) }).map(text)
}

/// Adds an event to a span.
/// attributes: an attribute list
/// time_ns: Unix nanoseconds; 0 is now
pub fn span_event(span: u32, name: &str, attributes: impl AsRef<[u8]>, time_ns: i64) -> Result<()> {
    let attributes = attributes.as_ref();
    check(unsafe { host::span_event(span, name.as_ptr(), name.len(), attributes.as_ptr(), attributes.len(), time_ns) }).map(drop)
}

/// Links a span to another, of any trace.
/// context: the other span's `traceparent`
/// attributes: an attribute list. `parley.tracestate` is the other span's `tracestate`
pub fn span_link(span: u32, context: &str, attributes: impl AsRef<[u8]>) -> Result<()> {
    let attributes = attributes.as_ref();
    check(unsafe { host::span_link(span, context.as_ptr(), context.len(), attributes.as_ptr(), attributes.len()) }).map(drop)
}

/// Records a measurement. One that is made while the instance starts counts with its first attempt.
/// kind: 1 counter, 2 up-down counter, 3 histogram or 4 gauge. 5 only reports an observable instrument as dropped
/// amount: a decimal number
/// attributes: an attribute list. With `parley.on_commit` = `true`, the measurement counts only if the attempt commits
/// details: a property list that may have `unit`, `description`, the meter's `scope` and `scope_version`, and a histogram's
/// `bounds`, separated by spaces
pub fn metric_record(kind: u32, name: &str, amount: &str, attributes: impl AsRef<[u8]>, details: impl AsRef<[u8]>) -> Result<()> {
    let attributes = attributes.as_ref();
    let details = details.as_ref();
    check(unsafe { host::metric_record(kind, name.as_ptr(), name.len(), amount.as_ptr(), amount.len(), attributes.as_ptr(), attributes.len(), details.as_ptr(), details.len()) }).map(drop)
}

/// Starts a call. The plugin needs the capability `http:ORIGIN` for its URL. The host follows no redirect.
/// method: the method; empty is GET
/// url: an absolute `https` or `http` URL
/// headers: a property list whose names may repeat. `Host`, `Content-Length` and hop-by-hop headers are dropped
pub fn http_start(method: &str, url: &str, headers: impl AsRef<[u8]>, body: impl AsRef<[u8]>) -> Result<u32> {
    let headers = headers.as_ref();
    let body = body.as_ref();
    check(unsafe { host::http_start(method.as_ptr(), method.len(), url.as_ptr(), url.len(), headers.as_ptr(), headers.len(), body.as_ptr(), body.len()) })
}

/// Waits until the whole response of a call has arrived, or the next piece of one that streams. Waiting uses time but no fuel,
/// and does not count towards the limit of host calls.
/// call: what `http_start` returned
/// wait_ms: how long at most; 0 only polls, and -1 waits for the outcome. A positive wait also ends early when another call has
/// advanced
pub fn http_wait(call: u32, wait_ms: i64) -> Result<u32> {
    check(unsafe { host::http_wait(call, wait_ms) })
}

/// A part of the outcome of a call. Reading again sends nothing.
/// call: what `http_start` returned, or 0 for the error of the last `http_start` that failed
/// part: which part, from the table
pub fn http_read(call: u32, part: u32) -> Result<Option<Vec<u8>>> {
    present(value(|buf, buf_len| unsafe { host::http_read(call, part, buf, buf_len) }))
}

/// Cancels a call if it is in flight, and frees its response. An attempt may have 16 open calls by default.
/// call: what `http_start` returned
pub fn http_close(call: u32) -> Result<()> {
    check(unsafe { host::http_close(call) }).map(drop)
}

/// An idempotency key for one action that a message causes: a hash of the namespace, the message's uid and the label, formatted
/// as a UUID.
/// label: names the action, such as `charge`
pub fn message_key(index: u32, label: &str) -> Result<String> {
    value(|buf, buf_len| unsafe { host::message_key(index, label.as_ptr(), label.len(), buf, buf_len) }).map(text)
}

/// Makes the rollback that `parley_handle` is about to return a postponement, which counts neither as a delivery nor as a
/// rollback. The host does the same by itself when a destination was unavailable. A trap, a limit and a denied capability always
/// count.
/// pause_ms: how long until the next attempt, bounded as for `retry_after`; 0 is a backoff of 1 s doubling to 5 min
pub fn postpone(pause_ms: i64) -> Result<()> {
    check(unsafe { host::postpone(pause_ms) }).map(drop)
}

/// The name of the plugin's database; empty if it has none.
pub fn sql_database() -> String {
    value(|buf, buf_len| unsafe { host::sql_database(buf, buf_len) }).map(text).unwrap_or_default()
}

/// Runs one statement in the attempt's transaction and waits for its whole result. A statement that is not allowed, such as
/// COMMIT, ends the attempt as a rollback, and so does a result above its limit.
/// text: the statement, with `$1`, `$2` and so on for its parameters
/// params: a value list
pub fn sql_run(text: &str, params: impl AsRef<[u8]>) -> Result<u32> {
    let params = params.as_ref();
    check(unsafe { host::sql_run(text.as_ptr(), text.len(), params.as_ptr(), params.len()) })
}

/// The outcome of the last `sql_run`, as a value list: the name and the type OID (in decimal) of each column, then NULL, then the
/// values row by row. After ERR_SQL it is the SQLSTATE and the error message, and after any other error it is empty.
pub fn sql_read() -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::sql_read(buf, buf_len) })
}

/// Runs a cryptographic, compression or time zone operation on the host. `compute_read` then has its result, or the text of its
/// error.
/// operation: its name, such as `digest`
/// params: a property list
/// input: the bytes to work on
pub fn compute_run(operation: &str, params: impl AsRef<[u8]>, input: impl AsRef<[u8]>) -> Result<()> {
    let params = params.as_ref();
    let input = input.as_ref();
    check(unsafe { host::compute_run(operation.as_ptr(), operation.len(), params.as_ptr(), params.len(), input.as_ptr(), input.len()) }).map(drop)
}

/// The outcome of the last `compute_run`. It can be read once: after a call whose buffer held it, it is empty.
pub fn compute_read() -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::compute_read(buf, buf_len) })
}

/// Sets the job's result, which is stored with the commit. The last call counts.
/// value: the result, at most the queue's `max_message_size`
pub fn job_result(value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::job_result(value.as_ptr(), value.len()) }).map(drop)
}

/// Reports how far the job is. It is visible within about a second, and is not rolled back.
/// value: the progress, at most 1 KiB
pub fn job_progress(value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::job_progress(value.as_ptr(), value.len()) }).map(drop)
}

/// Appends to the job's output, which readers see at once. Secrets are redacted.
/// chunk: the next bytes of the output
pub fn job_output(chunk: impl AsRef<[u8]>) -> Result<()> {
    let chunk = chunk.as_ref();
    check(unsafe { host::job_output(chunk.as_ptr(), chunk.len()) }).map(drop)
}

/// Sends a signal to a job with the commit. It needs the capability `signal:QUEUE`.
/// queue: a job queue
/// id: the job, which need not exist yet
/// name: the signal's name
/// value: JSON, or empty
pub fn job_signal(queue: &str, id: &str, name: &str, value: impl AsRef<[u8]>) -> Result<()> {
    let value = value.as_ref();
    check(unsafe { host::job_signal(queue.as_ptr(), queue.len(), id.as_ptr(), id.len(), name.as_ptr(), name.len(), value.as_ptr(), value.len()) }).map(drop)
}

/// Cancels a job with the commit. It needs the capability `signal:QUEUE`.
/// queue: a job queue
/// id: the job, which need not exist yet
pub fn job_cancel(queue: &str, id: &str) -> Result<()> {
    check(unsafe { host::job_cancel(queue.as_ptr(), queue.len(), id.as_ptr(), id.len()) }).map(drop)
}

/// Returns the next instruction. If it does not fit, the next call returns it again.
/// buf: for kind, function, command and the length of the text (32 bits each), the function's clock in Unix milliseconds (64
/// bits), all little-endian; then the text, and the data
pub fn workflow_next() -> Result<Vec<u8>> {
    value(|buf, buf_len| unsafe { host::workflow_next(buf, buf_len) })
}

/// Makes a command of the current function.
/// kind: see the table
/// name: of the step, sleep, signal, child or change
/// queue: of a child
/// data: an input, a result or a message
/// number: see the table
pub fn workflow_do(kind: u32, name: &str, queue: &str, data: &str, number: i64) -> Result<u32> {
    check(unsafe { host::workflow_do(kind, name.as_ptr(), name.len(), queue.as_ptr(), queue.len(), data.as_ptr(), data.len(), number) })
}
