//! The processor time of this build beside that of another.
//!
//! The speed of a shared machine drifts by more than most changes gain or lose. Here two councils log the same entries at
//! the same time, so the drift affects both alike. They compete for the cores, so only their ratio means anything.

use std::{panic::resume_unwind, thread};

use crate::{
    attest::{CLIENTS, Envelopes, LINES, saturate_all},
    council::{Council, other_binary},
    report::Report,
    turns::Turns,
};

pub const NAME: &str = "compare";
/// Number of turns, except in a quick run.
const TURNS: u32 = 6;

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let councils = [Council::start()?, Council::of_program(other_binary()?, 4)?];
    let mut envelopes = Envelopes::new();
    for (connections, lines, count) in [(CLIENTS, 1, 20_000), (16, LINES, 32_000)] {
        let (mut this, mut other) = (Turns::default(), Turns::default());
        for _ in 0..if report.is_quick() { 2 } else { TURNS } {
            let supply = envelopes.make(count);
            let turn = |council: &Council, total: &mut Turns| {
                let addresses = council.addresses();
                let load = saturate_all(&addresses, connections, lines, supply.clone());
                total.add(council, addresses.len(), || runtime.block_on(load))
            };
            thread::scope(|scope| {
                let beside = scope.spawn(|| turn(&councils[1], &mut other));
                turn(&councils[0], &mut this).and(beside.join().unwrap_or_else(|panic| resume_unwind(panic)))
            })?;
        }
        let what = format!("processor time of the nodes for an attestation, {lines} a request");
        report.ratio(what, this.cpu_micros(), "µs", "the other build", other.cpu_micros());
    }
    drop(councils);
    crate::attest::paired::run(report)
}
