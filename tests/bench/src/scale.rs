//! The cost of a growing log, measured at running nodes: processor time, disk, memory, start and catching up.

mod solo;

use std::{
    fs::{self, Metadata},
    os::unix::fs::MetadataExt,
    path::Path,
    time::{Duration, Instant},
};

use tokio::runtime::Runtime;

use crate::{
    attest::{Envelopes, LINES, saturate_all},
    council::{Council, wait},
    plot::{Line, plot},
    report::Report,
};

const SIZES: [usize; 5] = [10_000, 100_000, 300_000, 1_000_000, 10_000_000];
/// Number of attestations that are signed ahead of their submission.
const CHUNK: usize = 100_000;
/// Number of times that the long log is compared with a new one.
const TURNS: u8 = 4;
const CONNECTIONS: usize = 16;
/// Number of entries in the quiet log. With fewer, the size of an empty index would dominate.
const QUIET_ENTRIES: usize = 5_000;
/// The unit of [`MetadataExt::blocks`].
const BLOCK_BYTES: u64 = 512;
/// Number of members that are never replaced.
const FOUNDERS: usize = 3;
/// Time after which catching up reports its progress.
const LONG_WAIT: Duration = Duration::from_secs(30);

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = Runtime::new().map_err(|error| error.to_string())?;
    let is_small = report.is_quick() || std::env::var_os("JURAT_BENCH_SMALL").is_some();
    let size = |variable: &str, default: usize| match std::env::var(variable) {
        Ok(text) => text.parse().map_err(|_| format!("{variable} is not a number of entries")),
        Err(_) => Ok(if is_small { SIZES[1] } else { default }),
    };
    let solo = size("JURAT_BENCH_SOLO_ENTRIES", 10_000_000)?;
    let council = size("JURAT_BENCH_COUNCIL_ENTRIES", 1_000_000)?;

    quiet_log(report, &runtime)?;
    if solo > 0 {
        solo::run(report, &runtime, solo)?;
    }
    if council >= SIZES[0] { grow_council(report, &runtime, council) } else { Ok(()) }
}

/// Measures the disk of a council that logs each entry in a batch of its own.
fn quiet_log(report: &mut Report, runtime: &Runtime) -> Result<(), String> {
    let mut council = Council::start()?;
    runtime.block_on(saturate_all(&council.addresses(), 1, 1, Envelopes::new().make(QUIET_ENTRIES)))?;
    council.stop(0)?;
    let disk = bytes_of_log(&council.members[0].dir().join("data"));
    report.figure("a quiet log: log and index", disk / QUIET_ENTRIES as f64, "bytes an entry");
    Ok(())
}

fn grow_council(report: &mut Report, runtime: &Runtime, entries: usize) -> Result<(), String> {
    let (mut council, mut envelopes) = (Council::start()?, Envelopes::new());
    let mut lines = [
        Line::new("processor time of a node", "µs an entry"),
        Line::new("catching up", "µs an entry"),
        Line::new("log and index", "bytes an entry"),
        Line::new("memory under load", "MiB"),
        Line::new("memory after a start", "MiB"),
    ];
    let mut logged = 0;
    for size in SIZES.into_iter().filter(|size| *size <= entries) {
        let (added, cpu) = (size - logged, council.cpu_seconds());
        while logged < size {
            let chunk = envelopes.make(CHUNK.min(size - logged));
            logged += chunk.len();
            runtime.block_on(saturate_all(&council.addresses(), CONNECTIONS, LINES, chunk))?;
        }
        let memory = council.memory().into_iter().fold(0.0, f64::max);
        council.wait_until_stored(FOUNDERS)?;
        let cpu = (council.cpu_seconds() - cpu) / 4.0;
        let start = council.restart(2)?;
        let (restarted, data) = (council.memory()[2], council.members[2].dir().join("data"));
        let disk = bytes_of_log(&data);
        council.wait_until_ready()?;
        council.replace_last(&format!("new-{size}"))?;
        let copying = catch_up(&council, 3)?;
        council.wait_until_ready()?;
        let entries = size as f64;
        let values = [cpu * 1e6 / added as f64, copying * 1e6 / entries, disk / entries, memory, restarted];
        for (line, value) in lines.iter_mut().zip(values) {
            line.points.push((entries, report.figure(format!("{size}: {}", line.name), value, line.unit)));
        }
        report.figure(format!("{size}: whole data directory"), bytes_in(&data) / entries, "bytes an entry");
        report.figure(format!("{size}: start"), start, "s");
        let received = council.metric(3, "jurat_received_bytes_total").ok_or("no metrics")? / 1e6;
        let bundles = bytes_in(&data.join("log/tile/entries")) / 1e6;
        report.ratio(format!("{size}: received by the newcomer"), received, "MB", "the entries", bundles);
        council.wait_until_stored(FOUNDERS)?;
    }
    let [cpu, copying, disk, memory, restarted] = &lines;
    let panels =
        [("µs an entry", &[cpu, copying][..]), ("bytes an entry", &[disk]), ("MiB", &[memory, restarted])];
    report.attach("growth.svg", plot("entries in the log", &panels));

    // The speed of a shared machine drifts within minutes, so the long log and new ones take turns.
    let (mut long, mut new) = (0.0, 0.0);
    for _ in 0..TURNS {
        let chunk = envelopes.make(CHUNK / 2);
        new += cost(runtime, &Council::start()?, chunk.clone())? / f64::from(TURNS);
        long += cost(runtime, &council, chunk)? / f64::from(TURNS);
    }
    report.ratio(format!("beyond {logged}: processor time of a node"), long, "µs an entry", "a new log", new);

    let load = envelopes.make((logged / 5).min(2 * CHUNK));
    council.replace_last("under-load")?;
    let start = Instant::now();
    let load = runtime.block_on(saturate_all(&council.addresses()[..3], CONNECTIONS, LINES, load))?;
    let copied = council.metric(3, "jurat_log_size").ok_or("no metrics")? / start.elapsed().as_secs_f64();
    report.ratio("a newcomer under full load: entries copied", copied, "/s", "the log's growth", load.rate);
    catch_up(&council, 3)?;
    council.wait_until_ready()
}

/// Logs and stores attestations, and returns the processor time of a node for each, in µs.
fn cost(runtime: &Runtime, council: &Council, envelopes: Vec<String>) -> Result<f64, String> {
    let (count, before) = (envelopes.len() as f64, council.cpu_seconds());
    runtime.block_on(saturate_all(&council.addresses(), CONNECTIONS, LINES, envelopes))?;
    council.wait_until_stored(FOUNDERS)?;
    Ok((council.cpu_seconds() - before) * 1e6 / 4.0 / count)
}

/// Waits until the newcomer has the log of the others, and returns the seconds that this took.
fn catch_up(council: &Council, newcomer: usize) -> Result<f64, String> {
    let (start, size) = (Instant::now(), |member| council.metric(member, "jurat_log_size"));
    let whole = size(0).ok_or("no metrics")?;
    // Each tenth has its own time limit.
    for tenth in 1..=10 {
        wait("the newcomer", || size(newcomer) >= Some(whole * f64::from(tenth) / 10.0))?;
        if start.elapsed() > LONG_WAIT {
            eprintln!("{tenth}0 % copied after {:.0?}", start.elapsed());
        }
    }
    Ok(start.elapsed().as_secs_f64())
}

/// Returns the disk space of the log and its index. The index's file doubles in length long before it needs the space.
fn bytes_of_log(data: &Path) -> f64 {
    let allocated = |file: &Metadata| file.blocks() * BLOCK_BYTES;
    ["log", "index", "index.redb"].iter().map(|name| sum_of_files(&data.join(name), allocated)).sum()
}

/// Returns the length of a file, or the sum of the lengths below a directory.
fn bytes_in(path: &Path) -> f64 {
    sum_of_files(path, Metadata::len)
}

fn sum_of_files(path: &Path, size: fn(&Metadata) -> u64) -> f64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| sum_of_files(&entry.path(), size)).sum(),
        Err(_) => path.metadata().map_or(0.0, |metadata| size(&metadata) as f64),
    }
}
