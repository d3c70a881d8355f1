//! A key-value store on `jurat-pbft-net`: beside etcd, over a million writes, and with a state of 100 MB.
//!
//! Each member is a process. As with etcd, each client has a TCP connection to the first member, and waits for its
//! response before it writes again.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::Path,
    process::{Child, Command, ExitCode},
    thread::sleep,
    time::{Duration, Instant},
};

use jurat_crypto::ByteReader;
use jurat_pbft_net::{BoxError, Builder, Cluster, Context, Error, Member, Node, SigningKey, StateMachine};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    runtime::Runtime,
    task::JoinSet,
};

use crate::{
    attest::{CLIENTS, Outcome},
    council::cpu_seconds_of,
    etcd::cluster::{self as etcd, free_addresses},
    report::Report,
};

/// The first argument with which this binary runs as a member.
pub const MEMBER: &str = "--replicated-member";
const MEMBERS: usize = 4;
/// The beginning of a request for a receipt.
const CERTIFY: &str = "!";
const SMALL: Shape = Shape { keys: 1_000, value_bytes: 256, is_certified: false };
const CERTIFIED: Shape = Shape { is_certified: true, ..SMALL };
const LARGE: Shape = Shape { keys: 100_000, value_bytes: 1_000, is_certified: false };
const LONG_RUN: usize = 1_000_000;
/// Number of times that memory and disk are sampled in each quarter of the long run.
const SAMPLES: usize = 25;
const START_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
struct Shape {
    keys: usize,
    value_bytes: usize,
    /// True if each response has a receipt.
    is_certified: bool,
}

pub fn run(report: &mut Report) -> Result<(), String> {
    let parts = [beside_etcd, long_run, large_state];
    parts.iter().try_for_each(|part| part(report)).map_err(|error| error.to_string())
}

fn beside_etcd(report: &mut Report) -> Result<(), BoxError> {
    let store = Processes::start()?;
    let etcd = etcd::Cluster::start()?;
    let peer = etcd.name()?;
    let turns = if report.is_quick() { 2 } else { 4 };
    for (clients, count) in [(1, 500), (CLIENTS, 100 * CLIENTS)] {
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        let mut certified = Vec::new();
        let figures = |outcome: Outcome, cpu: f64| {
            [outcome.rate, outcome.percentile(50.0), outcome.percentile(99.0), 1e6 * cpu / outcome.done]
        };
        for _ in 0..turns {
            let before = etcd.cpu_seconds();
            let outcome = etcd.write(clients, count, &[b'x'; SMALL.value_bytes])?;
            theirs.push(figures(outcome, etcd.cpu_seconds() - before));
            let before = store.cpu_seconds();
            let outcome = store.write(0, clients, count, SMALL)?;
            ours.push(figures(outcome, store.cpu_seconds() - before));
            let before = store.cpu_seconds();
            let outcome = store.write(0, clients, count, CERTIFIED)?;
            certified.push(figures(outcome, store.cpu_seconds() - before));
        }
        let rows =
            [("writes", "/s"), ("median latency", "ms"), ("99th percentile", "ms"), ("CPU time", "µs")];
        for (index, (what, unit)) in rows.into_iter().enumerate() {
            let mean = |all: &[[f64; 4]]| all.iter().map(|turn| turn[index]).sum::<f64>() / f64::from(turns);
            report.figure(format!("{clients} at once, {what}: etcd"), mean(&theirs), unit);
            report.ratio(format!("{clients} at once, {what}"), mean(&ours), unit, &peer, mean(&theirs));
            let name = format!("{clients} at once, certified, {what}");
            report.ratio(
                format!("{name}: beside plain"),
                mean(&certified),
                unit,
                "plain commits",
                mean(&ours),
            );
            report.ratio(name, mean(&certified), unit, &peer, mean(&theirs));
        }
    }
    Ok(())
}

fn long_run(report: &mut Report) -> Result<(), BoxError> {
    let store = Processes::start()?;
    for quarter in 1..=4 {
        let mut disk = 0.0_f64;
        for _ in 0..SAMPLES {
            store.write(0, CLIENTS, LONG_RUN / 4 / SAMPLES, SMALL)?;
            disk = disk.max(store.disk());
        }
        report.figure(
            format!("a million writes, quarter {quarter}: peak memory"),
            store.peak_memory()?,
            "MB",
        );
        report.figure(format!("a million writes, quarter {quarter}: peak disk"), disk, "MB");
    }
    Ok(())
}

fn large_state(report: &mut Report) -> Result<(), BoxError> {
    let mut store = Processes::start()?;
    store.write(0, CLIENTS, LARGE.keys, LARGE)?;
    // Overwriting the state twice includes two snapshots.
    let outcome = store.write(0, CLIENTS, 2 * LARGE.keys, LARGE)?;
    report.figure("100 MB: writes", outcome.rate, "/s");
    report.figure("100 MB: 99th percentile", outcome.percentile(99.0), "ms");
    report.figure("100 MB: highest latency", outcome.percentile(100.0), "ms");
    report.figure("100 MB: peak memory", store.peak_memory()?, "MB");
    report.figure("100 MB: disk", store.disk(), "MB");

    store.kill_last()?;
    report.figure("100 MB: restart", store.restart_last()?, "s");
    store.kill_last()?;
    // The others drop the batches that the last member lacks.
    store.write(0, CLIENTS, 2 * LARGE.keys, LARGE)?;
    report.figure("100 MB: restart and snapshot transfer", store.restart_last()?, "s");
    Ok(())
}

/// The members, which are killed when this is dropped.
struct Processes {
    children: Vec<Child>,
    /// The members' addresses for each other, and then those for clients.
    addresses: Vec<String>,
    directory: TempDir,
    runtime: Runtime,
}

impl Processes {
    fn start() -> Result<Self, BoxError> {
        let mut store = Self {
            children: Vec::new(),
            addresses: free_addresses(2 * MEMBERS)?,
            directory: tempfile::tempdir()?,
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build()?,
        };
        for _ in 0..MEMBERS {
            store.spawn("create")?;
        }
        for member in 0..MEMBERS {
            store.await_commit(member)?;
        }
        Ok(store)
    }

    fn spawn(&mut self, mode: &str) -> io::Result<()> {
        let mut command = Command::new(env::current_exe()?);
        command.args([MEMBER, mode, &self.children.len().to_string()]).args(&self.addresses);
        self.children.push(command.current_dir(&self.directory).spawn()?);
        Ok(())
    }

    fn await_commit(&self, member: usize) -> Result<(), BoxError> {
        let start = Instant::now();
        while let Err(error) = self.write(member, 1, 1, SMALL) {
            if start.elapsed() > START_TIMEOUT {
                return Err(error);
            }
            sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    fn kill_last(&mut self) -> Result<(), BoxError> {
        let mut child = self.children.pop().ok_or("no member is running")?;
        child.kill()?;
        child.wait()?;
        Ok(())
    }

    /// Returns the time from the member's start to its first commit, in seconds.
    fn restart_last(&mut self) -> Result<f64, BoxError> {
        let start = Instant::now();
        self.spawn("open")?;
        self.await_commit(MEMBERS - 1)?;
        Ok(start.elapsed().as_secs_f64())
    }

    fn write(&self, member: usize, clients: usize, count: usize, shape: Shape) -> Result<Outcome, BoxError> {
        self.runtime.block_on(async {
            let start = Instant::now();
            let mut tasks = JoinSet::new();
            for first in 0..clients {
                let stream = TcpStream::connect(&self.addresses[MEMBERS + member]).await?;
                tasks.spawn(client(stream, (first..count).step_by(clients), shape));
            }
            let latencies = tasks.join_all().await.into_iter().collect::<io::Result<Vec<_>>>()?;
            Ok(Outcome::of(latencies.concat(), count, start.elapsed()))
        })
    }

    fn cpu_seconds(&self) -> f64 {
        self.children.iter().map(cpu_seconds_of).sum()
    }

    /// Returns the highest resident memory that any member has had, in MB.
    fn peak_memory(&self) -> Result<f64, BoxError> {
        let mut peak = 0.0_f64;
        for child in &self.children {
            let status = fs::read_to_string(format!("/proc/{}/status", child.id()))?;
            let field = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
            peak = peak.max(field.ok_or("a member has stopped")?.trim().parse()?);
        }
        Ok(peak * 1024.0 / 1e6)
    }

    /// Returns the size of the largest member's directory, in MB.
    fn disk(&self) -> f64 {
        let sizes = (0..MEMBERS).map(|member| bytes_below(&self.directory.path().join(member.to_string())));
        sizes.max().unwrap_or(0) as f64 / 1e6
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        while self.kill_last().is_ok() {}
    }
}

fn bytes_below(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes_below(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len()),
    }
}

/// Makes one write for each number, and returns their latencies in milliseconds.
async fn client(
    stream: TcpStream,
    numbers: impl Iterator<Item = usize>,
    shape: Shape,
) -> io::Result<Vec<f64>> {
    stream.set_nodelay(true)?;
    let value = "x".repeat(shape.value_bytes);
    let mark = if shape.is_certified { CERTIFY } else { "" };
    let mut stream = BufReader::new(stream);
    let mut latencies = Vec::new();
    for number in numbers {
        let start = Instant::now();
        stream.write_all(format!("{mark}{} {value}\n", number % shape.keys).as_bytes()).await?;
        let length = stream.read_u16().await?;
        stream.read_exact(&mut vec![0; length.into()]).await?;
        latencies.push(start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(latencies)
}

#[derive(Default)]
struct Store(BTreeMap<String, String>);

impl StateMachine for Store {
    type Update = (String, String);
    type Output = ();

    fn apply(&mut self, (key, value): Self::Update, _: &Context) {
        self.0.insert(key, value);
    }

    fn snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for text in self.0.iter().flat_map(|(key, value)| [key, value]) {
            bytes.extend((text.len() as u32).to_be_bytes());
            bytes.extend_from_slice(text.as_bytes());
        }
        bytes
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        let mut reader = ByteReader(bytes);
        let mut store = Self::default();
        while let Some(key) = reader.part() {
            let value = reader.part().ok_or("a key has no value")?;
            store.0.insert(str::from_utf8(key)?.into(), str::from_utf8(value)?.into());
        }
        Ok(store)
    }
}

/// Runs one member until it is killed.
#[tokio::main(flavor = "current_thread")]
pub async fn member(arguments: &[String]) -> ExitCode {
    if let Err(error) = run_member(arguments).await {
        eprintln!("a member has failed: {error}");
    }
    ExitCode::FAILURE
}

async fn run_member(arguments: &[String]) -> Result<(), BoxError> {
    let [mode, name, addresses @ ..] = arguments else { return Err("too few arguments".into()) };
    let index: usize = name.parse()?;
    let key = |index: usize| SigningKey::from_seed(&[index as u8; 32]);
    let members = (0..MEMBERS).map(|index| Member::new(key(index).verifying_key(), &addresses[index]));
    let builder =
        Builder::new(name, key(index), &Cluster::new("bench", members.collect::<Result<Vec<_>, _>>()?)?);
    let builder = builder.receipts::<Store>();
    let node =
        if mode == "create" { builder.create(Store::default()).await? } else { builder.open().await? };
    let clients = TcpListener::bind(&addresses[MEMBERS + index]).await?;
    loop {
        tokio::select! {
            client = clients.accept() => tokio::spawn(serve(node.clone(), client?.0)),
            reason = node.stopped() => return Err(reason.into()),
        };
    }
}

async fn serve(node: Node<Store>, stream: TcpStream) -> Result<(), BoxError> {
    stream.set_nodelay(true)?;
    let mut lines = BufReader::new(stream).lines();
    while let Some(line) = lines.next_line().await? {
        let (key, value) =
            line.trim_start_matches(CERTIFY).split_once(' ').ok_or("a request has no value")?;
        let receipt = loop {
            let update = (key.into(), value.into());
            let result = if line.starts_with(CERTIFY) {
                node.commit_certified(update).await.map(|certified| certified.receipt.to_bytes())
            } else {
                node.commit(update).await.map(|_| Vec::new())
            };
            if result != Err(Error::Skipped) {
                break result.inspect_err(|error| eprintln!("a write has failed: {error}"))?;
            }
        };
        lines
            .get_mut()
            .write_all(&[&u16::try_from(receipt.len())?.to_be_bytes()[..], &receipt].concat())
            .await?;
    }
    Ok(())
}
