//! Submission of many attestations. Requests, checks of their answers and syncs of receipts overlap.

use std::{collections::VecDeque, panic::resume_unwind, sync::mpsc, thread};

use hyper::body::Bytes;
use jurat_client::time::parse_rfc3339;
use jurat_log::Policy;
use jurat_member::Limits;

use super::{Attested, Failures, Prepared, receipts};
use crate::{Failure, client::Client, names};

/// Maximum number of attestations sent in one request.
const LINES_AT_ONCE: usize = 2048;
/// Maximum size of the attestations sent in one request, in bytes.
const BYTES_AT_ONCE: usize = 8 << 20;
/// Maximum number of open requests. With one, the members would take turns instead of working together.
const OPEN_REQUESTS: usize = 2;

/// Submits all attestations and writes their receipts.
pub(super) fn submit_all(
    client: &Client,
    prepared: &[Prepared],
    policy: Option<&Policy>,
    failures: &mut Failures,
) -> Result<(), Failure> {
    let (output, runtime) = (failures.output, crate::runtime()?);
    let (bar, mut last_time) = (output.progress(prepared.len() as u64, "attesting"), None);
    let (mut rest, mut lacking, mut failed) = (prepared, prepared.len(), None);
    // Sending to a thread fails only if it has panicked, which the scope reports.
    thread::scope(|scope| {
        let (answers, answered) = mpsc::sync_channel::<(&[Prepared], Bytes)>(1);
        let (drafts, drafted) = mpsc::sync_channel(0);
        scope.spawn(move || {
            for (chunk, answer) in answered {
                let _ = drafts.send(receipts::draft_all(chunk, &lines_of(&answer), policy));
            }
        });
        scope.spawn(|| {
            for drafts in drafted {
                let outcomes = receipts::keep_all(drafts, policy);
                bar.inc(outcomes.len() as u64);
                bar.suspend(|| {
                    for outcome in outcomes {
                        match outcome {
                            Ok(attested) => {
                                output.result(&attested, || describe(&attested));
                                last_time = attested.batch_time;
                            }
                            Err(failure) => failures.note(failure),
                        }
                    }
                });
            }
        });
        let mut open = VecDeque::new();
        loop {
            while open.len() < OPEN_REQUESTS && !rest.is_empty() && failed.is_none() {
                let ((chunk, body), client) = (take_chunk(rest), client.clone());
                let count = chunk.len();
                rest = &rest[count..];
                open.push_back((chunk, runtime.spawn(async move { submit(&client, count, body).await })));
            }
            let Some((chunk, request)) = open.pop_front() else { break };
            match runtime.block_on(request).unwrap_or_else(|error| resume_unwind(error.into_panic())) {
                Ok(answer) => {
                    lacking -= chunk.len();
                    let _ = answers.send((chunk, answer));
                }
                Err(failure) => failed = failed.take().or(Some(failure)),
            }
        }
    });
    bar.finish_and_clear();
    let ahead =
        last_time.as_deref().and_then(parse_rfc3339).unwrap_or(0).saturating_sub(jurat_server::unix_millis());
    if ahead > Limits::default().max_behind_log() {
        output.complain(&format!(
            "the log's time is {} s ahead of this machine's clock. If this clock is right, the council's clocks \
             were ahead, and the log's time never goes back; receipts are valid all the same",
            ahead / 1000
        ));
    }
    let (Some(failure), all) = (failed, prepared.len()) else { return Ok(()) };
    let several = format!("; {lacking} of {all} files have no receipt yet: run the command again");
    Err(failure.map(|message| message + if all > 1 { several.as_str() } else { "" }))
}

/// Submits attestations and returns the node's answer.
async fn submit(client: &Client, count: usize, body: Vec<u8>) -> Result<Bytes, Failure> {
    let answer = client.post("/api/v1/attestations?wait=receipt", "application/x-ndjson", body).await?;
    let answer = answer.success()?;
    match lines_of(&answer).len() {
        lines if lines == count => Ok(answer),
        lines => Err(Failure::Unreachable(format!("the node answered {lines} of {count} attestations"))),
    }
}

pub(super) fn lines_of(answer: &[u8]) -> Vec<&str> {
    let lines = str::from_utf8(answer).unwrap_or_default().lines();
    lines.filter(|line| !line.is_empty()).collect()
}

fn take_chunk(rest: &[Prepared]) -> (&[Prepared], Vec<u8>) {
    let (mut body, mut count) = (Vec::new(), 0);
    for prepared in rest.iter().take(LINES_AT_ONCE) {
        let line = prepared.attestation.to_envelope();
        if count > 0 && body.len() + line.len() > BYTES_AT_ONCE {
            break;
        }
        body.extend_from_slice(line.as_bytes());
        body.push(b'\n');
        count += 1;
    }
    (&rest[..count], body)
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
