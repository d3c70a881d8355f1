//! The published copy of a log: whether it keeps up, and what its readers cost the council.
//!
//! A static web server in this process serves the copy, as any server or CDN would; no node is asked.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread::sleep,
    time::{Duration, Instant},
};

use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};

use crate::{
    attest::{Envelopes, LINES, saturate},
    council::Council,
    http::Connection,
    report::Report,
};

/// Duration of the load while the log is published.
const SPAN: Duration = Duration::from_secs(10);
const READS: u64 = 1_000_000;
/// Number of reads in a quick run.
const QUICK_READS: u64 = 50_000;
const READERS: u64 = 64;
const LONGEST_WAIT: Duration = Duration::from_secs(120);

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(|e| e.to_string())?;
    let (copy, again) = (tempfile::tempdir(), tempfile::tempdir());
    let copy = copy.map_err(|error| error.to_string())?;
    let again = again.map_err(|error| error.to_string())?;
    let mut council = Council::start()?;
    publish_to(&mut council, 0, copy.path())?;
    let addresses: Vec<String> = council.members.iter().map(|member| member.address().to_owned()).collect();

    let load = saturate(&addresses, 16, LINES, SPAN, Envelopes::new().make(150_000));
    let load = runtime.block_on(load)?;
    let rate = report.figure("attestations with receipts, published each second", load.rate, "/s");
    let behind = log_size(&council, 0)? - published(&council, 0)?;
    report.figure("entries that the copy lacked when the load ended", behind, "");
    report.figure("until it had them", wait_for_copy(&council, 0)?, "s");
    let start = Instant::now();
    publish_to(&mut council, 1, again.path())?;
    wait_for_copy(&council, 1)?;
    let all_at_once = log_size(&council, 1)? / start.elapsed().as_secs_f64();
    report.ratio(
        "a whole log published at once, start of the node included",
        all_at_once,
        "/s",
        "attesting",
        rate,
    );

    let reads = if report.is_quick() { QUICK_READS } else { READS };
    let before = council.cpu_seconds();
    let start = Instant::now();
    runtime.block_on(read(copy.path(), reads))?;
    let (span, used) = (start.elapsed(), council.cpu_seconds() - before);
    report.figure(format!("{reads} reads of the copy"), reads as f64 / span.as_secs_f64(), "/s");
    let before = council.cpu_seconds();
    sleep(span);
    let idle = council.cpu_seconds() - before;
    report.ratio("processor time of the four nodes meanwhile", used, "s", "idle nodes for as long", idle);
    Ok(())
}

/// Configures a member to publish its log to a directory every second.
fn publish_to(council: &mut Council, member: usize, place: &Path) -> Result<(), String> {
    let table = format!("\n[publish]\nto = {:?}\ninterval = 1\n", place.display().to_string());
    let path = council.members[member].dir().join("node.toml");
    let configuration = fs::read_to_string(&path).map_err(|error| error.to_string())?;
    fs::write(&path, configuration + &table).map_err(|error| error.to_string())?;
    council.restart(member)?;
    council.wait_until_ready()
}

fn log_size(council: &Council, member: usize) -> Result<f64, String> {
    Ok(council.status(member)?["log_size"].as_f64().unwrap_or(0.0))
}

fn published(council: &Council, member: usize) -> Result<f64, String> {
    Ok(council.status(member)?["publishing"]["log_size"].as_f64().unwrap_or(0.0))
}

/// Seconds until the copy has the whole log.
fn wait_for_copy(council: &Council, member: usize) -> Result<f64, String> {
    let start = Instant::now();
    while published(council, member)? < log_size(council, member)? {
        if start.elapsed() > LONGEST_WAIT {
            return Err("the copy did not catch up with the log".into());
        }
        sleep(Duration::from_millis(20));
    }
    Ok(start.elapsed().as_secs_f64())
}

/// Reads the copy's files through the web server, all in turn.
async fn read(copy: &Path, reads: u64) -> Result<(), String> {
    let paths: Arc<Vec<String>> = Arc::new(files(copy)?);
    let listener = TcpListener::bind("127.0.0.1:0").await.map_err(|error| error.to_string())?;
    let address = listener.local_addr().map_err(|error| error.to_string())?.to_string();
    let server = tokio::spawn(serve(listener, copy.to_owned()));
    let next = Arc::new(AtomicU64::new(0));
    let readers: Vec<_> = (0..READERS)
        .map(|_| {
            let (paths, next, address) = (paths.clone(), next.clone(), address.clone());
            tokio::spawn(async move {
                let mut connection = Connection::open(&address).await?;
                loop {
                    let turn = next.fetch_add(1, Ordering::Relaxed);
                    if turn >= reads {
                        return Ok::<(), String>(());
                    }
                    let path = &paths[usize::try_from(turn).unwrap_or(0) % paths.len()];
                    if connection.get(path).await?.0 != 200 {
                        return Err(format!("{path} could not be read"));
                    }
                }
            })
        })
        .collect();
    for reader in readers {
        reader.await.map_err(|error| error.to_string())??;
    }
    server.abort();
    Ok(())
}

/// The paths of all files of a copy, as readers ask for them.
fn files(copy: &Path) -> Result<Vec<String>, String> {
    let (mut folders, mut paths) = (vec![copy.to_owned()], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).map_err(|error| error.to_string())? {
            let path = entry.map_err(|error| error.to_string())?.path();
            if path.is_dir() {
                folders.push(path);
            } else if let Ok(inner) = path.strip_prefix(copy) {
                paths.push(format!("/{}", inner.display()));
            }
        }
    }
    Ok(paths)
}

async fn serve(listener: TcpListener, copy: PathBuf) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(answer(stream, copy.clone()));
    }
}

/// Answers the requests of one connection until it ends.
async fn answer(stream: TcpStream, copy: PathBuf) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::new(stream);
    let (mut path, mut line) = (PathBuf::new(), String::new());
    loop {
        line.clear();
        if stream.read_line(&mut line).await? == 0 {
            return Ok(());
        }
        if let Some(rest) = line.strip_prefix("GET /") {
            path = copy.join(rest.split(' ').next().unwrap_or_default());
        } else if line == "\r\n" {
            let (status, body) = fs::read(&path).map_or((404, Vec::new()), |body| (200, body));
            let head = format!("HTTP/1.1 {status} \r\nContent-Length: {}\r\n\r\n", body.len());
            stream.get_mut().write_all(&[head.as_bytes(), &body].concat()).await?;
        }
    }
}
