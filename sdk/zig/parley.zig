//! The SDK for Parley plugins in Zig: this file is all of it. It is tried with Zig 0.15.
//!
//!     const parley = @import("parley.zig");
//!
//!     export fn parley_handle() i32 {
//!         return parley.run(handle);
//!     }
//!
//!     fn handle() !void {
//!         for (0..parley.messageCount()) |i| {
//!             const body = try parley.messageBody(i);
//!             try parley.queueSend("copies", "", "", "", "", body, 0, 0);
//!         }
//!     }
//!
//! `parley plugin build DIR --out FILE.wasm` compiles main.zig of a folder.
//!
//! The handler gets one unit of work: the messages of one conversation group, or one plain message. What it asks for happens when it
//! returns, in one step with the consumption of the messages, or never: an error rolls back.

const std = @import("std");

/// Memory for what the handler makes. It is free again when the handler has returned, as is all that the functions here return.
pub const allocator = arena.allocator();

var arena = std.heap.ArenaAllocator.init(std.heap.wasm_allocator);
var scratch: [1024]u8 = undefined;

/// Makes one attempt with the handler and returns what parley_handle has to answer.
pub fn run(comptime handler: anytype) i32 {
    defer _ = arena.reset(.retain_capacity);
    refused = null;
    handler() catch |err| switch (@as(anyerror, err)) {
        error.DeadLetter => return dead_letter,
        error.Failed => return rollback,
        error.OutOfMemory => @panic("out of memory"), // the host knows whether the limit was reached
        else => {
            if (err == error.ConversationState and messageCount() == 1) {
                deadLetter("ConversationEnded", @errorName(err)); // no retry can fix it, and rollbacks would turn the queue off
                return dead_letter;
            }
            if (err != (refused orelse error.Failed)) fail(@errorName(err)); // of a refused call the host says more than its number
            return rollback;
        },
    };
    return commit;
}

/// Why the last refused call was refused: an error of the handler's own may have the same name as one of the host.
var refused: ?anyerror = null;

/// That there is no such value is no refusal.
fn absent(err: Error) Error!?[]const u8 {
    if (err != error.NotFound) return err;
    refused = null;
    return null;
}

/// Returned by a handler, it moves all messages of the unit to the dead-letter queue: `return parley.deadLettered("NoPrice", "…")`. Nothing
/// else happens.
pub fn deadLettered(reason: []const u8, description: []const u8) error{DeadLetter} {
    deadLetter(reason, description);
    return error.DeadLetter;
}

/// Returned by a handler, it rolls back with a text.
pub fn failed(text: []const u8) error{Failed} {
    fail(text);
    return error.Failed;
}

/// Returned by a handler, it rolls back without counting a failure. A pause of 0 is the default backoff.
pub fn postponed(pause_ms: i64) (Error || error{Failed}) {
    postpone(pause_ms) catch |err| return err;
    return error.Failed;
}

/// A complete HTTP response. `headers` is a property list.
pub const Response = struct { status: u32, headers: []const u8, body: []const u8 };

/// Makes one HTTP call and waits for the response, whatever its status. `headers` is a property list. The call is at-least-once and is not
/// rolled back, so send `messageKey` as an idempotency key.
pub fn http(method: []const u8, url: []const u8, headers: []const u8, body: []const u8) Error!Response {
    const call = try httpStart(method, url, headers, body);
    defer httpClose(call) catch {};
    return .{
        .status = try httpWait(call, -1),
        .headers = try httpRead(call, part_headers) orelse "",
        .body = try httpRead(call, part_body) orelse "",
    };
}

/// The result of an SQL statement. `values` has them row by row, in PostgreSQL's text form.
pub const Rows = struct { count: u32, columns: []const []const u8, values: []const ?[]const u8 };

const null_length = "\xff\xff\xff\xff";

/// Runs one SQL statement in the attempt's transaction, with `params` as $1, $2 and so on. After error.Sql, `sqlRead` has the SQLSTATE.
pub fn query(statement: []const u8, params: []const ?[]const u8) !Rows {
    var list: std.ArrayList(u8) = .empty;
    for (params) |param| {
        const length: u32 = if (param) |value| @intCast(value.len) else std.math.maxInt(u32);
        try list.appendSlice(allocator, std.mem.asBytes(&length));
        try list.appendSlice(allocator, param orelse "");
    }
    const count = try sqlRun(statement, list.items);
    var rest = try sqlRead();
    var columns: std.ArrayList([]const u8) = .empty;
    while (cutValue(&rest)) |name| : (_ = cutValue(&rest)) try columns.append(allocator, name);
    var values: std.ArrayList(?[]const u8) = .empty;
    while (rest.len > 0) try values.append(allocator, cutValue(&rest));
    return .{ .count = count, .columns = columns.items, .values = values.items };
}

fn cutValue(list: *[]const u8) ?[]const u8 {
    if (!std.mem.startsWith(u8, list.*, null_length)) return cut(list);
    list.* = list.*[null_length.len..];
    return null;
}

/// Has the text of a panic become the message's last error: `pub const panic = parley.panic;` in main.zig.
pub const panic = std.debug.FullPanic(struct {
    fn panic(text: []const u8, _: ?usize) noreturn {
        fail(text);
        @trap();
    }
}.panic);

/// Where bytes are. Zig lets nothing be anywhere, the host wants it inside of the memory.
fn at(bytes: []const u8) [*]const u8 {
    return if (bytes.len == 0) &scratch else bytes.ptr;
}

/// Returns a property list with one property more; "" is the list without any.
pub fn addProperty(list: []const u8, name: []const u8, value: []const u8) ![]const u8 {
    var longer = std.ArrayList(u8).fromOwnedSlice(try allocator.dupe(u8, list));
    for ([_][]const u8{ name, value }) |item| {
        var len: [4]u8 = undefined;
        std.mem.writeInt(u32, &len, @intCast(item.len), .little);
        try longer.appendSlice(allocator, &len);
        try longer.appendSlice(allocator, item);
    }
    return longer.items;
}

/// Takes the next name or value off a property list; null at its end.
pub fn cut(list: *[]const u8) ?[]const u8 {
    if (list.len < 4) return null;
    const len = std.mem.readInt(u32, list.*[0..4], .little);
    if (len > list.len - 4) return null;
    const item = list.*[4 .. 4 + len];
    list.* = list.*[4 + len ..];
    return item;
}

// What follows is made from docs/reference/abi.md, which says more: `go test ./internal/testkit/sdks -update` writes it again.

pub const commit: i32 = 0; // do everything that was staged and consume the messages
pub const rollback: i32 = 1; // undo everything and count a failure; fail gives the text, retry_after the pause
pub const dead_letter: i32 = 2; // move the messages to the dead-letter queue; dead_letter gives reason and description
pub const field_message_id: u32 = 1; // message id
pub const field_session_id: u32 = 2; // session id; empty without a session
pub const field_type: u32 = 3; // message type name
pub const field_conversation: u32 = 4; // conversation handle; empty for a plain message
pub const field_group: u32 = 5; // conversation group id; empty for a plain message
pub const field_service: u32 = 6; // service the message is to; empty for a plain message
pub const field_far_service: u32 = 7; // service at the other end; empty for a plain message
pub const field_contract: u32 = 8; // contract of the conversation; empty for a plain message
pub const field_validation: u32 = 9; // "N", "E" or "X"
pub const field_kind: u32 = 10; // "S" application, "D" EndDialog, "E" Error, "T" DialogTimer
pub const field_queue: u32 = 11; // queue the message was received from, or is on
pub const field_status: u32 = 12; // where it is: locked for the messages of the unit; see docs/reference/abi.md
pub const field_uid: u32 = 13; // identifies the message across retries, forwarding and resubmits
pub const part_headers: u32 = 0; // the response headers, as a property list whose names may repeat
pub const part_body: u32 = 1; // the response body
pub const part_error: u32 = 2; // why the call failed
pub const part_chunk: u32 = 3; // the next bytes of the response body; reading it makes the call stream
pub const part_limit: u32 = 4; // the key of the limit that made the call fail, such as LimitOpen
pub const part_trailers: u32 = 5; // the response trailers, like PartHeaders
pub const part_encoded: u32 = 6; // the headers that decompression removed, like PartHeaders
pub const field_content_type: u32 = 20; // what the body is, such as application/json
pub const field_correlation_id: u32 = 21; // what the message belongs to: of an answer, the id of the question
pub const field_partition_key: u32 = 22; // for other systems
pub const field_reply_to: u32 = 23; // where answers are wanted, such as the name of a queue
pub const field_reply_to_session_id: u32 = 24; // session of the answers
pub const field_subject: u32 = 25; // what the message is about
pub const field_to: u32 = 26; // whom it is for
pub const number_sequence: u32 = 1; // sequence number of the queue
pub const number_message_sequence: u32 = 2; // place in the conversation from 0; -1 for a plain message
pub const number_priority: u32 = 3; // 1 (low) to 10 (high)
pub const number_enqueued: u32 = 4; // when it was accepted, Unix milliseconds
pub const number_expires: u32 = 5; // when it expires, Unix milliseconds; 0: never
pub const number_delivery_count: u32 = 6; // failed deliveries so far
pub const number_attempt: u32 = 7; // number of this attempt at the unit of work, from 1
pub const number_rollbacks: u32 = 8; // consecutive rollbacks, which poison handling counts
pub const number_retained: u32 = 9; // of a row of dialog_retained: 0 received, 1 not consumed yet, 3 sent; 1 for any other message
pub const number_delivery: u32 = 10; // number of this delivery, from 1, as receivers see it; of a message that was looked at its failed deliveries
pub const property_text: u32 = 0; // a text, or bytes
pub const property_integer: u32 = 1; // an integer of 64 bits
pub const property_float: u32 = 2; // a float of 64 bits, neither infinite nor NaN
pub const property_boolean: u32 = 3; // true or false
pub const property_time: u32 = 4; // an instant by RFC 3339
pub const first_seen: u32 = 1073741824; // the number of the first message that queue_peek or dialog_retained found
pub const level_debug: i32 = -4;
pub const level_info: i32 = 0;
pub const level_warn: i32 = 4;
pub const level_error: i32 = 8;
pub const span_name: u32 = 1; // renames it
pub const span_kind: u32 = 2; // internal, server, client, producer or consumer
pub const span_error: u32 = 3; // makes its status Error, with the text as the description
pub const span_ok: u32 = 4; // makes its status Ok, which is final
pub const span_active: u32 = 5; // makes it the active span
pub const span_parent: u32 = 6; // the traceparent of its parent
pub const span_scope: u32 = 7; // the name of the library that made it
pub const span_scope_version: u32 = 8; // the version of that library
pub const span_start_time: u32 = 9; // in Unix nanoseconds
pub const span_end_time: u32 = 10; // ends it at that time, in Unix nanoseconds
pub const span_traceparent: u32 = 20; // its W3C context
pub const span_tracestate: u32 = 21; // that of the messages
pub const span_baggage: u32 = 22; // that of the messages
pub const attribute_array: u32 = 16; // added to the type of an array's items
pub const metric_counter: u32 = 1; // adds a value of 0 or more
pub const metric_up_down_counter: u32 = 2; // adds any value
pub const metric_histogram: u32 = 3; // counts the value in a bucket
pub const metric_gauge: u32 = 4; // keeps the last value
pub const metric_observable: u32 = 5; // is not supported: the host logs its name

/// Why the host refused a call.
pub const Error = error{
    Fault, // a pointer with its length lies outside the memory of the guest
    Index, // there is no message or span of that number
    Field, // there is no field of that number
    NotFound, // there is no property, state or config value of that name
    Invalid, // a value is refused: no UTF-8, out of range, not in the form asked for
    NotAvailable, // this version of Parley reserves the function but does not have it yet
    NoState, // the message is plain: without a conversation group there is no state
    UnknownConversation, // the conversation handle names no endpoint of this queue (8426)
    ConversationState, // the conversation is not in a state that allows it (8427, 8429, 8458)
    UnknownQueue, // there is no such queue or topic
    UnknownService, // there is no such service (8423)
    UnknownContract, // there is no such contract (8425)
    Type, // the contract does not let this side send that type (8431, 8432, 8434)
    TooLarge, // body and properties, or the properties alone, are larger than allowed
    Denied, // the plugin has no capability for it
    Refused, // the broker refuses it for another reason; roll back
    NoUnit, // there is no unit of work: parley_handle was not called yet, or has returned
    Format, // the body is not of the format that it was to be read as
    TooDeep, // the body is nested deeper than the host reads
    Unreachable, // the HTTP request was not sent
    NoAnswer, // the HTTP request got no complete response, and may have taken effect
    Sql, // the SQL statement failed
    NoJob, // the message is not a job; its queue needs the setting jobs: {}
    OutOfMemory,
    Unknown, // a later version of Parley has more
};

fn check(answer: i32) Error!u32 {
    if (answer >= 0) return @intCast(answer);
    const err = switch (answer) {
        -1 => error.Fault,
        -2 => error.Index,
        -3 => error.Field,
        -4 => error.NotFound,
        -5 => error.Invalid,
        -6 => error.NotAvailable,
        -7 => error.NoState,
        -8 => error.UnknownConversation,
        -9 => error.ConversationState,
        -10 => error.UnknownQueue,
        -11 => error.UnknownService,
        -12 => error.UnknownContract,
        -13 => error.Type,
        -14 => error.TooLarge,
        -15 => error.Denied,
        -16 => error.Refused,
        -17 => error.NoUnit,
        -18 => error.Format,
        -19 => error.TooDeep,
        -20 => error.Unreachable,
        -21 => error.NoAnswer,
        -22 => error.Sql,
        -23 => error.NoJob,
        else => error.Unknown,
    };
    refused = err;
    return err;
}

const host = struct {
    extern "parley_v1" fn message_count() i32;
    extern "parley_v1" fn message_field(u32, u32, [*]u8, usize) i32;
    extern "parley_v1" fn message_number(u32, u32, *align(1) i64) i32;
    extern "parley_v1" fn message_property(u32, [*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn message_property_type(u32, [*]const u8, usize) i32;
    extern "parley_v1" fn message_properties(u32, [*]u8, usize) i32;
    extern "parley_v1" fn message_body(u32, [*]u8, usize) i32;
    extern "parley_v1" fn message_json(u32, [*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn message_json_offset(u32) i32;
    extern "parley_v1" fn dialog_begin([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, i64, [*]u8, usize) i32;
    extern "parley_v1" fn dialog_send([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn dialog_end([*]const u8, usize) i32;
    extern "parley_v1" fn dialog_end_error([*]const u8, usize, i32, [*]const u8, usize) i32;
    extern "parley_v1" fn dialog_move([*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn dialog_retained([*]const u8, usize) i32;
    extern "parley_v1" fn timer_after([*]const u8, usize, i64) i32;
    extern "parley_v1" fn timer_cron([*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn timer_cancel([*]const u8, usize) i32;
    extern "parley_v1" fn state_get([*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn state_put([*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn state_delete([*]const u8, usize) i32;
    extern "parley_v1" fn queue_send([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, i64, i64) i32;
    extern "parley_v1" fn topic_publish([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, i64, i64) i32;
    extern "parley_v1" fn send_property([*]const u8, usize, u32, [*]const u8, usize) i32;
    extern "parley_v1" fn send_field(u32, [*]const u8, usize) i32;
    extern "parley_v1" fn queue_peek([*]const u8, usize, i64, u32) i32;
    extern "parley_v1" fn conversation_end([*]const u8, usize, [*]const u8, usize, i32, [*]const u8, usize) i32;
    extern "parley_v1" fn queue_enable([*]const u8, usize, i64) i32;
    extern "parley_v1" fn dead_letter([*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn message_dead_letter(u32, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn message_defer(u32) i32;
    extern "parley_v1" fn message_retry(u32, [*]const u8, usize, i64) i32;
    extern "parley_v1" fn retry_after(i64) i32;
    extern "parley_v1" fn fail([*]const u8, usize) i32;
    extern "parley_v1" fn log(i32, [*]const u8, usize) i32;
    extern "parley_v1" fn config([*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn secret([*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn now() i64;
    extern "parley_v1" fn random([*]u8, usize) i32;
    extern "parley_v1" fn traceparent([*]u8, usize) i32;
    extern "parley_v1" fn span_start([*]const u8, usize) i32;
    extern "parley_v1" fn span_end(u32) i32;
    extern "parley_v1" fn span_attribute(u32, [*]const u8, usize, u32, [*]const u8, usize) i32;
    extern "parley_v1" fn span_set(u32, u32, [*]const u8, usize) i32;
    extern "parley_v1" fn span_get(u32, u32, [*]u8, usize) i32;
    extern "parley_v1" fn span_event(u32, [*]const u8, usize, [*]const u8, usize, i64) i32;
    extern "parley_v1" fn span_link(u32, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn metric_record(u32, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn http_start([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn http_wait(u32, i64) i32;
    extern "parley_v1" fn http_read(u32, u32, [*]u8, usize) i32;
    extern "parley_v1" fn http_close(u32) i32;
    extern "parley_v1" fn message_key(u32, [*]const u8, usize, [*]u8, usize) i32;
    extern "parley_v1" fn postpone(i64) i32;
    extern "parley_v1" fn sql_database([*]u8, usize) i32;
    extern "parley_v1" fn sql_run([*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn sql_read([*]u8, usize) i32;
    extern "parley_v1" fn compute_run([*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn compute_read([*]u8, usize) i32;
    extern "parley_v1" fn job_result([*]const u8, usize) i32;
    extern "parley_v1" fn job_progress([*]const u8, usize) i32;
    extern "parley_v1" fn job_output([*]const u8, usize) i32;
    extern "parley_v1" fn job_signal([*]const u8, usize, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn job_cancel([*]const u8, usize, [*]const u8, usize) i32;
    extern "parley_v1" fn workflow_next([*]u8, usize) i32;
    extern "parley_v1" fn workflow_do(u32, [*]const u8, usize, [*]const u8, usize, [*]const u8, usize, i64) i32;
};

/// The number of messages in this unit of work, 1 or more. It is 0 inside `_initialize`, where there is no unit yet.
pub fn messageCount() u32 {
    return @intCast(host.message_count());
}

/// A text of a message.
/// field: which text, from the table
pub fn messageField(index: usize, field: u32) Error![]const u8 {
    const n = try check(host.message_field(@intCast(index), field, &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_field(@intCast(index), field, buf.ptr, buf.len);
    return buf;
}

/// A number of a message.
/// number: which number, from the table
pub fn messageNumber(index: usize, number: u32) Error!i64 {
    var out: i64 = 0;
    _ = try check(host.message_number(@intCast(index), number, &out));
    return out;
}

/// One property: the sender's, or one that the system added (its name begins with `parley.`).
/// name: the property's name; it must match byte for byte
pub fn messageProperty(index: usize, name: []const u8) Error!?[]const u8 {
    const n = check(host.message_property(@intCast(index), at(name), name.len, &scratch, scratch.len)) catch |err| return absent(err);
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_property(@intCast(index), at(name), name.len, buf.ptr, buf.len);
    return buf;
}

/// The type of one property. `message_property` gives its value as text, whatever the type.
/// name: the property's name; it must match byte for byte
pub fn messagePropertyType(index: usize, name: []const u8) Error!u32 {
    return check(host.message_property_type(@intCast(index), at(name), name.len));
}

/// All of the sender's own properties, as a property list, which can be sent on as it is. What the system added is not in it. The
/// list has no types: in a copy every value is a text, unless `send_property` gives it its type again.
pub fn messageProperties(index: usize) Error![]const u8 {
    const n = try check(host.message_properties(@intCast(index), &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_properties(@intCast(index), buf.ptr, buf.len);
    return buf;
}

/// The body, byte for byte.
pub fn messageBody(index: usize) Error![]const u8 {
    const n = try check(host.message_body(@intCast(index), &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_body(@intCast(index), buf.ptr, buf.len);
    return buf;
}

/// The members of a JSON body that the guest names, as a smaller JSON document. The host checks the whole body and reads it many
/// times faster than a guest does; the guest decodes what is left.
/// spec: which members, UTF-8 of at most 64 KiB and 100 levels; empty is the whole document
pub fn messageJson(index: usize, spec: []const u8) Error![]const u8 {
    const n = try check(host.message_json(@intCast(index), at(spec), spec.len, &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_json(@intCast(index), at(spec), spec.len, buf.ptr, buf.len);
    return buf;
}

/// Where a body stops being JSON, after ERR_FORMAT or ERR_TOO_DEEP.
pub fn messageJsonOffset(index: usize) Error!u32 {
    return check(host.message_json_offset(@intCast(index)));
}

/// Begins a dialog. It exists once the unit commits; until then its handle can be sent on and ended.
/// from: the service it is from; the plugin's own queue must serve it
/// to: the service it is to; it need not exist yet
/// contract: the contract; empty is DEFAULT
/// group: the name of the conversation group to join or create; empty is a new one
/// lifetime_ms: how long it lives; 0 or -1 is until it is ended
pub fn dialogBegin(from: []const u8, to: []const u8, contract: []const u8, group: []const u8, lifetime_ms: i64) Error![]const u8 {
    const n = try check(host.dialog_begin(at(from), from.len, at(to), to.len, at(contract), contract.len, at(group), group.len, lifetime_ms, &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.dialog_begin(at(from), from.len, at(to), to.len, at(contract), contract.len, at(group), group.len, lifetime_ms, buf.ptr, buf.len);
    return buf;
}

/// Sends a message on a conversation. Messages of one conversation arrive once and in the order they were sent.
/// conversation: the handle; empty is that of the first message
/// type: the message type; empty is DEFAULT
/// props: properties, as a property list
pub fn dialogSend(conversation: []const u8, typ: []const u8, props: []const u8, body: []const u8) Error!void {
    _ = try check(host.dialog_send(at(conversation), conversation.len, at(typ), typ.len, at(props), props.len, at(body), body.len));
}

/// Ends this side of a conversation. The far side receives an EndDialog message.
/// conversation: the handle; empty is that of the first message
pub fn dialogEnd(conversation: []const u8) Error!void {
    _ = try check(host.dialog_end(at(conversation), conversation.len));
}

/// Ends a conversation with an error. The far side receives an Error message with code and text.
/// conversation: the handle; empty is that of the first message
/// code: above 0
/// text: the description, UTF-8, not empty, at most 3,000 characters
pub fn dialogEndError(conversation: []const u8, code: i32, text: []const u8) Error!void {
    _ = try check(host.dialog_end_error(at(conversation), conversation.len, code, at(text), text.len));
}

/// Moves a conversation to another conversation group of the same service. A group that does not exist is made.
/// conversation: the handle; empty is that of the first message
/// group: the name of the group
pub fn dialogMove(conversation: []const u8, group: []const u8) Error!void {
    _ = try check(host.dialog_move(at(conversation), conversation.len, at(group), group.len));
}

/// Looks at what retention keeps of a conversation: what was received, what waits (the messages of this unit included), what was
/// sent, oldest first. The rows are messages, numbered from 0x40000000; number 9 of each is its status. It waits for the broker.
/// A compensating handler walks them from the last to the first.
/// conversation: the handle, of a message of this unit; empty is that of the first message
pub fn dialogRetained(conversation: []const u8) Error!u32 {
    return check(host.dialog_retained(at(conversation), conversation.len));
}

/// Sets or replaces the timer.
/// conversation: the handle; empty is that of the first message
/// after_ms: how long after the commit it fires; 0 cancels
pub fn timerAfter(conversation: []const u8, after_ms: i64) Error!void {
    _ = try check(host.timer_after(at(conversation), conversation.len, after_ms));
}

/// Sets a repeating timer.
/// conversation: the handle; empty is that of the first message
/// spec: a cron specification, not empty
/// zone: an IANA time zone; empty is UTC
pub fn timerCron(conversation: []const u8, spec: []const u8, zone: []const u8) Error!void {
    _ = try check(host.timer_cron(at(conversation), conversation.len, at(spec), spec.len, at(zone), zone.len));
}

/// Cancels the timer, and withdraws a firing that still waits. It is not an error when there is none.
/// conversation: the handle; empty is that of the first message
pub fn timerCancel(conversation: []const u8) Error!void {
    _ = try check(host.timer_cancel(at(conversation), conversation.len));
}

/// The value of a key, with what this attempt has staged taken into account.
pub fn stateGet(key: []const u8) Error!?[]const u8 {
    const n = check(host.state_get(at(key), key.len, &scratch, scratch.len)) catch |err| return absent(err);
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.state_get(at(key), key.len, buf.ptr, buf.len);
    return buf;
}

/// Sets a key.
/// key: the key, UTF-8, not empty
/// value: the value; it may be empty
pub fn statePut(key: []const u8, value: []const u8) Error!void {
    _ = try check(host.state_put(at(key), key.len, at(value), value.len));
}

/// Removes a key. It is not an error when it is not there.
/// key: the key, UTF-8, not empty
pub fn stateDelete(key: []const u8) Error!void {
    _ = try check(host.state_delete(at(key), key.len));
}

/// Sends a plain message to a queue, or one of a session. A plugin that is confined needs the capability `queue:NAME`.
/// type: the message type; empty is DEFAULT
/// id: the message id; empty: the host makes one
/// session: the session id; empty: none
/// props: properties, as a property list. `parley.priority` gives a job its priority
/// delay_ms: it becomes ready this long after the commit
/// ttl_ms: it expires this long after it became ready; 0 never
pub fn queueSend(queue: []const u8, typ: []const u8, id: []const u8, session: []const u8, props: []const u8, body: []const u8, delay_ms: i64, ttl_ms: i64) Error!void {
    _ = try check(host.queue_send(at(queue), queue.len, at(typ), typ.len, at(id), id.len, at(session), session.len, at(props), props.len, at(body), body.len, delay_ms, ttl_ms));
}

/// Publishes a message to a topic; parameters, result and errors as for `queue_send`, which takes topics too. Subscription rules
/// are evaluated after the commit.
pub fn topicPublish(topic: []const u8, typ: []const u8, id: []const u8, session: []const u8, props: []const u8, body: []const u8, delay_ms: i64, ttl_ms: i64) Error!void {
    _ = try check(host.topic_publish(at(topic), topic.len, at(typ), typ.len, at(id), id.len, at(session), session.len, at(props), props.len, at(body), body.len, delay_ms, ttl_ms));
}

/// A property with a type for the next message: that of the next call of `dialog_send` or `queue_send`, whether it succeeds or
/// not. It takes the place of a property of the same name in that call's list. Text properties do not need it.
/// name: the property's name
/// type: its type, as `message_property_type` returns it
/// value: its value as text; `1.50` and times of other zones are taken too
pub fn sendProperty(name: []const u8, typ: u32, value: []const u8) Error!void {
    _ = try check(host.send_property(at(name), name.len, typ, at(value), value.len));
}

/// A standard property, such as the subject, for the next message, in the way of `send_property`.
/// field: which one, 20 to 26 of the table of `message_field`
/// text: what it says, UTF-8
pub fn sendField(field: u32, text: []const u8) Error!void {
    _ = try check(host.send_field(field, at(text), text.len));
}

/// Looks at messages of a queue, whatever their status, also while it is off. Nothing is received, locked or counted. It waits
/// for the broker.
/// queue: the queue, or a sub-queue such as `jobs/$DeadLetterQueue`
/// from: the lowest sequence number to look at
/// max: how many messages at most, 1 to 100
pub fn queuePeek(queue: []const u8, from: i64, max: u32) Error!u32 {
    return check(host.queue_peek(at(queue), queue.len, from, max));
}

/// Ends a conversation of another queue with an error. It happens after the unit's commit, at least once; a conversation that has
/// ended by then is not an error. Commands to one queue happen in the order they were staged.
/// queue: the queue the conversation belongs to
/// conversation: the handle on that queue's side
/// code: above 0
/// text: the description, UTF-8, not empty, at most 3,000 characters
pub fn conversationEnd(queue: []const u8, conversation: []const u8, code: i32, text: []const u8) Error!void {
    _ = try check(host.conversation_end(at(queue), queue.len, at(conversation), conversation.len, code, at(text), text.len));
}

/// Turns a queue ON, after the unit's commit and after the commands staged before it for that queue. The epoch of a queue grows
/// each time it is turned ON; the queue is turned ON only while its epoch is the one given, so that this happens once however
/// often the command is repeated.
/// epoch: the queue's epoch, as its `queue_disabled` event tells it
pub fn queueEnable(queue: []const u8, epoch: i64) Error!void {
    _ = try check(host.queue_enable(at(queue), queue.len, epoch));
}

/// Why the messages are dead-lettered, for when `parley_handle` returns 2.
/// reason: a short name, such as `NoRepository`
/// description: a text
pub fn deadLetter(reason: []const u8, description: []const u8) void {
    _ = host.dead_letter(at(reason), reason.len, at(description), description.len);
}

/// Makes a dead letter of one message of the unit. This one does stage: it happens when `parley_handle` returns 0, in one step
/// with the consumption of the unit's other messages and with all else that was staged; with any other result it does not. The
/// last call for a message counts. It is one of the staged effects, with the bytes of its two texts.
/// index: which message of the unit
/// reason: a short name, such as `NoRepository`
/// description: a text
pub fn messageDeadLetter(index: usize, reason: []const u8, description: []const u8) Error!void {
    _ = try check(host.message_dead_letter(@intCast(index), at(reason), reason.len, at(description), description.len));
}

/// Sets a message of the unit aside, to be received by its sequence number only. As `message_dead_letter` it stages: it happens
/// when `parley_handle` returns 0, while the unit's other messages are consumed. Of these functions the last call for a message
/// counts. The number is number 1 of `message_number`.
/// index: which message of the unit
pub fn messageDefer(index: usize) Error!void {
    _ = try check(host.message_defer(@intCast(index)));
}

/// Stages a failure of one message, as `message_dead_letter` stages its dead letter.
/// index: which message of the unit
/// text: its last error
/// pause_ms: as for `retry_after`; −1 is the queue's backoff
pub fn messageRetry(index: usize, text: []const u8, pause_ms: i64) Error!void {
    _ = try check(host.message_retry(@intCast(index), at(text), text.len, pause_ms));
}

/// How long to wait before the next attempt, for when the attempt rolls back, instead of the queue's backoff. It is capped at one
/// day, or at the queue's longest backoff (`retry`) if that is longer. `peek` shows when the backoff ends.
/// pause_ms: the pause
pub fn retryAfter(pause_ms: i64) Error!void {
    _ = try check(host.retry_after(pause_ms));
}

/// The text of the error, for when the attempt rolls back. It is shown as the message's last error. Without it the error says
/// what the handler returned and which of its calls failed last.
pub fn fail(text: []const u8) void {
    _ = host.fail(at(text), text.len);
}

/// Writes a line to the attempt's log. It is in the host's log at once, as is each line of stdout and stderr when it ends, and
/// joins the active span. It is kept whatever the outcome.
/// level: -4 debug, 0 information, 4 warning, 8 error
/// text: the line
pub fn log(level: i32, text: []const u8) void {
    _ = host.log(level, at(text), text.len);
}

/// A value of the plugin's configuration. It may be called inside `_initialize`. The key `:memory` gives `limits.memory` in
/// bytes.
pub fn config(key: []const u8) Error!?[]const u8 {
    const n = check(host.config(at(key), key.len, &scratch, scratch.len)) catch |err| return absent(err);
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.config(at(key), key.len, buf.ptr, buf.len);
    return buf;
}

/// A secret of the plugin, such as a key with which it signs what it sends. The config file says where it is, and a manifest that
/// lists capabilities must request `secret:NAME`. It may be called inside `_initialize`. Secrets are redacted from the guest's
/// log, output, errors, reasons, spans and metrics.
/// name: the secret's name
pub fn secret(name: []const u8) Error!?[]const u8 {
    const n = check(host.secret(at(name), name.len, &scratch, scratch.len)) catch |err| return absent(err);
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.secret(at(name), name.len, buf.ptr, buf.len);
    return buf;
}

/// The host's clock, Unix nanoseconds. Errors: none. A plugin that is confined and lacks the capability `clock` is stopped here,
/// with the outcome CapabilityDenied. For such a plugin, WASI's wall clock stands still at the start of the attempt.
pub fn now() i64 {
    return host.now();
}

/// Fills a buffer with random bytes. A plugin that is confined and lacks the capability `random` is stopped here, with the
/// outcome CapabilityDenied, as it is at WASI's `random_get`. Both are allowed while an instance starts.
/// buf: what to fill, at most 65,536 bytes
pub fn random(buf: []u8) Error!void {
    _ = try check(host.random(buf.ptr, buf.len));
}

/// The W3C trace context of this attempt's span. Messages that are sent carry it without the guest's help.
pub fn traceparent() Error![]const u8 {
    const n = try check(host.traceparent(&scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.traceparent(buf.ptr, buf.len);
    return buf;
}

/// Opens a child of the active span, and makes it active. Spans still open end with the attempt, with the status Error if that
/// failed.
/// name: the span's name
pub fn spanStart(name: []const u8) u32 {
    return @intCast(host.span_start(at(name), name.len));
}

/// Ends a span. If it was active, its nearest open ancestor becomes active. Ending it again changes nothing.
/// span: what `span_start` returned
pub fn spanEnd(span: u32) Error!void {
    _ = try check(host.span_end(span));
}

/// Sets an attribute of a span.
/// span: what `span_start` returned, or 0 for the attempt's span
/// type: 0 text, 1 integer, 2 float or 3 boolean; 16 more for an array of them
/// value: the value as text; of an array, a value list
pub fn spanAttribute(span: u32, key: []const u8, typ: u32, value: []const u8) Error!void {
    _ = try check(host.span_attribute(span, at(key), key.len, typ, at(value), value.len));
}

/// Sets the status or another field of a span, or makes it active.
/// span: what `span_start` returned, or 0 for the attempt's span
/// field: which one, from the table
pub fn spanSet(span: u32, field: u32, text: []const u8) Error!void {
    _ = try check(host.span_set(span, field, at(text), text.len));
}

/// A part of a span's W3C context. When tracing is off, it is the context of the messages.
/// span: what `span_start` returned, or 0 for the attempt's span
/// field: 20 `traceparent`, 21 `tracestate` or 22 `baggage`
pub fn spanGet(span: u32, field: u32) Error![]const u8 {
    const n = try check(host.span_get(span, field, &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.span_get(span, field, buf.ptr, buf.len);
    return buf;
}

/// Adds an event to a span.
/// attributes: an attribute list
/// time_ns: Unix nanoseconds; 0 is now
pub fn spanEvent(span: u32, name: []const u8, attributes: []const u8, time_ns: i64) Error!void {
    _ = try check(host.span_event(span, at(name), name.len, at(attributes), attributes.len, time_ns));
}

/// Links a span to another, of any trace.
/// context: the other span's `traceparent`
/// attributes: an attribute list. `parley.tracestate` is the other span's `tracestate`
pub fn spanLink(span: u32, context: []const u8, attributes: []const u8) Error!void {
    _ = try check(host.span_link(span, at(context), context.len, at(attributes), attributes.len));
}

/// Records a measurement. One that is made while the instance starts counts with its first attempt.
/// kind: 1 counter, 2 up-down counter, 3 histogram or 4 gauge. 5 only reports an observable instrument as dropped
/// amount: a decimal number
/// attributes: an attribute list. With `parley.on_commit` = `true`, the measurement counts only if the attempt commits
/// details: a property list that may have `unit`, `description`, the meter's `scope` and `scope_version`, and a histogram's
/// `bounds`, separated by spaces
pub fn metricRecord(kind: u32, name: []const u8, amount: []const u8, attributes: []const u8, details: []const u8) Error!void {
    _ = try check(host.metric_record(kind, at(name), name.len, at(amount), amount.len, at(attributes), attributes.len, at(details), details.len));
}

/// Starts a call. The plugin needs the capability `http:ORIGIN` for its URL. The host follows no redirect.
/// method: the method; empty is GET
/// url: an absolute `https` or `http` URL
/// headers: a property list whose names may repeat. `Host`, `Content-Length` and hop-by-hop headers are dropped
pub fn httpStart(method: []const u8, url: []const u8, headers: []const u8, body: []const u8) Error!u32 {
    return check(host.http_start(at(method), method.len, at(url), url.len, at(headers), headers.len, at(body), body.len));
}

/// Waits until the whole response of a call has arrived, or the next piece of one that streams. Waiting uses time but no fuel,
/// and does not count towards the limit of host calls.
/// call: what `http_start` returned
/// wait_ms: how long at most; 0 only polls, and -1 waits for the outcome. A positive wait also ends early when another call has
/// advanced
pub fn httpWait(call: u32, wait_ms: i64) Error!u32 {
    return check(host.http_wait(call, wait_ms));
}

/// A part of the outcome of a call. Reading again sends nothing.
/// call: what `http_start` returned, or 0 for the error of the last `http_start` that failed
/// part: which part, from the table
pub fn httpRead(call: u32, part: u32) Error!?[]const u8 {
    const n = check(host.http_read(call, part, &scratch, scratch.len)) catch |err| return absent(err);
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.http_read(call, part, buf.ptr, buf.len);
    return buf;
}

/// Cancels a call if it is in flight, and frees its response. An attempt may have 16 open calls by default.
/// call: what `http_start` returned
pub fn httpClose(call: u32) Error!void {
    _ = try check(host.http_close(call));
}

/// An idempotency key for one action that a message causes: a hash of the namespace, the message's uid and the label, formatted
/// as a UUID.
/// label: names the action, such as `charge`
pub fn messageKey(index: usize, label: []const u8) Error![]const u8 {
    const n = try check(host.message_key(@intCast(index), at(label), label.len, &scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.message_key(@intCast(index), at(label), label.len, buf.ptr, buf.len);
    return buf;
}

/// Makes the rollback that `parley_handle` is about to return a postponement, which counts neither as a delivery nor as a
/// rollback. The host does the same by itself when a destination was unavailable. A trap, a limit and a denied capability always
/// count.
/// pause_ms: how long until the next attempt, bounded as for `retry_after`; 0 is a backoff of 1 s doubling to 5 min
pub fn postpone(pause_ms: i64) Error!void {
    _ = try check(host.postpone(pause_ms));
}

/// The name of the plugin's database; empty if it has none.
pub fn sqlDatabase() Error![]const u8 {
    const n = try check(host.sql_database(&scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.sql_database(buf.ptr, buf.len);
    return buf;
}

/// Runs one statement in the attempt's transaction and waits for its whole result. A statement that is not allowed, such as
/// COMMIT, ends the attempt as a rollback, and so does a result above its limit.
/// text: the statement, with `$1`, `$2` and so on for its parameters
/// params: a value list
pub fn sqlRun(text: []const u8, params: []const u8) Error!u32 {
    return check(host.sql_run(at(text), text.len, at(params), params.len));
}

/// The outcome of the last `sql_run`, as a value list: the name and the type OID (in decimal) of each column, then NULL, then the
/// values row by row. After ERR_SQL it is the SQLSTATE and the error message, and after any other error it is empty.
pub fn sqlRead() Error![]const u8 {
    const n = try check(host.sql_read(&scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.sql_read(buf.ptr, buf.len);
    return buf;
}

/// Runs a cryptographic, compression or time zone operation on the host. `compute_read` then has its result, or the text of its
/// error.
/// operation: its name, such as `digest`
/// params: a property list
/// input: the bytes to work on
pub fn computeRun(operation: []const u8, params: []const u8, input: []const u8) Error!void {
    _ = try check(host.compute_run(at(operation), operation.len, at(params), params.len, at(input), input.len));
}

/// The outcome of the last `compute_run`. It can be read once: after a call whose buffer held it, it is empty.
pub fn computeRead() Error![]const u8 {
    const n = try check(host.compute_read(&scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.compute_read(buf.ptr, buf.len);
    return buf;
}

/// Sets the job's result, which is stored with the commit. The last call counts.
/// value: the result, at most the queue's `max_message_size`
pub fn jobResult(value: []const u8) Error!void {
    _ = try check(host.job_result(at(value), value.len));
}

/// Reports how far the job is. It is visible within about a second, and is not rolled back.
/// value: the progress, at most 1 KiB
pub fn jobProgress(value: []const u8) Error!void {
    _ = try check(host.job_progress(at(value), value.len));
}

/// Appends to the job's output, which readers see at once. Secrets are redacted.
/// chunk: the next bytes of the output
pub fn jobOutput(chunk: []const u8) Error!void {
    _ = try check(host.job_output(at(chunk), chunk.len));
}

/// Sends a signal to a job with the commit. It needs the capability `signal:QUEUE`.
/// queue: a job queue
/// id: the job, which need not exist yet
/// name: the signal's name
/// value: JSON, or empty
pub fn jobSignal(queue: []const u8, id: []const u8, name: []const u8, value: []const u8) Error!void {
    _ = try check(host.job_signal(at(queue), queue.len, at(id), id.len, at(name), name.len, at(value), value.len));
}

/// Cancels a job with the commit. It needs the capability `signal:QUEUE`.
/// queue: a job queue
/// id: the job, which need not exist yet
pub fn jobCancel(queue: []const u8, id: []const u8) Error!void {
    _ = try check(host.job_cancel(at(queue), queue.len, at(id), id.len));
}

/// Returns the next instruction. If it does not fit, the next call returns it again.
/// buf: for kind, function, command and the length of the text (32 bits each), the function's clock in Unix milliseconds (64
/// bits), all little-endian; then the text, and the data
pub fn workflowNext() Error![]const u8 {
    const n = try check(host.workflow_next(&scratch, scratch.len));
    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);
    const buf = try allocator.alloc(u8, n);
    _ = host.workflow_next(buf.ptr, buf.len);
    return buf;
}

/// Makes a command of the current function.
/// kind: see the table
/// name: of the step, sleep, signal, child or change
/// queue: of a child
/// data: an input, a result or a message
/// number: see the table
pub fn workflowDo(kind: u32, name: []const u8, queue: []const u8, data: []const u8, number: i64) Error!u32 {
    return check(host.workflow_do(kind, at(name), name.len, at(queue), queue.len, at(data), data.len, number));
}
