//! Measures the decoding and summing of points in each width that this processor supports.
//!
//! `cargo run --release -p jurat-lanes --example sums`

#![expect(clippy::print_stdout, reason = "it prints results")]

#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
#[expect(clippy::disallowed_methods, reason = "it measures time")]
fn main() {
    use std::{hint::black_box, time::Instant};

    use jurat_lanes::Curve;
    use sha2::{Digest as _, Sha256};

    /// Returns the shortest of many runs, in microseconds.
    fn best(mut run: impl FnMut()) -> f64 {
        let time = |_| {
            let start = Instant::now();
            run();
            start.elapsed().as_secs_f64() * 1e6
        };
        (0..200).map(time).fold(f64::INFINITY, f64::min)
    }

    let bytes: Vec<[u8; 32]> = (0..2_000_u16).map(|i| Sha256::digest(i.to_be_bytes()).into()).collect();
    let factors = bytes.iter().map(|bytes| std::array::from_fn(|i| if i < 16 { bytes[i] } else { 0 }));
    println!("| points | lanes | decoding, µs | sum with factors of 128 bits, µs |\n|--:|--:|--:|--:|");
    for count in [12, 64, 512] {
        for curve in Curve::available() {
            let mut points = vec![None; bytes.len()];
            curve.decode_each(&bytes, &mut points);
            let terms: Vec<_> = points.iter().flatten().zip(factors.clone()).take(count).collect();
            let sum = best(|| _ = black_box(curve.sum(black_box(&terms))));
            let decoding = best(|| curve.decode_each(&bytes[..count], black_box(&mut points)));
            println!("| {count} | {} | {decoding:.0} | {sum:.0} |", curve.lanes());
        }
    }
}

#[cfg(not(all(target_arch = "x86_64", target_feature = "sse2")))]
fn main() {
    println!("Points are summed in lanes only on x86-64.");
}
