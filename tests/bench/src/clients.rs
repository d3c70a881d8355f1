//! Difficult clients: thousands that are slow, a thousand that are busy, and one with very many files.

mod files;
mod flood;

use std::{
    io,
    time::{Duration, Instant},
};

use jurat_log::TILE_WIDTH;
use tokio::{io::AsyncWriteExt, net::TcpStream, runtime::Runtime, task::JoinSet, time::sleep};

use crate::{
    attest::{Envelopes, Outcome, PATH, saturate, saturate_all, submit},
    council::Council,
    http::Connection,
    report::Report,
    turns::Turns,
};

/// Duration of each load.
const SPAN: Duration = Duration::from_secs(4);
/// Number of attestations that are signed for each load.
const SUPPLY: usize = 80_000;
/// Number of turns of each load, except in a quick run.
const TURNS: u32 = 2;

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = Runtime::new().map_err(|error| error.to_string())?;
    let (mut council, mut envelopes) = (Council::start()?, Envelopes::new());
    let addresses = council.addresses();
    let node = &addresses[1];
    runtime.block_on(async {
        // The crowd asks for the first bundle, which must be full.
        saturate_all(&addresses, 1, TILE_WIDTH, envelopes.make(TILE_WIDTH)).await?;
        let alone = connecting_anew(node, envelopes.make(500)).await?.percentile(50.0);
        let crowd =
            crowd(node).await.map_err(|error| format!("{error}; 'ulimit -n' must allow 5000 files"))?;
        let crowded = connecting_anew(node, envelopes.make(500)).await?;
        let what = "time to receipt beside 2000 idle, 1000 slow and 1000 non-reading clients";
        report.ratio(format!("{what}: median"), crowded.percentile(50.0), "ms", "without them", alone);
        report.figure(format!("{what}: 99th percentile"), crowded.percentile(99.0), "ms");
        report.figure("memory of the node with this crowd", council.memory()[1], "MiB");
        drop(crowd);
        Ok::<_, String>(())
    })?;

    // The speed of a shared machine drifts within seconds, so the loads take turns.
    let [mut usual, mut many, mut beside, mut calm, mut flooded] = std::array::from_fn(|_| Turns::default());
    let turns = if report.is_quick() { 1 } else { TURNS };
    council.wait_until_stored(4)?;
    for _ in 0..turns {
        for (total, clients, connecting) in
            [(&mut many, 1000, 0), (&mut usual, 256, 0), (&mut beside, 256, 2000)]
        {
            let load = saturate(&addresses, clients, 1, SPAN, envelopes.make(SUPPLY));
            let anew = connecting_anew(node, envelopes.make(connecting));
            total.add(&council, 4, || runtime.block_on(async { Ok(tokio::try_join!(load, anew)?.0) }))?;
        }
    }
    report.ratio("attestations of 1000 clients", many.rate(), "/s", "256 clients", usual.rate());
    let what = "256 clients beside one that connects for each entry";
    report.ratio(what, beside.rate(), "/s", "alone", usual.rate());

    files::run(report, &runtime, &council, &mut envelopes)?;

    council.stop(flood::FLOODER.into())?;
    for _ in 0..turns {
        let [first, second] =
            [(); 2].map(|()| saturate(&addresses[..3], 256, 1, SPAN, envelopes.make(SUPPLY)));
        calm.add(&council, 3, || runtime.block_on(first))?;
        let beside_flood = async {
            let mut flood = flood::start(&council).await.map_err(|error| error.to_string())?;
            let outcome = second.await?;
            flood.try_join_next().map_or(Ok(outcome), |_| Err("the flood ended early".into()))
        };
        flooded.add(&council, 3, || runtime.block_on(beside_flood))?;
    }
    let what = "256 clients while a member floods with votes";
    report.ratio(what, flooded.rate(), "/s", "while it is down", calm.rate());
    report.figure("memory of a node after the flood", council.memory()[0], "MiB");
    Ok(())
}

/// Submits one attestation after the other for at most [`SPAN`], each on a new connection.
async fn connecting_anew(address: &str, envelopes: Vec<String>) -> Result<Outcome, String> {
    let (start, mut times) = (Instant::now(), Vec::new());
    for envelope in envelopes.iter().take_while(|_| start.elapsed() < SPAN) {
        let asked = Instant::now();
        submit(&mut Connection::open(address).await?, envelope, 1).await?;
        times.push(asked.elapsed().as_secs_f64() * 1e3);
    }
    let done = times.len();
    Ok(Outcome::of(times, done, start.elapsed()))
}

/// Connects clients that send nothing, that send a byte a second, and that ask for megabytes and read nothing.
/// They stay until the result is dropped.
async fn crowd(address: &str) -> io::Result<JoinSet<()>> {
    let slow = format!("POST {PATH} HTTP/1.1\r\nHost: node\r\nContent-Length: 1000\r\n\r\n");
    let greedy = "GET /tile/entries/000 HTTP/1.1\r\nHost: node\r\n\r\n".repeat(50);
    let kinds = [("", ""), (slow.as_str(), " "), ("", ""), (greedy.as_str(), "")];
    let mut clients = JoinSet::new();
    for (first, drip) in kinds.into_iter().cycle().take(4000) {
        let mut stream = TcpStream::connect(address).await?;
        // The node may have closed the connection to make room.
        let _ = stream.write_all(first.as_bytes()).await;
        clients.spawn(async move {
            while stream.write_all(drip.as_bytes()).await.is_ok() {
                sleep(Duration::from_secs(1)).await;
            }
        });
    }
    Ok(clients)
}
