//! The work of the cost table in Zig: see ../go/triage/triage.go.

pub fn strings(b: []const u8) u32 {
    var hash: u32 = 2166136261;
    var depth: i32 = 0;
    var i: usize = 0;
    while (i < b.len) : (i += 1) {
        switch (b[i]) {
            '{', '[' => depth += 1,
            '}', ']' => depth -= 1,
            '"' => {
                i += 1;
                const start = i;
                while (i < b.len and b[i] != '"') i += if (b[i] == '\\') 2 else 1;
                if (depth <= 2) {
                    for (b[start..i]) |c| hash = (hash ^ c) *% 16777619;
                }
            },
            else => {},
        }
    }
    return hash;
}
