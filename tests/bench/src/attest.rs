//! Throughput of attestations, and the latency of their receipts.
//!
//! Four node processes and one client process share this machine. The limit for comparison is the rate of
//! batched signature checks on all cores, divided by four, because every member checks every entry.

mod bare;
pub mod distance;
pub mod paired;
mod submission;

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, STATEMENT_PAYLOAD_TYPE, Statement, Subject};

pub use self::submission::{PATH, repeated_requests, submit};
use crate::{council::Council, http::Connection, limits, report::Report, turns::Turns};

/// Duration of a load in one turn.
const TURN: Duration = Duration::from_secs(3);
/// Number of turns, except in a quick run.
const TURNS: u32 = 4;
pub const LINES: usize = 100;
/// Number of clients that submit one attestation a request.
pub const CLIENTS: usize = 256;

pub fn run(report: &mut Report) -> Result<(), String> {
    beside_the_limits(report)?;
    // The run that trains a profiled build has nothing to compare with.
    if std::env::var_os("JURAT_OTHER_BIN").is_some() { paired::run(report) } else { Ok(()) }
}

fn beside_the_limits(report: &mut Report) -> Result<(), String> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(|e| e.to_string())?;
    let council = Council::start()?;
    let disk = limits::syncs_per_second(council.path()).map_err(|error| error.to_string())?;
    let delay = limits::message_delay().map_err(|error| error.to_string())?;
    let mut envelopes = Envelopes::new();
    let addresses = council.addresses();

    let light = runtime.block_on(one_after_the_other(&addresses[1], &envelopes.make(200)))?;
    // The speed of a shared machine drifts within seconds, so the loads take turns.
    let (mut batches, mut singles, mut checks) = (Turns::default(), Turns::default(), 0.0);
    let turns = if report.is_quick() { 1 } else { TURNS };
    council.wait_until_stored(addresses.len())?;
    for _ in 0..turns {
        for (total, connections, lines, supply) in
            [(&mut batches, 16, LINES, 80_000), (&mut singles, CLIENTS, 1, 50_000)]
        {
            let supply = envelopes.make(supply);
            checks += limits::signature_checks_per_second() / f64::from(2 * turns);
            total.add(&council, addresses.len(), || {
                runtime.block_on(saturate(&addresses, connections, lines, TURN, supply))
            })?;
        }
    }
    let (supply, mut at_half) = (envelopes.make(30_000 * turns as usize), Turns::default());
    let load = at_rate(&addresses, CLIENTS, singles.rate() / 2.0, TURN * turns, supply);
    let half = at_half.add(&council, addresses.len(), || runtime.block_on(load))?;

    let checks = report.figure("signature checks, one by one, all cores", checks, "/s");
    report.figure("fdatasync of 4 KiB, one at a time", disk, "/s");
    report.figure("one a request: idle time of the cores", singles.idle_percent(), "%");
    // The batches are about as large as those that members get to check under each load.
    let sample = envelopes.make(1).concat();
    let answer = runtime
        .block_on(async {
            Connection::open(&addresses[0]).await?.post(PATH, "application/json", sample.as_bytes()).await
        })?
        .1;
    for (each, lines, connections, size, load) in
        [("100", LINES, 16, 512, &batches), ("one", 1, CLIENTS, 64, &singles)]
    {
        let limit = limits::batched_checks_per_second(size) / 4.0;
        report.figure(format!("a fourth of the signature checks in batches of {size}"), limit, "/s");
        let http = runtime.block_on(bare::rate(connections, lines, &sample, &answer))?;
        for (what, rate) in [
            (format!("attestations, {each} a request, to the receipt"), load.rate()),
            (format!("{lines} a request: a server that only answers"), http),
            (
                format!("{lines} a request: those checks and that server together"),
                1.0 / (1.0 / limit + 1.0 / http),
            ),
        ] {
            report.ratio(what, rate, "/s", "those checks", limit);
        }
    }
    report.figure("processor time of the nodes for one of these", singles.cpu_micros(), "µs");
    let needed = report.figure("three message delays and two syncs", 1e3 * (3.0 * delay + 2.0 / disk), "ms");
    let light_median = light.percentile(50.0);
    report.ratio(
        "light load, one after the other: median time to receipt",
        light_median,
        "ms",
        "what it needs",
        needed,
    );
    // Each member signs two votes and the checkpoint twice. It verifies the entry and four votes one by one, and six
    // signatures on the checkpoint together.
    let signatures = 4e3
        * (4.0 / limits::signatures_per_second() + 5.0 / checks + 6.0 / limits::joint_checks_per_second(6));
    report.ratio(
        "the signatures of one batch alone, on all cores",
        signatures,
        "ms",
        "three delays and two syncs",
        needed,
    );
    report.figure("light load: 99th percentile", light.percentile(99.0), "ms");
    report.figure("half load: attestations", half.rate, "/s");
    report.figure("half load: idle time of the cores", at_half.idle_percent(), "%");
    let half_median = half.percentile(50.0);
    let ideal = median_of_an_ideal_queue(light_median, singles.rate(), half.rate);
    report.ratio("half load: median time to receipt", half_median, "ms", "an ideal queue", ideal);
    report.ratio(
        "half load: an ideal queue of batches",
        ideal,
        "ms",
        "the median at light load",
        light_median,
    );
    report.ratio("half load: 99th percentile", half.percentile(99.0), "ms", "its median", half_median);
    Ok(())
}

/// Returns the median time to receipt, in ms, of a council on shared cores that orders all waiting entries as one batch
/// after the other, and loses no time otherwise.
///
/// A batch takes `single` ms, as at light load, and a fixed time for each entry. That time follows from the `highest` rate,
/// at which a batch holds the entries of all clients. An entry waits for half a batch, and then for the whole of its own.
fn median_of_an_ideal_queue(single: f64, highest: f64, rate: f64) -> f64 {
    let per_entry = (1.0 / highest - single / 1e3 / CLIENTS as f64).max(0.0);
    1.5 * single / (1.0 - rate * per_entry)
}

/// Envelopes of statements of about 256 bytes, each different.
pub struct Envelopes {
    keys: Vec<(KeyName, SigningKey, Vkey)>,
    next: u64,
}

impl Envelopes {
    pub fn new() -> Self {
        Self::with_keys(64)
    }

    fn with_keys(count: u32) -> Self {
        let keys = (0..count).map(|i| {
            let name = KeyName::new(format!("bench/{i}")).expect("a name");
            let key = SigningKey::from_seed(Digest::of(&i.to_be_bytes()).as_bytes());
            let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
            (name, key, vkey)
        });
        Self { keys: keys.collect(), next: 0 }
    }

    /// Signed on all cores, before anything is measured.
    pub fn make(&mut self, count: usize) -> Vec<String> {
        let first = self.next;
        self.next += count as u64;
        let numbers: Vec<u64> = (first..self.next).collect();
        let chunk = count.div_ceil(limits::cores()).max(1);
        std::thread::scope(|scope| {
            let threads: Vec<_> = numbers
                .chunks(chunk)
                .map(|numbers| {
                    let keys = &self.keys;
                    scope.spawn(move || {
                        numbers.iter().map(|number| envelope(keys, *number)).collect::<Vec<_>>()
                    })
                })
                .collect();
            threads.into_iter().flat_map(|thread| thread.join().unwrap_or_default()).collect()
        })
    }
}

fn envelope(keys: &[(KeyName, SigningKey, Vkey)], number: u64) -> String {
    let (name, key, vkey) = &keys[usize::try_from(number).unwrap_or(0) % keys.len()];
    let subject = Subject::file(format!("{number:08}.bin"), &Digest::of(&number.to_be_bytes()));
    let payload = Statement::compose(&[subject], "urn:bench", None, vkey).expect("a statement");
    let attestation =
        Attestation::sign(key, name.clone(), STATEMENT_PAYLOAD_TYPE, payload).expect("an attestation");
    attestation.to_envelope()
}

/// The result of a load.
pub struct Outcome {
    /// Receipts a second.
    pub rate: f64,
    /// Number of receipts.
    pub done: f64,
    /// Milliseconds until each answer, sorted.
    times: Vec<f64>,
}

impl Outcome {
    pub fn percentile(&self, percent: f64) -> f64 {
        let last = self.times.len().saturating_sub(1);
        let at = (last as f64 * percent / 100.0).round() as usize;
        self.times.get(at).copied().unwrap_or(f64::NAN)
    }

    pub fn of(times: Vec<f64>, done: usize, span: Duration) -> Self {
        let mut times = times;
        times.sort_by(f64::total_cmp);
        Self { rate: done as f64 / span.as_secs_f64(), done: done as f64, times }
    }
}

async fn one_after_the_other(address: &str, envelopes: &[String]) -> Result<Outcome, String> {
    let mut connection = Connection::open(address).await?;
    let start = Instant::now();
    let mut times = Vec::new();
    for envelope in envelopes {
        let asked = Instant::now();
        submit(&mut connection, envelope, 1).await?;
        times.push(asked.elapsed().as_secs_f64() * 1e3);
    }
    Ok(Outcome::of(times, envelopes.len(), start.elapsed()))
}

/// Submits for a while at full speed. Each of the `connections` waits for its answer before it sends more.
pub async fn saturate(
    addresses: &[String],
    connections: usize,
    lines: usize,
    span: Duration,
    envelopes: Vec<String>,
) -> Result<Outcome, String> {
    load(addresses, connections, lines, envelopes, Some(span)).await
}

/// Like [`saturate`], until every envelope has its receipt.
pub async fn saturate_all(
    addresses: &[String],
    connections: usize,
    lines: usize,
    envelopes: Vec<String>,
) -> Result<Outcome, String> {
    load(addresses, connections, lines, envelopes, None).await
}

async fn load(
    addresses: &[String],
    connections: usize,
    lines: usize,
    envelopes: Vec<String>,
    span: Option<Duration>,
) -> Result<Outcome, String> {
    let envelopes = Arc::new(envelopes);
    let next = Arc::new(AtomicUsize::new(0));
    let times = Arc::new(Mutex::new(Vec::new()));
    let done = Arc::new(AtomicUsize::new(0));
    let start = Instant::now();
    let mut tasks = Vec::new();
    for i in 0..connections {
        let (envelopes, next, times, done) = (envelopes.clone(), next.clone(), times.clone(), done.clone());
        let address = addresses[i % addresses.len()].clone();
        tasks.push(tokio::spawn(async move {
            let mut connection = Connection::open(&address).await?;
            while span.is_none_or(|span| start.elapsed() < span) {
                let first = next.fetch_add(lines, Ordering::Relaxed);
                let Some(chunk) =
                    envelopes.get(first..envelopes.len().min(first + lines)).filter(|c| !c.is_empty())
                else {
                    break;
                };
                let asked = Instant::now();
                submit(&mut connection, &chunk.join("\n"), chunk.len()).await?;
                done.fetch_add(chunk.len(), Ordering::Relaxed);
                times.lock().expect("no panic").push(asked.elapsed().as_secs_f64() * 1e3);
            }
            Ok::<(), String>(())
        }));
    }
    for task in tasks {
        task.await.map_err(|error| error.to_string())??;
    }
    let span = start.elapsed();
    let times = std::mem::take(&mut *times.lock().expect("no panic"));
    Ok(Outcome::of(times, done.load(Ordering::Relaxed), span))
}

/// Single attestations at random times with this mean rate, whether earlier ones are answered or not; times count from
/// when each was due.
async fn at_rate(
    addresses: &[String],
    connections: usize,
    rate: f64,
    span: Duration,
    envelopes: Vec<String>,
) -> Result<Outcome, String> {
    let count = envelopes.len().min((rate * span.as_secs_f64()) as usize);
    let (sender, receiver) = tokio::sync::mpsc::channel::<(Instant, String)>(count.max(1));
    let receiver = Arc::new(tokio::sync::Mutex::new(receiver));
    let times = Arc::new(Mutex::new(Vec::new()));
    let mut tasks = Vec::new();
    for i in 0..connections {
        let (receiver, times) = (receiver.clone(), times.clone());
        let address = addresses[i % addresses.len()].clone();
        tasks.push(tokio::spawn(async move {
            let mut connection = Connection::open(&address).await?;
            loop {
                let next = receiver.lock().await.recv().await;
                let Some((due, envelope)) = next else { return Ok::<(), String>(()) };
                submit(&mut connection, &envelope, 1).await?;
                times.lock().expect("no panic").push(due.elapsed().as_secs_f64() * 1e3);
            }
        }));
    }
    let start = Instant::now();
    let mut due = start;
    for envelope in envelopes.into_iter().take(count) {
        due += Duration::from_secs_f64(-(1.0 - rand::random::<f64>()).ln() / rate);
        tokio::time::sleep_until(due.into()).await;
        let _ = sender.send((due, envelope)).await;
    }
    drop(sender);
    for task in tasks {
        task.await.map_err(|error| error.to_string())??;
    }
    let span = start.elapsed();
    let times = std::mem::take(&mut *times.lock().expect("no panic"));
    Ok(Outcome::of(times, count, span))
}
