//! The handler of the behaviour suite in Zig: see ../go/main.go.

const std = @import("std");
const parley = @import("parley.zig");

pub const panic = parley.panic;

export fn parley_handle() i32 {
    return parley.run(handle);
}

const Verb = enum { everything, facts, sort, call, query, job, postpone, refused, spans, handled, fail, later, dead, crash, spin, allocate, flood };

fn handle() !void {
    const typ = try parley.messageField(0, parley.field_type);
    const verb = std.meta.stringToEnum(Verb, typ) orelse
        return parley.dialogSend("", typ, try parley.messageProperties(0), try parley.messageBody(0));
    switch (verb) {
        .everything => try everything(),
        .facts => try facts(),
        .sort => try sort(),
        .call => try call(),
        .query => try query(),
        .job => {
            try parley.jobProgress("50");
            try parley.jobOutput("page 📄");
            try parley.jobResult("{\"pages\":3}");
        },
        .postpone => return parley.postponed(1500),
        .refused => try nowhere(),
        .spans => {
            try parley.spanAttribute(0, "customer", parley.property_text, "c-1");
            _ = parley.spanStart("outer");
            const a = parley.spanStart("a");
            try parley.spanAttribute(a, "amount", parley.property_integer, "5");
            parley.log(parley.level_info, "in a");
            try parley.spanSet(a, parley.span_error, "declined");
            try parley.spanEnd(a);
            _ = parley.spanStart("b");
        },
        .handled => nowhere() catch |err| try own(if (err == error.UnknownQueue) "-10" else @errorName(err)),
        .fail => return parley.failed("there is no stock"),
        .later => {
            try parley.retryAfter(1500);
            return parley.failed("not yet");
        },
        .dead => return parley.deadLettered("Bad", "it is bad"),
        .crash => @panic("boom"),
        .spin => {
            var i: u32 = 0;
            while (true) @as(*volatile u32, &i).* +%= 1;
        },
        .allocate => while (true) {
            (try parley.allocator.alloc(u8, 1 << 20))[0] = 1;
        },
        .flood => while (true) try own(""),
    }
}

fn own(body: []const u8) !void {
    try parley.queueSend("own", "", "", "", "", body, 0, 0);
}

fn nowhere() !void {
    try parley.queueSend("nowhere", "", "", "", "", "", 0, 0);
}

fn everything() !void {
    const left = try parley.stateGet("left") orelse "";
    const list = try parley.addProperty(try parley.addProperty("", "a", "1"), "b", "2");
    const dialog = try parley.dialogBegin("//shop/Inventory", "//shop/Audit", "", "", -1);
    try parley.statePut("left", try std.mem.concat(parley.allocator, u8, &.{ left, "!" }));
    try parley.stateDelete("gone");
    try parley.dialogSend(dialog, "//shop/Note", list, "first");
    try parley.dialogEnd(dialog);
    try parley.timerAfter("", 1500);
    try parley.timerCron("", "@daily", "Europe/Stockholm");
    try parley.timerCancel("");
    try parley.dialogMove("", "g-9");
    try parley.sendProperty("qty", parley.property_integer, "9");
    try parley.sendField(parley.field_subject, "order");
    try parley.queueSend("triaged", "//t", "m", "s", list, "second", 1000, 2000);
    try parley.dialogEndError("", 127, "enough");
}

fn facts() !void {
    const json = try parley.messageJson(0, "{a}"); // {"a":7}
    const text = try std.fmt.allocPrint(parley.allocator, "{d} {s} {s} {s} {s} {d} {d} {s} {s} {} {s} {d} {d}", .{
        parley.messageCount(),
        try parley.messageField(0, parley.field_message_id),
        try parley.messageField(0, parley.field_session_id),
        try parley.messageField(0, parley.field_kind),
        try parley.messageField(0, parley.field_group),
        try parley.messageNumber(0, parley.number_sequence),
        try parley.messageNumber(0, parley.number_message_sequence),
        (try parley.messageProperty(0, "名")).?,
        (try parley.config("greeting")).?,
        try parley.stateGet("none") != null,
        json[5 .. json.len - 1],
        (try parley.traceparent()).len,
        parley.now(),
    });
    parley.log(parley.level_warn, text);
}

fn call() !void {
    const headers = try parley.addProperty("", "Idempotency-Key", try parley.messageKey(0, "charge"));
    var response = try parley.http("POST", try parley.messageBody(0), headers, "ping");
    if (response.status != 200) return parley.failed("not accepted");
    var kind: []const u8 = "";
    while (parley.cut(&response.headers)) |name| {
        const value = parley.cut(&response.headers).?;
        if (std.mem.eql(u8, name, "A-Kind")) kind = value;
    }
    try parley.queueSend("own", kind, "", "", "", response.body, 0, 0);
}

fn query() !void {
    const rows = try parley.query(try parley.messageBody(0), &.{ "é", null, "" });
    try parley.queueSend("own", "", "", "", "", try std.fmt.allocPrint(parley.allocator, "{d}{d}", .{ rows.count, rows.columns.len }), 0, 0);
    for (rows.values) |value| try parley.queueSend("own", "", "", "", "", value orelse "null", 0, 0);
}

fn sort() !void {
    for (0..parley.messageCount()) |i| {
        const body = try parley.messageBody(i);
        if (std.mem.eql(u8, body, "bad")) {
            try parley.messageDeadLetter(i, "Bad", "it is bad");
        } else if (std.mem.eql(u8, body, "busy")) {
            try parley.messageRetry(i, "it is busy", 1500);
        } else if (std.mem.eql(u8, body, "later")) {
            try parley.messageDefer(i);
        } else {
            try own(body);
        }
    }
}
