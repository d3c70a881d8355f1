//! Prints the time per block, in nanoseconds, of each way of hashing and of the crate `sha2`.
//!
//! `cargo run --release -p jurat-lanes --example ways`

#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it measures time and prints results")]

use std::{hint::black_box, time::Instant};

use jurat_lanes::Lanes;
use sha2::{Digest, Sha256};

/// Few enough messages to fit into the processor's first-level cache.
const MESSAGES: u32 = 128;
/// Number of repetitions. The fastest one counts, because other programs only make it slower.
const ROUNDS: u32 = 20_000;

fn main() {
    let single = &[[7; 64]; MESSAGES as usize];
    let double = &[[[7; 64]; 2]; MESSAGES as usize];
    let pairs = &[[[7; 32]; 2]; MESSAGES as usize];
    let digests = &mut [[0; 32]; MESSAGES as usize];

    println!("nanoseconds a block   one block   two blocks   a byte and two digests");
    let hash = |message: &[u8]| {
        black_box(Sha256::digest(black_box(message)));
    };
    print(
        "sha2",
        [
            time(1, || single.iter().for_each(|block| hash(&block[..55]))),
            time(2, || double.iter().for_each(|blocks| hash(&blocks.as_flattened()[..119]))),
            time(2, || double.iter().for_each(|blocks| hash(&blocks.as_flattened()[..65]))),
        ],
    );
    for lanes in Lanes::available() {
        let chosen = if lanes == Lanes::fastest() { ", chosen" } else { "" };
        print(
            &format!("{} at once{chosen}", lanes.count()),
            [
                time(1, || lanes.hash_blocks(black_box(single), black_box(digests))),
                time(2, || lanes.hash_padded(black_box(double), black_box(digests))),
                time(2, || lanes.hash_pairs(1, black_box(pairs), black_box(digests))),
            ],
        );
    }
}

fn print(way: &str, [single, double, pair]: [f64; 3]) {
    println!("{way:19} {single:11.1} {double:12.1} {pair:24.1}");
}

/// Returns the time per block in nanoseconds, where `work` hashes all messages of `blocks` blocks each.
fn time(blocks: u32, mut work: impl FnMut()) -> f64 {
    let mut least = f64::MAX;
    for _ in 0..ROUNDS {
        let start = Instant::now();
        work();
        least = least.min(start.elapsed().as_secs_f64());
    }
    least * 1e9 / f64::from(blocks * MESSAGES)
}
