const std = @import("std");
const parley = @import("parley.zig");
const triage = @import("triage.zig");

pub const panic = parley.panic;

export fn parley_handle() i32 {
    return parley.run(handle);
}

fn handle() !void {
    const body = try parley.messageBody(0);
    if (body.len == 0) return;
    const text = try std.fmt.allocPrint(parley.allocator, "{d}", .{triage.strings(body)});
    try parley.queueSend("own", "", "", "", "", text, 0, 0);
}
