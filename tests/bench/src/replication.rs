//! The cost of synchronous replication: two solo logs with a directory as their copy, of which one waits for it.
//!
//! Each copy is on its node's own disk, so both compete for the same syncs.

use std::{fs, time::Duration};

use crate::{
    attest::{CLIENTS, Envelopes, saturate, saturate_all},
    council::{Council, wait},
    report::Report,
    turns::Turns,
};

/// Duration of a load in one turn.
const TURN: Duration = Duration::from_secs(3);
/// Number of envelopes for one turn.
const SUPPLY: usize = 150_000;
/// Number of lone receipts. They fill two bundles, so every width of a partial tile counts.
const LONE_RECEIPTS: usize = 512;

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(|e| e.to_string())?;
    let logs = [start(false)?, start(true)?];
    let mut envelopes = Envelopes::new();

    let mut latencies = [0.0; 2];
    for (log, latency) in logs.iter().zip(&mut latencies) {
        let lone = runtime.block_on(saturate_all(&log.addresses(), 1, 1, envelopes.make(LONE_RECEIPTS)))?;
        *latency = lone.percentile(50.0);
        wait_for_copy(log)?;
        log.wait_until_stored(1)?;
    }

    // The speed of a shared machine drifts within seconds, so the logs take turns.
    let mut totals = [Turns::default(), Turns::default()];
    let turns = if report.is_quick() { 2 } else { 4 };
    for _ in 0..turns {
        for (log, total) in logs.iter().zip(&mut totals) {
            let supply = envelopes.make(SUPPLY);
            total.add(log, 1, || runtime.block_on(saturate(&log.addresses(), CLIENTS, 1, TURN, supply)))?;
            wait_for_copy(log)?;
        }
    }

    let rates = totals.map(|total| total.rate());
    for (what, [asynchronous, synchronous], unit) in
        [("lone receipt", latencies, "ms"), ("256 clients", rates, "/s")]
    {
        report.figure(format!("{what}, asynchronous"), asynchronous, unit);
        report.ratio(format!("{what}, synchronous"), synchronous, unit, "asynchronous", asynchronous);
    }
    Ok(())
}

fn start(is_synchronous: bool) -> Result<Council, String> {
    let mut log = Council::of(1)?;
    let table = format!("\n[publish]\nto = '../copy'\ninterval = 1\nsynchronous = {is_synchronous}\n");
    let path = log.members[0].dir().join("node.toml");
    let settings = fs::read_to_string(&path).map_err(|error| error.to_string())?;
    fs::write(&path, settings + &table).map_err(|error| error.to_string())?;
    log.restart(0)?;
    log.wait_until_ready()?;
    Ok(log)
}

fn wait_for_copy(log: &Council) -> Result<(), String> {
    wait("the copy", || {
        log.status(0).is_ok_and(|status| status["publishing"]["log_size"] == status["log_size"])
    })
}
