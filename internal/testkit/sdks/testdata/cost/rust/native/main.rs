//! The same work natively: see ../../c/native/main.c.

#[path = "../src/triage.rs"]
mod triage;

fn main() {
    let text = std::fs::read(std::env::args().last().unwrap()).unwrap();
    let (mut hash, mut best) = (0, u128::MAX);
    for _ in 0..200 {
        let from = std::time::Instant::now();
        hash = triage::strings(unsafe { std::ptr::read_volatile(&text.as_slice()) });
        best = best.min(from.elapsed().as_nanos());
    }
    println!("{hash} {best}");
}
