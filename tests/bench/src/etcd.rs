//! A council beside an etcd cluster, and a solo log beside one etcd node, from a request to its response.
//!
//! To survive the loss of one member, etcd needs three and Jurat four. All clients talk to the member that
//! orders the writes, and each waits for its answer before it writes again.

pub mod cluster;

use std::{thread::sleep, time::Duration};

use crate::{
    attest::{CLIENTS, Envelopes, Outcome, saturate_all},
    council::Council,
    report::Report,
    turns::Turns,
};
use cluster::Cluster;

/// Number of turns, except in a quick run.
const TURNS: u32 = 4;
/// The kernel counts CPU time in ticks of 10 ms, so an idle node needs this long for a usable figure.
const IDLE_TIME: Duration = Duration::from_secs(30);

pub fn run(report: &mut Report) -> Result<(), String> {
    compare(report, "", &Council::start()?, &Cluster::start()?)?;
    compare(report, "solo, ", &Council::of(1)?, &Cluster::of(1)?)
}

/// Measures both systems at rest and under load. The figures' names begin with `prefix`.
fn compare(report: &mut Report, prefix: &str, council: &Council, cluster: &Cluster) -> Result<(), String> {
    let runtime = tokio::runtime::Runtime::new().map_err(|error| error.to_string())?;
    let addresses = council.addresses();
    let mut envelopes = Envelopes::new();
    let turns = if report.is_quick() { 2 } else { TURNS };
    let peer = cluster.name()?;
    let mut record = |what: &str, unit, ours, theirs| {
        report.figure(format!("{prefix}{what}: etcd"), theirs, unit);
        report.ratio(format!("{prefix}{what}"), ours, unit, &peer, theirs);
    };

    council.wait_until_stored(addresses.len())?;
    let our_start = council.cpu_seconds();
    let their_start = cluster.cpu_seconds();
    sleep(IDLE_TIME);
    let percent = |seconds: f64| 100.0 * seconds / IDLE_TIME.as_secs_f64();
    record(
        "idle CPU",
        "%",
        percent(council.cpu_seconds() - our_start),
        percent(cluster.cpu_seconds() - their_start),
    );
    record("idle memory", "MiB", council.memory().iter().sum(), cluster.memory());

    for (clients, count) in [(1, 1_000), (CLIENTS, 100 * CLIENTS)] {
        let (mut totals, mut ours, mut theirs, mut their_cpu) =
            (Turns::default(), Vec::new(), Vec::new(), 0.0);
        for _ in 0..turns {
            let supply = envelopes.make(count);
            let before = cluster.cpu_seconds();
            theirs.push(cluster.write(clients, count, supply[0].as_bytes())?);
            their_cpu += 1e6 * (cluster.cpu_seconds() - before) / count as f64 / f64::from(turns);
            let load = saturate_all(&addresses[..1], clients, 1, supply);
            ours.push(totals.add(council, addresses.len(), || runtime.block_on(load))?);
        }

        let time = |outcomes: &[Outcome], percent| mean(outcomes, |outcome| outcome.percentile(percent));
        for (what, unit, ours, theirs) in [
            ("writes", "/s", totals.rate(), mean(&theirs, |outcome| outcome.rate.recip()).recip()),
            ("median time to an answer", "ms", time(&ours, 50.0), time(&theirs, 50.0)),
            ("99th percentile", "ms", time(&ours, 99.0), time(&theirs, 99.0)),
            ("processor time of a write", "µs", totals.cpu_micros(), their_cpu),
        ] {
            record(&format!("{clients} at once, {what}"), unit, ours, theirs);
        }
    }
    Ok(())
}

fn mean(outcomes: &[Outcome], figure: impl Fn(&Outcome) -> f64) -> f64 {
    outcomes.iter().map(figure).sum::<f64>() / outcomes.len() as f64
}
