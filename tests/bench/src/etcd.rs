//! A council beside an etcd cluster, from the client's request to its answer.
//!
//! Both survive the loss of one member, for which etcd needs three and Jurat four. All clients talk to the member that
//! orders the writes, and each waits for its answer before it writes again.

pub mod cluster;

use crate::{
    attest::{CLIENTS, Envelopes, Outcome, saturate_all},
    council::Council,
    report::Report,
    turns::Turns,
};
use cluster::Cluster;

/// Number of turns, except in a quick run.
const TURNS: u32 = 4;

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let (council, cluster) = (Council::start()?, Cluster::start()?);
    let addresses = council.addresses();
    let mut envelopes = Envelopes::new();
    let turns = if report.is_quick() { 2 } else { TURNS };
    let peer = cluster.name()?;

    for (clients, count) in [(1, 1_000), (CLIENTS, 100 * CLIENTS)] {
        let (mut totals, mut ours, mut theirs, mut their_cpu) =
            (Turns::default(), Vec::new(), Vec::new(), 0.0);
        for _ in 0..turns {
            let supply = envelopes.make(count);
            let before = cluster.cpu_seconds();
            theirs.push(cluster.write(clients, count, supply[0].as_bytes())?);
            their_cpu += 1e6 * (cluster.cpu_seconds() - before) / count as f64 / f64::from(turns);
            let load = saturate_all(&addresses[..1], clients, 1, supply);
            ours.push(totals.add(&council, addresses.len(), || runtime.block_on(load))?);
        }

        let time = |outcomes: &[Outcome], percent| mean(outcomes, |outcome| outcome.percentile(percent));
        for (what, unit, ours, theirs) in [
            ("writes", "/s", totals.rate(), mean(&theirs, |outcome| outcome.rate.recip()).recip()),
            ("median time to an answer", "ms", time(&ours, 50.0), time(&theirs, 50.0)),
            ("99th percentile", "ms", time(&ours, 99.0), time(&theirs, 99.0)),
            ("processor time of a write", "µs", totals.cpu_micros(), their_cpu),
        ] {
            report.figure(format!("{clients} at once, {what}: etcd"), theirs, unit);
            report.ratio(format!("{clients} at once, {what}"), ours, unit, &peer, theirs);
        }
    }
    Ok(())
}

fn mean(outcomes: &[Outcome], figure: impl Fn(&Outcome) -> f64) -> f64 {
    outcomes.iter().map(figure).sum::<f64>() / outcomes.len() as f64
}
