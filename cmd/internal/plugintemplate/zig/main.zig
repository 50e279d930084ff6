//! newplugin greets whoever a message names.

const std = @import("std");
const parley = @import("parley.zig");

pub const panic = parley.panic;

export fn parley_handle() i32 {
    return parley.run(handle);
}

/// Gets the messages of one delivery. To return commits: the messages are done, and what was sent is sent. An error rolls back: nothing
/// has happened, and the messages come again.
fn handle() !void {
    for (0..parley.messageCount()) |i| {
        const name = try parley.messageBody(i);
        if (name.len == 0) return parley.deadLettered("NoName", "a greeting needs a name");
        parley.log(parley.level_info, try std.fmt.allocPrint(parley.allocator, "Hello, {s}!", .{name}));
    }
}
