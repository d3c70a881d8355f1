//! This build beside another, in alternating turns: rates on loopback, and latency in a distant council.

use std::time::Duration;

use tokio::runtime::Runtime;

use super::{CLIENTS, Envelopes, LINES, Outcome, TURN, TURNS, at_rate, distance, saturate};
use crate::{
    council::{Council, other_binary},
    report::Report,
    turns::Turns,
};

const OTHER: &str = "the other build";
/// Number of attestors: more than any cache of keys holds.
const KEYS: u32 = 10_000;
/// Number of clients that fill batches without waiting for each other's receipts.
const CROWD: usize = 960;
/// Attestations a second in the distant council, each with enough connections that no client waits for another.
const DISTANT_LOADS: [(u32, usize); 2] = [(20, 32), (1_000, 640)];

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = Runtime::new().map_err(|error| error.to_string())?;
    let mut councils = [Council::start()?, Council::of_program(other_binary()?, 4)?];
    let mut envelopes = Envelopes::with_keys(KEYS);
    // Each build goes first equally often, so that a drift of the machine's speed cancels out.
    let order = [0, 1, 1, 0].repeat(if report.is_quick() { 1 } else { TURNS as usize / 2 });

    for (connections, lines, supply) in [(16, LINES, 80_000), (CLIENTS, 1, 50_000), (CROWD, 1, 50_000)] {
        let mut totals = [Turns::default(), Turns::default()];
        for &build in &order {
            let addresses = councils[build].addresses();
            let load = saturate(&addresses, connections, lines, TURN, envelopes.make(supply));
            totals[build].add(&councils[build], addresses.len(), || runtime.block_on(load))?;
        }
        report.ratio(
            format!("{KEYS} keys on loopback, {lines} a request, {connections} clients"),
            totals[0].rate(),
            "/s",
            OTHER,
            totals[1].rate(),
        );
    }

    councils.iter_mut().try_for_each(|council| distance::spread(council, &runtime))?;
    for (rate, connections) in DISTANT_LOADS {
        let mut times = [Vec::new(), Vec::new()];
        for &build in &order {
            let addresses = councils[build].addresses();
            let supply = envelopes.make((TURN * rate).as_secs() as usize);
            times[build]
                .extend(runtime.block_on(at_rate(&addresses, connections, rate.into(), TURN, supply))?.times);
            councils[build].wait_until_stored(addresses.len())?;
        }
        let [this, other] = times.map(|times| Outcome::of(times, 0, Duration::MAX));
        for (name, percent) in [("median", 50.0), ("99th percentile", 99.0)] {
            let what = format!("{:?} between members, {rate} a second: {name}", distance::DELAY);
            report.ratio(what, this.percentile(percent), "ms", OTHER, other.percentile(percent));
        }
    }
    Ok(())
}
