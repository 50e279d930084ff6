//! The work of the cost table in Rust: see ../../go/triage/triage.go.

pub fn strings(b: &[u8]) -> u32 {
    let (mut hash, mut depth, mut i) = (2166136261u32, 0, 0);
    while i < b.len() {
        match b[i] {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth -= 1,
            b'"' => {
                i += 1;
                let start = i;
                while i < b.len() && b[i] != b'"' {
                    i += if b[i] == b'\\' { 2 } else { 1 };
                }
                if depth <= 2 {
                    for c in &b[start..i] {
                        hash = (hash ^ *c as u32).wrapping_mul(16777619);
                    }
                }
            }
            _ => {}
        }
        i += 1;
    }
    hash
}
