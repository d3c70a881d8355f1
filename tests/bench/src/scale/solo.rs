//! A long log at one node. Every member stores the same, so four would only take four times as long to measure.

use std::{fs, thread, time::Instant};

use jurat_crypto::Digest;
use tokio::runtime::Runtime;

use super::{CHUNK, bytes_in, catch_up};
use crate::{
    attest::{Envelopes, Outcome, saturate_all},
    council::{Council, other_binary},
    http::Connection,
    report::Report,
};

/// Number of entries for each set of figures.
const STEP: usize = 1_000_000;
/// Number of attestations in a request.
const LINES: usize = 1_000;
const CONNECTIONS: usize = 4;
/// Number of reads of each kind.
const READS: usize = 500;

/// The cost of one step, including the work that the node deferred.
struct Cost {
    micros_per_entry: f64,
    bytes_per_entry: f64,
    slowest_millis: f64,
}

pub fn run(report: &mut Report, runtime: &Runtime, entries: usize) -> Result<(), String> {
    let step = STEP.min(entries.div_ceil(2));
    let fill_other = |program| fill(runtime, &Council::of_program(program, 1)?, &mut Envelopes::new(), step);
    let other = other_binary().ok().map(fill_other).transpose()?;

    let mut node = Council::of(1)?;
    let mut envelopes = Envelopes::new();
    let mut base = other.map(|cost| ("the other build", cost.micros_per_entry));
    for size in (step..=entries).step_by(step) {
        let cost = fill(runtime, &node, &mut envelopes, step)?;
        let name = |what: &str| format!("solo, {size}: {what}");
        match base {
            Some((of, base)) => {
                report.ratio(name("processor time"), cost.micros_per_entry, "µs an entry", of, base);
            }
            None => _ = report.figure(name("processor time"), cost.micros_per_entry, "µs an entry"),
        }
        report.figure(name("written to disk"), cost.bytes_per_entry, "bytes an entry");
        report.figure(name("peak memory"), node.counter(0, "status", "VmHWM:")? / 1024.0, "MiB");
        report.figure(name("slowest request"), cost.slowest_millis, "ms");

        if size == step {
            base = Some(("the first entries", cost.micros_per_entry));
        }
        let is_last = size + step > entries;
        if size == step || is_last {
            // Each chunk and each step ends with a checkpoint.
            let old = (size / step / 2 * step).max(CHUNK.min(step));
            examine(report, runtime, &mut node, size, old)?;
            // The founder has to stay for all steps. The council measures newcomers in shorter logs.
            if is_last {
                hand_over(report, &mut node, size)?;
            }
            node.follow()?;
            copy(report, &node, size, "follower")?;
            let received = node.metric(1, "jurat_mirror_bytes_total").ok_or("no metrics")? / 1e6;
            let bundles = bytes_in(&node.members[0].dir().join("data/log/tile/entries")) / 1e6;
            report.ratio(name("downloaded by the follower"), received, "MB", "the entries", bundles);
            node.remove(1)?;
        }
    }
    Ok(())
}

/// Logs and stores attestations. The next ones are signed meanwhile, so that the node gets no long pauses to recover.
fn fill(runtime: &Runtime, node: &Council, envelopes: &mut Envelopes, count: usize) -> Result<Cost, String> {
    let written = || node.counter(0, "io", "write_bytes:");
    let bytes_before = written()?;
    let seconds_before = node.cpu_seconds();

    let mut slowest_millis = 0.0;
    let mut left = count;
    let mut chunk = envelopes.make(CHUNK.min(left));
    while left > 0 {
        left -= chunk.len();
        chunk = thread::scope(|scope| {
            let next = scope.spawn(|| envelopes.make(CHUNK.min(left)));
            let load = runtime.block_on(saturate_all(&node.addresses(), CONNECTIONS, LINES, chunk))?;
            slowest_millis = load.percentile(100.0).max(slowest_millis);
            next.join().map_err(|_| "signing failed".to_owned())
        })?;
    }
    node.wait_until_stored(1)?;

    Ok(Cost {
        micros_per_entry: (node.cpu_seconds() - seconds_before) * 1e6 / count as f64,
        bytes_per_entry: (written()? - bytes_before) / count as f64,
        slowest_millis,
    })
}

/// Measures the disk, reads and starts. `old` is the size of an earlier checkpoint.
fn examine(
    report: &mut Report,
    runtime: &Runtime,
    node: &mut Council,
    size: usize,
    old: usize,
) -> Result<(), String> {
    let name = |what: &str| format!("solo, {size}: {what}");
    let data = node.members[0].dir().join("data");
    report.figure(name("whole data directory"), bytes_in(&data) / size as f64, "bytes an entry");

    let subject = |number: usize| Digest::of(&(number as u64).to_be_bytes());
    let reads: [(&str, &dyn Fn(usize) -> String); 4] = [
        ("proof about a file", &|number| format!("/api/v1/subjects/{}/proof", subject(number))),
        ("proof of absence", &|number| format!("/api/v1/subjects/{}/proof", subject(size + number))),
        ("further proof at an old checkpoint", &|number| {
            format!("/api/v1/subjects/{}/proof?size={old}", subject(number))
        }),
        ("search by file", &|number| format!("/api/v1/attestations?subject={}", subject(number))),
    ];
    for (what, path) in reads {
        let paths = (0..READS).map(|read| path(read * size / READS));
        report.figure(name(what), runtime.block_on(median_millis(node.members[0].address(), paths))?, "ms");
    }

    node.stop(0)?;
    fs::remove_dir_all(data.join("index")).map_err(|error| error.to_string())?;
    report.figure(name("start that rebuilds the search tables"), node.restart(0)?, "s");
    report.figure(name("start"), node.restart(0)?, "s");
    report.figure(name("memory after a start"), node.memory()[0], "MiB");
    node.wait_until_ready()
}

/// Replaces the only member by a newcomer, since a solo log can't have two.
fn hand_over(report: &mut Report, nodes: &mut Council, size: usize) -> Result<(), String> {
    let submit = nodes.prepare_successor("newcomer", "node-1")?;
    nodes.start_successor()?;
    thread::scope(|scope| {
        // The command ends once the newcomer has caught up.
        let submitted = scope.spawn(|| nodes.command(&submit).inspect_err(|error| eprintln!("{error}")));
        copy(report, nodes, size, "newcomer")?;
        submitted.join().map_err(|_| "submitting failed".to_owned())?
    })?;
    nodes.wait_until_stored(2)?;
    nodes.remove(0)?;
    nodes.wait_until_ready()
}

/// Measures the second node, which has just started with an empty disk.
fn copy(report: &mut Report, nodes: &Council, size: usize, role: &str) -> Result<(), String> {
    report.figure(format!("solo, {size}: catching up as a {role}"), catch_up(nodes, 1)?, "s");
    let peak = nodes.counter(1, "status", "VmHWM:")? / 1024.0;
    report.figure(format!("solo, {size}: peak memory of a {role}"), peak, "MiB");
    Ok(())
}

async fn median_millis(address: &str, paths: impl Iterator<Item = String>) -> Result<f64, String> {
    let mut connection = Connection::open(address).await?;
    let mut times = Vec::new();
    let start = Instant::now();
    for path in paths {
        let asked = Instant::now();
        match connection.get(&path).await?.0 {
            200 => times.push(asked.elapsed().as_secs_f64() * 1e3),
            status => return Err(format!("{path}: status {status}")),
        }
    }
    Ok(Outcome::of(times, READS, start.elapsed()).percentile(50.0))
}
