//! Letters from one running node to another, each stored durably at both.

use std::time::{Duration, Instant};

use tokio::net::UnixStream;

use crate::{
    council::{Council, Member},
    http::Connection,
    limits,
    report::Report,
};

const LETTERS: usize = 1_000;
const LETTER_BYTES: usize = 1_024;
/// Number of letters in flight.
const WRITERS: usize = 16;
const LONGEST_WAIT: Duration = Duration::from_secs(120);

pub(super) fn run(report: &mut Report) -> Result<(), String> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(|e| e.to_string())?;
    let council = Council::start()?;
    let disk = limits::syncs_per_second(council.path()).map_err(|error| error.to_string())?;
    let rate = runtime.block_on(exchange(&council.members[0], &council.members[1]))?;
    report.ratio(
        format!("letters of {LETTER_BYTES} bytes between two nodes, stored durably at both"),
        rate,
        "/s",
        "the disk, one fdatasync after the other",
        disk,
    );
    Ok(())
}

/// Letters a second, from the first being sent until all have arrived.
async fn exchange(from: &Member, to: &Member) -> Result<f64, String> {
    // The first letter needs a prekey of its recipient, which arrives within a few seconds.
    let start = Instant::now();
    while send(&mut owner(from).await?, b"first").await.is_err() {
        if start.elapsed() > LONGEST_WAIT {
            return Err("no letter could be sent".into());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let start = Instant::now();
    let mut writers = Vec::new();
    for writer in 0..WRITERS {
        let mut connection = owner(from).await?;
        writers.push(tokio::spawn(async move {
            for letter in (writer..LETTERS).step_by(WRITERS) {
                let mut content = format!("{letter} ").into_bytes();
                content.resize(LETTER_BYTES, b'x');
                send(&mut connection, &content).await?;
            }
            Ok::<(), String>(())
        }));
    }
    for writer in writers {
        writer.await.map_err(|error| error.to_string())??;
    }
    let mut reader = owner(to).await?;
    loop {
        let (_, body) = reader.get("/v1/messages").await?;
        let messages: Vec<serde_json::Value> =
            serde_json::from_slice(&body).map_err(|error| error.to_string())?;
        if messages.len() > LETTERS {
            return Ok(LETTERS as f64 / start.elapsed().as_secs_f64());
        }
        if start.elapsed() > LONGEST_WAIT {
            return Err(format!("{} of {LETTERS} letters arrived", messages.len()));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn owner(member: &Member) -> Result<Connection<UnixStream>, String> {
    Connection::to_owner(&member.dir().join("data/owner/socket")).await
}

async fn send(connection: &mut Connection<UnixStream>, content: &[u8]) -> Result<(), String> {
    let (status, body) =
        connection.post("/v1/messages?to=node-2", "application/octet-stream", content).await?;
    if status / 100 == 2 { Ok(()) } else { Err(format!("{status}: {}", String::from_utf8_lossy(&body))) }
}
