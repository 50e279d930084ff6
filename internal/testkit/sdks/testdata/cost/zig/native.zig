//! The same work natively: see ../c/native/main.c.

const std = @import("std");
const triage = @import("triage.zig");

pub fn main() !void {
    const all = std.heap.page_allocator;
    const args = try std.process.argsAlloc(all);
    const text = try std.fs.cwd().readFileAlloc(all, args[1], 4 << 20);
    var hash: u32 = 0;
    var best: u64 = std.math.maxInt(u64);
    for (0..200) |_| {
        var timer = try std.time.Timer.start();
        hash = triage.strings(text);
        std.mem.doNotOptimizeAway(hash);
        best = @min(best, timer.read());
    }
    std.debug.print("{d} {d}\n", .{ hash, best });
}
