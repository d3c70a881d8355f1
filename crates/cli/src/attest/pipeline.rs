//! Submission of many attestations. Signing, requests, checks of their answers and syncs of receipts overlap.

use std::{
    iter::once,
    mem::take,
    panic::resume_unwind,
    path::PathBuf,
    sync::{OnceLock, mpsc},
    thread,
    time::{Duration, Instant},
};

use hyper::body::Bytes;
use jurat_client::time::parse_rfc3339;
use jurat_log::Attestation;
use jurat_member::Limits;
use jurat_verify::{Anchor, internal::Status};
use tokio::runtime::Runtime;

use super::{
    Attested, Failures, Prepared,
    interruption::Interruption,
    place::{Sent, retain_writable},
    receipts,
    rounds::Rounds,
};
use crate::{
    Failure,
    client::{Client, Problem},
    log_source::lookup_at_node,
    names,
    output::Output,
};

/// Maximum number of attestations sent in one request. The open requests together fill a node's window.
const LINES_AT_ONCE: usize = 512;
/// Maximum size of the attestations sent in one request, in bytes.
const BYTES_AT_ONCE: usize = 4 << 20;
/// Maximum number of open requests. With one, the members would take turns instead of working together.
const OPEN_REQUESTS: usize = 4;
/// Maximum number of repeated statements whose withdrawals are looked up. Each takes a request.
const MAX_LOOKUPS: usize = 32;
/// Time for which each request of an import waits for room at an overloaded node. Imports compete for that room, so one
/// of their many requests is bound to lose all of the usual attempts.
const IMPORT_PATIENCE: Duration = Duration::from_mins(5);
/// The pause that an overloaded node asks for.
const OVERLOAD_PAUSE: Duration = Duration::from_secs(1);

/// Submits the `first` attestations and those of all later rounds, and writes their receipts.
pub(super) fn submit_all(
    client: &Client,
    first: Vec<Prepared>,
    mut rounds: Rounds,
    anchor: Option<&Anchor>,
    failures: &Failures,
    (runtime, interruption): (&Runtime, &Interruption),
) -> Result<(), Failure> {
    let (output, all) = (failures.output, first.len() + rounds.left());
    let (bar, mut last_time) = (output.progress(all as u64, "attesting"), None);
    let (mut kept, failed) = (0, OnceLock::new());
    let mut repeated = Vec::new();
    let patience = if all > 1 { IMPORT_PATIENCE } else { Duration::ZERO };
    let fail = |failure| drop(failed.set(failure));
    // Sending to a later stage fails only after a failure, or after a panic, which the scope reports.
    thread::scope(|scope| {
        let (ready, readied) = mpsc::sync_channel(OPEN_REQUESTS);
        // The threads at both ends of this channel each hold one more open request.
        let (requests, requested) = mpsc::sync_channel(OPEN_REQUESTS - 2);
        let (answers, answered) = mpsc::sync_channel::<(Vec<Prepared>, Bytes)>(OPEN_REQUESTS);
        let (drafts, drafted) = mpsc::sync_channel(OPEN_REQUESTS);
        // Drafts must not wait for a slow reader of the output. The results are bounded by the number of files.
        let (results, resulted) = mpsc::channel::<Vec<Result<Attested, Failure>>>();
        let (failed, bar) = (&failed, &bar);
        scope.spawn(move || {
            let mut round = first;
            while into_chunks(round).into_iter().all(|chunk| ready.send(chunk).is_ok()) && rounds.left() > 0 {
                round = match rounds.prepare(failures) {
                    Ok(round) => round,
                    Err(failure) => return fail(failure),
                };
                check_places(&mut round, Sent::OtherFiles, failures, (runtime, interruption));
            }
        });
        scope.spawn(move || {
            for (chunk, body) in readied.into_iter().take_while(|_| failed.get().is_none()) {
                let request = runtime.spawn(submit(client.clone(), chunk.len(), body, patience));
                let _ = requests.send((chunk, request));
            }
        });
        scope.spawn(move || {
            for (chunk, answer) in answered {
                let _ = drafts.send((
                    interruption.delay(runtime),
                    receipts::draft_all(chunk, &lines_of(&answer), anchor),
                ));
            }
        });
        let repeated = &mut repeated;
        let (last_time, kept) = (&mut last_time, &mut kept);
        scope.spawn(move || {
            while let Ok(first) = drafted.recv() {
                // All drafts that are ready share one sync.
                let ready = once(first).chain(drafted.try_iter().take(OPEN_REQUESTS));
                let (delays, drafts): (Vec<_>, Vec<_>) = ready.unzip();
                let outcomes = receipts::keep_all(drafts.into_iter().flatten().collect(), anchor);
                drop(delays);
                let _ = results.send(outcomes);
            }
        });
        scope.spawn(move || {
            for outcomes in resulted {
                bar.inc(outcomes.len() as u64);
                bar.suspend(|| {
                    for outcome in outcomes {
                        match outcome {
                            Ok(attested) => {
                                output.result(&attested, || describe(&attested));
                                *last_time = attested.batch_time;
                                *kept += 1;
                                if repeated.len() < MAX_LOOKUPS {
                                    repeated.extend(
                                        attested
                                            .repeated
                                            .map(|statement| (attested.file, attested.index, *statement)),
                                    );
                                }
                            }
                            Err(failure) => failures.note(failure),
                        }
                    }
                });
            }
        });
        for (chunk, request) in requested {
            match runtime.block_on(request).unwrap_or_else(|error| resume_unwind(error.into_panic())) {
                Ok(answer) => drop(answers.send((chunk, answer))),
                Err(failure) => fail(failure),
            }
        }
    });
    bar.finish_and_clear();

    if !repeated.is_empty() && failed.get().is_none() {
        warn_of_repetitions(client, anchor, &repeated, output);
    }
    let ahead =
        last_time.as_deref().and_then(parse_rfc3339).unwrap_or(0).saturating_sub(jurat_server::unix_millis());
    if ahead > Limits::default().max_behind_log() {
        output.complain(&format!(
            "the log's time is {} s ahead of this machine's clock. If this clock is right, the council's clocks \
             were ahead, and the log's time never goes back; receipts are valid all the same",
            ahead / 1000
        ));
    }
    let Some(failure) = failed.into_inner() else { return Ok(()) };
    let several =
        format!("; {} of {all} files got no receipt in this run: run the command again", all - kept);
    Err(failure.map(|message| message + if all > 1 { several.as_str() } else { "" }))
}

/// Warns of repeated statements that don't count. The log answers with the old receipt, which looks like a success.
fn warn_of_repetitions(
    client: &Client,
    anchor: Option<&Anchor>,
    repeated: &[(PathBuf, u64, Attestation)],
    output: Output,
) {
    // A policy that demands outside witnesses may refuse the latest checkpoint, which still shows withdrawals.
    let open = |anchor| lookup_at_node(&client.to_string(), anchor);
    let Ok(lookup) = open(anchor).or_else(|_| open(None)) else { return };
    for (file, index, attestation) in repeated {
        let standing = || lookup.standing(attestation.attestor().key(), *index, None);
        let flaw = if lookup.withdrawal(attestation).status == Status::Withdrawn {
            "stays withdrawn"
        } else if standing().is_some_and(|key| key.enrolled_later) {
            "was logged before its key joined a federation"
        } else {
            continue;
        };
        output.complain(&format!(
            "{}: this statement {flaw}; to vouch again, attest with another --caption or --predicate",
            names::shown(file)
        ));
    }
}

/// Leaves out the files whose receipts can't be written. An interruption waits for the trial files to be removed, but not
/// for a slow reader of the messages.
pub(super) fn check_places(
    round: &mut Vec<Prepared>,
    sent: Sent,
    failures: &Failures,
    (runtime, interruption): (&Runtime, &Interruption),
) {
    let (delay, mut failed) = (interruption.delay(runtime), Vec::new());
    retain_writable(round, sent, |failure| failed.push(failure));
    drop(delay);
    for failure in failed {
        failures.note(failure);
    }
}

/// Submits attestations and returns the node's answer. Sending them again does no harm, since a log takes each only once.
async fn submit(client: Client, count: usize, body: Vec<u8>, patience: Duration) -> Result<Bytes, Failure> {
    let path = "/api/v1/attestations?wait=receipt";
    let start = Instant::now();
    let answer = loop {
        let answer = client.post_until(path, "application/x-ndjson", body.clone(), is_settled).await?;
        let is_overloaded = answer.status == 503 && answer.problem().title == "overloaded";
        if !is_overloaded || start.elapsed() >= patience {
            break answer.success()?;
        }
        tokio::time::sleep(OVERLOAD_PAUSE).await;
    };

    match lines_of(&answer).len() {
        lines if lines == count => Ok(answer),
        lines => Err(Failure::Unreachable(format!("the node answered {lines} of {count} attestations"))),
    }
}

/// Returns false if the node could not get some entry logged, as happens when it is cut off from the other members.
fn is_settled(answer: &[u8]) -> bool {
    #[derive(serde::Deserialize)]
    struct Refusal {
        error: Problem,
    }
    let refusals = lines_of(answer).into_iter().filter(|line| line.contains("\"error\""));
    refusals
        .filter_map(|line| serde_json::from_str::<Refusal>(line).ok())
        .all(|refusal| refusal.error.status < 500)
}

pub(super) fn lines_of(answer: &[u8]) -> Vec<&str> {
    let lines = str::from_utf8(answer).unwrap_or_default().lines();
    lines.filter(|line| !line.is_empty()).collect()
}

/// Divides attestations among requests, and returns those of each with its body.
fn into_chunks(round: Vec<Prepared>) -> Vec<(Vec<Prepared>, Vec<u8>)> {
    let (mut chunks, mut chunk, mut body) = (Vec::new(), Vec::new(), Vec::new());
    for prepared in round {
        let line = prepared.attestation.to_envelope();
        if chunk.len() == LINES_AT_ONCE || body.len() + line.len() > BYTES_AT_ONCE {
            chunks.push((take(&mut chunk), take(&mut body)));
        }
        body.extend_from_slice(line.as_bytes());
        body.push(b'\n');
        chunk.push(prepared);
    }
    chunks.extend((!chunk.is_empty()).then_some((chunk, body)));
    chunks
}

fn describe(attested: &Attested) -> String {
    let earlier = attested.earlier_receipt.iter();
    let earlier: String =
        earlier.map(|path| format!("\n  earlier receipt  {}", names::shown(path))).collect();
    format!(
        "{}  entry {} of {}  cosigned by {}  receipt {}{earlier}",
        names::shown(&attested.file),
        attested.index,
        attested.log_size,
        attested.cosigners.join(", "),
        names::shown(&attested.receipt)
    )
}

#[cfg(test)]
mod tests {
    use std::{
        io::{self, Read as _, Write as _},
        iter::repeat_n,
        net::TcpListener,
    };

    use super::*;

    /// Returns true if a submission outlasts nine refusals with this title.
    async fn outlasts(title: &str, patience: Duration) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let body = format!(r#"{{"title":"{title}","detail":""}}"#);
        let rest = format!("Content-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
        thread::spawn(move || {
            for status in repeat_n("503 Busy", 9).chain(["200 OK"]) {
                let (mut stream, _) = listener.accept().unwrap();
                stream.read_exact(&mut [0]).unwrap();
                write!(stream, "HTTP/1.1 {status}\r\n{rest}").unwrap();
                // Closing with unread data would reset the connection.
                let _ = io::copy(&mut stream, &mut io::sink());
            }
        });

        submit(Client::new(&url, Duration::from_mins(1)).unwrap(), 1, Vec::new(), patience).await.is_ok()
    }

    #[tokio::test]
    async fn an_import_waits_for_room_and_for_nothing_else() {
        let seen = tokio::join!(
            outlasts("overloaded", IMPORT_PATIENCE),
            outlasts("overloaded", Duration::ZERO),
            outlasts("no quorum", IMPORT_PATIENCE)
        );
        assert_eq!(seen, (true, false, false));
    }
}
